/* See allowed.h. */
#include "route/fleet/allowed.h"

/*
 * Iterative, so that a pattern of many stars costs at most its length times the text's: only the last star is ever
 * retried.
 */
bool glob_match(const char *pattern, struct slice text)
{
	const char *star = NULL;
	size_t at = 0, star_at = 0;

	while (at < text.size) {
		if (*pattern == '*') {
			star = pattern++;
			star_at = at;
		} else if (*pattern && (*pattern == '?' || *pattern == text.data[at])) {
			pattern++;
			at++;
		} else if (star) {
			pattern = star + 1;
			at = ++star_at;
		} else {
			return false;
		}
	}
	while (*pattern == '*')
		pattern++;
	return !*pattern;
}

static bool matches_any(const struct strings *patterns, struct slice text)
{
	for (unsigned i = 0; i < patterns->count; i++)
		if (glob_match(patterns->list[i], text))
			return true;
	return false;
}

bool key_allows_model(const struct key_settings *key, struct slice model_id)
{
	return matches_any(&key->models, model_id);
}

bool key_allows_endpoint(const struct key_settings *key, struct slice name)
{
	return matches_any(&key->endpoints, name);
}

bool routing_allows_model(const struct settings *settings, struct slice model_id)
{
	const struct routing_features *routing = &settings->routing.more;

	return (!routing->allowed_models.count || matches_any(&routing->allowed_models, model_id)) &&
	       !matches_any(&routing->blocked_models, model_id);
}

static bool is_among(const struct strings *names, const char *name)
{
	for (unsigned i = 0; i < names->count; i++)
		if (strcmp(names->list[i], name) == 0)
			return true;
	return false;
}

bool routing_allows_provider(const struct settings *settings, const char *name)
{
	const struct routing_features *routing = &settings->routing.more;

	return (!routing->allowed_providers.count || is_among(&routing->allowed_providers, name)) &&
	       !is_among(&routing->blocked_providers, name);
}
