#include "route/serve/model/replay/levels.h"

#include "route/serve/call/user.h"
#include "route/metering/money/budget_report.h"
#include "route/serve/model/state/queries.h"

#include <sys/param.h>

enum { AMPLE_CALLS = 65536 };

static bool is_ample(const struct limit_view *tightest, uint64_t amount)
{
	return !tightest->limit ||
	       (tightest->remaining > tightest->limit / 2 && tightest->remaining / AMPLE_CALLS > amount);
}

static void note(struct model_call *call, uint64_t line, uint64_t least, uint64_t below)
{
	const struct input_level level = {.line = line, .least = least, .below = below};

	if (least || below)
		INPUTS_NOTE(&call->inputs, INPUT_LEVEL, &level);
}

/* The lowest level at which the amount does not fit. */
static uint64_t full_level(uint64_t limit, uint64_t amount)
{
	return amount > limit ? 0 : limit - amount + 1;
}

/* ---- rates ---- */

static uint64_t full_pace_ns(uint64_t window_ns, uint64_t limit, uint64_t amount)
{
	const struct limit_pace busy = {2 * window_ns};

	return full_level(busy.busy_until_ns, limit_pace_fits_ns(&busy, 0, window_ns, limit, amount));
}

static void note_rate(struct model_call *call, const struct limit_request *limit, const struct limit_scope *scope,
	enum limit_kind kind, uint64_t attempt)
{
	const struct limit_kind_row *row = &limit_kinds[kind];
	const struct limit_answer *answer = &limit->answer;
	uint64_t amount = row->counts == LIMIT_TOKENS ? limit->ask.tokens : 1;
	uint64_t most = limit_setting(&scope->limits, kind), full;

	full = level_is_paced(scope, kind) ? full_pace_ns(row->window_ns, most, amount) : full_level(most, amount);
	if (answer->admitted)
		note(call, level_rate_line(scope, kind, attempt), 0, full);
	else if (answer->kind == kind && answer->place == scope->place)
		note(call, level_rate_line(scope, kind, attempt), full, 0);
}

static __attribute__((noinline)) void note_all_rates(
	struct model_call *call, const struct limit_request *limit, uint64_t attempt)
{
	const struct limit_subject *subject = limit->subject;

	for (unsigned i = 0; !limit->answer.over_budget && i < subject->scope_count; i++)
		for (enum limit_kind kind = 0; kind < LIMIT_KINDS; kind++)
			if (limit_setting(&subject->scopes[i].limits, kind))
				note_rate(call, limit, &subject->scopes[i], kind, attempt);
}

void levels_note_rates(struct model_call *call, const struct limit_request *limit, uint64_t attempt)
{
	const struct limit_subject *subject = limit->subject;
	const struct limit_answer *answer = &limit->answer;

	if (subject->counts_tokens && limits_guess_output(call, subject))
		INPUTS_NOTE(&call->inputs, INPUT_GUESS,
			(&(struct input_guess){attempt,
				limit->ask.tokens - MIN(limits_prompt_tokens(call, subject), limit->ask.tokens)}));
	if (!answer->admitted || !is_ample(&answer->requests, 1) || !is_ample(&answer->tokens, limit->ask.tokens)) {
		note_all_rates(call, limit, attempt);
		return;
	}
	for (unsigned i = 0; i < subject->scope_count; i++) /* no decision reports how many calls run */
		note(call, level_rate_line(&subject->scopes[i], LIMIT_CONCURRENCY, attempt), 0,
			subject->scopes[i].limits.concurrency);
}

/* ---- money ---- */

/* What a call learnt of the room in an account. */
struct room {
	int64_t granted_nusd; /* -1: nothing was granted */
	int64_t refused_nusd; /* the smallest refused amount; INT64_MAX: none */
};

/* The account that refusals are attributed to. The owner shard names it only if it refuses all candidates. */
struct tightest {
	const struct budget_scope *scope;
	enum budget_window window;
	int64_t left_nusd;
};

/* It begins no period, since only the owner shard may. */
static int64_t left_nusd(const struct budget_scope *scope, enum budget_window window, uint32_t moment)
{
	uint32_t period = budget_period_at(scope->meter, window, moment);
	const struct budget_account *account = &scope->meter->accounts->of[window][period & 1];
	int64_t taken_nusd = add_nusd(account->used_nusd, account->reserved_nusd);

	return taken_nusd < scope->limits_nusd[window] ? scope->limits_nusd[window] - taken_nusd : 0;
}

static struct tightest find_tightest(const struct limit_request *key)
{
	const struct budget_refusal *refusal = key->asked && key->answer.over_budget ? &key->answer.budget : NULL;
	struct tightest tightest = {.left_nusd = INT64_MAX};

