/* If the file has a wrong header or length, all runs start from zero, with a warning. */
#include "route/metering/runs/table.h"

#include "core/codec.h"
#include "core/rand.h"
#include "store/disk.h"
#include "store/receipt.h"

#include <assert.h>
#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <wolfssl/options.h>
#include <wolfssl/wolfcrypt/hash.h>
#include <xxhash.h>

#define MAGIC "TGRUNS1"

enum { PATH_BYTES = 4096, HEADER_BYTES = 4096, KEY_SHIFT = 48, NAME_BYTES_MAX = 512 };
enum { TEAM_BITS = 12, RANDOM_BITS = 32 - TEAM_BITS };
enum { WRITER_NONE, WRITER_BUSY }; /* a free row; one that is being filled in */

enum { STARTS_AT = 1024, STARTS_KEPT = 512 }; /* in the header: when each of the latest epochs began */

/*
 * Sums may wrap around, since only their differences are read.
 *
 * A row of unaccounted money has its node's tag without the lowest bit. It has no calls, and `used_calls` is a time
 * instead: a release that is later than that frees the row's money.
 */
struct run_row {
	_Atomic uint64_t writer; /* the tag of the node that adds to it, then the team, then random bits */
	_Atomic uint64_t name;
	_Atomic uint64_t claimed_nusd, released_nusd, used_nusd;
	_Atomic uint32_t claimed_calls, released_calls, used_calls;
	_Atomic uint32_t started_s;
	_Atomic uint32_t touched_s, epoch; /* these two are not sent to other nodes */
};

static_assert(sizeof(struct run_row) == 64, "another form needs another MAGIC");

struct header {
	char magic[8];
	uint64_t seed;  /* secret, so that nobody can aim at a bucket */
	uint32_t epoch; /* rises with each start that has no predecessor */
};

#define FILE_BYTES (HEADER_BYTES + (size_t)RUN_BUCKETS * RUN_BUCKET_ROWS * sizeof(struct run_row))

struct run_table {
	_Atomic(char *) map;
	uint64_t seed;
	uint32_t epoch;
	uint32_t tag; /* of this node's rows */
};

/* A row at one moment. */
struct copy {
	uint64_t writer, claimed_nusd, released_nusd, used_nusd;
	uint32_t claimed_calls, released_calls, used_calls, started_s;
};

/* ---- the file ---- */

struct run_table *run_table_open(void)
{
	return calloc(1, sizeof(struct run_table));
}

void run_table_close(struct run_table *table)
{
	if (table && table->map)
		disk_unmap(table->map, FILE_BYTES);
	free(table);
}

static int provide_file(const char *path, const char *data_dir, bool *replaced)
{
	struct header header;
	uint64_t file_bytes = 0;
	int rc = disk_read_head(path, &header, sizeof(header), &file_bytes);

	if (rc < 0 && rc != -ENOENT && rc != -EBADMSG)
		return rc;
	if (rc == 0 && file_bytes == FILE_BYTES && memcmp(header.magic, MAGIC, sizeof(header.magic)) == 0)
		return 0;
	*replaced = rc != -ENOENT;
	memset(&header, 0, sizeof(header));
	memcpy(header.magic, MAGIC, sizeof(header.magic));
	rand_system(&header.seed, sizeof(header.seed));
	rc = disk_make(path, FILE_BYTES, &header, sizeof(header));
	return rc < 0 ? rc : disk_sync_names(data_dir);
}

/*
 * Returns the tag of the rows that this node writes. It changes with each boot, so that the node adds to no old row:
 * after a power cut, or in a copy of the disk, other nodes may know more of such a row than its writer.
 */
static uint32_t tag_of(uint64_t seed, uint64_t node)
{
	const uint64_t parts[] = {seed, node, disk_boot_id()};

	return (uint32_t)XXH3_64bits(parts, sizeof(parts)) | 1;
}

static uint32_t *start_s_of(char *map, uint32_t epoch)
{
	return (uint32_t *)(void *)(map + STARTS_AT) + epoch % STARTS_KEPT;
}

int run_table_map(struct run_table *table, const struct run_table_options *options)
{
	char path[PATH_BYTES], *map;
	struct header *header;
	bool replaced = false;
	int rc;

	if (table->map)
		return 0;
	if (snprintf(path, sizeof(path), "%s/runs", options->data_dir) >= (int)sizeof(path))
		return -ENAMETOOLONG;
	rc = provide_file(path, options->data_dir, &replaced);
	if (rc == 0)
		rc = disk_map(&map, path, FILE_BYTES);
	if (rc < 0)
		return rc;
	header = (struct header *)(void *)map;
	header->epoch += !options->inherited;
	if (!options->inherited)
		*start_s_of(map, header->epoch) = options->start_s;
	table->seed = header->seed;
	table->epoch = header->epoch;
	table->tag = tag_of(header->seed, options->node);
	table->map = map;
	return replaced;
}

