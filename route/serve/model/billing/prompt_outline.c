/* See prompt_outline.h. */
#include "route/serve/model/billing/prompt_outline.h"

#include "core/simd.h"
#include "proto/llm/chat/chat.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#define BILLING_LINE "\"x-anthropic-billing-header:"

enum { LONG_TEXT_BYTES = 128 };

/* ---- texts ---- */

/*
 * Every turn hashes its whole prompt, so this is Fletcher's checksum in four lanes, which takes a third of XXH3's
 * instructions. A client that makes two texts collide only mislabels a miss of its own.
 */
__attribute__((always_inline)) static inline uint64_t sum_lanes(struct slice text, uint64_t seed)
{
	uint64_t __attribute__((vector_size(32))) lanes, sum = {0}, sum_of_sums = {0};
	const char *last = text.data + text.size - sizeof(lanes);
	uint64_t sums[8];

#pragma GCC unroll 4
	for (const char *at = text.data; at < last; at += sizeof(lanes)) {
		memcpy(&lanes, at, sizeof(lanes));
		sum += lanes;
		sum_of_sums += sum;
	}
	memcpy(&lanes, last, sizeof(lanes));
	sum += lanes;
	memcpy(sums, &sum, sizeof(sum));
	memcpy(sums + 4, &sum_of_sums, sizeof(sum));
	return XXH3_64bits_withSeed(sums, sizeof(sums), seed + text.size);
}

#if SIMD_BUILT
SIMD static uint64_t sum_lanes_simd(struct slice text, uint64_t seed)
{
	return sum_lanes(text, seed);
}
#endif

static uint64_t hash_text(struct slice text, uint64_t seed)
{
	if (text.size < LONG_TEXT_BYTES)
		return XXH3_64bits_withSeed(text.data, text.size, seed);
	return SIMD_OR(sum_lanes_simd(text, seed), sum_lanes(text, seed));
}

static uint64_t join(uint64_t before, uint64_t next)
{
	return XXH3_64bits_withSeed(&next, sizeof(next), before);
}

/* ---- values ---- */

struct walk {
	const struct json_parser *json;
	json_ref mark; /* the last one that was passed */
};

/* The line is a block of its own, or else it begins a text. */
static uint64_t hash_raw(struct slice raw, uint64_t seed)
{
	const char *end;

	if (!slice_starts_with(raw, SLICE(BILLING_LINE)))
		return hash_text(raw, seed);
	end = memmem(raw.data, raw.size, "\\n", 2);
	return end ? hash_text(slice_after(raw, (size_t)(end - raw.data)), seed) : seed;
}

/*
 * A client turns a text into a list of one block to give it a mark, and back again. Both get one hash, since only
 * values count, and not the type of a text. The parser bounds the depth.
 */
static uint64_t hash_value(struct walk *walk, json_ref value, uint64_t hash)
{
	const struct json_parser *json = walk->json;
	enum json_type type = json_type(json, value);

	if (type != JSON_ARRAY && type != JSON_OBJECT)
		return hash_raw(json_raw(json, value), hash);
	for (json_ref part = json_first(json, value); part != JSON_NONE; part = json_next(json, part)) {
		struct slice name = type == JSON_OBJECT ? json_key(json, part) : SLICE("content");

		if (slice_equal(name, SLICE("content")))
			hash = hash_value(walk, part, hash);
		else if (slice_equal(name, SLICE("cache_control")) ||
			 slice_equal(name, SLICE("prompt_cache_breakpoint")))
			walk->mark = part;
		else if (!slice_equal(name, SLICE("type")) || !slice_ends_with(json_raw(json, part), SLICE("text\"")))
			hash = hash_raw(json_raw(json, part), hash);
	}
	return hash;
}

/* ---- members and messages ---- */

/* Other members, such as the temperature, cost no provider's cache anything. Their order does not count. */
static void read_members(struct walk *walk, struct prompt_outline *outline)
{
	static const char *const system[] = {"system", "instructions", "systemInstruction", NULL};
	static const char *const parameters[] = {"tool_choice", "parallel_tool_calls", "toolConfig", "thinking",
		"reasoning", "reasoning_effort", "output_config", "response_format", "text", "verbosity",
		"generationConfig", "web_search_options", "context_management", "speed", "service_tier",
		"prompt_cache_key", "prompt_cache_options", "prompt_cache_retention", "cachedContent", NULL};
	const struct json_parser *json = walk->json;

	for (json_ref member = json_first(json, 0); member != JSON_NONE; member = json_next(json, member)) {
		struct slice name = json_key(json, member);

		if (slice_equal(name, SLICE("tools")))
			outline->tools = hash_value(walk, member, 0);
		else if (slice_is_among(name, system))
			outline->system = hash_value(walk, member, 0);
		else if (slice_is_among(name, parameters))
			outline->parameters += hash_text(json_raw(json, member), hash_text(name, 0));
	}
}

enum speaker { SPEAKER_USER, SPEAKER_SYSTEM, SPEAKER_MODEL };

/* The calls and thoughts of the Responses API have no role. */
static enum speaker speaker_of(const struct json_parser *json, json_ref message)
{
	struct slice role = chat_member_text(json, message, SLICE("role")), type;

	if (slice_equal(role, SLICE("assistant")) || slice_equal(role, SLICE("model")))
		return SPEAKER_MODEL;
	if (slice_equal(role, SLICE("system")) || slice_equal(role, SLICE("developer")))
		return SPEAKER_SYSTEM;
	if (role.size)
		return SPEAKER_USER;
	type = chat_member_text(json, message, SLICE("type"));
	if (slice_equal(type, SLICE("additional_tools")))
		return SPEAKER_SYSTEM;
	return slice_ends_with(type, SLICE("_call")) || slice_equal(type, SLICE("reasoning")) ? SPEAKER_MODEL
											      : SPEAKER_USER;
}

static void add_message(struct walk *walk, json_ref message, struct prompt_outline *outline)
{
	enum speaker speaker = speaker_of(walk->json, message);
	uint64_t hash = hash_value(walk, message, 0);
	uint32_t *start = &outline->starts[outline->message_count];

	if (speaker == SPEAKER_SYSTEM && !outline->message_count) {
		uint64_t *part =
			chat_is_type(walk->json, message, "additional_tools") ? &outline->tools : &outline->system;

		*part = join(*part, hash);
		return;
	}
	start[1] = (uint32_t)join(start[0], hash);
	if (speaker == SPEAKER_MODEL) {
		outline->answer_count += !outline->answer_count || outline->answered < outline->message_count;
		outline->answered = outline->message_count + 1;
		if (outline->answer_count == 1)
			outline->first_answer = join(outline->first_answer, hash);
	}
	outline->message_count++;
	if (outline->answer_count)
		outline->later_bytes += json_raw(walk->json, message).size;
	else if (speaker == SPEAKER_USER)
		outline->opening = join(outline->opening, hash);
}

struct prompt_outline prompt_outline_read(const struct json_parser *json, json_ref messages, uint32_t *starts)
{
	struct prompt_outline outline = {.starts = starts};
	struct walk walk = {json, JSON_NONE};
	json_ref mark = json_member(json, 0, SLICE("cache_control"));

	starts[0] = 0;
	read_members(&walk, &outline);
	for (json_ref message = json_first(json, messages); message != JSON_NONE; message = json_next(json, message))
		add_message(&walk, message, &outline);
	mark = mark == JSON_NONE ? walk.mark : mark;
	outline.asks_for_hour = slice_equal(chat_member_text(json, mark, SLICE("ttl")), SLICE("1h"));
	return outline;
}
