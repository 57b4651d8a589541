/* The sums equal the receipts' while those are added, indexed and asked for in turns. */
#include "store/search/model_sums.h"

#include "core/clock.h"
#include "store/commit.h"
#include "store/search/indexer.h"
#include "store/search/segment.h"
#include "store/tests/receipts.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

constexpr unsigned TEAMS = 3;
constexpr unsigned ROUNDS = 6;
constexpr unsigned ROUND_RECEIPTS = SEGMENT_ROWS / 2 + 300;
constexpr uint64_t FIRST_DAY = TEST_FIRST_S * NS_PER_S / NS_PER_DAY;
constexpr uint64_t SINCE_NS = (FIRST_DAY + 1) * NS_PER_DAY + 900 * NS_PER_S;
constexpr uint64_t UNTIL_NS = (FIRST_DAY + 4) * NS_PER_DAY;

static const struct slice teams[TEAMS] = {SLICE_INIT("red"), SLICE_INIT("green"), SLICE_INIT("blue")};

static bool covers(const void *, struct slice model, struct slice provider, struct slice upstream_model)
{
	return slice_equal(model, SLICE("big")) && slice_equal(provider, SLICE("p")) &&
	       slice_equal(upstream_model, SLICE("opus"));
}

/* Calls end out of order. */
static void append(struct journal *journal, uint64_t n, int64_t expected_nusd[static TEAMS])
{
	char *room = journal_reserve(journal, RECEIPT_BYTES_MAX);
	struct receipt receipt;

	test_receipt(&receipt, n);
	receipt.wall_ns = (TEST_FIRST_S + (n + n * 7919 % 600) * 15) * NS_PER_S;
	receipt.workspace = n % 11 ? SLICE("main") : SLICE("other");
	receipt.team = teams[n % TEAMS];
	receipt.model = n % 5 < 3 ? SLICE("big") : SLICE("small");
	receipt.provider = n % 7 ? SLICE("p") : SLICE("q");
	receipt.upstream_model = n % 13 ? SLICE("opus") : SLICE("sonnet");
	if (n % 11 && covers(nullptr, receipt.model, receipt.provider, receipt.upstream_model) &&
		receipt.wall_ns >= SINCE_NS && receipt.wall_ns < UNTIL_NS)
		expected_nusd[n % TEAMS] += receipt_total_nusd(&receipt);
	journal_append(journal, (size_t)receipt_encode(&receipt, room, RECEIPT_BYTES_MAX));
}

static void expect_sums(struct model_sums *sums, struct kv *kv, const int64_t expected_nusd[static TEAMS])
{
	assert_int_equal(model_sums_read(sums, kv), 0);
	for (unsigned i = 0; i < TEAMS; i++)
		assert_int_equal(
			model_sums_nusd(sums, teams[i], SINCE_NS, UNTIL_NS, covers, nullptr), expected_nusd[i]);
	assert_int_equal(model_sums_nusd(sums, SLICE("absent"), 0, UNTIL_NS, covers, nullptr), 0);
}

static void add_and_ask(struct kv *kv, struct commit *commit, struct journal *journal)
{
	struct model_sums *kept = model_sums_open(SLICE("main"), DIMENSION_TEAM, FIRST_DAY);
	int64_t expected_nusd[TEAMS] = {0};
	struct indexer indexer = {0};

	for (uint64_t round = 1, n = 0; round <= ROUNDS; round++) {
		struct model_sums *fresh = model_sums_open(SLICE("main"), DIMENSION_TEAM, FIRST_DAY);

		for (; n < round * ROUND_RECEIPTS; n++) {
			append(journal, n, expected_nusd);
			if (n % 97 == 0 || n + 1 == round * ROUND_RECEIPTS)
				assert_true(commit_group(commit, &journal, 1, 0, false) > 0);
		}
		while (indexer_is_due(&indexer, n))
			assert_int_equal(indexer_step(&indexer, kv, n), 0);
		expect_sums(kept, kv, expected_nusd);
		expect_sums(kept, kv, expected_nusd);
		expect_sums(fresh, kv, expected_nusd);
		model_sums_close(fresh);
	}
	assert_true(expected_nusd[0] > 0);
	indexer_reset(&indexer);
	model_sums_close(kept);
}

static void each_receipt_counts_once(void **)
{
	char dir[] = "/tmp/tollgate-model-sums-XXXXXX", why[256], command[128];
	struct journal *journal;
	struct commit *commit;
	struct kv *kv;

	assert_non_null(mkdtemp(dir));
	assert_int_equal(kv_open(&kv, dir, false, why, sizeof(why)), 0);
	assert_int_equal(commit_open(&commit, kv, "node-1", why, sizeof(why)), 0);
	assert_int_equal(journal_open(&journal, nullptr, 1 << 20, 1), 0);
	add_and_ask(kv, commit, journal);
	journal_close(journal);
	commit_close(commit);
	kv_close(kv);
	snprintf(command, sizeof(command), "rm -rf '%s' '%s" KV_MARK_SUFFIX "'", dir, dir);
	assert_int_equal(system(command), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(each_receipt_counts_once)};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