	for (unsigned i = 0; i < key->subject->budget_count; i++) {
		const struct budget_scope *scope = &key->subject->budgets[i];

		for (enum budget_window window = 0; window < BUDGET_WINDOWS; window++) {
			int64_t left =
				scope->limits_nusd[window] < 0 ? INT64_MAX : left_nusd(scope, window, key->ask.moment);

			if (refusal && refusal->meter == scope->meter && refusal->window == window)
				return (struct tightest){scope, window, 0};
			if (left < tightest.left_nusd)
				tightest = (struct tightest){scope, window, left};
		}
	}
	return tightest;
}

/* A price above the whole limit gets a note too, since a replay finds skipped candidates by their notes. */
static void note_room(struct model_call *call, uint64_t line, int64_t limit_nusd, struct room room)
{
	note(call, line, room.refused_nusd == INT64_MAX ? 0 : MAX(full_level(limit_nusd, room.refused_nusd), 1),
		room.granted_nusd < 0 ? 0 : MAX(full_level(limit_nusd, room.granted_nusd), 1));
}

static void note_free_tokens(
	struct model_call *call, const struct allowance *allowance, uint64_t tokens, bool were_all, uint64_t attempt)
{
	uint64_t level = allowance->tokens_a_month - MIN(tokens, allowance->tokens_a_month);

	note(call, level_at_attempt(level_allowance_line(allowance), attempt), were_all ? level : 0, level + 1);
}

/* Returns a refused price minus its free part, which cannot have been the whole price. */
static int64_t refused_price_nusd(struct model_call *call, const struct limit_price *price, uint64_t attempt)
{
	const struct allowance *allowance = price->allowance;
	unsigned month = budget_period(BUDGET_MONTHLY, call_day(&call->base)) & 1;
	uint64_t taken, free_tokens;

	if (!allowance || !price->tokens)
		return price->nusd;
	taken = allowance->meter->accounts[month].used_tokens + allowance->meter->accounts[month].reserved_tokens;
	free_tokens = MIN(allowance->tokens_a_month - MIN(taken, allowance->tokens_a_month), price->tokens - 1);
	note_free_tokens(call, allowance, free_tokens, true, attempt);
	return allowance_rest_nusd(price->nusd, price->tokens, free_tokens);
}

/* If every price was refused, the accounts before the refusing one had room for the first price. */
static void note_budgets(struct model_call *call, const struct tightest *tightest, struct room room)
{
	const struct limit_request *key = &call->base.limits.key;
	struct room other = {
		key->answer.over_budget && !key->ask.prices[0].allowance ? key->ask.prices[0].nusd : room.granted_nusd,
		INT64_MAX};

	for (unsigned i = 0; i < key->subject->budget_count; i++) {
		const struct budget_scope *scope = &key->subject->budgets[i];

		for (enum budget_window window = 0; window < BUDGET_WINDOWS; window++) {
			bool is_tightest = scope == tightest->scope && window == tightest->window;

			if (is_tightest)
				other.granted_nusd = room.granted_nusd;
			if (scope->limits_nusd[window] >= 0)
				note_room(call, level_budget_line(LEVEL_BUDGET + window, scope),
					scope->limits_nusd[window], is_tightest ? room : other);
		}
	}
}

static void note_balance(struct model_call *call, struct room room, uint64_t attempt)
{
	int64_t credit_nusd = call->base.limits.key.subject->balance->meter->credit_nusd;
	uint64_t credit = MAX(credit_nusd, MAX(room.granted_nusd, 0));

	if (!INPUTS_FIRST(&call->inputs, INPUT_CREDIT, &credit))
		INPUTS_NOTE(&call->inputs, INPUT_CREDIT, &credit);
	note_room(call, level_at_attempt(level_line(LEVEL_BALANCE, 0, 0), attempt), credit, room);
}

/* Notes one candidate that the call skipped. Other calls may have settled before it asked again. */
static void note_skipped(struct model_call *call, int64_t nusd, int64_t balance_nusd, uint64_t attempt)
{
	const struct limit_request *key = &call->base.limits.key;
	const struct balance_meter *balance = balance_nusd ? key->subject->balance->meter : NULL;
	const struct tightest tightest = find_tightest(key);

	if (balance && (!nusd || balance->credit_nusd - add_nusd(balance_gone_nusd(balance), balance->reserved_nusd) <
					 tightest.left_nusd))
		note_balance(call, (struct room){-1, balance_nusd}, attempt);
	else if (tightest.scope)
		note_room(call,
			level_at_attempt(level_budget_line(LEVEL_BUDGET + tightest.window, tightest.scope), attempt),
			tightest.scope->limits_nusd[tightest.window], (struct room){-1, nusd});
}

