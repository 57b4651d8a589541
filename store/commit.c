/*
 * Group commit: see commit.h. Rows of KV_META:
 *
 *   "schema"                 u32 version
 *   "node"                   the name under which the database was made
 *   "chain"                  u64 last block, 32 bytes of chain
 *   "counted"                u64 block: the counters' rows add up the receipts of all blocks up to it
 *   "journal/" generation    u64 position: all before it is committed
 *   "retained/" days, "expired"   of retention.c
 *   "user/" ..., "named/" ... of user_names.c
 */
#include "store/commit.h"

#include <assert.h>
#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/heap.h"
#include "core/pack.h"
#include "core/why.h"
#include "store/charges.h"
#include "store/receipt_index.h"
#include "store/schema.h"
#include "store/user_names.h"

struct commit {
	struct kv *kv;
	struct kv_batch *batch;
	struct counters *counters;
	pthread_mutex_t counting; /* held while counters change, and by who looks at them from another thread */
	struct chain_end end;     /* of the last group, pending or not */
	uint64_t counted;         /* the block up to which the counters' rows add up, the pending group's included */
	uint64_t committed_ns;
	bool has_newest;    /* a receipt that needs SCHEMA_NEWEST was gathered */
	bool schema_raised; /* and its group set SCHEMA_NEWEST */
	bool took_all;
	bool pending;
	bool pending_rows; /* and it is of counters' rows alone: no journal is released */
	unsigned first;    /* the journal to begin with, so that none waits behind the others for ever */
	uint64_t positions[COMMIT_JOURNALS_MAX];
	size_t block_bytes;
	unsigned earlier_count; /* of the group's earlier attempts, which have rows of their own in a segment */
	struct receipt receipt;
	struct index_builder index;
	struct block_builder block;
	struct user_names user_names;
};

static struct slice journal_key(char key[static META_JOURNAL_KEY_BYTES], uint64_t generation)
{
	struct packer p = packer_over(key, META_JOURNAL_KEY_BYTES);

	pack_bytes(&p, "journal/", 8);
	pack_be64(&p, generation);
	return slice_of(key, META_JOURNAL_KEY_BYTES);
}

int commit_journal_tail(struct kv *kv, uint64_t generation, uint64_t *tail)
{
	char key[META_JOURNAL_KEY_BYTES];

	return kv_get_numbers(kv, KV_META, journal_key(key, generation), tail, 1, 1);
}

int commit_read_counted(struct kv *kv, uint64_t *block)
{
	return kv_get_numbers(kv, KV_META, SLICE("counted"), block, 1, 1);
}

int commit_read_chain(struct kv *kv, struct chain_end *end)
{
	struct kv_row row;
	int rc = kv_get(kv, KV_META, SLICE("chain"), &row);

	memset(end, 0, sizeof(*end));
	if (rc < 0)
		return rc == -ENOENT ? 0 : rc;
	struct unpacker u = unpacker_over(row.value);
	const char *chain;

	end->block = unpack_u64(&u);
	chain = unpack_bytes(&u, HASH_BYTES);
	if (chain)
		memcpy(end->chain.bytes, chain, HASH_BYTES);
	kv_row_fini(&row);
	return u.bad ? -EBADMSG : 0;
}

int commit_check_schema(struct kv *kv, char *why, size_t why_bytes)
{
	struct kv_row row;
	int rc = kv_get(kv, KV_META, SCHEMA_KEY, &row);

	if (rc < 0)
		return fail_why(rc, why, why_bytes, "cannot read the database's schema version");
	rc = schema_check_version(row.value, why, why_bytes);
	kv_row_fini(&row);
	return rc;
}

static int make_schema(struct commit *commit, const char *node, char *why, size_t why_bytes)
{
	int rc;

	kv_batch_clear(commit->batch);
	schema_put(commit->kv, commit->batch, SCHEMA_VERSION);
	kv_batch_put(commit->kv, commit->batch, KV_META, SLICE("node"), slice_of_string(node ? node : ""));
	rc = kv_write(commit->kv, commit->batch, true);
	if (rc < 0)
		snprintf(why, why_bytes, "cannot write to the database: is the disk full?");
	return rc;
}

