/* A call of an endpoint, or with a tag, that has limits or a budget of its own: held against those and its key's, as
 * one subject. */
#include "route/metering/limits/limits.h"

#include <sys/param.h>

void limit_subject_add_scope(struct limit_subject *subject, struct limit_scope scope)
{
	uint64_t tokens = limit_settings_tokens(&scope.limits);

	subject->scopes[subject->scope_count++] = scope;
	if (tokens && (!subject->tokens_least || tokens < subject->tokens_least))
		subject->tokens_least = tokens;
	subject->counts_tokens |= tokens > 0;
	subject->counts_concurrency |= scope.limits.concurrency > 0;
}

/* The balance stays behind all that are counted. */
static void add_budgets(struct limit_subject *joined, const struct limit_subject *endpoint)
{
	for (unsigned i = 0; i < endpoint->budget_count; i++) {
		joined->budgets[joined->budget_count + 1] = joined->budgets[joined->budget_count];
		joined->budgets[joined->budget_count++] = endpoint->budgets[i];
	}
	joined->unbounded_reserve_nusd = MAX(joined->unbounded_reserve_nusd, endpoint->unbounded_reserve_nusd);
	joined->bounds_models |= endpoint->bounds_models;
	joined->reserve_unset |= endpoint->reserve_unset;
	joined->reserve_zero |= endpoint->reserve_zero;
	if (!endpoint->has_budget)
		return;
	if (!joined->has_budget)
		joined->reserve_output_tokens = endpoint->reserve_output_tokens;
	joined->has_budget = true;
	limit_note_per_request(joined, endpoint->per_request_place, endpoint->per_request_nusd);
}

void limit_subject_add(struct limit_subject *subject, const struct limit_subject *more)
{
	for (unsigned i = 0; i < more->scope_count; i++)
		limit_subject_add_scope(subject, more->scopes[i]);
	add_budgets(subject, more);
}

bool limit_subject_join(struct limit_subject *joined, const struct limit_subject *key,
	const struct limit_subject *endpoint, const char *name)
{
	if (!limit_subject_is_limited(endpoint))
		return false;
	*joined = *key;
	joined->endpoint = name;
	joined->joined = true;
	limit_subject_add(joined, endpoint);
	return true;
}
