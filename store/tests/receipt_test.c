/* The record of a receipt: there and back, the longest one, and bytes that are none. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/rand.h"
#include "store/tests/receipts.h"
#include "store/tests/released_receipts.h"

static char long_text[600];

static void fill_empty(struct receipt *r)
{
	memset(r, 0, sizeof(*r));
}

static void fill_usual(struct receipt *r)
{
	test_receipt(r, 4711);
}

/* Every list full and every text too long, so that all are cut. */
static void fill_longest(struct receipt *r)
{
	struct slice text = slice_of(long_text, sizeof(long_text));

	test_receipt(r, UINT32_MAX);
	r->node = r->region = r->workspace = r->team = r->key_id = r->endpoint = r->finish_reason = text;
	r->strategy = r->requested_model = r->winner = r->reason = r->bucket = text;
	r->provider = r->model = r->credential = r->cache_status = r->client_certificate = r->facts = text;
	r->stream = r->has_score = r->tokens_estimated = r->cost_incomplete = r->client_gone = true;
	r->score_milli = UINT32_MAX;
	r->status = UINT16_MAX;
	r->latency_ns = r->ttft_ns = r->overhead_ns = r->prompt_tokens = r->completion_tokens = UINT64_MAX;
	r->cached_tokens = r->reasoning_tokens = r->free_tokens = UINT64_MAX;
	r->provider_cost_nusd = INT64_MIN;
	r->platform_fee_nusd = INT64_MAX;
	r->savings_nusd = -1;
	r->cache_savings_nusd = r->cache_cost_nusd = r->routing_cost_nusd = INT64_MAX;
	r->routing_savings_nusd = r->prompt_cache_savings_nusd = INT64_MIN;
	r->cost_source = COST_SOURCE_PROVIDER;
	r->fallback_served = true;
	r->error = (struct receipt_error){text, text, text, text, text, text, {text, text, text}};
	r->provider_request_id = r->user_name = r->external_id = text;
	r->upstream_model = SLICE("a name that does not end the model's id");
	r->paid_by_caller = true;
	r->list_nusd = INT64_MAX;
	r->output_cap_tokens = UINT32_MAX;
	r->queued_ns = r->cache_write_tokens = UINT64_MAX;
	r->money_wait = (struct receipt_wait){SLICE("workspace"), INT64_MAX, UINT32_MAX};
	r->service_tier = r->address = r->agent = r->personal_key_id = text;
	r->start = UINT32_MAX;
	r->miss = MISS_UNKNOWN;
	r->miss_nusd = INT64_MIN;
	for (unsigned i = 0; i < COST_ITEMS_MAX; i++)
		cost_items_add(&r->items, COST_GPU_HOURS, UINT64_MAX, UINT64_MAX - i);
	r->candidate_count = RECEIPT_CANDIDATES_MAX;
	for (unsigned i = 0; i < RECEIPT_CANDIDATES_MAX; i++)
		r->candidates[i] = (struct receipt_candidate){text, (enum receipt_verdict)(i % VERDICT_COUNT)};
	r->attempt_count = RECEIPT_ATTEMPTS_MAX;
	for (unsigned i = 0; i < RECEIPT_ATTEMPTS_MAX; i++)
		r->attempts[i] = (struct receipt_attempt){
			text, text, text, text, UINT16_MAX, CAUSE_UNREACHABLE, UINT32_MAX, UINT64_MAX};
	r->tag_count = RECEIPT_TAGS_MAX;
	for (unsigned i = 0; i < RECEIPT_TAGS_MAX; i++)
		r->tags[i] = (struct receipt_tag){text, text};
	r->decision =
		(struct receipt_decision){true, true, true, true, 2, 2, UINT32_MAX, UINT32_MAX, UINT64_MAX, UINT64_MAX};
	for (unsigned i = 0; i < RECEIPT_CANDIDATES_MAX; i++)
		r->figures[i] = (struct receipt_figures){
			(uint8_t)i, true, true, UINT32_MAX, UINT32_MAX, UINT32_MAX, INT64_MIN, UINT64_MAX};
}

