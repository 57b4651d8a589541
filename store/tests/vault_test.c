/* The vault on the simulated disk: quotas, chains, claims and expiry. Damage needs real files: content/kept.test.mjs.
 */
#include "store/disk.h"
#include "store/disk_sim.h"
#include "store/migrate/schema_9.h"
#include "store/vault/internal.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>

enum { SEED = 7, NOW_S = 1000, TTL_S = 100, ROW_BYTES = VAULT_ROW_OVERHEAD_BYTES + 2 /* with an id of two letters */ };

static struct sim_disk *disk;
static struct kv *receipts;
static struct sealed *keys;
static struct vault *vault;
static unsigned warnings;
static uint64_t now_s, key_quota, workspace_quota, reserve_bytes;

static bool is_default_quota;

static void warn(void *, const char *, const char *)
{
	warnings++;
}

static void reopen(void)
{
	if (vault)
		vault_close(vault);
	vault = vault_open(
		&(struct vault_options){
			.data_dir = "/data", .keys = keys, .reserve_bytes = reserve_bytes, .warn = warn},
		now_s);
	assert_non_null(vault);
}

static int set_up(void **)
{
	struct disk_lock *lock;
	struct rand rand;
	char why[256];

	rand_seed(&rand, SEED);
	disk = sim_disk_open(&rand);
	sim_disk_use(disk);
	assert_int_equal(disk_lock(&lock, "/data", true, why, sizeof(why)), 0);
	assert_int_equal(kv_open(&receipts, "/data/db", false, why, sizeof(why)), 0);
	assert_int_equal(sealed_open(&keys, receipts, "/data", NULL, NULL, why, sizeof(why)), 0);
	vault = NULL;
	now_s = NOW_S;
	key_quota = workspace_quota = reserve_bytes = warnings = 0;
	reopen();
	return 0;
}

/* Whatever a test did, nothing outlives its time. */
static int tear_down(void **)
{
	while (vault_expire(vault, UINT32_MAX, 100) > 0)
		continue;
	assert_int_equal(vault_counts(vault).rows, 0);
	assert_int_equal(vault_counts(vault).bytes, 0);
	vault_close(vault);
	sealed_close(keys);
	sim_disk_close(disk);
	return 0;
}

/* A row's value is its id, whose first letter is its key. Keys A to Z, a and b share a workspace. */
static struct vault_row row_of(const char *id)
{
	struct slice key = slice_of(id, 1);

	return (struct vault_row){.name = {SEALED_RESPONSE, key, slice_of_string(id)},
		.value = slice_of_string(id),
		.ttl_s = TTL_S,
		.quotas = {
			{key, key_quota, false}, {id[0] <= 'b' ? SLICE("a") : key, workspace_quota, is_default_quota}}};
}

static uint64_t serial_of(const char *id)
{
	struct vault_row row = row_of(id);
	struct vault_found found;
	uint64_t serial = vault_get(vault, &row.name, now_s, false, &found) == 0 ? found.serial : 0;

	vault_found_fini(&found);
	return serial;
}

static int put_behind(const char *id, const char *parent, uint64_t serial)
{
	struct vault_row row = row_of(id);

	row.link = (struct vault_link){slice_of_string(parent), serial, 0, (uint32_t)strlen(parent)};
	return vault_put(vault, &row, now_s);
}

static void put(const char *id, const char *parent)
{
	assert_int_equal(put_behind(id, parent, parent[0] ? serial_of(parent) : 0), 0);
}

static int remove_row(const char *id)
{
	struct vault_row row = row_of(id);

	return vault_remove(vault, &row.name);
}

static void expect(const char *id, const char *chain)
{
	struct vault_row row = row_of(id);
	struct vault_found found;

	assert_int_equal(vault_get(vault, &row.name, now_s, true, &found), 0);
	assert_int_equal(found.size, strlen(chain));
	assert_memory_equal(found.bytes, chain, found.size);
	assert_int_equal(found.inherited_size, found.size - strlen(id));
	vault_found_fini(&found);
}

