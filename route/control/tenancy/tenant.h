/*
 * What the admin API makes: a key, a team, a workspace or an admin token, as settings with the dates and secrets that
 * go with them. One is never changed once it is made; whoever uses it holds a reference. On disk it is JSON, read by
 * the tables that read the configuration.
 */
#ifndef ROUTE_CONTROL_TENANCY_TENANT_H
#define ROUTE_CONTROL_TENANCY_TENANT_H

#include "core/list.h"
#include "core/text.h"
#include "route/control/access/roles.h"
#include "route/control/tenancy/json_config.h"
#include "route/control/tenancy/unknown_settings.h"
#include "route/settings/settings.h"
#include "store/records.h"

#include <stdatomic.h>

enum tenant_kind {
	TENANT_KEY,
	TENANT_TEAM,
	TENANT_WORKSPACE,
	TENANT_TOKEN,
	TENANT_CONNECTION,
	TENANT_PROJECT,
	TENANT_PERSONAL_KEY,
	TENANT_PERSON,
	TENANT_SCIM_USER,
	TENANT_LINK,
	TENANT_KINDS
};

enum {
	SECRET_HASH_BYTES = 32,
	TENANT_ID_BYTES_MAX = 64,
	TENANT_SECRET_BYTES_MAX = 80,
	TENANT_BYTES_MAX = 512 * 1024, /* of a row that an admin makes: a body of 64 KiB, escaped at its worst */
	TENANT_ROW_BYTES_MAX = TENANT_BYTES_MAX + 8 * 1024 /* with a rotation, a revocation and later releases' defaults */
};

struct tenant_meta {
	uint64_t created_ns, updated_ns, revoked_ns; /* wall */
	uint64_t previous_until_ns;                  /* of the secret before the last rotation; 0: there is none */
	uint8_t secret_sha256[32], previous_sha256[32];
	char *secret_prefix;                     /* what people may see of it */
	char *maker, *maker_name;                /* of a key that an admin made who signed in; else NULL */
	uint8_t request_sha256[32];              /* of its creation with an Idempotency-Key: see replay.h; else zeros */
	uint8_t rotation_sha256[32];             /* likewise, of a key's last such rotation */
	int32_t ungranted_weight;                /* a key's */
	struct unknown_settings unknown;         /* found when the row was read, and no member of it */
};

struct tenant {
	enum tenant_kind kind;
	_Atomic uint32_t references;
	_Atomic uint32_t used_s; /* wall, of a personal key's last request at this node; 0: none is known */
	bool declared;           /* its texts are the configuration's, and it has no meta */
	bool abridged;           /* see abridged.h */
	size_t kept_bytes;       /* as it counts in the sums of kept.h; 0: it is in no table */
	struct tenant *original; /* a reference, when this is that tenant in another state; else NULL */
	struct tenant *team;     /* a reference to what has its team_rules or its people_key; or NULL */
	struct tenant *row;      /* a reference to the stored one from which a declared one has settings; or NULL */
	const struct outdated_value *outdated; /* in `memory` */
	struct config_memory memory;
	char id[TENANT_ID_BYTES_MAX + 1];
	struct tenant_meta meta;
	union {
		struct key_settings key;
		struct team_settings team;
		struct workspace_settings workspace;
		struct admin_token_settings token;
		struct connection_settings connection;
		struct project_settings project;
		struct personal_key_settings personal_key;
		struct person_settings person;
		struct scim_user_settings scim_user;
		struct person_link link;
	} item;
};

/* How a kind lies in settings and in the store, and what it is called. */
struct tenant_shape {
	const char *name;      /* "key" */
	const char *param_id;  /* the member that names it, when its maker does; NULL: the gateway makes ids */
	const char *id_prefix; /* then, of these; else NULL */
	const char *not_found_code;
	enum admin_action change_action;
	enum record_table table;
	const struct schema *schema, *input; /* as it is shown and stored; as it is read, if that differs */
	size_t item_bytes;
	size_t list_at, count_at; /* in struct settings; 0: the file declares none */
	size_t id_at, id_bytes;   /* in the item: an array of this size where the gateway makes ids; else a pointer */
	size_t workspace_at;      /* in the item, a pointer; 0: the kind belongs to none */
	size_t name_at, team_at;  /* 1 + where the item has a pointer to its label, and to its team's id; 0: it has none */
};

extern const struct tenant_shape tenant_shapes[TENANT_KINDS];
extern const struct schema tenant_meta_schema;

static inline const char *tenant_id_of(const struct tenant_shape *shape, const void *item)
{
	const void *id = (const char *)item + shape->id_at;

	return shape->id_bytes ? id : *(char *const *)id;
}

static inline const char *tenant_workspace_of(const struct tenant_shape *shape, const void *item)
{
	return shape->workspace_at ? *(char *const *)(const void *)((const char *)item + shape->workspace_at) : NULL;
}

/* These two return NULL if the item has none. A team is in no team. */
static inline const char *tenant_label_of(const struct tenant_shape *shape, const void *item)
{
	return shape->name_at ? *(char *const *)(const void *)((const char *)item + shape->name_at - 1) : NULL;
}

