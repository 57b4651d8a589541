/* The database's contract on RocksDB, in a directory of its own. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <rocksdb/c.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#include "core/rand.h"
#include "store/kv_mark.h"

static char dir[64], path[128];

static const char *contract_path(void)
{
	return path;
}

/* Files may not grow any more: the write-ahead log's writes fail as they do on a full disk. */
static void contract_fill_disk(bool full)
{
	struct rlimit limit;

	assert_int_equal(getrlimit(RLIMIT_FSIZE, &limit), 0);
	limit.rlim_cur = full ? 1 : RLIM_INFINITY;
	assert_int_equal(setrlimit(RLIMIT_FSIZE, &limit), 0);
}

static int contract_setup(void **state)
{
	(void)state;
	signal(SIGXFSZ, SIG_IGN);
	snprintf(dir, sizeof(dir), "/tmp/tollgate-kv-XXXXXX");
	assert_non_null(mkdtemp(dir));
	snprintf(path, sizeof(path), "%s/db", dir);
	return 0;
}

static int contract_teardown(void **state)
{
	char command[128];

	(void)state;
	snprintf(command, sizeof(command), "rm -rf '%s'", dir);
	return system(command);
}

#include "store/tests/kv_contract.h"

/* Long keys give a small table the index of a large one, about 4 MB. The second read finds the files empty. */
static void keeps_a_large_index_in_memory(void **state)
{
	struct kv *kv = open_kv(false);
	char text[4096], command[256];

	(void)state;
	for (unsigned i = 0; i < 1000; i++) {
		snprintf(text, sizeof(text), "%04000u", i);
		put(kv, KV_RECORDS, text, text);
	}
	kv_compact(kv, KV_RECORDS);
	expect(kv, KV_RECORDS, text, text);
	snprintf(command, sizeof(command), "ls '%s'/*.sst | xargs truncate -s 0", path);
	assert_int_equal(system(command), 0);
	expect(kv, KV_RECORDS, text, text);
	kv_close(kv);
}

static void run_in_dir(const char *words)
{
	char command[512];

	snprintf(command, sizeof(command), "cd '%s' && %s", dir, words);
	assert_int_equal(system(command), 0);
}

static void write_row(struct kv *kv, enum kv_family family, const char *key, bool sync)
{
	struct kv_batch *batch = kv_batch_open();

	kv_batch_put(kv, batch, family, slice_of_string(key), SLICE("value"));
	assert_int_equal(kv_write(kv, batch, sync), 0);
	kv_batch_close(batch);
}

static void expect_damage(void)
{
	struct kv *kv;
	char why[512];

	assert_int_equal(kv_open(&kv, path, true, why, sizeof(why)), -EBADMSG);
	assert_int_equal(kv_open(&kv, path, false, why, sizeof(why)), -EBADMSG);
}

static void demands_unsynced_writes_only_until_the_next_boot(void **state)
{
	struct kv *kv = open_kv(false);
	struct kv_progress progress;
	char why[512];

	(void)state;
	write_row(kv, KV_RECORDS, "synced", true);
	write_row(kv, KV_RECEIPTS, "not synced", false);
	kv_suspend(kv);
	run_in_dir("truncate -s -1 db/*.log");
	expect_damage();
	assert_int_equal(kv_reopen(kv), -EIO);
	assert_non_null(kv_damage(kv));
	kv_close(kv);
	assert_int_equal(kv_mark_read(path, &progress, why, sizeof(why)), 0);
	progress.boot_id++;
	assert_int_equal(kv_mark_check_sequence(path, &progress, 1, why, sizeof(why)), 0);
	assert_int_equal(kv_mark_check_sequence(path, &progress, 0, why, sizeof(why)), -EBADMSG);
}

/* The log has the last write, so the sequence number alone would not show that the flushed ones are gone. */
static void misses_a_flush_that_the_manifest_has_lost(void **state)
{
	struct kv *kv = open_kv(false);

	(void)state;
	write_row(kv, KV_RECORDS, "flushed", true);
	run_in_dir("cp db/MANIFEST-* before");
	kv_compact(kv, KV_RECORDS);
	write_row(kv, KV_RECORDS, "logged", true);
	run_in_dir("cp db.mark at-the-crash");
	kv_suspend(kv);
	kv_close(kv);
	run_in_dir("cp before db/MANIFEST-* && cp at-the-crash db.mark");
	expect_damage();
}

/* Only the newest log may be needed, because the mark would not show a gap in an older one. */
static void flushes_all_families_together(void **state)
{
	struct kv *kv = open_kv(false);

	(void)state;
	write_row(kv, KV_RECORDS, "revoked", true);
	write_row(kv, KV_RECEIPTS, "receipt", true);
	kv_compact(kv, KV_RECEIPTS);
	kv_suspend(kv);
	kv_close(kv);
	run_in_dir("rm db/*.log");
	kv = open_kv(false);
	expect(kv, KV_RECORDS, "revoked", "value");
	kv_close(kv);
}