bool run_table_is_mapped(const struct run_table *table)
{
	return table->map != NULL;
}

/* ---- finding rows ---- */

/*
 * Makes a run's id with SHA-256. Clients choose the names, and could make a weaker hash meet that of another key's run.
 */
bool run_id_of(struct slice key_id, struct slice person, struct slice name, struct run_id *id)
{
	uint8_t bytes[NAME_BYTES_MAX], digest[WC_SHA256_DIGEST_SIZE];
	struct packer all = PACKER(bytes);
	struct unpacker hash = unpacker_over(slice_of(digest, sizeof(digest)));

	pack_string(&all, key_id);
	pack_slice(&all, name);
	if (person.size) {
		pack_u8(&all, 0); /* which no name has */
		pack_slice(&all, person);
	}
	assert(!all.full); /* each is checked to be shorter */
	if (wc_Sha256Hash(bytes, (word32)packed_bytes(&all), digest) != 0)
		return false;
	id->name = XXH3_64bits(key_id.data, key_id.size) << KEY_SHIFT | unpack_u64(&hash) >> (64 - KEY_SHIFT);
	id->place = unpack_u64(&hash);
	return true;
}

uint32_t run_team_of(const char *workspace, const char *team)
{
	struct slice name = slice_of_string(team ? team : "");

	return XXH3_64bits_withSeed(name.data, name.size, XXH3_64bits(workspace, strlen(workspace))) % (1 << TEAM_BITS);
}

static struct run_row *bucket_of(const struct run_table *table, const struct run_id *id)
{
	uint64_t bucket = XXH3_64bits_withSeed(&id->place, sizeof(id->place), table->seed) % RUN_BUCKETS;

	return (struct run_row *)(void *)(table->map + HEADER_BYTES) + bucket * RUN_BUCKET_ROWS;
}

#define FOR_EACH_ROW(row, bucket) for (struct run_row *row = (bucket), *end = row + RUN_BUCKET_ROWS; row < end; row++)

static bool is_forgotten(const struct run_row *row, uint32_t now_s)
{
	return (uint64_t)row->touched_s + RUN_IDLE_S < now_s;
}

/*
 * Copies a row, or returns false if it is not that run's. Releases are read before claims, so a call that ends
 * meanwhile is never missed.
 */
static bool copy_row(const struct run_row *row, const struct run_id *id, uint32_t now_s, struct copy *copy)
{
	copy->writer = row->writer;
	if (copy->writer <= WRITER_BUSY || row->name != id->name || is_forgotten(row, now_s))
		return false;
	copy->used_nusd = row->used_nusd;
	copy->used_calls = row->used_calls;
	copy->released_nusd = row->released_nusd;
	copy->released_calls = row->released_calls;
	copy->claimed_nusd = row->claimed_nusd;
	copy->claimed_calls = row->claimed_calls;
	copy->started_s = row->started_s;
	return row->writer == copy->writer;
}

/* Notes that the row is in use, at most once a second. A page that is not written to need not go to the disk again. */
static void touch(struct run_row *row, uint32_t now_s)
{
	if (row->touched_s < now_s)
		row->touched_s = now_s;
}

/*
 * Ranks a row for eviction: by its team's rows, then its key's rows, then its age. The highest goes first. A row of
 * release 0.3.0 has random bits for its team, so a key's rows count for it anyway.
 */
static uint64_t rank_of(struct run_row *bucket, const struct run_row *ranked)
{
	uint64_t key = ranked->name >> KEY_SHIFT, of_team = 0, of_key = 0;
	uint32_t team = (uint32_t)ranked->writer >> RANDOM_BITS;

	FOR_EACH_ROW(row, bucket)
	{
		bool same_key = row->name >> KEY_SHIFT == key;

		of_key += same_key;
		of_team += same_key || (uint32_t)row->writer >> RANDOM_BITS == team;
	}
	return of_team << 48 | of_key << 32 | ~ranked->touched_s;
}

/* Returns the row that a new one replaces, and the writer that it has. NULL: all rows are the run's own. */
static struct run_row *choose_victim(struct run_row *bucket, const struct run_id *id, uint32_t now_s, uint64_t *writer)
{
	struct run_row *victim = NULL;
	uint64_t highest = 0;

