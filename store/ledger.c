/* Rows of the ledger: written by the writer, in the order in which they come. See ledger.h. */
#include "store/ledger.h"

#include <assert.h>
#include <errno.h>

#include "core/pack.h"
#include "store/store_internal.h"

enum { VERSION = 1, KEY_BYTES_MAX = 256, VALUE_BYTES_MAX = 512 };

const char *ledger_kind_name(enum ledger_kind kind)
{
	static const char *const names[LEDGER_KINDS] = {"deposit", "refund", "auto_reload"};

	return kind < LEDGER_KINDS ? names[kind] : "?";
}

bool ledger_row_read(struct slice value, struct ledger_row *row)
{
	struct unpacker u = unpacker_over(value);
	uint8_t version = unpack_u8(&u), kind = unpack_u8(&u);

	row->kind = kind;
	row->wall_ns = unpack_u64(&u);
	row->amount_nusd = (int64_t)unpack_u64(&u);
	row->credit_nusd = (int64_t)unpack_u64(&u);
	row->note = unpack_slice(&u, unpack_u8(&u));
	row->reference = unpack_slice(&u, unpack_u8(&u));
	return !u.bad && u.at == u.end && version == VERSION && kind < LEDGER_KINDS;
}

static struct slice prefix_of(char key[static KEY_BYTES_MAX], char table, struct slice workspace)
{
	struct packer p = packer_over(key, KEY_BYTES_MAX);

	pack_u8(&p, (uint8_t)table);
	pack_slice(&p, workspace);
	pack_u8(&p, 0);
	return p.full ? slice_of(NULL, 0) : packed(&p);
}

static int read_last(struct kv *kv, struct slice prefix, struct ledger_state *state)
{
	char key[KEY_BYTES_MAX + 8];
	struct packer p = PACKER(key);
	struct kv_walk *walk = kv_walk_open(kv, KV_RECORDS);
	struct ledger_row row;
	int rc;

	*state = (struct ledger_state){0};
	if (!walk)
		return -EIO;
	pack_slice(&p, prefix);
	pack_be64(&p, UINT64_MAX);
	kv_walk_seek_back(walk, packed(&p));
	rc = kv_walk_error(walk);
	if (rc == 0 && kv_walk_valid(walk) && slice_starts_with(kv_walk_key(walk), prefix)) {
		struct slice number = slice_after(kv_walk_key(walk), prefix.size);
		struct unpacker u = unpacker_over(number);

		state->number = unpack_be64(&u);
		rc = u.bad || !ledger_row_read(kv_walk_value(walk), &row) ? -EIO : 0;
		state->credit_nusd = rc == 0 ? row.credit_nusd : 0;
	}
	kv_walk_close(walk);
	return rc;
}

int ledger_state(const struct store *store, struct slice workspace, struct ledger_state *state)
{
	char key[KEY_BYTES_MAX];

	return read_last(store->kv, prefix_of(key, 'l', workspace), state);
}

int ledger_each_row(const struct store *store, struct slice workspace, uint64_t after,
	int (*visit)(void *context, uint64_t number, const struct ledger_row *row), void *context)
{
	char key[KEY_BYTES_MAX + 8];
	size_t prefix_bytes = prefix_of(key, 'l', workspace).size;

	for (uint64_t number = after + 1;; number++) {
		struct packer p = PACKER(key);
		struct ledger_row row;
		struct kv_row found;
		int rc;

		p.at += prefix_bytes;
		pack_be64(&p, number);
		rc = kv_get(store->kv, KV_RECORDS, packed(&p), &found);
		if (rc < 0)
			return rc == -ENOENT ? 0 : rc;
		rc = ledger_row_read(found.value, &row) ? visit(context, number, &row) : -EIO;
		kv_row_fini(&found);
		if (rc < 0)
			return rc;
	}
}

bool ledger_has_recent_calls(const struct store *store, struct slice workspace, uint32_t day)
{
	return commit_sum_of_days(store->commit, COUNTER_WORKSPACE, workspace, day ? day - 1 : 0, day).receipts > 0;
}

struct ledger_day ledger_day(const struct store *store, struct slice workspace, uint32_t day)
{
	struct counter hosted = commit_sum_of_days(store->commit, COUNTER_HOSTED, workspace, day, day);

	return (struct ledger_day){.day = day,
		.spend_nusd = store_spend_nusd(store, COUNTER_WORKSPACE, workspace, SLICE(""), day, day),
		.hosted_nusd = hosted.spend_nusd,
		.hosted_calls = (int64_t)hosted.receipts};
}

/* ---- a new row, on the writer's thread ---- */

static struct slice reference_key(char key[static KEY_BYTES_MAX], const struct ledger_post *post)
{
	struct slice prefix = prefix_of(key, 'r', post->workspace);