#define SPEC(test) static void test(void **state __attribute__((unused)))

SPEC(responses_that_were_never_continued_go_first_but_keep_an_eighth)
{
	struct vault_row prompt = row_of("ap");
	struct vault_found found;

	workspace_quota = 16 * ROW_BYTES;
	prompt.name.purpose = SEALED_CONTENT;
	assert_int_equal(vault_put(vault, &prompt, now_s), 0);
	put("a0", "");
	put("a1", "a0");
	for (char c = 'A'; c <= 'Z'; c++)
		put((char[]){'a', c, 0}, "");
	reopen();
	put("a2", "");
	assert_int_equal(vault_get(vault, &prompt.name, now_s, false, &found), 0);
	vault_found_fini(&found);
	expect("a0", "a0");
	expect("a1", "a0,a1");
	assert_false(serial_of("aN"));
	assert_true(serial_of("aO"));
	for (char c = 'a'; c <= 'l'; c++)
		put((char[]){'a', c, 0}, "a1");
	assert_false(serial_of("aY"));
	assert_true(serial_of("aZ") && serial_of("a2"));
	assert_int_equal(vault_get(vault, &prompt.name, now_s, false, &found), -ENOENT);
}

SPEC(a_key_pushes_out_its_own_oldest_rows)
{
	key_quota = 2 * ROW_BYTES;
	workspace_quota = 3 * ROW_BYTES;
	put("b1", "");
	put("a1", "");
	put("a2", "");
	reopen();
	put("a3", "");
	assert_true(serial_of("b1") && !serial_of("a1") && serial_of("a2") && serial_of("a3"));
	assert_int_equal(vault_counts(vault).evicted, 1);
}

SPEC(a_workspace_pushes_out_no_other)
{
	workspace_quota = 2 * ROW_BYTES;
	put("c1", "");
	put("a1", "");
	put("b1", "");
	put("a1", ""); /* counted once, and the newest now */
	put("a2", "");
	assert_true(serial_of("c1") && !serial_of("b1") && serial_of("a1") && serial_of("a2"));
}

/* Stores the rows `from` up to `to` of a key in workspace a. A row's id is the key's letter and one byte. */
static void put_many(char key, char from, char to)
{
	for (char id[] = {key, from, '\0'}; id[1] <= to; id[1]++) {
		put(id, "");
		assert_true(vault_counts(vault).bytes <= workspace_quota);
	}
}

static uint64_t rows_of(char key)
{
	struct vault_usage usage;

	assert_int_equal(vault_usage(vault, VAULT_KEY, slice_of(&key, 1), &usage), 0);
	return usage.rows;
}

SPEC(a_busy_key_leaves_the_others_their_shares)
{
	workspace_quota = 40 * ROW_BYTES;
	put_many('A', 1, 50);
	assert_int_equal(rows_of('A'), 40);
	put_many('B', 1, 1);
	put_many('C', 1, 1);
	for (char from = 1; from < 100; from += 50) {
		put_many('D', from, (char)(from + 49));
		assert_int_equal(rows_of('A'), (20 - 2) / 2);
		assert_int_equal(rows_of('B') + rows_of('C'), 2);
		assert_int_equal(vault_counts(vault).rows, 40);
		reopen();
	}
}

SPEC(a_default_quota_that_shrinks_only_stops_the_growth)
{
	is_default_quota = true;
	workspace_quota = 40 * ROW_BYTES;
	put_many('A', 1, 50);
	assert_int_equal(rows_of('A'), 40);
	workspace_quota = 10 * ROW_BYTES;
	put("Ax", "");
	put("Ay", "");
	is_default_quota = false;
	assert_int_equal(rows_of('A'), 40);
	put("Az", "");
	assert_int_equal(rows_of('A'), 10);
}

SPEC(idle_keys_leave_a_busy_one_half_of_the_quota)
{
	workspace_quota = 40 * ROW_BYTES;
	for (char key = 'A'; key < 'A' + 9; key++)
		put_many(key, 1, 4);
	put_many('Z', 1, 22);
	assert_int_equal(rows_of('Z'), 22);
}

