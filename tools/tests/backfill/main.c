/*
 * backfill: makes a store with a past. It copies random receipts of a stopped gateway into a data_dir that has none,
 * spread over the last days with a rhythm of day and night. Only ids, times, latencies, further end users (not with
 * --same-users) and, if asked for, runs are invented. With --external-ids, the n-th receipt has the id
 * trace-N, where N has 26 digits.
 */
#include "core/clock.h"
#include "store/commit.h"

#include <err.h>
#include <errno.h>
#include <limits.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

enum { SAMPLES_MAX = 65536, GROUP_RECEIPTS = 8, JOURNAL_BYTES = 1 << 20, BUSIEST_HOUR = 14, RECEIPTS_A_USER = 10000 };

struct backfill {
	struct rand rand;
	uint64_t count, days, runs;
	bool same_users, external_ids;
	unsigned sample_count;
	struct slice samples[SAMPLES_MAX]; /* records, from the heap */
	struct slice sample;               /* the one that was copied last */
};

static void *allocate(size_t count, size_t size)
{
	void *memory = calloc(count, size);

	if (!memory)
		errx(1, "out of memory");
	return memory;
}

static struct kv *open_database(const char *data_dir, bool read_only)
{
	char path[PATH_MAX], why[512];
	struct kv *kv;

	snprintf(path, sizeof(path), "%s/db", data_dir);
	if (kv_open(&kv, path, read_only, why, sizeof(why)) < 0)
		errx(1, "%s", why);
	return kv;
}

static void read_samples(struct backfill *fill, const char *data_dir)
{
	struct kv *kv = open_database(data_dir, true);
	struct kv_walk *walk = kv_walk_open(kv, KV_RECEIPTS);
	struct block_view view;

	if (!walk)
		errx(1, "%s cannot be read", data_dir);
	for (kv_walk_seek(walk, SLICE("")); kv_walk_valid(walk); kv_walk_next(walk)) {
		if (block_view_open(&view, kv_walk_value(walk)) < 0)
			errx(1, "%s is damaged", data_dir);
		for (uint32_t i = 0; i < view.count && fill->sample_count < SAMPLES_MAX; i++) {
			struct slice record = block_view_record(&view, i);

			if (!record.size)
				continue;
			record.data = memcpy(allocate(1, record.size), record.data, record.size);
			fill->samples[fill->sample_count++] = record;
		}
	}
	if (kv_walk_error(walk) < 0 || !fill->sample_count)
		errx(1, "%s has no readable receipts", data_dir);
	kv_walk_close(walk);
	kv_close(kv);
}

static uint64_t draw_time(struct rand *rand, uint64_t now_ns, uint64_t days)
{
	for (;;) {
		uint64_t wall_ns = now_ns - rand_below(rand, days * NS_PER_DAY);
		double from_peak = (double)(wall_ns % NS_PER_DAY) / (double)NS_PER_DAY - BUSIEST_HOUR / 24.0;

		if ((double)rand_below(rand, 100) < 60 + 40 * cos(2 * M_PI * from_peak))
			return wall_ns;
	}
}

static int compare_times(const void *left, const void *right)
{
	uint64_t a = *(const uint64_t *)left, b = *(const uint64_t *)right;

	return (a > b) - (a < b);
}

/* A simulated provider answers at once, and a real one does not. */
static void invent_latencies(struct rand *rand, struct receipt *receipt)
{
	uint64_t waited_ns = (150 + rand_below(rand, 30) * rand_below(rand, 30)) * NS_PER_MS, spent_ns = 0;

	if (!receipt->credential.data)
		return;
	for (unsigned i = 0; i < receipt->attempt_count; i++) {
		receipt->attempts[i].start = receipt_start(0, spent_ns);
		receipt->attempts[i].latency_ns = (40 + rand_below(rand, 300)) * NS_PER_MS;
		spent_ns += receipt->attempts[i].latency_ns;
	}
	receipt->start = receipt_start(0, spent_ns);
	waited_ns += spent_ns;
	if (receipt->ttft_ns)
		receipt->ttft_ns = waited_ns;
	receipt->latency_ns = waited_ns + receipt->completion_tokens * 12 * NS_PER_MS;
}

/* A long past has many users, of whom some are rare: USER becomes USER.1, USER.2 and so on, ever less often. */
static void invent_user(struct backfill *fill, struct receipt *receipt, struct text name)
{
	uint64_t count = fill->count / RECEIPTS_A_USER;

	if (!count || !receipt->user.size || fill->same_users)
		return;
	text_add(&name, receipt->user);
	text_char(&name, '.');
	text_u64(&name, 1 + rand_below(&fill->rand, 1 + rand_below(&fill->rand, count)));
	receipt->user = text_slice(&name);
}

