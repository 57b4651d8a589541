/*
 * Bounds by model (`budget.models`). Each is a budget of its own, which holds a call only while that is at one of its
 * models. Its account is named by its parent's scope and its `match`, so a new amount or order keeps what was spent.
 * Once a bound has a meter, that counts every call of its scope at its models, also where the call's settings lack the
 * bound: it may come back, and a person's may apply in another team.
 */
#include "core/text.h"
#include "route/metering/limits/bind.h"

#include <assert.h>

enum { USER_MARK_BYTES = 2 };

struct budget_meter *limit_find_bound(const struct budget_meter *parent, const char *match)
{
	struct budget_meter *meter = parent->bounds;

	while (meter && strcmp(meter->match, match) != 0)
		meter = meter->bounds;
	return meter;
}

static struct budget_scope scope_of(const struct budget_scope *parent, const struct model_budget_settings *bound)
{
	return (struct budget_scope){.meter = limit_find_bound(parent->meter, bound->match),
		.limits_nusd = BUDGET_AMOUNTS(bound->nusd),
		.place = parent->place,
		.name = parent->name};
}

/*
 * A model budget's id is SCOPE:MATCH, and alerts name it so. Only a user's name may have a colon. So the id of their
 * entry begins with a mark: a byte that no name has, and the name's length.
 */
const char *limit_bound_id(
	char memory[static NAME_BYTES_MAX], enum budget_place place, const char *scope, const char *match)
{
	struct text id = text_over(memory, NAME_BYTES_MAX - 1);

	if (place == BUDGET_USER) {
		text_char(&id, '\n');
		text_char(&id, (char)strlen(scope));
	}
	text_append(&id, scope, ":", match);
	memory[id.size] = '\0';
	return memory;
}

static struct limit_entry *entry_of(const struct limit_binding *b, const struct budget_scope *parent, const char *match)
{
	const char *scope = parent->place == BUDGET_WORKSPACE ? b->key->workspace : parent->meter->id;
	char memory[NAME_BYTES_MAX];

	assert(parent->place <= BUDGET_WORKSPACE || parent->place == BUDGET_USER); /* no other scope has bounds */
	return limit_entry_of(b->book, NULL, scope_kinds[parent->place].budget_entry, b->key->workspace,
		limit_bound_id(memory, parent->place, scope, match));
}

struct bound_name bound_name_of(const struct limit_entry *entry)
{
	const char *scope = limit_entry_id(entry) + (entry->budget_place == BUDGET_USER ? USER_MARK_BYTES : 0);
	const char *match = entry->budget->match;

	return (struct bound_name){entry->budget_place, limit_entry_workspace(entry),
		slice_of(scope, (size_t)(match - scope) - strlen(":")), match, entry->hash};
}

/* NULL: out of memory. */
static struct budget_meter *bind_bound(
	const struct limit_binding *b, const struct budget_scope *parent, const struct model_budget_settings *bound)
{
	struct limit_entry *entry = entry_of(b, parent, bound->match);
	struct budget_scope scope = scope_of(parent, bound);
	bool is_listed = scope.meter != NULL;

	if (!entry || !limit_bind_meter(b, entry, &scope, parent->meter->calendar,
			      strchr(limit_entry_id(entry), '\0') - strlen(bound->match)))
		return NULL;
	if (is_listed)
		return scope.meter;
	if (parent->place == BUDGET_USER)
		scope.meter->id = limit_entry_id(entry) + USER_MARK_BYTES;
	scope.meter->bounds = parent->meter->bounds;
	parent->meter->bounds = scope.meter;
	return scope.meter;
}

bool limit_bind_models(const struct limit_binding *b, const struct budget_scope *parent)
{
	for (unsigned i = 0; parent->settings && i < parent->settings->model_count; i++)
		if (!bind_bound(b, parent, &parent->settings->models[i]))
			return false;
	return true;
}

static struct model_budget_settings unlimited(const char *match)
{
	return (struct model_budget_settings){
		(char *)(uintptr_t)match, {[BUDGET_DAILY] = -1, [BUDGET_WEEKLY] = -1, [BUDGET_MONTHLY] = -1}};
}

