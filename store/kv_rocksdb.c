/*
 * The database on RocksDB's C API.
 *
 * That API cannot resume after a background error, so a failed write is cured by closing and opening again, under a
 * lock that readers hold while they hold anything of the database's.
 */
#include "store/kv.h"

#include <assert.h>
#include <errno.h>
#include <pthread.h>
#include <rocksdb/c.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

#include "store/disk.h"
#include "store/kv_flushes.h"
#include "store/kv_log.h"
#include "core/heap.h"
#include "core/cgroup.h"
#include "core/why.h"
#include "store/kv_mark.h"
#include "store/schema.h"

static const char *const family_names[KV_FAMILY_COUNT] = {
	"default", "receipts", "index", "counters", "records", "sealed"};

enum kv_sizes {
	WRITE_BUFFERS_BYTES = 48 << 20, /* of all families together */
	ARENA_BLOCKS = 64,
	UNREACHED_BUFFER_BYTES = 1 << 30,
	CONTENT_TABLE_BYTES = 16 << 20,
	WAL_BYTES_MAX = 128 << 20,
	TABLE_FORMAT = 5, /* later libraries default to one that the packages cannot read */
	BACKGROUND_JOBS = 2,
	CACHE_BYTES = 64 << 20, /* blocks, indexes and filters together */
	CACHE_SHARD_BITS = 2,
	BLOOM_BITS = 10,
	OPEN_FILES_MAX = 256,
	COMPACTION_BYTES_A_SECOND = 64 << 20,
	/* A flush or compaction sleeps after each short burst, so a shard on the same processor never waits long for it. */
	BURST_BYTES = 256 << 10,
};

/* Under a lower memory limit, the cache and the write buffers shrink with it. */
#define AMPLE_MEMORY_BYTES (UINT64_C(2) << 30)

struct kv {
	rocksdb_t *db; /* NULL: opening it again failed */
	rocksdb_column_family_handle_t *families[KV_FAMILY_COUNT];
	rocksdb_options_t *options;
	rocksdb_readoptions_t *read_options, *uncached_options;
	rocksdb_writeoptions_t *write_options, *sync_options;
	pthread_rwlock_t
		lock; /* held for reading while anything of db is in use by a reader; for writing by kv_reopen() */
	bool read_only, has_compactor;
	bool write_failed; /* a database that is not strict would write on behind a torn record */
	pthread_t compactor;
	char *path;
	struct kv_mark mark;
	_Atomic(char *) damage;
	pthread_mutex_t failure_lock;
	char failure[KV_FAILURE_BYTES];
};

struct kv_batch {
	rocksdb_writebatch_t *rows;
};

struct kv_walk {
	struct kv *kv;
	rocksdb_iterator_t *iterator;
};

/* A table's index has megabytes. If it does not fit one shard of the cache, each read loads it again. */
static rocksdb_cache_t *make_cache(size_t bytes)
{
	rocksdb_lru_cache_options_t *options = rocksdb_lru_cache_options_create();
	rocksdb_cache_t *cache;

	rocksdb_lru_cache_options_set_capacity(options, bytes);
	rocksdb_lru_cache_options_set_num_shard_bits(options, CACHE_SHARD_BITS);
	cache = rocksdb_cache_create_lru_opts(options);
	rocksdb_lru_cache_options_destroy(options);
	return cache;
}

