/* The table of runs in one bucket: its file, what it forgets, its merges, and threads that race. */
#include "route/metering/runs/table.h"

#define RUN_BUCKETS 1
#include "route/metering/runs/table.c" /* NOLINT(bugprone-suspicious-include) */

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <unistd.h>

#include <cmocka.h>

enum { NOW_S = 1800000000, THREADS = 4, ROUNDS = 2000 };

struct node {
	char dir[32], path[48];
	struct run_table *table;
};

static void start(struct node *node, bool inherited)
{
	node->table = run_table_open();
	assert_int_equal(run_table_map(node->table, &(struct run_table_options){node->dir, 0, inherited, NOW_S}), 0);
}

static struct node open_node(void)
{
	struct node node = {.dir = "/tmp/runs-XXXXXX"};

	assert_non_null(mkdtemp(node.dir));
	snprintf(node.path, sizeof(node.path), "%s/runs", node.dir);
	start(&node, false);
	return node;
}

static void close_node(struct node *node)
{
	run_table_close(node->table);
	assert_int_equal(unlink(node->path), 0);
	assert_int_equal(rmdir(node->dir), 0);
}

static struct run_id id_of(const char *key, unsigned number)
{
	struct run_id id = {0};

	assert_true(run_id_of(slice_of_string(key), SLICE_NONE, slice_of(&number, sizeof(number)), &id));
	return id;
}

static struct run_hold claim(struct run_table *table, struct run_id id, uint32_t now_s, int64_t nusd)
{
	static _Atomic uint32_t serial;
	struct run_hold hold;

	assert_true(run_table_hold(table, &id, now_s, ++serial, &hold));
	run_hold_claim(&hold, (struct run_amount){nusd, 1});
	return hold;
}

static void spend(struct run_table *table, struct run_id id, uint32_t now_s, int64_t nusd)
{
	const struct run_hold hold = claim(table, id, now_s, 10);

	run_hold_settle(&hold, (struct run_amount){10, 1}, (struct run_amount){nusd, 1});
}

static void expect(struct run_table *table, struct run_id id, uint32_t now_s, int64_t taken_nusd, int64_t used_nusd)
{
	const struct run_totals totals = run_table_read(table, &id, now_s);

	assert_int_equal(totals.taken.nusd, taken_nusd);
	assert_int_equal(totals.used.nusd, used_nusd);
}

static void test_a_successor_shares_open_calls_and_a_restart_writes_them_off(void **)
{
	const struct run_id id = id_of("a", 1);
	struct node node = open_node(), successor = node;
	struct run_hold open;

	spend(node.table, id, NOW_S, 25); /* more than it claimed */
	open = claim(node.table, id, NOW_S, 100);
	claim(node.table, id, NOW_S, 7);
	start(&successor, true);
	expect(successor.table, id, NOW_S, 132, 25);
	run_hold_settle(&open, (struct run_amount){100, 1}, (struct run_amount){3, 1});
	expect(successor.table, id, NOW_S, 35, 28);
	run_table_close(successor.table);
	run_table_close(node.table);
	start(&node, false);
	expect(node.table, id, NOW_S, 35, 35);
	assert_int_equal(run_table_read(node.table, &id, NOW_S).used.calls, 3);
	expect(node.table, id_of("b", 1), NOW_S, 0, 0);
	close_node(&node);
}

static int64_t unaccounted_nusd(struct run_table *table, struct run_id id, uint32_t released_s)
{
	id.released_s = released_s;
	return run_table_read(table, &id, NOW_S).unaccounted_nusd;
}

