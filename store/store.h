/*
 * The durable side: receipts and counters in RocksDB behind a writer and a reader thread. A shard never calls RocksDB
 * and never waits for it: it appends a record to its own journal (store/journal.h: a preallocated file mapped into
 * memory), which the writer drains in groups into one batch each. The kernel keeps the mapped pages when the process
 * dies, so an appended record survives SIGKILL at once; start-up replays what the last commit had not taken (a journal
 * position lies in every batch, so nothing is taken twice).
 *
 *   durability process: store_append() is the promise; its ticket completes in the same call.
 *   durability power:   the ticket completes by a letter when the group's batch is synced, or else the journal.
 *   durability relaxed: as process, but the journal needs no file: up to a second may be lost.
 */
#ifndef STORE_STORE_H
#define STORE_STORE_H

#include "core/shard.h"
#include "store/counters.h"
#include "store/export/csv.h"
#include "store/search/filter.h"
#include "store/vault/vault.h"

struct store;

enum durability { DURABILITY_PROCESS, DURABILITY_POWER, DURABILITY_RELAXED };

struct store_options {
	const char *data_dir; /* made when missing, mode 0700 */
	enum durability durability;
	unsigned shard_count;
	size_t journal_bytes;  /* per shard */
	uint32_t ring_without; /* for its service threads' rings */
	const char *node;
	uint64_t started_wall_ns;             /* of this process */
	const char *secret, *previous_secret; /* of sealed content: see sealed.h; NULL: none */
	uint64_t disk_reserve_bytes;          /* below so much free space the vault takes nothing */
	bool is_alone;                        /* it starts outside a cluster: see replica.h */
	bool accept_loss; /* start with what damage has left: see damage.h */
	struct log *log;                      /* NULL: no log */
	struct spawner *spawner;              /* NULL: all threads start at once */
};

/* Opens, replays journals, starts the threads. On failure `why` tells what is wrong and what to do. */
int store_open(struct store **store, const struct store_options *options, char *why, size_t why_bytes);
void store_close(struct store *store); /* drains, commits, ends the threads */

/* What waits for a receipt to be as durable as promised; embedded in the call, belongs to the store while waiting.
 */
struct store_ticket {
	struct letter letter; /* the store posts it to `shard` */
	struct shard *shard;
	void (*done)(struct store_ticket *ticket, int result); /* 0 or -EIO: the disk fails under `power` */
	int result;
	/* The store's own. */
	uint64_t position;
	struct port *port;
	struct store_ticket *next;
};

/*
 * Appends a receipt to the calling shard's journal. 1: durable as promised already, `ticket` unused. 0: ticket->done
 * follows on the shard. -EAGAIN: the journal is full: try again later.
 */
[[nodiscard]] int store_append(
	struct store *store, struct shard *shard, const struct receipt *receipt, struct store_ticket *ticket);

/* False while commits fail or a journal is nearly full: new calls get 503 before a provider is called. */
bool store_writable(const struct store *store);

/* The damage that this process has met outside kept content, which logs its own; NULL: none. Any thread. */
const char *store_damage(const struct store *store);

/* Queries run on the reader thread; the letter comes back to `shard`, where done() runs. The query's memory is its
 * owner's. */
enum store_query_kind {
	STORE_QUERY_BY_ID,
	STORE_QUERY_LIST,
	STORE_QUERY_FOLLOW, /* reader.h */
	STORE_QUERY_HISTOGRAM,
	STORE_QUERY_BREAKDOWN,
	STORE_QUERY_LATENCY,
	STORE_QUERY_SPEND,
	STORE_QUERY_PEOPLE, /* search/people.h */
	STORE_QUERY_BALANCE,
	STORE_QUERY_TRANSACTIONS
};
enum { STORE_LIST_MAX = 1000, STORE_BUCKETS_MAX = 2000, STORE_GROUPS_MAX = 65536 };

/* Any but JSON gives bare rows, each with its line end. */
enum store_format { STORE_FORMAT_JSON, STORE_FORMAT_JSONL, STORE_FORMAT_CSV, STORE_FORMAT_EVENTS };

struct store_allowance {
	struct slice model;
	uint64_t tokens_a_month;
};

