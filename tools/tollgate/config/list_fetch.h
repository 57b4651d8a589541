/*
 * One request for a provider's list of models, with all its pages. It holds copies of what it needs of the settings,
 * so it can run on another thread while they are replaced.
 */
#ifndef TOOLS_TOLLGATE_CONFIG_LIST_FETCH_H
#define TOOLS_TOLLGATE_CONFIG_LIST_FETCH_H

#include "route/types/provider.h"
#include "tools/tollgate/client/http_get.h"

struct list_fetch;

struct list_result {
	char *models; /* lines of "CONTEXT_WINDOW NAME", with 0 for an unknown window; the caller frees it. NULL: failed
		       */
	bool for_good; /* the provider refused the request, so waiting will not help */
	char why[HTTP_GET_WHY_BYTES];
};

/* The provider's kind must have a list_path. `credential` may be NULL. Returns NULL when out of memory. */
struct list_fetch *list_fetch_open(
	const struct provider_settings *provider, const struct credential_settings *credential);

void list_fetch_close(struct list_fetch *fetch); /* closes without running; accepts NULL */

/* Blocks for some seconds, and closes `fetch`, which may be NULL. */
struct list_result list_fetch_run(struct list_fetch *fetch);

#endif
