/* What a question of the admin API says, read and checked, before anything is changed: for the tenancy's files alone.
 */
#ifndef ROUTE_CONTROL_TENANCY_DRAFT_H
#define ROUTE_CONTROL_TENANCY_DRAFT_H

#include "route/control/tenancy/internal.h"

/* What a body says, while it is being read. */
struct draft {
	struct tenancy *tenancy;
	struct tenancy_ask *ask;
	const struct tenant_shape *shape;
	struct config_memory memory;
	struct config_report report;
	struct json_config document;
	char secret[TENANT_SECRET_BYTES_MAX];
	size_t secret_bytes; /* 0: none was made */
	const void *item;    /* as it will be, for the answer; NULL: draft_commit() chooses */
	const struct tenant *stored;
	bool ends_previous_secret; /* the patch of a key says so */
	bool in_stages;            /* A commit is only a stage: see struct tenancy_stages. */
	bool waits;                /* for its patterns: it seems refused, and is worked off anew later */
};

void draft_open(struct draft *draft, struct tenancy *tenancy, struct tenancy_ask *ask);
void draft_close(struct draft *draft); /* wipes it */

/* Refuses the question. Always false. */
#define draft_refuse(draft, ...) tenancy_refuse((draft)->ask, __VA_ARGS__)
bool draft_refuse_memory(struct draft *draft);
bool draft_refuse_tree(struct draft *draft); /* a tree could not be built: for a reported error, or else for memory */

/* True when nothing was complained of; else the first complaint is the answer. */
bool draft_is_sound(struct draft *draft);

/* The body as a tree, with what may be spelt in two ways spelt in one. NULL: refused. */
struct config_node *draft_read_body(struct draft *draft);

/* As json_config_merge(), for the settings of a tenant or an endpoint. */
void draft_merge(struct config_node *tree, const struct config_node *patch);

/* A member is what the path says; a body that says otherwise is refused. False: refused. */
bool draft_set_text(struct draft *draft, struct config_node *body, const char *name, struct slice text);

/* What the tree says, by itself. NULL: refused. */
struct tenant *draft_read_tenant(struct draft *draft, const struct config_node *tree);

/* The project's tree with the endpoint that the question names put in, as its body says, or taken out. False: refused.
 */
bool draft_put_endpoint(struct draft *draft, struct config_node *project);
bool draft_remove_endpoint(struct draft *draft, struct config_node *project);

/* What no single field shows; `before` is what it changes, or NULL. False: refused. */
bool draft_check(struct draft *draft, const struct tenant *tenant, const void *before);
bool draft_check_connection(struct draft *draft, const struct connection_settings *connection); /* its secrets, too */
bool draft_check_unchanged(struct draft *draft, const struct tenant *tenant, const void *before);

/* draft_bounds.c: whether the actor may touch `item` at all, with this patch, and to this end. False: refused. */
bool draft_may_change(struct draft *draft, const void *item);
bool draft_may_patch(struct draft *draft, const void *item, const struct config_node *patch);
/* Only an owner changes what runs on developers' machines. Either team may be NULL. */
bool draft_may_set_agents(struct draft *draft, const struct team_settings *after, const struct team_settings *before);
/* Each of the two is a key or a team, as the draft is, or NULL. */
bool draft_may_set_storing(struct draft *draft, const void *after, const void *before);
bool draft_check_bounds(struct draft *draft, const struct tenant *tenant, const void *before);
/* Checks the bounds of a new token, and notes which teams or workspaces they mean. False: refused. */
bool draft_bind_token(struct draft *draft, struct tenant *token, const struct config_node *tree);

/* draft_keys.c. `before` is NULL for a new key, and `given` is the body's secret_sha256. False: refused. */
bool draft_check_owner(struct draft *draft, const struct key_settings *key, const struct key_settings *before);
bool draft_may_rotate(struct draft *draft, const struct key_settings *key);
bool draft_take_secret_hash(struct draft *draft, struct tenant *key, const struct config_node *given);

/* draft_shares.c: whether the actor may store `after` in place of `before`, which may be NULL. False: refused. */
bool draft_may_replace(struct draft *draft, const struct tenant *after, const struct tenant *before);
bool draft_check_shares(struct draft *draft, const struct tenant *after, const struct tenant *before);
bool draft_may_wait(struct draft *draft); /* for its patterns */

/* draft_upstreams.c. The second gives `after` the values of headers that it keeps, and seals all. False: refused. */
bool draft_check_upstreams(
	struct draft *draft, const struct project_settings *project, const struct project_settings *before);
bool draft_seal_project(struct draft *draft, struct tenant *after, const struct project_settings *before);
/* Gives each server or route of `patch` the `headers` and `identity` that it leaves out. False: refused. */
bool draft_keep_secret_members(struct draft *draft, const struct config_node *stored, struct config_node *patch);

/* Whether its patterns are compiled, or in use already. False: refused, or it waits. */
bool draft_check_patterns(struct draft *draft, struct tenant *tenant);
bool draft_check_section_patterns(struct draft *draft, struct stored_section *section);

/* Checks the webhooks that a workspace changes, and marks them as guarded in its meta. False: refused. */
bool draft_guard_webhooks(struct draft *draft, struct tenant *after, const void *before);

