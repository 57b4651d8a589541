#include "route/control/tenancy/person_amounts.h"

#include "core/config_tree.h"

#include <sys/param.h>

/* The places of the amounts: those of the budget, then each model's windows, then those of the limits. */
enum {
	AT_NO_MODELS = PERSON_AMOUNTS,
	AT_UNBOUNDED_RESERVE,
	AT_RESERVE_OUTPUT,
	AT_MODELS,
	AT_LIMITS = AT_MODELS + MODEL_BUDGETS_MAX * BUDGET_WINDOWS,
	AT_SMOOTH = AT_LIMITS + PERSON_LIMITS,
	AT_COUNTS_CACHED,
	AMOUNTS
};

/* In this order, the lower of two values is the one that a merge takes. */
constexpr uint64_t UNLIMITED = UINT64_MAX - 1;
constexpr uint64_t INHERITED = UINT64_MAX;

struct matches {
	char *of[MODEL_BUDGETS_MAX];
	unsigned count;
	bool is_full; /* one was left out */
};

struct amounts {
	uint64_t now[AMOUNTS], lasting[AMOUNTS];
	uint64_t until_ns[AMOUNTS]; /* 0 where the two are equal */
};

static unsigned place_of_match(struct matches *matches, char *match)
{
	unsigned i = 0;

	while (i < matches->count && strcmp(matches->of[i], match) != 0)
		i++;
	matches->is_full |= i == MODEL_BUDGETS_MAX;
	if (i == matches->count && i < MODEL_BUDGETS_MAX)
		matches->of[matches->count++] = match;
	return AT_MODELS + i * BUDGET_WINDOWS;
}

static uint64_t of_money(int64_t nusd)
{
	return nusd < 0 ? INHERITED : (uint64_t)nusd;
}

static uint64_t of_count(uint64_t count)
{
	return count ? count : INHERITED;
}

static void read_phase(struct person_phase phase, struct matches *matches, uint64_t values[static AMOUNTS])
{
	const struct budget_settings *budget = phase.budget;

	memset(values, 0xff, AMOUNTS * sizeof(*values));
	for (unsigned i = 0; i < PERSON_AMOUNTS; i++)
		values[i] = budget->unlimited >> i & 1 ? UNLIMITED : of_money(PERSON_AMOUNT(budget, i));
	values[AT_NO_MODELS] = of_count(budget->unlimited & UNLIMITED_MODELS);
	values[AT_UNBOUNDED_RESERVE] = of_money(budget->unbounded_reserve_nusd);
	values[AT_RESERVE_OUTPUT] = of_count(budget->reserve_output_tokens);
	for (unsigned i = 0; i < budget->model_count; i++) {
		const unsigned at = place_of_match(matches, budget->models[i].match);

		for (unsigned window = 0; at < AT_LIMITS && window < BUDGET_WINDOWS; window++)
			values[at + window] = of_money(budget->models[i].nusd[window]);
	}
	for (unsigned i = 0; i < PERSON_LIMITS; i++)
		values[AT_LIMITS + i] =
			phase.limits->unlimited >> i & 1 ? UNLIMITED : of_count(PERSON_LIMIT(phase.limits, i));
	values[AT_SMOOTH] = of_count(phase.limits->smooth);
	values[AT_COUNTS_CACHED] = of_count(phase.limits->tpm_counts_cached);
}

static void read_amounts(
	const struct person_settings *person, uint64_t wall_ns, struct matches *matches, struct amounts *amounts)
{
	struct person_phase phase = person_phase_at(person, wall_ns);

	read_phase(phase, matches, amounts->now);
	memcpy(amounts->lasting, amounts->now, sizeof(amounts->now));
	memset(amounts->until_ns, 0, sizeof(amounts->until_ns));
	for (uint64_t end_ns; (end_ns = phase.until_ns);) {
		phase = person_phase_at(person, end_ns);
		read_phase(phase, matches, amounts->lasting);
		for (unsigned i = 0; i < AMOUNTS; i++)
			if (!amounts->until_ns[i] && amounts->lasting[i] != amounts->now[i])
				amounts->until_ns[i] = end_ns;
	}
}

