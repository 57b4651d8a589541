/* Which outbound proxy a URL is reached through: by `proxy`, a provider's own `proxy`, or the environment. */
#ifndef ROUTE_SETTINGS_PROXY_H
#define ROUTE_SETTINGS_PROXY_H

#include "core/config_tree.h"
#include "proto/http/proxy.h"

enum proxy_scope {
	/*
	 * From the environment. Plain http usually goes to servers in the house, and proxies such as Squid refuse a
	 * tunnel to their ports.
	 */
	PROXY_FOR_HTTPS,
	PROXY_FOR_ALL, /* proxy.url */
	PROXY_ALWAYS,  /* a provider's own, which also applies to loopback */
};

/* One block. Where rules are NULL, every connection is direct. */
struct proxy_rules {
	struct http_proxy proxy;
	enum proxy_scope scope;
	const char *unusable; /* the static name of a variable that names no usable proxy; NULL: `proxy` is set */
	char bypass[];        /* entries between commas or spaces */
};

/* Returns the proxy for this host, which lies in `rules`, or NULL for a direct connection. It resolves no name. */
const struct http_proxy *proxy_choose(const struct proxy_rules *rules, bool https, struct slice host, uint16_t port);

/* Returns the name of the variable that applies to this host and names no usable proxy, or NULL. */
const char *proxy_find_unusable(const struct proxy_rules *rules, bool https, struct slice host, uint16_t port);

/* The copy outlives the settings. Returns false when out of memory. Both accept NULL rules. */
bool proxy_rules_copy(struct proxy_rules **copy, const struct proxy_rules *rules);
void proxy_rules_free(struct proxy_rules *rules);

/* Returns the rules of HTTPS_PROXY, ALL_PROXY and NO_PROXY, in `memory`. */
const struct proxy_rules *proxy_rules_of_environment(const struct config_source *source, struct config_memory *memory);

/* For schema_field.check. */
bool check_proxy_url(struct slice text); /* or "none" */
bool check_proxy_bypass(struct slice text);

#define EXPECTED_PROXY_URL "http://HOST[:PORT], with or without a user and a password"
#define EXPECTED_PROXY_BYPASS "a domain or an address, each with an optional port, a network such as 10.0.0.0/8, or *"

#endif
