/* Lists of networks, such as `allow_ips`: CIDR or plain addresses. An IPv4 address mapped into IPv6 counts as IPv4. */
#ifndef ROUTE_SETTINGS_NETWORKS_H
#define ROUTE_SETTINGS_NETWORKS_H

#include "core/config_memory.h"
#include "core/config_values.h"

#include <sys/socket.h>

/* Makes sorted ranges for `networks->compiled`, so that a look-up is a binary search. NULL: out of memory. */
const void *networks_compile(const struct strings *networks, struct config_memory *memory);

/* A list that was not compiled is parsed entry by entry. */
bool networks_contain(const struct strings *networks, const struct sockaddr_storage *address);

#endif