SPEC(one_conversation_may_take_the_whole_quota)
{
	workspace_quota = 4 * ROW_BYTES;
	put("b1", "");
	put("a1", "");
	put("a2", "a1");
	put("a3", "a2");
	put("a4", "a3");
	expect("a4", "a1,a2,a3,a4");
	assert_int_equal(vault_counts(vault).bytes, workspace_quota);
}

SPEC(drawn_keys_lose_nothing_within_their_share)
{
	enum { KEYS = 6, SHARE_ROWS = 4, STEPS = 1500 };
	char last[KEYS][8] = {{0}};
	struct rand rand;

	print_message("seed %d\n", SEED);
	rand_seed(&rand, SEED);
	workspace_quota = 2 * KEYS * SHARE_ROWS * (ROW_BYTES + 3); /* These ids have five letters. */
	for (unsigned step = 0; step < STEPS; step++) {
		unsigned key = rand_below(&rand, 4) ? step / 100 % KEYS : (unsigned)rand_below(&rand, KEYS);
		uint64_t before[KEYS];
		char id[8];

		for (unsigned i = 0; i < KEYS; i++)
			before[i] = rows_of((char)('A' + i));
		snprintf(id, sizeof(id), "%c%04u", 'A' + key, step);
		put(id, rand_below(&rand, 2) ? last[key] : "");
		memcpy(last[key], id, sizeof(id));
		assert_true(serial_of(id) && vault_counts(vault).bytes <= workspace_quota);
		for (unsigned i = 0; i < KEYS; i++)
			assert_true(i == key || before[i] > SHARE_ROWS || rows_of((char)('A' + i)) == before[i]);
		if (rand_below(&rand, 8) == 0)
			remove_row(last[rand_below(&rand, KEYS)]);
		if (rand_below(&rand, 200) == 0)
			reopen();
		assert_true(vault_expire(vault, ++now_s, 2) >= 0);
	}
	assert_true(vault_counts(vault).evicted > 0);
}

SPEC(what_can_never_fit_pushes_out_nothing)
{
	key_quota = 2 * ROW_BYTES;
	put("a1", "");
	put("a2", "a1");
	assert_int_equal(put_behind("a3", "a2", serial_of("a2")), -EDQUOT);
	expect("a1", "a1");
	expect("a2", "a1,a2");
}

SPEC(children_keep_what_they_inherit)
{
	put("a1", "");
	now_s += TTL_S - 1;
	put("a2", "a1"); /* which renews a1 */
	now_s += TTL_S - 1;
	expect("a1", "a1");
	put("a3", "a2");
	put("a4", "a2");
	assert_int_equal(vault_expire(vault, ++now_s, 10), 1);
	assert_int_equal(remove_row("a2"), 0);
	assert_int_equal(remove_row("a2"), -ENOENT);
	assert_true(!serial_of("a1") && !serial_of("a2"));
	expect("a3", "a1,a2,a3");
	assert_int_equal(remove_row("a3"), 0);
	reopen();
	expect("a4", "a1,a2,a4");
	assert_int_equal(remove_row("a4"), 0);
	assert_int_equal(vault_counts(vault).rows, 0);
}

SPEC(a_replacement_holds_to_the_row_that_was_read)
{
	uint64_t read;

	put("a1", "");
	read = serial_of("a1");
	assert_int_equal(put_behind("a1", "", read), 0);
	assert_int_equal(put_behind("a1", "", read), -ESTALE);
	read = serial_of("a1");
	assert_int_equal(vault_counts(vault).rows, 1);
	assert_int_equal(remove_row("a1"), 0);
	assert_int_equal(put_behind("a1", "", read), -ESTALE);
}

