/* Where a webhook that was set through the admin API may go: to public addresses, and to `webhooks.allow`. Pure. */
#ifndef ROUTE_SETTINGS_WEBHOOK_RULE_H
#define ROUTE_SETTINGS_WEBHOOK_RULE_H

#include "core/config_values.h"

#include <stdbool.h>
#include <sys/socket.h>

bool address_is_loopback(const struct sockaddr_storage *address);
bool webhook_may_reach(const struct strings *allow, const struct sockaddr_storage *address);

/* False only if the host is a forbidden literal address. Names are checked after each DNS lookup. */
bool webhook_url_is_allowed(const struct strings *allow, const char *url);

#endif
