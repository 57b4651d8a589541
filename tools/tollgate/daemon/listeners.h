/* The listening sockets of a gateway: inherited from a service manager or a predecessor, or opened here. */
#ifndef TOOLS_TOLLGATE_DAEMON_LISTENERS_H
#define TOOLS_TOLLGATE_DAEMON_LISTENERS_H

#include "route/gateway/sockets.h"
#include "route/settings/settings.h"

/* Both take ownership of the socket, even on failure. -ENOENT: the socket's address is not configured. */
int listeners_add(struct gateway_sockets *sockets, int fd, int listener);
int listeners_adopt(
	struct gateway_sockets *sockets, int fd, const struct settings *settings, char *why, size_t why_bytes);

/* Checks that the addresses without an inherited socket are free. */
int listeners_try(const struct gateway_sockets *sockets, const struct settings *settings, char *why, size_t why_bytes);

/* Opens the missing sockets, and gives every shard at least one socket of each listener. */
int listeners_complete(struct gateway_sockets *sockets, const struct settings *settings, unsigned shard_count,
	char *why, size_t why_bytes);

#endif
