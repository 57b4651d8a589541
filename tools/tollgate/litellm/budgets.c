/*
 * A file's budgets for tags, providers and deployments. One that has no equal is left out with its reason, and never
 * keeps the file from being served.
 */
#include "tools/tollgate/litellm/internal.h"

#include "core/glob.h"
#include "core/text.h"
#include "route/settings/text.h"
#include "route/types/tenant.h"

#include <stdlib.h>

#define USD_MOST 1e9 /* the gateway's highest budget */

const char *budgets_window_of(const char *duration)
{
	return globs_match("1d 24h daily", duration)      ? "budget.daily_usd"
	       : globs_match("7d 1w weekly", duration)    ? "budget.weekly_usd"
	       : globs_match("30d 1mo monthly", duration) ? "budget.monthly_usd"
							  : NULL;
}

char *budgets_tag_of(struct adapter *a, const char *tag)
{
	size_t name_bytes = strcspn(tag, ":=");
	struct text pair = config_text(a->memory, strlen(tag) + strlen("=true"));

	text_append(&pair, slice_strip(slice_of(tag, name_bytes), " "), "=",
		tag[name_bytes] ? slice_strip(slice_of_string(tag + name_bytes + 1), " ") : SLICE("true"));
	for (size_t i = 0; i < pair.size; i++)
		if (pair.data[i] == ',' || (unsigned char)pair.data[i] < ' ' || pair.data[i] == 127)
			pair.data[i] = '_';
	return check_tag(text_slice(&pair)) ? pair.data : NULL;
}

struct limit {
	struct item *amount, *duration; /* in the input; either may be NULL */
};

static struct limit limit_of(const struct item *map)
{
	struct item *amount = item_member(map, "max_budget"), *duration = item_member(map, "budget_duration");

	return (struct limit){amount ? amount : item_member(map, "budget_limit"),
		duration ? duration : item_member(map, "time_period")};
}

static void note_limit(struct limit limit, enum adapt_verdict verdict, const char *note)
{
	adapt_note(limit.amount, verdict, note);
	adapt_note(limit.duration, verdict, note);
}

/* Returns a map with the member `budget`, or NULL after a note. */
static struct item *read_limit(struct adapter *a, struct limit limit)
{
	const char *duration = limit.duration ? input_value(a, limit.duration->text) : NULL;
	const char *window = duration ? budgets_window_of(duration) : NULL;
	struct item *map = item_new(a, CONFIG_MAP, NULL);
	double usd;

	if (!rules_read_number(a, limit.amount, &usd) || usd < 1e-6 || usd > USD_MOST || !window) {
		note_limit(limit, ADAPT_LEFT_OUT, "it has no equal (expected an amount above 0 for 1d, 7d or 30d)");
		return NULL;
	}
	item_set(a, map, window, rules_number(a, usd, limit.amount));
	return map;
}

/* Adds `entry` to the list at `path`, unless that is full or has one with the same `key`. */
static void add_entry(
	struct adapter *a, struct limit limit, const char *path, unsigned most, const char *key, struct item *entry)
{
	const struct item *list = item_find(a->out, path);
	unsigned count = 0;

	EACH (other, list)
		count++;
	if (count == most || item_has_entry(list, key, item_text(entry, key))) {
		note_limit(limit, ADAPT_LEFT_OUT,
			adapt_format(a, "%s takes %u entries, each with its own %s", path, most, key));
		return;
	}
	item_push(a, a->out, path, entry);
	note_limit(limit, ADAPT_CHANGED, adapt_format(a, "%s; it follows the calendar", path));
}

void budgets_adapt_tags(struct adapter *a, const struct item *section)
{
	EACH (setting, item_member(section, "tag_budget_config")) {
		const struct limit limit = limit_of(setting);
		const char *tag = budgets_tag_of(a, setting->name);
		struct item *entry = tag ? read_limit(a, limit) : NULL;

		if (!tag)
			adapt_note(setting, ADAPT_LEFT_OUT, "it cannot be a tag (expected at most 128 bytes)");
		if (!entry)
			continue;
		item_set(a, entry, "tag", item_string(a, input_literal(a, tag), NULL));
		add_entry(a, limit, "workspaces.tag_budgets", TAG_BUDGETS_MAX, "tag", entry);
	}
}

/* ---- budgets of providers and deployments ---- */

/* One deployment, or else all of the provider that LiteLLM calls so. */
struct scope {
	const struct item *draft;
	const char *provider;
};

static bool is_in_scope(struct scope scope, const struct item *draft)
{
	return scope.draft ? draft == scope.draft : strcmp(item_text(draft, "budgeted_as"), scope.provider) == 0;
}

/* A budget here is of whole models, and refuses those without a price, which LiteLLM serves and does not count. */
static bool matches_scope(const struct item *groups, struct scope scope, const char *match)
{
	EACH (group, groups) {
		const char *id = item_text(group->first, "model_id"), *slash = strrchr(id, '/');
		bool matches = glob_match(match, slice_of_string(id)) ||
			       (slash && glob_match(match, slice_of_string(slash + 1)));

		EACH (draft, group)
			if (matches != is_in_scope(scope, draft) || (matches && item_member(draft, "unpriced")))
				return false;
	}
	return true;
}

/*
 * NULL: no name or glob means just these deployments. A budget is translated only if it has such a match, all its
 * entries have a price, and it lasts a day, a week or a month.
 */
static const char *match_of(struct adapter *a, const struct item *groups, struct scope scope)
{
	EACH (group, groups) {
		const char *id = item_text(group->first, "model_id"), *glob;

		if (!group->first || !is_in_scope(scope, group->first))
			continue;
		glob = adapt_format(a, "%.*s/*", (int)strcspn(id, "/"), id);
		if (!check_label(slice_of_string(id)))
			return NULL;
		return matches_scope(groups, scope, id) ? id : matches_scope(groups, scope, glob) ? glob : NULL;
	}
	return NULL;
}

static void adapt_scope(struct adapter *a, const struct item *groups, struct scope scope, struct limit limit)
{
	struct item *entry = item_member(read_limit(a, limit), "budget");
	const char *match = entry ? match_of(a, groups, scope) : NULL;

	if (!match) {
		note_limit(limit, ADAPT_LEFT_OUT,
			"workspaces.budget.models needs one name or glob for just these deployments, and a price for each");
		return;
	}
	item_set(a, entry, "match", item_string(a, match, NULL));
	add_entry(a, limit, "workspaces.budget.models", MODEL_BUDGETS_MAX, "match", entry);
}

void budgets_adapt_models(struct adapter *a, const struct item *groups)
{
	EACH (setting, item_find(a->in, PROVIDER_BUDGETS))
		adapt_scope(a, groups, (struct scope){.provider = setting->name}, limit_of(setting));
	EACH (group, groups)
		EACH (draft, group) {
			const struct limit limit = limit_of(item_member(draft->origin, "litellm_params"));

			if (limit.amount)
				adapt_scope(a, groups, (struct scope){.draft = draft}, limit);
		}
}