static void test_a_release_frees_only_what_was_lost_before_it(void **)
{
	struct run_id id = id_of("a", 1);
	struct node node = open_node(), peer = open_node();
	char memory[RUN_PACKED_BYTES_MAX];
	struct packer rows = PACKER(memory);
	struct run_hold cut;

	claim(node.table, id, NOW_S, 70);
	run_table_close(node.table);
	start(&node, false);
	assert_int_equal(unaccounted_nusd(node.table, id, NOW_S), 70);
	id.released_s = NOW_S + 1;
	cut = claim(node.table, id, NOW_S, 25);
	run_hold_settle(&cut, (struct run_amount){5, 1}, (struct run_amount){5, 1});
	run_table_close(node.table);
	node.table = run_table_open();
	assert_int_equal(run_table_map(node.table, &(struct run_table_options){node.dir, 0, false, NOW_S + 1}), 0);
	expect(node.table, id, NOW_S, 25, 25);
	run_table_pack(node.table, &id, NOW_S, &rows);
	assert_true(run_table_merge(peer.table, &id, NOW_S, packed(&rows)));
	assert_int_equal(unaccounted_nusd(peer.table, id, NOW_S + 1), 20);
	assert_int_equal(unaccounted_nusd(peer.table, id, NOW_S + 2), 0);
	expect(peer.table, id, NOW_S, 5, 5);
	assert_int_equal(run_table_read(peer.table, &id, NOW_S).taken.calls, 2);
	close_node(&node);
	close_node(&peer);
}

static void test_a_cut_file_is_made_anew(void **)
{
	struct node node = open_node();

	spend(node.table, id_of("a", 1), NOW_S, 5);
	run_table_close(node.table);
	assert_int_equal(truncate(node.path, HEADER_BYTES + 1), 0);
	node.table = run_table_open();
	assert_int_equal(run_table_map(node.table, &(struct run_table_options){.data_dir = node.dir}), 1);
	expect(node.table, id_of("a", 1), NOW_S, 0, 0);
	close_node(&node);
}

static void test_an_idle_run_is_forgotten(void **)
{
	const struct run_id id = id_of("a", 1);
	struct node node = open_node();

	spend(node.table, id, NOW_S, 5);
	expect(node.table, id, NOW_S + RUN_IDLE_S, 5, 5);
	expect(node.table, id, NOW_S + 2 * RUN_IDLE_S, 5, 5);
	spend(node.table, id, NOW_S + 3 * RUN_IDLE_S + 1, 2);
	expect(node.table, id, NOW_S + 3 * RUN_IDLE_S + 1, 2, 2);
	assert_int_equal(run_table_read(node.table, &id, NOW_S).started_s, NOW_S + 3 * RUN_IDLE_S + 1);
	close_node(&node);
}

static void test_a_flood_displaces_its_own_idle_runs(void **)
{
	struct node node = open_node();
	struct run_hold displaced;

	spend(node.table, id_of("quiet", 0), NOW_S, 5);
	displaced = claim(node.table, id_of("flood", 0), NOW_S, 10);
	for (unsigned i = 2; i < 10 * RUN_BUCKET_ROWS; i++) {
		spend(node.table, id_of("flood", 1), NOW_S + i, 1);
		spend(node.table, id_of("flood", i), NOW_S + i, 1);
	}
	run_hold_settle(&displaced, (struct run_amount){10, 1}, (struct run_amount){1000, 1});
	expect(node.table, id_of("quiet", 0), NOW_S, 5, 5);
	expect(node.table, id_of("flood", 0), NOW_S, 0, 0);
	expect(node.table, id_of("flood", 1), NOW_S, 10 * RUN_BUCKET_ROWS - 2, 10 * RUN_BUCKET_ROWS - 2);
	for (unsigned i = 9 * RUN_BUCKET_ROWS + 2; i < 10 * RUN_BUCKET_ROWS; i++)
		expect(node.table, id_of("flood", i), NOW_S, 1, 1);
	close_node(&node);
}

static struct slice rows_of(struct run_table *table, struct run_id id, char memory[static RUN_PACKED_BYTES_MAX])
{
	struct packer rows = packer_over(memory, RUN_PACKED_BYTES_MAX);

	run_table_pack(table, &id, NOW_S, &rows);
	return packed(&rows);
}

static void test_copies_merge_in_any_order(void **)
{
	const struct run_id id = id_of("a", 1);
	struct node one = open_node(), other = open_node();
	const struct run_hold open = claim(one.table, id, NOW_S - 9, 100);
	char memory[3][RUN_PACKED_BYTES_MAX];
	struct slice early = rows_of(one.table, id, memory[0]), late;

	run_hold_settle(&open, (struct run_amount){100, 1}, (struct run_amount){30, 1});
	late = rows_of(one.table, id, memory[1]);
	spend(other.table, id, NOW_S, 5);
	assert_true(run_table_merge(other.table, &id, NOW_S, early));
	expect(other.table, id, NOW_S, 105, 5);
	assert_true(run_table_merge(other.table, &id, NOW_S, late) && run_table_merge(other.table, &id, NOW_S, early));
	expect(other.table, id, NOW_S, 35, 35);
	assert_int_equal(run_table_read(other.table, &id, NOW_S).started_s, NOW_S - 9);
	assert_true(run_table_merge(one.table, &id, NOW_S, rows_of(other.table, id, memory[2])));
	expect(one.table, id, NOW_S, 35, 35);
	for (size_t bytes = 1; bytes < late.size; bytes++)
		assert_false(run_table_merge(other.table, &id, NOW_S, slice_of(late.data, bytes)));
	close_node(&one);
	close_node(&other);
}

