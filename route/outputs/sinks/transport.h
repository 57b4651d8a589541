/* Sends a batch of JSON lines to a receiver. A transport is made on any thread, and then used on the courier's. */
#ifndef ROUTE_OUTPUTS_SINKS_TRANSPORT_H
#define ROUTE_OUTPUTS_SINKS_TRANSPORT_H

#include "route/outputs/notify/courier.h"
#include "route/settings/sinks.h"
#include "store/export/feed.h"
#include "store/search/names.h"

#include <pthread.h>

/* A sink has a sender and a transport for each that it takes. */
enum sink_feed { FEED_RECEIPTS, FEED_AUDIT, SINK_FEEDS };

/* What the sinks of one node share. It outlives them. */
struct sink_home {
	struct store *store;
	struct courier *courier;
	struct slice node;
	uint64_t node_id;    /* 0: the node is in no cluster */
	struct list queries; /* in flight at ClickHouse */
	unsigned query_count;
	/* The sinks' thread has no snapshot, so it is told every workspace. A deleted one stays until a restart. */
	pthread_mutex_t lock;
	struct names workspaces;
	char (*residencies)[SINK_NAME_BYTES]; /* by a workspace's number; empty: it has none */
	size_t residency_capacity;
};

/* A workspace that was deleted before this node started is unknown, and may have had any residency. */
enum residence { RESIDENCE_ALLOWED, RESIDENCE_BARRED, RESIDENCE_UNKNOWN };

/* Whether a table in `region`, which may be empty, may hold what belongs to the workspace, or to none. */
enum residence sink_home_residence(struct sink_home *home, const char *region, struct slice workspace);

struct transport {
	/* Sends one batch at a time. It stays valid until done(), which may run before this returns. */
	void (*send)(struct transport *transport, struct feed_batch *batch);
	void (*cancel)(struct transport *transport); /* done() follows; afterwards only free() may be called */
	void (*free)(struct transport *transport);
	feed_printer
		*print; /* for feed_read(), with the transport as its context; with it, empty batches are sent too */
	bool too_large; /* valid during done(): the receiver refused the batch for its size */
	/* The owner sets these. `failure` is NULL when the receiver has confirmed every line. */
	void (*done)(void *owner, const char *failure);
	void *owner;
	struct receiver *receiver; /* NULL for Kafka */
};

/* The constructors copy what they need from the settings. NULL: `why` says what is wrong. */
typedef struct transport *transport_make(
	const struct sink_settings *settings, enum sink_feed feed, struct sink_home *home, char *why, size_t why_bytes);
transport_make transport_clickhouse_make, transport_http_make, transport_kafka_make;

#endif
