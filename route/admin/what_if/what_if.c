/*
 * Reads the receipts twice, since they are stored by end time but replayed by start time. The first pass notes the
 * earliest start in or after each stretch of blocks, and the second holds receipts back until that time.
 */
#include "route/admin/what_if/what_if.h"

#include "route/admin/what_if/comparison.h"
#include "store/receipt_time.h"
#include "store/scan/scan.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

enum { STRETCHES = 65536, HELD_BYTES_MAX = 64 << 20 /* beyond this, the longest calls start late */ };

struct held {
	size_t size;
	char record[];
};

struct run {
	const struct what_if *question;
	uint64_t from_ns; /* receipts from here until since_ns only fill the limits */
	struct scan scan;
	struct what_if_replay replay;
	struct comparison *comparison;
	struct timeline held;
	size_t held_bytes;
	uint64_t earliest_ns[STRETCHES];
};

static uint64_t *earliest_ns(struct run *run, uint64_t block)
{
	return &run->earliest_ns[(block - run->scan.first_block) /
				 howmany(run->scan.end_block - run->scan.first_block, STRETCHES)];
}

static bool is_wanted(const struct run *run, uint64_t wall_ns)
{
	return wall_ns >= run->from_ns && wall_ns < run->question->coverage.until_ns;
}

static int survey(void *context, uint64_t block, struct slice, const struct receipt *receipt)
{
	struct run *run = context;
	uint64_t *earliest = earliest_ns(run, block);

	if (*run->question->cancelled)
		return -ECANCELED;
	if (!is_wanted(run, receipt->wall_ns))
		return 0;
	*earliest = MIN(*earliest, receipt->wall_ns);
	return speeds_add(&run->replay.speeds, receipt) ? 0 : -ENOMEM;
}

static int play(struct run *run, struct slice record)
{
	struct replay_result result;
	struct receipt receipt;
	int err = *run->question->cancelled ? -ECANCELED : receipt_decode(record, &receipt);

	if (err)
		return err;
	if (receipt.wall_ns < run->question->coverage.since_ns)
		return replay_book(&run->replay, &receipt);
	err = replay_receipt(&run->replay, &receipt, &result);
	if (err)
		return err;
	return comparison_add(run->comparison, &receipt, &result) ? 0 : -ENOMEM;
}

static int play_until(struct run *run, uint64_t wall_ns)
{
	struct held *held;
	int err = 0;

	while (!err && (held = timeline_take(&run->held, run->held_bytes > HELD_BYTES_MAX ? UINT64_MAX : wall_ns))) {
		err = play(run, slice_of(held->record, held->size));
		run->held_bytes -= held->size;
		free(held);
	}
	return err;
}

static int hold(void *context, uint64_t block, struct slice record)
{
	const uint64_t wall_ns = receipt_wall_ns(record);
	struct run *run = context;
	struct held *held;

	if (!is_wanted(run, wall_ns))
		return *run->question->cancelled ? -ECANCELED : 0;
	held = malloc(sizeof(*held) + record.size);
	if (!held || !timeline_add(&run->held, wall_ns, held)) {
		free(held);
		return -ENOMEM;
	}
	held->size = record.size;
	memcpy(held->record, record.data, record.size);
	run->held_bytes += record.size;
	return play_until(run, *earliest_ns(run, block));
}

/* Limits look back an hour, and the store's totals are by the day. No call takes longer than a day. */
static int survey_all(struct run *run)
{
	const struct what_if *question = run->question;
	uint64_t since_ns = question->coverage.since_ns;
	int err;

	run->from_ns = (since_ns - MIN(since_ns, LIMIT_HOUR_NS)) / LIMIT_DAY_NS * LIMIT_DAY_NS;
	memset(run->earliest_ns, 0xff, sizeof(run->earliest_ns));
	err = scan_open(&run->scan, question->store, run->from_ns, question->coverage.until_ns + LIMIT_DAY_NS);
	if (!err)
		err = scan_run(&run->scan, false, survey, run);
	for (unsigned i = STRETCHES - 1; i > 0; i--)
		run->earliest_ns[i - 1] = MIN(run->earliest_ns[i - 1], run->earliest_ns[i]);
	return err;
}

static int play_all(struct run *run)
{
	int err;

	run->replay.meters = (struct meters){.store = run->question->store,
		.first_day = (uint32_t)(run->earliest_ns[0] / LIMIT_DAY_NS),
		.today = (uint32_t)(clock_wall_ns() / LIMIT_DAY_NS)};
	speeds_teach(&run->replay.speeds, run->replay.world->snapshot->deployments);
	err = scan_records(&run->scan, false, hold, run);
	return err ? err : play_until(run, UINT64_MAX);
}

int what_if_run(const struct what_if *question, struct text *json)
{
	struct run *run = calloc(1, sizeof(*run));
	int err;

	if (!run)
		return -ENOMEM;
	run->question = question;
	replay_init(
		&run->replay, world_open(question->settings, question->stored, &question->budget), question->running);
	run->comparison = comparison_open(question->differences_max);
	err = run->replay.world && run->comparison ? survey_all(run) : -ENOMEM;
	if (!err)
		err = play_all(run);
	if (!err)
		what_if_print_budget_gaps(run->replay.world->snapshot->keys, question->has_reset, question->ignored);
	if (!err && (question->ignored->full || !comparison_print(run->comparison, question->coverage,
							text_slice(question->ignored), json)))
		err = -ENOMEM;
	timeline_fini(&run->held, free);
	comparison_close(run->comparison);
	replay_fini(&run->replay);
	free(run);
	return err;
}
