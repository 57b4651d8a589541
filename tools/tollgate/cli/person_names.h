/*
 * People know each other by name, and the gateway knows them by id. It lists each person once in a workspace, with all
 * ids that it has linked. Somebody else's id may still be their name, if nothing has shown that the two are one.
 */
#ifndef TOOLS_TOLLGATE_CLI_PERSON_NAMES_H
#define TOOLS_TOLLGATE_CLI_PERSON_NAMES_H

#include "tools/tollgate/cli/client.h"

enum {
	PERSON_NAMES_ID_BYTES = 3 * 128 + 1 /* a listed id has three bytes for each that is no UTF-8 */,
	PERSON_NAMES_PLACE_BYTES = 65
};

/* A row of GET /admin/people. The name and the team may be empty. */
struct listed_person {
	char id[PERSON_NAMES_ID_BYTES], name[PERSON_NAMES_ID_BYTES];
	char workspace[PERSON_NAMES_PLACE_BYTES], team[PERSON_NAMES_PLACE_BYTES];
	bool has_word_as_id;
};

/* It is zeroed at first, and its owner frees `list`. */
struct listed_people {
	struct listed_person *list;
	size_t count, capacity;
	size_t match_count; /* The first so many have the word as their id or name. The others' ids are names of those.
			     */
};

/* Looks for `word` in the command's --workspace and --team, ignoring case. Returns as client_get(). */
bool people_called(
	struct client *client, const struct arguments *arguments, const char *word, struct listed_people *people);

/* Adds the admins whom the audit log knows by this id or name, for somebody who has never called a model. */
bool people_in_audit_log(
	struct client *client, const struct arguments *arguments, const char *word, struct listed_people *people);

/*
 * Finds the id of the person named `word`, and warns of namesakes. It uses `word` itself if that is nobody's id or
 * name. Returns false after a line on stderr, also when several people have the name.
 */
bool person_id_of(struct client *client, const struct arguments *arguments, const char *word,
	char id[static PERSON_NAMES_ID_BYTES]);

/* Writes /admin/people/ID, then `rest`, then the query. `workspace` and `team` may be NULL. False after a line on
 * stderr. */
bool person_path(struct client *client, const char *id, const char *rest, const char *workspace, const char *team,
	char path[static CLIENT_PATH_BYTES]);

#endif