void levels_note_extension(struct model_call *call, uint64_t attempt)
{
	note_skipped(call, call->limits.extension.nusd, call->limits.extension.balance_nusd, attempt);
}

/* A failed attempt takes its money along, so a call may end with less than it was admitted with. */
static int64_t granted_nusd(const struct limit_request *key)
{
	const struct limit_price *price = &key->ask.prices[key->answer.chosen];

	return price->allowance ? key->ask.nusd : MAX(key->ask.nusd, price->nusd);
}

static __attribute__((noinline)) void note_granted(struct model_call *call)
{
	const struct limit_ask *ask = &call->base.limits.key.ask;
	const struct usage *used = &call->base.charge.usage;
	const struct room room = {granted_nusd(&call->base.limits.key), INT64_MAX};
	unsigned chosen = call->base.limits.key.answer.chosen;
	uint64_t wanted_tokens = MAX(ask->prices[chosen].tokens, used->prompt_tokens + used->completion_tokens);

	note_budgets(call, &(struct tightest){0}, room);
	if (ask->hosted)
		note_balance(call, (struct room){limit_ask_balance_nusd(ask), INT64_MAX}, 0);
	if (ask->allowance)
		note_free_tokens(call, ask->allowance, ask->allowance_tokens, ask->allowance_tokens < wanted_tokens, 0);
	for (unsigned i = 0; i < chosen; i++) {
		int64_t nusd = refused_price_nusd(call, &ask->prices[i], level_turn(i));

		note_skipped(call, nusd, ask->prices[i].hosted ? nusd : 0, level_turn(i));
	}
}

static __attribute__((noinline)) void note_refused(struct model_call *call)
{
	const struct limit_request *key = &call->base.limits.key;
	const struct tightest tightest = find_tightest(key);
	struct room budgets = {-1, INT64_MAX}, balance = budgets;

	for (unsigned i = 0; i < key->ask.price_count; i++) {
		const struct limit_price *price = &key->ask.prices[i];
		struct room *room = price->hosted && key->answer.budget.place == BUDGET_BALANCE ? &balance : &budgets;
		int64_t nusd = refused_price_nusd(call, price, 0);

		room->refused_nusd = MIN(room->refused_nusd, nusd);
	}
	note_budgets(call, &tightest, budgets);
	if (balance.refused_nusd != INT64_MAX)
		note_balance(call, balance, 0);
}

/* Checks both this period and the last, which saves working out which is which. */
static bool are_budgets_ample(const struct limit_subject *subject, int64_t nusd)
{
	for (unsigned i = 0; i < subject->budget_count; i++)
		for (enum budget_window window = 0; window < BUDGET_WINDOWS; window++) {
			const struct budget_account *both = subject->budgets[i].meter->accounts->of[window];
			int64_t limit = subject->budgets[i].limits_nusd[window];

			if (limit >= 0 && (limit - MAX(both[0].used_nusd, both[1].used_nusd)) / AMPLE_CALLS <= nusd)
				return false;
		}
	return true;
}

void levels_note_money(struct model_call *call)
{
	const struct limit_request *key = &call->base.limits.key;

	if (key->answer.over_budget)
		note_refused(call);
	else if (call->base.limits.key_claim && !key->answer.admitted)
		inputs_mark(&call->inputs, INPUT_RATES_FIRST);
	else if (key->answer.chosen || key->ask.hosted || !are_budgets_ample(key->subject, granted_nusd(key)))
		note_granted(call);
}

static uint64_t percent_of(int64_t nusd, int64_t percent)
{
	return (uint64_t)howmany((__int128)nusd * percent, 100);
}

static int64_t month_percent(struct model_call *call, const struct budget_scope *scope)
{
	int64_t percent = budget_month_percent(scope, 1, call_moment(&call->base));
	int64_t limit_nusd = scope->limits_nusd[BUDGET_MONTHLY];

	if (percent >= 0)
		note(call, level_budget_line(LEVEL_MONTH_SPENT, scope), percent_of(limit_nusd, percent),
			percent_of(limit_nusd, percent + 1));
	return percent;
}

int64_t levels_month_percent(struct model_call *call)
{
	const struct limit_subject *subject = request_key_subject(call->request);
	struct budget_scope of_user;
	int64_t most = call_user_scope(&call->base, &of_user) ? month_percent(call, &of_user) : -1;

	for (unsigned i = 0; i < subject->budget_count; i++) {
		int64_t percent = month_percent(call, &subject->budgets[i]);

		most = MAX(most, percent);
	}
	return most;
}
