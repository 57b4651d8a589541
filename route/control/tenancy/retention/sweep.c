/*
 * Erases the audit records and then the receipts that have expired by the trusted clock, after each hour of running and
 * on an operator's request. The store's thread erases a few at a time (store/retention.h). Stored content expires by
 * itself, but where its lifetime was lowered a sweep shortens it.
 */
#include "route/control/tenancy/internal.h"

#include "core/json_write.h"
#include "core/log.h"

#include <stdlib.h>

enum { RECEIPTS_DAYS_MOST = 3650 }; /* for a workspace whose retention the store has never seen */

#define SWEEP_NS (3600 * NS_PER_S)

static void print_state(const struct tenancy *tenancy, const void *context, struct text *json)
{
	const struct trusted_clock *clock = &tenancy->retention.clock;
	const struct tenancy_sweep *sweep = context;

	text_char(json, '{');
	json_put_time(json, "trusted_time", trusted_clock_ns(clock, tenancy_wall_ns(tenancy)));
	json_put_u64(json, "clock_ahead_s", tenancy_clock_ahead_s(tenancy));
	if (json_put_known(json, "trusts_clock_in_s", tenancy->retention.ahead))
		text_u64(json, (TRUSTED_CLOCK_PATIENCE_NS - clock->doubted_for_ns) / NS_PER_S);
	if (sweep) {
		json_put_object(json, "erased");
		json_put_u64(json, "receipts", sweep->receipts);
		json_put_u64(json, "audit_records", sweep->audit_records);
		text_char(json, '}');
	}
	text_char(json, '}');
}

void tenancy_sweep_show(struct tenancy *tenancy, struct tenancy_ask *ask)
{
	tenancy_print_answer(tenancy, ask, 200, print_state, NULL);
}

static void answer_asks(struct tenancy *tenancy, bool whole)
{
	list_take_each (ask, &tenancy->sweep.asks, struct tenancy_ask, link) {
		if (whole)
			tenancy_print_answer(tenancy, ask, 200, print_state, &tenancy->sweep);
		else
			tenancy_refuse(ask, 503, SLICE("store_not_writable"), NULL,
				"The gateway could not finish the sweep. Try again in a moment.");
		tenancy_answer(tenancy, ask);
	}
}

static void finish(struct tenancy *tenancy, bool whole)
{
	struct tenancy_sweep *sweep = &tenancy->sweep;
	const struct log_field fields[] = {
		LOG_INT("receipts", sweep->receipts), LOG_INT("audit_records", sweep->audit_records)};

	if (tenancy->log && (sweep->receipts || sweep->audit_records))
		log_say(tenancy->log, LOG_INFO, "retention erased what had expired", fields, countof(fields));
	sweep->running = false;
	tenancy->retention.since_sweep_ns = 0;
	tenancy_retention_learn(tenancy, true);
	tenancy_retention_save(tenancy);
	answer_asks(tenancy, whole);
}

static void on_step(struct store_retention *step)
{
	struct tenancy *tenancy = container_of(step, struct tenancy, sweep.blanking);

	tenancy->sweep.receipts += step->blanked;
	if (step->result > 0)
		store_retention_start(tenancy->store, step);
	else
		finish(tenancy, step->result == 0 && tenancy->sweep.shortening_result == 0);
}

/* Makes the sweep's rules from all known workspaces. False: it cannot, and has ended the sweep. */
static bool make_rules(struct tenancy *tenancy, uint32_t (*days_of)(const struct known_workspace *), uint32_t rest_days)
{
	const struct trie *known = &tenancy->retention.workspaces;
	struct tenancy_sweep *sweep = &tenancy->sweep;
	struct retention_rule *list = reallocarray(sweep->list, known->count + 1, sizeof(*list));
	unsigned count = 0;

	sweep->list = list ? list : sweep->list;
	if (!list || !tenancy->retention.all_known) {
		finish(tenancy, false);
		return false;
	}
	for (const struct trie_entry *at = trie_first(known); at; at = trie_after(known, at->name))
		if (days_of(at->value))
			list[count++] = (struct retention_rule){at->name, days_of(at->value)};
	retention_rules_sort(list, count);
	sweep->rules = (struct retention_rules){list, count, rest_days};
	return true;
}

static uint32_t receipts_days_of(const struct known_workspace *known)
{
	return known->receipts_days;
}

static void sweep_receipts(struct tenancy *tenancy)
{
	struct tenancy_sweep *sweep = &tenancy->sweep;

	if (!make_rules(tenancy, receipts_days_of, RECEIPTS_DAYS_MOST))
		return;
	sweep->blanking = (struct store_retention){
		.shard = &tenancy->shard, .done = on_step, .rules = &sweep->rules, .now_ns = sweep->now_ns};
	store_retention_start(tenancy->store, &sweep->blanking);
}

/* Unless the workspaces note the result here, the next sweep makes the pass again. */
static void on_shortened(struct content_shortening *shortening, int result)
{
	struct tenancy *tenancy = container_of(shortening, struct tenancy, sweep.shortening);
	const struct retention_rules *rules = shortening->rules;

	tenancy->sweep.shortening_result = result;
	for (unsigned i = 0; i < rules->count && result == 0 && !tenancy->retention.content_just_lowered; i++) {
		struct known_workspace *known = trie_get(&tenancy->retention.workspaces, rules->rules[i].workspace);

		known->longest_content_days = known->content_days;
		known->unsaved = true;
	}
	sweep_receipts(tenancy);
}

static uint32_t lowered_content_days_of(const struct known_workspace *known)
{
	return known->content_days < known->longest_content_days ? known->content_days : 0;
}

/* Content is found through its receipts, so this comes before those are erased. */
static void sweep_content(struct tenancy *tenancy)
{
	struct tenancy_sweep *sweep = &tenancy->sweep;

	if (!make_rules(tenancy, lowered_content_days_of, 0))
		return;
	sweep->shortening =
		(struct content_shortening){.rules = &sweep->rules, .now_ns = sweep->now_ns, .done = on_shortened};
	if (sweep->rules.count)
		content_shortening_start(tenancy->store, &sweep->shortening, &tenancy->shard);
	else
		on_shortened(&sweep->shortening, 0);
}

/*
 * Starts a sweep of expired records if one is due or requested. An operator who requests a sweep vouches for the
 * configuration, so a shorter retention applies at once.
 */
void tenancy_sweep_if_due(struct tenancy *tenancy)
{
	struct tenancy_sweep *sweep = &tenancy->sweep;

	if (sweep->running || (list_empty(&sweep->next_asks) && tenancy->retention.since_sweep_ns < SWEEP_NS))
		return;
	list_append_all(&sweep->asks, &sweep->next_asks);
	tenancy->retention.content_just_lowered = false;
	tenancy_retention_learn(tenancy, !list_empty(&sweep->asks));
	sweep->running = true;
	sweep->now_ns = trusted_clock_ns(&tenancy->retention.clock, tenancy_wall_ns(tenancy));
	sweep->receipts = sweep->audit_records = 0;
	tenancy_prune(tenancy, sweep_content);
}

void tenancy_sweep_ask(struct tenancy *tenancy, struct tenancy_ask *ask)
{
	if (ask->verb == TENANCY_CONFIRM_AND_SWEEP)
		tenancy_retention_confirm(tenancy);
	list_append(&tenancy->sweep.next_asks, &ask->link);
	tenancy_sweep_if_due(tenancy);
}
