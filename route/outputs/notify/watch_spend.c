/*
 * Alerts about workspaces and teams that spend far more in an hour than usual. One team of many hardly shows in its
 * workspace's sum, so each is watched by itself. A node knows other nodes' current spend only by workspace, so it
 * judges a team by its own share.
 *
 *   RECORDS_PEAKS  'h' and a workspace's id, or 'H' and a team's:  u32 hour, and u64 for each of its peaks_nusd
 */
#include "route/outputs/notify/watch_internal.h"

#include "core/json_write.h"
#include "core/kconfig.h"
#include "core/pack.h"
#include "route/metering/escrow/service.h"
#include "route/outputs/notify/alert.h"
#include "route/outputs/notify/anomaly.h"
#include "store/store.h"

#include <stdlib.h>

/* An alert names no key if none has spent at this node, or if its workspace or team has more keys than this. */
enum { RANKED_KEYS_MAX = 10000, ALL_DAYS = 0 };

struct spender {
	struct anomaly anomaly;
	uint32_t usual_hour, saved_day; /* for which the next two hold */
	int64_t usual_nusd, saved_peak_nusd;
};

static uint32_t today(const struct watch_turn *turn)
{
	return (uint32_t)(turn->wall_ns / NS_PER_DAY);
}

/* ---- the stored peaks ---- */

static struct spender *add_spender(struct trie *spenders, struct slice name)
{
	struct spender *spender = calloc(1, sizeof(*spender));

	return spender && trie_put(spenders, name, spender, free) ? spender : NULL;
}

static bool load_row(void *spenders, struct slice name, struct slice value)
{
	struct spender *spender = add_spender(spenders, name);
	struct unpacker row = unpacker_over(value);

	if (!spender)
		return false; /* the other peaks are then estimated */
	spender->anomaly.hour = unpack_u32(&row);
	for (unsigned i = 0; i <= ANOMALY_DAYS; i++)
		spender->anomaly.peaks_nusd[i] = (int64_t)unpack_u64(&row);
	return true;
}

int watch_spend_load(struct trie *spenders, const struct store *store)
{
	return records_read(store, RECORDS_PEAKS, SLICE_NONE, false, load_row, spenders);
}

/* A peak grows with each look of its hour, so it is saved only when it has grown by a tenth. */
static void save_peaks(const struct watch_turn *turn, struct slice name, struct spender *spender)
{
	const struct anomaly *anomaly = &spender->anomaly;
	char memory[WATCH_VALUE_BYTES];
	struct packer row = packer_over(memory, sizeof(memory));

	_Static_assert(sizeof(anomaly->hour) + sizeof(anomaly->peaks_nusd) <= sizeof(memory), "the row fits");
	if (spender->saved_day == today(turn) && anomaly->peaks_nusd[0] / 11 <= spender->saved_peak_nusd / 10)
		return;
	pack_u32(&row, anomaly->hour);
	for (unsigned i = 0; i <= ANOMALY_DAYS; i++)
		pack_u64(&row, (uint64_t)anomaly->peaks_nusd[i]);
	if (!watch_store(turn->watch, (struct record){.table = RECORDS_PEAKS, .id = name, .value = packed(&row)}))
		return;
	spender->saved_day = today(turn);
	spender->saved_peak_nusd = anomaly->peaks_nusd[0];
}

/* This turn has looked at all that still exist, so a spender of another hour was deleted. */
static void forget_deleted(const struct watch_turn *turn, struct trie *spenders)
{
	struct trie all = trie_share(spenders);

	for (const struct trie_entry *at = trie_first(&all); at; at = trie_after(&all, at->name))
		if (((const struct spender *)at->value)->anomaly.hour != turn->wall_ns / HOUR_NS &&
			watch_store(turn->watch, (struct record){.table = RECORDS_PEAKS, .id = at->name}))
			trie_remove(spenders, at->name); /* without memory, the next turn tries again */
	trie_fini(&all);
}

/* ---- the alert ---- */

/* By this node's receipts, which are counted by the day. NULL: no key has spent, or there are too many to ask. */
static const struct key_settings *find_top_key(const struct watch_turn *turn, const struct watch_subject *subject)
{
	struct tenant_walk keys = tenant_members(turn->snapshot->keys, TENANT_KEY,
		subject->team ? TENANT_TEAM : TENANT_WORKSPACE, slice_of_string(subject->id));
	const struct key_settings *key, *top = NULL;
	int64_t top_nusd = 0;

	for (unsigned count = 0; (key = tenant_walk_next(&keys)); count++) {
		int64_t nusd = store_spend_nusd(turn->options->store, COUNTER_KEY, slice_of_string(key->id), SLICE(""),
			today(turn), today(turn));

		if (count == RANKED_KEYS_MAX)
			return NULL;
		if (nusd > top_nusd) {
			top = key;
			top_nusd = nusd;
		}
	}
	return top;
}

