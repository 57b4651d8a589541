#include "route/metering/limits/recount.h"

#include "core/kconfig.h"
#include "route/metering/limits/terms.h"
#include "route/metering/money/budget_recovery.h"
#include "route/metering/money/budget_report.h"
#include "store/store.h"

#include <assert.h>
#include <sys/param.h>

/* The most work in one turn. A look finds one total in memory; a recount reads up to 39 days. */
enum { LOOKS_MAX = 4096, RECOUNTS_MAX = 256 };

#define CLOCK_STEP_NS (10 * NS_PER_S)
#define COMMIT_WAIT_NS (60 * NS_PER_S)

void limit_recount_add(struct limit_book *book, const struct settings *settings, struct limit_entry *entry)
{
	uint64_t longest_ns = 0;

	for (unsigned i = 0; i < settings->provider_count; i++)
		longest_ns = MAX(longest_ns, settings->providers[i].fixed.total_ns ? settings->providers[i].total_ns
										   : LONG_STREAM_S * NS_PER_S);
	if (!entry->recount.until_ns) {
		list_append(&book->recounts.entries, &entry->recount.link);
		book->recounts.count++;
	}
	entry->recount.until_ns = clock_monotonic_ns() + longest_ns + COMMIT_WAIT_NS;
	entry->recount.total_nusd = 0;
}

/*
 * Has all budgets and allowances recounted if the wall clock has jumped to another day, since their accounts may then
 * be those of the wrong day.
 */
static void follow_clock(struct limit_book *book, const struct settings *settings, const struct store *store)
{
	const struct limit_time now = {clock_monotonic_ns(), clock_wall_ns()}, last = book->recounts.time;
	uint64_t expected_ns = last.wall_ns + (now.now_ns - last.now_ns);
	uint32_t day = (uint32_t)(now.wall_ns / LIMIT_DAY_NS);

	book->recounts.time = now;
	if (expected_ns / LIMIT_DAY_NS == day ||
		MAX(expected_ns, now.wall_ns) - MIN(expected_ns, now.wall_ns) < CLOCK_STEP_NS)
		return;
	trie_for_each (at, &book->entries) {
		struct limit_entry *entry = at->value;

		if (entry->budget)
			limit_recount_add(book, settings, entry);
		if (entry->allowance)
			allowance_bring_back(entry->allowance, day,
				store_free_tokens(store, slice_of_string(limit_entry_workspace(entry)),
					slice_of_string(limit_entry_id(entry)), budget_first_day(BUDGET_MONTHLY, day),
					day));
	}
}

/* Returns a total in the store that grows whenever the budget's spend does. */
static int64_t total_nusd_of(const struct store *store, const struct limit_entry *entry)
{
	if (entry->budget_place == BUDGET_USER && entry->budget->match)
		return store_total_nusd(
			store, COUNTER_USER, slice_of_string(limit_entry_workspace(entry)), bound_name_of(entry).scope);
	if (entry->budget_place == BUDGET_KEY && !entry->budget->match)
		return store_total_nusd(store, COUNTER_KEY, slice_of_string(entry->budget->id), SLICE(""));
	return store_total_nusd(store, COUNTER_WORKSPACE, slice_of_string(limit_entry_workspace(entry)), SLICE(""));
}

/*
 * Returns the spend that a recount leaves out. In a cluster, a call may attach an empty account before it is recounted.
 * The escrow then counts the node's earlier spend from its own record, so the meter must not count it again.
 */
static int64_t counted_by_escrow_nusd(const struct budget_meter *meter, enum budget_window window, uint32_t moment)
{
	const struct escrow_share *share = budget_share_of(meter, window, budget_period_at(meter, window, moment));

	return share ? MAX(share->offset, 0) : 0;
}

/* Whether the window of `moment` is the one in which a first budget began. */
static bool is_first_window(const struct limit_entry *entry, enum budget_window window, uint32_t moment)
{
	const struct budget_meter *meter = entry->budget;

	return meter->is_first &&
	       budget_period_at(meter, window, moment) == budget_period_at(meter, window, entry->recount.first_moment);
}