/* A decision of which some candidates have figures. */
static void fill_decided(struct receipt *r)
{
	test_receipt(r, 12);
	r->decision = (struct receipt_decision){.made = true, .rule = 3, .priority = 1, .tokens = 700};
	r->candidate_count = 3;
	for (unsigned i = 0; i < 3; i++)
		r->candidates[i] = (struct receipt_candidate){SLICE("m"), VERDICT_DEARER};
	r->figures[1] = (struct receipt_figures){.known = true, .place = 1, .cost_nusd = 12345, .latency_ns = 80000000};
}

/* The decoder compares the reason with the usual one, and reads its bytes only if the sizes agree. */
static void fill_near_usual(struct receipt *r)
{
	fill_usual(r);
	r->reason = SLICE("the request named the other");
}

static const struct {
	const char *name;
	void (*fill)(struct receipt *r);
} cases[] = {{"empty", fill_empty}, {"usual", fill_usual}, {"longest", fill_longest}, {"decided", fill_decided},
	{"near usual", fill_near_usual}};

static int encode_case(size_t which, char record[static RECEIPT_BYTES_MAX])
{
	struct receipt *receipt = malloc(sizeof(*receipt));
	int size;

	assert_non_null(receipt);
	cases[which].fill(receipt);
	size = receipt_encode(receipt, record, RECEIPT_BYTES_MAX);
	free(receipt);
	return size;
}

/* Encoded, decoded and encoded again it is the same bytes: nothing was lost on the way. */
static void comes_back_as_it_went(void **state)
{
	static char first[RECEIPT_BYTES_MAX], second[RECEIPT_BYTES_MAX];

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		struct receipt receipt;
		int size = encode_case(i, first);

		assert_true(size > 0);
		assert_int_equal(receipt_decode(slice_of(first, (size_t)size), &receipt), 0);
		assert_int_equal(receipt_encode(&receipt, second, sizeof(second)), size);
		assert_memory_equal(first, second, (size_t)size);
		assert_int_equal(receipt_encode(&receipt, second, (size_t)size - 1), -ENOSPC);
	}
}

static void keeps_every_field(void **state)
{
	static char record[RECEIPT_BYTES_MAX];
	struct receipt receipt;
	int size = encode_case(2, record);

	(void)state;
	assert_int_equal(receipt_decode(slice_of(record, (size_t)size), &receipt), 0);
	assert_true(receipt.provider_cost_nusd == INT64_MIN && receipt.platform_fee_nusd == INT64_MAX);
	assert_true(receipt.savings_nusd == -1 && receipt.free_tokens == UINT64_MAX);
	assert_true(receipt.cache_cost_nusd == INT64_MAX && receipt.routing_cost_nusd == INT64_MAX);
	assert_true(receipt.routing_savings_nusd == INT64_MIN && receipt.prompt_cache_savings_nusd == INT64_MIN);
	assert_true(receipt.score_milli == UINT32_MAX && receipt.has_score && receipt.stream && receipt.client_gone);
	assert_true(receipt.cost_source == COST_SOURCE_PROVIDER && receipt.output_cap_tokens == UINT32_MAX);
	assert_true(receipt.fallback_served && receipt.error.message.size == 512 && receipt.error.scope.size == 140);
	assert_true(receipt.paid_by_caller && receipt.list_nusd == INT64_MAX && receipt.provider_request_id.size == 140);
	assert_true(receipt.money_wait.reservation_nusd == INT64_MAX && receipt.money_wait.fitting_tokens == UINT32_MAX);
	assert_true(receipt.queued_ns == UINT64_MAX && receipt.user_name.size == 140);
	assert_true(receipt.external_id.size == 256 && receipt.error.provider.param.size == 140);
	assert_true(receipt.error.param.size == 140 && receipt.error.rule.size == 140);
	assert_true(receipt.miss == MISS_UNKNOWN && receipt.miss_nusd == INT64_MIN && receipt.start == UINT32_MAX);
	assert_true(receipt.agent.size == 32 && receipt.address.size == 16 && receipt.personal_key_id.size == 140);
	assert_true(receipt.items.count == COST_ITEMS_MAX && receipt.items.list[15].rate_nusd == UINT64_MAX - 15);
	assert_true(receipt.attempts[7].cause == CAUSE_UNREACHABLE && receipt.attempts[7].start == UINT32_MAX);
	assert_int_equal(receipt.attempts[7].status, UINT16_MAX);
	assert_int_equal(receipt.candidates[15].verdict, 15);
	size = encode_case(1, record);
	assert_int_equal(receipt_decode(slice_of(record, (size_t)size), &receipt), 0);
	assert_null(receipt.team.data);
	assert_null(receipt.external_id.data);
	assert_null(receipt.error.code.data);
	assert_true(slice_equal(receipt.key_id, test_key(4711)));
	assert_true(slice_equal(receipt.tags[0].name, SLICE("team")));
}

