/* See estimates.h. */
#include "fuzz/sim/estimates.h"

#include "fuzz/sim/agents.h"
#include "fuzz/sim/gate.h"
#include "fuzz/sim/invoice.h"
#include "fuzz/sim/race.h"
#include "fuzz/sim/spending.h"
#include "fuzz/sim/tongue.h"

enum {
	ESTIMATE_OUTPUT_TOKENS = 16384, /* in a call's likely cost; also sim/one's limit */
	ESTIMATE_LEAST_TOKENS = 1024,   /* of output, for which a call without a limit is admitted */
	ESTIMATE_WRITTEN_TIMES = 4,     /* the longest output of spending.h over SIM_OUTPUT_RESERVED */
	/* An estimate of a prompt may be anywhere between these. */
	ESTIMATE_TOKEN_BYTES_LEAST = 2,
	ESTIMATE_TOKEN_BYTES_MOST = 8,
	ESTIMATE_FRAME_TOKENS = 100,
};

static void draw_short_race(struct scenario *s)
{
	struct terms *t = &s->terms;

	t->waiting.in_run = chance(s, SIM_ALWAYS / 2);
	race_draw(s);
	t->race.met = RACE_NOTHING;
	t->client_count = (unsigned)pick(s, 1, RACERS);
	t->requests_each = 2 * RACERS / t->client_count;
	t->budget_nusd = (int64_t)pick(s, 1000, t->race.open_ended ? 500000 : 10000) * 1000;
}

/* The budgets are so small that most run out. */
void estimates_draw(struct scenario *s)
{
	static void (*const kinds[])(struct scenario *s) = {draw_short_race, spending_draw, agents_draw, agents_draw};
	struct terms *t = &s->terms;

	t->estimates = true;
	kinds[pick(s, 0, countof(kinds) - 1)](s);
	if (!t->spending.on)
		return;
	t->requests_each = MIN(t->requests_each, 24);
	t->budget_nusd = (int64_t)pick(s, 5, 200) * 10000000;
	t->spending.key_budget_nusd = t->budget_nusd * (int64_t)pick(s, 5, 15) / 10;
}

/* ---- The excess ---- */

static bool is_whole(const struct call *call, const struct attempt *attempt)
{
	return call->served_by == attempt->number && call->receipt_count && attempt->usage_known &&
	       call->outcome == OUTCOME_WHOLE && !call->error_event;
}

/* The bill of a whole answer with at most so much output, less what the estimate of its prompt may lack. */
static int64_t foreseen_nusd(const struct scenario *s, const struct attempt *attempt, int64_t output_tokens)
{
	const struct call *call = book_call(&s->book, attempt->call);
	struct figures f = invoice_figures(s, attempt);
	int64_t prompt_tokens = (int64_t)MIN(call->body_bytes, attempt->body_bytes) / ESTIMATE_TOKEN_BYTES_MOST;

	if (!is_whole(call, attempt))
		return 0;
	f.prompt = MIN(f.prompt, MAX(prompt_tokens - ESTIMATE_FRAME_TOKENS, 0));
	f.cached = MIN(f.cached, f.prompt);
	if (tongue_named(s->terms.provider_tongues[attempt->provider])->reasons_beside_limit)
		f.completion -= attempt->unseen_tokens;
	f.completion = MIN(f.completion, output_tokens);
	return MAX(scenario_cost_nusd(s, attempt->model, &f) - call->free_nusd, 0);
}

static bool had_ended(const struct call *call, uint64_t at_ns)
{
	return call->outcome == OUTCOME_WHOLE && call->ended_ns <= at_ns;
}

/* A call counts once, with its first attempt. */
static int64_t ended_bill_nusd(const struct scenario *s, const struct call *call, const struct attempt *attempt)
{
	return attempt->number == 1 ? MAX(MIN(invoice_call_nusd(s, call), call->booked_nusd) - call->free_nusd, 0) : 0;
}

/* What its call must have reserved. A written reserve_output_tokens takes the place of the half. */
static int64_t reserved_nusd(const struct scenario *s, const struct attempt *attempt)
{
	const struct call *call = book_call(&s->book, attempt->call);

	if (s->terms.spending.fixed_cap)
		return foreseen_nusd(s, attempt, SIM_OUTPUT_RESERVED);
	if (!is_whole(call, attempt))
		return 0;
	return MAX(foreseen_nusd(s, attempt, ESTIMATE_OUTPUT_TOKENS),
		(invoice_attempt_nusd(s, attempt) - call->free_nusd) / 2);
}

/* Whether the provider had finished it when `other` arrived. */
static bool was_answered_before(const struct attempt *attempt, const struct attempt *other)
{
	return attempt->whole_ns && attempt->whole_ns <= other->asked_ns;
}

/*
 * Whether the reservations exceed `left_nusd` only by a call that runs alone. Then all others fit, so that it is larger
 * than what they leave unspent, and those that run beside it take at most a hundredth. A call that was answered before
 * the latest was sent excuses nothing.
 */
static bool one_runs_alone(const struct scenario *s, const struct attempt *const *attempts, size_t last,
	int64_t open_nusd, int64_t running_nusd, int64_t left_nusd)
{
	uint64_t sent_ns = book_call(&s->book, attempts[last]->call)->sent_ns;

	for (size_t i = 0; i <= last; i++) {
		int64_t nusd = reserved_nusd(s, attempts[i]), others_nusd = open_nusd - nusd;
		bool runs = i == last || !was_answered_before(attempts[i], attempts[last]);

		if ((runs || attempts[i]->whole_ns > sent_ns) && others_nusd - others_nusd / 100 <= left_nusd &&
			running_nusd - (runs ? nusd : 0) <= left_nusd / 100)
			return true;
	}
	return false;
}