	FOR_EACH_ROW(row, bucket)
	{
		*writer = row->writer;
		if (*writer == WRITER_NONE || (*writer != WRITER_BUSY && is_forgotten(row, now_s)))
			return row;
	}
	FOR_EACH_ROW(row, bucket)
	{
		uint64_t own = row->writer, rank = rank_of(bucket, row);

		if (own == WRITER_BUSY || row->name == id->name || rank <= highest)
			continue;
		victim = row;
		highest = rank;
		*writer = own;
	}
	return victim;
}

/*
 * Adds a row to the run's bucket, evicting another if needed. NULL: there is no room. Two threads may each add one for
 * this node, which does no harm, since a run's rows are summed.
 */
static struct run_row *add_row(
	struct run_table *table, const struct run_id *id, uint32_t now_s, const struct copy *copy)
{
	struct run_row *row;
	uint64_t writer;

	do
		row = choose_victim(bucket_of(table, id), id, now_s, &writer);
	while (row && !atomic_compare_exchange_strong(&row->writer, &writer, WRITER_BUSY));
	if (!row)
		return NULL;
	row->name = id->name;
	row->claimed_nusd = copy->claimed_nusd;
	row->released_nusd = copy->released_nusd;
	row->used_nusd = copy->used_nusd;
	row->claimed_calls = copy->claimed_calls;
	row->released_calls = copy->released_calls;
	row->used_calls = copy->used_calls;
	row->started_s = copy->started_s;
	row->touched_s = now_s;
	row->epoch = table->epoch;
	row->writer = copy->writer;
	return row;
}

/* ---- counting ---- */

/* Returns what a row has claimed and not released, and at least zero. The file and other nodes may hold any numbers. */
static struct run_amount taken_of(const struct copy *copy)
{
	return (struct run_amount){MAX((int64_t)(copy->claimed_nusd - copy->released_nusd), 0),
		MAX((int32_t)(copy->claimed_calls - copy->released_calls), 0)};
}

static bool is_own(const struct run_table *table, const struct copy *copy)
{
	return copy->writer >> 32 == table->tag;
}

static bool is_unaccounted(const struct copy *copy)
{
	return !(copy->writer >> 32 & 1);
}

static void raise_nusd(_Atomic uint64_t *sum, uint64_t to)
{
	if ((int64_t)(to - *sum) > 0)
		*sum = to;
}

/*
 * Frees a row's unaccounted money if an operator has released it since. `used_nusd` was read before the row's time, and
 * is written after it. So it has no loss that is later than that.
 */
static void apply_release(struct run_row *row, const struct run_id *id, struct copy *copy)
{
	if (id->released_s <= copy->used_calls || copy->released_nusd == copy->used_nusd)
		return;
	raise_nusd(&row->released_nusd, copy->used_nusd);
	copy->released_nusd = copy->used_nusd;
}

/*
 * Adds unaccounted money to the run. `writer` is that of the row where the money was claimed. A release after `until_s`
 * frees it.
 */
static bool lose(struct run_table *table, const struct run_id *id, uint32_t now_s, uint64_t writer, int64_t nusd,
	uint32_t until_s)
{
	struct copy copy, added = {.writer = writer & ~(UINT64_C(1) << 32), .used_calls = until_s, .started_s = now_s};

	FOR_EACH_ROW(row, bucket_of(table, id))
	{
		if (row->writer != added.writer || !copy_row(row, id, now_s, &copy))
			continue;
		apply_release(row, id, &copy);
		row->used_calls = MAX(copy.used_calls, until_s);
		row->claimed_nusd += (uint64_t)nusd;
		row->used_nusd += (uint64_t)nusd;
		return true;
	}
	added.claimed_nusd = added.used_nusd = (uint64_t)nusd;
	return add_row(table, id, now_s, &added) != NULL;
}

/*
 * Makes a dead process's open claims unaccounted. What an earlier process left open may have been spent, and nobody
 * will settle it. Any release since then frees it. `is_booked`: the calls count by their receipts, so it is freed now.
 */
static void write_off(
	struct run_table *table, struct run_row *row, const struct run_id *id, uint32_t now_s, bool is_booked)
{
	uint32_t epoch = row->epoch;
	struct run_amount taken;
	struct copy copy;
	int64_t open_nusd;

