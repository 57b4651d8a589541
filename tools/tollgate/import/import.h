/*
 * `tollgate import litellm`. It reads LiteLLM (source.c) and the gateway (gateway.c), plans the bodies of teams,
 * people and keys, and only then writes those that the gateway lacks (write.c). Responses and bodies are trees of the
 * file translator's items. If memory runs out during the plan, nothing is written.
 */
#ifndef TOOLS_TOLLGATE_IMPORT_IMPORT_H
#define TOOLS_TOLLGATE_IMPORT_IMPORT_H

#include "core/trie.h"
#include "tools/tollgate/cli/client.h"
#include "tools/tollgate/litellm/internal.h"

#include <pthread.h>

#define IMPORT_KEY_VARIABLE "LITELLM_MASTER_KEY"
#define IMPORT_PERSONAL_TEAM "litellm.personal" /* for people's keys that had no team */
#define IMPORT_BUILT_IN_USER "default_user_id"  /* as whom LiteLLM's master key acts */

/* The members with budgets and rate limits, in any row. */
#define IMPORT_TERMS                                                                                                   \
	"max_budget budget_duration budget_reset_at budget_limits soft_budget model_max_budget rollover_max_budget "   \
	"spend rpm_limit tpm_limit tpd_limit model_rpm_limit model_tpm_limit max_parallel_requests litellm_budget_table "

enum import_list {
	LITELLM_USERS,
	LITELLM_KEYS,
	LITELLM_DELETED_KEYS,
	LITELLM_TEAMS,
	LITELLM_ORGANIZATIONS,
	LITELLM_PROJECTS,
	LITELLM_BUDGETS,
	LITELLM_CUSTOMERS,
	LITELLM_TAGS,
	LITELLM_ACCESS_GROUPS,
	LITELLM_MODEL_GROUPS,
	LITELLM_SETTINGS,
	LITELLM_MODELS,
	LITELLM_CREDENTIALS, /* only for --models */
	LITELLM_LISTS,
};

/* The order of the report, which ends with what needs most attention. */
enum import_verdict {
	IMPORT_TAKEN,
	IMPORT_SPENT,
	IMPORT_CHANGED,
	IMPORT_LEFT_OUT,
	IMPORT_DIFFERS,
	IMPORT_DISABLED,
	IMPORT_WARNING,
	IMPORT_FAILED,
	IMPORT_VERDICTS,
};

/* The order of writing, so that no key works before its budgets exist. */
enum import_kind { IMPORT_WORKSPACE, IMPORT_TEAM, IMPORT_PERSON, IMPORT_KEY, IMPORT_KINDS };

/* Something of LiteLLM's that the report names, and that the gateway may get. */
struct import_object {
	struct import_object *next;
	enum import_kind kind; /* if it is part of the plan */
	const char *noun, *name;
	const char *id;                       /* at the gateway; a key has none until it is there */
	const struct import_object *team;     /* in which a person's settings apply; NULL: everywhere */
	const struct import_object *key_team; /* a key's; may be NULL */
	const char *hash;                     /* of a key's secret */
	struct item *body;                    /* NULL: it is left out */
	const struct item *present;           /* as the gateway has it; NULL: it is missing */
	struct item *spent;                   /* in the present windows, by the paths of their budgets; may be NULL */
	const char *blocked;                  /* why LiteLLM refuses its calls; NULL: it does not */
	const char *unequal;                  /* a restriction that the gateway has no equal of; NULL: none */
	const struct item *models;            /* what its keys may call; NULL: all */
	bool secret_replaced;                 /* the key has been rotated at the gateway */
};

struct import_note {
	const struct import_object *object; /* NULL: the whole import */
	enum import_verdict verdict;
	const char *message;
};

struct import_rows {
	struct item *list;
	struct trie by_id;
};

struct import {
	struct adapter *trees;
	struct client litellm, gateway;
	const struct http_proxy *proxy; /* to LiteLLM */
	bool dry_run, as_monthly, ids_are_emails, json;
	const char *unlisted; /* --unlisted-keys; NULL: it is not decided */
	bool has_undecided;   /* there are such keys, and no decision */
	bool incomplete;      /* the gateway has refused a change */
	pthread_mutex_t lock; /* see parallel.c */
	uint64_t now_ns;
	struct import_rows source[LITELLM_LISTS];
	struct import_rows unknown; /* a map: the name of each member that the import does not know, and where it is */
	const char *version;        /* LiteLLM's; empty: it did not say */

	struct import_rows present_teams, present_keys, present_models;
	struct item *workspace;
	const char *time_zone; /* empty: UTC */
	bool resets_off_utc;

	struct {
		struct import_object *first, *last;
		unsigned count, added, present;
	} objects[IMPORT_KINDS];
	struct trie owners;                  /* LiteLLM's users by their ids at the gateway */
	struct trie teams, members, groups;  /* objects by LiteLLM's ids; groups are organizations and projects */
	struct trie model_entries;           /* what each entry of a list of models stands for */
	struct item *wildcard_prefixes;      /* such as "openai/" */
	struct import_object *personal_team; /* NULL until somebody needs it */

	struct import_note *notes;
	size_t note_count, note_capacity;
	struct import_object *spent_tags; /* the tags whose spend is carried */
	const char *yaml;                 /* for the configuration file; may be NULL */
};