static int load_counters(struct commit *commit)
{
	struct kv_walk *walk = kv_walk_open(commit->kv, KV_COUNTERS);
	int rc = walk ? 0 : -EIO;

	if (!walk)
		return rc;
	for (kv_walk_seek(walk, SLICE("")); rc == 0 && kv_walk_valid(walk);) {
		struct slice key = kv_walk_key(walk);

		rc = counters_load(commit->counters, key, kv_walk_value(walk));
		/* There may be millions of these, and none is loaded. */
		if (rc == 0 && key.data[1] == 0 && counter_has_days_alone((uint8_t)key.data[0] ^ COUNTER_OF_DAY))
			kv_walk_seek(walk, slice_of((const char[]){key.data[0], 1}, 2));
		else
			kv_walk_next(walk);
	}
	return kv_walk_finish(walk, rc);
}

static int fetch_counter(void *context, struct slice key, struct packer *value)
{
	const struct commit *commit = context;
	struct kv_row row;
	int rc = kv_get(commit->kv, KV_COUNTERS, key, &row);

	if (rc < 0)
		return rc;
	pack_slice(value, row.value);
	kv_row_fini(&row);
	return 0;
}

static int count_block(struct commit *commit, struct slice value)
{
	struct block_view view;
	int rc = block_view_open(&view, value);

	for (uint32_t i = 0; rc == 0 && i < view.count; i++) {
		struct slice record = block_view_record(&view, i);

		if (record.size == 0)
			continue;
		rc = receipt_decode(record, &commit->receipt);
		if (rc == 0)
			counters_add(commit->counters, &commit->receipt);
	}
	return rc;
}

/* Adds the receipts of the blocks that the rows lack. */
static int count_rest(struct commit *commit)
{
	int rc = 0;

	for (uint64_t block = commit->counted + 1; rc == 0 && block <= commit->end.block; block++) {
		struct kv_row row;

		rc = block_get(commit->kv, block, &row);
		if (rc < 0)
			break;
		rc = count_block(commit, row.value);
		kv_row_fini(&row);
	}
	return rc;
}

/* The last block's time, before which no later one's lies. */
static int load_committed(struct commit *commit)
{
	struct block_view view;
	struct kv_row row;
	int rc;

	if (commit->end.block == 0)
		return 0;
	rc = block_get(commit->kv, commit->end.block, &row);
	if (rc < 0) /* a damaged receipt stops no start: the clock has to do then */
		return rc == -EIO && kv_damage(commit->kv) ? 0 : rc;
	rc = block_view_open(&view, row.value);
	if (rc == 0)
		commit->committed_ns = view.committed_ns;
	kv_row_fini(&row);
	return rc;
}

int commit_open(struct commit **commit, struct kv *kv, const char *node, char *why, size_t why_bytes)
{
	struct commit *made = heap_table(sizeof(*made));
	int rc = -ENOMEM;

	*commit = NULL;
	snprintf(why, why_bytes, "out of memory");
	if (!made)
		return -ENOMEM;
	made->kv = kv;
	pthread_mutex_init(&made->counting, NULL);
	made->batch = kv_batch_open();
	if (!made->batch || counters_open(&made->counters) < 0)
		goto fail;
	counters_fetch_by(made->counters, fetch_counter, made);
	rc = commit_check_schema(kv, why, why_bytes);
	if (rc == -ENOENT)
		rc = make_schema(made, node, why, why_bytes);
	if (rc < 0)
		goto fail;
	snprintf(why, why_bytes, "the database is damaged: its chain's end or its counters cannot be read");
	rc = commit_read_chain(kv, &made->end);
	if (rc == 0)
		rc = load_committed(made);
	if (rc == 0)
		rc = commit_read_counted(kv, &made->counted);
	if (rc == 0)
		rc = load_counters(made);
	if (rc == 0)
		rc = count_rest(made);
	if (rc < 0)
		goto fail;
	*commit = made;
	return 0;
fail:
	commit_close(made);
	return rc;
}

void commit_close(struct commit *commit)
{
	if (commit->counters)
		counters_close(commit->counters);
	if (commit->batch)
		kv_batch_close(commit->batch);
	pthread_mutex_destroy(&commit->counting);
	free(commit);
}

/* Takes from one journal what fits into the group. Counters change here: from then on the group is written, now or
 * later. */
