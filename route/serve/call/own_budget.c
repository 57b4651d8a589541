#include "route/serve/call/own_budget.h"

#include "core/clock.h"
#include "route/metering/limits/user.h"
#include "route/serve/call/user.h"
#include "route/serve/request/disabled_user.h"
#include "route/settings/model_index.h"

enum { MINUTES_A_DAY = 24 * 60 };

/* Reservations are left out: they come and go with each call, and are mostly given back. */
static struct own_budget read_window(const struct budget_scope *scope, enum budget_window window, uint32_t moment)
{
	int64_t limit_nusd = scope->limits_nusd[window];
	int64_t used_nusd = add_nusd(
		budget_spent_nusd(scope->meter, window, moment), budget_unaccounted_nusd(scope->meter, window, moment));

	return (struct own_budget){.window = window,
		.span = budget_span_at(budget_calendar_of(scope->meter), window, moment),
		.used_nusd = used_nusd,
		.limit_nusd = limit_nusd,
		.percent = used_nusd < limit_nusd ? (uint64_t)((__int128)used_nusd * 100 / limit_nusd) : 100};
}

/* Of two windows that are equally full, the longer one is told. */
bool own_budget_of_scope(const struct request *request, const struct budget_scope *scope, struct own_budget *fullest)
{
	bool found = false;

	for (enum budget_window window = 0; window < BUDGET_WINDOWS; window++) {
		struct own_budget budget;

		if (scope->limits_nusd[window] < 0)
			continue;
		budget = read_window(scope, window, budget_moment(request->received_wall_ns));
		if (budget.percent >= fullest->percent)
			*fullest = budget;
		found = true;
	}
	return found;
}

static const struct budget_scope *scope_of_key(const struct request *request)
{
	const struct limit_subject *subject = request->subject;

	for (unsigned i = 0; subject && i < subject->budget_count; i++)
		if (subject->budgets[i].place == BUDGET_KEY)
			return &subject->budgets[i];
	return nullptr;
}

bool own_budget_of_key(const struct request *request, struct own_budget *fullest)
{
	const struct budget_scope *scope = scope_of_key(request);

	return scope && own_budget_of_scope(request, scope, fullest);
}

/* As own_budget_of_scope(), with the scope's budgets for `model`, which may be NULL. */
static bool weigh(const struct request *request, const struct budget_scope *scope, const struct model_settings *model,
	struct own_budget *fullest)
{
	bool found = own_budget_of_scope(request, scope, fullest);

	for (unsigned i = 0; model && scope->settings && i < scope->settings->model_count; i++) {
		const struct budget_scope bound = limit_model_bound(scope, i);

		if (bound.meter &&
			model_entry_covers(request->settings->model_index, bound.meter->match, model, nullptr))
			found |= own_budget_of_scope(request, &bound, fullest);
	}
	return found;
}

/* A person without a budget is told nothing, since their key's spend would tell of their colleagues. */
static bool find_persons(struct request *request, const struct model_settings *model, struct own_budget *fullest)
{
	char memory[PERSON_NAME_BYTES];
	const char *name = request_resolve_user(request, request_proven_user(request), memory);
	struct person_terms terms = request_user_terms(request, slice_of_string(name));
	const struct limit_entry *user = limit_user_find(request->worker->limits->book, request->workspace->id, name);
	struct budget_scope scope;

	if (!user || !person_has_budget(&terms) ||
		(model && terms.model_entry_count && !request_list_models(request, &terms)))
		return false;
	scope = limit_user_scope(user, &terms.budget);
	return weigh(request, &scope, model, fullest);
}

/*
 * Finds the signed-in person's budget, or else the key's, in the window of which the largest share is spent. With a
 * `model`, their budgets for that model count too.
 */
static bool find_callers(const struct call *call, const struct model_settings *model, struct own_budget *fullest)
{
	struct request *request = call->request;
	const struct budget_scope *key = request->person ? nullptr : scope_of_key(request);
	const bool of_key = key && weigh(request, key, model, fullest);

	return (call->user && request_proven_user(request) && find_persons(request, model, fullest)) || of_key;
}

static uint64_t reset_s(const struct own_budget *budget)
{
	return budget->span.end * BUDGET_QUARTER_NS / NS_PER_S;
}

void own_budget_add_codex_headers(const struct call *call, struct text *headers)
{
	/* Codex names a window by its length, so February must not look like four weeks. */
	static const uint64_t days[BUDGET_WINDOWS] = {[BUDGET_DAILY] = 1, [BUDGET_WEEKLY] = 7, [BUDGET_MONTHLY] = 30};
	struct own_budget budget = {0};

	if (!find_callers(call, nullptr, &budget))
		return;
	header_add_number(headers, SLICE("x-codex-primary-used-percent: "), budget.percent);
	header_add_number(headers, SLICE("x-codex-primary-window-minutes: "), days[budget.window] * MINUTES_A_DAY);
	header_add_number(headers, SLICE("x-codex-primary-reset-at: "), reset_s(&budget));
}

#define UNIFIED "anthropic-ratelimit-unified-"
#define UNIFIED_STATUS(word) UNIFIED "status: " word "\r\n" UNIFIED "overage-status: " word "\r\n"

/* Claude Code shows a notice at each of the two thresholds. A share of 1 would mean that calls are refused. */
void own_budget_add_claude_headers(const struct call *call, const struct model_settings *model, struct text *headers)
{
	enum { FIRST_PERCENT = 75, SECOND_PERCENT = 95, LAST_PERCENT = 99 };
	struct own_budget budget = {0};

	if (!find_callers(call, model, &budget))
		return;

	const uint64_t percent = budget.percent < LAST_PERCENT ? budget.percent : LAST_PERCENT;

	if (percent < FIRST_PERCENT)
		text_literal(headers, UNIFIED_STATUS("allowed"));
	else
		text_append(headers, UNIFIED_STATUS("allowed_warning") UNIFIED "overage-surpassed-threshold: 0.",
			(uint64_t)(percent < SECOND_PERCENT ? FIRST_PERCENT : SECOND_PERCENT), "\r\n");
	text_append(headers, UNIFIED "representative-claim: overage\r\n" UNIFIED "overage-utilization: 0.",
		percent / 10, percent % 10, "\r\n");
	header_add_number(headers, SLICE(UNIFIED "reset: "), reset_s(&budget));
	header_add_number(headers, SLICE(UNIFIED "overage-reset: "), reset_s(&budget));
}
