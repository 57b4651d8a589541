/* The cluster's time, which is the median of the members' clocks, and the hybrid logical clock that runs on it. */
#include <stdlib.h>

#include "proto/gossip/state.h"

enum { HLC_COUNTER_BITS = 16 };

void gossip_read_clock(struct gossip *gossip)
{
	gossip->now_ns = gossip->host.monotonic_ns(gossip->host.context);
}

static void insert_sorted(int64_t *clocks_ms, size_t count, int64_t clock_ms)
{
	for (; count && clocks_ms[count - 1] > clock_ms; count--)
		clocks_ms[count] = clocks_ms[count - 1];
	clocks_ms[count] = clock_ms;
}

void gossip_find_median(struct gossip *gossip)
{
	uint64_t wall_ns = gossip->host.wall_ns(gossip->host.context);
	int64_t own_ms = (int64_t)(wall_ns - gossip->host.monotonic_ns(gossip->host.context)) / (int64_t)NS_PER_MS;
	int64_t clocks_ms[GOSSIP_MEMBERS_MAX];
	size_t count = 1;

	clocks_ms[0] = own_ms;
	FOR_OTHERS (peer, gossip) {
		/* A node that is cut off from all members keeps using their clocks. */
		bool counts = is_live(peer) || (gossip->live_count == 1 && peer->member.state == GOSSIP_DEAD);

		if (!peer->member.heard_ns || !counts)
			continue;
		peer->member.clock_offset_ms = peer->clock_ms - own_ms;
		insert_sorted(clocks_ms, count++, peer->clock_ms);
	}
	gossip->clock_ms = (clocks_ms[(count - 1) / 2] + clocks_ms[count / 2]) / 2;
	if (llabs(gossip->clock_ms - own_ms) > CLOCK_BOUND_MS)
		gossip_raise(gossip, GOSSIP_ALARM_CLOCK, own_id(gossip));
}

uint64_t gossip_time_ms(const struct gossip *gossip)
{
	return gossip->host.monotonic_ns(gossip->host.context) / NS_PER_MS + (uint64_t)gossip->clock_ms;
}

bool gossip_time_is_shared(struct gossip *gossip)
{
	bool alone = true;

	FOR_OTHERS (peer, gossip) {
		if (peer->member.heard_ns && llabs(peer->clock_ms - gossip->clock_ms) <= PACKET_AGE_MS_MAX)
			return true;
		alone &= peer->member.state == GOSSIP_LEFT;
	}
	return alone;
}

bool gossip_is_future(const struct gossip *gossip, uint64_t hlc)
{
	return hlc && hlc >> HLC_COUNTER_BITS > gossip_time_ms(gossip) + CLOCK_BOUND_MS;
}

uint64_t gossip_next_hlc(struct gossip *gossip)
{
	uint64_t now = gossip_time_ms(gossip) << HLC_COUNTER_BITS;

	/* The HLC can be in the future after our own time was set back. */
	gossip->hlc = gossip_is_future(gossip, gossip->hlc + 1) ? now : MAX(gossip->hlc + 1, now);
	return gossip->hlc;
}

void gossip_follow_hlc(struct gossip *gossip, uint64_t hlc)
{
	if (hlc > gossip->hlc && !gossip_is_future(gossip, hlc))
		gossip->hlc = hlc;
}