SPEC(a_link_holds_to_the_row_that_was_read)
{
	uint64_t read;

	put("a1", "");
	read = serial_of("a1");
	assert_int_equal(put_behind("b1", "a1", read), -ESTALE);
	assert_int_equal(put_behind("a1", "a1", read), -ESTALE);
	put("a1", "");
	assert_int_equal(put_behind("a2", "a1", read), -ESTALE);
	put("a2", "a1");
	put("a1", "");
	assert_int_equal(remove_row("a1"), 0);
	expect("a2", "a1,a2");
}

SPEC(rows_expire_at_once_and_are_swept_in_parts)
{
	put("a1", "");
	put("a2", "");
	put("a3", "");
	assert_int_equal(vault_expire(vault, NOW_S + TTL_S - 1, 10), 0);
	now_s += TTL_S;
	assert_false(serial_of("a1"));
	assert_int_equal(vault_expire(vault, now_s, 2), 2);
	assert_int_equal(vault_expire(vault, now_s, 2), 1);
}

static bool is_weak(struct slice found, struct slice)
{
	return slice_equal(found, SLICE("weak"));
}

static int claim(const char *value)
{
	struct vault_row row = row_of("a1");
	struct vault_found found;
	int rc;

	row.value = slice_of_string(value);
	rc = vault_claim(vault, &row, now_s, is_weak, &found);
	assert_true(slice_equal(slice_of(found.bytes, found.size), rc == -EEXIST ? SLICE("strong") : SLICE_NONE));
	vault_found_fini(&found);
	return rc;
}

SPEC(a_claim_leaves_what_is_there)
{
	assert_int_equal(claim("weak"), 0);
	assert_int_equal(claim("strong"), 0);
	assert_int_equal(claim("stronger"), -EEXIST);
	now_s += TTL_S;
	assert_int_equal(claim("later"), 0);
}

SPEC(a_disk_at_its_reserve_takes_nothing_and_is_told_once)
{
	put("a1", "");
	sim_disk_fill(disk, true);
	assert_int_equal(put_behind("a2", "", 0), -ENOSPC);
	assert_false(vault_takes_rows(vault));
	assert_int_equal(warnings, 1);
	expect("a1", "a1");
	sim_disk_fill(disk, false);
	put("a2", "");
}

static void put_in_schema_9(const char *id, struct slice value)
{
	struct vault_row row = row_of(id);
	struct kv_batch *batch = kv_batch_open();
	char key[SEALED_KEY_BYTES], *sealed;

	sealed_key(&row.name, key);
	assert_int_equal(sealed_seal(keys, key, value, NOW_S + TTL_S, &sealed), 0);
	kv_batch_put(receipts, batch, KV_SEALED_9, slice_of(key, sizeof(key)),
		slice_of(sealed, value.size + SEALED_OVERHEAD_BYTES));
	assert_int_equal(kv_write(receipts, batch, true), 0);
	kv_batch_close(batch);
	free(sealed);
}

/* By the hashes of their owners, the rows of b come before those of a. */
SPEC(an_upgrade_in_two_starts_brings_no_deleted_row_back)
{
	put_in_schema_9("b1", SLICE("b1"));
	put_in_schema_9("b2", SLICE("b2"));
	put_in_schema_9("a-large", SLICE("a-large"));
	reserve_bytes = disk_free_bytes("/data") - ROW_BYTES;
	reopen();
	migrate_kept_content(vault, receipts, now_s);
	assert_false(serial_of("a-large"));
	assert_int_equal(remove_row("b1"), 0);
	reserve_bytes = 0;
	reopen();
	migrate_kept_content(vault, receipts, now_s);
	assert_false(serial_of("b1"));
	expect("b2", "b2");
	expect("a-large", "a-large");
}

SPEC(a_new_vault_survives_a_power_cut)
{
	for (char path[] = "/a"; path[1] <= 'p'; path[1]++) {
		const struct vault_options options = {.data_dir = path, .keys = keys, .sync = true, .warn = warn};
		struct disk_lock *lock;
		char why[256];

		assert_int_equal(disk_lock(&lock, path, true, why, sizeof(why)), 0);
		vault_close(vault);
		vault = vault_open(&options, now_s);
		put("a1", "");
		sim_disk_cut_power(disk);
		vault_close(vault);
		vault = vault_open(&options, now_s);
		expect("a1", "a1");
	}
}

