/*
 * The database as this folder uses it: ordered rows of bytes in a few families, batches that are written whole or not
 * at all, look-ups and walks. Two implementations are chosen at link time: kv_rocksdb.c and the simulation's.
 *
 * One thread writes; any number read. A slice that a look-up or a walk hands out lives until the next call on it.
 */
#ifndef STORE_KV_H
#define STORE_KV_H

#include "core/pack.h"
#include "core/slice.h"

#include <assert.h>
#include <errno.h>

/* KV_SEALED_9 held all sealed rows in schema 9. It is only read and cleared, and never compacted. */
enum kv_family { KV_META, KV_RECEIPTS, KV_INDEX, KV_COUNTERS, KV_RECORDS, KV_SEALED_9, KV_FAMILY_COUNT };

struct kv;
struct kv_batch;
struct kv_walk;

/* The file PATH.mark records how far the database had come (kv_mark.h). Whoever moves a database away removes it. */
#define KV_MARK_SUFFIX ".mark"

/*
 * Makes the database at `path` when it is missing, unless `read_only`. On failure `why` says what is wrong; -EBADMSG:
 * it is damaged or has lost writes, and its files are as they were. If only a table is damaged, it may open with
 * kv_damage() set, and reads of that table fail.
 */
int kv_open(struct kv **kv, const char *path, bool read_only, char *why, size_t why_bytes);
void kv_close(struct kv *kv); /* moves what lies only in its log into tables */

/*
 * After a failed write the database accepts nothing more: this closes and opens it, waiting for walks to end. 0, or
 * -EIO, then every call fails until a later one succeeds. The thread that writes calls it.
 */
int kv_reopen(struct kv *kv);

/* For store/succession.c; the simulation has none of these three. */
void kv_suspend(struct kv *kv); /* closes the files until kv_reopen() */
void kv_flush(struct kv *kv);   /* a failure shows at the next write */
[[nodiscard]] int kv_checkpoint(
	struct kv *kv, const char *path, char *why, size_t why_bytes); /* a database that shares its tables */

struct kv_batch *kv_batch_open(void);
void kv_batch_close(struct kv_batch *batch);
void kv_batch_clear(struct kv_batch *batch);
void kv_batch_put(struct kv *kv, struct kv_batch *batch, enum kv_family family, struct slice key, struct slice value);
void kv_batch_delete(struct kv *kv, struct kv_batch *batch, enum kv_family family, struct slice key);

/* All of the batch, or nothing: 0 or -EIO. With `sync` it survives a power cut. The batch keeps its rows either way. */
[[nodiscard]] int kv_write(struct kv *kv, struct kv_batch *batch, bool sync);

/*
 * Rows of that range were removed or replaced by shorter ones: their space is to come back without waiting for later
 * writes. Begins it and does not wait; what was written last may need a second call, some time later.
 */
void kv_give_back(struct kv *kv, enum kv_family family, struct slice from, struct slice to);

/* Rewrites a family without its deleted rows, and waits for that. */
void kv_compact(struct kv *kv, enum kv_family family);

/* Starts the same for KV_META in another thread; closing cancels it. False: the last one still runs, or none can. */
bool kv_compact_meta_start(struct kv *kv);

/* Removes all rows of a family other than KV_META, without reading them. Nobody else uses the database meanwhile. */
[[nodiscard]] int kv_clear(struct kv *kv, enum kv_family family);

/* The first report of damage that any call met, which names the file; NULL: none did. */
const char *kv_damage(struct kv *kv);

/* The database's own words for its latest error; empty if it had none. Any thread. */
enum { KV_FAILURE_BYTES = 512 };
void kv_failure(struct kv *kv, char failure[static KV_FAILURE_BYTES]);

/* A row found; its value lives until kv_row_fini(). */
struct kv_row {
	struct slice value;
	void *pinned;
};

/* 0, -ENOENT or -EIO; only on 0 is there something to release. */
int kv_get(struct kv *kv, enum kv_family family, struct slice key, struct kv_row *row);
void kv_row_fini(struct kv_row *row);

