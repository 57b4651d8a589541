#include "tools/tollgate/commands/offboard.h"

#include "core/text.h"
#include "core/trie.h"
#include "tools/tollgate/cli/person_names.h"
#include "tools/tollgate/cli/terminal.h"

#include <stdlib.h>

enum { LINE_BYTES = 2048 };

struct offboarding {
	struct client *client;
	struct listed_people people;
	struct trie
		left; /* the lines about what still works, which several ids may share; each has its place, from 1 */
	FILE *report;
};

/* ---- one person ---- */

static bool note_left(struct offboarding *o, const struct text *line)
{
	return trie_find(&o->left, text_slice(line)) ||
	       trie_put(&o->left, text_slice(line), (void *)(uintptr_t)(o->left.count + 1), NULL) ||
	       client_fail(o->client, "out of memory");
}

static bool note_what_is_left(struct offboarding *o)
{
	const struct client *client = o->client;
	LOCAL_TEXT(line, LINE_BYTES);

	for (json_ref at = client_first(client, 0, "still_works"); at != JSON_NONE;
		at = json_next(client->parser, at)) {
		line.size = 0;
		text_add(&line, client_text(client, at, "message"));
		if (client_has_text(client, at, "kind", "key"))
			text_append(&line, " Run: tollgate keys revoke ", client_text(client, at, "id"));
		if (client_has_text(client, at, "kind", "token"))
			text_append(&line, " Run: tollgate tokens delete ", client_text(client, at, "id"));
		if (!note_left(o, &line))
			return false;
	}
	if (client_first(client, 0, "unconfirmed") == JSON_NONE)
		return true;
	line.size = 0;
	text_append(&line, "Their calls at the nodes ", client_text(client, 0, "unconfirmed"),
		", until those hear of this change. Repeat the command when they are back.");
	return note_left(o, &line);
}

static unsigned long count_at(const struct client *client, const char *name)
{
	return strtoul(client_text(client, 0, name).data, NULL, 10);
}

static void print_places(const struct client *client, const char *team, struct text *places)
{
	const json_ref first = client_first(client, 0, "workspaces");
	const size_t count = first == JSON_NONE ? 0 : json_count(client->parser, client_find(client, 0, "workspaces"));

	if (team || count <= 1)
		text_append(places, team ? "the team " : "the workspace ",
			client_text(client, 0, team ? "team" : "workspace"));
	else
		text_format(places, "%zu workspaces", count);
}

/* Without a workspace or a team, the gateway covers all of the admin's workspaces. */
static bool offboard_one(
	struct offboarding *o, const struct listed_person *person, const char *workspace, const char *team)
{
	struct client *client = o->client;
	char path[CLIENT_PATH_BYTES];
	unsigned long personal_count;
	LOCAL_TEXT(places, LINE_BYTES);

	if (!person_path(client, person->id, "/offboard", workspace, team, path) ||
		!client_ask(client, "POST", path, "{}"))
		return false;
	personal_count = count_at(client, "revoked_personal_keys");
	print_places(client, team, &places);
	if (client->json)
		client_show(client, 0);
	else
		terminal_format_line(stdout,
			"%s is disabled in %.*s. Personal keys revoked: %lu. Accounts at MCP servers forgotten: %lu.",
			person->id, SLICE_ARGUMENTS(text_slice(&places)), personal_count,
			count_at(client, "forgotten_accounts"));
	if (count_at(client, "revoked_keys") > personal_count)
		terminal_format_line(o->report, "Virtual keys of theirs revoked: %lu.",
			count_at(client, "revoked_keys") - personal_count);
	return note_what_is_left(o);
}

/* ---- what still works ---- */

/* Whether one of the first `count` people has this id. */
static bool is_among(const struct offboarding *o, size_t count, const char *id)
{
	for (size_t i = 0; i < count; i++)
		if (strcmp(o->people.list[i].id, id) == 0)
			return true;
	return false;
}

static bool has_offboarded_word(const struct offboarding *o)
{
	for (size_t i = 0; i < o->people.match_count; i++)
		if (o->people.list[i].has_word_as_id)
			return true;
	return false;
}

/* The gateway knows only of ids, so what follows from the name that was given comes first. */
static void tell_what_is_left(const struct offboarding *o, const char *who)
{
	fputs("What still works:\n", o->report);
	if (!has_offboarded_word(o))
		terminal_format_line(o->report,
			"- A shared application that names them \"%s\", which is not their id here. Remove them there too.",
			who);
	for (size_t i = o->people.match_count; i < o->people.count; i++)
		if (!is_among(o, o->people.match_count, o->people.list[i].id))
			terminal_format_line(o->report,
				"- The id %s in the workspace %s, which is their name. If it is theirs, offboard it too.",
				o->people.list[i].id, o->people.list[i].workspace);
	for (uintptr_t place = 1; place <= o->left.count; place++)
		for (const struct trie_entry *line = trie_first(&o->left); line;
			line = trie_after(&o->left, line->name))
			if ((uintptr_t)line->value == place)
				terminal_format_line(o->report, "- %.*s", SLICE_ARGUMENTS(line->name));
}

/* ---- the command ---- */

static bool list_matches(struct offboarding *o, const struct arguments *arguments)
{
	const char *who = arguments->operand;
	size_t count = 0;

	if (!people_called(o->client, arguments, who, &o->people) ||
		!people_in_audit_log(o->client, arguments, who, &o->people))
		return false;
	if (!o->people.match_count)
		return client_fail(o->client,
			"nobody has the id or the name \"%s\" (see `tollgate people list`; `tollgate people update ID --disabled true` "
			"shuts out somebody who has never called)",
			who);
	for (size_t i = 0; i < o->people.match_count; i++) {
		const struct listed_person *person = &o->people.list[i];

		count += !is_among(o, i, person->id);
		terminal_format_line(o->report, "Found %s (name: %s, workspace: %s, team: %s)", person->id,
			*person->name ? person->name : "-", person->workspace, *person->team ? person->team : "-");
	}
	fflush(o->report);
	return count == 1 || argument(arguments, "yes") ||
	       client_fail(
		       o->client, "%zu people match, so nothing was changed (add --yes to offboard them all)", count);
}

static bool offboard_all(struct offboarding *o, const struct arguments *arguments)
{
	const char *team = argument(arguments, "team");
	bool good = true, is_of_teams;

	if (!list_matches(o, arguments) || !client_get(o->client, "/admin/me"))
		return false;
	is_of_teams = client_find(o->client, 0, "bounds.teams") != JSON_NONE;
	for (size_t i = 0; i < o->people.match_count; i++) {
		const struct listed_person *person = &o->people.list[i];

		if (team || is_of_teams)
			good &= offboard_one(
				o, person, person->workspace, !team && *person->team ? person->team : team);
		else if (!is_among(o, i, person->id))
			good &= offboard_one(o, person, argument(arguments, "workspace"), NULL);
	}
	if (o->left.count)
		tell_what_is_left(o, arguments->operand);
	return good;
}

bool offboard_run(struct client *client, const struct arguments *arguments)
{
	struct offboarding o = {.client = client, .report = client->json ? stderr : stdout};
	bool good = offboard_all(&o, arguments);

	trie_fini(&o.left);
	free(o.people.list);
	return good;
}
