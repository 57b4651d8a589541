/* The length of a ring's queue: see ring_queue_ns() in ring.h. */
#include "core/ring/backend.h"

#include <sys/param.h>

#define MARKER_PERIOD_NS NS_PER_MS

uint64_t ring_queue_ns(struct ring *ring, uint64_t now_ns)
{
	struct queue_marker *marker = &ring->marker;
	uint64_t left_ns;

	if (marker->under_way)
		return MAX(marker->queue_ns, now_ns - marker->sent_ns);
	/* A queue shrinks no faster than time passes. */
	left_ns = marker->queue_ns - MIN(marker->queue_ns, now_ns - marker->returned_ns);
	if (now_ns - marker->sent_ns < MARKER_PERIOD_NS)
		return left_ns;
	*marker = (struct queue_marker){.sent_ns = now_ns, .queue_ns = left_ns, .under_way = true};
	if (ring->backend->send_marker)
		ring->backend->send_marker(ring);
	return left_ns;
}