SPEC(a_compaction_never_fills_the_disk)
{
	enum { RESERVE = 256 };

	assert_false(compaction_fits(1000, RESERVE + 1, RESERVE));
	assert_false(compaction_fits(200, RESERVE - 1, RESERVE));
	assert_true(compaction_fits(100, RESERVE - 1, RESERVE));
	assert_true(compaction_fits(1000, RESERVE + 1000, RESERVE));
}

SPEC(drawn_trees_stay_whole_and_within_their_quota)
{
	enum { ROWS = 1500, QUOTA_ROWS = 24 };
	static char ids[ROWS][8], chains[ROWS][8 * QUOTA_ROWS];
	char chain[sizeof(chains[0])];
	struct rand rand;

	print_message("seed %d\n", SEED);
	rand_seed(&rand, SEED);
	workspace_quota = QUOTA_ROWS * ROW_BYTES;
	for (unsigned i = 8; i < ROWS; i++) {
		unsigned parent = i - 1 - (unsigned)rand_below(&rand, 8);
		uint64_t serial = serial_of(ids[parent]);

		snprintf(ids[i], sizeof(ids[i]), "a%u", i);
		snprintf(chain, sizeof(chain), "%s%s%s", serial ? chains[parent] : "", serial ? "," : "", ids[i]);
		memcpy(chains[i], chain, sizeof(chain));
		if (serial)
			expect(ids[parent], chains[parent]);
		if (put_behind(ids[i], ids[parent], serial) != -EDQUOT)
			expect(ids[i], chains[i]);
		if (rand_below(&rand, 5) == 0)
			remove_row(ids[parent]);
		now_s += rand_below(&rand, 10);
		assert_true(vault_expire(vault, now_s, 2) >= 0);
		assert_true(vault_counts(vault).bytes <= workspace_quota);
	}
	assert_true(vault_counts(vault).evicted > 0 && vault_counts(vault).expired > 0);
}

enum { CACHED_IDS = 8 * PRESENCE_ROWS_A_STEP };

static struct vault_row cached_row(const unsigned *id)
{
	return (struct vault_row){.name = {SEALED_CACHE, *id % 2 ? SLICE("a") : SLICE("b"), slice_of(id, sizeof(*id))},
		.value = SLICE("hi"),
		.ttl_s = TTL_S,
		.quotas = {{slice_of(id, 1), 0, false}, {SLICE("all"), workspace_quota, false}}};
}

/* The database is the judge, past the counts and the copies of accounts. None of these ids share a slot. */
static void expect_cached_rows_known(void)
{
	uint64_t rows[UINT8_MAX + 1] = {0};

	for (unsigned id = 0; id < CACHED_IDS; id++) {
		struct vault_row row = cached_row(&id);
		char key[SEALED_KEY_BYTES];
		struct vault_entry entry;
		bool there;

		sealed_key(&row.name, key);
		there = entry_read(vault, slice_of(key, sizeof(key)), &entry) == 0;
		rows[(uint8_t)id] += there;
		assert_int_equal(presence_lacks_id(&vault->presence, row.name.id), !there && vault->presence.complete);
	}
	for (unsigned id = 0; id <= UINT8_MAX; id++) {
		struct vault_usage usage;

		assert_int_equal(vault_usage(vault, VAULT_KEY, slice_of(&id, 1), &usage), 0);
		assert_int_equal(usage.rows, rows[id]);
	}
}

static void put_cached_rows(struct rand *rand, unsigned count)
{
	for (unsigned i = 0; i < count; i++) {
		unsigned id = (unsigned)rand_below(rand, CACHED_IDS);
		struct vault_row row = cached_row(&id);

		assert_int_equal(vault_put(vault, &row, now_s), 0);
	}
}

