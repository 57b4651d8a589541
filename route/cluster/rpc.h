/*
 * A request to a member and its reply, over TCP with TLS. Each service has its own connection to a member, on which any
 * number of requests are under way, so large bodies delay only their own service. A request is served at most once.
 */
#ifndef ROUTE_CLUSTER_RPC_H
#define ROUTE_CLUSTER_RPC_H

#include "core/shard.h"
#include "core/slice.h"

struct cluster;

/* These numbers travel. */
enum cluster_service {
	CLUSTER_SERVICE_GOSSIP = 0,
	CLUSTER_SERVICE_IDENTITY = 1,
	CLUSTER_SERVICE_ESCROW = 2,
	CLUSTER_SERVICE_CACHE = 3,
	CLUSTER_SERVICE_KEPT = 4,
	CLUSTER_SERVICE_OBJECTS = 5,
	CLUSTER_SERVICE_QUERY = 6,
	CLUSTER_SERVICE_FORWARD = 7,
	CLUSTER_SERVICES
};

enum { CLUSTER_BODY_MAX_BYTES = 80 << 20 };

/* Embedded in its owner. It and the bytes that it names are the cluster's until done() runs, which it always does. */
struct cluster_call {
	struct shard *shard; /* the caller's own: done() runs there, in a later turn */
	void (*done)(struct cluster_call *call);
	uint64_t node; /* may be this node */
	enum cluster_service service;
	struct slice head, body; /* they arrive as one body; either may be empty */
	uint64_t timeout_ns;
	/*
	 * For CLUSTER_SERVICE_FORWARD. Out: the connection that was used. In: 0, or that of the call which this one
	 * follows up. A follow-up reaches the same process as long as that runs, even after it has handed over.
	 */
	uint64_t connection;
	/*
	 * Out: the handler's result. Or -EHOSTUNREACH: it was not sent; -ENOSYS: the member lacks the service;
	 * -ETIMEDOUT, -ECONNRESET: it may have been served; -E2BIG; -ENOMEM.
	 */
	int result;
	char *reply; /* NULL, or the caller's to free(); BUFFER_PADDING_BYTES of zeros follow it */
	size_t reply_bytes;
	/* The cluster's own. */
	struct letter message;
	struct cluster *cluster;
};

void cluster_call_start(struct cluster *cluster, struct cluster_call *call);

/* A request that came. It is the handler's until cluster_reply(). */
struct cluster_request {
	uint64_t from;
	struct slice body; /* BUFFER_PADDING_BYTES of zeros follow it */
	/* Free for the handler, which may pass the request to another thread with them. */
	struct letter message;
	void *user;
};

/* Runs on the cluster's thread. */
typedef void cluster_handler(void *context, struct cluster_request *request);

/* Before cluster_start(). */
void cluster_serve(struct cluster *cluster, enum cluster_service service, cluster_handler *handler, void *context);

/*
 * Once for each request, from any thread; `from` is the caller's shard. `body` is NULL or from malloc(), and goes over
 * to the cluster. A drain waits for all replies.
 */
void cluster_reply(struct cluster_request *request, struct shard *from, int result, char *body, size_t body_bytes);

#endif