/* A copy of its own size, so that the sanitizer sees a read past its end. */
static int decode_exact(const char *record, size_t size)
{
	struct receipt *receipt = malloc(sizeof(*receipt));
	char *copy = malloc(size ? size : 1);
	int rc;

	assert_true(receipt && copy);
	memcpy(copy, record, size);
	rc = receipt_decode(slice_of(copy, size), receipt);
	free(copy);
	free(receipt);
	return rc;
}

/* Each key and value of `expected` is printed, in its order. Fields that are added later may stand between them. */
static void expect_json(const struct receipt *receipt, const char *expected)
{
	static const char separators[] = ",{}[]";
	char memory[4096] = "";
	struct text json = text_over(memory, sizeof(memory) - 1);
	const char *at = memory;

	receipt_print(receipt, &json);
	assert_false(json.full);
	while (*expected) {
		size_t size = strchr(separators, *expected) ? 1 : strcspn(expected, separators);

		at = memmem(at, strlen(at), expected, size);
		if (!at || (size > 1 && !strchr(separators, at[size]))) {
			fail_msg("%.*s is not in %s", (int)size, expected, memory);
			return;
		}
		at += size;
		expected += size;
	}
}

/* Later versions append their fields: to the record, and two zeros to the one attempt that it has. */
static void expect_begins_as(const struct receipt *receipt, struct slice released)
{
	static char record[RECEIPT_BYTES_MAX], marked[RECEIPT_BYTES_MAX];
	struct receipt other = *receipt;
	size_t at = 1;

	other.attempts[0].start = 1;
	assert_true(receipt_encode(receipt, record, sizeof(record)) >= (int)released.size + 2);
	assert_true(receipt->attempt_count == 1 && receipt_encode(&other, marked, sizeof(marked)) > 0);
	while (record[at] == marked[at])
		at++;
	assert_true(at < released.size && !record[at] && !record[at + 1]);
	assert_memory_equal(record + 1, released.data + 1, at - 1);
	assert_memory_equal(record + at + 2, released.data + at, released.size - at);
}

static void reads_and_writes_the_records_of_the_release(void **state)
{
	static char record[RECEIPT_BYTES_MAX], again[RECEIPT_BYTES_MAX];

	(void)state;
	for (size_t i = 0; i < sizeof(released_receipts) / sizeof(*released_receipts); i++) {
		const char *hex = released_receipts[i].hex;
		struct receipt receipt = {.client_certificate = SLICE("stale"), .decision.made = true};
		size_t size = strlen(hex) / 2;
		int written;

		for (size_t at = 0; at < size; at++)
			assert_int_equal(sscanf(hex + 2 * at, "%2hhx", (unsigned char *)&record[at]), 1);
		assert_int_equal(decode_exact(record, size + 1), -EBADMSG);
		assert_int_equal(receipt_decode(slice_of(record, size), &receipt), 0);
		expect_json(&receipt, released_receipts[i].json);
		expect_json(&receipt, "\"error\":null,\"output_cap\":null,\"source\":null");
		assert_int_equal(receipt.client_certificate.data != NULL, record[0] >= 2);
		assert_int_equal(receipt.decision.made, record[0] >= 3);
		/* A table of ClickHouse holds it encoded anew, and still knows what it lacks. */
		written = receipt_encode(&receipt, again, sizeof(again));
		assert_int_equal(receipt_decode(slice_of(again, (size_t)written), &receipt), 0);
		expect_json(&receipt, released_receipts[i].json);
		expect_json(&receipt,
			"\"start_ms\":null,\"cache_write\":null,\"service_tier\":null,\"items\":null,\"miss_usd\":null");
		expect_begins_as(&receipt, slice_of(record, size));
		/* The JSON does not show every field, so the receipt that the release encoded is encoded too. */
		fill_released(&receipt);
		expect_begins_as(&receipt, slice_of(record, size));
	}
}

