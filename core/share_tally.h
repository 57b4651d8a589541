/* Counts the places that each workspace, team and key has of one thing, for the rule of share.h. For one thread. */
#ifndef CORE_SHARE_TALLY_H
#define CORE_SHARE_TALLY_H

#include "core/share.h"
#include "core/tally.h"

enum share_level { SHARE_ALL, SHARE_WORKSPACE, SHARE_TEAM, SHARE_KEY, SHARE_LEVELS };

struct share_owner {
	uint64_t workspace, team, key; /* hashes of their ids */
};

/* Any may be NULL. A workspace's keys without a team count as one team. */
struct share_owner share_owner_of(const char *workspace, const char *team, const char *key_id);

void share_tally_read(struct tally *tally, const struct share_owner *owner, uint64_t counts[static SHARE_LEVELS]);
bool share_tally_take(struct tally *tally, const struct share_owner *owner); /* one place; false: out of memory */
void share_tally_give(struct tally *tally, const struct share_owner *owner);

/* Four ninths of the room, for a team that is alone. */
static inline uint64_t team_share_of(uint64_t room, const uint64_t counts[static SHARE_LEVELS])
{
	return share_of(share_of(room, counts[SHARE_ALL], counts[SHARE_WORKSPACE]), counts[SHARE_WORKSPACE],
		counts[SHARE_TEAM]);
}

#endif