static void keeps_its_tables_without_current_and_mark(void **state)
{
	struct kv *kv = open_kv(false);

	(void)state;
	write_row(kv, KV_RECORDS, "key", true);
	kv_close(kv);
	run_in_dir("rm db/CURRENT db/*.log db.mark");
	expect_damage();
}

enum { LARGE_ROWS = 64, LARGE_ROW_BYTES = 64 << 10 };

/* Random rows do not compress. Without `filled` they are deleted. */
static void write_large_rows(struct kv *kv, bool filled)
{
	static char value[LARGE_ROW_BYTES];
	struct kv_batch *batch = kv_batch_open();

	for (unsigned i = 0; i < LARGE_ROWS; i++) {
		rand_system(value, sizeof(value));
		if (filled)
			kv_batch_put(kv, batch, KV_META, slice_of(&i, sizeof(i)), slice_of(value, sizeof(value)));
		else
			kv_batch_delete(kv, batch, KV_META, slice_of(&i, sizeof(i)));
	}
	assert_int_equal(write_batch(kv, batch), 0);
	kv_batch_close(batch);
}

static void compacts_beside_its_writer_until_it_closes(void **state)
{
	struct kv *kv = open_kv(false);

	(void)state;
	write_large_rows(kv, true);
	assert_true(kv_compact_meta_start(kv));
	put(kv, KV_META, "key", "value");
	assert_int_equal(kv_reopen(kv), 0);
	run_in_dir("test $(cat db/*.sst | wc -c) -gt 4000000");
	write_large_rows(kv, false);
	assert_true(kv_compact_meta_start(kv));
	while (!kv_compact_meta_start(kv)) /* it succeeds once the first has ended */
		usleep(1000);
	kv_close(kv);
	run_in_dir("test $(cat db/*.sst | wc -c) -lt 100000");
	kv = open_kv(false);
	expect(kv, KV_META, "key", "value");
	kv_close(kv);
}

static void set_background_threads(int count)
{
	rocksdb_env_t *env = rocksdb_create_default_env();

	rocksdb_env_set_high_priority_background_threads(env, count);
	rocksdb_env_set_low_priority_background_threads(env, count);
	rocksdb_env_destroy(env);
}

/* A cluster's calls wait for the thread that gives space back. Without threads no flush ends, so a wait would hang. */
static void gives_space_back_without_waiting_for_a_flush(void **state)
{
	struct kv *kv = open_kv(false);

	(void)state;
	set_background_threads(0);
	for (enum kv_family family = KV_RECEIPTS; family <= KV_COUNTERS; family++) {
		put(kv, family, "key", "value");
		kv_give_back(kv, family, SLICE("a"), SLICE("z"));
	}
	set_background_threads(1);
	expect(kv, KV_COUNTERS, "key", "value");
	kv_close(kv);
}

/* Several families have rows when the buffers are full, and no descriptor is free for the next log. */
static void opens_again_after_its_next_log_could_not_be_made(void **state)
{
	static char large[1 << 20];
	struct kv *kv = open_kv(false);
	struct kv_batch *batch = kv_batch_open();
	char failure[KV_FAILURE_BYTES];
	struct rlimit before;
	unsigned count = 0;

	(void)state;
	put(kv, KV_COUNTERS, "key", "value");
	kv_batch_put(kv, batch, KV_META, SLICE("large"), slice_of(large, sizeof(large)));
	assert_int_equal(getrlimit(RLIMIT_NOFILE, &before), 0);
	assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){0, before.rlim_max}), 0);
	while (count < 100 && kv_write(kv, batch, false) == 0)
		count++;
	assert_int_equal(kv_reopen(kv), -EIO);
	assert_int_equal(setrlimit(RLIMIT_NOFILE, &before), 0);
	assert_in_range(count, 1, 99);
	kv_failure(kv, failure);
	assert_non_null(strstr(failure, "Too many open files"));
	assert_int_equal(kv_reopen(kv), 0);
	expect(kv, KV_COUNTERS, "key", "value");
	assert_int_equal(kv_write(kv, batch, false), 0);
	kv_batch_close(batch);
	kv_close(kv);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(keeps_a_large_index_in_memory, contract_setup, contract_teardown),
		CONTRACT_CASE(opens_again_after_its_next_log_could_not_be_made),
		CONTRACT_CASE(demands_unsynced_writes_only_until_the_next_boot),
		CONTRACT_CASE(gives_space_back_without_waiting_for_a_flush),
		CONTRACT_CASE(misses_a_flush_that_the_manifest_has_lost),
		CONTRACT_CASE(flushes_all_families_together), CONTRACT_CASE(keeps_its_tables_without_current_and_mark),
		CONTRACT_CASE(compacts_beside_its_writer_until_it_closes), CONTRACT_CASES};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
