/* The cluster's time, which is the median of the members' clocks, and the hybrid logical clock that runs on it. */
#include <stdlib.h>

#include "proto/gossip/state.h"

enum { HLC_COUNTER_BITS = 16 };

void gossip_read_clock(struct gossip *gossip)
{
	gossip->now_ns = gossip->host.monotonic_ns(gossip->host.context);
}

static int compare_clocks(const void *a, const void *b)
{
	int64_t left = *(const int64_t *)a, right = *(const int64_t *)b;

	return (left > right) - (left < right);
}

void gossip_find_median(struct gossip *gossip)
{
	uint64_t wall_ns = gossip->host.wall_ns(gossip->host.context);
	int64_t own_ms = (int64_t)(wall_ns - gossip->host.monotonic_ns(gossip->host.context)) / (int64_t)NS_PER_MS;
	int64_t clocks_ms[GOSSIP_MEMBERS_MAX] = {own_ms};
	size_t count = 1;

	FOR_OTHERS (peer, gossip) {
		/* A node that is cut off from all keeps their time. */
		bool counts = is_live(peer) || (gossip->live_count == 1 && peer->member.state == GOSSIP_DEAD);

		if (!peer->member.heard_ns || !counts)
			continue;
		peer->member.clock_offset_ms = peer->clock_ms - own_ms;
		clocks_ms[count++] = peer->clock_ms;
	}
	qsort(clocks_ms, count, sizeof(*clocks_ms), compare_clocks);
	gossip->clock_ms = (clocks_ms[(count - 1) / 2] + clocks_ms[count / 2]) / 2;
	if (llabs(gossip->clock_ms - own_ms) > CLOCK_BOUND_MS)
		gossip_raise(gossip, GOSSIP_ALARM_CLOCK, own_id(gossip));
}

uint64_t gossip_time_ms(const struct gossip *gossip)
{
	return gossip->host.monotonic_ns(gossip->host.context) / NS_PER_MS + (uint64_t)gossip->clock_ms;
}

uint64_t gossip_hlc(struct gossip *gossip)
{
	uint64_t now = gossip_time_ms(gossip) << HLC_COUNTER_BITS;

	gossip->hlc = MAX(gossip->hlc + 1, now);
	return gossip->hlc;
}

bool gossip_accept_hlc(struct gossip *gossip, const struct gossip_record *record)
{
	if (record->hlc && record->hlc >> HLC_COUNTER_BITS > gossip_time_ms(gossip) + CLOCK_BOUND_MS) {
		gossip_raise(gossip, GOSSIP_ALARM_FUTURE, record->origin);
		return false;
	}
	gossip->hlc = MAX(gossip->hlc, record->hlc);
	return true;
}
