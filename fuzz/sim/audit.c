/* See audit.h. */
#include "fuzz/sim/audit.h"

#include <stdlib.h>
#include <sys/param.h>

#include "fuzz/sim/bill.h"
#include "fuzz/sim/bytes.h"
#include "fuzz/sim/estimates.h"
#include "fuzz/sim/fairness.h"
#include "fuzz/sim/invariants.h"
#include "fuzz/sim/invoice.h"
#include "fuzz/sim/race.h"
#include "route/gateway/shard.h"
#include "route/metering/limits/bind.h"
#include "route/metering/money/budget_report.h"
#include "store/charges.h"

enum { ANY_DAY = 0 };

/* What admits calls. */
struct account {
	const char *name;
	uint32_t day;             /* since 1970, or ANY_DAY */
	bool hosted_only;         /* the balance */
	bool of_one_key;          /* a colleague's calls do not count */
	int64_t limit_nusd;       /* of a budget */
	int64_t unaccounted_nusd; /* -1: the gateway no longer tells it */
};

static uint32_t day_of(uint64_t wall_ns)
{
	return (uint32_t)(wall_ns / NS_PER_DAY);
}

static bool has_real_counts(const struct scenario *s)
{
	return is_race(s) || s->terms.spending.on;
}

/* ---- Allowances ---- */

/* A power cut may take the last reservations, and receipts that were not synced. At most the bill of their calls. */
static int64_t lost_with_power_nusd(const struct scenario *s, const struct call *call, int64_t unbooked_nusd)
{
	return invariants_power_was_cut_since(s, call) ? unbooked_nusd : 0;
}

/* The mode `relaxed` may lose the receipts of a process's last second, and a full disk takes none. */
static int64_t lost_with_receipt_nusd(const struct scenario *s, const struct call *call, int64_t unbooked_nusd)
{
	bool may_be_lost =
		s->was_full || (s->terms.durability == DURABILITY_RELAXED && invariants_last_second_may_lose(s, call));

	return !call->receipt_count && may_be_lost ? unbooked_nusd : 0;
}

/*
 * A reset within a second of a request may take the first bytes of its answer with it. The gateway cannot tell that
 * from a server that has closed the connection unread. At most the bill of the attempts that were lost in this way.
 */
static int64_t reset_at_once_nusd(const struct scenario *s, const struct call *call, int64_t unbooked_nusd)
{
	int64_t nusd = 0;

	for (uint32_t n = 1; n <= call->attempt_count; n++) {
		const struct attempt *attempt = book_attempt(&s->book, call->id, n);

		if (n != call->served_by && bill_was_lost_at_once(s, attempt))
			nusd += invoice_attempt_nusd(s, attempt);
	}
	return MIN(nusd, unbooked_nusd);
}

static int64_t (*const allowances[])(const struct scenario *s, const struct call *call, int64_t unbooked_nusd) = {
	lost_with_power_nusd,
	lost_with_receipt_nusd,
	reset_at_once_nusd,
};

/* No call is allowed more than its receipt lacks of its bill. */
static int64_t allowed_nusd(const struct scenario *s, const struct call *call)
{
	int64_t unbooked_nusd = MAX(invoice_call_nusd(s, call) - call->booked_nusd, 0), nusd = 0;

	for (size_t i = 0; i < countof(allowances); i++)
		nusd += allowances[i](s, call, unbooked_nusd);
	return MIN(nusd, unbooked_nusd);
}

/* ---- A receipt ---- */

struct booked {
	const struct scenario *s;
	struct call *call;
};

/* The operator gives free tokens away, so the provider bills them and the receipt does not. */
static int add_booked(void *context, const struct receipt *part, bool)
{
	const struct booked *booked = context;
	int64_t nusd = part->free_tokens ? bill_listed_nusd(booked->s, part) : bill_cost_nusd(part);

	booked->call->free_nusd += nusd - bill_cost_nusd(part);
	booked->call->booked_nusd += nusd;
	booked->call->hosted_nusd += part->hosted ? nusd : 0;
	return 0;
}

