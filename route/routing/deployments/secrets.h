/* Redacts credentials in a provider's response before a client sees it. */
#ifndef ROUTE_ROUTING_DEPLOYMENTS_SECRETS_H
#define ROUTE_ROUTING_DEPLOYMENTS_SECRETS_H

#include "core/arena_text.h"
#include "route/types/provider.h"

/* What a provider can know: the credential of this call (NULL: none), and those that the file declares for it. */
struct secrets {
	const struct provider_settings *provider;
	const struct credential_settings *used;
	struct slice own_lines; /* the header lines of a caller's own credential; empty: none */
};

/*
 * A copy in the arena with "[redacted]" for each secret, be it plain, JSON-escaped or percent-encoded. NULL data: there
 * was no text, or memory ran out.
 */
struct slice secrets_remove(const struct secrets *secrets, struct slice text, struct arena *arena);

/* The same within the strings of valid JSON, which stays valid. */
struct slice secrets_remove_from_json(const struct secrets *secrets, struct slice json, struct arena *arena);

#endif
