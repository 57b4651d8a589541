#include "tools/tollgate/commands/person_budget.h"

#include "core/text.h"
#include "route/types/person.h"
#include "tools/tollgate/cli/terminal.h"

enum { LINE_BYTES = 1024 };

#define UNLIMITED "unlimited" /* in place of an amount */

static const struct {
	const char *option, *member, *unit;
} amount_names[SHOWN_AMOUNTS] = {
	{"daily-usd", "daily_usd", "a day"},
	{"weekly-usd", "weekly_usd", "a week"},
	{"monthly-usd", "monthly_usd", "a month"},
	{"per-request-usd", "per_request_usd", "a request"},
};

enum { PHASES = PERSON_STEPS_MAX + 2 };

/* By enum person_source, and then in the order in which they apply. The last source is always empty. */
struct budget_chain {
	struct shown_budget of[SOURCE_NONE + 1][PHASES];
	const char *team;
};

bool person_budget_changes(const struct arguments *arguments)
{
	for (unsigned i = 0; i < SHOWN_AMOUNTS; i++)
		if (argument(arguments, amount_names[i].option))
			return true;
	return argument(arguments, "until") || argument(arguments, "unlimited-budget") ||
	       argument(arguments, "unbounded-reserve-usd");
}

static void read_phase(const struct client *client, json_ref phase, const char *member, struct shown_budget *shown)
{
	json_ref budget = client_find(client, phase, member);
	auto amounts = shown->amounts;

	client_copy(client, phase, "until", shown->until, sizeof(shown->until));
	for (unsigned i = 0; i < SHOWN_AMOUNTS; i++)
		client_copy(client, budget, amount_names[i].member, amounts[i], SHOWN_AMOUNT_BYTES);
	for (json_ref at = client_first(client, budget, "unlimited"); at != JSON_NONE;
		at = json_next(client->parser, at))
		for (unsigned i = 0; i < SHOWN_AMOUNTS; i++)
			if (slice_equal(json_string(client->parser, at), slice_of_string(amount_names[i].member)))
				memcpy(amounts[i], UNLIMITED, sizeof(UNLIMITED));
}

/* GETs a person's own budget, or else the default of a team or workspace. What does not exist has none. */
static bool person_budget_get(struct client *client, const char *path, const char *member, struct shown_budget *budget)
{
	unsigned count = 1;

	if (!client_get(client, path))
		return client->answer.status == 404;
	read_phase(client, 0, member, budget);
	for (json_ref at = client_first(client, 0, "steps"); at != JSON_NONE && count < PHASES - 1;
		at = json_next(client->parser, at))
		read_phase(client, at, "budget", &budget[count++]);
	read_phase(client, client_find(client, 0, "afterwards"), "budget", &budget[count]);
	return true;
}

/* Reads their own budget and the default for a team, or with NULL for the workspace. */
static bool get_place(
	struct client *client, const struct listed_person *person, const char *team, struct budget_chain *chain)
{
	char path[CLIENT_PATH_BYTES];

	snprintf(path, sizeof(path), "/admin/%s/%s", team ? "teams" : "workspaces", team ? team : person->workspace);
	return person_budget_get(client, path, "users.budget", chain->of[team ? SOURCE_TEAM : SOURCE_WORKSPACE]) &&
	       person_path(client, person->id, "", person->workspace, team, path) &&
	       person_budget_get(client, path, "budget", chain->of[team ? SOURCE_OWN_IN_TEAM : SOURCE_OWN]);
}

/* Times in UTC compare as texts, and "" stands for now. */
static const struct shown_budget *budget_after(const struct shown_budget *phase, const char *time)
{
	while (*phase->until && strcmp(phase->until, time) <= 0)
		phase++;
	return phase;
}

/* Whose amount holds after `time`. */
static enum person_source source_after(const struct budget_chain *chain, unsigned amount, const char *time)
{
	enum person_source source = SOURCE_OWN;

	while (source < SOURCE_NONE && !budget_after(chain->of[source], time)->amounts[amount][0])
		source++;
	return source;
}

