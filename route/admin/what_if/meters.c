#include "route/admin/what_if/meters.h"

#include "route/metering/money/budget_recovery.h"
#include "route/serve/model/replay/levels.h"
#include "route/admin/what_if/rows.h"
#include "store/scan/scan.h"

#include <errno.h>
#include <sys/param.h>

/* A window or a pace forgets, and cannot go below 0. So sliding[0] counts positive drift and sliding[1] negative. */
struct drift {
	bool opened;
	uint32_t period;
	int64_t sum;
	struct limit_sliding sliding[];
};

struct line_type {
	/* Each function works at the call's time. */
	int64_t (*level)(const struct what_if_line *line, const struct model_call *call);
	void (*raise)(
		const struct what_if_line *line, const struct model_call *call, int64_t amount); /* after level() */
	int64_t (*amount)(const struct what_if_line *line, const struct outcome *outcome);
	uint32_t (*period)(
		const struct what_if_line *line, const struct model_call *call); /* NULL if it has no period */
	int (*open)(const struct what_if_line *line, const struct model_call *call,
		const struct meters *meters); /* may be NULL */
	bool slides;
};

/* ---- rates ---- */

static int64_t rate_amount(const struct what_if_line *line, const struct outcome *outcome)
{
	if (limit_kinds[line->measure].counts != LIMIT_TOKENS)
		return outcome->admitted;
	return limit_counted_tokens(line->rate->limits.tpm_counts_cached, outcome->tokens, outcome->cached_tokens);
}

static int64_t read_sliding(const struct what_if_line *line, struct limit_sliding *sliding, uint64_t now_ns)
{
	limit_window_advance(&sliding->window, now_ns);
	limit_pace_debit(&sliding->pace, now_ns, 0);
	return line->rate->limits.smooth ? sliding->pace.busy_until_ns - now_ns : sliding->window.used;
}

static void debit_sliding(
	const struct what_if_line *line, struct limit_sliding *sliding, uint64_t now_ns, uint64_t amount)
{
	uint64_t limit = limit_setting(&line->rate->limits, line->measure);

	limit_window_advance(&sliding->window, now_ns);
	limit_window_debit(&sliding->window, now_ns, amount);
	limit_pace_debit(&sliding->pace, now_ns, limit_pace_cost_ns(sliding->window.length_ns, limit, amount));
}

static int64_t sliding_level(const struct what_if_line *line, const struct model_call *call)
{
	return read_sliding(line, line->meter, request_now_ns(call->request));
}

/* Only for a shift: no time passes until it is undone, so a window's slots stay as they are. */
static void sliding_raise(const struct what_if_line *line, const struct model_call *, int64_t amount)
{
	struct limit_sliding *sliding = line->meter;

	if (line->rate->limits.smooth)
		sliding->pace.busy_until_ns += amount;
	else
		sliding->window.used += amount;
	sliding->window.first = line->first_slot;
}

static int sliding_open(const struct what_if_line *line, const struct model_call *, const struct meters *)
{
	for (unsigned i = 0; i < 2; i++)
		limit_window_init(&line->drift->sliding[i].window, limit_kinds[line->measure].window_ns);
	return 0;
}

static uint64_t *count_of(const struct what_if_line *line, const struct model_call *call)
{
	struct limit_day *day = line->meter;

	if (limit_kinds[line->measure].span == LIMIT_AT_ONCE)
		return line->meter;
	limit_day_advance(day, request_now_ns(call->request));
	return &day->used;
}

static int64_t count_level(const struct what_if_line *line, const struct model_call *call)
{
	return *count_of(line, call);
}

static void count_raise(const struct what_if_line *line, const struct model_call *call, int64_t amount)
{
	*count_of(line, call) += amount;
}

static uint32_t day_period(const struct what_if_line *, const struct model_call *call)
{
	return call_day(&call->base);
}

static const struct line_type rate_types[] = {
	[LIMIT_SLIDING] = {sliding_level, sliding_raise, rate_amount, .open = sliding_open, .slides = true},
	[LIMIT_DAILY] = {count_level, count_raise, rate_amount, .period = day_period},
	[LIMIT_AT_ONCE] = {count_level, count_raise, .amount = rate_amount},
};

/* ---- budgets ---- */

static uint32_t window_period(const struct what_if_line *line, const struct model_call *call)
{
	return budget_period(line->measure, call_day(&call->base));
}

static struct budget_account *account_of(const struct what_if_line *line, const struct model_call *call)
{
	return &line->budget->meter->accounts->of[line->measure][window_period(line, call) & 1];
}

