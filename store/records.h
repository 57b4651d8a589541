/*
 * Records: small tables of whole values under a table's letter and an id (keys, teams, audit ...), for what is changed
 * by people and read whole at start. A change is one batch, synced before it is told; so what was answered outlives a
 * power cut, whatever `durability` says of receipts.
 */
#ifndef STORE_RECORDS_H
#define STORE_RECORDS_H

#include "store/store.h"

enum record_table {
	RECORDS_AUDIT = 'a',
	RECORDS_ASSETS = 'A',  /* route/content/provider_objects/provider_object.h */
	RECORDS_JOBS = 'B',    /* route/serve/batches/job_record.h */
	RECORDS_BUDGETS = 'b', /* route/metering/limits/budget_states.h */
	RECORDS_CONNECTIONS = 'c',
	RECORDS_DISABLED = 'd',  /* deployments that an operator took out of use: their names, under a hash of each */
	RECORDS_DECLARED = 'D',  /* route/control/tenancy/edits/history.h */
	RECORDS_RETENTION = 'e', /* route/control/tenancy/retention/retention.h */
	RECORDS_SINKS = 'f',     /* how far each receipt sink has come: route/outputs/sinks/sender.c */
	RECORDS_PEAKS = 'h',     /* the busiest hours of workspaces and teams: route/outputs/notify/watch_spend.c */
	RECORDS_ISSUERS = 'i',   /* the latest documents of each OIDC issuer: route/gateway/issuers.c */
	RECORDS_OBJECTS = 'j',   /* route/control/tenancy/replication/stored_object.h */
	RECORDS_KEYS = 'k',
	RECORDS_LEDGER = 'l',  /* and 'r': rows of the ledger's own (ledger.h) */
	RECORDS_LINKS = 'L',   /* between a person's ids */
	RECORDS_SECRETS = 's', /* the SHA-256 of secrets that exist or existed */
	RECORDS_SCIM_USERS = 'S',
	RECORDS_NOTICES = 'n',         /* what was told of keys and workspaces: route/outputs/notify/watch.h */
	RECORDS_RECOMMENDATIONS = 'R', /* that were applied or dismissed */
	RECORDS_ACCOUNTS = 'm',        /* at MCP servers: names of sealed rows, see route/serve/accounts/table.c */
	RECORDS_TOKENS = 'o',
	RECORDS_PEOPLE = 'U', /* the settings of end users */
	RECORDS_PERSONAL_KEYS = 'P',
	RECORDS_PROJECTS = 'p',
	RECORDS_TEAMS = 't',
	RECORDS_TOP_UPS = 'T',  /* a workspace's open top-up: route/outputs/notify/auto_reload.h */
	RECORDS_SECTIONS = 'u', /* route/control/tenancy/stored_section.h */
	RECORDS_WORKSPACES = 'w',
	RECORDS_WHOLE_TEAMS =
		'V', /* these two stay reserved, and a start empties them: route/control/tenancy/migrate.h */
	RECORDS_WHOLE_WORKSPACES = 'W',
	RECORDS_OVERRIDES = 'x', /* of what the configuration declares */
};

enum { RECORD_ID_BYTES_MAX = 128 };

struct record {
	enum record_table table;
	struct slice id;    /* 1 to RECORD_ID_BYTES_MAX bytes; rows of a table lie in their order */
	struct slice value; /* NULL data: the record goes */
	struct slice owner; /* non-NULL data: it lies sealed (sealed.h), for a connection of that owner, and `table` is
			       not used */
};

/* Embedded in its owner, and the store's until done() runs on `shard`; so are the records and their bytes. */
struct records_write {
	struct letter letter;
	struct shard *shard;
	void (*done)(struct records_write *write);
	const struct record *records;
	unsigned count;
	int result; /* 0, or -EIO: the store cannot commit, and a restart may find the change or not */
	struct store *store;
};

void records_write_start(struct store *store, struct records_write *write);

/*
 * Reads and writes as one step, on the writer's thread, once all receipts that were appended before are committed.
 * work() may call records_read() and records_write_now(). It does not run, and `result` is -EIO, in a retired process
 * or while commits fail. Embedded in its owner, and the store's until done() runs on `shard`.
 */
struct records_work {
	struct letter letter;
	struct shard *shard;
	int (*work)(struct records_work *work);
	void (*done)(struct records_work *work);
	int result;
	struct store *store;
};

void records_work_start(struct store *store, struct records_work *work);
[[nodiscard]] int records_write_now(
	struct records_work *work, const struct record *records, unsigned count); /* 0 or -EIO */

/* For a migration, before anything else uses its tables. A record that is added is copied, and must not be sealed. */
struct kv_batch;
void records_add(const struct store *store, struct kv_batch *batch, const struct record *record);
[[nodiscard]] int records_write_at_start(const struct store *store, struct kv_batch *batch); /* syncs; 0 or -errno */

/* 0, -ENOENT, -ENOMEM or -EIO. *value is malloc'ed, or NULL on failure. Any thread. */
int records_get(const struct store *store, enum record_table table, struct slice id, char **value, size_t *size);

/* A sealed one. 0 and *value, malloc'ed; or as sealed_get(). Any thread. */
int records_read_sealed(const struct store *store, struct slice owner, struct slice id, char **value, size_t *size);

/*
 * Tells the records of a table in the order of their ids, from the first that is not below `from` (backwards: not above
 * it; an empty `from` begins at the end) until `tell` returns false. Any thread. 0 or -EIO.
 */
typedef bool records_tell(void *context, struct slice id, struct slice value);
int records_read(const struct store *store, enum record_table table, struct slice from, bool backwards,
	records_tell *tell, void *context);

#endif