/* ---- back to phases ---- */

static int64_t as_money(uint64_t value)
{
	return value < UNLIMITED ? (int64_t)value : -1;
}

static uint64_t as_count(uint64_t value)
{
	return value < UNLIMITED ? value : 0;
}

/* Returns the phase that begins at `start_ns`. */
static struct person_afterwards make_phase(const struct amounts *amounts, const struct matches *matches,
	uint64_t start_ns, struct model_budget_settings models[static MODEL_BUDGETS_MAX])
{
	struct person_afterwards phase = {.budget.models = models};
	uint64_t values[AMOUNTS];

	for (unsigned i = 0; i < AMOUNTS; i++) {
		const bool holds = amounts->until_ns[i] > start_ns && amounts->now[i] != amounts->lasting[i];

		values[i] = holds ? amounts->now[i] : amounts->lasting[i];
		if (holds && (!phase.until_ns || amounts->until_ns[i] < phase.until_ns))
			phase.until_ns = amounts->until_ns[i];
	}
	for (unsigned i = 0; i < PERSON_AMOUNTS; i++) {
		PERSON_AMOUNT(&phase.budget, i) = as_money(values[i]);
		phase.budget.unlimited |= (uint32_t)(values[i] == UNLIMITED) << i;
	}
	phase.budget.unlimited |= (uint32_t)as_count(values[AT_NO_MODELS]);
	phase.budget.unbounded_reserve_nusd = as_money(values[AT_UNBOUNDED_RESERVE]);
	phase.budget.reserve_output_tokens = (uint32_t)as_count(values[AT_RESERVE_OUTPUT]);
	for (unsigned i = 0; i < matches->count; i++) {
		struct model_budget_settings *model = &models[phase.budget.model_count];

		model->match = matches->of[i];
		for (unsigned window = 0; window < BUDGET_WINDOWS; window++)
			model->nusd[window] = as_money(values[AT_MODELS + i * BUDGET_WINDOWS + window]);
		phase.budget.model_count += budget_has_amount(model->nusd);
	}
	for (unsigned i = 0; i < PERSON_LIMITS; i++) {
		PERSON_LIMIT(&phase.limits, i) = as_count(values[AT_LIMITS + i]);
		phase.limits.unlimited |= (uint32_t)(values[AT_LIMITS + i] == UNLIMITED) << i;
	}
	phase.limits.smooth = as_count(values[AT_SMOOTH]);
	phase.limits.tpm_counts_cached = as_count(values[AT_COUNTS_CACHED]);
	return phase;
}

/* False: there are too many ends, so the amounts with the latest ones end too early. */
static bool write_amounts(const struct amounts *amounts, const struct matches *matches, struct person_settings *person,
	struct person_memory *memory)
{
	struct person_afterwards phase = make_phase(amounts, matches, 0, memory->models[0]);

	person->budget = phase.budget;
	person->limits = phase.limits;
	person->until_ns = phase.until_ns;
	person->steps = memory->steps;
	person->step_count = 0;
	for (unsigned i = 1; phase.until_ns; i++) {
		phase = make_phase(amounts, matches, phase.until_ns, memory->models[i]);
		if (person->step_count == PERSON_STEPS_MAX)
			break;
		if (phase.until_ns)
			memory->steps[person->step_count++] = phase;
	}
	person->afterwards = make_phase(amounts, matches, UINT64_MAX, memory->models[PERSON_STEPS_MAX + 1]);
	return !phase.until_ns;
}

/* ---- merges and changes ---- */

/* Returns the lower of two people's values of one amount, as it is from `wall_ns` on. */
static uint64_t lower_at(const struct amounts both[static 2], unsigned i, uint64_t wall_ns)
{
	return MIN(both[0].until_ns[i] > wall_ns ? both[0].now[i] : both[0].lasting[i],
		both[1].until_ns[i] > wall_ns ? both[1].now[i] : both[1].lasting[i]);
}

