/* How a batch of JSON lines reaches the far side. It is made in any thread, and then used in the courier's. */
#ifndef ROUTE_OUTPUTS_SINKS_TRANSPORT_H
#define ROUTE_OUTPUTS_SINKS_TRANSPORT_H

#include "route/outputs/notify/courier.h"
#include "route/settings/sinks.h"

struct transport {
	/* One batch at a time. The lines stay until done(), which may run before this returns. */
	void (*send)(struct transport *transport, struct slice lines);
	void (*cancel)(struct transport *transport); /* done() follows, and then only free() */
	void (*free)(struct transport *transport);
	bool too_large; /* during done(): the far side refused the batch for its size */
	/* Set by its owner. `failure` is NULL when the far side has confirmed every line. */
	void (*done)(void *owner, const char *failure);
	void *owner;
};

/* They copy what they need of the settings. NULL: `why` says what is wrong. */
typedef struct transport *transport_make(
	const struct sink_settings *settings, struct courier *courier, char *why, size_t why_bytes);
transport_make transport_http_make, transport_kafka_make;

#endif