/*
 * Replaces `before` (NULL: new), shown as `item_before`, by `after` (NULL: deleted), which it owns. Without a verb, the
 * audit log gets no record. False: refused.
 */
bool draft_commit(struct draft *draft, const char *verb, unsigned status, struct tenant *before,
	const void *item_before, struct tenant *after);
/* Stores that a key of the configuration file is disabled or revoked, as `after` says. False: refused. */
bool draft_commit_override(
	struct draft *draft, const char *verb, const struct key_settings *before, struct key_settings *after);
/* Begins the change if it has all its records and its response can be printed. Otherwise drops it. */
bool draft_begin(struct draft *draft, bool has_records, unsigned status, tenancy_print *print, const void *context);
bool draft_print_answer(struct draft *draft, unsigned status); /* shows draft->item. False: refused. */

/*
 * draft_people.c. An update names the person in `id` and the place in `query`. A removal has a row's id, and deletes
 * the row only if its team or workspace is gone. Without an id, it deletes one lapsed row of a limited admin's, or
 * gets 404. True: it is on its way.
 */
bool draft_change_person(struct draft *draft);
/* Fills in the person's id, user, workspace and team from the request. False: refused. */
bool draft_identify_person(struct draft *draft, struct person_settings *person);

/* draft_links.c. The first four make stages, and return false if refused. */
bool draft_note_leaving(struct draft *draft, const char *id); /* If it is an address, another subject may take it. */
bool draft_claim(struct draft *draft, const struct person_claim *claim);
bool draft_learn_token(struct draft *draft, const struct person *person, const struct person_shown *shown);
bool draft_release_address(struct draft *draft, const char *address); /* from the person under whom it counts */
bool draft_regroup(struct draft *draft); /* TENANCY_LINK or TENANCY_PART. True: it is on its way. */
bool draft_relink(struct draft *draft);  /* follow_owner.c. Likewise. */
/* scim/links.c, as stages: links what SCIM shows of `user`, who may get further names. `before` may be NULL. */
bool draft_link_scim_user(
	struct draft *draft, const struct scim_user_settings *before, struct scim_user_settings *user);

bool draft_offboard(struct draft *draft); /* offboard.c. True: it is on its way. */
/*
 * offboard.c, as stages: offboards the people with a name of `user` whom `next` blocks, and enables the keys in the
 * user's `disabled_keys` whose owners it does not. It sets that list anew, in the draft's memory, and adds
 * each known spelling of those people's ids to `offboarded`. False: refused.
 */
bool draft_offboard_scim_user(
	struct draft *draft, const struct scim_index *next, struct scim_user_settings *user, struct trie *offboarded);
bool draft_scim(struct draft *draft);         /* scim/users.c. True: it is on its way. */
bool draft_follow_owner(struct draft *draft); /* follow_owner.c. Likewise. */
/* follow_owner.c. NULL: it calls as no key, or its claims cannot be read. */
const struct key_settings *draft_key_acts_as(struct draft *draft, const struct personal_key_settings *key);
bool draft_set_key_disabled(struct draft *draft, const struct key_settings *key, bool disabled); /* update.c */
/* update.c: revokes or deletes an item of the ask's kind. `stored` is NULL for a declared one. */
bool draft_remove(struct draft *draft, const void *item, struct tenant *stored);

/* A patch of a section, whole. True: it is on its way. */
bool draft_change_section(struct draft *draft);

bool draft_may_take_workspace_id(struct draft *d, const char *id); /* these two: workspace_reuse.c */
bool draft_may_delete_workspace(struct draft *d, const char *id);

/* draft_references.c */
bool draft_is_forced(const struct draft *draft);
bool draft_is_used(struct draft *draft, const char *id); /* a team or a workspace. True: refused, with its users. */
/* Whether the change names a model or a provider anew. If not, those that are gone must not stand in its way. */
bool draft_adds_reference(const struct tenant *after, const void *before);

/* Has the following stages change tenants of this kind. */
static inline void draft_turn_to(struct draft *draft, enum tenant_kind kind)
{
	draft->ask->kind = kind;
	draft->shape = &tenant_shapes[kind];
	draft->item = NULL;
}

/* The index after the stages so far. The next stage may free it. */
static inline const struct tenant_index *draft_index(const struct draft *draft)
{
	return (draft->tenancy->stages.config ? draft->tenancy->stages.config : draft->tenancy->config)->tenants;
}

/* Begins the change if all is good and it has a stage, or else undoes its stages. True: it is on its way. */
static inline bool draft_end_stages(struct draft *draft, bool is_good)
{
	const bool begins = is_good && draft->tenancy->stages.config;

	(begins ? tenancy_begin_stages : tenancy_undo_stages)(draft->tenancy, draft->ask);
	return begins;
}

/* NULL is a text of its own. */
static inline bool draft_same_text(const char *a, const char *b)
{
	return a == b || (a && b && strcmp(a, b) == 0);
}

static inline const struct settings *draft_settings(const struct draft *draft)
{
	return draft->tenancy->config->settings;
}

/* A tenant with a critical setting that this release lacks cannot be changed. False: refused. */
bool draft_knows_settings(struct draft *d, const struct unknown_settings *unknown);

#endif
