#include "route/routing/deployments/sticky.h"

#include "core/search.h"
#include "proto/llm/chat/chat.h"

#include <sys/param.h>

#include <xxhash.h>

enum { CACHED_BYTES_MIN = 4096 /* providers cache from about 1,024 tokens */, HASHED_BYTES_MAX = 1024 };

static bool has_role(const struct json_parser *json, json_ref message, struct slice role)
{
	return slice_equal(chat_member_text(json, message, SLICE("role")), role);
}

static json_ref first_of_user(const struct json_parser *json, json_ref messages)
{
	json_ref message = chat_first(json, messages);

	while (message != JSON_NONE && !has_role(json, message, SLICE("user")))
		message = json_next(json, message);
	return message;
}

static struct slice tail(struct slice text, size_t bytes)
{
	return slice_after(text, text.size - MIN(text.size, bytes));
}

/* Hashes the end of the text, since different questions often follow the same instructions and documents. */
static uint64_t hash_text(const struct json_parser *json, json_ref value, uint64_t seed)
{
	struct slice text;

	if (!json_is(json, value, JSON_STRING))
		return seed;
	text = tail(json_raw(json, value), HASHED_BYTES_MAX);
	return XXH64(text.data, text.size, seed);
}

/* Only texts count: clients move cache marks from turn to turn, and turn a string into a list of one part for them. */
static uint64_t hash_content(const struct json_parser *json, json_ref content, uint64_t seed)
{
	uint64_t hash = hash_text(json, content, seed);

	for (json_ref part = chat_first(json, content); part != JSON_NONE; part = json_next(json, part))
		hash = hash_text(json, json_member(json, part, SLICE("text")), hash);
	return hash ? hash : 1;
}

/* Gemini's API calls it `parts`. */
static json_ref content_of(const struct json_parser *json, json_ref message)
{
	json_ref content = json_member(json, message, SLICE("content"));

	return content != JSON_NONE ? content : json_member(json, message, SLICE("parts"));
}

uint64_t sticky_conversation(const struct json_parser *json, json_ref messages, const char *key_id)
{
	json_ref content =
		json_is(json, messages, JSON_STRING) ? messages : content_of(json, first_of_user(json, messages));

	return hash_content(json, content, XXH3_64bits(key_id, strlen(key_id)));
}

/* "ignature" is in Gemini's thoughtSignature too. */
static bool has_mark(struct slice body)
{
	static const struct slice marks[] = {SLICE_INIT("\"cache_control\""), SLICE_INIT("\"prompt_cache_"),
		SLICE_INIT("encrypted_content\""), SLICE_INIT("ignature\""), SLICE_INIT("\"redacted_thinking\""),
		SLICE_INIT("\"rs_")};

	for (size_t i = 0; i < countof(marks); i++)
		if (search_word(body, marks[i]))
			return true;
	return false;
}

bool sticky_is_needed(const struct json_parser *json, json_ref messages)
{
	struct slice body = json_document(json);
	json_ref first = first_of_user(json, messages);
	bool has_history = first != JSON_NONE && json_next(json, first) != JSON_NONE;

	if (body.size < CACHED_BYTES_MIN)
		return has_history && has_mark(body);
	return has_history || has_mark(tail(body, CACHED_BYTES_MIN));
}

bool sticky_is_foreseen(const struct json_parser *json, json_ref messages)
{
	static const struct slice fields[] = {
		SLICE_INIT("tools"), SLICE_INIT("thinking"), SLICE_INIT("reasoning"), SLICE_INIT("reasoning_effort")};

	if (json_document(json).size >= CACHED_BYTES_MIN)
		return true;
	for (size_t i = 0; i < countof(fields); i++)
		if (json_member(json, 0, fields[i]) != JSON_NONE)
			return true;
	return sticky_is_needed(json, messages);
}

/* The calls and thoughts of the Responses API have no role. */
static bool is_of_client(const struct json_parser *json, json_ref message)
{
	return has_role(json, message, SLICE("user")) || has_role(json, message, SLICE("system")) ||
	       has_role(json, message, SLICE("developer"));
}

uint64_t sticky_opening(const struct json_parser *json, json_ref messages, const char *key_id)
{
	uint64_t hash = sticky_conversation(json, messages, key_id);
	json_ref message = first_of_user(json, messages);

	while (message != JSON_NONE && (message = json_next(json, message)) != JSON_NONE && is_of_client(json, message))
		hash = hash_content(json, content_of(json, message), hash);
	return hash;
}

static const char *end_of(const struct json_parser *json, json_ref value)
{
	struct slice raw = json_raw(json, value);

	return raw.data + raw.size;
}

size_t sticky_later_bytes(const struct json_parser *json, json_ref messages)
{
	json_ref asked = first_of_user(json, messages), answer, last;

	if (asked == JSON_NONE)
		return 0;
	while ((answer = json_next(json, asked)) != JSON_NONE && is_of_client(json, answer))
		asked = answer;
	if (answer == JSON_NONE || json_next(json, answer) == JSON_NONE) /* an answer at the end is a prefill */
		return 0;
	for (last = answer; json_next(json, last) != JSON_NONE;)
		last = json_next(json, last);
	return (size_t)(end_of(json, last) - end_of(json, asked));
}

/* ---- the table ---- */

/*
 * A set's slots are in the order of their last use. A first turn enters at the middle, and only a later turn moves to
 * the front. So an application's short calls, which never come again, cannot push out the agents' conversations.
 */
enum { WAYS = 8, FIRST_TURN_WAY = WAYS / 2 };

static size_t set_start(uint64_t conversation)
{
	return conversation % (STICKY_SLOTS / WAYS) * WAYS;
}

static uint64_t read_slot(const _Atomic uint64_t *slot)
{
	return atomic_load_explicit(slot, memory_order_relaxed);
}

/* WAYS: the set does not have it. */
static unsigned find_way(const _Atomic uint64_t *set, uint64_t conversation, uint64_t *slot)
{
	unsigned way = 0;

	while (way < WAYS && (*slot = read_slot(&set[way])) >> 32 != conversation >> 32)
		way++;
	return way;
}

/* Two shards that write one set at the same moment may lose an entry. */
void sticky_remember(struct sticky_table *table, uint64_t conversation, uint32_t credential)
{
	_Atomic uint64_t *set = &table->slots[set_start(conversation)];
	uint64_t slot;
	const unsigned found = find_way(set, conversation, &slot), to = found < WAYS ? 0 : FIRST_TURN_WAY;

	for (unsigned way = MIN(found, WAYS - 1); way > to; way--)
		atomic_store_explicit(&set[way], read_slot(&set[way - 1]), memory_order_relaxed);
	atomic_store_explicit(&set[to], conversation >> 32 << 32 | credential, memory_order_relaxed);
}

uint32_t sticky_recall(const struct sticky_table *table, uint64_t conversation)
{
	uint64_t slot;

	return find_way(&table->slots[set_start(conversation)], conversation, &slot) < WAYS ? (uint32_t)slot : 0;
}
