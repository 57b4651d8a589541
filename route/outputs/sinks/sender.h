/*
 * The sender of one sink: it reads a batch from the store, sends it until it is confirmed, and then moves its position.
 * The store is its only queue, so a far side that is slow or away costs no memory and holds up no call. All but
 * sender_make() and sender_free() run in the courier's thread.
 */
#ifndef ROUTE_OUTPUTS_SINKS_SENDER_H
#define ROUTE_OUTPUTS_SINKS_SENDER_H

#include "core/metrics.h"
#include "route/outputs/sinks/transport.h"

struct sender;

struct sender_metrics {
	metric receipts, failures;
	metric oldest_ns; /* when the oldest unconfirmed receipt was committed; 0: none waits */
};

struct sender *sender_make(const struct sink_settings *settings, struct store *store, struct courier *courier,
	char *why, size_t why_bytes);
void sender_free(struct sender *sender); /* it has stopped, or never started */

void sender_start(struct sender *sender, struct sender_metrics *metrics);

/* Each of these is called again and again, until it returns true. */
bool sender_flush(struct sender *sender);                /* all that is committed is confirmed, or the sink fails */
bool sender_stop(struct sender *sender, bool patiently); /* no batch is under way, and the position is stored */

#endif
