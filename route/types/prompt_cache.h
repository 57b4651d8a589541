/* The setting `prompt_cache` of a key, a workspace or a model: whether the gateway uses a provider's prompt cache. */
#ifndef ROUTE_TYPES_PROMPT_CACHE_H
#define ROUTE_TYPES_PROMPT_CACHE_H

enum prompt_cache { PROMPT_CACHE_UNSET = -1, PROMPT_CACHE_OFF, PROMPT_CACHE_AUTO };

/* The key's value wins. Neither a workspace nor a model is more specific than the other, so either may say no. */
static inline bool prompt_cache_is_on(enum prompt_cache key, enum prompt_cache workspace, enum prompt_cache model)
{
	if (key != PROMPT_CACHE_UNSET)
		return key == PROMPT_CACHE_AUTO;
	if (workspace != PROMPT_CACHE_UNSET)
		return workspace == PROMPT_CACHE_AUTO && model != PROMPT_CACHE_OFF;
	return model == PROMPT_CACHE_AUTO;
}

#endif
