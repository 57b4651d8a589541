/* A search gives the same result with all, some or none of its segments, even while they come and go. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/clock.h"
#include "store/commit.h"
#include "store/reader.h"
#include "store/retention.h"
#include "store/search/indexer.h"
#include "store/search/summaries.h"
#include "store/tests/receipts.h"

enum { SEED = 7, RECEIPTS = 3 * SEGMENT_ROWS + 2000, APART_S = 10, RARE_EVERY = 5003, QUERIES = 85 };
enum { FAILS_EVERY = 13, FAILURE_NUSD = 700 };

#define FIRST_NS (TEST_FIRST_S * NS_PER_S)
#define SPAN_NS (NS_PER_S * RECEIPTS * APART_S)

struct world {
	char dir[64];
	struct kv *kv;
	struct kv_batch *batch;
	struct commit *commit;
};

static struct slice billed_failure(void)
{
	static char memory[64];
	struct packer p = PACKER(memory);

	receipt_pack_charge(
		&p, &(struct receipt_charge){.provider = SLICE("failing"), .provider_cost_nusd = FAILURE_NUSD});
	return packed(&p);
}

/* Calls end out of order, and many begin at the same time. */
static void make_receipt(struct receipt *receipt, uint64_t n, char user[static 16])
{
	struct rand rand;

	rand_seed(&rand, SEED * RECEIPTS + n);
	test_receipt(receipt, n);
	receipt->wall_ns = FIRST_NS + (n + rand_below(&rand, 600)) * APART_S * NS_PER_S;
	receipt->latency_ns = rand_below(&rand, 1000) * NS_PER_MS;
	receipt->ttft_ns = n % 3 ? receipt->latency_ns / 3 : 0;
	snprintf(user, 16, "user-%u", (unsigned)rand_below(&rand, 3000));
	receipt->user = n % 9 ? slice_of_string(user) : SLICE_NONE;
	receipt->team = n % 5 == 1 ? SLICE("red") : n % 5 == 2 ? SLICE("blue") : n % 5 ? SLICE("green") : SLICE_NONE;
	receipt->address = n % 4 ? slice_of(n % 4 == 1 ? "\x0a\0\0\1" : "\x0a\0\0\2", 4) : SLICE_NONE;
	receipt->external_id = n % 2 ? receipt->user : SLICE_NONE;
	receipt->miss = (uint8_t)(n % MISS_COUNT);
	receipt->miss_nusd = (int64_t)n * receipt->miss;
	receipt->cache_write_tokens = n % 50;
	receipt->earlier_charges = n % FAILS_EVERY ? SLICE_NONE : billed_failure();
	receipt->tag_count = n % RARE_EVERY == 17 ? 2 : n % 7 != 0;
	receipt->tags[1] = (struct receipt_tag){SLICE("job"), SLICE("rare")};
	receipt->redactions = n % 11 == 1 ? SLICE("email=2,phone=1") : n % 11 == 2 ? SLICE("phone=3") : SLICE_NONE;
}

static int open_world(void **state)
{
	struct world *world = *state = malloc(sizeof(*world));
	struct journal *journal;
	struct receipt receipt;
	char why[256], user[16];

	*world = (struct world){.dir = "/tmp/tollgate-search-XXXXXX", .batch = kv_batch_open()};
	assert_non_null(mkdtemp(world->dir));
	assert_int_equal(kv_open(&world->kv, world->dir, false, why, sizeof(why)), 0);
	assert_int_equal(commit_open(&world->commit, world->kv, "node-1", why, sizeof(why)), 0);
	assert_int_equal(journal_open(&journal, NULL, 1 << 20, 1), 0);
	for (uint64_t n = 0; n < RECEIPTS; n++) {
		char *room = journal_reserve(journal, RECEIPT_BYTES_MAX);

		make_receipt(&receipt, n, user);
		journal_append(journal, (size_t)receipt_encode(&receipt, room, RECEIPT_BYTES_MAX));
		if (n % 97 < 2 || n == RECEIPTS - 1)
			assert_true(commit_group(world->commit, &journal, 1, 0, false) > 0);
	}
	journal_close(journal);
	return 0;
}

static int close_world(void **state)
{
	struct world *world = *state;
	char command[128];

	commit_close(world->commit);
	kv_batch_close(world->batch);
	kv_close(world->kv);
	snprintf(command, sizeof(command), "rm -rf '%s' '%s" KV_MARK_SUFFIX "'", world->dir, world->dir);
	free(world);
	return system(command);
}

