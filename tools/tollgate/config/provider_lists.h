/*
 * Asks providers which models they have, for wildcards. Only the control thread uses it, and waits for the answers at
 * the start and at a reload. Where a provider does not answer, its last list stands, and another thread asks again.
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
	bool offline;                     /* nobody is asked, and the last lists stand */
	char failure[HTTP_GET_WHY_BYTES]; /* the latest */
	struct provider_list *last_lists;
	struct list_retry *retry; /* NULL: nobody has been asked again yet */
};

void provider_lists_init(struct provider_lists *lists, void (*warn)(void *context, const char *line), void *context);
void provider_lists_fini(struct provider_lists *lists);

/* Called often with the current settings; never blocks. True: a provider has come back with another list. */
bool provider_lists_tick(struct provider_lists *lists, const struct settings *settings);

#endif