static int64_t budget_level(const struct what_if_line *line, const struct model_call *call)
{
	const struct budget_account *account = account_of(line, call);

	/* This begins the period and adds nothing, even where a shift has taken the account below 0. */
	budget_bring_back(line->budget->meter, line->measure, call_day(&call->base),
		account->used_nusd < 0 ? account->used_nusd : 0);
	return add_nusd(account->used_nusd, account->reserved_nusd);
}

static void budget_raise(const struct what_if_line *line, const struct model_call *call, int64_t nusd)
{
	account_of(line, call)->used_nusd += nusd;
}

static int64_t budget_amount(const struct what_if_line *, const struct outcome *outcome)
{
	return outcome->cost_nusd;
}

/* Resets the meter to the replay's first day, since it was bound with today's periods. */
static int budget_open(const struct what_if_line *line, const struct model_call *call, const struct meters *meters)
{
	struct budget_meter *meter = line->budget->meter;
	const struct scope_kind *kind = &scope_kinds[line->budget->place];
	LOCAL_TEXT(memory, ROW_NAME_BYTES);
	struct slice name = scope_counter_name(kind, call->request->key->workspace, meter->id, &memory);
	struct counter spent;
	int err = scan_days(meters->store, (struct scan_counter){kind->counter, name, SLICE("")},
		budget_first_day(line->measure, meters->first_day), meters->first_day, &spent);

	memset(meter->accounts->of[line->measure], 0, sizeof(meter->accounts->of[0]));
	budget_bring_back(meter, line->measure, meters->first_day, spent.spend_nusd);
	return err;
}

static const struct line_type budget_type = {
	budget_level, budget_raise, budget_amount, window_period, .open = budget_open};

/* Rules read a copy of the month's spend. The monthly line precedes this one, and its level() refreshes the copy. */
static int64_t month_level(const struct what_if_line *line, const struct model_call *)
{
	return line->budget->meter->accounts->month_used_nusd;
}

static void month_raise(const struct what_if_line *line, const struct model_call *, int64_t nusd)
{
	line->budget->meter->accounts->month_used_nusd += nusd;
}

static const struct line_type month_type = {month_level, month_raise, budget_amount, .period = window_period};

/* ---- balances and allowances ---- */

static int64_t balance_level(const struct what_if_line *line, const struct model_call *call)
{
	struct balance_meter *balance = line->meter;
	uint64_t credit_nusd;

	if (INPUTS_FIRST(&call->inputs, INPUT_CREDIT, &credit_nusd))
		balance->credit_nusd = credit_nusd;
	return add_nusd(balance->used_nusd, balance->reserved_nusd);
}

static void balance_raise(const struct what_if_line *line, const struct model_call *, int64_t nusd)
{
	((struct balance_meter *)line->meter)->used_nusd += nusd;
}

static int64_t balance_amount(const struct what_if_line *, const struct outcome *outcome)
{
	return outcome->hosted ? outcome->cost_nusd : 0;
}

/* The balance has today's credit until a call's inputs show the credit at that time. */
static int balance_open(const struct what_if_line *line, const struct model_call *call, const struct meters *meters)
{
	const struct scan_counter name = {COUNTER_HOSTED, slice_of_string(call->request->key->workspace), SLICE("")};
	struct balance_meter *balance = line->meter;
	struct counter all, since;
	struct ledger_state ledger;

	if (scan_total(meters->store, name, &all) ||
		scan_days(meters->store, name, meters->first_day, meters->today + 1, &since) ||
		ledger_state(meters->store, name.first, &ledger))
		return -EIO;
	balance->credit_nusd = ledger.credit_nusd;
	balance->used_nusd = MAX(all.spend_nusd - since.spend_nusd, 0);
	return 0;
}

static const struct line_type balance_type = {balance_level, balance_raise, balance_amount, .open = balance_open};

static int64_t allowance_level(const struct what_if_line *line, const struct model_call *call)
{
	const struct allowance endless = {.tokens_a_month = INT64_MAX, .meter = line->meter};

	return INT64_MAX - allowance_left(&endless, call_day(&call->base));
}

static void allowance_raise(const struct what_if_line *line, const struct model_call *call, int64_t tokens)
{
	allowance_settle(line->allowance, call_day(&call->base), 0, tokens);
}

static int64_t allowance_amount(const struct what_if_line *line, const struct outcome *outcome)
{
	return slice_equal(outcome->model, outcome_name(line->allowance->model)) ? outcome->free_tokens : 0;
}