struct store_query {
	struct letter letter;
	struct shard *shard;
	void (*done)(struct store_query *query);
	enum store_query_kind kind;
	/* In. Slices stay valid until done. */
	struct ulid request_id;
	struct slice workspace; /* of that receipt, a follower or a balance; NULL data: any */
	struct receipt_filter filter;
	uint64_t cursor;         /* 0: from the newest, or from the first row of spend */
	uint32_t limit;          /* at least 1 */
	uint64_t step_ns;        /* of a histogram, whose filter has an end behind its beginning */
	enum dimension by, then; /* of a breakdown, or of latencies; a statement may have `then` too */
	struct slice time_zone;  /* of their days, hours and minutes; NULL data: UTC */
	bool with_buckets;       /* of latencies */
	bool of_runs;            /* a breakdown by run has only runs, each with its first call */
	struct slice
		chosen; /* it shows only the groups with these marks (groups.h), which are sorted; NULL data: all */
	struct slice holder_key; /* this key's holder asks, and waits only behind other holders; NULL data: none */
	/* Of spend: by what, in which days (UTC, since 1970, both included; 0 and UINT32_MAX: all time). */
	enum counter_dimension dimension;
	uint32_t from_day, to_day;
	struct spend_export *spend_export; /* spend.h; with any format but JSON, and with bounds */
	const struct people_query *people;
	/* Of a balance: the workspace's free allowances, and of which month, by its first day and last. */
	const struct store_allowance *allowances;
	unsigned allowance_count;
	int64_t unaccounted_nusd;
	const struct ledger_elsewhere *elsewhere; /* ledger.h; NULL: there is no cluster */
	enum store_format format;
	struct namer namer;     /* for CSV */
	receipt_printer *print; /* how a receipt is told; NULL: receipt_print() */
	/* Out: `result` 0, -ENOENT, -EIO, -E2BIG: too many rows, -ESRCH: no such time zone; `json` is malloc'ed by the
	 * reader and freed by store_query_fini(): a receipt, an array, or the whole answer about spend. */
	int result;
	char *json;
	size_t json_size;
	uint64_t next_cursor; /* 0: no more */
	uint32_t count;
	uint64_t expired_requests; /* the most that a breakdown or a histogram lacks (search/expired.h) */
	/* The reader's own. */
	struct list link;
	unsigned slice_count;
	size_t json_capacity;
	struct search *search;
	uint64_t last_block; /* no later one holds a match for the next page; 0: not known */
	struct store *store;
};

static inline uint64_t store_bucket_count(const struct store_query *query)
{
	return (query->filter.until_ns - 1) / query->step_ns - query->filter.since_ns / query->step_ns + 1;
}

void store_query_start(struct store *store, struct store_query *query);
void store_query_fini(struct store_query *query);

/*
 * An operation on the vault, which runs on the keeper's thread. What is kept or removed is as durable as receipts are
 * when done() runs on the shard. Its memory is its owner's; slices stay valid until done.
 */
enum store_sealed_kind {
	STORE_SEALED_PUT,
	STORE_SEALED_CLAIM,
	STORE_SEALED_GET,
	STORE_SEALED_REMOVE,
	STORE_SEALED_WORK
};

struct store_sealed {
	struct letter letter;
	struct shard *shard;
	void (*done)(struct store_sealed *sealed);
	enum store_sealed_kind kind;
	struct vault_row row;     /* its name alone, where nothing is kept */
	vault_replaces *replaces; /* of a claim; on the keeper's thread */
	bool with_inherited;      /* of a get */
	/* Several operations in one message, on the keeper's thread. It may run again after -EIO. */
	int (*work)(struct store_sealed *sealed, struct vault *vault, uint64_t now_s);
	/* Out. */
	int result;               /* as the function of vault.h */
	struct vault_found found; /* for store_sealed_fini() */
	struct store *store;
};

/* False while the vault takes nothing: the disk is down to its reserve, or its database does not open. Any thread. */
bool store_keeps_content(const struct store *store);

/* The quota of a workspace that sets none: its equal part of half of the disk. Any thread. */
uint64_t store_default_kept_bytes(const struct store *store, size_t workspace_count);
bool store_lacks_cached(const struct store *store, struct slice id); /* false: a SEALED_CACHE row may have it */

/* When the oldest retired process that still runs began (store/succession.h); 0: there is none. Any thread. */
uint64_t store_oldest_start_ns(const struct store *store);

void store_sealed_start(struct store *store, struct store_sealed *sealed);
void store_sealed_fini(struct store_sealed *sealed);

/* What the start found of a key, of a team (workspace, team) or of a workspace; NULL: no calls. Any thread. */
const struct recent *store_recent(
	const struct store *store, enum counter_dimension dimension, struct slice first, struct slice second);

/* As counters_next_spelling(). Any thread. */
bool store_next_spelling(const struct store *store, const char *workspace, const char *address,
	char spelling[static STORE_SPELLING_BYTES]);

/* As store_spend_nusd(), of all receipts, without a day. */
int64_t store_total_nusd(
	const struct store *store, enum counter_dimension dimension, struct slice first, struct slice second);

/* What the receipts of those days (UTC, since 1970) of a key, team or workspace came to, so far as they are committed.
 * Any thread but a shard's: it may read the database. */
int64_t store_spend_nusd(const struct store *store, enum counter_dimension dimension, struct slice first,
	struct slice second, uint32_t from_day, uint32_t to_day);

/* What was free of a hosted model's tokens in those days. Any thread but a shard's. */
uint64_t store_free_tokens(
	const struct store *store, struct slice workspace, struct slice model, uint32_t from_day, uint32_t to_day);

/* Where a scope's reservations are kept (reservations.h); NULL: there is no room. The control thread's, before shards
 * see it. */
struct reservation *store_reservation(const struct store *store, uint64_t name, uint32_t day);

struct store_counts {
	uint64_t receipts, groups, bytes, replayed, failed_commits;
	uint64_t expired;   /* receipts, since the start */
	int64_t spend_nusd; /* sum over all receipts, from the counters */
	struct savings savings; /* likewise */
	uint64_t journal_used_bytes;
	bool damaged; /* this process has met damage, in kept content too */
	uint64_t sealed_rows, sealed_bytes;      /* in the vault */
	uint64_t sealed_expired, sealed_evicted; /* since the start */
};
struct store_counts store_counts(const struct store *store); /* any thread */

/* Offline: verifies chain, indexes and counters of a closed data_dir; prints findings. 0: sound, 1: not, -errno. */
int store_check(const char *data_dir, void (*say)(void *context, const char *line), void *context);

#endif
