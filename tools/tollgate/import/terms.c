/* Translates budgets and rate limits, and notes the settings that have no equal. */
#include "tools/tollgate/import/import.h"

#include "core/clock.h"
#include "core/text.h"

#include <stdlib.h>
#include <sys/param.h>

enum { DAY_S = 86400, MONTH_S = 30 * DAY_S };

#define USD_MOST 1e9 /* the gateway's highest budget and limit */
#define LIMIT_MOST 1e12
#define MONTHLY "budget.monthly_usd"

static double number_at(const struct item *row, const char *path)
{
	return strtod(item_text(row, path), NULL);
}

/* A row's own values win over those of the budget that it links. */
static const struct item *own_or_linked(const struct item *row, const char *name)
{
	const struct item *own = item_member(row, name);

	return own ? own : item_member(item_member(row, "litellm_budget_table"), name);
}

static const char *setting_text(const struct item *row, const char *name)
{
	const struct item *setting = own_or_linked(row, name);

	return setting ? setting->text : "";
}

static const char *usd_text(struct import *im, double usd)
{
	LOCAL_TEXT(text, 32);

	text_usd(&text, (int64_t)((long double)MIN(MAX(usd, 0), USD_MOST) * 1e9L + 0.5L));
	return adapt_format(im->trees, "%.*s", SLICE_ARGUMENTS(text));
}

static void lower(struct import *im, struct item *target, const char *path, const char *number)
{
	if (!item_find(target, path) || strtod(number, NULL) < number_at(target, path))
		tree_set_plain(im, target, path, number);
}

/* 0: it is no duration. */
static double duration_s(const char *duration)
{
	static const char *const units[] = {"s", "m", "h", "d", "w", "mo", NULL};
	static const double seconds[] = {1, 60, 3600, DAY_S, 7 * DAY_S, MONTH_S};
	char *unit;
	long count = strtol(strcmp(duration, "hourly") == 0 ? "1h" : duration, &unit, 10);
	int index = slice_index_in(slice_of_string(unit), units);

	return count > 0 && index >= 0 ? (double)count * seconds[index] : 0;
}

/* A person has one count for all their budgets, which takes the highest of these amounts. */
static void carry(struct import *im, struct import_object *object, const char *window, double spent_usd)
{
	if (spent_usd <= number_at(object->spent, window))
		return;
	object->spent = object->spent ? object->spent : tree_map(im);
	tree_set_text(im, object->spent, window, usd_text(im, spent_usd));
}

/* The monthly amount is set without --as-monthly too, so that a key is never enabled without any budget. */
static void add_as_monthly(struct import *im, struct import_object *object, const char *duration, double usd,
	double spent_usd, struct item *target)
{
	double seconds = duration_s(duration);
	const char *monthly = usd_text(im, seconds > 0 ? usd * MONTH_S / seconds : usd - spent_usd);
	const char *budget = adapt_format(
		im->trees, "a budget of %s USD for %s", usd_text(im, usd), *duration ? duration : "a lifetime");

	lower(im, target, MONTHLY, monthly);
	if (seconds > 0) /* A longer window's spend keeps its proportion, as its budget does. */
		carry(im, object, MONTHLY, spent_usd * MIN(MONTH_S / seconds, 1));
	import_note(im, object, IMPORT_CHANGED, "%s becomes %s USD for each month", budget, monthly);
	if (*duration && seconds <= 0)
		object->unequal = adapt_format(im->trees, "%s has an unknown duration", budget);
	else if (!im->as_monthly)
		object->unequal = adapt_format(im->trees, "%s has no equal (see --as-monthly)", budget);
}

