/* What the cache does for one call: the settings with their overrides, and the client's Cache-Control. Pure. */
#ifndef ROUTE_CONTENT_CACHE_POLICY_H
#define ROUTE_CONTENT_CACHE_POLICY_H

#include "proto/json/json.h"
#include "core/slice.h"
#include "route/types/cache.h"
#include "route/types/model.h"

/* Each level overrides the previous ones. */
enum cache_level { CACHE_OF_WORKSPACE, CACHE_OF_ENDPOINT, CACHE_OF_KEY, CACHE_LEVELS };

struct cache_policy {
	struct cache_settings settings;                        /* max_bytes is that of the whole cache */
	const struct cache_overrides *overrides[CACHE_LEVELS]; /* NULL: none */
	enum cache_level share_level; /* the last level that sets max_bytes; CACHE_LEVELS: none */
	uint64_t share_bytes;         /* at most settings.max_bytes */
	uint64_t max_age_s;           /* an entry must be younger than this */
};

/* Applies the overrides. The caller has filled in `settings` and `overrides`. */
void cache_policy_resolve(struct cache_policy *policy);

/* Applies the value of one Cache-Control header. */
void cache_policy_restrict(struct cache_policy *policy, struct slice directives);

/* Applies the object `cache` of a request's body, as LiteLLM defines it. False: the response is not to be stored. */
bool cache_policy_control(struct cache_policy *policy, const struct json_parser *json, json_ref controls);

struct settings;
bool cache_policy_excludes(
	const struct cache_policy *policy, const struct settings *settings, const struct model_settings *model);

#endif
