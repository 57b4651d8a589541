/* Listening sockets that the program has opened or inherited for its shards. */
#ifndef ROUTE_GATEWAY_SOCKETS_H
#define ROUTE_GATEWAY_SOCKETS_H

#include <sys/un.h>

/* In place of a listener's number: where retired processes relay requests (proto/http/server_relay.h). */
enum { SOCKET_CLIENT_RELAY = -1, SOCKET_ADMIN_RELAY = -2 };

struct gateway_socket {
	int fd;       /* its shard closes it when it drains or retires */
	int listener; /* as settings_listener() counts */
	unsigned shard;
};

struct gateway_sockets {
	struct gateway_socket *all;
	unsigned count;
	struct sockaddr_un client_relay, admin_relay;
	bool paused; /* shards start without accepting: see handover.h */
};

#endif