/* tree.c. Trees have no null members. */
struct item *tree_read(struct import *im, const struct json_parser *json, json_ref value, const char *members);
const char *tree_json(struct import *im, const struct item *item);
const char *tree_yaml(struct import *im, struct item *map);
bool tree_has(const struct item *map, const char *path); /* and it is neither empty nor false */
struct item *tree_map(struct import *im);
struct item *tree_list(struct import *im);
void tree_set_text(struct import *im, struct item *map, const char *path, const char *text);
void tree_set_plain(struct import *im, struct item *map, const char *path, const char *text);
void tree_add_text(struct import *im, struct item *list, const char *text); /* unless the list has it */
void import_index(struct import *im, struct trie *index, const char *name, void *value);
void *import_find(const struct trie *index, const char *name);

/* source.c. Functions that talk to a server return false or NULL after a line on stderr. */
bool source_read(struct import *im, enum import_list list);
bool source_read_window_spend(struct import *im);                  /* into the keys' budget_limits */
bool source_read_unimported(struct import *im);                    /* the version, and the lists that have no equal */
struct item *source_read_model(struct import *im, const char *id); /* with its wildcard as it was written */
struct item *source_row(const struct import *im, enum import_list list, const char *id);
bool source_setting_is_on(const struct import *im, const char *name);
uint64_t import_time_ns(const char *text); /* 0: it is no time */

/* members.c. `value` is a row in LiteLLM's response, of which source.c has `kept` these members. */
void members_check_row(struct import *im, enum import_list list, const char *list_name, const char *kept,
	json_ref value, const char *id);
void members_add_unknown(struct import *im, struct slice name, const char *place);
bool members_are_decided(struct import *im, const struct arguments *arguments); /* false after lines on stderr */

/*
 * parallel.c. Takes a step for each object of a kind, until one returns false; im->gateway then has its error.
 * `action` names the progress, and may be NULL. A step sends its requests with import_ask().
 */
typedef bool import_step(struct import *im, struct client *client, struct import_object *object);
bool import_each(struct import *im, enum import_kind kind, const char *action, import_step *step);
bool import_ask(struct import *im, struct client *client, const char *method, const char *path, const char *json);

/* gateway.c. */
bool import_read_gateway(struct import *im);
bool import_gateway_lacks_model(struct import *im, const char *name);
bool import_find_present(struct import *im); /* for each object of the plan */

/* names.c. */
const char *import_label(struct import *im, const struct import_object *object); /* its name as the gateway takes it */
const char *import_hash(struct import *im, const char *text);
const char *import_time_text(struct import *im, uint64_t wall_ns);
const char *import_person_id(struct import *im, const char *name);

/* terms.c: budgets and rate limits. Each function only lowers what `target` has. */
void terms_add(struct import *im, struct import_object *object, const struct item *row, struct item *target);
void terms_add_budget(struct import *im, struct import_object *object, const struct item *row,
	const struct item *spender, struct item *target);
void terms_add_budgets(struct import *im, struct import_object *object, const struct item *row, struct item *target);
void terms_take_model_limits(struct import *im, struct import_object *key, struct item *metadata);
void terms_inherit_no_window(
	struct import *im, struct item *budget); /* of a person, or a team's `users`; may be NULL */
void terms_set_time_zone(struct import *im, struct item *target);
void terms_raise_budget(struct import *im, struct item *target, const struct item *usual, const char *increase_usd);

/* model_lists.c. A NULL list allows all models. */
const struct item *model_first_sibling(const struct import *im, const struct item *model);
void model_lists_prepare(struct import *im);
const struct item *model_list_read(
	struct import *im, const struct import_object *object, const struct item *row, const char *path);
const struct item *model_list_intersect(struct import *im, const struct item *a, const struct item *b);
void model_list_set(struct import *im, struct item *body, const struct item *list);
void model_list_note_groups(
	struct import *im, const struct import_object *key, const struct item *row, const struct item *team_models);

/* The plan, in this order. */
void import_name_people(struct import *im);
void import_plan_teams(struct import *im);
void import_plan_people(struct import *im);
void import_plan_keys(struct import *im);
void import_plan_tag_budgets(struct import *im);

/* teams.c, people.c and tags.c, for the keys. */
void import_inherit(struct import *im, struct import_object *object, const struct import_object *from);
void import_join_groups(struct import *im, struct import_object *object, const struct item *row);
struct import_object *import_personal_team(struct import *im);
const struct item *import_member_default(const struct import *im, const struct item *team);       /* may be NULL */
struct import_object *import_member(struct import *im, const char *user_id, const char *team_id); /* "": no team */
bool import_has_budget(const struct item *user);
void import_add_tags(struct import *im, const struct import_object *key, const struct item *row);

/* write.c and model_file.c. */
bool import_write(struct import *im);
void import_note_differences(struct import *im, const struct import_object *object);
const char *import_model_file(struct import *im);

/* report.c. */
struct import_object *import_subject(struct import *im, const char *noun, const char *name); /* only for notes */
struct import_object *import_plan(struct import *im, enum import_kind kind, const char *name);
void import_note(struct import *im, const struct import_object *object, enum import_verdict verdict, const char *format,
	...) __attribute__((format(printf, 4, 5)));
void import_progress(const char *action, const char *what, size_t done, size_t total);
void import_report(struct import *im, bool complete, FILE *to);

extern const char *const import_kind_plurals[IMPORT_KINDS];

#endif