/* Whether its client has left, and nothing but the gateway itself can have kept the provider's count away. */
static bool was_only_stopped(const struct scenario *s, const struct call *call, const struct receipt *receipt)
{
	const struct attempt *attempt = book_attempt(&s->book, call->id, 1);
	const struct life *life = &s->gates[call->gate]->lives[call->life - 1];

	if (call->outcome != OUTCOME_LEFT || receipt->status != 499 || receipt->attempt_count ||
		call->attempt_count != 1 || !attempt->good || !attempt->usage_known || s->terms.hedge_percent)
		return false;
	return invariants_upstream_was_heard(s, call) &&
	       (!life->drain_ns || MAX(attempt->closed_ns, attempt->whole_ns) + 100 * NS_PER_MS < life->drain_ns);
}

/* An exact limit needs the provider's count. */
static void check_stopped(struct scenario *s, const struct call *call, const struct receipt *receipt)
{
	if (!has_real_counts(s) || !call_is_chat(call) || !was_only_stopped(s, call, receipt))
		return;
	if (!s->terms.estimates || receipt->hosted)
		scenario_break(s, "a stopped call is booked as it is billed",
			"call %u is booked at an estimate of %lld nano-USD, and billed %lld", call->id,
			(long long)call->booked_nusd, (long long)invoice_call_nusd(s, call));
}

/*
 * Returns the least that an estimate must book of an attempt: its text as if it were cached, a fair share of its file,
 * and the output that its client got. Providers count at random, so none of these exceeds what they bill.
 */
static int64_t least_estimate_nusd(const struct scenario *s, const struct call *call, const struct attempt *attempt)
{
	enum { TOKEN_BYTES_MOST = 8, FRAME_TOKENS = 100, FILE_TOKENS_LEAST = 16000 };
	const struct figures billed = invoice_figures(s, attempt);
	size_t text_bytes = MIN(call->body_bytes - call->uncounted_bytes, attempt->body_bytes);
	int64_t tokens = MAX((int64_t)text_bytes / TOKEN_BYTES_MOST - FRAME_TOKENS, 0);
	struct figures least = {0};

	if (call->has_file)
		tokens += MIN(s->terms.spending.agents.file_tokens, FILE_TOKENS_LEAST);
	least.prompt = least.cached = MIN(tokens, billed.prompt);
	if (!call->booked_interrupted) /* a crash may take the last 2 KiB */
		least.completion = MIN((int64_t)call->got_text_bytes / TOKEN_BYTES_MOST,
			MAX(billed.completion - attempt->unseen_tokens, 0));
	return scenario_cost_nusd(s, attempt->model, &least);
}

/* An attempt is surely booked if its answer reached the client, or if a crash interrupted it as the only one. */
static void check_floor(struct scenario *s, const struct call *call, const struct receipt *receipt)
{
	uint32_t number = call->booked_interrupted && call->attempt_count == 1 ? 1 : call->served_by;
	const struct attempt *attempt = book_attempt(&s->book, call->id, number);

	if (!has_real_counts(s) || !attempt ||
		!slice_equal(receipt->model, slice_of_string(model_terms[attempt->model].id)))
		return;
	if (call->booked_nusd < least_estimate_nusd(s, call, attempt))
		scenario_break(s, "an estimate has the prompt, its files and the delivered output",
			"call %u (%s, status %u, %zu bytes of text) is booked at %lld nano-USD, not at least %lld, and billed %lld",
			call->id, call_kind_name(call->kind), receipt->status, call->got_text_bytes,
			(long long)call->booked_nusd, (long long)least_estimate_nusd(s, call, attempt),
			(long long)invoice_call_nusd(s, call));
}

void audit_receipt(struct scenario *s, struct call *call, const struct receipt *receipt)
{
	int64_t bill_nusd = invoice_call_nusd(s, call);

	call->free_nusd = call->booked_nusd = call->hosted_nusd = 0;
	charges_each(receipt, add_booked, &(struct booked){s, call});
	call->booked_estimate = receipt->tokens_estimated;
	call->tried_count = receipt->attempt_count + 1;
	call->booked_day = day_of(receipt->wall_ns);
	if (!receipt->cost_incomplete &&
		call->booked_nusd + reset_at_once_nusd(s, call, MAX(bill_nusd - call->booked_nusd, 0)) != bill_nusd)
		scenario_break(s, "a complete receipt equals the provider's bill",
			"call %u (%s, status %u, %u attempts) is booked at %lld nano-USD, and billed %lld", call->id,
			call_kind_name(call->kind), receipt->status, call->attempt_count, (long long)call->booked_nusd,
			(long long)bill_nusd);
	if (receipt->cost_incomplete) {
		check_stopped(s, call, receipt);
		check_floor(s, call, receipt);
	}
	if (receipt->cost_incomplete && has_real_counts(s) && !terms_have_faults(&s->terms))
		scenario_break(s, "without faults all money is accounted for", "the receipt of call %u is incomplete",
			call->id);
}