/* Each removal counts some of the rows that were there, so changes fall on both sides of those counted. */
SPEC(absent_cache_rows_are_known_through_drawn_changes_and_starts)
{
	enum { STARTS = 8, ROUNDS = 8 };
	struct rand rand;

	print_message("seed %d\n", SEED);
	rand_seed(&rand, SEED);
	workspace_quota = CACHED_IDS / 2 * ROW_BYTES;
	for (unsigned start = 0; start < STARTS; start++) {
		const struct vault_row other = {{SEALED_SESSION, SLICE("a"), SLICE("a")}, SLICE("hi"), .ttl_s = TTL_S};

		assert_int_equal(vault_put(vault, &other, now_s), 0);
		put_cached_rows(&rand, CACHED_IDS);
		if (start % 2)
			reopen();
		else
			assert_int_equal(vault_recover(vault, now_s), 0);
		for (unsigned id = 0; id < ROUNDS; id++) {
			struct vault_row row = cached_row(&id);

			(void)vault_remove(vault, &row.name); /* there may be no such row */
			assert_true(id > 0 || !vault->presence.complete);
			put_cached_rows(&rand, CACHED_IDS / 16);
			now_s += TTL_S / 3;
			assert_true(vault_expire(vault, now_s, 16) >= 0);
			expect_cached_rows_known();
		}
		assert_true(vault->presence.complete);
	}
}

/* ---- groups ---- */

/* The value is `size` times one letter. Ids below 16 count against a share of their own. */
static int put_expendable(unsigned id, char letter, size_t size)
{
	static char value[GROUP_BYTES_MAX / 8];
	struct vault_row row = cached_row(&id);

	row.value = slice_of(memset(value, letter, size), size);
	row.expendable = true;
	row.quotas[VAULT_KEY] =
		id < 16 ? (struct vault_quota){SLICE("share"), key_quota, false} : (struct vault_quota){0};
	return vault_put(vault, &row, now_s);
}

/* 0: there is no such row. */
static char letter_of(unsigned id)
{
	struct vault_row row = cached_row(&id);
	struct vault_found found;
	int rc = vault_get(vault, &row.name, now_s, false, &found);
	char letter = rc == 0 ? found.bytes[0] : '\0';

	assert_true(rc == 0 || rc == -ENOENT);
	vault_found_fini(&found);
	return letter;
}

SPEC(expendable_rows_share_a_write_and_an_eviction)
{
	workspace_quota = 10 * ROW_BYTES;
	for (unsigned id = 100; id < 130; id++)
		assert_int_equal(put_expendable(id, 'a', 2), 0);
	assert_int_equal(letter_of(99), 0);
	assert_int_equal(vault->group.count, 30);
	assert_int_equal(letter_of(129), 'a');
	assert_int_equal(vault_counts(vault).evicted, 20);
	assert_int_equal(put_expendable(130, 'a', 2), 0);
	reopen();
	for (unsigned id = 100; id <= 130; id++)
		assert_int_equal(letter_of(id), id > 120 ? 'a' : 0);
}

SPEC(a_lost_group_brings_nothing_back)
{
	const unsigned removed = 101;
	const struct vault_row row = cached_row(&removed);

	assert_int_equal(put_expendable(100, 'a', 2), 0);
	assert_int_equal(put_expendable(removed, 'a', 2), 0);
	assert_int_equal(put_expendable(100, 'b', 2), 0);
	assert_int_equal(vault_remove(vault, &row.name), 0);
	assert_int_equal(put_expendable(102, 'a', 2), 0);
	sim_disk_fill(disk, true);
	assert_int_equal(vault_write_group(vault), -EIO);
	assert_true(vault->group.failed);
	sim_disk_fill(disk, false);
	assert_int_equal(vault_recover(vault, now_s), 0);
	assert_int_equal(letter_of(100), 'b');
	assert_int_equal(letter_of(removed), 0);
	assert_int_equal(letter_of(102), 0);
	assert_int_equal(vault_counts(vault).rows, 1);
}