static int allowance_open(const struct what_if_line *line, const struct model_call *call, const struct meters *meters)
{
	const struct scan_counter name = {
		COUNTER_FREE, slice_of_string(call->request->key->workspace), outcome_name(line->allowance->model)};
	struct counter used;
	int err = scan_days(
		meters->store, name, budget_first_day(BUDGET_MONTHLY, meters->first_day), meters->first_day, &used);

	memset(line->meter, 0, sizeof(struct allowance_meter));
	allowance_bring_back(line->meter, meters->first_day, used.prompt_tokens);
	return err;
}

static const struct line_type allowance_type = {
	allowance_level, allowance_raise, allowance_amount, window_period, .open = allowance_open};

/* ---- the lines of a call ---- */

static void begin_drift_period(const struct what_if_line *line, const struct model_call *call)
{
	uint32_t period = line->type->period ? line->type->period(line, call) : 0;

	if (period > line->drift->period) {
		line->drift->period = period;
		line->drift->sum = 0;
	}
}

static void add_line(struct meters *meters, struct lines *lines, struct what_if_line line)
{
	size_t size = sizeof(struct drift) + (line.type->slides ? 2 * sizeof(struct limit_sliding) : 0);

	line.drift = row_table_add(&meters->drifts, slice_of(&line.meter, sizeof(line.meter)), size);
	if (!line.drift)
		meters->err = -ENOMEM;
	if (meters->err)
		return;
	if (!line.drift->opened && line.type->open)
		meters->err = line.type->open(&line, lines->call, meters);
	line.drift->opened = true;
	begin_drift_period(&line, lines->call);
	lines->list[lines->count++] = line;
}

static void add_rates(struct meters *meters, struct lines *lines, const struct limit_scope *scope)
{
	for (enum limit_kind kind = 0; kind < LIMIT_KINDS; kind++)
		if (limit_setting(&scope->limits, kind))
			add_line(meters, lines,
				(struct what_if_line){&rate_types[limit_kinds[kind].span],
					level_rate_line(scope, kind, 0),
					(char *)scope->meter + limit_kinds[kind].meter_at, .rate = scope,
					.measure = kind});
}

/* Nothing reads an account without a line. But while it has today's period, each booking in it asks for the time. */
static void clear_unread(const struct meters *meters, const struct budget_meter *meter, enum budget_window window)
{
	void *accounts = meter->accounts->of[window];

	if (!row_table_find(&meters->drifts, slice_of(&accounts, sizeof(accounts))))
		memset(accounts, 0, sizeof(meter->accounts->of[window]));
}

static void add_budgets(struct meters *meters, struct lines *lines, const struct budget_scope *scope)
{
	for (enum budget_window window = 0; window < BUDGET_WINDOWS; window++)
		if (scope->limits_nusd[window] < 0)
			clear_unread(meters, scope->meter, window);
		else
			add_line(meters, lines,
				(struct what_if_line){&budget_type, level_budget_line(LEVEL_BUDGET + window, scope),
					scope->meter->accounts->of[window], .budget = scope, .measure = window});
	if (scope->limits_nusd[BUDGET_MONTHLY] >= 0)
		add_line(meters, lines,
			(struct what_if_line){&month_type, level_budget_line(LEVEL_MONTH_SPENT, scope), scope->meter,
				.budget = scope, .measure = BUDGET_MONTHLY});
}

static void add_balance(struct meters *meters, struct lines *lines, const struct limit_balance *balance)
{
	add_line(meters, lines,
		(struct what_if_line){&balance_type, level_line(LEVEL_BALANCE, 0, 0), .meter = balance->meter});
	for (unsigned i = 0; i < balance->allowance_count; i++) {
		const struct allowance *allowance = &balance->allowances[i];

		add_line(meters, lines,
			(struct what_if_line){&allowance_type, level_allowance_line(allowance), allowance->meter,
				.allowance = allowance, .measure = BUDGET_MONTHLY});
	}
}

struct lines lines_of(
	struct meters *meters, const struct model_call *call, const struct limit_subject *subject, uint64_t attempt)
{
	struct lines lines = {.call = call};
	size_t most;

