/*
 * What a bound admin may make the gateway keep: memory, audit records, and changes that wait for their patterns. Other
 * admins have no share, and no revocation is refused.
 */
#include "route/control/tenancy/draft.h"

#include "core/share.h"
#include "route/control/tenancy/replaced.h"

#include <sys/param.h>

/*
 * An object counts as its fixed size or as that of its compiled tables, whichever is larger, so it can take twice as
 * much. A name or address that was removed from a budget's `models` or a project counts 4 KiB until the next start. A
 * change of a team or workspace leaves an old version of its keys' limits to open calls, and one of a project or
 * connection leaves the tables of all projects. Each owner may exceed its share of those by its stored size.
 */
enum {
	MEBIBYTE = 1 << 20,
	MEMORY_PARTS = 8, /* stored tenants get one of them, unless admin.stored_bytes is set */
	DEFAULT_BYTES_MAX = 1024 * MEBIBYTE,
	LEAST_SHARE_BYTES = MEBIBYTE, /* whatever others have stored */
	DAY_AUDIT_BYTES = 32 * MEBIBYTE,
	WAITING_CHANGES_MAX = 16,
	STORED_TAGS_MAX = 16384 /* so that a draft has the memory to change them */
};

/* ---- memory ---- */

static uint64_t room_bytes(const struct draft *d)
{
	uint64_t set_bytes = draft_settings(d)->admin.stored_bytes;

	return set_bytes ? set_bytes : MIN(d->tenancy->memory_bytes / MEMORY_PARTS, DEFAULT_BYTES_MAX);
}

static uint64_t share_bytes_at(const struct draft *d, const uint64_t bytes[static KEPT_LEVELS], enum kept_level level)
{
	uint64_t share_bytes = room_bytes(d);

	for (enum kept_level at = KEPT_WORKSPACE; at <= level; at++)
		share_bytes = share_of(share_bytes, bytes[at - 1], bytes[at]);
	return MAX(share_bytes, LEAST_SHARE_BYTES);
}

/*
 * Refuses a change that takes a team or workspace beyond its share of memory. A workspace's admin decides how its teams
 * divide what it has.
 */
static bool check_memory(struct draft *d, const struct tenant *after, const struct tenant *before)
{
	enum kept_level level = d->ask->actor.bounds->of_teams ? KEPT_TEAM : KEPT_WORKSPACE;
	bool stays = before && (level == KEPT_WORKSPACE || draft_same_text(kept_team_of(before), kept_team_of(after)));
	uint64_t more_bytes = kept_bytes_of(after) + (before ? kept_residue_bytes(before, after) : 0);
	uint64_t less_bytes = stays ? before->kept_bytes : 0;
	uint64_t share_bytes, bytes[KEPT_LEVELS];

	kept_read(&d->tenancy->tables.kept, after, bytes);
	share_bytes = share_bytes_at(d, bytes, level);
	if (after->kind == TENANT_PERSON && after->item.person.disabled)
		share_bytes += LEAST_SHARE_BYTES; /* A full share must not keep a leaver enabled. */
	if (more_bytes <= less_bytes || bytes[level] + more_bytes - less_bytes <= share_bytes)
		return true;
	return draft_refuse(d, 409, SLICE("too_many"), NULL,
		"What this %s has stored takes %llu KiB of memory, and its share is %llu KiB. A revoked key still takes a few. "
		"Revoke large keys, delete what is not needed, or ask the gateway's operator to raise admin.stored_bytes.",
		level == KEPT_TEAM ? "team" : "workspace", (unsigned long long)bytes[level] >> 10,
		(unsigned long long)share_bytes >> 10);
}

/* ---- replaced versions ---- */

/* Whether the change may revoke or disable a caller. Such a change must never be refused for memory. */
static bool may_stop_a_caller(const struct draft *d, const struct tenant *after, const struct tenant *before)
{
	if (d->ask->kind != TENANT_KEY)
		return d->ask->kind == TENANT_PERSON || d->ask->kind == TENANT_PERSONAL_KEY;
	return !after || after->meta.revoked_ns || (before && after->item.key.disabled && !before->item.key.disabled);
}

/*
 * Refuses a change while open calls keep too many replaced settings in memory. One old copy of all that is stored is
 * free, since the version of the last change of a project stays in memory.
 */