/* Raises one window's account to its receipts. False: nothing was missing. */
static bool recount_window(
	const struct limit_binding *b, struct limit_entry *entry, enum budget_window window, uint32_t moment)
{
	struct budget_meter *meter = entry->budget;
	int64_t by_escrow_nusd = counted_by_escrow_nusd(meter, window, moment), nusd;
	int64_t *counted_nusd = &entry->recount.unmarked_nusd[window];

	nusd = budget_catch_up(meter, window, moment, limit_spend_nusd(b, entry, window, moment) - by_escrow_nusd);
	if (is_first_window(entry, window, moment)) {
		int64_t rest_nusd =
			MAX(limit_unmarked_nusd(b, entry, window, moment) - by_escrow_nusd - *counted_nusd - nusd, 0);

		budget_add_missed(meter, window, moment, rest_nusd);
		nusd += rest_nusd;
		*counted_nusd += nusd;
	}
	return nusd > 0;
}

/* Raises a budget's accounts to their receipts. False: calls are under way, so the account may still be too low. */
static bool recount(struct limit_binding *b, const struct limit_table *table, struct limit_entry *entry)
{
	const struct key_settings anybody = {.workspace = (char *)(uintptr_t)limit_entry_workspace(entry)};
	uint32_t moment = budget_moment(b->book->recounts.time.wall_ns);
	struct budget_meter *meter = entry->budget;
	bool raised = false;

	b->key = &anybody;
	b->workspace = limit_subject_of(table, &anybody)->workspace;
	if (entry->budget_place == BUDGET_USER && b->workspace)
		user_join_accounts(b, entry); /* If memory is out, the next recount does it. */
	for (enum budget_window window = 0; window < BUDGET_WINDOWS; window++)
		raised |= recount_window(b, entry, window, moment);
	b->key = NULL;
	if (CONFIG(CLUSTER) && raised && b->book->cluster && b->workspace) {
		if (entry->budget_place != BUDGET_USER || !meter->match)
			limit_notify_spend(b, meter, entry->budget_place, moment);
		if (entry->budget_place == BUDGET_USER) /* whose limits vary by call */
			limit_report_spend(b, meter, USER_WINDOWS);
	}
	return budget_meter_reserved(meter) == 0;
}

void limit_recount_user(const struct limit_binder *binder, struct limit_entry *user)
{
	struct limit_binding binding = limit_binding_of(binder);
	char memory[NAME_BYTES_MAX];

	follow_clock(binder->book, binder->settings, binder->store);
	for (const struct budget_meter *meter = user->budget; meter; meter = meter->bounds) {
		struct limit_entry *entry =
			meter->match ? limit_entry_find(binder->book, LIMIT_USER, limit_entry_workspace(user),
					       limit_bound_id(memory, BUDGET_USER, limit_entry_id(user), meter->match))
				     : user;

		limit_recount_add(binder->book, binder->settings, entry);
		recount(&binding, binder->table, entry);
	}
}

/* Recounts a few watched budgets whose stored spend has changed. It is not inlined, to keep an idle tick cheap. */
__attribute__((noinline)) static void recount_some(const struct limit_binder *binder)
{
	struct limit_book *book = binder->book;
	unsigned recounts = 0;

	for (unsigned looks = MIN(book->recounts.count, LOOKS_MAX); looks && recounts < RECOUNTS_MAX; looks--) {
		struct limit_entry *entry =
			container_of(list_take_first(&book->recounts.entries), struct limit_entry, recount.link);
		int64_t total_nusd = total_nusd_of(binder->store, entry);

		assert(entry->recount.until_ns); /* or limit_recount_add() would list it twice */
		if (total_nusd != entry->recount.total_nusd) {
			struct limit_binding binding = limit_binding_of(binder);
			bool was_idle = budget_meter_reserved(entry->budget) == 0;

			recounts++;
			if (recount(&binding, binder->table, entry) && was_idle)
				entry->recount.total_nusd = total_nusd;
		}
		if (book->recounts.time.now_ns < entry->recount.until_ns) {
			list_append(&book->recounts.entries, &entry->recount.link);
		} else {
			entry->recount.until_ns = 0;
			entry->budget->is_first = false;
			book->recounts.count--;
		}
	}
}

void limit_recount(const struct limit_binder *binder, struct shard *thread)
{
	if (CONFIG(CLUSTER) && binder->book->cluster)
		user_reports_tick(binder, thread);
	follow_clock(binder->book, binder->settings, binder->store);
	if (binder->book->recounts.count)
		recount_some(binder);
	if (binder->book->bound_sums.asked_ns)
		bound_sums_free_if_idle(&binder->book->bound_sums, binder->book->recounts.time.now_ns);
}
