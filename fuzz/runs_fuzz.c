/* Fuzzes the rows of a run that another node sends: any numbers give sound totals, and a copy that comes twice counts
 * once. */
#include "fuzz/input.h"
#include "route/metering/runs/table.h"

#define RUN_BUCKETS 1
#include "route/metering/runs/table.c" /* NOLINT(bugprone-suspicious-include) */

enum { NOW_S = 1800000000 };

static const struct run_id run = {.name = 1, .place = 2};

static struct run_table open_in_memory(void)
{
	return (struct run_table){.map = calloc(1, FILE_BYTES), .tag = 1};
}

static struct run_totals sound_totals(struct run_table *table)
{
	const struct run_totals totals = run_table_read(table, &run, NOW_S);

	assert(totals.used.nusd >= 0 && totals.used.nusd <= totals.taken.nusd);
	assert(totals.used.calls >= 0 && totals.used.calls <= totals.taken.calls);
	return totals;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct run_table first = open_in_memory(), second = open_in_memory();
	char bytes[RUN_PACKED_BYTES_MAX];
	struct packer rows = PACKER(bytes);
	struct run_totals sent;

	(void)run_table_merge(&first, &run, NOW_S, slice_of(data, size)); /* the rows before a bad one stay */
	sent = sound_totals(&first);
	run_table_pack(&first, &run, NOW_S, &rows);
	assert(!rows.full);
	for (unsigned i = 0; i < 2; i++) {
		bool merged = run_table_merge(&second, &run, NOW_S, packed(&rows));
		const struct run_totals got = sound_totals(&second);

		assert(merged && got.started_s == sent.started_s);
		assert(got.taken.nusd == sent.taken.nusd && got.taken.calls == sent.taken.calls);
		assert(got.used.nusd == sent.used.nusd && got.used.calls == sent.used.calls);
	}
	free(first.map);
	free(second.map);
	return 0;
}
