/*
 * The latest events of GET /admin/live, as finished text. The control thread writes them once, and any number of
 * shards copy them without a lock. Ids rise by one from the microsecond of the start, so they rise across restarts too.
 */
#ifndef ROUTE_OUTPUTS_TELEMETRY_LIVE_FEED_H
#define ROUTE_OUTPUTS_TELEMETRY_LIVE_FEED_H

#include "core/slice.h"

#include <stdatomic.h>

enum { LIVE_EVENTS = 1024, LIVE_EVENT_BYTES = 752 };

struct live_feed {
	uint64_t first_id;
	_Atomic uint64_t next_id;
	atomic_bool ended;    /* another process has taken over */
	atomic_uint watchers; /* open feeds, whose requests are not shown as in flight */
	struct live_slot {
		_Atomic uint64_t id; /* 0 while it is written */
		_Atomic uint64_t size, words[LIVE_EVENT_BYTES / 8];
	} slots[LIVE_EVENTS];
};

struct live_feed *live_feed_open(uint64_t wall_ns); /* release with free(); NULL: out of memory */

/* An event that is too long is skipped. */
void live_feed_add(struct live_feed *feed, const char *name, struct slice json);

/* Returns the event after *id (the oldest one if *id is unknown) and advances *id. Empty: there is none yet. */
struct slice live_feed_next(const struct live_feed *feed, uint64_t *id, uint64_t memory[static LIVE_EVENT_BYTES / 8]);

#endif