	if (epoch == table->epoch || !copy_row(row, id, now_s, &copy) || !is_own(table, &copy) ||
		!atomic_compare_exchange_strong(&row->epoch, &epoch, table->epoch))
		return;
	taken = taken_of(&copy);
	open_nusd = (int64_t)((uint64_t)taken.nusd - copy.used_nusd);
	if (open_nusd > 0 &&
		(is_booked || lose(table, id, now_s, copy.writer, open_nusd, *start_s_of(table->map, epoch + 1))))
		row->released_nusd += (uint64_t)open_nusd;
	else
		row->used_nusd += (uint64_t)open_nusd;
	row->used_calls += (uint32_t)taken.calls - copy.used_calls;
}

bool run_table_book_interrupted(struct run_table *table, const struct run_id *id, uint32_t now_s, int64_t nusd)
{
	struct copy copy;

	FOR_EACH_ROW(row, bucket_of(table, id))
	{
		if (!copy_row(row, id, now_s, &copy) || !is_own(table, &copy))
			continue;
		write_off(table, row, id, now_s, true);
		row->claimed_nusd += (uint64_t)nusd;
		row->used_nusd += (uint64_t)nusd;
		return true;
	}
	return false;
}

/*
 * Returns the run's bucket, after writing off what an earlier process left open. That may add a row, so call it before
 * a walk.
 */
static struct run_row *settled_bucket(struct run_table *table, const struct run_id *id, uint32_t now_s)
{
	struct run_row *bucket = bucket_of(table, id);

	FOR_EACH_ROW(row, bucket)
	{
		if (row->name == id->name)
			write_off(table, row, id, now_s, false);
	}
	return bucket;
}

/* Copies a row as copy_row() does, applies any release of unaccounted money, and marks the row as in use. */
static bool visit(struct run_row *row, const struct run_id *id, uint32_t now_s, struct copy *copy)
{
	if (!copy_row(row, id, now_s, copy))
		return false;
	if (is_unaccounted(copy))
		apply_release(row, id, copy);
	touch(row, now_s);
	return true;
}

struct run_totals run_table_read(struct run_table *table, const struct run_id *id, uint32_t now_s)
{
	struct run_totals totals = {.started_s = UINT32_MAX};
	struct copy copy;

	FOR_EACH_ROW(row, settled_bucket(table, id, now_s))
	{
		struct run_amount taken;
		int64_t used_nusd;

		if (!visit(row, id, now_s, &copy))
			continue;
		taken = taken_of(&copy);
		used_nusd = (int64_t)MIN(copy.used_nusd, (uint64_t)taken.nusd);
		totals.taken.nusd = add_nusd(totals.taken.nusd, taken.nusd);
		totals.taken.calls += taken.calls;
		totals.used.nusd = add_nusd(totals.used.nusd, used_nusd);
		totals.used.calls += MIN(copy.used_calls, taken.calls);
		totals.unaccounted_nusd = add_nusd(totals.unaccounted_nusd, is_unaccounted(&copy) ? used_nusd : 0);
		totals.started_s = MIN(totals.started_s, copy.started_s);
	}
	return totals;
}

bool run_table_hold(
	struct run_table *table, const struct run_id *id, uint32_t now_s, uint32_t random, struct run_hold *hold)
{
	struct copy copy;

	FOR_EACH_ROW(row, settled_bucket(table, id, now_s))
	{
		if (visit(row, id, now_s, &copy) && is_own(table, &copy)) {
			*hold = (struct run_hold){row, copy.writer};
			return true;
		}
	}
	copy = (struct copy){
		.writer = (uint64_t)table->tag << 32 | id->team << RANDOM_BITS | random % (1 << RANDOM_BITS),
		.started_s = now_s};
	*hold = (struct run_hold){add_row(table, id, now_s, &copy), copy.writer};
	return hold->row != NULL;
}

static bool still_holds(const struct run_hold *hold)
{
	return hold->row && hold->row->writer == hold->writer;
}

void run_hold_claim(const struct run_hold *hold, struct run_amount amount)
{
	assert(amount.nusd >= 0 && amount.calls >= 0);
	if (!still_holds(hold))
		return;
	hold->row->claimed_nusd += (uint64_t)amount.nusd;
	hold->row->claimed_calls += (uint32_t)amount.calls;
}

void run_hold_settle(const struct run_hold *hold, struct run_amount claimed, struct run_amount used)
{
	assert(claimed.nusd >= 0 && used.nusd >= 0 && used.calls >= 0 && used.calls <= claimed.calls);
	if (!still_holds(hold))
		return;
	hold->row->claimed_nusd += (uint64_t)MAX(used.nusd - claimed.nusd, 0);
	hold->row->released_nusd += (uint64_t)MAX(claimed.nusd - used.nusd, 0);
	hold->row->released_calls += (uint32_t)(claimed.calls - used.calls);
	hold->row->used_nusd += (uint64_t)used.nusd;
	hold->row->used_calls += (uint32_t)used.calls;
}