/* ---- Budgets and the balance ---- */

void audit_read_accounts(struct gate *gate)
{
	const struct trie *entries = &node_gateway(gate->node)->limits->entries;
	struct unaccounted *found = &gate->scenario->unaccounted;

	*found = (struct unaccounted){.day = day_of(sim_wall_ns(gate->host))};
	for (const struct trie_entry *at = trie_first(entries); at; at = trie_after(entries, at->name)) {
		const struct limit_entry *entry = at->value;

		if (entry->budget && entry->budget_place == BUDGET_WORKSPACE)
			found->workspace_nusd += budget_unaccounted_nusd(entry->budget, BUDGET_DAILY, found->day);
		if (entry->budget && entry->budget_place == BUDGET_KEY)
			found->key_nusd += budget_unaccounted_nusd(entry->budget, BUDGET_MONTHLY, found->day);
		if (entry->balance)
			found->balance_nusd += balance_unaccounted_nusd(entry->balance);
	}
}

int64_t audit_reserved_nusd(const struct gate *gate)
{
	const struct trie *entries = &node_gateway(gate->node)->limits->entries;
	int64_t nusd = 0;

	for (const struct trie_entry *at = trie_first(entries); at; at = trie_after(entries, at->name)) {
		const struct limit_entry *entry = at->value;

		if (entry->budget && entry->budget_place == BUDGET_KEY)
			nusd += budget_meter_reserved(entry->budget);
	}
	return nusd;
}

uint32_t audit_day_at(const struct scenario *s, uint64_t at_ns)
{
	return day_of(sim_wall_ns(s->gates[0]->host) - (sim_now_ns(s->sim) - at_ns));
}

/* A call without a receipt that was sent before midnight and reached its provider after it counts in the month alone.
 */
static bool is_booked_on(const struct scenario *s, const struct call *call, uint32_t day)
{
	if (call->receipt_count)
		return call->booked_day == day;
	return audit_day_at(s, call->sent_ns) == day &&
	       audit_day_at(s, book_attempt(&s->book, call->id, 1)->asked_ns) == day;
}

static bool counts_in(const struct scenario *s, const struct account *account, const struct attempt *attempt)
{
	return (!account->hosted_only || attempt->model == MODEL_BOTH) &&
	       !(account->of_one_key && book_call(&s->book, attempt->call)->of_colleague) &&
	       (account->day == ANY_DAY || is_booked_on(s, book_call(&s->book, attempt->call), account->day));
}

struct sums {
	int64_t billed_nusd, booked_nusd, allowed_nusd, free_nusd;
};

static void add_attempt(
	const struct scenario *s, const struct account *account, const struct attempt *attempt, struct sums *sums)
{
	const struct call *call = book_call(&s->book, attempt->call);
	bool is_first = true;

	sums->billed_nusd += invoice_attempt_nusd(s, attempt);
	for (uint32_t n = 1; n < attempt->number; n++)
		is_first &= !counts_in(s, account, book_attempt(&s->book, call->id, n));
	if (!is_first)
		return;
	sums->booked_nusd += account->hosted_only ? call->hosted_nusd : call->booked_nusd;
	sums->free_nusd += call->free_nusd;
	sums->allowed_nusd += allowed_nusd(s, call);
}

/* A call that was cut may have used free tokens too, and each process that dies forgets which were in flight. */
static int64_t unbooked_free_nusd(const struct scenario *s)
{
	const struct figures dearest = {.completion = (int64_t)s->terms.race.free_tokens};

	return terms_have_faults(&s->terms) ? s->gates[0]->life_count * scenario_cost_nusd(s, MODEL_BOTH, &dearest) : 0;
}

/*
 * A call that no provider has seen may be held too, since the gateway cannot know that. So may what shards had leased
 * for their next calls at a crash, which is at most a quarter of the budget. Agents call too rarely for leases.
 */