/*
 * Version 7 added one byte to the record of a call that succeeded, version 8 six without savings, a run or accounts,
 * version 9 two without a provider's id, version 10 one without a wait, version 11 one without a name,
 * version 12 nine without items, checks or a client, and version 13 three without a wait for money or an upstream
 * model. Version 14 added none without an external id.
 */
static void reads_records_of_version_6(void **state)
{
	static char record[RECEIPT_BYTES_MAX];
	struct receipt receipt = {.error.code = SLICE("stale"), .fallback_served = true, .cache_cost_nusd = 1};
	size_t size = (size_t)encode_case(1, record);

	(void)state;
	record[0] = 6;
	assert_int_equal(receipt_decode(slice_of(record, size - 23), &receipt), 0);
	assert_true(!receipt.error.code.data && !receipt.fallback_served && !receipt.cache_cost_nusd);
}

static void a_plain_call_grows_by_64_bytes_at_most(void **state)
{
	enum { VERSION_12_EMPTY_BYTES = 9 };
	static char record[RECEIPT_BYTES_MAX];
	int before = encode_case(1, record) - VERSION_12_EMPTY_BYTES;
	struct receipt r;

	(void)state;
	fill_usual(&r);
	r.start = 1;
	r.service_tier = SLICE("standard");
	r.address = slice_of(long_text, 16);
	r.agent = SLICE("python-requests");
	cost_items_add(&r.items, COST_INPUT, 100000, 15000000000);
	cost_items_add(&r.items, COST_OUTPUT, 4000, 75000000000);
	assert_in_range(receipt_encode(&r, record, sizeof(record)) - before, 1, 64);
}

static void an_external_id_adds_its_length_and_two_bytes_at_most(void **)
{
	static char record[RECEIPT_BYTES_MAX];
	struct receipt r;
	int without;

	fill_usual(&r);
	without = receipt_encode(&r, record, sizeof(record));
	for (size_t bytes = 1; bytes <= RECEIPT_EXTERNAL_ID_BYTES_MAX; bytes++) {
		r.external_id = slice_of(long_text, bytes);
		assert_int_equal(receipt_encode(&r, record, sizeof(record)) - without, bytes + 1 + (bytes > 126));
	}
}

static void prints_items_that_add_up(void **state)
{
	struct receipt r = {.provider_cost_nusd = 2402};

	(void)state;
	cost_items_add(&r.items, COST_INPUT, 1, 400000);
	cost_items_add(&r.items, COST_OUTPUT, 1, 1000000000);
	cost_items_keep(&r.items);
	cost_items_add(&r.items, COST_IMAGES, 1, 5);
	cost_items_take_back(&r.items);
	cost_items_add(&r.items, COST_OUTPUT, 2, 1000000000);
	cost_items_add(&r.items, COST_AUDIO_MINUTES, 90000, 2);
	cost_items_add(&r.items, COST_FREE_TOKENS, 1, 602);
	cost_items_keep(&r.items);
	expect_json(&r, "\"items\":[{\"kind\":\"input\",\"quantity\":1,\"rate_usd\":0.0004,\"usd\":0},"
			"{\"kind\":\"output\",\"quantity\":3,\"rate_usd\":1,\"usd\":0.000003001},"
			"{\"kind\":\"audio_minutes\",\"quantity\":1.5,\"rate_usd\":0.000000002,\"usd\":0.000000003},"
			"{\"kind\":\"free_tokens\",\"quantity\":1,\"rate_usd\":null,\"usd\":-0.000000602}]");
}

static void shows_items_without_room_as_one(void **state)
{
	struct receipt r = {0};

	(void)state;
	for (uint64_t rate_nusd = 1000; rate_nusd <= 1000 * (COST_ITEMS_MAX + 2); rate_nusd += 1000) {
		cost_items_add(&r.items, COST_IMAGES, 1, rate_nusd);
		r.provider_cost_nusd += (int64_t)rate_nusd;
	}
	expect_json(&r, "\"usd\":0.000016},{\"kind\":\"other\",\"quantity\":1,\"rate_usd\":null,\"usd\":0.000035}]");
}

static void refuses_unknown_versions(void **state)
{
	static char record[RECEIPT_BYTES_MAX];
	size_t size = (size_t)encode_case(1, record);

	(void)state;
	record[0] = 0;
	assert_int_equal(decode_exact(record, size), -EBADMSG);
	record[0] = RECEIPT_VERSION + 1;
	assert_int_equal(decode_exact(record, size), -EBADMSG);
}

