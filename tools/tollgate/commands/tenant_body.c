#include "tools/tollgate/commands/tenant_body.h"

#include "core/clock.h"
#include "core/json_write.h"
#include "core/text.h"
#include "route/settings/period.h"
#include "tools/tollgate/cli/commands.h"
#include "tools/tollgate/cli/outline.h"
#include "tools/tollgate/cli/terminal.h"

enum { BODY_BYTES = 65536 };

/* How an option's values become JSON. */
enum form { FORM_TEXT, FORM_TEXT_OR_NULL, FORM_TIME, FORM_PLAIN, FORM_LIST, FORM_PAIRS, FORM_MODEL_BUDGETS };

static const struct member {
	const char *option, *part, *name; /* part: the path of its object, with dots; NULL: the body itself */
	enum form form;
} members[] = {
	{"name", NULL, "name", FORM_TEXT},
	{"display-name", NULL, "display_name", FORM_TEXT_OR_NULL},
	{"role", NULL, "role", FORM_TEXT},
	{"teams", NULL, "teams", FORM_LIST},
	{"workspaces", NULL, "workspaces", FORM_LIST},
	{"workspace", NULL, "workspace", FORM_TEXT},
	{"team", NULL, "team", FORM_TEXT_OR_NULL},
	{"user", NULL, "user", FORM_TEXT_OR_NULL},
	{"environment", NULL, "environment", FORM_TEXT},
	{"expires", NULL, "expires_at", FORM_TIME},
	{"until", NULL, "until", FORM_TIME},
	{"disabled", NULL, "disabled", FORM_PLAIN},
	{"overlap", NULL, "overlap_seconds", FORM_PLAIN},
	{"model", NULL, "models", FORM_LIST},
	{"endpoint", NULL, "endpoints", FORM_LIST},
	{"scope", NULL, "scopes", FORM_LIST},
	{"allow-ip", NULL, "allow_ips", FORM_LIST},
	{"tag", NULL, "tags", FORM_PAIRS},
	{"rpm", "limits", "rpm", FORM_PLAIN},
	{"rph", "limits", "rph", FORM_PLAIN},
	{"rpd", "limits", "rpd", FORM_PLAIN},
	{"tpm", "limits", "tpm", FORM_PLAIN},
	{"tpm-counts-cached", "limits", "tpm_counts_cached", FORM_PLAIN},
	{"concurrency", "limits", "concurrency", FORM_PLAIN},
	{"unlimited-rate", "limits", "unlimited", FORM_LIST},
	{"max-wait-ms", "routing", "max_wait_ms", FORM_PLAIN},
	{"allowed-provider", "routing", "allowed_providers", FORM_LIST},
	{"pii-detection", "guardrails", "pii_detection_enabled", FORM_PLAIN},
	{"pii-action", "guardrails", "pii_action", FORM_TEXT_OR_NULL},
	{"queue-weight", NULL, "queue_weight", FORM_PLAIN},
	{"daily-usd", "budget", "daily_usd", FORM_PLAIN},
	{"weekly-usd", "budget", "weekly_usd", FORM_PLAIN},
	{"monthly-usd", "budget", "monthly_usd", FORM_PLAIN},
	{"per-request-usd", "budget", "per_request_usd", FORM_PLAIN},
	{"unbounded-reserve-usd", "budget", "unbounded_reserve_usd", FORM_PLAIN},
	{"model-monthly-usd", "budget", "models", FORM_MODEL_BUDGETS},
	{"unlimited-budget", "budget", "unlimited", FORM_LIST},
	{"time-zone", "budget", "time_zone", FORM_TEXT_OR_NULL},
	{"user-daily-usd", "users.budget", "daily_usd", FORM_PLAIN},
	{"user-weekly-usd", "users.budget", "weekly_usd", FORM_PLAIN},
	{"user-monthly-usd", "users.budget", "monthly_usd", FORM_PLAIN},
	{"user-model-monthly-usd", "users.budget", "models", FORM_MODEL_BUDGETS},
	/* The last PEOPLE_KEY_MEMBERS are those that a team has in its `people_key`. */
	{"prompt-cache", NULL, "prompt_cache", FORM_TEXT_OR_NULL},
	{"run-budget-usd", "runs", "budget_usd", FORM_PLAIN},
	{"run-max-calls", "runs", "max_calls", FORM_PLAIN},
	{"run-max-minutes", "runs", "max_minutes", FORM_PLAIN},
	{"run-required", "runs", "required", FORM_PLAIN},
};
enum { MEMBERS = countof(members), PEOPLE_KEY_MEMBERS = 5 };