static void write_batch(struct world *world)
{
	assert_int_equal(kv_write(world->kv, world->batch, false), 0);
	kv_batch_clear(world->batch);
}

static uint64_t wrong_block(struct world *world)
{
	uint64_t block;

	assert_int_equal(indexer_check(world->kv, &block), 0);
	return block;
}

static void index_all(struct world *world)
{
	struct indexer indexer = {0};

	while (indexer_is_due(&indexer, RECEIPTS))
		assert_int_equal(indexer_step(&indexer, world->kv, RECEIPTS), 0);
	indexer_reset(&indexer);
	assert_int_equal(wrong_block(world), 0);
}

static void remove_segments(struct world *world, uint64_t first_block, uint64_t last_block)
{
	assert_int_equal(segments_remove(world->kv, world->batch, first_block, last_block), 0);
	write_batch(world);
}

static unsigned count_rows(struct world *world, struct slice prefix)
{
	struct kv_walk *walk = kv_walk_open(world->kv, KV_INDEX);
	unsigned count = 0;

	for (kv_walk_seek(walk, prefix); kv_walk_valid(walk); kv_walk_next(walk))
		count += slice_starts_with(kv_walk_key(walk), prefix);
	kv_walk_close(walk);
	return count;
}

static struct store_query draw_query(unsigned n)
{
	static const struct receipt_filter filters[] = {{.since_ns = 0},
		{.equals[DIMENSION_KEY] = SLICE_INIT("vk_two"), .equals[DIMENSION_STATUS_CLASS] = SLICE_INIT("5xx")},
		{.equals[DIMENSION_USER] = SLICE_INIT("user-5")}, {.equals[DIMENSION_USER] = SLICE_INIT("")},
		{.equals[DIMENSION_TAG] = SLICE_INIT("job=rare")}, {.equals[DIMENSION_TAG] = SLICE_INIT("")},
		{.equals[DIMENSION_MODEL] = SLICE_INIT("absent")}, {.min_latency_ms = 990, .min_cost_nusd = 30000},
		{.equals[DIMENSION_GUARDRAIL] = SLICE_INIT("phone")}, {.equals[DIMENSION_GUARDRAIL] = SLICE_INIT("")},
		{.equals[DIMENSION_GUARDRAIL] = SLICE_INIT("email,phone")},
		{.equals[DIMENSION_ADDRESS] = SLICE_INIT("10.0.0.2")},
		{.equals[DIMENSION_MISS] = SLICE_INIT("expired")}, {.external_id = SLICE_INIT("user-5")},
		{.external_id = SLICE_INIT("absent")}, {.external_id = SLICE_INIT("")},
		{.external_id = SLICE_INIT("user-7"), .equals[DIMENSION_TEAM] = SLICE_INIT("green")}};
	static const struct bounds bounds[] = {
		{true, 4, {SLICE_INIT("red"), SLICE_INIT("absent"), SLICE_INIT("green"), SLICE_INIT("blue")},
			{SLICE_INIT("main"), SLICE_INIT("main"), SLICE_INIT("absent"), SLICE_INIT("main")}},
		{false, 1, {SLICE_INIT("main")}, {SLICE_INIT("main")}}, {.of_teams = true}};
	static const enum store_query_kind kinds[] = {STORE_QUERY_LIST, STORE_QUERY_HISTOGRAM, STORE_QUERY_BREAKDOWN,
		STORE_QUERY_LATENCY, STORE_QUERY_LATENCY};
	struct store_query query = {
		.kind = kinds[n % 5], .filter = filters[n % countof(filters)], .by = n / 3 % DIMENSION_NONE};
	struct rand rand;

	rand_seed(&rand, SEED + n);
	query.filter.bounds = n % 7 < 3 ? &bounds[n % 7] : NULL;
	query.limit = 1 + (uint32_t)rand_below(&rand, 100);
	query.then = DIMENSION_TAG + (unsigned)rand_below(&rand, 4);
	query.step_ns = n % 2 ? NS_PER_DAY / 24 : 30 * NS_PER_DAY;
	query.filter.since_ns = FIRST_NS + rand_below(&rand, SPAN_NS / 3);
	query.filter.until_ns = FIRST_NS + SPAN_NS - rand_below(&rand, SPAN_NS / 3);
	return query;
}

static struct hash answer(struct world *world, struct store_query *query)
{
	struct hash hash;