static rocksdb_options_t *make_options(void)
{
	rocksdb_options_t *options = rocksdb_options_create();
	rocksdb_block_based_table_options_t *table = rocksdb_block_based_options_create();
	unsigned shift = cgroup_memory_shift(cgroup_read_own(), AMPLE_MEMORY_BYTES);
	rocksdb_cache_t *cache = make_cache(CACHE_BYTES >> shift);

	rocksdb_options_set_create_if_missing(options, 1);
	rocksdb_options_set_create_missing_column_families(options, 1);
	/*
	 * Only the buffers' sum may start a flush. If one family's own bound starts an atomic flush, and the next log
	 * cannot be made, RocksDB 7.8 leaks a reference, and closing the database then fails an assertion.
	 */
	rocksdb_options_set_db_write_buffer_size(options, WRITE_BUFFERS_BYTES >> shift);
	rocksdb_options_set_write_buffer_size(options, UNREACHED_BUFFER_BYTES);
	rocksdb_options_set_arena_block_size(options, (WRITE_BUFFERS_BYTES >> shift) / ARENA_BLOCKS);
	rocksdb_options_set_max_total_wal_size(options, WAL_BYTES_MAX);
	/* All families flush together, so only the newest log is needed. The mark would not show a gap in an older one. */
	rocksdb_options_set_atomic_flush(options, 1);
	rocksdb_options_set_max_background_jobs(options, BACKGROUND_JOBS);
	rocksdb_options_set_max_open_files(options, OPEN_FILES_MAX);
	/* The default starts 15 threads for each family at each opening, while calls wait for a hand-over. */
	rocksdb_options_set_max_file_opening_threads(options, 1);
	rocksdb_options_set_compression(options, rocksdb_lz4_compression);
	/*
	 * No log of its own: Debian builds RocksDB with assertions, and its log fails one at the line after it met a
	 * full disk, which would end the process just when it has to hold out.
	 */
	kv_log_none(options);
	rocksdb_options_set_stats_dump_period_sec(options, 0);
	kv_flushes_pace(options, COMPACTION_BYTES_A_SECOND, BURST_BYTES);
	rocksdb_options_set_writable_file_max_buffer_size(options, BURST_BYTES);
	rocksdb_block_based_options_set_format_version(table, TABLE_FORMAT);
	rocksdb_block_based_options_set_block_cache(table, cache);
	rocksdb_block_based_options_set_cache_index_and_filter_blocks(table, 1);
	rocksdb_block_based_options_set_filter_policy(table, rocksdb_filterpolicy_create_bloom(BLOOM_BITS));
	rocksdb_options_set_block_based_table_factory(options, table);
	rocksdb_block_based_options_destroy(table);
	rocksdb_cache_destroy(cache);
	return options;
}

static bool is_damage(const char *error)
{
	return strstr(error, "Corruption") || strstr(error, "No such file");
}

static void note_damage(struct kv *kv, const char *what)
{
	char *copy = strdup(what), *none = NULL;

	if (!atomic_compare_exchange_strong(&kv->damage, &none, copy))
		free(copy);
}

static void note_failure(struct kv *kv, const char *what)
{
	pthread_mutex_lock(&kv->failure_lock);
	snprintf(kv->failure, sizeof(kv->failure), "%.*s", (int)sizeof(kv->failure) - 1, what);
	pthread_mutex_unlock(&kv->failure_lock);
}

void kv_failure(struct kv *kv, char failure[static KV_FAILURE_BYTES])
{
	pthread_mutex_lock(&kv->failure_lock);
	memcpy(failure, kv->failure, sizeof(kv->failure));
	pthread_mutex_unlock(&kv->failure_lock);
}

/* Takes over RocksDB's message, which may be NULL. */
static int take_error(struct kv *kv, char *error)
{
	if (!error)
		return 0;
	if (is_damage(error))
		note_damage(kv, error);
	note_failure(kv, error);
	rocksdb_free(error);
	return -EIO;
}

/* Likewise, of an opening. */
static int explain_opening(const struct kv *kv, char *error, char *why, size_t why_bytes)
{
	int rc = is_damage(error) ? -EBADMSG : -EIO;

	snprintf(why, why_bytes, "cannot open the database %s: %s", kv->path, error);
	rocksdb_free(error);
	return rc;
}

static void close_database(struct kv *kv)
{
	if (!kv->db)
		return;
	rocksdb_disable_manual_compaction(kv->db);
	if (kv->has_compactor)
		pthread_join(kv->compactor, NULL);
	for (unsigned i = 0; i < KV_FAMILY_COUNT; i++)
		rocksdb_column_family_handle_destroy(kv->families[i]);
	rocksdb_close(kv->db);
	kv->db = NULL;
	kv->write_failed = kv->has_compactor = false;
	kv_mark_end(&kv->mark);
}

static int check_schema(const struct kv *kv, rocksdb_t *db, char *why, size_t why_bytes)
{
	size_t size = 0;
	char *error = NULL, *value = rocksdb_get(db, kv->read_options, SCHEMA_KEY.data, SCHEMA_KEY.size, &size, &error);
	int rc = value ? schema_check_version(slice_of(value, size), why, why_bytes) : 0;

	rocksdb_free(value);
	rocksdb_free(error);
	return rc;
}