static int64_t may_hold_nusd(const struct scenario *s, const struct account *account)
{
	int64_t nusd = 0;

	for (unsigned i = 0; !s->terms.spending.agents.on && i < s->gates[0]->life_count; i++)
		nusd += s->gates[0]->lives[i].end >= LIFE_KILLED ? account->limit_nusd / 4 : 0;
	for (const struct call *call = s->book.calls; call < s->book.calls + s->book.call_count; call++)
		if (!(account->of_one_key && call->of_colleague) &&
			(!account->hosted_only || call->model == MODEL_BOTH) &&
			(account->day == ANY_DAY || !call->receipt_count || call->booked_day == account->day))
			nusd += fairness_may_hold_nusd(s, call);
	return nusd;
}

static void check_unaccounted(struct scenario *s, const struct account *account, const struct sums *sums)
{
	if (account->unaccounted_nusd < 0)
		return;
	if (sums->billed_nusd > sums->booked_nusd + account->unaccounted_nusd + sums->allowed_nusd)
		scenario_break(s, "the bill is within the receipts and the unaccounted money",
			"%s is billed %lld nano-USD; %lld are booked, %lld unaccounted and %lld allowed for",
			account->name, (long long)sums->billed_nusd, (long long)sums->booked_nusd,
			(long long)account->unaccounted_nusd, (long long)sums->allowed_nusd);
	if (account->unaccounted_nusd > may_hold_nusd(s, account))
		scenario_break(s, "held money is at most what the providers could have made",
			"%s holds %lld nano-USD, and its calls without a count can have cost %lld", account->name,
			(long long)account->unaccounted_nusd, (long long)may_hold_nusd(s, account));
}

static void check_estimated_budget(struct scenario *s, const struct account *account)
{
	const struct attempt **attempts = sim_grown(NULL, (s->book.attempt_count + 1) * sizeof(struct attempt *));
	size_t count = 0;

	for (size_t i = 0; i < s->book.attempt_count; i++)
		if (counts_in(s, account, &s->book.attempts[i]))
			attempts[count++] = &s->book.attempts[i];
	estimates_check_budget(s, account->name, account->limit_nusd, attempts, count);
	estimates_check_held(s, account->name, account->unaccounted_nusd);
	free(attempts);
}

/* In the order of arrival, since a later deposit would cover what was overdrawn. */
static void check_account(struct scenario *s, const struct account *account)
{
	struct sums sums = {.allowed_nusd = unbooked_free_nusd(s)};

	if (s->terms.estimates && !account->hosted_only) {
		check_estimated_budget(s, account);
		return;
	}
	for (size_t i = 0; i < s->book.attempt_count; i++) {
		const struct attempt *attempt = &s->book.attempts[i];
		int64_t limit_nusd = account->hosted_only ? attempt->paid_in_nusd : account->limit_nusd;

		if (!counts_in(s, account, attempt))
			continue;
		add_attempt(s, account, attempt, &sums);
		if (sums.billed_nusd > limit_nusd + sums.free_nusd + sums.allowed_nusd)
			scenario_break(s, "the bill is within the budget",
				"call %u takes the bill of %s to %lld nano-USD, of %lld and %lld allowed for",
				attempt->call, account->name, (long long)sums.billed_nusd, (long long)limit_nusd,
				(long long)(sums.free_nusd + sums.allowed_nusd));
	}
	check_unaccounted(s, account, &sums);
}

void audit_accounts(struct scenario *s)
{
	const struct terms *t = &s->terms;
	const struct unaccounted *found = &s->unaccounted;

	if (!has_real_counts(s))
		return;
	check_account(s, &(struct account){.name = is_run(s) ? "the run" : "the key's month",
				 .of_one_key = true,
				 .limit_nusd = is_race(s) ? t->budget_nusd : t->spending.key_budget_nusd,
				 .unaccounted_nusd = is_run(s) ? -1 : found->key_nusd});
	if (t->race.hosted)
		check_account(s,
			&(struct account){
				.name = "the balance", .hosted_only = true, .unaccounted_nusd = found->balance_nusd});
	for (uint32_t day = found->day - 1; t->spending.on && day <= found->day; day++)
		check_account(s, &(struct account){.name = "the workspace's day",
					 .day = day,
					 .limit_nusd = t->budget_nusd,
					 .unaccounted_nusd = day == found->day ? found->workspace_nusd : -1});
}