void person_merge(struct person_settings *person, const struct person_settings *other, struct person_memory *memory)
{
	struct matches matches = {};
	struct amounts both[2], merged;

	read_amounts(person, 0, &matches, &both[0]);
	read_amounts(other, 0, &matches, &both[1]);
	for (unsigned i = 0; i < AMOUNTS; i++) {
		const uint64_t first_ns = MIN(both[0].until_ns[i], both[1].until_ns[i]);

		merged.now[i] = lower_at(both, i, 0);
		merged.lasting[i] = lower_at(both, i, UINT64_MAX);
		merged.until_ns[i] = lower_at(both, i, first_ns) != merged.now[i]
					     ? first_ns
					     : MAX(both[0].until_ns[i], both[1].until_ns[i]);
	}
	write_amounts(&merged, &matches, person, memory);
	person->disabled |= other->disabled;
	person->disabled_by = MAX(person->disabled_by, other->disabled_by);
	person->offboarded_by = MAX(person->offboarded_by, other->offboarded_by);
}

static const char *name_at(unsigned i)
{
	if (i < PERSON_AMOUNTS)
		return person_amount_names[i];
	return i >= AT_LIMITS && i < AT_SMOOTH ? person_limit_names[i - AT_LIMITS] : nullptr;
}

/* A patch has the whole list of models. So it means the entries that it changes, or all if it changes none. */
static bool is_named(const struct config_node *patch, unsigned i, bool changes_models)
{
	const struct config_node *part = config_member(patch, i < AT_LIMITS ? "budget" : "limits");
	const char *name = i >= AT_MODELS && i < AT_LIMITS && !changes_models ? "models" : name_at(i);

	return part && (config_is_null(part) || (name && config_member(part, name)));
}

/* A change that sets no amount is about the end alone, which is then that of all. */
bool person_keep_ends(const struct person_settings *held, const struct config_node *patch, uint64_t wall_ns,
	struct person_settings *after, struct person_memory *memory)
{
	const bool has_end = config_member(patch, "until");
	struct matches matches = {};
	struct amounts amounts;
	uint64_t wanted[AMOUNTS];
	bool sets_any = false, changes_models;

	read_phase((struct person_phase){&after->budget, &after->limits, 0}, &matches, wanted);
	read_amounts(held, wall_ns, &matches, &amounts);
	changes_models =
		memcmp(wanted + AT_MODELS, amounts.now + AT_MODELS, (AT_LIMITS - AT_MODELS) * sizeof(*wanted)) != 0;
	for (unsigned i = 0; i < AMOUNTS; i++) {
		if (wanted[i] == amounts.now[i] && !is_named(patch, i, changes_models))
			continue;
		sets_any = true;
		amounts.now[i] = wanted[i];
		if (has_end || !amounts.until_ns[i])
			amounts.until_ns[i] = after->until_ns;
		if (!amounts.until_ns[i])
			amounts.lasting[i] = wanted[i];
	}
	if (has_end && !sets_any)
		after->step_count = 0;
	if (sets_any && (!write_amounts(&amounts, &matches, after, memory) || matches.is_full))
		return false;
	if (!has_end && !after->until_ns) /* Only a change of `until` removes it, since later amounts end with it. */
		after->until_ns = person_phase_at(held, wall_ns).until_ns;
	return true;
}

uint64_t person_amount_end_ns(
	const struct person_settings *person, const char *field, const char *match, uint64_t wall_ns)
{
	struct matches matches = {};
	struct amounts amounts;
	unsigned i = 0;

	read_amounts(person, wall_ns, &matches, &amounts);
	while (!name_at(i) || strcmp(name_at(i), field) != 0)
		i++;
	if (match)
		i += place_of_match(&matches, (char *)(uintptr_t)match);
	return matches.is_full ? 0 : amounts.until_ns[i];
}