/* Without a mark, what cannot be read here is left to open_files(), which makes or reports it. */
static int check_contents(const struct kv *kv, const struct kv_progress *marked, char *why, size_t why_bytes)
{
	char *error = NULL;
	rocksdb_t *db = rocksdb_open_for_read_only(kv->options, kv->path, 0, &error);
	int rc;

	if (!db && marked)
		return explain_opening(kv, error, why, why_bytes);
	rocksdb_free(error);
	if (!db)
		return 0;
	rc = check_schema(kv, db, why, why_bytes);
	if (rc == 0 && marked)
		rc = kv_mark_check_sequence(kv->path, marked, rocksdb_get_latest_sequence_number(db), why, why_bytes);
	rocksdb_close(db);
	return rc;
}

static int is_table(void *context, const char *name)
{
	(void)context;
	return strstr(name, ".sst") != NULL;
}

/* Without that file RocksDB would make a new database, and delete the tables. */
static int check_current(const struct kv *kv, char *why, size_t why_bytes)
{
	if (disk_has_name(kv->path, "CURRENT") != 0 || disk_each_name(kv->path, is_table, NULL) != 1)
		return 0;
	return fail_why(-EBADMSG, why, why_bytes, "%s/CURRENT is missing", kv->path);
}

/*
 * Opening for writing rewrites files, deletes unknown tables and adds missing families, so a read-only look comes
 * first: a damaged database, or another program's, stays as it is. 1: the mark vouches for its manifest and its log.
 */
static int look(const struct kv *kv, char *why, size_t why_bytes)
{
	struct kv_progress progress;
	int rc = kv_mark_read(kv->path, &progress, why, why_bytes), vouched;

	if (rc == -ENOENT) {
		rc = check_current(kv, why, why_bytes);
		return rc < 0 ? rc : check_contents(kv, NULL, why, why_bytes);
	}
	vouched = rc < 0 ? rc : kv_mark_check_manifest(kv->path, &progress, why, why_bytes);
	rc = vouched < 0 ? vouched : check_contents(kv, &progress, why, why_bytes);
	return rc < 0 ? rc : vouched;
}

/*
 * For the family of stored content, whose rows are large and come and go. With levels sized from the last one, about a
 * tenth of the files is deleted rows, in place of a third. Small tables and first levels bound the room that a
 * compaction needs, and how long a deleted row waits for one.
 */
static rocksdb_options_t *make_compact_options(const struct kv *kv)
{
	rocksdb_options_t *options = rocksdb_options_create_copy(kv->options);

	rocksdb_options_set_level_compaction_dynamic_level_bytes(options, 1);
	rocksdb_options_set_target_file_size_base(options, CONTENT_TABLE_BYTES);
	rocksdb_options_set_max_bytes_for_level_base(options, 4 * CONTENT_TABLE_BYTES);
	return options;
}

/* A database that is not `strict` opens with tables missing or damaged. */
static int open_files(struct kv *kv, bool strict, char *why, size_t why_bytes)
{
	const rocksdb_options_t *options[KV_FAMILY_COUNT];
	rocksdb_options_t *own = rocksdb_options_create_copy(kv->options), *compact = make_compact_options(kv);
	char *error = NULL;

	rocksdb_options_set_paranoid_checks(own, strict);
	/* A compaction that met damaged content would end all writing, that of receipts too. */
	rocksdb_options_set_disable_auto_compactions(own, 1);
	for (unsigned i = 0; i < KV_FAMILY_COUNT; i++)
		options[i] = i == KV_SEALED_9 || kv_damage(kv) ? own : i == KV_META ? compact : kv->options;
	if (kv->read_only)
		kv->db = rocksdb_open_for_read_only_column_families(
			own, kv->path, KV_FAMILY_COUNT, family_names, options, kv->families, 0, &error);
	else
		kv->db = rocksdb_open_column_families(
			own, kv->path, KV_FAMILY_COUNT, family_names, options, kv->families, &error);
	rocksdb_options_destroy(own);
	rocksdb_options_destroy(compact);
	if (!error)
		return 0;
	kv->db = NULL;
	return explain_opening(kv, error, why, why_bytes);
}