	while (!reader_answer(world->kv, query))
		continue;
	assert_int_equal(query->result, 0);
	hash = hash_of(slice_of(query->json, query->json_size));
	store_query_fini(query);
	return hash;
}

static void answer_all(struct world *world, struct hash hashes[static QUERIES])
{
	for (unsigned n = 0; n < QUERIES; n++) {
		struct store_query query = draw_query(n);

		hashes[n] = answer(world, &query);
	}
}

static void expect_answers(struct world *world, const struct hash expected[static QUERIES])
{
	struct hash hashes[QUERIES];

	answer_all(world, hashes);
	for (unsigned n = 0; n < QUERIES; n++)
		if (memcmp(&hashes[n], &expected[n], sizeof(*hashes)) != 0)
			fail_msg("query %u has another answer", n);
}

static void segments_change_no_answer(void **state)
{
	struct world *world = *state;
	struct hash from_blocks[QUERIES];

	answer_all(world, from_blocks);
	index_all(world);
	assert_int_equal(count_rows(world, SLICE("r")), 3);
	expect_answers(world, from_blocks);
	remove_segments(world, 250, 250);
	assert_int_equal(count_rows(world, SLICE("r")), 2);
	expect_answers(world, from_blocks);
	index_all(world);
	assert_int_equal(count_rows(world, SLICE("r")), 3);
}

static void segments_may_come_between_slices(void **state)
{
	struct world *world = *state;
	struct store_query query = {.kind = STORE_QUERY_BREAKDOWN, .then = DIMENSION_NONE, .limit = 10};
	struct hash expected = answer(world, &query), found;

	assert_false(reader_answer(world->kv, &query));
	index_all(world);
	found = answer(world, &query);
	assert_memory_equal(&found, &expected, sizeof(found));
}

static void print_position(const struct receipt *receipt, struct text *text)
{
	text_u64(text, receipt->wall_ns / NS_PER_S * RECEIPTS + receipt->prompt_tokens - 100);
}

static void pages_have_each_receipt_once_and_in_order(void **state)
{
	struct store_query query = {
		.kind = STORE_QUERY_LIST, .format = STORE_FORMAT_JSONL, .print = print_position, .limit = 333};
	struct world *world = *state;
	uint64_t previous = UINT64_MAX, count = 0;

	index_all(world);
	do {
		query.cursor = query.next_cursor;
		while (!reader_answer(world->kv, &query))
			continue;
		for (char *at = query.json; at < query.json + query.json_size; at++, count++) {
			uint64_t position = strtoull(at, &at, 10);

			assert_true(position < previous);
			previous = position;
		}
		store_query_fini(&query);
	} while (query.next_cursor);
	assert_int_equal(count, RECEIPTS);
}

/* Returns how many receipts have expired. */
static uint64_t retain(struct world *world, uint64_t now_ns)
{
	const struct retention_rules rules = {&(struct retention_rule){SLICE("main"), 1}, 1, 2};
	struct retention *retention;
	uint64_t blanked;
	int rc;

	assert_int_equal(retention_open(&retention, world->kv, world->commit), 0);
	while ((rc = retention_step(retention, &rules, now_ns)) > 0)
		continue;
	assert_int_equal(rc, 0);
	blanked = retention_blanked(retention);
	retention_close(retention);
	return blanked;
}

static void expired_receipts_leave_the_segments(void **state)
{
	struct world *world = *state;
	struct hash from_segments[QUERIES];

	index_all(world);
	assert_true(retain(world, FIRST_NS + 5 * NS_PER_DAY / 2) > 0);
	index_all(world);
	answer_all(world, from_segments);
	remove_segments(world, 0, UINT64_MAX);
	expect_answers(world, from_segments);
	index_all(world);
	assert_true(retain(world, FIRST_NS + 10 * NS_PER_DAY) > 0);
	index_all(world);
	assert_int_equal(count_rows(world, SLICE("")), count_rows(world, SLICE("z"))); /* only summaries are left */
	assert_true(count_rows(world, SLICE("z")) > 0);
	retain(world, FIRST_NS + (SUMMARY_DAYS + 10) * NS_PER_DAY);
	assert_int_equal(count_rows(world, SLICE("")), 0);
}

