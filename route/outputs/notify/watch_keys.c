/* Alerts about virtual keys, replaced secrets and personal keys that end soon. */
#include "route/outputs/notify/watch_internal.h"

#include "core/json_write.h"
#include "route/control/tenancy/personal_use.h"
#include "route/outputs/notify/alert.h"

#include <stdlib.h>
#include <sys/param.h>

/* The alert about personal keys has their count and earliest expiry, and names the first few with their owners. */
enum { NAMED_PEOPLE_MAX = 10, PERSONAL_NOTICE_DAYS = 3 };

static const struct workspace_settings *workspace_of(const struct watch_turn *turn, const struct key_settings *key)
{
	return tenant_index_item(turn->snapshot->keys, TENANT_WORKSPACE, slice_of_string(key->workspace));
}

/* ---- virtual keys ---- */

/* 0: not yet; then each time it is nearer, one more. */
static unsigned stage_of(uint64_t until_ns, uint64_t now_ns)
{
	static const uint64_t stages[] = {7 * NS_PER_DAY, NS_PER_DAY};
	unsigned stage = 0;

	while (stage < countof(stages) && until_ns > now_ns && until_ns - now_ns <= stages[stage])
		stage++;
	return stage;
}

static void look_at_end(const struct watch_turn *turn, const struct key_settings *key, struct watch_subject subject,
	const char *member, const char *next_step)
{
	struct text json;

	subject.stage = stage_of(subject.until_ns, turn->wall_ns);
	if (subject.stage == 0)
		return;
	subject.noun = "key";
	subject.id = key->id;
	subject.team = key->team;
	subject.workspace = workspace_of(turn, key);
	if (!subject.workspace || !watch_begin_notice(turn->watch, &subject, &json))
		return;
	text_literal(&json, ": ");
	alert_add_name(&json, slice_of_string(key->name));
	text_literal(&json, ", on ");
	alert_add_minute(&json, subject.until_ns);
	text_format(&json, ". Its calls then get 401. %s\"", next_step);
	json_put_string(&json, "key_id", key->id);
	json_put_string(&json, "key_name", key->name);
	json_put_time(&json, member, subject.until_ns);
	text_char(&json, '}');
	watch_end_notice(turn->watch, &json);
}

void watch_keys(const struct watch_turn *turn)
{
	struct tenant_walk expiring = {.index = turn->snapshot->keys, .kind = TENANT_KEY, .group = GROUP_EXPIRING};

	for (const struct key_settings *key; (key = tenant_walk_next(&expiring));) {
		const struct watch_subject expiry = {.kind = 'k',
			.type = "key.expiring",
			.what = "a virtual key expires soon",
			.until_ns = key->expires_at_ns};
		const struct watch_subject secret = {.kind = 's',
			.type = "key.secret_expiring",
			.what = "the secret of a virtual key before its rotation ends soon",
			.until_ns = key->previous_until_ns};

		if (key->disabled || key->revoked_at_ns)
			continue;
		look_at_end(
			turn, key, expiry, "expires_at", "Give it a later expires_at, or give its users another key");
		look_at_end(turn, key, secret, "previous_secret_until", "Give its users the new secret before then");
	}
}

/* ---- personal keys ---- */

/* A whole company may have made its keys on one morning, so a webhook gets one alert a day for all of them. */
struct digest {
	struct watch_subject subject;
	unsigned count;
	struct ending_key {
		const struct personal_key_settings *key;
		char owner[PERSON_NAME_BYTES];
	} first[NAMED_PEOPLE_MAX + 1]; /* by their ends; the last is room for sorting */
};

/* Without memory, the key is left out. */
static void add_to_digest(struct trie *digests, struct watch_subject subject, const struct ending_key *ending)
{
	LOCAL_TEXT(name, 1 + TENANT_ID_BYTES_MAX);
	struct digest *digest;
	unsigned place;

	text_append(&name, slice_of(&subject.kind, 1), subject.id);
	digest = trie_get(digests, text_slice(&name));
	if (!digest) {
		digest = calloc(1, sizeof(*digest));
		if (!digest || !trie_put(digests, text_slice(&name), digest, free))
			return;
		digest->subject = subject;
	}
	place = MIN(digest->count, NAMED_PEOPLE_MAX);
	for (; place && digest->first[place - 1].key->expires_at_ns > ending->key->expires_at_ns; place--)
		digest->first[place] = digest->first[place - 1];
	digest->first[place] = *ending;
	digest->count++;
}

static void collect(const struct watch_turn *turn, const struct personal_key_settings *key, struct json_parser *json,
	struct trie *digests)
{
	struct person person;
	const struct key_settings *acts_as =
		personal_key_use(key, turn->snapshot->settings, turn->snapshot->keys, json, turn->wall_ns, &person);
	struct watch_subject subject = {.workspace = acts_as ? workspace_of(turn, acts_as) : NULL,
		.kind = 'p',
		.type = "personal_keys.expiring",
		.what = "personal keys expire within three days",
		.until_ns = (turn->wall_ns / NS_PER_DAY + 1) * NS_PER_DAY,
		.stage = 1};
	struct ending_key ending = {.key = key};

	if (!acts_as || !subject.workspace)
		return;
	memcpy(ending.owner, person.reports_name ? person.name : person.user, sizeof(ending.owner));
	subject.id = subject.workspace->id;
	if (subject.workspace->alerts_people)
		add_to_digest(digests, subject, &ending);
	subject.kind = 'P';
	subject.noun = "team";
	subject.id = subject.team = acts_as->team;
	subject.audience = TO_TEAM_ONLY;
	if (subject.team)
		add_to_digest(digests, subject, &ending);
}

static void tell_digest(struct watch *watch, const struct digest *digest)
{
	unsigned named = MIN(digest->count, NAMED_PEOPLE_MAX);
	struct text json;

	if (!watch_begin_notice(watch, &digest->subject, &json))
		return;
	for (unsigned i = 0; i < named; i++) {
		text_string(&json, i ? ", " : ": ");
		alert_add_name(&json, slice_of_string(digest->first[i].owner));
	}
	if (digest->count > named)
		text_format(&json, " and %u more", digest->count - named);
	text_literal(&json, ". The first ends on ");
	alert_add_minute(&json, digest->first->key->expires_at_ns);
	text_literal(&json, ". People renew their keys on the gateway's page /ui/me\"");
	json_put_string(&json, "team", digest->subject.team);
	json_put_u64(&json, "count", digest->count);
	json_put_time(&json, "expires_at", digest->first->key->expires_at_ns);
	json_put_array(&json, "personal_key_ids");
	for (unsigned i = 0; i < named; i++)
		json_put_string(&json, NULL, digest->first[i].key->id);
	text_literal(&json, "]}");
	watch_end_notice(watch, &json);
}

void watch_personal_keys(const struct watch_turn *turn)
{
	struct tenant_walk keys = {.index = turn->snapshot->keys, .kind = TENANT_PERSONAL_KEY};
	struct json_parser *json = keys.index->by_id[keys.kind].count ? json_parser_open(TENANT_ROW_BYTES_MAX) : NULL;
	struct trie digests = {0};

	for (const struct personal_key_settings *key; json && (key = tenant_walk_next(&keys));)
		if (key->expires_at_ns <= turn->wall_ns + PERSONAL_NOTICE_DAYS * NS_PER_DAY)
			collect(turn, key, json, &digests);
	for (const struct trie_entry *at = trie_first(&digests); at; at = trie_after(&digests, at->name))
		tell_digest(turn->watch, at->value);
	trie_fini(&digests);
	json_parser_close(json);
}