static int take_from(struct commit *commit, struct journal *journal, uint64_t *position)
{
	uint64_t next = *position;
	struct slice record;

	while (journal_next(journal, &next, &record)) {
		if (receipt_decode(record, &commit->receipt) < 0)
			return -EBADMSG;
		if (commit->receipt.earlier_charges.size)
			commit->earlier_count += charges_earlier_count(&commit->receipt);
		if (!block_builder_fits(&commit->block, record.size) ||
			commit->block.count + commit->earlier_count >= BLOCK_RECEIPTS_MAX) {
			commit->took_all = false;
			return 0;
		}
		commit->has_newest |= commit->receipt.version >= SCHEMA_NEWEST_RECEIPT_VERSION;
		block_builder_add(&commit->block, record);
		index_builder_add(&commit->index, &commit->receipt.request_id);
		counters_add(commit->counters, &commit->receipt);
		if (commit->receipt.user_name.data)
			user_names_note(&commit->user_names, commit->kv, commit->batch, &commit->receipt);
		if (commit->receipt.wall_ns > commit->committed_ns)
			commit->committed_ns = commit->receipt.wall_ns;
		*position = next;
	}
	*position = next;
	return 0;
}

static int gather(struct commit *commit, struct journal *const *journals, unsigned count)
{
	int rc = 0;

	kv_batch_clear(commit->batch);
	block_builder_clear(&commit->block);
	index_builder_clear(&commit->index);
	commit->earlier_count = 0;
	commit->took_all = true;
	for (unsigned i = 0; i < count; i++)
		commit->positions[i] = journal_tail(journals[i]);
	for (unsigned i = 0; rc == 0 && i < count; i++) {
		unsigned which = (commit->first + i) % count;

		rc = take_from(commit, journals[which], &commit->positions[which]);
	}
	commit->took_all &= rc == 0;
	commit->first = count ? (commit->first + 1) % count : 0;
	/* What came before a record that cannot be read is counted already and goes out; the next group meets it first.
	 */
	return commit->block.count ? 0 : rc;
}

static void put_index(void *context, struct slice key, struct slice value)
{
	struct commit *commit = context;

	kv_batch_put(commit->kv, commit->batch, KV_INDEX, key, value);
}

static void put_counter(void *context, struct slice key, struct slice value)
{
	struct commit *commit = context;

	kv_batch_put(commit->kv, commit->batch, KV_COUNTERS, key, value);
}

static void put_counters(struct commit *commit)
{
	counters_take_touched(commit->counters, put_counter, commit);
	commit->counted = commit->end.block;
	kv_batch_put_numbers(commit->kv, commit->batch, KV_META, SLICE("counted"), &commit->counted, 1);
}

static void put_meta(struct commit *commit, struct journal *const *journals, unsigned count)
{
	char key[META_JOURNAL_KEY_BYTES], value[8 + HASH_BYTES];
	struct packer p = PACKER(value);

	pack_u64(&p, commit->end.block);
	pack_bytes(&p, commit->end.chain.bytes, HASH_BYTES);
	kv_batch_put(commit->kv, commit->batch, KV_META, SLICE("chain"), slice_of(value, sizeof(value)));
	for (unsigned i = 0; i < count; i++) {
		if (commit->positions[i] == journal_tail(journals[i]))
			continue;
		kv_batch_put_numbers(commit->kv, commit->batch, KV_META,
			journal_key(key, journal_generation(journals[i])), &commit->positions[i], 1);
	}
}

static void raise_schema(struct commit *commit)
{
	static_assert(RECEIPT_VERSION == 14, "a new version of receipts raises SCHEMA_NEWEST");
	if (commit->has_newest && !commit->schema_raised)
		schema_put(commit->kv, commit->batch, SCHEMA_NEWEST);
	commit->schema_raised = commit->has_newest;
}

static void build_batch(struct commit *commit, struct journal *const *journals, unsigned count, uint64_t wall_ns)
{
	struct slice value;
	char key[8];

	if (wall_ns > commit->committed_ns)
		commit->committed_ns = wall_ns;
	commit->end.block++;
	value = block_builder_finish(&commit->block, &commit->end.chain, commit->committed_ns);
	commit->block_bytes = value.size;
	block_key(key, commit->end.block);
	kv_batch_put(commit->kv, commit->batch, KV_RECEIPTS, slice_of(key, sizeof(key)), value);
	index_builder_rows(&commit->index, commit->end.block, put_index, commit);
	if (commit->end.block - commit->counted >= COUNTED_BLOCKS_MAX)
		put_counters(commit);
	put_meta(commit, journals, count);
	raise_schema(commit);
}

int commit_gather(struct commit *commit, struct journal *const *journals, unsigned count, uint64_t wall_ns)
{
	int rc;

	assert(count <= COMMIT_JOURNALS_MAX);
	if (commit->pending)
		return 1;
	pthread_mutex_lock(&commit->counting);
	rc = gather(commit, journals, count);
	commit->pending = rc == 0 && commit->block.count;
	if (commit->pending)
		build_batch(commit, journals, count, wall_ns);
	pthread_mutex_unlock(&commit->counting);
	return rc < 0 ? rc : commit->pending;
}