/* Numbers, true, false and null are sent as they are, anything else as a string, so that the gateway validates it. */
static bool is_plain(const char *text)
{
	size_t digits = strspn(text, "0123456789");

	if (text[digits] == '.' && digits)
		digits += 1 + strspn(text + digits + 1, "0123456789");
	return (*text && !text[digits] && text[digits - 1] != '.' && (*text != '0' || !text[1] || text[1] == '.')) ||
	       strcmp(text, "true") == 0 || strcmp(text, "false") == 0 || strcmp(text, "null") == 0;
}

/* Reads a duration from now, or a day or a month, which counts whole. */
static bool read_end(const char *text, uint64_t *end_ns)
{
	struct period period;
	long from_now_s;

	if (period_read(slice_of_string(text), &period))
		*end_ns = period.end_ns;
	else if (client_read_duration(text, &from_now_s) > 0)
		*end_ns = (clock_wall_ns() / NS_PER_S + (uint64_t)from_now_s) * NS_PER_S;
	else
		return false;
	return true;
}

static void add_value(struct text *json, enum form form, const char *text)
{
	const char *equals = strchr(text, '=');
	bool may_be_null = form == FORM_TEXT_OR_NULL || form == FORM_TIME;
	uint64_t end_ns;

	if (form == FORM_PAIRS) {
		text_json(json, slice_of(text, equals ? (size_t)(equals - text) : strlen(text)));
		text_char(json, ':');
		text_json(json, slice_of_string(equals ? equals + 1 : ""));
	} else if ((form == FORM_PLAIN && is_plain(text)) || (may_be_null && strcmp(text, "null") == 0)) {
		text_string(json, text);
	} else if (form == FORM_TIME && read_end(text, &end_ns)) {
		text_char(json, '"');
		text_rfc3339(json, end_ns);
		text_char(json, '"');
	} else {
		text_json(json, slice_of_string(text));
	}
}

/* `text` is GLOB=USD. */
static struct slice match_of(const char *text)
{
	const char *equals = strrchr(text, '=');

	return slice_of(text, equals ? (size_t)(equals - text) : strlen(text));
}

static bool names_match(const struct arguments *arguments, const char *option, struct slice match)
{
	for (unsigned i = 0; i < arguments->count; i++)
		if (strcmp(arguments->given[i].option->name, option) == 0 &&
			slice_equal(match_of(arguments->given[i].value), match))
			return true;
	return false;
}

/* The entry keeps its other windows, and goes when it has no amount left. `entry` begins the stored list. */
static void add_model_budget(struct text *json, const char *text, const struct client *stored, json_ref entry)
{
	static const char *const windows[] = {"daily_usd", "weekly_usd"};
	const struct slice match = match_of(text);
	const size_t begin = json->size;
	bool goes = strcmp(text + match.size, "=null") == 0;

	while (entry != JSON_NONE && !slice_equal(client_text(stored, entry, "match"), match))
		entry = json_next(stored->parser, entry);
	json_put_object(json, NULL);
	json_put_text(json, "match", match);
	if (text[match.size])
		add_value(json_put(json, "monthly_usd"), FORM_PLAIN, text + match.size + 1);
	for (size_t i = 0; entry != JSON_NONE && i < countof(windows); i++) {
		if (client_find(stored, entry, windows[i]) == JSON_NONE)
			continue;
		text_add(json_put(json, windows[i]), client_text(stored, entry, windows[i]));
		goes = false;
	}
	text_char(json, '}');
	if (goes)
		json->size = begin;
}

/* A PATCH replaces a list, so the stored entries that the options do not name are sent back. `null` drops them all. */
static void add_model_budgets(
	const struct arguments *arguments, const struct member *member, const struct client *stored, struct text *json)
{
	char path[64];
	json_ref first = JSON_NONE;

	snprintf(path, sizeof(path), "%s.%s", member->part, member->name);
	if (stored && !names_match(arguments, member->option, SLICE("null")))
		first = client_first(stored, 0, path);
	json_put_array(json, member->name);
	for (json_ref at = first; at != JSON_NONE; at = json_next(stored->parser, at))
		if (!names_match(arguments, member->option, client_text(stored, at, "match")))
			text_add(json_put(json, NULL), json_raw(stored->parser, at));
	for (unsigned i = 0; i < arguments->count; i++)
		if (strcmp(arguments->given[i].option->name, member->option) == 0 &&
			strcmp(arguments->given[i].value, "null") != 0)
			add_model_budget(json, arguments->given[i].value, stored, first);
	text_char(json, ']');
}