static void tell(const struct watch_turn *turn, struct watch_subject subject, int64_t spent_nusd, int64_t usual_nusd)
{
	const char *where = turn->options->escrow ? " at this node" : "";
	const struct key_settings *key;
	struct text json;

	subject.type = "spend.anomaly";
	subject.until_ns = (turn->wall_ns / HOUR_NS + 1) * HOUR_NS;
	subject.stage = 1;
	if (!watch_begin_notice(turn->watch, &subject, &json))
		return;
	key = find_top_key(turn, &subject);
	text_literal(&json, ": ");
	text_usd(&json, spent_nusd);
	text_format(&json, " USD in this hour%s, against ", subject.team ? where : "");
	text_usd(&json, usual_nusd);
	text_literal(&json, " in a usual busy one");
	if (key) {
		text_literal(&json, ". The key ");
		alert_add_name(&json, slice_of_string(key->name));
		text_format(&json, " (%s) has spent the most today%s", key->id, where);
	}
	text_literal(
		&json, ". Look at the dashboard's page Cost, and disable a key that has leaked or runs in a loop\"");
	json_put_string(&json, "team", subject.team);
	json_put_string(&json, "key_id", key ? key->id : NULL);
	json_put_time(&json, "hour_begins", subject.until_ns - HOUR_NS);
	json_put_usd(&json, "spent_usd", spent_nusd);
	json_put_usd(&json, "usual_usd", usual_nusd);
	text_char(&json, '}');
	watch_end_notice(turn->watch, &json);
}

/* ---- the look ---- */

static int64_t spend_nusd(const struct watch_turn *turn, const struct watch_subject *subject, uint32_t day)
{
	const struct watch_options *options = turn->options;
	enum counter_dimension of = subject->team ? COUNTER_TEAM : COUNTER_WORKSPACE;
	struct slice workspace = slice_of_string(subject->workspace->id),
		     team = slice_of_string(subject->team ? subject->team : "");
	int64_t nusd = day == ALL_DAYS ? store_total_nusd(options->store, of, workspace, team)
				       : store_spend_nusd(options->store, of, workspace, team, day, day);

	if (!CONFIG(CLUSTER) || !options->escrow || subject->team)
		return nusd;
	return add_nusd(nusd, escrow_spent_elsewhere_nusd(options->escrow, subject->workspace->id, day));
}

/* Earlier days are read from the database, so this waits until an hour is above the floor. */
static void learn_usual(const struct watch_turn *turn, const struct watch_subject *subject,
	const struct anomaly_rule *rule, struct spender *spender)
{
	int64_t days_nusd[ANOMALY_DAYS];

	for (uint32_t i = 0; i < ANOMALY_DAYS; i++)
		days_nusd[i] = spend_nusd(turn, subject, today(turn) - 1 - i);
	spender->usual_nusd = anomaly_usual_nusd(&spender->anomaly, rule, days_nusd);
	spender->usual_hour = spender->anomaly.hour;
}

static void look(const struct watch_turn *turn, struct trie *spenders, const struct watch_subject *subject)
{
	const struct anomaly_rule *rule = subject->team ? &anomaly_of_team : &anomaly_of_workspace;
	int64_t total_nusd = spend_nusd(turn, subject, ALL_DAYS), spent_nusd;
	LOCAL_TEXT(name, 1 + TENANT_ID_BYTES_MAX);
	struct spender *spender;

	text_append(&name, slice_of(&subject->kind, 1), subject->id);
	spender = trie_get(spenders, text_slice(&name));
	if (!spender)
		spender = add_spender(spenders, text_slice(&name));
	if (!spender)
		return;
	spent_nusd = anomaly_look(&spender->anomaly, (uint32_t)(turn->wall_ns / HOUR_NS), total_nusd);
	if (spender->anomaly.peaks_nusd[0] > rule->floor_nusd / ANOMALY_TIMES) /* a lower one raises no threshold */
		save_peaks(turn, text_slice(&name), spender);
	if (spent_nusd > rule->floor_nusd && spender->usual_hour != spender->anomaly.hour)
		learn_usual(turn, subject, rule, spender);
	if (anomaly_is_found(rule, spent_nusd, spender->usual_nusd))
		tell(turn, *subject, spent_nusd, spender->usual_nusd);
}

void watch_spend(const struct watch_turn *turn, struct trie *spenders)
{
	const struct tenant_index *index = turn->snapshot->keys;
	struct tenant_walk workspaces = tenant_workspaces(index), teams = {.index = index, .kind = TENANT_TEAM};

	for (const struct workspace_settings *workspace; (workspace = tenant_walk_next(&workspaces));) {
		const struct watch_subject subject = {.workspace = workspace,
			.kind = 'h',
			.id = workspace->id,
			.what = "a workspace spends far more than usual"};

		look(turn, spenders, &subject);
	}
	for (const struct team_settings *team; (team = tenant_walk_next(&teams));) {
		const struct watch_subject subject = {
			.workspace = tenant_index_item(index, TENANT_WORKSPACE, slice_of_string(team->workspace)),
			.kind = 'H',
			.noun = "team",
			.id = team->id,
			.team = team->id,
			.what = "a team spends far more than usual",
			.of_this_node = true};

		if (subject.workspace)
			look(turn, spenders, &subject);
	}
	if (spenders->count > tenant_workspace_count(index) + index->by_id[TENANT_TEAM].count)
		forget_deleted(turn, spenders);
}
