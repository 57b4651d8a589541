/* The parts of telemetry whose edges an end-to-end test does not reach. */
#include "route/outputs/telemetry/otlp.h"
#include "route/outputs/telemetry/protobuf.h"
#include "route/outputs/telemetry/telemetry.h"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define IDS "-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-"

static void reads_traceparent(void **)
{
	static const char *const good[][2] = {{"00" IDS "01", "00" IDS "01"}, {"00" IDS "00", "00" IDS "00"},
		{"00" IDS "ff", "00" IDS "03"}, {"cc" IDS "01-more", "00" IDS "01"}};
	static const char *const bad[] = {NULL, "", "00", "ff" IDS "01", "00" IDS "01-", "00" IDS "1", "cc" IDS "01x",
		"00" IDS "0A", "00-00000000000000000000000000000000-00f067aa0ba902b7-01",
		"00-4bf92f3577b34da6a3ce929d0e0e4736-0000000000000000-01"};
	struct trace_context context;

	for (size_t i = 0; i < countof(good); i++) {
		char memory[TRACEPARENT_BYTES + 1] = "";
		struct text header = text_over(memory, TRACEPARENT_BYTES);

		assert_true(trace_context_parse(slice_of_string(good[i][0]), &context));
		trace_context_print(&context, &header);
		assert_string_equal(memory, good[i][1]);
	}
	for (size_t i = 0; i < countof(bad); i++)
		assert_false(trace_context_parse(slice_of_string(bad[i]), &context));
}

static void nests_messages_in_any_room(void **)
{
	static const char expected[] = "\x1a\x09\x08\x96\x01\x12\x04z\xef\xbf\xbd";

	for (size_t capacity = 1; capacity < sizeof(expected); capacity++) {
		struct text out = text_over(test_malloc(capacity), capacity);
		size_t begun = pb_begin(&out, 3);

		pb_varint(&out, 1, 150);
		pb_string(&out, 2, SLICE("z\xc3"));
		pb_end(&out, begun);
		assert_int_equal(out.full, capacity < sizeof(expected) - 1);
		if (!out.full)
			assert_memory_equal(out.data, expected, capacity);
		test_free(out.data);
	}
}

static void a_length_takes_as_many_bytes_as_it_needs(void **)
{
	static const size_t sizes[] = {0, 1, 127, 128, 129, 16383, 16384, 16385};
	static char letters[16385], nested[sizeof(letters) + 8], direct[sizeof(nested)];

	for (size_t i = 0; i < sizeof(letters); i++)
		letters[i] = (char)('a' + i % 26);
	for (size_t i = 0; i < countof(sizes); i++) {
		struct text out = text_over(nested, sizeof(nested)), expected = text_over(direct, sizeof(direct));

		pb_string(&out, 2, slice_of(letters, sizes[i]));
		pb_bytes(&expected, 2, letters, sizes[i]);
		assert_true(slice_equal(text_slice(&out), text_slice(&expected)));
		assert_true(slice_equal(pb_find(text_slice(&out), 2).bytes, slice_of(letters, sizes[i])));
	}
}

static void a_full_queue_drops_the_newest(void **)
{
	struct telemetry *telemetry = telemetry_open(SLICE("node"), 1);
	struct span_queue *queue = telemetry->spans;

	for (unsigned round = 1; round <= 2; round++) {
		for (uint64_t i = 0; i < SPAN_QUEUE_SLOTS; i++) {
			span_queue_reserve(queue)->parent_id = i;
			span_queue_push(queue);
		}
		assert_null(span_queue_reserve(queue));
		assert_int_equal(queue->dropped, round);
		for (uint64_t i = 0; i < SPAN_QUEUE_SLOTS; i++) {
			assert_int_equal(span_queue_peek(queue)->parent_id, i);
			span_queue_pop(queue);
		}
		assert_null(span_queue_peek(queue));
	}
	telemetry_close(telemetry);
}

static void reads_partial_success_and_survives_any_cut(void **)
{
	/* Unknown fields of each wire type, then partial_success { rejected_spans: 300, error_message: "old" }. */
	const struct slice body = SLICE("\x10\x01\x19"
					"12345678\x25"
					"1234\x2a\x01x\x0a\x08\x08\xac\x02\x12\x03old");
	struct otlp_rejection rejection = otlp_read_response(body);

	assert_int_equal(rejection.count, 300);
	assert_true(slice_equal(rejection.message, SLICE("old")));
	for (size_t size = 0; size < body.size; size++)
		assert_int_equal(otlp_read_response(slice_of(body.data, size)).count, 0);
	assert_int_equal(otlp_read_response(SLICE("{\"partialSuccess\":{}}")).message.size, 0);
	assert_int_equal(otlp_read_response(SLICE("\x0a\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01")).count, 0);
}

enum { SHARDS = 4, MODELS = 3 * MODEL_SERIES_MAX };

struct caller {
	pthread_t thread;
	struct model_series *series;
	unsigned shard;
};

/* With the longest names, of bytes that grow to three when they are written. */
static void *call_all_models(void *argument)
{
	const struct caller *caller = argument;

	for (unsigned i = 0; i < MODELS; i++) {
		char name[2 * SERIES_NAME_BYTES] = "";
		struct series_figures *figures;

		memset(name + snprintf(name, sizeof(name), "%u", i), 0xff, SERIES_NAME_BYTES);
		figures = model_series_find(
			caller->series, caller->shard, &(struct series_key){name, name, "openai", API_MESSAGES});
		for (unsigned outcome = 0; outcome < SERIES_OUTCOMES; outcome++)
			series_record(&figures->duration_ns[outcome], duration_bounds_ns, i);
		series_record(&figures->first_token_ns, first_token_bounds_ns, UINT64_MAX);
		series_count_usage(figures, &(struct usage){.prompt_tokens = 1, .completion_tokens = 1}, 1);
	}
	return NULL;
}

static void series_are_bounded_and_lose_nothing(void **)
{
	struct model_series *series = model_series_open(SHARDS);
	struct otlp_request request = {.body = text_over(malloc(OTLP_METRICS_BYTES_MAX), OTLP_METRICS_BYTES_MAX)};
	struct caller callers[SHARDS];
	struct series_figures sum;
	uint64_t count = 0, cost_nusd = 0;

	for (unsigned i = 0; i < SHARDS; i++) {
		callers[i] = (struct caller){.series = series, .shard = i};
		assert_int_equal(pthread_create(&callers[i].thread, NULL, call_all_models, &callers[i]), 0);
	}
	for (unsigned i = 0; i < SHARDS; i++)
		pthread_join(callers[i].thread, NULL);
	for (unsigned position = 0; model_series_next(series, &position, &sum); count++)
		cost_nusd += sum.cost_nusd;
	assert_in_range(count, MODEL_SERIES_MAX + 1, MODEL_SERIES_MAX + SHARDS);
	assert_int_equal(cost_nusd, SHARDS * MODELS);
	otlp_add_metrics(&request, series, 1, 2);
	assert_false(request.body.full);
	free(request.body.data);
	model_series_close(series);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(reads_traceparent),
		cmocka_unit_test(nests_messages_in_any_room),
		cmocka_unit_test(a_length_takes_as_many_bytes_as_it_needs),
		cmocka_unit_test(a_full_queue_drops_the_newest),
		cmocka_unit_test(reads_partial_success_and_survives_any_cut),
		cmocka_unit_test(series_are_bounded_and_lose_nothing),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
