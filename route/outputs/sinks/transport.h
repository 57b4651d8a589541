/* Sends a batch of JSON lines to a receiver. A transport is made on any thread, and then used on the courier's. */
#ifndef ROUTE_OUTPUTS_SINKS_TRANSPORT_H
#define ROUTE_OUTPUTS_SINKS_TRANSPORT_H

#include "route/outputs/notify/courier.h"
#include "route/settings/sinks.h"

struct transport {
	/* Sends one batch at a time. The lines stay valid until done(), which may run before this returns. */
	void (*send)(struct transport *transport, struct slice lines);
	void (*cancel)(struct transport *transport); /* done() follows; afterwards only free() may be called */
	void (*free)(struct transport *transport);
	bool too_large; /* valid during done(): the receiver refused the batch for its size */
	/* The owner sets these. `failure` is NULL when the receiver has confirmed every line. */
	void (*done)(void *owner, const char *failure);
	void *owner;
};

/* The constructors copy what they need from the settings. NULL: `why` says what is wrong. */
typedef struct transport *transport_make(
	const struct sink_settings *settings, struct courier *courier, char *why, size_t why_bytes);
transport_make transport_http_make, transport_kafka_make;

#endif