static void expect_own_rows(struct world *world)
{
	struct store_query query = {
		.kind = STORE_QUERY_BREAKDOWN, .by = DIMENSION_PROVIDER, .then = DIMENSION_NONE, .limit = 10};
	int64_t all_nusd = 0, failed_nusd = 0, tokens = 0;
	LOCAL_TEXT(row, 256);
	LOCAL_TEXT(total, 256);

	for (uint64_t n = 0; n < RECEIPTS; n++) {
		struct receipt receipt;

		test_receipt(&receipt, n);
		all_nusd += receipt_total_nusd(&receipt);
		tokens += (int64_t)receipt.prompt_tokens;
		failed_nusd += n % FAILS_EVERY ? 0 : FAILURE_NUSD;
	}
	text_literal(&row,
		"\"failing\",\"then\":null,\"requests\":0,\"prompt_tokens\":0,\"completion_tokens\":0,\"spend_usd\":");
	text_usd(&row, failed_nusd);
	text_format(&total,
		"\"total\":{\"requests\":%d,\"prompt_tokens\":%lld,\"completion_tokens\":%d,\"spend_usd\":", RECEIPTS,
		(long long)tokens, 20 * RECEIPTS);
	text_usd(&total, all_nusd);
	while (!reader_answer(world->kv, &query))
		continue;
	assert_non_null(memmem(query.json, query.json_size, row.data, row.size));
	assert_non_null(memmem(query.json, query.json_size, total.data, total.size));
	store_query_fini(&query);
}

static void a_billed_failure_counts_for_its_provider_and_as_no_request(void **state)
{
	struct world *world = *state;

	expect_own_rows(world);
	index_all(world);
	expect_own_rows(world);
	assert_true(retain(world, FIRST_NS + 5 * NS_PER_DAY / 2) > 0);
	expect_own_rows(world);
}

static void a_lost_column_is_made_up_for_and_reported(void **state)
{
	struct world *world = *state;
	struct store_query query = {.kind = STORE_QUERY_BREAKDOWN, .then = DIMENSION_NONE, .limit = 10};
	struct hash expected = answer(world, &query), found;
	struct kv_walk *walk;

	index_all(world);
	walk = kv_walk_open(world->kv, KV_INDEX);
	kv_walk_seek(walk, SLICE("s"));
	kv_batch_delete(world->kv, world->batch, KV_INDEX, kv_walk_key(walk));
	kv_walk_close(walk);
	write_batch(world);
	found = answer(world, &query);
	assert_memory_equal(&found, &expected, sizeof(found));
	assert_int_equal(wrong_block(world), 1);
}

static void rows_of_earlier_releases_go(void **state)
{
	struct world *world = *state;

	for (uint64_t block = 1; block < 3000; block++) {
		char key[RELEASE_KEY_ROW_BYTES] = {'k', (char)(block % 8)};

		block_key(key + 2, block);
		kv_batch_put(world->kv, world->batch, KV_INDEX, slice_of(key, sizeof(key)), SLICE("\1hash"));
		for (const char *kind = "rs"; *kind; kind++) { /* a head and a column of each older version */
			char old[23] = {*kind, (char)(1 + block % (SEGMENT_VERSION - 1))};

			block_key(old + 2, block);
			kv_batch_put(
				world->kv, world->batch, KV_INDEX, slice_of(old, *kind == 'r' ? 10 : 23), SLICE("old"));
		}
	}
	write_batch(world);
	index_all(world);
	assert_int_equal(count_rows(world, SLICE("k")), 0);
	for (const char *kind = "rs"; *kind; kind++) {
		const char current[] = {*kind, SEGMENT_VERSION};

		assert_true(count_rows(world, slice_of(current, 2)) > 0);
		assert_int_equal(count_rows(world, slice_of(current, 1)), count_rows(world, slice_of(current, 2)));
	}
	assert_int_equal(wrong_block(world), 0);
}

#define IN_WORLD(test) cmocka_unit_test_setup_teardown(test, open_world, close_world)

int main(void)
{
	const struct CMUnitTest tests[] = {
		IN_WORLD(segments_change_no_answer),
		IN_WORLD(segments_may_come_between_slices),
		IN_WORLD(pages_have_each_receipt_once_and_in_order),
		IN_WORLD(expired_receipts_leave_the_segments),
		IN_WORLD(a_billed_failure_counts_for_its_provider_and_as_no_request),
		IN_WORLD(a_lost_column_is_made_up_for_and_reported),
		IN_WORLD(rows_of_earlier_releases_go),
	};

	printf("seed %d\n", SEED);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