/* Whatever comes between the rows of a group, a row is its last value or absent, and the sums are those of the rows. */
SPEC(drawn_groups_keep_their_order_and_their_sums)
{
	enum { IDS = 2000, STEPS = 6000 };
	static char letters[IDS];
	static size_t sizes[IDS];
	struct vault_usage all = {0}, share = {0}, counted;
	struct rand rand;

	print_message("seed %d\n", SEED);
	rand_seed(&rand, SEED);
	key_quota = 4 * ROW_BYTES;
	workspace_quota = 2 * GROUP_BYTES_MAX;
	for (unsigned step = 0; step < STEPS; step++) {
		unsigned id = (unsigned)rand_below(&rand, IDS), kind = (unsigned)rand_below(&rand, 200);
		struct vault_row row = cached_row(&id);

		if (kind == 0) {
			(void)vault_remove(vault, &row.name); /* there may be no such row */
			letters[id] = 0;
		} else if (kind == 1) {
			assert_int_equal(vault_expire(vault, now_s, 16), 0);
		} else if (kind == 2) {
			put("c1", "");
			assert_int_equal(remove_row("c1"), 0);
		} else {
			letters[id] = (char)('a' + step % 26);
			sizes[id] = id >= 16 && kind < 20 ? GROUP_BYTES_MAX / 8 : 2;
			assert_int_equal(put_expendable(id, letters[id], sizes[id]), 0);
			assert_true(kind < 195 || letter_of(id) == letters[id]);
		}
	}
	assert_int_equal(vault_usage(vault, VAULT_WORKSPACE, SLICE("all"), &counted), 0);
	for (unsigned id = 0; id < IDS; id++) {
		char letter = letter_of(id);

		assert_true(!letter || letter == letters[id]);
		all.rows += letter != 0;
		all.bytes += letter ? sizes[id] + VAULT_ROW_OVERHEAD_BYTES : 0;
		share = id < 16 ? all : share;
	}
	assert_memory_equal(&counted, &all, sizeof(all));
	assert_int_equal(vault_counts(vault).bytes, all.bytes);
	assert_in_range(all.bytes, workspace_quota - GROUP_BYTES_MAX / 4, workspace_quota);
	assert_int_equal(vault_usage(vault, VAULT_KEY, SLICE("share"), &counted), 0);
	assert_memory_equal(&counted, &share, sizeof(share));
	assert_true(share.bytes <= key_quota);
}

#define TEST(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_key_pushes_out_its_own_oldest_rows),
		TEST(responses_that_were_never_continued_go_first_but_keep_an_eighth),
		TEST(a_workspace_pushes_out_no_other),
		TEST(a_busy_key_leaves_the_others_their_shares),
		TEST(a_default_quota_that_shrinks_only_stops_the_growth),
		TEST(idle_keys_leave_a_busy_one_half_of_the_quota),
		TEST(one_conversation_may_take_the_whole_quota),
		TEST(drawn_keys_lose_nothing_within_their_share),
		TEST(what_can_never_fit_pushes_out_nothing),
		TEST(children_keep_what_they_inherit),
		TEST(a_replacement_holds_to_the_row_that_was_read),
		TEST(a_link_holds_to_the_row_that_was_read),
		TEST(rows_expire_at_once_and_are_swept_in_parts),
		TEST(a_claim_leaves_what_is_there),
		TEST(a_disk_at_its_reserve_takes_nothing_and_is_told_once),
		TEST(an_upgrade_in_two_starts_brings_no_deleted_row_back),
		TEST(a_new_vault_survives_a_power_cut),
		TEST(a_compaction_never_fills_the_disk),
		TEST(drawn_trees_stay_whole_and_within_their_quota),
		TEST(absent_cache_rows_are_known_through_drawn_changes_and_starts),
		TEST(expendable_rows_share_a_write_and_an_eviction),
		TEST(a_lost_group_brings_nothing_back),
		TEST(drawn_groups_keep_their_order_and_their_sums),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
