/*
 * Who may use the gateway, while it runs: keys, teams, workspaces and admin tokens from the store, with what the
 * configuration declares; and what is said of routing beside it. One thread owns them and works off one question after
 * the other. A change is made in this order:
 *
 *   checked -> a configuration with it is made -> row and audit record are durable -> it is current on every shard
 *   -> in a cluster, the other members confirm it (replication/replicator.h) -> answered
 *
 * so whoever got the answer finds it everywhere and after any crash, and one that was refused has changed nothing. A
 * reload takes the same way, so the two never overtake each other.
 */
#ifndef ROUTE_CONTROL_TENANCY_TENANCY_H
#define ROUTE_CONTROL_TENANCY_TENANCY_H

#include "core/shard.h"
#include "route/control/tenancy/replication/object.h"
#include "route/control/access/roles.h"
#include "route/control/tenancy/bounds.h"
#include "route/control/tenancy/etag.h"
#include "route/control/tenancy/settings_ref.h"
#include "route/control/tenancy/tenant.h"
#include "store/records.h"

struct tenancy;

/* What a snapshot is made of. It owns `settings` and `tenants`. */
struct tenancy_version {
	struct settings_ref *base; /* of the file */
	struct settings *settings;
	void (*free_settings)(struct settings *settings);
	struct tenant_index *tenants;
	struct settings_ref *previous; /* NULL at the start and on a reload: anything may differ */
	enum tenant_kind kind;
	struct slice id;    /* of the one tenant that differs from `previous`; NULL data: none does */
	bool same_upstream; /* `settings` point to the providers, projects and routing of `previous` */
};

/* What the tenancy needs from the rooms above it. Only configure() runs in a request shard's thread. */
struct tenancy_hooks {
	/* Takes over what `version` owns, also on failure. NULL: memory is out. */
	struct settings_ref *(*make_snapshot)(void *context, const struct tenancy_version *version);
	struct log *(*log)(void *context); /* NULL: there is none */
	struct shard *(*shard)(void *context, unsigned index);
	/* Makes `config` current on a shard and takes `spare` over. Returns 0 or -ENOMEM. */
	int (*configure)(void *context, unsigned index, struct settings_ref *config, void *spare);
	size_t spare_bytes; /* zeroed memory for configure(), allocated while a change can still be refused */
	void (*workspaces_changed)(void *context, struct settings_ref *current); /* before a shard sees them */
	/* Runs every ten seconds, with the tenancy's own shard. */
	void (*watch)(void *context, struct shard *shard, struct settings_ref *current);
	void (*tick)(void *context, struct shard *shard, struct settings_ref *current); /* four times a second */
};

struct tenancy_options {
	struct store *store;
	struct cluster *cluster;         /* NULL: none */
	struct deployments *deployments; /* needed with a cluster */
	unsigned shard_count;
	struct settings_ref *base; /* of the configuration file; borrowed */
	const struct tenancy_hooks *hooks;
	void *context;
	uint64_t memory_bytes; /* that the process may use */
	uint32_t ring_without;
};

/* Reads the store, and makes the first configuration. `why` tells a person what is wrong. */
int tenancy_open(struct tenancy **tenancy, const struct tenancy_options *options, char *why, size_t why_bytes);

/* What a shard starts with. Until every shard has said that it started, nothing changes. */
struct settings_ref *tenancy_config(const struct tenancy *tenancy);
void tenancy_shard_started(struct tenancy *tenancy);

/* Makes another configuration current on every shard, with the stored tenants; takes it over. From the control thread.
 */
int tenancy_reload(struct tenancy *tenancy, struct settings_ref *base); /* 0, -ENOMEM */

/* Nothing that was begun is still on its way to a shard. Any thread. */
bool tenancy_settled(const struct tenancy *tenancy);

/* How far the wall clock is ahead of the time by which things are erased. Any thread. */
uint64_t tenancy_clock_ahead_s(const struct tenancy *tenancy);

/* For messages whose work has to be done by the thread that makes snapshots. */
struct shard *tenancy_thread(struct tenancy *tenancy);

/* On that thread: what is stored, for any thread to read and to end with tenant_tables_fini(). */
struct tenant_tables;
void tenancy_share_tables(const struct tenancy *tenancy, struct tenant_tables *tables);

/* Any thread: what a reload of `base` would give. False: memory is out. */
bool tenancy_version_make(
	struct tenancy_version *version, struct settings_ref *base, const struct tenant_tables *tables);

void tenancy_stop(struct tenancy *tenancy);  /* after the shards' threads, before the store closes */
void tenancy_close(struct tenancy *tenancy); /* after it closed; NULL is nothing */

/* ---- questions of the admin API ---- */

enum tenancy_verb {
	TENANCY_CREATE,
	TENANCY_SHOW,
	TENANCY_LIST,
	TENANCY_UPDATE,
	TENANCY_PUT, /* made, or changed as by an update */
	TENANCY_REMOVE,
	TENANCY_ROTATE,
	TENANCY_OFFBOARD, /* of a person, named as in an update; the answer ends with its list `still_works` */
	TENANCY_TRAIL,    /* answers with this node's part of the trail of the person `id`: see audit/trail.h */
	TENANCY_SCIM,     /* `context` is a struct scim_ask: see scim/users.h */
	TENANCY_FOLLOW,   /* a person's ids and own keys take the claims of their new token, which are the body */
	TENANCY_RELINK,   /* links the ids that stored personal keys and SCIM users show */
	TENANCY_LINK,     /* the body's `id` becomes one of the person `id` */
	TENANCY_PART,     /* it becomes a person of its own */
	TENANCY_SECTION,  /* a patch of one; of no kind */
	TENANCY_AUDIT,
	TENANCY_RETENTION, /* shows the trusted clock */
	TENANCY_SWEEP,
	TENANCY_CONFIRM_AND_SWEEP, /* the wall clock is right */
	TENANCY_NOTE
};