	if (prefix.size + post->reference.size > KEY_BYTES_MAX)
		return slice_of(NULL, 0);
	memcpy(key + prefix.size, post->reference.data, post->reference.size);
	return slice_of(key, prefix.size + post->reference.size);
}

/* Whether the row that the post repeats has its kind and its amount: 0, or -EEXIST if not, or -EIO. */
static int compare_with_row(struct kv *kv, struct slice prefix, const struct ledger_post *post)
{
	char key[KEY_BYTES_MAX + 8];
	struct packer p = PACKER(key);
	struct ledger_row row;
	struct kv_row found;
	int rc = -EIO;

	pack_slice(&p, prefix);
	pack_be64(&p, post->number);
	if (kv_get(kv, KV_RECORDS, packed(&p), &found) < 0)
		return -EIO;
	if (ledger_row_read(found.value, &row))
		rc = row.kind == post->kind && row.amount_nusd == post->amount_nusd ? 0 : -EEXIST;
	kv_row_fini(&found);
	return rc;
}

/* 1: the reference is known, and whose number it has. */
static int find_reference(struct kv *kv, struct ledger_post *post)
{
	char key[KEY_BYTES_MAX];
	struct kv_row row;
	int rc;

	if (!post->reference.data)
		return 0;
	rc = kv_get(kv, KV_RECORDS, reference_key(key, post), &row);
	if (rc < 0)
		return rc == -ENOENT ? 0 : rc;
	struct unpacker u = unpacker_over(row.value);

	post->number = unpack_u64(&u);
	post->repeated = true;
	kv_row_fini(&row);
	return u.bad ? -EIO : 1;
}

static void put_text(struct packer *p, struct slice text)
{
	pack_u8(p, (uint8_t)text.size);
	pack_slice(p, text);
}

static void put_row(struct kv *kv, struct kv_batch *batch, struct slice prefix, const struct ledger_post *post)
{
	char key[KEY_BYTES_MAX + 8], value[VALUE_BYTES_MAX];
	struct packer k = PACKER(key), v = PACKER(value);

	pack_slice(&k, prefix);
	pack_be64(&k, post->number);
	pack_u8(&v, VERSION);
	pack_u8(&v, (uint8_t)post->kind);
	pack_u64(&v, post->wall_ns);
	pack_u64(&v, (uint64_t)post->amount_nusd);
	pack_u64(&v, (uint64_t)post->state.credit_nusd);
	put_text(&v, post->note);
	put_text(&v, post->reference);
	assert(!v.full); /* a row is never changed, so one that is cut would spoil the ledger for good */
	kv_batch_put(kv, batch, KV_RECORDS, packed(&k), packed(&v));
}

static void put_reference(struct kv *kv, struct kv_batch *batch, const struct ledger_post *post)
{
	char key[KEY_BYTES_MAX];

	if (post->reference.data)
		kv_batch_put_numbers(kv, batch, KV_RECORDS, reference_key(key, post), &post->number, 1);
}

static int add_row(struct store *store, struct ledger_post *post)
{
	char key[KEY_BYTES_MAX];
	struct slice prefix = prefix_of(key, 'l', post->workspace);
	int rc = read_last(store->kv, prefix, &post->state);
	struct kv_batch *batch;

	if (rc == 0)
		rc = find_reference(store->kv, post);
	if (rc > 0 && post->kind != LEDGER_AUTO_RELOAD) /* A top-up's amount may be changed while it is open. */
		return compare_with_row(store->kv, prefix, post);
	if (rc != 0)
		return rc < 0 ? rc : 0;
	if (post->amount_nusd > LEDGER_SUM_MAX_NUSD - post->state.credit_nusd)
		return -ERANGE;
	batch = kv_batch_open();
	if (!batch)
		return -EIO;
	post->number = ++post->state.number;
	post->state.credit_nusd += post->amount_nusd;
	put_row(store->kv, batch, prefix, post);
	put_reference(store->kv, batch, post);
	rc = writer_write(&store->writer, batch);
	kv_batch_close(batch);
	return rc;
}

DEFINE_REPLY(on_posted, struct ledger_post, letter)

static void on_post(struct letter *letter)
{
	struct ledger_post *post = container_of(letter, struct ledger_post, letter);

	assert_on_shard(&post->store->writer.shard);
	post->result = add_row(post->store, post);
	shard_send(post->shard, letter, on_posted, &post->store->writer.shard);
}

void ledger_post_start(struct store *store, struct ledger_post *post)
{
	assert(post->amount_nusd > 0);
	post->store = store;
	post->repeated = false;
	shard_send(&store->writer.shard, &post->letter, on_post, post->shard);
}