/* A run is some consecutive receipts, all copies of one. */
static void append_copy(struct backfill *fill, struct journal *journal, uint64_t number, uint64_t wall_ns)
{
	const uint64_t run = number * fill->runs / fill->count;
	char *room = journal_reserve(journal, RECEIPT_BYTES_MAX), user[256];
	LOCAL_TEXT(run_name, 64);
	LOCAL_TEXT(external_id, 64);
	struct receipt receipt;

	if (!fill->runs || !number || run != (number - 1) * fill->runs / fill->count)
		fill->sample = fill->samples[rand_below(&fill->rand, fill->sample_count)];
	if (!room || receipt_decode(fill->sample, &receipt) < 0)
		errx(1, "a receipt cannot be copied");
	if (fill->runs) {
		/* As with agents' sessions, the order of the names is not that of time. */
		text_format(&run_name, "%08x-run-%020llu", (uint32_t)run * 2654435761u, (unsigned long long)run);
		receipt.run = text_slice(&run_name);
	}
	if (fill->external_ids) {
		text_format(&external_id, "trace-%026llu", (unsigned long long)number);
		receipt.external_id = text_slice(&external_id);
	}
	receipt.wall_ns = wall_ns;
	receipt.request_id = ulid_make(&fill->rand, wall_ns);
	invent_latencies(&fill->rand, &receipt);
	invent_user(fill, &receipt, text_over(user, sizeof(user)));
	journal_append(journal, (size_t)receipt_encode(&receipt, room, RECEIPT_BYTES_MAX));
}

static void write_copies(struct backfill *fill, struct commit *commit, struct journal *journal)
{
	uint64_t *times_ns = allocate(fill->count, sizeof(*times_ns)), now_ns = clock_wall_ns();
	struct rand times; /* apart, so that the time of day does not decide which receipts are copied */

	rand_seed(&times, rand_u64(&fill->rand));
	for (uint64_t i = 0; i < fill->count; i++)
		times_ns[i] = draw_time(&times, now_ns, fill->days);
	qsort(times_ns, fill->count, sizeof(*times_ns), compare_times);
	for (uint64_t i = 0; i < fill->count; i++) {
		bool ends_group = (i + 1) % GROUP_RECEIPTS == 0 || i + 1 == fill->count;

		append_copy(fill, journal, i, times_ns[i]);
		if (ends_group && commit_group(commit, &journal, 1, times_ns[i], false) < 0)
			errx(1, "the receipts cannot be written");
	}
	if (commit_forget_journals(commit, NULL, 0) < 0 || commit_write_counters(commit, true) < 0)
		errx(1, "the totals cannot be written");
	free(times_ns);
}

static void write_store(struct backfill *fill, const char *data_dir)
{
	struct journal *journal;
	struct commit *commit;
	struct kv *kv;
	char why[512];

	if (mkdir(data_dir, 0700) < 0 && errno != EEXIST)
		err(1, "%s", data_dir);
	kv = open_database(data_dir, false);
	if (commit_open(&commit, kv, NULL, why, sizeof(why)) < 0)
		errx(1, "%s", why);
	if (journal_open(&journal, NULL, JOURNAL_BYTES, 1) < 0)
		errx(1, "out of memory");
	write_copies(fill, commit, journal);
	journal_close(journal);
	commit_close(commit);
	kv_close(kv);
}

static uint64_t read_number(const char *text, unsigned long max)
{
	char *end;
	unsigned long number = strtoul(text, &end, 10);

	if (*end || number < 1 || number > max)
		errx(2, "\"%s\" is not a number from 1 to %lu", text, max);
	return number;
}

static bool take_last(int *argc, char **argv, const char *option)
{
	bool is_given = strcmp(argv[*argc - 1], option) == 0;

	*argc -= is_given;
	return is_given;
}

int main(int argc, char **argv)
{
	struct backfill *fill = allocate(1, sizeof(*fill));

	fill->external_ids = take_last(&argc, argv, "--external-ids");
	fill->same_users = take_last(&argc, argv, "--same-users");
	if (argc != 6 && argc != 7)
		errx(2, "usage: backfill DATA_DIR NEW_DATA_DIR RECEIPTS DAYS SEED [RUNS] [--same-users] [--external-ids]");
	fill->count = read_number(argv[3], 1000000000);
	fill->days = read_number(argv[4], 3650);
	fill->runs = argc == 7 ? read_number(argv[6], fill->count) : 0;
	rand_seed(&fill->rand, read_number(argv[5], UINT32_MAX));
	read_samples(fill, argv[1]);
	write_store(fill, argv[2]);
	for (unsigned i = 0; i < fill->sample_count; i++)
		free((void *)(uintptr_t)fill->samples[i].data);
	free(fill);
	return 0;
}