	if (!subject)
		return lines;
	most = subject->scope_count * LIMIT_KINDS + subject->budget_count * (BUDGET_WINDOWS + 1) + 1 +
	       (subject->balance ? subject->balance->allowance_count : 0);
	lines.list = arena_alloc(&call->request->arena, most * sizeof(*lines.list));
	if (!lines.list) {
		meters->err = -ENOMEM;
		return lines;
	}
	for (unsigned i = 0; i < subject->scope_count; i++)
		add_rates(meters, &lines, &subject->scopes[i]);
	for (unsigned i = 0; i < subject->budget_count; i++)
		add_budgets(meters, &lines, &subject->budgets[i]);
	if (subject->balance)
		add_balance(meters, &lines, subject->balance);
	for (unsigned i = 0; i < lines.count; i++)
		lines.list[i].name = level_at_attempt(lines.list[i].name, attempt);
	return lines;
}

void lines_pass_to(struct lines *lines, const struct model_call *call)
{
	lines->call = call;
	for (unsigned i = 0; i < lines->count; i++)
		begin_drift_period(&lines->list[i], call);
}

static int64_t drift_of(const struct what_if_line *line, uint64_t now_ns)
{
	if (!line->type->slides)
		return line->drift->sum;
	return read_sliding(line, &line->drift->sliding[0], now_ns) -
	       read_sliding(line, &line->drift->sliding[1], now_ns);
}

static int64_t shift_of(const struct what_if_line *line, const struct model_call *call)
{
	const struct input_level noted = line->noted;
	int64_t level = line->type->level(line, call);
	__int128 past = (__int128)level - drift_of(line, request_now_ns(call->request));

	if (noted.least && past < noted.least)
		return (int64_t)MIN(noted.least - past, INT64_MAX / 2);
	if (noted.below && past >= noted.below)
		return (int64_t)MAX(noted.below - 1 - past, -(__int128)level);
	return 0;
}

bool lines_find_notes(const struct lines *lines)
{
	struct input_level noted;
	bool has_any = false;

	for (unsigned i = 0; i < lines->count; i++)
		lines->list[i].noted = (struct input_level){.line = ~lines->list[i].name};
	for (size_t at = 0; lines->count && INPUTS_NEXT(&lines->call->inputs, INPUT_LEVEL, &noted, &at);)
		for (struct what_if_line *line = lines->list; line < lines->list + lines->count; line++)
			if (line->name == noted.line && line->noted.line != noted.line) {
				line->noted = noted;
				has_any = true;
			}
	return has_any;
}

static void raise_by_shifts(const struct lines *lines, int sign)
{
	for (unsigned i = 0; i < lines->count; i++) {
		const struct what_if_line *line = &lines->list[i];

		if (line->shift || line->type->slides)
			line->type->raise(line, lines->call, sign * line->shift);
	}
}

/* Reads all levels before shifting any, since reading a budget's level refreshes the copy that rules read. */
void lines_shift(const struct lines *lines)
{
	lines_find_notes(lines);
	for (unsigned i = 0; i < lines->count; i++) {
		struct what_if_line *line = &lines->list[i];

		line->shift = shift_of(line, lines->call);
		if (line->type->slides)
			line->first_slot = ((const struct limit_sliding *)line->meter)->window.first;
	}
	raise_by_shifts(lines, 1);
}

void lines_shift_back(const struct lines *lines)
{
	raise_by_shifts(lines, -1);
}

void lines_book(const struct lines *lines, const struct outcome *outcome)
{
	for (unsigned i = 0; i < lines->count; i++) {
		const struct what_if_line *line = &lines->list[i];
		int64_t amount = line->type->amount(line, outcome);

		line->type->level(line, lines->call);
		if (line->type->slides)
			debit_sliding(line, line->meter, request_now_ns(lines->call->request), amount);
		else if (line->type != &rate_types[LIMIT_AT_ONCE])
			line->type->raise(line, lines->call, amount);
	}
}

void lines_drift(const struct lines *lines, const struct outcome *outcome, int sign)
{
	for (unsigned i = 0; i < lines->count; i++) {
		const struct what_if_line *line = &lines->list[i];
		int64_t amount = line->type->amount(line, outcome);

		if (line->type->slides)
			debit_sliding(
				line, &line->drift->sliding[sign < 0], request_now_ns(lines->call->request), amount);
		else
			line->drift->sum = add_nusd(line->drift->sum, sign * amount);
	}
}

void lines_drift_ended(const struct lines *lines, const struct outcome *outcome, int sign)
{
	for (unsigned i = 0; i < lines->count; i++)
		if (lines->list[i].type == &rate_types[LIMIT_AT_ONCE])
			lines->list[i].drift->sum -= sign * outcome->admitted;
}
