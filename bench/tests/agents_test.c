/* The agent's traffic has the shape that the benchmarks claim, and an answer that is not whole is noticed. */
#include "bench/loadgen/agents.h"

#include "core/buffer.h"
#include "proto/json/json.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <cmocka.h>

enum { CONVERSATIONS = 3, TURNS = 16, BYTES = 120000, REQUESTS = 2 * CONVERSATIONS * TURNS };

static struct slice copy_padded(struct slice body)
{
	char *copy = calloc(1, body.size + BUFFER_PADDING_BYTES);

	assert_non_null(copy);
	memcpy(copy, body.data, body.size);
	return slice_of(copy, body.size);
}

static size_t shared_prefix_bytes(struct slice a, struct slice b)
{
	size_t bytes = 0;

	while (bytes < a.size && bytes < b.size && a.data[bytes] == b.data[bytes])
		bytes++;
	return bytes;
}

/* A turn repeats all the messages of the turn before. What follows them, such as the tools, is under 45 kB. */
static void check_requests(const struct slice *bodies)
{
	size_t total_bytes = 0;
	unsigned next_turns = 0;

	for (unsigned i = 0; i < REQUESTS; i++) {
		total_bytes += bodies[i].size;
		for (unsigned earlier = 0; earlier < i; earlier++)
			assert_false(slice_equal(bodies[i], bodies[earlier]));
		if (i >= CONVERSATIONS)
			next_turns += shared_prefix_bytes(bodies[i], bodies[i - CONVERSATIONS]) + 45000 >
				      bodies[i - CONVERSATIONS].size;
		if (i > 0)
			assert_in_range(shared_prefix_bytes(bodies[i], bodies[i - 1]), 1, 10000);
	}
	assert_in_range(total_bytes / REQUESTS, BYTES * 0.97, BYTES * 1.03);
	assert_in_range(next_turns, REQUESTS * 0.9, REQUESTS);
}

static void each_request_is_json_and_the_next_turn(void **)
{
	struct json_parser *parser = json_parser_open(1 << 20);

	for (int messages = 0; messages < 2; messages++) {
		struct agents agents = {
			{messages, "model", BYTES, .first_results = 23, TURNS}, .conversations = CONVERSATIONS};
		struct slice bodies[REQUESTS];
		struct json_error error;

		agents.script = agent_script_open(&agents.shape);
		for (unsigned i = 0; i < REQUESTS; i++) {
			bodies[i] = copy_padded(agents_request(&agents, i));
			assert_int_equal(json_parse(parser, bodies[i], &error), 0);
		}
		check_requests(bodies);
		for (unsigned i = 0; i < REQUESTS; i++)
			free((void *)(uintptr_t)bodies[i].data);
		agent_script_close(agents.script);
	}
	json_parser_close(parser);
}

/* Feeds the answer in pieces of 7 bytes, with the event `odd` sent `times` times. */
static bool is_whole(unsigned odd, unsigned times)
{
	struct agent_answer answer = {0};

	for (unsigned i = 0; i < AGENT_EVENTS; i++) {
		struct slice event = agent_event(i);

		for (unsigned sent = 0; sent < (i == odd ? times : 1); sent++)
			for (size_t at = 0; at < event.size; at += 7)
				agent_answer_add(
					&answer, slice_of(event.data + at, event.size - at < 7 ? event.size - at : 7));
	}
	return agent_answer_whole(&answer, &(struct agent_shape){.messages = false});
}

static void a_lost_or_repeated_event_is_noticed(void **)
{
	assert_true(is_whole(0, 1));
	assert_false(is_whole(1, 0));
	assert_false(is_whole(AGENT_TEXT_DELTAS, 2));
	assert_false(is_whole(AGENT_EVENTS - 2, 0));
	assert_false(is_whole(AGENT_EVENTS - 1, 0));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_request_is_json_and_the_next_turn),
		cmocka_unit_test(a_lost_or_repeated_event_is_noticed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