struct budget_meter *limit_bind_counting(
	const struct limit_binding *b, const struct budget_scope *parent, const char *match)
{
	const struct model_budget_settings bound = unlimited(match);

	return bind_bound(b, parent, &bound);
}

bool limit_has_counting_bounds(const struct budget_scope *parent)
{
	unsigned count = 0;

	for (const struct budget_meter *meter = parent->meter->bounds; meter; meter = meter->bounds)
		count++;
	return count > (parent->settings ? parent->settings->model_count : 0);
}

struct budget_scope limit_model_bound(const struct budget_scope *parent, unsigned index)
{
	return scope_of(parent, &parent->settings->models[index]);
}

static void append(struct limit_subject *joined, struct budget_scope bound)
{
	joined->budgets[joined->budget_count + 1] = joined->budgets[joined->budget_count]; /* the balance */
	joined->budgets[joined->budget_count++] = bound;
}

static void add_bound(struct limit_subject *joined, const struct budget_scope *parent, unsigned index)
{
	const struct budget_scope bound = limit_model_bound(parent, index);

	if (!bound.meter) /* A replay binds none of a user's, and a batch gets a new one with its next poll. */
		return;
	append(joined, bound);
	if (!joined->has_budget)
		joined->reserve_output_tokens = parent->settings->reserve_output_tokens;
	joined->has_budget = true;
}

static bool has_meter(const struct limit_subject *subject, const struct budget_meter *meter)
{
	for (unsigned i = 0; i < subject->budget_count; i++)
		if (subject->budgets[i].meter == meter)
			return true;
	return false;
}

/* These refuse no call, so they get the room that is left. */
static void add_counting(
	struct limit_subject *joined, const struct budget_scope *parent, limit_covers *covers, const void *context)
{
	for (const struct budget_meter *meter = parent->meter->bounds; meter; meter = meter->bounds) {
		const struct model_budget_settings bound = unlimited(meter->match);

		if (joined->budget_count + 1 < LIMIT_BUDGETS_MAX && !has_meter(joined, meter) &&
			covers(context, meter->match))
			append(joined, scope_of(parent, &bound));
	}
}

bool limit_subject_bound(
	struct limit_subject *joined, const struct limit_subject *subject, limit_covers *covers, const void *context)
{
	*joined = *subject;
	joined->joined = true;
	joined->bounds_models = false;
	for (const struct budget_scope *parent = subject->budgets; parent < subject->budgets + subject->budget_count;
		parent++) {
		for (unsigned i = 0; parent->settings && i < parent->settings->model_count; i++) {
			if (!covers(context, parent->settings->models[i].match))
				continue;
			if (joined->budget_count + 1 == LIMIT_BUDGETS_MAX)
				return false;
			add_bound(joined, parent, i);
		}
	}
	for (unsigned i = 0; i < subject->budget_count; i++)
		if (!subject->budgets[i].meter->match && subject->budgets[i].meter->bounds &&
			limit_has_counting_bounds(&subject->budgets[i]))
			add_counting(joined, &subject->budgets[i], covers, context);
	return true;
}

bool limit_subjects_differ(const struct limit_subject *a, const struct limit_subject *b)
{
	for (unsigned i = 0; i < a->budget_count && i < b->budget_count; i++)
		if (a->budgets[i].meter != b->budgets[i].meter)
			return true;
	return a->budget_count != b->budget_count;
}

struct slice limit_subject_accounts(const struct limit_subject *subject, uint64_t names[static LIMIT_BUDGETS_MAX])
{
	size_t count = 0;

	for (unsigned i = 0; i < subject->budget_count; i++) {
		const struct budget_meter *meter = subject->budgets[i].meter;

		if (meter->match || meter->place == BUDGET_TAG || budget_calendar_of(meter) ||
			atomic_load_explicit(&meter->is_first, memory_order_relaxed))
			names[count++] = htole64(limit_accounts_name(meter->accounts));
	}
	return count ? slice_of(names, count * sizeof(*names)) : SLICE_NONE;
}
