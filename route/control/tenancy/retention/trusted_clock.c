/*
 * The trusted time advances at most 12.5 % faster than the running time. While the clock is ahead of it, expired
 * content stays on disk but cannot be read, and what is written meanwhile expires late by as much.
 */
#include "route/control/tenancy/retention/trusted_clock.h"

#include <sys/param.h>

enum { CATCH_UP_PARTS = 8 };

/*
 * Moves the trusted time on, and doubts a wall clock that is over a day away from it. A step back of the wall clock is
 * not followed at once, since the step forward would then look like a jump.
 */
void trusted_clock_advance(struct trusted_clock *clock, uint64_t ran_ns, uint64_t wall_ns)
{
	if (clock->time_ns < wall_ns)
		clock->time_ns = MIN(wall_ns, clock->time_ns + ran_ns + ran_ns / CATCH_UP_PARTS);
	clock->doubted_for_ns += ran_ns;
	if (clock->doubted_ns && wall_ns >= clock->doubted_ns) {
		if (clock->doubted_for_ns >= TRUSTED_CLOCK_PATIENCE_NS) /* a later jump has to wait for its own week */
			*clock = (struct trusted_clock){
				.time_ns = MIN(wall_ns, clock->doubted_ns + clock->doubted_for_ns)};
	} else {
		clock->doubted_ns = 0;
	}
	if (MAX(clock->time_ns, wall_ns) - MIN(clock->time_ns, wall_ns) <= NS_PER_DAY)
		*clock = (struct trusted_clock){.time_ns = clock->time_ns};
	else if (!clock->doubted_ns)
		*clock = (struct trusted_clock){.time_ns = clock->time_ns, .doubted_ns = wall_ns};
}
