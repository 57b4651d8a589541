#include "tools/tollgate/cli/person_names.h"

#include "core/array.h"
#include "core/text.h"
#include "tools/tollgate/cli/terminal.h"

#include <stdlib.h>
#include <strings.h>

enum { SHOWN_IDS_MAX = 3, ID_LIST_BYTES = (SHOWN_IDS_MAX + 1) * PERSON_NAMES_ID_BYTES };

static bool add_person(struct client *client, struct listed_people *people, const struct listed_person *person)
{
	for (size_t i = 0; i < people->count; i++)
		if (strcmp(people->list[i].id, person->id) == 0 &&
			strcmp(people->list[i].workspace, person->workspace) == 0)
			return true;
	if (!ARRAY_RESERVE(people->list, people->capacity, people->count + 1))
		return client_fail(client, "out of memory");
	people->list[people->count++] = *person;
	return true;
}

static bool has_word_as_id(const struct client *client, json_ref row, const char *word)
{
	bool has = slice_equal_nocase(client_text(client, row, "id"), slice_of_string(word));

	for (json_ref at = client_first(client, row, "ids"); at != JSON_NONE; at = json_next(client->parser, at))
		has |= slice_equal_nocase(client_text(client, at, "id"), slice_of_string(word));
	return has;
}

static bool add_matches(struct client *client, const struct arguments *arguments, const char *word, bool by_name_too,
	struct listed_people *people)
{
	const struct client_filter filters[] = {{"search", word}, {"workspace", argument(arguments, "workspace")},
		{"team", argument(arguments, "team")}, {0}};
	char cursor[CLIENT_CURSOR_BYTES] = "";

	do {
		if (!client_get_page(client, "/admin/people?limit=1000", filters, cursor))
			return false;
		for (json_ref row = client_first_row(client); row != JSON_NONE; row = json_next(client->parser, row)) {
			struct listed_person person;

			client_copy(client, row, "id", person.id, sizeof(person.id));
			client_copy(client, row, "name", person.name, sizeof(person.name));
			client_copy(client, row, "workspace", person.workspace, sizeof(person.workspace));
			client_copy(client, row, "team", person.team, sizeof(person.team));
			person.has_word_as_id = has_word_as_id(client, row, word);
			if ((person.has_word_as_id || (by_name_too && strcasecmp(person.name, word) == 0)) &&
				!add_person(client, people, &person))
				return false;
		}
	} while (*cursor);
	return true;
}

bool people_called(
	struct client *client, const struct arguments *arguments, const char *word, struct listed_people *people)
{
	bool good = add_matches(client, arguments, word, true, people);

	people->match_count = people->count;
	for (size_t i = 0; good && i < people->match_count; i++) {
		const struct listed_person match = people->list[i]; /* the list may move */

		if (*match.name && strcasecmp(match.name, word) != 0)
			good = add_matches(client, arguments, match.name, false, people);
	}
	return good;
}

static bool has_id(const struct listed_people *people, const char *id)
{
	for (size_t i = 0; i < people->count; i++)
		if (strcmp(people->list[i].id, id) == 0)
			return true;
	return false;
}

/* `person` is not listed yet. */
static bool add_match(struct client *client, struct listed_people *people, const struct listed_person *person)
{
	if (!add_person(client, people, person))
		return false;
	people->list[people->count - 1] = people->list[people->match_count];
	people->list[people->match_count++] = *person;
	return true;
}

bool people_in_audit_log(
	struct client *client, const struct arguments *arguments, const char *word, struct listed_people *people)
{
	const struct client_filter filters[] = {{"workspace", argument(arguments, "workspace")}, {0}};
	char cursor[CLIENT_CURSOR_BYTES] = "";

