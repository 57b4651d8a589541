/* See anthropic_betas.h. Written from the types of Anthropic's SDK. A thread belongs to the API key that created it. */
#include "tools/mockllm/anthropic_betas.h"

#include "tools/mockllm/select.h"

#include <xxhash.h>

#include <stdatomic.h>

enum { THREAD_SLOTS = 4096, ID_BYTES = 32 };

/* Shared by all shards: the upper half of a turn's name, and the tokens up to it. A later turn may take its slot. */
static _Atomic uint64_t turns[THREAD_SLOTS];

static bool refuse(struct mock_connection *c, const char *message)
{
	mock_messages.error(c, 400, SLICE_NONE, slice_of_string(message));
	return false;
}

bool mock_messages_has_beta(const struct mock_connection *c, const char *part)
{
	json_ref list = mock_find(c->mock->json, 0, "anthropic_beta");

	if (c->request.at_bedrock)
		return list != JSON_NONE && slice_contains(json_raw(c->mock->json, list), slice_of_string(part));
	return slice_contains(http_header(&c->head, SLICE("anthropic-beta")), slice_of_string(part));
}

static uint64_t name_of_turn(const struct mock_connection *c, struct slice message_id)
{
	struct slice key = http_header(&c->head, SLICE("x-api-key"));

	return XXH3_64bits_withSeed(message_id.data, message_id.size, XXH3_64bits(key.data, key.size));
}

static void keep_turn(const struct mock_connection *c)
{
	char memory[ID_BYTES];
	struct text id = text_over(memory, sizeof(memory));
	uint64_t name;

	text_literal(&id, "msg_");
	text_hex(&id, &c->request.hash, sizeof(c->request.hash));
	name = name_of_turn(c, text_slice(&id));
	atomic_store(&turns[name % THREAD_SLOTS], name >> 32 << 32 | c->request.prompt_tokens);
}

static bool continue_thread(struct mock_connection *c, const struct json_parser *p, json_ref thread)
{
	uint64_t name = name_of_turn(c, mock_string(p, thread, "previous_message_id"));
	uint64_t turn = atomic_load(&turns[name % THREAD_SLOTS]);

	if (mock_find(p, 0, "system|tools") != JSON_NONE)
		return refuse(c, "thread: system and tools are taken from the thread, and may not be sent again");
	if (turn >> 32 != name >> 32) {
		mock_answer_whole(c, 404, SLICE_NONE,
			SLICE("{\"type\":\"error\",\"error\":{\"type\":\"not_found_error\",\"message\":\"No thread was "
			      "found.\","
			      "\"details\":{\"error_code\":\"thread_not_found\"}},\"request_id\":\"req_mock\"}"));
		return false;
	}
	c->request.prompt_tokens += (uint32_t)turn;
	return true;
}

static bool check_thread(struct mock_connection *c, const struct json_parser *p)
{
	json_ref thread = mock_find(p, 0, "thread");

	if (thread == JSON_NONE)
		return true;
	if (!mock_messages_has_beta(c, "message-threads-"))
		return refuse(c, "thread: Extra inputs are not permitted");
	if (mock_find(p, thread, "?type=create|continue") == JSON_NONE)
		return refuse(c, "thread: Input tag does not match any of the expected tags");
	if (mock_find(p, thread, "?type=continue") != JSON_NONE && !continue_thread(c, p, thread))
		return false;
	keep_turn(c);
	return true;
}

static bool check_fallbacks(struct mock_connection *c, const struct json_parser *p)
{
	json_ref fallbacks = mock_find(p, 0, "fallbacks");

	if (fallbacks == JSON_NONE)
		return true;
	if (!mock_messages_has_beta(c, "server-side-fallback-"))
		return refuse(c, "fallbacks: Extra inputs are not permitted");
	if (json_type(p, fallbacks) != JSON_ARRAY)
		return mock_find(p, fallbacks, "?=default") != JSON_NONE ||
		       refuse(c, "fallbacks: Input should be a valid list or 'default'");
	for (json_ref entry = json_first(p, fallbacks); entry != JSON_NONE; entry = json_next(p, entry))
		if (!mock_string(p, entry, "model").size)
			return refuse(c, "fallbacks.model: Field required");
	return true;
}

static bool check_advisor(struct mock_connection *c, const struct json_parser *p)
{
	json_ref advisor = mock_find(p, 0, "tools.*.?type=advisor_20260301");

	return advisor == JSON_NONE || mock_string(p, advisor, "model").size ||
	       refuse(c, "tools.advisor_20260301.model: Field required");
}

bool mock_messages_check_betas(struct mock_connection *c, const struct json_parser *p)
{
	c->request.judges_calls = mock_find(p, 0, "safeguards.*") != JSON_NONE;
	if (c->request.judges_calls && !mock_messages_has_beta(c, "dangerous-tool-use-"))
		return refuse(c, "safeguards: Extra inputs are not permitted");
	return check_fallbacks(c, p) && check_advisor(c, p) && check_thread(c, p);
}
