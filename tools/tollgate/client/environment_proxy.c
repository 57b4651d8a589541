#include "tools/tollgate/client/environment_proxy.h"

#include "route/settings/proxy.h"
#include "route/settings/text.h"

#include <stdio.h>

const struct http_proxy *environment_proxy(const char *url, struct config_memory *memory)
{
	const struct proxy_rules *rules =
		proxy_rules_of_environment(&(struct config_source){.lookup = config_getenv}, memory);
	struct url_parts parts;
	const char *unusable;

	if (!url_split(slice_of_string(url), &parts))
		return NULL;
	unusable = proxy_find_unusable(rules, parts.https, parts.host, parts.port);
	if (unusable)
		fprintf(stderr, "tollgate: warning: %s is ignored (expected " EXPECTED_PROXY_URL ")\n", unusable);
	return proxy_choose(rules, parts.https, parts.host, parts.port);
}