static void describes_fields_in_the_order_of_the_json(void **state)
{
	static const char *const rows[] = {"| field | type | meaning |\n", "\n| `request_id` | string | ",
		"\n| `routing.candidates[].verdict` | string | ", "One of `chosen`, `failed`, ",
		"\n| `execution.tokens.total` | integer | ", "\n| `fallback.attempts[].status` | integer or null | "};
	static char memory[32768];
	struct text markdown = text_over(memory, sizeof(memory) - 1);
	const char *at = memory;

	(void)state;
	receipt_print_reference(&markdown);
	assert_false(markdown.full);
	for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
		at = strstr(at, rows[i]);
		assert_non_null(at);
	}
}

static void cuts_between_characters(void **state)
{
	static char record[RECEIPT_BYTES_MAX];
	struct receipt receipt, decoded;
	char text[200];
	int size;

	(void)state;
	for (size_t shift = 0; shift < 4; shift++) {
		memset(text, 'x', sizeof(text));
		for (size_t at = shift; at + 4 <= sizeof(text); at += 4)
			memcpy(text + at, "\xf0\x9f\x98\x80", 4);
		memset(&receipt, 0, sizeof(receipt));
		receipt.model = slice_of(text, sizeof(text));
		size = receipt_encode(&receipt, record, sizeof(record));
		assert_int_equal(receipt_decode(slice_of(record, (size_t)size), &decoded), 0);
		assert_true(decoded.model.size > 130 && decoded.model.size < sizeof(text));
		assert_int_equal((decoded.model.size - shift) % 4, 0);
	}
}

static void refuses_what_is_cut_or_longer(void **state)
{
	static char record[RECEIPT_BYTES_MAX + 1];

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		size_t size = (size_t)encode_case(i, record);

		for (size_t cut = 0; cut < size; cut++)
			assert_int_equal(decode_exact(record, cut), -EBADMSG);
		record[size] = 0;
		assert_int_equal(decode_exact(record, size + 1), -EBADMSG);
	}
}

static void survives_flipped_bytes(void **state)
{
	static char record[RECEIPT_BYTES_MAX];
	size_t size = (size_t)encode_case(1, record);
	struct rand rand;

	(void)state;
	rand_seed(&rand, 1);
	for (unsigned i = 0; i < 20000; i++) {
		size_t at = rand_below(&rand, size);
		char was = record[at];
		int rc;

		record[at] = (char)rand_u64(&rand);
		rc = decode_exact(record, size);
		assert_true(rc == 0 || rc == -EBADMSG);
		if (i % 4 == 0)
			record[at] = was;
		if (i % 64 == 0)
			size = (size_t)encode_case(1, record);
	}
}

