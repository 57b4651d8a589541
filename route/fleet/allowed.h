/* Which models, endpoints and providers a key and the routing settings allow. */
#ifndef ROUTE_ALLOWED_H
#define ROUTE_ALLOWED_H

#include "core/slice.h"
#include "route/settings/settings.h"

bool key_allows_model(const struct key_settings *key, struct slice model_id); /* globs: * and ? */
bool key_allows_endpoint(const struct key_settings *key, struct slice name);  /* likewise: project/slug */

/* What routing.allowed_* and routing.blocked_* leave in use; models by globs, providers by name. */
bool routing_allows_model(const struct settings *settings, struct slice model_id);
bool routing_allows_provider(const struct settings *settings, const char *name);
bool glob_match(const char *pattern, struct slice text);

#endif
