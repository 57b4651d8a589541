/*
 * Asks providers which models they have, for wildcards. Only the control thread uses it, and waits for the responses at
 * the start and at a reload. If a provider does not respond, its last list is kept, and another thread retries.
 * A serving gateway keeps the lists in data_dir/model-lists, so a restart during an outage loses no model.
 */
#ifndef TOOLS_TOLLGATE_CONFIG_PROVIDER_LISTS_H
#define TOOLS_TOLLGATE_CONFIG_PROVIDER_LISTS_H

#include "route/settings/models.h"
#include "tools/tollgate/client/http_get.h"

struct list_retry;
struct provider_list;

struct provider_lists {
	struct model_lister lister;                    /* first: for settings_parse_source() */
	void (*warn)(void *context, const char *line); /* may be NULL */
	void *context;
	bool offline;                     /* send no requests, and use the last lists */
	char failure[HTTP_GET_WHY_BYTES]; /* the latest failure */
	struct provider_list *last_lists;
	struct list_retry *retry; /* NULL: there has been no retry yet */
};

void provider_lists_init(struct provider_lists *lists, void (*warn)(void *context, const char *line), void *context);
void provider_lists_fini(struct provider_lists *lists);

/* Call often with the current settings; never blocks. Returns true if a retry brought a changed list. */
bool provider_lists_tick(struct provider_lists *lists, const struct settings *settings);

/* In a round, the ticks fetch each list once more. A list that has failed keeps to the times of its retries. */
void provider_lists_begin_round(struct provider_lists *lists);
bool provider_lists_are_in_round(const struct provider_lists *lists);

#endif