enum { TENANCY_MESSAGE_BYTES = 512, TENANCY_PARAM_BYTES = 160, TENANCY_ADDRESS_BYTES = 64 };

#define TENANCY_ACTOR_ENDED "This request's credential was deleted or changed while it was under way. Nothing was changed."

struct tenancy_actor { /* who asks; NULL data: the master key */
	struct slice id, name;
	bool anonymous; /* its authentication failed */
	bool is_person; /* `id` is the end user whom a token names */
	bool is_token;  /* `id` is that of an admin token which this node has let in */
	bool is_scim;   /* `id` is an issuer */
	bool without_role; /* a person who manages their own keys */
	enum admin_role role;
	const struct bounds *bounds;
	struct slice request_id;
	struct slice client_certificate; /* NULL data: none was asked for */
	char address[TENANCY_ADDRESS_BYTES];
};

/* A change that others made, for the audit log: "deployment", "disable", its name. */
struct tenancy_note {
	const char *kind, *verb;
	struct slice object, before, after; /* the last two are JSON without secrets; NULL data: null */
	const char *workspace;              /* NULL: of none */
	/* What keeps it over a restart, written with it; id NULL data: nothing does. */
	struct record record;
	/* The asker calls it to take back what could not be stored; NULL: there is nothing to take back. */
	void (*undo)(void *asker, const struct tenancy_note *note);
};

/* TENANCY_AUDIT answers in pieces, so that other questions get their turn: ask again while `more`. It starts zeroed. */
struct audit_progress {
	bool more;
	uint64_t shown, looked_at;
	char last[ULID_TEXT_BYTES]; /* the id of the last record looked at */
};

struct named_object {
	char name[TENANT_ID_BYTES_MAX + 2];
	struct object object;
};

/* A change on its way to the other members of a cluster. */
struct tenancy_replication {
	struct letter message;
	char name[TENANT_ID_BYTES_MAX + 2]; /* of its object; empty: it has none */
	struct object object;
	struct named_object *earlier; /* of a change in stages: the objects before the last; from malloc() */
	size_t earlier_count, earlier_capacity;
	uint64_t seq, deadline_ns;
	char *unconfirmed; /* out: names as JSON with commas between, the asker's to free; NULL: no cluster */
};

/* The tenancy's until done() runs on `shard`; all that it points to is the asker's and stays until then. */
struct tenancy_ask {
	struct letter letter;
	struct shard *shard;
	void (*done)(struct tenancy_ask *ask);
	enum tenancy_verb verb;
	enum section section; /* of TENANCY_SECTION */
	enum tenant_kind kind;
	struct slice id, query;
	struct slice part;        /* of a project: an endpoint's slug, empty for all of them; NULL data: the whole */
	struct slice body;        /* with BUFFER_PADDING_BYTES behind it */
	struct slice if_match;    /* the header, for a change; empty: there is none */
	struct slice idempotency_key; /* likewise, for TENANCY_CREATE and TENANCY_ROTATE */
	struct slice trail;       /* of TENANCY_OFFBOARD: the other nodes' parts, joined */
	struct trie *offboarded;  /* of the same: it gets each known spelling of the person's ids */
	bool holds_up_call;       /* So the answer does not wait for a cluster's other nodes. */
	struct tenancy_note note; /* of TENANCY_NOTE, which is answered without a body: status 200, or why not */
	/*
	 * For a change that depends on what it changes; NULL: none. It runs on the tenancy's thread just before the
	 * change, maybe more than once, and sets `body` and `note`, which is stored in the same batch. False: it refused.
	 */
	bool (*compose)(struct tenancy_ask *ask, struct settings_ref *current);
	void *context;
	struct tenancy_actor actor;
	struct audit_progress audit;
	bool is_outrun;             /* Another node is replacing the version that `if_match` names. */
	bool unsets_person;         /* The patch stands for a DELETE, which also removes unknown settings. */
	unsigned personal_keys_max; /* for making one: how many that have not expired its person may then hold */
	/* The answer: JSON (or CSV) from malloc(), the asker's to free; or an error with its code. */
	unsigned status;
	bool csv;
	char *answer;
	size_t answer_bytes;
	char etag[ETAG_BYTES]; /* of the object that the answer shows; empty: none */
	struct slice code;     /* static */
	char message[TENANCY_MESSAGE_BYTES], param[TENANCY_PARAM_BYTES];
	struct tenancy_replication replication;
	struct tenancy *tenancy; /* its own, from here on */
	struct list link;
};

void tenancy_split_endpoint(struct tenancy_ask *ask); /* "PROJECT/endpoints/SLUG" as its id into id and part */
void tenancy_ask_start(struct tenancy *tenancy, struct tenancy_ask *ask);

#endif