static int begin_mark(struct kv *kv, char *why, size_t why_bytes)
{
	int rc = kv_mark_begin(&kv->mark, rocksdb_get_latest_sequence_number(kv->db));

	if (rc == 0)
		return 0;
	snprintf(why, why_bytes, "cannot write %s" KV_MARK_SUFFIX ": %s", kv->path, strerror(-rc));
	close_database(kv);
	return -EIO;
}

static int open_database(struct kv *kv, char *why, size_t why_bytes)
{
	int vouched = look(kv, why, why_bytes);
	int rc = vouched < 0 ? vouched : open_files(kv, !kv->read_only, why, why_bytes); /* a reader wants what is left */

	if (rc == -EBADMSG)
		note_damage(kv, why);
	if (rc == -EBADMSG && vouched == 1) /* so the damage lies in a table, and the others can serve */
		rc = open_files(kv, false, why, why_bytes);
	return rc < 0 || kv->read_only ? rc : begin_mark(kv, why, why_bytes);
}

static void on_tables_changed(void *mark)
{
	heap_enrol_thread(); /* it is one of RocksDB's */
	kv_mark_manifest(mark);
}

int kv_open(struct kv **kv, const char *path, bool read_only, char *why, size_t why_bytes)
{
	struct kv *made = calloc(1, sizeof(*made));
	int rc;

	*kv = NULL;
	if (made)
		made->path = strdup(path);
	if (!made || !made->path) {
		free(made);
		return fail_why(-ENOMEM, why, why_bytes, "out of memory");
	}
	pthread_rwlock_init(&made->lock, NULL);
	pthread_mutex_init(&made->failure_lock, NULL);
	made->read_only = read_only;
	made->options = make_options();
	kv_mark_init(&made->mark, made->path);
	kv_flushes_watch(made->options, on_tables_changed, &made->mark);
	made->read_options = rocksdb_readoptions_create();
	made->uncached_options = rocksdb_readoptions_create();
	rocksdb_readoptions_set_fill_cache(made->uncached_options, 0);
	made->write_options = rocksdb_writeoptions_create();
	made->sync_options = rocksdb_writeoptions_create();
	rocksdb_writeoptions_set_sync(made->sync_options, 1);
	rc = open_database(made, why, why_bytes);
	if (rc < 0)
		kv_close(made);
	else
		*kv = made;
	return rc;
}

void kv_close(struct kv *kv)
{
	if (!kv->read_only && !kv_damage(kv) && !kv->write_failed)
		kv_flush(kv);
	close_database(kv);
	kv_mark_fini(&kv->mark);
	rocksdb_writeoptions_destroy(kv->write_options);
	rocksdb_writeoptions_destroy(kv->sync_options);
	rocksdb_readoptions_destroy(kv->read_options);
	rocksdb_readoptions_destroy(kv->uncached_options);
	rocksdb_options_destroy(kv->options);
	pthread_rwlock_destroy(&kv->lock);
	pthread_mutex_destroy(&kv->failure_lock);
	free(kv->damage);
	free(kv->path);
	free(kv);
}

int kv_reopen(struct kv *kv)
{
	char why[1024];
	int rc;

	pthread_rwlock_wrlock(&kv->lock);
	close_database(kv);
	rc = open_database(kv, why, sizeof(why));
	pthread_rwlock_unlock(&kv->lock);
	if (rc < 0)
		note_failure(kv, why);
	return rc < 0 ? -EIO : 0;
}

void kv_suspend(struct kv *kv)
{
	pthread_rwlock_wrlock(&kv->lock);
	close_database(kv);
	pthread_rwlock_unlock(&kv->lock);
}

void kv_flush(struct kv *kv)
{
	pthread_rwlock_rdlock(&kv->lock);
	if (kv->db) {
		uint64_t sequence = rocksdb_get_latest_sequence_number(kv->db);

		if (take_error(kv, kv_flushes_run(kv->db, kv->families, KV_FAMILY_COUNT, true)) == 0)
			kv_mark_sequence(&kv->mark, sequence, true);
	}
	pthread_rwlock_unlock(&kv->lock);
}

