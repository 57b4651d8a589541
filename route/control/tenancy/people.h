/*
 * What applies to an end user: their own settings, their team's default or their workspace's. The settings are part of
 * the index of tenants, so any thread may look them up, without a lock or an allocation.
 *
 * Every function here takes any id of a person. Settings that were stored under several of their ids are merged.
 */
#ifndef ROUTE_CONTROL_TENANCY_PEOPLE_H
#define ROUTE_CONTROL_TENANCY_PEOPLE_H

#include "core/trie.h"
#include "route/control/tenancy/person_ids.h"
#include "route/control/tenancy/scim/index.h"
#include "route/types/person.h"

struct people {                       /* zeroed: nobody has settings */
	struct trie by_place;         /* what is in force, under the id that counts */
	struct trie rows;             /* what is stored, by id and place; the index owns the values */
	struct people_filter *filter; /* spares most calls a walk through the trie */
	struct person_ids ids;
	struct scim_index scim;
};

/* Whom some settings are for. An empty `team` stands for the whole workspace. */
struct person_place {
	struct slice workspace, user, team;
};

enum { PERSON_PLACE_BYTES = 64 + 1 + 128 + 1 + 64 };

static inline struct person_place person_place_of(const struct person_settings *person)
{
	return (struct person_place){
		slice_of_string(person->workspace), slice_of_string(person->user), slice_of_string(person->team)};
}

/* Joins a place's workspace, user and team into one key. NULL data: the place is too long to have settings. */
struct slice person_place_print(struct person_place place, char memory[static PERSON_PLACE_BYTES]);

extern const char *const person_source_names[SOURCE_NONE + 1]; /* NULL for SOURCE_NONE */

/*
 * Returns the budget and limits that apply to `user`, field by field: their own, else the team's, else the workspace's.
 * `team` is NULL for a key without one. It may also be NULL if it has no `users`, and `team_id` then names it.
 */
struct person_terms people_terms(const struct people *people, const struct workspace_settings *workspace,
	const char *team_id, const struct team_settings *team, struct slice user, uint64_t wall_ns);

/* Returns the budget and limits that apply when `user` calls with this key, which is from the same index. */
static inline struct person_terms people_terms_with_key(const struct people *people,
	const struct workspace_settings *workspace, const struct key_settings *key, struct slice user, uint64_t wall_ns)
{
	return people_terms(people, workspace, key->team, key->team_rules, user, wall_ns);
}

/*
 * Fills in terms->budget.models: an entry for each `match`, in which each window has the first source's amount.
 * `memory` has room for terms->model_entry_count entries.
 */
void people_list_models(struct person_terms *terms, struct model_budget_settings *memory);
enum person_source people_model_source(const struct person_terms *terms, const char *match, enum budget_window window);

/* A header need not be UTF-8, but the admin API knows an id only as JSON lists it. `listed` is empty at first. */
struct text;
struct slice person_id_as_listed(struct slice user, struct text *listed);

/* Whether `user` is disabled in the key's workspace or in its team, by an admin or by SCIM. */
bool people_disable(const struct people *people, const struct key_settings *key, struct slice user);

/* Returns the user's settings, in any workspace, that take this admin role away in the whole gateway, or NULL. */
const struct person_settings *people_end_role(
	const struct people *people, struct slice user, enum admin_role role, enum admin_span span);

/* Whether the user's settings in a team or a workspace take away a role that is limited to that place. */
bool people_end_role_at(const struct people *people, struct person_place place, enum admin_role role);

/* Returns the person's settings at `place`, even if their `until` has passed, or NULL. */
const struct person_settings *people_find(const struct people *people, struct person_place place);
/*
 * Returns the settings that follow `place` in the byte order of workspace, user and team, or NULL. `place` need not
 * have settings, and may be zeroed.
 */
const struct person_settings *people_after(const struct people *people, struct person_place place);

/* Walks the stored settings under all ids of a person. It starts with the first three members set. */
struct person_row_walk {
	const struct people *people;
	const struct person_id_list *ids;
	const struct person_place *place; /* whose user does not count; NULL: in all places */
	unsigned at;
	const struct trie_entry *last;
};

const struct person_settings *people_next_row(struct person_row_walk *walk);         /* NULL at the end */
bool people_has_row(const struct people *people, const struct person_settings *row); /* unless its place is gone */

void people_print_ids(const struct person_id_list *ids, struct text *json); /* the member `ids` */

/* The tenant index keeps its table of people's settings with these. False: out of memory. */
bool people_put(struct people *people, const struct person_settings *person);
bool people_remove(struct people *people, const struct person_settings *person);
bool people_link(struct people *people, const struct person_link *link, bool in);
struct people people_share(const struct people *people);
void people_fini(struct people *people);

#endif