/* The amounts of one source that hold after `time`. */
static struct shown_budget part_after(const struct budget_chain *chain, enum person_source source, const char *time)
{
	struct shown_budget part = *budget_after(chain->of[source], time);

	for (unsigned i = 0; i < SHOWN_AMOUNTS; i++)
		if (source_after(chain, i, time) != source)
			*part.amounts[i] = '\0';
	return part;
}

static void print_amounts(const struct shown_budget *budget, struct text *line)
{
	size_t start = line->size;

	for (unsigned i = 0; i < SHOWN_AMOUNTS; i++)
		if (*budget->amounts[i])
			text_format(line, "%s%s USD %s", line->size > start ? ", " : "", budget->amounts[i],
				amount_names[i].unit);
}

/* Returns when the first of its parts ends, or "". */
static const char *print_budget_after(const struct budget_chain *chain, const char *time)
{
	static const char *const origins[] = {[SOURCE_OWN] = "their own",
		[SOURCE_OWN_IN_TEAM] = "their own in the team ",
		[SOURCE_TEAM] = "the default of the team ",
		[SOURCE_WORKSPACE] = "the workspace's default"};
	enum person_source last = SOURCE_NONE;
	const char *end = "";
	LOCAL_TEXT(line, LINE_BYTES);

	text_format(&line, "Their budget %s%s: ", *time ? "after " : "now", time);
	for (enum person_source source = SOURCE_OWN; source < SOURCE_NONE; source++) {
		const struct shown_budget part = part_after(chain, source, time);
		LOCAL_TEXT(amounts, LINE_BYTES);

		print_amounts(&part, &amounts);
		if (!amounts.size)
			continue;
		text_append(&line, last == SOURCE_NONE ? "" : ", ", text_slice(&amounts), " (", origins[source],
			source == SOURCE_OWN_IN_TEAM || source == SOURCE_TEAM ? chain->team : "", ")");
		last = source;
		if (*part.until && (!*end || strcmp(part.until, end) < 0))
			end = budget_after(chain->of[source], time)->until;
	}
	if (last == SOURCE_NONE)
		text_literal(&line, "none");
	if (last >= SOURCE_WORKSPACE && !*chain->team)
		text_literal(&line, ", unless their team has a default");
	terminal_print_line("", text_slice(&line), stdout);
	return end;
}

static void print_course(const struct budget_chain *chain)
{
	const char *time = "";

	do
		time = print_budget_after(chain, time);
	while (*time);
}

static void warn_with_amounts(const char *start, const struct shown_budget *budget, const char *end)
{
	LOCAL_TEXT(amounts, LINE_BYTES);

	print_amounts(budget, &amounts);
	if (amounts.size)
		terminal_format_line(
			stderr, "tollgate: warning: %s %.*s %s", start, (int)amounts.size, amounts.data, end);
}

static void warn_of_surprises(const struct arguments *arguments, const struct budget_chain *chain)
{
	enum person_source changed = argument(arguments, "team") ? SOURCE_OWN_IN_TEAM : SOURCE_OWN;
	struct shown_budget hiding = part_after(chain, SOURCE_OWN, "");

	for (unsigned i = 0; i < SHOWN_AMOUNTS; i++)
		if (changed == SOURCE_OWN || !*chain->of[changed]->amounts[i])
			*hiding.amounts[i] = '\0';
	warn_with_amounts("their own budget of", &hiding,
		"still applies, because it comes before one in a team. Change it without --team.");
}

void person_budget_tell(struct client *client, const struct arguments *arguments, const struct listed_person *person)
{
	struct budget_chain chain = {.team = person->team};

	if (!get_place(client, person, NULL, &chain) ||
		(*person->team && !get_place(client, person, person->team, &chain))) {
		terminal_format_line(stderr,
			"tollgate: warning: the change is stored, but the budget that applies cannot be read: %s",
			client->error);
		return;
	}
	if (!client->json)
		print_course(&chain);
	warn_of_surprises(arguments, &chain);
}