bool draft_may_replace(struct draft *d, const struct tenant *after, const struct tenant *before)
{
	const struct tenant *tenant = before ? before : after;
	uint64_t bytes[KEPT_LEVELS];
	char memory[KEPT_NAME_BYTES];
	const uint64_t *stored_bytes;
	enum kept_level level;

	if (!d->ask->actor.bounds || may_stop_a_caller(d, after, before))
		return true;
	level = d->ask->actor.bounds->of_teams ? KEPT_TEAM : KEPT_WORKSPACE;
	stored_bytes = trie_get(&d->tenancy->tables.kept, replaced_sum_name(memory, tenant, level));
	replaced_read(&d->tenancy->replaced, tenant, bytes);
	if (bytes[level] <= share_bytes_at(d, bytes, level) + (stored_bytes ? *stored_bytes : 0))
		return true;
	return draft_refuse(d, 429, SLICE("too_many_changes"), NULL,
		"Open calls still use %llu KiB of settings that this %s has replaced, which is more than its share. "
		"Try again when they have ended. You can still revoke and disable.",
		(unsigned long long)bytes[level] >> 10, level == KEPT_TEAM ? "team" : "workspace");
}

/* ---- audit records ---- */

/*
 * Returns the id under which the actor's share is counted. Only an operator makes tokens, so a bound admin cannot
 * become several. Empty: the actor has no share.
 */
static struct slice sharer_of(const struct tenancy_actor *actor)
{
	return actor->bounds || actor->without_role ? actor->id : SLICE_NONE;
}

static struct tally *todays_audit(struct tenancy *tenancy)
{
	uint64_t day = tenancy_wall_ns(tenancy) / NS_PER_DAY;

	if (tenancy->audited.day != day)
		tally_clear(&tenancy->audited.bytes);
	tenancy->audited.day = day;
	return &tenancy->audited.bytes;
}

bool tenancy_count_audit(struct tenancy *tenancy, const struct tenancy_actor *actor, size_t bytes)
{
	return !sharer_of(actor).size || tally_add(todays_audit(tenancy), sharer_of(actor), bytes);
}

bool tenancy_may_audit(struct tenancy *tenancy, struct tenancy_ask *ask)
{
	if (!sharer_of(&ask->actor).size || tally_get(todays_audit(tenancy), sharer_of(&ask->actor)) < DAY_AUDIT_BYTES)
		return true;
	return tenancy_refuse(ask, 429, SLICE("too_many_changes"), NULL,
		"Your changes have written %d MiB to the audit log today (UTC), which is your share. You can still "
		"revoke and delete.",
		DAY_AUDIT_BYTES / MEBIBYTE);
}

/* ---- a change ---- */

bool draft_may_wait(struct draft *d)
{
	struct slice sharer = sharer_of(&d->ask->actor);

	if (!sharer.size || tenancy_waiting_count(d->tenancy, sharer) < WAITING_CHANGES_MAX)
		return true;
	return draft_refuse(d, 429, SLICE("too_many_changes"), NULL,
		"%d of your changes are waiting for their patterns to be compiled. Try again when one is done.",
		WAITING_CHANGES_MAX);
}

/* A change that adds no bytes is never too large, so a full key can be disabled. */
static bool is_too_large(const struct tenant *after, const struct tenant *before)
{
	const struct team_settings *team = &after->item.team;
	unsigned tag_count =
		after->kind == TENANT_KEY ? after->item.key.tag_count : team->tag_count + team->people_key.tag_count;
	size_t bytes = tenant_row_bytes(after);

	return tag_count > STORED_TAGS_MAX || (bytes > TENANT_BYTES_MAX && bytes > tenant_row_bytes(before));
}

bool draft_check_shares(struct draft *d, const struct tenant *after, const struct tenant *before)
{
	/* Their tags add up over several changes. */
	if ((after->kind == TENANT_KEY || after->kind == TENANT_TEAM) && before && is_too_large(after, before))
		return draft_refuse(d, 409, SLICE("too_large"), NULL,
			"A %s takes at most %d bytes and %d tags. Shorten its lists, or remove tags.", d->shape->name,
			TENANT_BYTES_MAX, STORED_TAGS_MAX);
	return tenancy_may_audit(d->tenancy, d->ask) && (!d->ask->actor.bounds || check_memory(d, after, before));
}
