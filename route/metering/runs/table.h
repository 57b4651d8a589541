/*
 * What each run has taken of its bounds. Clients name runs, and without end, so the counts lie in a table of a fixed
 * size: the file data_dir/runs, mapped into memory. It outlives a crash, and the processes of a hand-over share it. A
 * power cut may take its last half minute. Any thread may use it, without a lock.
 *
 * A run has a row for each node that has served it, and only that node adds to the row. All counts only grow, so copies
 * of a row merge by their maximum, in any order:
 *
 *   taken = claimed - released          taken - used is held by open calls
 *
 * Unaccounted money moves to a second row of its node, which a release can free.
 *
 * A run is forgotten RUN_IDLE_S after its last call. It goes earlier if its bucket is full, its team has the most rows
 * there, its key has the most of those, and it has been idle longest among them. So a key that names runs without end
 * displaces only its own, and a team with many keys only the team's.
 */
#ifndef ROUTE_METERING_RUNS_TABLE_H
#define ROUTE_METERING_RUNS_TABLE_H

#include "core/pack.h"

enum {
	RUN_BUCKETS = 32768,
	RUN_BUCKET_ROWS = 64, /* all rows of a run are in one bucket */
	RUN_IDLE_S = 7 * 86400,
	RUN_PACKED_BYTES_MAX = RUN_BUCKET_ROWS * 48,
	RUN_ANY_TAG = 0, /* for run_table_open_nusd(); a node's tag is odd */
};

struct run_table;

/* A hash of a key's id and a run's name, the same on all nodes. */
struct run_id {
	uint64_t name; /* its top 16 bits depend on the key alone */
	uint64_t place;
	uint32_t team;       /* from run_team_of(). Other nodes learn it from the rows. */
	uint32_t released_s; /* when all of its workspace's unaccounted money was last released; 0: not known */
};

struct run_amount {
	int64_t nusd, calls;
};

/* Over all rows of a run. */
struct run_totals {
	struct run_amount taken, used; /* `used` includes what a crash of this node left open */
	int64_t unaccounted_nusd;      /* a part of both */
	uint32_t started_s;            /* UINT32_MAX: the run has no row */
};

/* This node's row of a run. If the run is forgotten meanwhile, claims and settlements do nothing. */
struct run_hold {
	struct run_row *row; /* NULL: none yet */
	uint64_t writer;
};

struct run_table *run_table_open(void);        /* it has no file yet; NULL: out of memory */
void run_table_close(struct run_table *table); /* accepts NULL */

struct run_table_options {
	const char *data_dir;
	uint64_t node;    /* in a cluster; else 0 */
	bool inherited;   /* a retired process may have open calls */
	uint32_t start_s; /* a release that is later frees what earlier processes left open */
};

/* Maps the file, unless that is done. For one thread at a time. 0; 1: a damaged file was replaced; -errno. */
int run_table_map(struct run_table *table, const struct run_table_options *options);
bool run_table_is_mapped(const struct run_table *table); /* the functions that take a table need that */

/*
 * Computes a run's id from its key, person and name. `person` is empty unless the caller sent a token. False: out of
 * memory.
 */
bool run_id_of(struct slice key_id, struct slice person, struct slice name, struct run_id *id);

/*
 * Hashes a team into the number that its runs' rows carry. A workspace's keys without a team count as one team. Two
 * teams in 4,096 count as one too.
 */
uint32_t run_team_of(const char *workspace, const char *team);

/*
 * Books a call that a crash has interrupted at the cost of its receipt, and frees what the dead process held of the
 * run. Call it before anything else reads the run. False: this node has no row of it.
 */
bool run_table_book_interrupted(struct run_table *table, const struct run_id *id, uint32_t now_s, int64_t nusd);

/* Returns a run's totals over all its rows, and keeps the run from being forgotten. */
struct run_totals run_table_read(struct run_table *table, const struct run_id *id, uint32_t now_s);

/* Keeps `nusd` as unaccounted, before the hold is settled. False: the hold's row is gone, or there is no room. */
bool run_table_lose(
	struct run_table *table, const struct run_id *id, uint32_t now_s, const struct run_hold *hold, int64_t nusd);

/* Finds or makes this node's row. False: the run's rows fill their bucket. */
bool run_table_hold(
	struct run_table *table, const struct run_id *id, uint32_t now_s, uint32_t random, struct run_hold *hold);

void run_hold_claim(const struct run_hold *hold, struct run_amount amount);
void run_hold_settle(const struct run_hold *hold, struct run_amount claimed, struct run_amount used);

/*
 * These encode a run's rows for other nodes, and merge theirs. Only one thread may merge. False: the bytes are
 * malformed, or the bucket is full.
 */
void run_table_pack(struct run_table *table, const struct run_id *id, uint32_t now_s, struct packer *rows);
bool run_table_merge(struct run_table *table, const struct run_id *id, uint32_t now_s, struct slice rows);

uint32_t run_table_tag(const struct run_table *table); /* of the rows that this node adds to; never 0 */

/*
 * For the thread that merges. Counts the open claims in the rows with that tag as used, or with `frees_money` only
 * their calls. It leaves this node's own rows alone.
 */
void run_table_end_claims(
	struct run_table *table, const struct run_id *id, uint32_t now_s, uint32_t tag, bool frees_money);

/* Returns what the open claims in other nodes' rows with that tag hold. */
int64_t run_table_open_nusd(struct run_table *table, const struct run_id *id, uint32_t now_s, uint32_t tag);

#endif