	do {
		if (!client_get_page(client, "/admin/audit?limit=1000", filters, cursor))
			return false;
		for (json_ref row = client_first_row(client); row != JSON_NONE; row = json_next(client->parser, row)) {
			struct listed_person person = {.workspace = "default"};

			client_copy(client, row, "actor.id", person.id, sizeof(person.id));
			client_copy(client, row, "actor.name", person.name, sizeof(person.name));
			client_copy(client, row, "after.team", person.team, sizeof(person.team));
			if (client_find(client, row, "workspace") != JSON_NONE)
				client_copy(client, row, "workspace", person.workspace, sizeof(person.workspace));
			person.has_word_as_id = strcasecmp(person.id, word) == 0;
			if (client_has_text(client, row, "actor.kind", "person") && !has_id(people, person.id) &&
				(person.has_word_as_id || strcasecmp(person.name, word) == 0) &&
				!add_match(client, people, &person))
				return false;
		}
	} while (*cursor);
	return true;
}

/* Appends the first few ids but `except`. One id may be listed in several workspaces. */
static void print_ids(const struct listed_people *people, const char *except, struct text *list)
{
	unsigned shown = 0;

	for (size_t i = 0; i < people->count && shown <= SHOWN_IDS_MAX; i++) {
		const char *id = people->list[i].id;
		size_t first = 0;

		while (strcmp(people->list[first].id, id) != 0)
			first++;
		if (first < i || strcmp(id, except) == 0)
			continue;
		text_format(list, "%s%s", shown ? ", " : "", shown < SHOWN_IDS_MAX ? id : "...");
		shown++;
	}
}

/* NULL: the word is nobody's id, and the name of several. */
static const char *choose_id(const struct listed_people *people, const char *word)
{
	const char *named = NULL;
	bool is_shared = false;

	for (size_t i = 0; i < people->match_count; i++) {
		const struct listed_person *person = &people->list[i];

		if (strcmp(person->id, word) == 0 || (person->has_word_as_id && strchr(word, '@')))
			return person->id;
		if (strcasecmp(person->name, word) != 0)
			continue;
		is_shared |= named && strcmp(named, person->id) != 0;
		named = person->id;
	}
	if (is_shared)
		return NULL;
	return named ? named : word;
}

static bool is_further_id(const struct listed_people *people, const char *id)
{
	for (size_t i = 0; i < people->match_count; i++)
		if (people->list[i].has_word_as_id && strcmp(people->list[i].id, id) == 0)
			return true;
	return false;
}

/* An id must work even if the list fails. The command's own request reports a failure. */
bool person_id_of(struct client *client, const struct arguments *arguments, const char *word,
	char id[static PERSON_NAMES_ID_BYTES])
{
	struct listed_people people = {0};
	LOCAL_TEXT(others, ID_LIST_BYTES);
	const char *chosen;
	bool is_shared;

	client->quiet = true;
	chosen = *word && people_called(client, arguments, word, &people) ? choose_id(&people, word) : word;
	client->quiet = false;
	is_shared = !chosen;
	print_ids(&people, chosen ? chosen : "", &others);
	/* The gateway resolves any id, and an address that has changed hands selects receipts only if it is named. */
	snprintf(id, PERSON_NAMES_ID_BYTES, "%s", !chosen ? "" : is_further_id(&people, chosen) ? word : chosen);
	free(people.list);
	if (is_shared)
		return client_fail(client, "several people are called \"%s\" (give one of their ids: %.*s)", word,
			(int)others.size, others.data);
	if (others.size)
		terminal_format_line(stderr,
			"tollgate: warning: this command covers only the id \"%s\". The same person may also have: %.*s",
			id, (int)others.size, others.data);
	return true;
}

bool person_path(struct client *client, const char *id, const char *rest, const char *workspace, const char *team,
	char path[static CLIENT_PATH_BYTES])
{
	bool fits;

	snprintf(path, CLIENT_PATH_BYTES, "/admin/people/");
	fits = client_add_encoded(path, id);
	snprintf(path + strlen(path), CLIENT_PATH_BYTES - strlen(path), "%s", rest);
	return (fits && (!workspace || client_add_query(path, "workspace", workspace)) &&
		       (!team || client_add_query(path, "team", team))) ||
	       client_fail(client, "the options are too long");
}