static void prints_the_documented_json(void **state)
{
	static const char expected[] =
		"{\"request_id\":\"req_01KDV9N8000000000000000000\",\"timestamp\":\"2026-01-01T00:00:00.007000Z\","
		"\"node\":\"n\",\"region\":null,\"workspace\":\"w\",\"team\":null,\"key_id\":\"vk_1\",\"endpoint\":"
		"null,"
		"\"tags\":{\"a\":\"b\"},\"api\":\"chat.completions\",\"stream\":false,\"status\":200,\"finish_reason\":"
		"\"stop\","
		"\"routing\":{\"strategy\":\"s\",\"requested_model\":\"auto\",\"candidates_evaluated\":1,\"winner\":"
		"\"m\","
		"\"reason\":null,\"bucket\":\"simple\",\"score\":0.210,\"candidates\":[{\"model\":\"m\",\"verdict\":"
		"\"chosen\"}]},"
		"\"execution\":{\"provider\":\"p\",\"model\":\"m\",\"credential\":\"primary\",\"latency_ms\":234,"
		"\"ttft_ms\":null,"
		"\"routing_overhead_ms\":0.012,\"tokens\":{\"prompt\":150,\"completion\":89,\"total\":239,\"cached\":0,"
		"\"reasoning\":0,\"estimated\":false}},"
		"\"cost\":{\"provider_cost_usd\":0.00023,\"platform_fee_usd\":0.00002,\"total_usd\":0.00025,"
		"\"savings_vs_default_usd\":0.00089,\"free_allowance_used_tokens\":0},"
		"\"cache\":{\"status\":\"miss\",\"similarity\":null},\"guardrails\":{\"redactions\":{},\"checks\":[]},"
		"\"fallback\":{\"used\":true,\"attempts\":[{\"provider\":\"q\",\"model\":\"m\",\"credential\":null,"
		"\"status\":529,"
		"\"error\":\"overloaded\",\"latency_ms\":12}]}}";
	struct receipt r = {.wall_ns = 1767225600007000000,
		.node = SLICE("n"),
		.workspace = SLICE("w"),
		.key_id = SLICE("vk_1"),
		.status = 200,
		.finish_reason = SLICE("stop"),
		.strategy = SLICE("s"),
		.requested_model = SLICE("auto"),
		.winner = SLICE("m"),
		.bucket = SLICE("simple"),
		.has_score = true,
		.score_milli = 210,
		.provider = SLICE("p"),
		.model = SLICE("m"),
		.credential = SLICE("primary"),
		.latency_ns = 234567890,
		.overhead_ns = 12345,
		.prompt_tokens = 150,
		.completion_tokens = 89,
		.provider_cost_nusd = 230000,
		.platform_fee_nusd = 20000,
		.savings_nusd = 890000,
		.cache_status = SLICE("miss"),
		.candidate_count = 1,
		.attempt_count = 1,
		.tag_count = 1};
	char memory[4096];
	struct text json = text_over(memory, sizeof(memory) - 1);
	struct slice id = SLICE("01KDV9N8000000000000000000");

	(void)state;
	assert_true(ulid_parse(id, &r.request_id));
	r.candidates[0].model = SLICE("m");
	r.attempts[0] = (struct receipt_attempt){
		SLICE("q"), SLICE("m"), slice_of(NULL, 0), SLICE("overloaded"), 529, .latency_ns = 12000000};
	r.tags[0] = (struct receipt_tag){SLICE("a"), SLICE("b")};
	receipt_print(&r, &json);
	assert_false(json.full);
	memory[json.size] = '\0';
	expect_json(&r, expected);
	assert_null(strstr(memory, "client_certificate"));
	r.client_certificate = SLICE("Hash=00;Subject=\"CN=a\"");
	json.size = 0;
	receipt_print(&r, &json);
	memory[json.size] = '\0';
	assert_non_null(strstr(memory, ",\"client_certificate\":\"Hash=00;Subject=\\\"CN=a\\\"\",\"tags\":"));
}

/* A record may hold any two amounts, such as no price makes: their sum is no more than can be said. */
static void sums_amounts_within_bounds(void **state)
{
	static const struct {
		int64_t cost, fee, total;
	} table[] = {
		{5, 2, 7},
		{-5, 2, -3},
		{INT64_MAX, 1, INT64_MAX},
		{1, INT64_MAX, INT64_MAX},
		{INT64_MIN, -1, INT64_MIN},
		{INT64_MIN, INT64_MAX, -1},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(table) / sizeof(*table); i++) {
		struct receipt receipt = {.provider_cost_nusd = table[i].cost, .platform_fee_nusd = table[i].fee};

		assert_true(receipt_total_nusd(&receipt) == table[i].total);
	}
}

static int fill_long_text(void **state)
{
	(void)state;
	memset(long_text, 'x', sizeof(long_text));
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(comes_back_as_it_went),
		cmocka_unit_test(keeps_every_field),
		cmocka_unit_test(reads_and_writes_the_records_of_the_release),
		cmocka_unit_test(reads_records_of_version_6),
		cmocka_unit_test(a_plain_call_grows_by_64_bytes_at_most),
		cmocka_unit_test(an_external_id_adds_its_length_and_two_bytes_at_most),
		cmocka_unit_test(prints_items_that_add_up),
		cmocka_unit_test(shows_items_without_room_as_one),
		cmocka_unit_test(refuses_unknown_versions),
		cmocka_unit_test(describes_fields_in_the_order_of_the_json),
		cmocka_unit_test(cuts_between_characters),
		cmocka_unit_test(refuses_what_is_cut_or_longer),
		cmocka_unit_test(survives_flipped_bytes),
		cmocka_unit_test(prints_the_documented_json),
		cmocka_unit_test(sums_amounts_within_bounds),
	};

	return cmocka_run_group_tests(tests, fill_long_text, NULL);
}