/* `spender` is the row with the spend, and may be NULL. LiteLLM resets that some minutes after a window's end. */
void terms_add_budget(struct import *im, struct import_object *object, const struct item *row,
	const struct item *spender, struct item *target)
{
	const char *duration = setting_text(row, "budget_duration"), *window = budgets_window_of(duration);
	uint64_t reset_ns = import_time_ns(setting_text(row, "budget_reset_at"));
	double usd = strtod(setting_text(row, "max_budget"), NULL);
	double spent_usd = *duration && reset_ns && reset_ns <= im->now_ns ? 0 : number_at(spender, "spend");

	if (!own_or_linked(row, "max_budget"))
		return;
	if (spent_usd > 0)
		import_note(im, object, IMPORT_SPENT, "%s of %s USD for %s", usd_text(im, spent_usd), usd_text(im, usd),
			*duration ? duration : "a lifetime");
	/* A zone's midnight is a whole quarter of an hour. A first window may end at any other time. */
	im->resets_off_utc |= window && reset_ns % NS_PER_DAY && reset_ns % (900 * NS_PER_S) == 0;
	if (window)
		carry(im, object, window, spent_usd);
	if (window || usd <= 0)
		lower(im, target, window ? window : MONTHLY, usd_text(im, usd));
	else
		add_as_monthly(im, object, duration, usd, spent_usd, target);
}

/* LiteLLM leaves cache reads out of its limits of tokens. An agent's turn is mostly those. */
static void lower_limit(struct import *im, struct item *target, const char *path, double limit)
{
	lower(im, target, path, adapt_format(im->trees, "%lld", (long long)MIN(limit, LIMIT_MOST)));
	if (item_find(target, "limits.tpm"))
		tree_set_plain(im, target, "limits.tpm_counts_cached", "false");
}

static void add_limits(struct import *im, struct import_object *object, const struct item *row, struct item *target)
{
	static const char *const limits[][2] = {{"rpm_limit", "limits.rpm"}, {"tpm_limit", "limits.tpm"},
		{"max_parallel_requests", "limits.concurrency"}};

	for (size_t i = 0; i < countof(limits); i++) {
		const struct item *setting = own_or_linked(row, limits[i][0]);
		double limit = setting ? strtod(setting->text, NULL) : 0;

		if (limit >= 1)
			lower_limit(im, target, limits[i][1], limit);
		else if (setting)
			object->blocked = adapt_format(im->trees, "%s is 0, which allows no call", limits[i][0]);
	}
}

/* The lowest of a key's limits for single models can limit the whole key, which then gets no more than it had. */
void terms_take_model_limits(struct import *im, struct import_object *key, struct item *metadata)
{
	static const char *const limits[][2] = {{"model_rpm_limit", "limits.rpm"}, {"model_tpm_limit", "limits.tpm"}};

	for (size_t i = 0; i < countof(limits); i++) {
		const struct item *by_model = item_member(metadata, limits[i][0]);
		double lowest = LIMIT_MOST;

		EACH (limit, by_model)
			lowest = MIN(strtod(limit->text, NULL), lowest);
		if (!item_first(by_model) || lowest < 1)
			continue;
		item_remove(metadata, limits[i][0]);
		lower_limit(im, key->body, limits[i][1], lowest);
		import_note(im, key, IMPORT_WARNING, "its lowest %s, %lld, now limits all its models together",
			limits[i][0], (long long)lowest);
	}
}

/* An alias that hides a model keeps its keys from that model. */
static void note_aliases(struct import *im, struct import_object *object, const struct item *aliases)
{
	EACH (alias, aliases) {
		if (strcmp(alias->name, alias->text) == 0)
			continue;
		import_note(im, object, IMPORT_LEFT_OUT,
			"the alias %s for %s: only a model can have aliases, for all keys", alias->name, alias->text);
		if (source_row(im, LITELLM_MODELS, alias->name))
			object->unequal = adapt_format(im->trees,
				"the alias that hides the model %s has no equal (see routing.rules)", alias->name);
	}
}

