#include "route/serve/call/own_budget.h"

#include "core/clock.h"
#include "route/metering/limits/user.h"
#include "route/serve/call/user.h"
#include "route/serve/request/disabled_user.h"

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

bool own_budget_of_key(const struct request *request, struct own_budget *fullest)
{
	const struct limit_subject *subject = request->subject;

	for (unsigned i = 0; subject && i < subject->budget_count; i++)
		if (subject->budgets[i].place == BUDGET_KEY)
			return own_budget_of_scope(request, &subject->budgets[i], fullest);
	return false;
}

/* A person without a budget is told nothing, since their key's spend would tell of their colleagues. */
static bool find_persons(const struct request *request, struct own_budget *fullest)
{
	const char *name = request_proven_user(request);
	const struct person_terms terms = request_user_terms(request, slice_of_string(name));
	const struct limit_entry *user = limit_user_find(request->worker->limits->book, request->workspace->id, name);
	struct budget_scope scope;

	if (!user || terms.budget_source == SOURCE_NONE)
		return false;
	scope = limit_user_scope(user, &terms.budget);
	return own_budget_of_scope(request, &scope, fullest);
}

/*
 * The headers describe the signed-in person's budget, or else the key's, in the window of which the largest share is
 * spent. A person without a budget gets none. A month counts as 30 days.
 */
void own_budget_add_codex_headers(const struct call *call, struct text *headers)
{
	/* Codex names a window by its length, so February must not look like four weeks. */
	static const uint64_t days[BUDGET_WINDOWS] = {[BUDGET_DAILY] = 1, [BUDGET_WEEKLY] = 7, [BUDGET_MONTHLY] = 30};
	const struct request *request = call->request;
	struct own_budget budget = {0};
	bool of_key = !request->person && own_budget_of_key(request, &budget);
	bool of_person = call->user && request_proven_user(request) && find_persons(request, &budget);

	if (!of_key && !of_person)
		return;
	header_add_number(headers, SLICE("x-codex-primary-used-percent: "), budget.percent);
	header_add_number(headers, SLICE("x-codex-primary-window-minutes: "), days[budget.window] * MINUTES_A_DAY);
	header_add_number(headers, SLICE("x-codex-primary-reset-at: "), budget.span.end * BUDGET_QUARTER_NS / NS_PER_S);
}