/* A view of one family as it is now. It starts nowhere: seek first. NULL when the database is not open. */
struct kv_walk *kv_walk_open(struct kv *kv, enum kv_family family);
struct kv_walk *kv_walk_open_uncached(struct kv *kv, enum kv_family family); /* what it reads is not kept in memory */
void kv_walk_close(struct kv_walk *walk);
void kv_walk_seek(struct kv_walk *walk, struct slice key);      /* to the first row >= key */
void kv_walk_seek_back(struct kv_walk *walk, struct slice key); /* to the last row <= key */
bool kv_walk_valid(const struct kv_walk *walk);
void kv_walk_next(struct kv_walk *walk);
void kv_walk_previous(struct kv_walk *walk);
struct slice kv_walk_key(const struct kv_walk *walk);
struct slice kv_walk_value(const struct kv_walk *walk);
int kv_walk_error(const struct kv_walk *walk); /* 0, or -EIO: it ended early */

/* ---- common uses of the calls above, the same for both implementations ---- */

/* Closes the walk. Returns `rc`, or the walk's own error if `rc` is 0. */
static inline int kv_walk_finish(struct kv_walk *walk, int rc)
{
	if (rc == 0)
		rc = kv_walk_error(walk);
	kv_walk_close(walk);
	return rc;
}

/*
 * Visits the rows whose keys begin with `prefix`, until a visit returns other than 0. A visit gets what follows the
 * prefix as its key. With a NULL `visit` the rows are only read. Returns 0, -EIO, or the last visit's result.
 */
static inline int kv_each(struct kv *kv, enum kv_family family, struct slice prefix,
	int (*visit)(void *context, struct slice key, struct slice value), void *context)
{
	struct kv_walk *walk = kv_walk_open(kv, family);
	int rc = 0;

	if (!walk)
		return -EIO;
	for (kv_walk_seek(walk, prefix); rc == 0 && kv_walk_valid(walk) && slice_starts_with(kv_walk_key(walk), prefix);
		kv_walk_next(walk))
		rc = visit ? visit(context, slice_after(kv_walk_key(walk), prefix.size), kv_walk_value(walk)) : 0;
	return kv_walk_finish(walk, rc);
}

/* Whether the row has that value: 1, 0, -ENOENT or -EIO. */
static inline int kv_holds(struct kv *kv, enum kv_family family, struct slice key, struct slice value)
{
	struct kv_row row;
	int rc = kv_get(kv, family, key, &row);

	if (rc < 0)
		return rc;
	rc = slice_equal(row.value, value);
	kv_row_fini(&row);
	return rc;
}

/* Makes all earlier writes survive a power cut. 0, -EIO or -ENOMEM. */
[[nodiscard]] static inline int kv_sync(struct kv *kv)
{
	struct kv_batch *batch = kv_batch_open();
	int rc;

	if (!batch)
		return -ENOMEM;
	rc = kv_write(kv, batch, true);
	kv_batch_close(batch);
	return rc;
}

/* Writes one row of KV_META, or deletes it if `value` has NULL data. 0, -EIO or -ENOMEM. */
[[nodiscard]] static inline int kv_set_meta(struct kv *kv, struct slice key, struct slice value, bool sync)
{
	struct kv_batch *batch = kv_batch_open();
	int rc;

	if (!batch)
		return -ENOMEM;
	if (value.data)
		kv_batch_put(kv, batch, KV_META, key, value);
	else
		kv_batch_delete(kv, batch, KV_META, key);
	rc = kv_write(kv, batch, sync);
	kv_batch_close(batch);
	return rc;
}

/*
 * Reads a row of up to `count` u64. Those that it lacks are 0, and all are when the row is not there. 0, -EIO, or
 * -EBADMSG: it has fewer than `least`, or ends within one.
 */
static inline int kv_get_numbers(
	struct kv *kv, enum kv_family family, struct slice key, uint64_t *numbers, unsigned least, unsigned count)
{
	struct kv_row row;
	struct unpacker u;
	int rc = kv_get(kv, family, key, &row);

	memset(numbers, 0, count * sizeof(*numbers));
	if (rc < 0)
		return rc == -ENOENT ? 0 : rc;
	u = unpacker_over(row.value);
	for (unsigned i = 0; i < count && (i < least || unpack_has_more(&u)); i++)
		numbers[i] = unpack_u64(&u);
	kv_row_fini(&row);
	return u.bad ? -EBADMSG : 0;
}

static inline void kv_batch_put_numbers(struct kv *kv, struct kv_batch *batch, enum kv_family family, struct slice key,
	const uint64_t *numbers, unsigned count)
{
	char value[4 * sizeof(*numbers)];
	struct packer p = PACKER(value);

	for (unsigned i = 0; i < count; i++)
		pack_u64(&p, numbers[i]);
	assert(!p.full);
	kv_batch_put(kv, batch, family, key, packed(&p));
}

#endif