static const struct {
	const char *path, *hint;
	bool restricts; /* models, rate or money */
} other_settings[] = {
	{"model_max_budget", " (see budget.models)", true},
	{"tpd_limit", "", true},
	{"agent_id", "", true},
	{"model_rpm_limit", "", true},
	{"model_tpm_limit", "", true},
	{"metadata.model_rpm_limit", "", true},
	{"metadata.model_tpm_limit", "", true},
	{"metadata.model_itpm_limit", "", true},
	{"metadata.model_otpm_limit", "", true},
	{"metadata.mcp_rpm_limit", "", true},
	{"metadata.tag_rpm_limit", "", true},
	{"soft_budget", " (see the workspace's alerts.threshold_percent)", false},
	{"rollover_max_budget", "", false},
	{"budget_fallbacks", "", false},
	{"allowed_cache_controls", "", false},
	{"metadata.throttle_on_budget_exceeded", "", false},
	{"metadata.require_trace_id", " (see a key's runs.required)", false},
	{"metadata.denied_passthrough_routes", "", false},
	{"metadata.enforced_file_expires_after", "", false},
	{"metadata.enforced_batch_output_expires_after", "", false},
	{"metadata.temp_budget_increase", "", false},
	{"metadata.end_user_budget_id", " (see a team's users.budget)", false},
	{"metadata.allowed_tools", "", false},
	{"metadata.enforced_params", "", false},
	{"metadata.guardrails", " (see a key's guardrails)", false},
	{"metadata.policies", " (see a key's guardrails)", false},
	{"metadata.logging", "", false},
	{"policies", " (see a key's guardrails)", false},
	{"object_permission_id", " (a key's endpoints grant MCP tools)", false},
	{"router_settings", " (see a key's routing)", false},
	{"auto_rotate", "", false},
	{"allowed_model_region", "", false},
	{"default_model", "", false},
};

static void note_others(struct import *im, struct import_object *object, const struct item *row)
{
	for (size_t i = 0; i < countof(other_settings); i++) {
		const char *path = other_settings[i].path, *hint = other_settings[i].hint;

		if (!tree_has(row, path))
			continue;
		import_note(im, object, IMPORT_LEFT_OUT, "%s has no equal%s", path, hint);
		if (other_settings[i].restricts)
			object->unequal = adapt_format(im->trees, "%s has no equal", path);
	}
	note_aliases(im, object, item_member(row, "aliases"));
	note_aliases(im, object, item_find(row, "litellm_model_table.model_aliases"));
}

void terms_add_budgets(struct import *im, struct import_object *object, const struct item *row, struct item *target)
{
	terms_add_budget(im, object, row, row, target);
	EACH (window, tree_has(row, "budget_limits") ? item_member(row, "budget_limits")
						     : item_find(row, "litellm_budget_table.budget_limits"))
		terms_add_budget(im, object, window, window, target);
}

void terms_add(struct import *im, struct import_object *object, const struct item *row, struct item *target)
{
	terms_add_budgets(im, object, row, target);
	add_limits(im, object, row, target);
	note_others(im, object, row);
	note_others(im, object, item_member(row, "litellm_budget_table"));
	if (tree_has(row, "blocked"))
		object->blocked = "it is blocked at LiteLLM";
}

void terms_raise_budget(struct import *im, struct item *target, const struct item *usual, const char *increase_usd)
{
	EACH (window, item_member(usual, "budget"))
		lower(im, target, adapt_format(im->trees, "budget.%s", window->name),
			usd_text(im, strtod(window->text, NULL) + strtod(increase_usd, NULL)));
}

/* At LiteLLM a budget replaces the default one, whereas the gateway would add the default's other windows. */
void terms_inherit_no_window(struct import *im, struct item *budget)
{
	static const char *const windows[] = {"daily_usd", "weekly_usd", "monthly_usd"};
	struct item *others = tree_list(im);

	for (size_t i = 0; budget && i < countof(windows); i++)
		if (!item_member(budget, windows[i]))
			tree_add_text(im, others, windows[i]);
	if (others->first)
		item_set(im->trees, budget, "unlimited", others);
}

void terms_set_time_zone(struct import *im, struct item *target)
{
	if (*im->time_zone && item_member(target, "budget"))
		tree_set_text(im, target, "budget.time_zone", im->time_zone);
}