int kv_checkpoint(struct kv *kv, const char *path, char *why, size_t why_bytes)
{
	rocksdb_checkpoint_t *checkpoint;
	char *error = NULL;
	bool made = false;

	pthread_rwlock_rdlock(&kv->lock);
	checkpoint = kv->db ? rocksdb_checkpoint_object_create(kv->db, &error) : NULL;
	if (checkpoint) {
		rocksdb_checkpoint_create(checkpoint, path, 0, &error);
		rocksdb_checkpoint_object_destroy(checkpoint);
		made = !error;
	}
	pthread_rwlock_unlock(&kv->lock);
	if (!made)
		snprintf(why, why_bytes, "cannot make a checkpoint of %s: %s", kv->path,
			error ? error : "it is not open");
	if (error && strstr(error, "Corruption")) /* a missing file may be the target's folder */
		note_damage(kv, error);
	rocksdb_free(error);
	return made ? 0 : -EIO;
}

struct kv_batch *kv_batch_open(void)
{
	struct kv_batch *batch = malloc(sizeof(*batch));

	if (batch)
		batch->rows = rocksdb_writebatch_create();
	return batch;
}

void kv_batch_close(struct kv_batch *batch)
{
	rocksdb_writebatch_destroy(batch->rows);
	free(batch);
}

/* A batch that is only cleared keeps the memory of its largest row for good. */
void kv_batch_clear(struct kv_batch *batch)
{
	enum { KEPT_BYTES_MAX = 4 << 20 };
	size_t bytes;

	rocksdb_writebatch_data(batch->rows, &bytes);
	if (bytes <= KEPT_BYTES_MAX) {
		rocksdb_writebatch_clear(batch->rows);
		return;
	}
	rocksdb_writebatch_destroy(batch->rows);
	batch->rows = rocksdb_writebatch_create();
}

/* A batch names a family by its number, which an open database tells; it stays the same when the database is opened
 * again. */
void kv_batch_put(struct kv *kv, struct kv_batch *batch, enum kv_family family, struct slice key, struct slice value)
{
	assert(kv->db);
	rocksdb_writebatch_put_cf(batch->rows, kv->families[family], key.data, key.size, value.data, value.size);
}

void kv_batch_delete(struct kv *kv, struct kv_batch *batch, enum kv_family family, struct slice key)
{
	assert(kv->db);
	rocksdb_writebatch_delete_cf(batch->rows, kv->families[family], key.data, key.size);
}

int kv_write(struct kv *kv, struct kv_batch *batch, bool sync)
{
	char *error = NULL;

	if (!kv->db || kv->write_failed)
		return -EIO;
	rocksdb_set_perf_level(rocksdb_disable); /* By default, each thread counts every comparison of two keys. */
	rocksdb_write(kv->db, sync ? kv->sync_options : kv->write_options, batch->rows, &error);
	kv->write_failed = error != NULL;
	if (!error)
		kv_mark_sequence(&kv->mark, rocksdb_get_latest_sequence_number(kv->db), sync);
	return take_error(kv, error);
}

/*
 * Compaction takes files, so what is still in memory goes into one; if either fails, the space comes back later. So it
 * does where all lies in the first level, which is small then.
 */
void kv_give_back(struct kv *kv, enum kv_family family, struct slice from, struct slice to)
{
	char *error = NULL;

	if (!kv->db)
		return;
	rocksdb_suggest_compact_range_cf(kv->db, kv->families[family], from.data, from.size, to.data, to.size, &error);
	rocksdb_free(error);
	rocksdb_free(kv_flushes_run(kv->db, kv->families, KV_FAMILY_COUNT, false));
}

void kv_compact(struct kv *kv, enum kv_family family)
{
	if (kv->db)
		rocksdb_compact_range_cf(kv->db, kv->families[family], NULL, 0, NULL, 0);
}

static void *compact_meta(void *kv)
{
	kv_compact(kv, KV_META);
	return NULL;
}

/* kv_give_back() needs no thread, but moves deletions down only one level, and not at all if there is only one. */
bool kv_compact_meta_start(struct kv *kv)
{
	if (kv->has_compactor && pthread_tryjoin_np(kv->compactor, NULL) != 0)
		return false;
	kv->has_compactor = kv->db && pthread_create(&kv->compactor, NULL, compact_meta, kv) == 0;
	return kv->has_compactor;
}