bool commit_took_all(const struct commit *commit)
{
	return commit->took_all;
}

int commit_group(struct commit *commit, struct journal *const *journals, unsigned count, uint64_t wall_ns, bool sync)
{
	int rc;

	if (commit->pending_rows) {
		rc = kv_write(commit->kv, commit->batch, sync);
		if (rc < 0)
			return rc;
		commit->pending = commit->pending_rows = false;
	}
	rc = commit_gather(commit, journals, count, wall_ns);
	if (rc <= 0)
		return rc;
	/* All its rows are absolute, so a batch that was written although the write failed may be written again. */
	rc = kv_write(commit->kv, commit->batch, sync);
	if (rc < 0)
		return rc;
	commit->pending = false;
	for (unsigned i = 0; i < count; i++)
		journal_release(journals[i], commit->positions[i]);
	return (int)commit->block.count;
}

int commit_write_counters(struct commit *commit, bool sync)
{
	int rc;

	assert(!commit->pending);
	if (commit->counted == commit->end.block)
		return 0;
	kv_batch_clear(commit->batch);
	pthread_mutex_lock(&commit->counting);
	put_counters(commit);
	pthread_mutex_unlock(&commit->counting);
	rc = kv_write(commit->kv, commit->batch, sync);
	commit->pending = commit->pending_rows = rc < 0;
	return rc;
}

uint64_t commit_counted(const struct commit *commit)
{
	return commit->counted;
}

bool commit_pending(const struct commit *commit)
{
	return commit->pending;
}

struct counter commit_total(const struct commit *commit)
{
	return counters_total(commit->counters);
}

int commit_copy_recents(const struct commit *commit, struct recents *recents)
{
	return counters_copy_recents(commit->counters, recents);
}

struct counter commit_sum_of_days(
	struct commit *commit, enum counter_dimension dimension, struct slice name, uint32_t from_day, uint32_t to_day)
{
	char memory[COUNTER_KEY_BYTES_MAX];
	struct counter sum = {0};

	pthread_mutex_lock(&commit->counting);
	for (uint32_t day = from_day; day <= to_day; day++) {
		struct slice key = slice_of(memory, counters_day_key(memory, dimension, day, name));
		const struct counter *known = counters_find(commit->counters, key);
		struct counter counter;

		if (!known && commit_read_counter(commit->kv, key, &counter) < 0)
			continue;
		counter_add(&sum, known ? known : &counter);
	}
	pthread_mutex_unlock(&commit->counting);
	return sum;
}

bool commit_next_spelling(
	struct commit *commit, const char *workspace, const char *address, char spelling[static STORE_SPELLING_BYTES])
{
	bool is_found;

	pthread_mutex_lock(&commit->counting);
	is_found = counters_next_spelling(commit->counters, workspace, address, spelling);
	pthread_mutex_unlock(&commit->counting);
	return is_found;
}

int64_t commit_total_nusd(struct commit *commit, struct slice key)
{
	const struct counter *counter;
	int64_t total_nusd;

	pthread_mutex_lock(&commit->counting);
	counter = counters_find(commit->counters, key);
	total_nusd = counter ? counter->spend_nusd : 0;
	pthread_mutex_unlock(&commit->counting);
	return total_nusd;
}

size_t commit_bytes(const struct commit *commit)
{
	return commit->block_bytes;
}

static bool is_current(struct slice key, struct journal *const *journals, unsigned count)
{
	char current[META_JOURNAL_KEY_BYTES];

	for (unsigned i = 0; i < count; i++)
		if (slice_equal(key, journal_key(current, journal_generation(journals[i]))))
			return true;
	return false;
}

int commit_forget_journals(struct commit *commit, struct journal *const *journals, unsigned count)
{
	struct kv_walk *walk = kv_walk_open(commit->kv, KV_META);
	int rc;

	assert(!commit->pending);
	if (!walk)
		return -EIO;
	kv_batch_clear(commit->batch);
	for (kv_walk_seek(walk, SLICE("journal/")); kv_walk_valid(walk); kv_walk_next(walk)) {
		struct slice key = kv_walk_key(walk);

		if (!slice_starts_with(key, SLICE("journal/")))
			break;
		if (!is_current(key, journals, count))
			kv_batch_delete(commit->kv, commit->batch, KV_META, key);
	}
	rc = kv_walk_finish(walk, 0);
	return rc < 0 ? rc : kv_write(commit->kv, commit->batch, false);
}
