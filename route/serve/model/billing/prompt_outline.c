#include "route/serve/model/billing/prompt_outline.h"

#include "core/simd.h"
#include "proto/llm/anthropic/anthropic.h"

#include <xxhash.h>

#define BILLING_LINE "\"" ANTHROPIC_BILLING_LINE

typedef uint64_t lanes __attribute__((vector_size(32)));

/*
 * Hashes a text of at least sizeof(lanes) bytes with Fletcher's checksum in four lanes. Every turn hashes its whole
 * prompt, and this takes a third of XXH3's instructions. A client that causes a collision only mislabels its own miss.
 */
__attribute__((always_inline)) static inline uint64_t sum_lanes(struct slice text, uint64_t seed)
{
	const char *last = text.data + text.size - sizeof(lanes);
	lanes next, sum = {0}, sum_of_sums = {0};

#pragma GCC unroll 4
	for (const char *at = text.data; at < last; at += sizeof(next)) {
		memcpy(&next, at, sizeof(next));
		sum += next;
		sum_of_sums += sum;
	}
	memcpy(&next, last, sizeof(next));
	sum = (sum + next) ^ (sum_of_sums << 29 | sum_of_sums >> 35);
	return XXH3_64bits_withSeed(&sum, sizeof(sum), seed + text.size);
}

#if SIMD_BUILT
SIMD static uint64_t hash_long_simd(struct slice text, uint64_t seed)
{
	return sum_lanes(text, seed);
}
#endif

__attribute__((noinline)) static uint64_t hash_long_plain(struct slice text, uint64_t seed)
{
	return sum_lanes(text, seed);
}

static inline uint64_t hash_text(struct slice text, uint64_t seed)
{
	if (text.size <= sizeof(lanes))
		return XXH3_64bits_withSeed(text.data, text.size, seed);
	return SIMD_OR(hash_long_simd(text, seed), hash_long_plain(text, seed));
}

static uint64_t join(uint64_t before, uint64_t hash)
{
	return before * 0x9e3779b97f4a7c15 + hash;
}

/* ---- values ---- */

struct walk {
	const struct json_parser *json;
	json_ref mark, role; /* the last ones that were passed */
};

/* Hashes a JSON value without the BILLING_LINE. The line is a block of its own, or else it begins a text. */
static inline uint64_t hash_raw(struct slice raw, uint64_t seed)
{
	const char *end = raw.data;

	if (slice_starts_with(raw, SLICE(BILLING_LINE)))
		end = memmem(raw.data, raw.size, "\\n", 2);
	return end ? hash_text(slice_after(raw, (size_t)(end - raw.data)), seed) : seed;
}

static uint64_t hash_object(struct walk *walk, json_ref object, uint64_t hash);

/*
 * Hashes a text or a list of blocks. A text and a list of just that text hash alike, since clients switch between them
 * to add a cache mark.
 */
static inline uint64_t hash_content(struct walk *walk, json_ref value, uint64_t hash)
{
	const struct slice raw = json_raw(walk->json, value);

	if (raw.data[0] != '[')
		return hash_raw(raw, hash);
	for (json_ref item = json_first(walk->json, value); item != JSON_NONE; item = json_next(walk->json, item))
		hash = hash_object(walk, item, hash);
	return hash;
}

/*
 * Hashes the members of a message, a block or a tool, without their names. It skips `type`, and notes the role and the
 * cache mark in `walk` instead of hashing them. The parser bounds the depth of the recursion.
 */
static uint64_t hash_object(struct walk *walk, json_ref object, uint64_t hash)
{
	const struct json_parser *json = walk->json;

	for (json_ref part = json_first(json, object); part != JSON_NONE; part = json_next(json, part)) {
		struct slice name = json_key(json, part);

		if (slice_equal(name, SLICE("content")))
			hash = hash_content(walk, part, hash);
		else if (slice_equal(name, SLICE("role")))
			walk->role = part;
		else if (slice_equal(name, SLICE("cache_control")) ||
			 slice_equal(name, SLICE("prompt_cache_breakpoint")))
			walk->mark = part;
		else if (!slice_equal(name, SLICE("type")))
			hash = hash_raw(json_raw(json, part), hash);
	}
	return hash;
}