bool run_table_lose(
	struct run_table *table, const struct run_id *id, uint32_t now_s, const struct run_hold *hold, int64_t nusd)
{
	return still_holds(hold) && lose(table, id, now_s, hold->writer, nusd, id->released_s);
}

/* ---- between nodes ---- */

static void code_row(struct codec codec, struct copy *copy)
{
	CODE(codec, u64, copy->writer);
	CODE(codec, u64, copy->claimed_nusd);
	CODE(codec, u64, copy->released_nusd);
	CODE(codec, u64, copy->used_nusd);
	CODE(codec, u32, copy->claimed_calls);
	CODE(codec, u32, copy->released_calls);
	CODE(codec, u32, copy->used_calls);
	CODE(codec, u32, copy->started_s);
}

void run_table_pack(struct run_table *table, const struct run_id *id, uint32_t now_s, struct packer *rows)
{
	struct copy copy;

	FOR_EACH_ROW(row, settled_bucket(table, id, now_s))
	{
		if (visit(row, id, now_s, &copy))
			code_row(codec_writing(rows), &copy);
	}
}

static void raise_calls(_Atomic uint32_t *sum, uint32_t to)
{
	if ((int32_t)(to - *sum) > 0)
		*sum = to;
}

/*
 * Merges another node's copy of a row. Claims come first, so that a reader never finds too little taken. No copy is
 * ahead of a row that this node adds to.
 */
static bool merge_row(struct run_table *table, const struct run_id *id, uint32_t now_s, const struct copy *copy)
{
	struct copy known;

	FOR_EACH_ROW(row, bucket_of(table, id))
	{
		if (row->writer != copy->writer || !copy_row(row, id, now_s, &known))
			continue;
		raise_nusd(&row->claimed_nusd, copy->claimed_nusd);
		raise_calls(&row->claimed_calls, copy->claimed_calls);
		raise_nusd(&row->released_nusd, copy->released_nusd);
		raise_calls(&row->released_calls, copy->released_calls);
		raise_calls(&row->used_calls, copy->used_calls);
		raise_nusd(&row->used_nusd, copy->used_nusd);
		return true;
	}
	return add_row(table, id, now_s, copy) != NULL;
}

bool run_table_merge(struct run_table *table, const struct run_id *id, uint32_t now_s, struct slice rows)
{
	struct unpacker reader = unpacker_over(rows);
	struct copy copy;

	if (rows.size > RUN_PACKED_BYTES_MAX)
		return false;
	while (unpack_has_more(&reader)) {
		code_row(codec_reading(&reader), &copy);
		if (reader.bad || copy.writer <= WRITER_BUSY || !merge_row(table, id, now_s, &copy))
			return false;
	}
	return true;
}

uint32_t run_table_tag(const struct run_table *table)
{
	return table->tag;
}

void run_table_end_claims(
	struct run_table *table, const struct run_id *id, uint32_t now_s, uint32_t tag, bool frees_money)
{
	struct copy copy;

	FOR_EACH_ROW(row, bucket_of(table, id))
	{
		if (row->writer >> 32 != tag || !copy_row(row, id, now_s, &copy) || is_own(table, &copy))
			continue;
		raise_calls(&row->used_calls, copy.claimed_calls - copy.released_calls);
		if (frees_money)
			raise_nusd(&row->released_nusd, copy.claimed_nusd - copy.used_nusd);
		else
			raise_nusd(&row->used_nusd, copy.claimed_nusd - copy.released_nusd);
	}
}

int64_t run_table_open_nusd(struct run_table *table, const struct run_id *id, uint32_t now_s, uint32_t tag)
{
	int64_t nusd = 0;
	struct copy copy;

	FOR_EACH_ROW(row, bucket_of(table, id))
	{
		int64_t taken_nusd;

		if ((tag != RUN_ANY_TAG && row->writer >> 32 != tag) || !copy_row(row, id, now_s, &copy) ||
			is_own(table, &copy))
			continue;
		taken_nusd = taken_of(&copy).nusd;
		nusd = add_nusd(nusd, taken_nusd - (int64_t)MIN(copy.used_nusd, (uint64_t)taken_nusd));
	}
	return nusd;
}
