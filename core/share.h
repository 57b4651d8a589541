/*
 * The one rule by which tenants share something that has a limit. Whoever asks may have two thirds of what the others
 * leave. A workspace's share is then the room of its teams, and a team's that of its keys. So one tenant alone gets
 * much of the room, and any number of them leave some for the next. Pure. docs/SECURITY.md lists what is shared.
 */
#ifndef CORE_SHARE_H
#define CORE_SHARE_H

#include <stdint.h>

/* `used` is what all have of `room`, and `own` is a part of that. Both may be beyond the room, if it has shrunk. */
static inline uint64_t share_of(uint64_t room, uint64_t used, uint64_t own)
{
	uint64_t left = used - own < room ? room - (used - own) : 0;

	return left - left / 3 - (left % 3 != 0);
}

#endif