/* ---- members and messages ---- */

/*
 * Hashes the tools, the system prompt and the parameters that a cache depends on. Other members, such as the
 * temperature, cost no provider's cache anything.
 */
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
			outline->tools = hash_content(walk, member, 0);
		else if (slice_is_among(name, system))
			outline->system = hash_content(walk, member, 0);
		else if (slice_is_among(name, parameters))
			outline->parameters += hash_text(json_raw(json, member), hash_text(name, 0));
	}
}

enum speaker { SPEAKER_USER, SPEAKER_SYSTEM, SPEAKER_MODEL };

/*
 * Returns who wrote a message. The walk has just passed the message. The calls and thoughts of the Responses API have
 * no role.
 */
static enum speaker speaker_of(const struct walk *walk, json_ref message)
{
	struct slice role = walk->role > message ? json_string(walk->json, walk->role) : SLICE_NONE, type;

	if (slice_equal(role, SLICE("assistant")) || slice_equal(role, SLICE("model")))
		return SPEAKER_MODEL;
	if (slice_equal(role, SLICE("system")) || slice_equal(role, SLICE("developer")))
		return SPEAKER_SYSTEM;
	if (role.size)
		return SPEAKER_USER;
	type = chat_member_text(walk->json, message, SLICE("type"));
	if (slice_equal(type, SLICE("additional_tools")))
		return SPEAKER_SYSTEM;
	return slice_ends_with(type, SLICE("_call")) || slice_equal(type, SLICE("reasoning")) ? SPEAKER_MODEL
											      : SPEAKER_USER;
}

static void add_message(struct walk *walk, json_ref message, struct prompt_outline *outline)
{
	uint64_t hash = hash_object(walk, message, 0);
	enum speaker speaker = speaker_of(walk, message);
	uint32_t *start = &outline->starts[outline->message_count];

	/* Leading system and developer messages count as the system prompt, and Codex's additional_tools as tools. */
	if (speaker == SPEAKER_SYSTEM && !outline->message_count) {
		uint64_t *part =
			chat_is_type(walk->json, message, "additional_tools") ? &outline->tools : &outline->system;

		*part = join(*part, hash);
		return;
	}
	start[1] = (uint32_t)join(start[0], hash);
	if (speaker == SPEAKER_MODEL) {
		if (!outline->answer_count || outline->answered < outline->message_count) {
			outline->answer_count++;
			outline->last_answer = message;
		}
		outline->answered = outline->message_count + 1;
		if (outline->answer_count == 1)
			outline->first_answer = join(outline->first_answer, hash);
	}
	outline->message_count++;
	if (!outline->answer_count && speaker == SPEAKER_USER)
		outline->opening = join(outline->opening, hash);
	if (outline->answer_count == 1)
		outline->later_bytes += json_raw(walk->json, message).size;
}

struct prompt_outline prompt_outline_read(const struct json_parser *json, json_ref messages, uint32_t *starts)
{
	struct prompt_outline outline = {.starts = starts, .last_answer = JSON_NONE, .after_mark = JSON_NONE};
	struct walk walk = {json, JSON_NONE, 0};
	json_ref mark = json_member(json, 0, SLICE("cache_control"));

	starts[0] = 0;
	read_members(&walk, &outline);
	walk.role = 0;
	if (walk.mark != JSON_NONE)
		outline.after_mark = json_first(json, messages);
	for (json_ref message = json_first(json, messages); message != JSON_NONE; message = json_next(json, message)) {
		json_ref earlier_mark = walk.mark;

		add_message(&walk, message, &outline);
		if (walk.mark != earlier_mark)
			outline.after_mark = json_next(json, message);
	}
	if (mark == JSON_NONE)
		mark = walk.mark;
	else /* the request's own mark stands at its end */
		outline.after_mark = JSON_NONE;
	outline.has_mark = mark != JSON_NONE;
	outline.asks_for_hour = slice_equal(chat_member_text(json, mark, SLICE("ttl")), SLICE("1h"));
	return outline;
}
