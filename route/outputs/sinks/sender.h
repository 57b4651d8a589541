/*
 * The sender of one feed to one sink: it reads a batch from the store, sends it until it is confirmed, and then moves
 * its position. The store is its only queue, so a slow or unreachable receiver costs no memory and delays no call. All
 * functions but sender_make() and sender_free() run on the courier's thread.
 */
#ifndef ROUTE_OUTPUTS_SINKS_SENDER_H
#define ROUTE_OUTPUTS_SINKS_SENDER_H

#include "core/metrics.h"
#include "route/outputs/sinks/transport.h"

struct sender;

struct sender_metrics {
	metric receipts, failures;
	metric failing;   /* 1: its last attempt has failed */
	metric oldest_ns; /* when the oldest unconfirmed receipt was committed; 0: there is none */
};

struct sender *sender_make(
	const struct sink_settings *settings, enum sink_feed feed, struct sink_home *home, char *why, size_t why_bytes);
void sender_free(struct sender *sender);                       /* after it has stopped, or if it never started */
struct receiver *sender_receiver(const struct sender *sender); /* NULL for Kafka */

void sender_metrics_clear(struct sender_metrics *metrics);
void sender_start(struct sender *sender, struct sender_metrics *metrics);

/* Poll each of these until it returns true. */
bool sender_flush(struct sender *sender); /* true: all committed receipts are confirmed, or the sink is failing */
bool sender_stop(struct sender *sender, bool patiently); /* true: no batch is in flight, and the position is stored */

#endif
