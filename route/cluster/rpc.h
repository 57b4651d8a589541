/*
 * A request to a member and its reply, over TCP with TLS. Each service has its own connection to a member, on which any
 * number of requests can be in flight, so large bodies delay only their own service. A request is served at most once.
 */
#ifndef ROUTE_CLUSTER_RPC_H
#define ROUTE_CLUSTER_RPC_H

#include "core/shard.h"
#include "core/slice.h"

struct cluster;

/* These numbers are part of the wire format. */
enum cluster_service {
	CLUSTER_SERVICE_GOSSIP = 0,
	CLUSTER_SERVICE_IDENTITY = 1,
	CLUSTER_SERVICE_ESCROW = 2,
	CLUSTER_SERVICE_CACHE = 3,
	CLUSTER_SERVICE_STORED = 4,
	CLUSTER_SERVICE_OBJECTS = 5,
	CLUSTER_SERVICE_QUERY = 6,
	CLUSTER_SERVICE_FORWARD = 7,
	CLUSTER_SERVICE_RUNS = 8,
	CLUSTER_SERVICE_MCP = 9,
	CLUSTER_SERVICE_CONFIG = 10,
	CLUSTER_SERVICE_ACCOUNTS = 11,
	CLUSTER_SERVICE_DEVICE_CODES = 12,
	CLUSTER_SERVICES
};

enum { CLUSTER_BODY_MAX_BYTES = 80 << 20 };

/* The caller embeds this struct. The cluster holds it and the bytes it points to until done(), which always runs. */
struct cluster_call {
	struct shard *shard; /* the caller's shard: done() runs there, in a later turn */
	void (*done)(struct cluster_call *call);
	uint64_t node; /* may be this node */
	enum cluster_service service;
	struct slice head, body; /* they arrive as one body; either may be empty */
	uint64_t timeout_ns;
	/*
	 * For CLUSTER_SERVICE_FORWARD. Out: the connection used. In: 0, or the connection of the call that this one
	 * follows up. A follow-up reaches the same process while that process runs, even after it has handed over.
	 */
	uint64_t connection;
	/*
	 * Out: the handler's result. Or -EHOSTUNREACH: it was not sent; -ENOSYS: the member lacks the service;
	 * -ETIMEDOUT, -ECONNRESET: it may have been served; -E2BIG; -ENOMEM.
	 */
	int result;
	char *reply; /* NULL, or the caller must free() it; followed by BUFFER_PADDING_BYTES of zeros */
	size_t reply_bytes;
	/* Private to the cluster. */
	struct letter message;
	struct cluster *cluster;
};

void cluster_call_start(struct cluster *cluster, struct cluster_call *call);

/* An incoming request. The handler owns it until cluster_reply(). */
struct cluster_request {
	uint64_t from;
	struct slice body; /* BUFFER_PADDING_BYTES of zeros follow it */
	/* The handler may use these two to pass the request to another thread. */
	struct letter message;
	void *user;
};

/* Runs on the cluster's thread. */
typedef void cluster_handler(void *context, struct cluster_request *request);

/* Call before cluster_start(). */
void cluster_serve(struct cluster *cluster, enum cluster_service service, cluster_handler *handler, void *context);

/*
 * Call once for each request, from any thread; `from` is the caller's shard. `body` is NULL or from malloc(), and the
 * cluster takes ownership of it. A drain waits for all replies.
 */
void cluster_reply(struct cluster_request *request, struct shard *from, int result, char *body, size_t body_bytes);

#endif
