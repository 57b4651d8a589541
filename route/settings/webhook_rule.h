/* Where a URL that was set through the admin API may go: to public addresses, and to `private_networks.allow`. Pure. */
#ifndef ROUTE_SETTINGS_WEBHOOK_RULE_H
#define ROUTE_SETTINGS_WEBHOOK_RULE_H

#include "core/config_values.h"

#include <netinet/in.h>
#include <sys/socket.h>

struct resolve_query;

bool webhook_may_reach(const struct strings *allow, const struct sockaddr_storage *address);

/* False only if the host is a forbidden literal address. Names are checked after each DNS lookup. */
bool webhook_url_is_allowed(const struct strings *allow, const char *url);

/* Removes the forbidden addresses from an answered query. One that has failed is left with none. */
void webhook_keep_allowed(const struct strings *allow, struct resolve_query *query);

/*
 * Writes the one address that an outbound proxy is asked for: an IPv4 one if possible, since not every proxy reaches
 * IPv6. It is never loopback, which would be the proxy's own. Returns false if the query has no other.
 */
bool webhook_choose_tunnel(const struct resolve_query *query, char address[static INET6_ADDRSTRLEN]);

#endif