static struct run_id team_id_of(const char *team, const char *key, unsigned number)
{
	struct run_id id = id_of(key, number);

	id.team = run_team_of("default", team);
	return id;
}

/* The other node gets the rows as a message brings them, with an id that names no team. */
static void spend_at_both(struct node *one, struct node *other, struct run_id id, uint32_t now_s)
{
	char memory[RUN_PACKED_BYTES_MAX];

	spend(one->table, id, now_s, 5);
	id.team = 0;
	assert_true(run_table_merge(other->table, &id, now_s, rows_of(one->table, id, memory)));
}

static void test_many_keys_displace_their_own_teams_runs(void **)
{
	struct node one = open_node(), other = open_node();
	char key[16];

	for (unsigned i = 0; i < RUN_BUCKET_ROWS / 4; i++)
		spend_at_both(&one, &other, team_id_of("blue", "quiet", i), NOW_S);
	for (unsigned i = 1; i < 10 * RUN_BUCKET_ROWS; i++) {
		snprintf(key, sizeof(key), "key%u", i);
		spend_at_both(&one, &other, team_id_of("red", key, 0), NOW_S + i);
	}
	for (unsigned i = 0; i < RUN_BUCKET_ROWS / 4; i++) {
		expect(one.table, id_of("quiet", i), NOW_S, 5, 5);
		expect(other.table, id_of("quiet", i), NOW_S, 5, 5);
	}
	close_node(&one);
	close_node(&other);
}

static void test_a_run_cannot_have_more_rows_than_a_bucket(void **)
{
	const struct run_id id = id_of("a", 1);
	struct node node = open_node();
	uint64_t row[6] = {0, UINT64_MAX / 2};
	struct run_hold hold;

	for (row[0] = 2; row[0] < 2 + RUN_BUCKET_ROWS; row[0]++)
		assert_true(run_table_merge(node.table, &id, NOW_S, slice_of(row, sizeof(row))));
	assert_false(run_table_merge(node.table, &id, NOW_S, slice_of(row, sizeof(row))));
	assert_false(run_table_hold(node.table, &id, NOW_S, 1, &hold));
	expect(node.table, id, NOW_S, INT64_MAX, 0);
	close_node(&node);
}

static void *spend_often(void *table)
{
	for (unsigned i = 0; i < ROUNDS; i++)
		spend(table, id_of("a", i % 8), NOW_S, 1);
	return NULL;
}

static void test_threads_lose_nothing(void **)
{
	struct node node = open_node();
	pthread_t threads[THREADS];

	for (unsigned i = 0; i < THREADS; i++)
		assert_int_equal(pthread_create(&threads[i], NULL, spend_often, node.table), 0);
	for (unsigned i = 0; i < THREADS; i++)
		pthread_join(threads[i], NULL);
	for (unsigned i = 0; i < 8; i++)
		expect(node.table, id_of("a", i), NOW_S, THREADS * ROUNDS / 8, THREADS * ROUNDS / 8);
	close_node(&node);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_successor_shares_open_calls_and_a_restart_writes_them_off),
		cmocka_unit_test(test_a_release_frees_only_what_was_lost_before_it),
		cmocka_unit_test(test_a_cut_file_is_made_anew),
		cmocka_unit_test(test_an_idle_run_is_forgotten),
		cmocka_unit_test(test_a_flood_displaces_its_own_idle_runs),
		cmocka_unit_test(test_copies_merge_in_any_order),
		cmocka_unit_test(test_many_keys_displace_their_own_teams_runs),
		cmocka_unit_test(test_a_run_cannot_have_more_rows_than_a_bucket),
		cmocka_unit_test(test_threads_lose_nothing),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
