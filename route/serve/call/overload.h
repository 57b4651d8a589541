/*
 * Decides which calls a shard refuses when it gets more than it can serve. It is pure: time is an argument.
 *
 * A call's delay is the longest of three queues: that of the shard's ring, its key's postponed work, and that of the
 * offload thread. A shard sheds only after calls have been late for a second on end. It then admits a call that has
 * next to no delay, and a later one only from a key that asks for less than half the average, or that overtakes
 * others. So the queue stays short, the shard stays busy, and the heaviest keys bear the refusals. It stops when it
 * refuses few, or when it mostly waits for calls.
 *
 * A workspace whose bodies fill their share keeps the queues too short for that. Its calls alone are shed sooner.
 */
#ifndef ROUTE_SERVE_CALL_OVERLOAD_H
#define ROUTE_SERVE_CALL_OVERLOAD_H

#include <stddef.h>
#include <stdint.h>

enum { OVERLOAD_SLOTS = 512 };

/* What each key has asked for lately, as a count-min sketch: a key's demand is the lower of its two slots. */
struct key_demand {
	uint32_t slots[2][OVERLOAD_SLOTS];
	uint64_t total;
	uint32_t key_count; /* the slots of the first row that are in use */
};

/* Zeroed is valid. */
struct overload {
	uint64_t last_call_ns, period_end_ns;
	uint64_t lulls_ns;         /* of this period: the long gaps between calls */
	uint32_t calls, troubled;  /* of this period; a troubled call was late or, while shedding, refused */
	uint32_t crowded;          /* of this period: calls of a crowded workspace that found a queue */
	uint32_t contrary_periods; /* in a row, that speak for the other state */
	bool shedding, was_modest; /* the second: of the key of the last call */
	bool only_crowded;         /* it sheds for a crowded workspace, and no other call has been late */
	struct key_demand demand;  /* only while shedding */
};

struct overload_arrival {
	uint64_t now_ns;
	uint64_t queue_ns;  /* how long the shard's events wait for it */
	uint32_t offloaded; /* jobs that this call may have to queue behind */
	bool overtakes;     /* work of others is postponed, and none of its own key's */
	const char *key_id;
	size_t body_bytes;
	bool held;    /* its connection is not read, and would else have sent many calls */
	bool crowded; /* its workspace's unparsed bodies have lately filled their share */
};

/* Counts the call. One whose delay is above `late_ns` is late. */
bool overload_admits(struct overload *overload, const struct overload_arrival *arrival, uint64_t late_ns);

#endif
