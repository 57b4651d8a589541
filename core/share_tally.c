/* A level's name in the tally is the owner's hashes down to that level: see share_tally.h. */
#include "core/share_tally.h"

#include "core/seeded_hash.h"

#include <assert.h>

static_assert(sizeof(struct share_owner) == SHARE_KEY * sizeof(uint64_t), "one hash for each level");

struct share_owner share_owner_of(const char *workspace, const char *team, const char *key_id)
{
	return (struct share_owner){seeded_hash(1, slice_of_string(workspace)), seeded_hash(1, slice_of_string(team)),
		seeded_hash(1, slice_of_string(key_id))};
}

static struct slice name_of_level(const struct share_owner *owner, enum share_level level)
{
	return slice_of(owner, level * sizeof(uint64_t));
}

void share_tally_read(struct tally *tally, const struct share_owner *owner, uint64_t counts[static SHARE_LEVELS])
{
	for (enum share_level level = SHARE_ALL; level < SHARE_LEVELS; level++)
		counts[level] = tally_get(tally, name_of_level(owner, level));
}

static void give_above(struct tally *tally, const struct share_owner *owner, enum share_level end)
{
	for (enum share_level level = SHARE_ALL; level < end; level++)
		tally_subtract(tally, name_of_level(owner, level), 1);
}

bool share_tally_take(struct tally *tally, const struct share_owner *owner)
{
	for (enum share_level level = SHARE_ALL; level < SHARE_LEVELS; level++) {
		if (!tally_add(tally, name_of_level(owner, level), 1)) {
			give_above(tally, owner, level);
			return false;
		}
	}
	return true;
}

void share_tally_give(struct tally *tally, const struct share_owner *owner)
{
	give_above(tally, owner, SHARE_LEVELS);
}
