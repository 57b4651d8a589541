/*
 * A blocking token exchange for a provider's list of models, which is needed before a gateway has any token. It keeps
 * copies of its settings, so it may run on any thread.
 */
#ifndef TOOLS_TOLLGATE_CONFIG_LIST_AUTH_H
#define TOOLS_TOLLGATE_CONFIG_LIST_AUTH_H

#include "core/text.h"
#include "route/types/provider.h"
#include "tools/tollgate/client/http_get.h"

struct list_auth;

/* NULL: out of memory. */
struct list_auth *list_auth_open(
	const struct provider_settings *provider, const struct credential_settings *credential);

/* Appends the header lines that authorize the list's request. False: `why` says what failed. */
bool list_auth_run(const struct list_auth *list_auth, struct text *headers, char why[static HTTP_GET_WHY_BYTES]);

void list_auth_close(struct list_auth *list_auth); /* NULL is ignored */

#endif
