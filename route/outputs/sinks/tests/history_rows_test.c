/* The reader of ClickHouse's rows, on responses that are cut or changed. A refusal leaves the query as it was. */
#include "route/outputs/sinks/history_sql.h"

#include "core/clock.h"
#include "core/pack.h"
#include "core/rand.h"
#include "store/spend.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { SEED = 1, ROUNDS = 1000, RESPONSE_BYTES = 4096 };

static void pack_row(struct packer *p, enum store_query_kind kind)
{
	const struct receipt receipt = {.wall_ns = NS_PER_DAY, .workspace = SLICE("default"), .status = 200};
	char record[RECEIPT_BYTES_MAX];

	if (kind == STORE_QUERY_BY_ID || kind == STORE_QUERY_LIST) {
		pack_string(p, slice_of(record, (size_t)receipt_encode(&receipt, record, sizeof(record))));
		return;
	}
	pack_string(p, SLICE("default"));
	pack_string(p, SLICE("job=a"));
	pack_string(p, SLICE("default"));
	pack_string(p, SLICE("1"));
	pack_u8(p, 1);
	pack_u64(p, 3);
	pack_u64(p, 1);
	for (unsigned i = 0; kind == STORE_QUERY_LATENCY && i < 4; i++) {
		pack_varint(p, 1);
		pack_u64(p, 2);
	}
	if (kind != STORE_QUERY_BREAKDOWN && kind != STORE_QUERY_SPEND)
		return;
	for (unsigned i = 0; i < 3 + SAVINGS_PARTS; i++)
		pack_u64(p, 5);
	for (unsigned i = 0; kind == STORE_QUERY_BREAKDOWN && i < 3; i++)
		pack_u64(p, 7);
	pack_string(p, SLICE("Ada"));
}

/* The copy has the exact size, so that a sanitizer sees a read past its end. */
static int read_copy(enum store_query_kind kind, const char *bytes, size_t size)
{
	struct spend_export export = {.daily = true};
	struct store_query query = {.kind = kind,
		.filter.until_ns = 9 * NS_PER_DAY,
		.limit = 10,
		.step_ns = NS_PER_DAY,
		.by = DIMENSION_USER,
		.then = DIMENSION_TAG,
		.with_buckets = true,
		.dimension = COUNTER_TAG,
		.spend_export = &export};
	char *copy = malloc(size + !size);
	int rc;

	assert_non_null(copy);
	rc = history_read_rows(&query, slice_of(memcpy(copy, bytes, size), size));
	assert_int_equal(rc == 0, query.json || export.edges);
	assert_true(rc == 0 || !query.count);
	spend_export_fini(&export);
	free(query.json);
	free(copy);
	return rc;
}

static void check_kind(enum store_query_kind kind, struct rand *rand)
{
	char good[RESPONSE_BYTES], changed[RESPONSE_BYTES];
	struct packer p = PACKER(good);
	size_t size;

	pack_row(&p, kind);
	pack_row(&p, kind);
	size = packed_bytes(&p);
	for (size_t cut = 1; cut <= size; cut++)
		assert_int_equal(read_copy(kind, good, cut) == 0, cut == size || cut == size / 2);
	for (unsigned round = 0; round < ROUNDS; round++) {
		memcpy(changed, good, size);
		for (unsigned i = 0; i <= round % 4; i++) {
			size_t at = rand_below(rand, size);

			changed[at] = (char)(rand_below(rand, 2) ? 0xff : rand_u64(rand));
		}
		read_copy(kind, changed, size);
	}
}

static void test_cut_and_changed_responses(void **)
{
	struct rand rand;

	printf("seed %d\n", SEED);
	rand_seed(&rand, SEED);
	for (enum store_query_kind kind = STORE_QUERY_BY_ID; kind <= STORE_QUERY_SPEND; kind++)
		if (kind != STORE_QUERY_FOLLOW)
			check_kind(kind, &rand);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_cut_and_changed_responses)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