/* The files go when the dropped family's last handle does. */
int kv_clear(struct kv *kv, enum kv_family family)
{
	rocksdb_column_family_handle_t *empty = NULL;
	char *error = NULL;

	rocksdb_drop_column_family(kv->db, kv->families[family], &error);
	if (!error)
		empty = rocksdb_create_column_family(kv->db, kv->options, family_names[family], &error);
	if (error)
		return take_error(kv, error);
	rocksdb_column_family_handle_destroy(kv->families[family]);
	kv->families[family] = empty;
	return 0;
}

const char *kv_damage(struct kv *kv)
{
	return atomic_load(&kv->damage);
}

int kv_get(struct kv *kv, enum kv_family family, struct slice key, struct kv_row *row)
{
	rocksdb_pinnableslice_t *pinned = NULL;
	char *error = NULL;
	char *copy = NULL;
	size_t size = 0;

	pthread_rwlock_rdlock(&kv->lock);
	if (kv->db)
		pinned = rocksdb_get_pinned_cf(
			kv->db, kv->read_options, kv->families[family], key.data, key.size, &error);
	if (pinned) {
		const char *value = rocksdb_pinnableslice_value(pinned, &size);

		/* A copy, so that no row outlives the lock: kv_reopen() must not pull memory from under a reader. */
		copy = malloc(size ? size : 1);
		if (copy)
			memcpy(copy, value, size);
		rocksdb_pinnableslice_destroy(pinned);
	}
	bool open = kv->db;
	pthread_rwlock_unlock(&kv->lock);
	if (take_error(kv, error) < 0 || !open || (pinned && !copy))
		return -EIO;
	if (!pinned)
		return -ENOENT;
	row->pinned = copy;
	row->value = slice_of(copy, size);
	return 0;
}

void kv_row_fini(struct kv_row *row)
{
	free(row->pinned);
}

static struct kv_walk *open_walk(struct kv *kv, enum kv_family family, const rocksdb_readoptions_t *options)
{
	struct kv_walk *walk = malloc(sizeof(*walk));

	if (!walk)
		return NULL;
	pthread_rwlock_rdlock(&kv->lock);
	if (!kv->db) {
		pthread_rwlock_unlock(&kv->lock);
		free(walk);
		return NULL;
	}
	walk->kv = kv;
	walk->iterator = rocksdb_create_iterator_cf(kv->db, options, kv->families[family]);
	return walk;
}

struct kv_walk *kv_walk_open(struct kv *kv, enum kv_family family)
{
	return open_walk(kv, family, kv->read_options);
}

struct kv_walk *kv_walk_open_uncached(struct kv *kv, enum kv_family family)
{
	return open_walk(kv, family, kv->uncached_options);
}

void kv_walk_close(struct kv_walk *walk)
{
	(void)kv_walk_error(walk); /* damage is noted even if the caller did not ask */
	rocksdb_iter_destroy(walk->iterator);
	pthread_rwlock_unlock(&walk->kv->lock);
	free(walk);
}

void kv_walk_seek(struct kv_walk *walk, struct slice key)
{
	rocksdb_iter_seek(walk->iterator, key.data, key.size);
}

void kv_walk_seek_back(struct kv_walk *walk, struct slice key)
{
	rocksdb_iter_seek_for_prev(walk->iterator, key.data, key.size);
}

bool kv_walk_valid(const struct kv_walk *walk)
{
	return rocksdb_iter_valid(walk->iterator);
}

void kv_walk_next(struct kv_walk *walk)
{
	rocksdb_iter_next(walk->iterator);
}

void kv_walk_previous(struct kv_walk *walk)
{
	rocksdb_iter_prev(walk->iterator);
}

struct slice kv_walk_key(const struct kv_walk *walk)
{
	struct slice key;

	key.data = rocksdb_iter_key(walk->iterator, &key.size);
	return key;
}

struct slice kv_walk_value(const struct kv_walk *walk)
{
	struct slice value;

	value.data = rocksdb_iter_value(walk->iterator, &value.size);
	return value;
}

int kv_walk_error(const struct kv_walk *walk)
{
	char *error = NULL;

	rocksdb_iter_get_error(walk->iterator, &error);
	return take_error(walk->kv, error);
}
