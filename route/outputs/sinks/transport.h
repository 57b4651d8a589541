/* Sends a batch of JSON lines to a receiver. A transport is made on any thread, and then used on the courier's. */
#ifndef ROUTE_OUTPUTS_SINKS_TRANSPORT_H
#define ROUTE_OUTPUTS_SINKS_TRANSPORT_H

#include "route/outputs/notify/courier.h"
#include "route/settings/sinks.h"
#include "store/export/feed.h"

/* What the sinks of one node share. It outlives them. */
struct sink_home {
	struct store *store;
	struct courier *courier;
	struct residencies *residencies;
	struct slice node;
	struct list queries; /* in flight at ClickHouse */
	unsigned query_count;
};

struct transport {
	/* Sends one batch at a time. It stays valid until done(), which may run before this returns. */
	void (*send)(struct transport *transport, const struct feed_batch *batch);
	void (*cancel)(struct transport *transport); /* done() follows; afterwards only free() may be called */
	void (*free)(struct transport *transport);
	feed_printer *print;       /* its context is the transport; NULL: feed_print_line() */
	struct receiver *receiver; /* NULL for Kafka */
	bool takes_empty;          /* It also gets the batches without a line. */
	/* Valid during done(). */
	bool too_large; /* the receiver refused the batch for its size */
	bool is_new;    /* the batch was not sent, since the receiver needs all receipts from the oldest on */
	/* The owner sets these. `failure` is NULL when the receiver has confirmed every line. */
	void (*done)(void *owner, const char *failure);
	void *owner;
};

/* The constructors copy what they need from the settings. NULL: `why` says what is wrong. */
typedef struct transport *transport_make(
	const struct sink_settings *settings, const struct sink_home *home, char *why, size_t why_bytes);
transport_make transport_clickhouse_make, transport_http_make, transport_kafka_make;

#endif