static inline const char *tenant_team_of(const struct tenant_shape *shape, const void *item)
{
	return shape->team_at ? *(char *const *)(const void *)((const char *)item + shape->team_at - 1) : NULL;
}

static inline const void *tenant_item_of(const struct settings *settings, enum tenant_kind kind, unsigned i)
{
	const struct tenant_shape *shape = &tenant_shapes[kind];
	const char *list = *(char *const *)(const void *)((const char *)settings + shape->list_at);

	return list + i * shape->item_bytes;
}

static inline unsigned tenant_count_of(const struct settings *settings, enum tenant_kind kind)
{
	size_t at = tenant_shapes[kind].count_at;

	return at ? *(const unsigned *)(const void *)((const char *)settings + at) : 0;
}

/* These return NULL when memory is out. */
struct tenant *tenant_of_declared(enum tenant_kind kind, const void *item); /* whose texts outlive it */
struct tenant *tenant_of_people_key(const struct key_settings *derived, struct tenant *team); /* with its people_key */
struct tenant *tenant_with_state(struct tenant *key, bool disabled, uint64_t revoked_ns, struct tenant *team);
/*
 * What calls see of a tenant with a critical setting that this release lacks: a token or a personal key has expired, a
 * connection or a person is disabled, and a project is empty. The index disables keys, also for a team or a workspace.
 */
struct tenant *tenant_refused(struct tenant *tenant);

/* For an item of an index. */
static inline bool tenant_item_is_refused(const void *item)
{
	return container_of(item, struct tenant, item)->meta.unknown.critical;
}

/*
 * From the members that `tree` holds; what is wrong goes to the document's report. NULL only when memory is out. The
 * caller fills in id and meta, then settles.
 */
struct tenant *tenant_read(enum tenant_kind kind, const struct config_node *tree, struct json_config *document);
/* The same for a change of `before`, which may be NULL. Its outdated values may stay. */
struct tenant *tenant_read_change(
	enum tenant_kind kind, const struct config_node *tree, struct json_config *document, const struct tenant *before);
void tenant_settle(struct tenant *tenant); /* fills in what its settings repeat of id and meta; has its patterns compiled */
/* Moves the budget's `models` into the tenant's memory, which may then have failed. */
void tenant_copy_models(struct tenant *tenant, struct budget_settings *budget);
const struct guardrails *tenant_guardrails(const struct tenant *tenant, unsigned index); /* NULL: it has no more */
struct tenant *tenant_borrow(struct tenant *tenant);
void tenant_give(struct tenant **tenant);
void tenant_release(void *tenant); /* the same for a trie */

/* The row of the store, and back: NULL when it cannot be read. */
size_t tenant_row_bytes(const struct tenant *tenant); /* SIZE_MAX: it does not fit a row */
void tenant_print_row(const struct tenant *tenant, struct text *json);
struct tenant *tenant_read_row(enum tenant_kind kind, struct slice id, struct json_parser *json, struct slice row);
void tenant_explain_row(enum tenant_kind kind, struct json_parser *json, struct slice row, struct text *why);
/* Of its outdated values and unknown settings. `told` is that of unknown_settings_warn(). */
void tenant_warn(const struct tenant *tenant, struct log_writer *log, struct trie *told);

/* Its settings as a tree, to be changed and read again. NULL: memory is out. */
struct config_node *tenant_tree(
	enum tenant_kind kind, const void *item, struct json_parser *json, struct json_config *document);

/* The same with the same id and meta, to be changed before anybody sees it. NULL: memory is out. */
struct tenant *tenant_copy(const struct tenant *tenant, struct json_parser *json);

/* As the admin API shows it, without the braces. `tenant` is NULL when the configuration declares it. */
void tenant_print(
	enum tenant_kind kind, const void *item, const struct tenant *tenant, uint64_t wall_ns, struct text *json);
const char *tenant_key_status(const struct key_settings *key, uint64_t wall_ns);

void tenant_person_digest(const char *user, char digest[static PERSON_DIGEST_BYTES]); /* its SHA-256 in hex */
void tenant_person_id(const struct person_settings *person, char id[static PERSON_DIGEST_BYTES]); /* from its names */

/* Appends `budget`, `limits`, `until` and `disabled` as they hold now. `person` NULL: nothing is set. */
void tenant_print_person_settings(const struct person_settings *person, uint64_t wall_ns, struct text *json);

static inline struct slice secret_hash_slice(const uint8_t *sha256)
{
	return slice_of(sha256, SECRET_HASH_BYTES);
}

/* A new secret of 256 random bits behind the prefix that tells what it is for. Returns its size. */
size_t tenant_make_secret(const struct tenant *tenant, char secret[static TENANT_SECRET_BYTES_MAX]);
bool tenant_secret_is_well_formed(struct slice secret);            /* it could be one of those */
int tenant_set_secret(struct tenant *tenant, struct slice secret); /* 0, -ENOMEM */

#endif