static void check_in_flight(
	struct scenario *s, const char *name, int64_t limit_nusd, const struct attempt *const *attempts, size_t last)
{
	const struct call *latest = book_call(&s->book, attempts[last]->call);
	int64_t own_nusd = foreseen_nusd(s, attempts[last], INT64_MAX), left_nusd = limit_nusd;
	int64_t open_nusd = 0, running_nusd = 0;

	if (!own_nusd)
		return;
	for (size_t i = 0; i <= last; i++) {
		const struct call *call = book_call(&s->book, attempts[i]->call);
		int64_t nusd = reserved_nusd(s, attempts[i]);

		if (had_ended(call, latest->sent_ns)) {
			left_nusd -= ended_bill_nusd(s, call, attempts[i]);
			continue;
		}
		open_nusd += nusd;
		if (i == last || !was_answered_before(attempts[i], attempts[last]))
			running_nusd += nusd;
	}
	if (own_nusd > left_nusd)
		scenario_break(s, "a call costs no more than is unspent",
			"call %u is billed at least %lld nano-USD, and %s had %lld left", latest->id,
			(long long)own_nusd, name, (long long)left_nusd);
	if (open_nusd - open_nusd / 100 > left_nusd &&
		!one_runs_alone(s, attempts, last, open_nusd, running_nusd, left_nusd))
		scenario_break(s, "the reservations of calls in flight fit the budget",
			"with call %u they come to %lld nano-USD, and %s had %lld left", latest->id,
			(long long)open_nusd, name, (long long)left_nusd);
}

/* A call that was not answered whole counts as far as it is booked, for which audit.c has a floor. */
static void check_promise(
	struct scenario *s, const char *name, int64_t limit_nusd, const struct attempt *const *attempts, size_t count)
{
	int64_t times = s->terms.spending.fixed_cap ? ESTIMATE_WRITTEN_TIMES : 2, bill_nusd = 0, dearest_nusd = 0;

	for (size_t i = 0; i < count; i++) {
		const struct call *call = book_call(&s->book, attempts[i]->call);
		int64_t nusd = ended_bill_nusd(s, call, attempts[i]);

		bill_nusd += nusd;
		dearest_nusd = MAX(dearest_nusd, nusd);
	}
	if (bill_nusd > MAX(times * limit_nusd, limit_nusd + limit_nusd * times / 100 + dearest_nusd))
		scenario_break(s, "the bill is within the promise",
			"%s of %lld nano-USD is billed %lld, and its dearest call %lld", name, (long long)limit_nusd,
			(long long)bill_nusd, (long long)dearest_nusd);
}

void estimates_check_budget(
	struct scenario *s, const char *name, int64_t limit_nusd, const struct attempt *const *attempts, size_t count)
{
	check_promise(s, name, limit_nusd, attempts, count);
	for (size_t last = 0; last < count; last++)
		check_in_flight(s, name, limit_nusd, attempts, last);
}

/* ---- The caller's side ---- */

void estimates_check_held(struct scenario *s, const char *name, int64_t held_nusd)
{
	bool has_cause = false;

	for (unsigned i = 0; i < s->gates[0]->life_count; i++)
		has_cause |= s->gates[0]->lives[i].end >= LIFE_KILLED && s->terms.durability == DURABILITY_RELAXED;
	if (held_nusd > 0 && !has_cause)
		scenario_break(s, "only an exact limit keeps unaccounted money", "%s holds %lld nano-USD", name,
			(long long)held_nusd);
}

static int64_t highest_estimate_nusd(
	const struct scenario *s, const struct call *call, unsigned model, size_t bytes, int64_t output_tokens)
{
	/* A provider's count takes the place of the estimate. */
	int64_t counted_tokens = (int64_t)bytes / s->terms.spending.agents.bytes_per_token +
				 (call->has_file ? s->terms.spending.agents.file_tokens : 0);
	const struct figures figures = {.completion = output_tokens,
		.prompt = MAX((int64_t)bytes / ESTIMATE_TOKEN_BYTES_LEAST, counted_tokens) + ESTIMATE_FRAME_TOKENS};

	return scenario_cost_nusd(s, model, &figures);
}

/* The manual leaves out the last hundredth of the money. */
void estimates_check_cap(struct scenario *s, const struct call *call, const struct attempt *attempt, int64_t left_nusd)
{
	unsigned whole_tokens = attempt->model == MODEL_ONE ? ESTIMATE_OUTPUT_TOKENS : AGENT_OUTPUT_TOKENS;
	unsigned limit = attempt->limit_tokens;
	size_t bytes = MAX(call->body_bytes, attempt->body_bytes);

	if (limit && limit < whole_tokens &&
		highest_estimate_nusd(s, call, attempt->model, bytes, limit + limit / 99) < left_nusd)
		scenario_break(s, "a limit is lowered only to what the unspent money pays for",
			"call %u may write %u tokens, with %lld nano-USD unspent", call->id, limit,
			(long long)left_nusd);
}

/* sim/two's price stands for sim/one's, whose calls may name a tier without a price. */
void estimates_check_refusal(struct scenario *s, const struct call *call, int64_t left_nusd)
{
	unsigned tokens = call->limit_tokens && !call_is_stream(call) ? call->limit_tokens : ESTIMATE_LEAST_TOKENS;
	unsigned model = call->model == MODEL_ONE ? MODEL_TWO : call->model;

	if (!call->may_grow && highest_estimate_nusd(s, call, model, call->body_bytes, tokens) <= left_nusd)
		scenario_break(s, "a call that the unspent money pays for is served",
			"call %u got 402, with %lld nano-USD unspent", call->id, (long long)left_nusd);
}