/* Writes all values of one member. For a form that takes a single value, the last one counts. */
static void add_member(const struct arguments *arguments, unsigned member, struct text *json)
{
	enum form form = members[member].form;
	bool many = form == FORM_LIST || form == FORM_PAIRS;
	const char *last = "";

	json_put(json, members[member].name);
	if (many)
		text_char(json, form == FORM_PAIRS ? '{' : '[');
	for (unsigned i = 0; i < arguments->count; i++) {
		if (strcmp(arguments->given[i].option->name, members[member].option) != 0)
			continue;
		last = arguments->given[i].value;
		if (many)
			add_value(json_put(json, NULL), form, last);
	}
	if (many)
		text_char(json, form == FORM_PAIRS ? '}' : ']');
	else
		add_value(json, form, last);
}

static void open_part(const char *part, struct text *json)
{
	for (struct slice rest = slice_of_string(part); rest.size;)
		text_char(json_put_key(json, slice_cut(&rest, '.')), '{');
}

static void close_part(const char *part, struct text *json)
{
	for (struct slice rest = slice_of_string(part); rest.size; slice_cut(&rest, '.'))
		text_char(json, '}');
}

/* Members of a part are adjacent in the table. */
static void add_members(
	const struct arguments *arguments, const struct client *stored, unsigned first, unsigned end, struct text *json)
{
	const char *part = NULL;

	for (unsigned m = first; m < end; m++) {
		if (!argument(arguments, members[m].option))
			continue;
		if (!slice_equal(slice_of_string(members[m].part), slice_of_string(part))) {
			close_part(part, json);
			part = members[m].part;
			open_part(part, json);
		}
		if (members[m].form == FORM_MODEL_BUDGETS)
			add_model_budgets(arguments, &members[m], stored, json);
		else
			add_member(arguments, m, json);
	}
	close_part(part, json);
}

static bool is_any_given(const struct arguments *arguments, unsigned first)
{
	for (unsigned m = first; m < MEMBERS; m++)
		if (argument(arguments, members[m].option))
			return true;
	return false;
}

/* `stored` has the object as it is now, or is NULL. */
static bool print_body(
	const struct arguments *arguments, const struct client *stored, const char *id, struct text *json)
{
	unsigned own_count = arguments->command == &command_teams ? MEMBERS - PEOPLE_KEY_MEMBERS : MEMBERS;

	text_char(json, '{');
	if (id)
		json_put_string(json, "id", id);
	add_members(arguments, stored, 0, own_count, json);
	if (is_any_given(arguments, own_count)) {
		json_put_object(json, "people_key");
		add_members(arguments, stored, own_count, MEMBERS, json);
		text_char(json, '}');
	}
	text_char(json, '}');
	text_char(json, '\0');
	if (json->full)
		fputs("tollgate: the options are too long\n", stderr);
	return !json->full;
}

static bool has_model_budgets(const struct arguments *arguments)
{
	for (unsigned m = 0; m < MEMBERS; m++)
		if (members[m].form == FORM_MODEL_BUDGETS && argument(arguments, members[m].option))
			return true;
	return false;
}

/* A person can get settings before the gateway knows them, so 404 is left to the PATCH. */
static bool read_stored(struct client *client, const char *path)
{
	const bool quiet = client->quiet;
	bool good;

	client->quiet = true;
	good = client_get(client, path) || client->answer.status == 404;
	client->quiet = quiet;
	if (!good)
		client_print_error(client);
	return good;
}

bool tenant_ask(
	struct client *client, const struct arguments *arguments, const char *method, const char *path, const char *id)
{
	const bool merges = strcmp(method, "PATCH") == 0 && has_model_budgets(arguments);
	LOCAL_TEXT(json, BODY_BYTES);

	if (merges && !read_stored(client, path))
		return false;
	return print_body(arguments, merges && client->answer.status == 200 ? client : NULL, id, &json) &&
	       client_ask(client, method, path, words_contain("POST PATCH", method) ? json.data : NULL);
}

/* A second client keeps the earlier state. Where that cannot be read, the PATCH says why, or the whole is shown. */
bool tenant_update(struct client *client, const struct arguments *arguments, const char *path)
{
	struct client before;
	bool opened = !client->json && client_open(&before, arguments), compares, good;

	before.quiet = true;
	compares = opened && client_get(&before, path);
	good = tenant_ask(client, arguments, "PATCH", path, NULL);
	if (good && !compares)
		client_show(client, 0);
	else if (good && !outline_print_changes(before.parser, client->parser, stdout))
		puts("Nothing has changed.");
	if (opened)
		client_close(&before);
	return good;
}

bool tenant_options_given(const struct arguments *arguments)
{
	return is_any_given(arguments, 0);
}
