/*
 * Uses the provider's prompt cache for a conversation whose client does not: OpenAI gets a prompt_cache_key, and Claude
 * and Qwen get marks in up to four places, which is all that they take:
 *
 * - The last tool and the end of the system prompt. Other conversations share these, and they outlast a compaction.
 * - The end of the user's last turn, which the next request will read.
 * - The end of the user's turn before, which the last request wrote. A mark finds only what lies within 20 blocks, and
 *   one turn with many tool calls has more.
 *
 * Only the user's turns are marked, so no mark stands on a thought or a prefill.
 */
#include "proto/llm/fit/passthrough.h"

#define MARK "{\"type\":\"ephemeral\"}"
#define MARK_MEMBER "\"cache_control\":" MARK

/* The provider ignores a mark on too short a prompt, so the estimate of its tokens errs on the high side. */
enum { MIN_CACHE_TOKENS_USUAL = 1024, BYTES_PER_TOKEN_LEAST = 2 };

static bool may_be_cached(const struct fit *fit)
{
	const struct model_traits *traits = &fit->target->traits;
	size_t min_tokens = traits->min_cache_tokens ? traits->min_cache_tokens : MIN_CACHE_TOKENS_USUAL;

	return !traits->lacks_prompt_cache && json_document(fit->json).size >= min_tokens * BYTES_PER_TOKEN_LEAST;
}

/* Every server of the Messages API takes marks. Bedrock refuses them for most models but Claude. */
static bool wants_marks(const struct fit *fit)
{
	enum fit_cache_marks marks = fit->rules->cache_marks;

	if (marks == FIT_MARKS_BY_VENDOR || marks == FIT_MARKS_IN_CHATS)
		return model_caches_by_marks(&fit->target->traits) && may_be_cached(fit);
	return marks == FIT_MARKS_BLOCKS && may_be_cached(fit);
}

/* Azure also serves other vendors' models, which refuse the key. */
static bool wants_key(const struct fit *fit)
{
	enum model_vendor vendor = fit->target->traits.vendor;

	return fit->rules->cache_marks == FIT_MARKS_BREAKPOINTS && !fit->target->old_version &&
	       (vendor == VENDOR_OPENAI || vendor == VENDOR_UNKNOWN) && may_be_cached(fit) &&
	       !chat_member_json(fit->json, 0, SLICE("prompt_cache_key")).data;
}

struct slice fit_added_cache_key(struct fit *fit)
{
	LOCAL_TEXT(key, 2 * sizeof(fit->conversation));

	if (!wants_key(fit))
		return SLICE_NONE;
	fit->uses_prompt_cache = true;
	text_hex(&key, &fit->conversation, sizeof(fit->conversation));
	return fit_join(fit, SLICE("\"tollgate-"), text_slice(&key), SLICE("\""));
}

/* ---- a chat ---- */

static bool parts_have_mark(const struct chat_parts *parts)
{
	for (const struct chat_part *part = parts->first; part; part = part->next)
		if (part->cache_control.data || parts_have_mark(&part->content))
			return true;
	return false;
}

static bool chat_has_mark(const struct chat *chat)
{
	for (const struct chat_tool *tool = chat->tools; tool; tool = tool->next)
		if (tool->cache_control.data)
			return true;
	for (const struct chat_message *message = chat->messages; message; message = message->next)
		if (parts_have_mark(&message->parts))
			return true;
	return chat->cache_control.data;
}

/* Returns `otherwise` if no part of the message takes a mark. */
static struct slice *last_place(const struct fit *fit, struct chat_message *message, struct slice *otherwise)
{
	for (struct chat_part *part = message->parts.first; part; part = part->next)
		if (fit_part_takes_mark(fit, part) && (part->kind == CHAT_TEXT || message->role == CHAT_USER))
			otherwise = &part->cache_control;
	return otherwise;
}

static void mark_chat(struct fit *fit)
{
	struct slice *places[FIT_PLACES] = {0};
	bool answered = false;

	for (struct chat_tool *tool = fit->chat->tools; tool; tool = tool->next)
		places[FIT_PLACE_TOOL] = &tool->cache_control;
	for (struct chat_message *message = fit->chat->messages; message; message = message->next) {
		if (message->role == CHAT_SYSTEM && !message->in_place)
			places[FIT_PLACE_SYSTEM] = last_place(fit, message, places[FIT_PLACE_SYSTEM]);
		answered |= message->role == CHAT_ASSISTANT;
		if (message->role != CHAT_USER)
			continue;
		if (answered)
			places[FIT_PLACE_TURN_BEFORE] = places[FIT_PLACE_TURN];
		places[FIT_PLACE_TURN] = last_place(fit, message, places[FIT_PLACE_TURN]);
		answered = false;
	}
	for (unsigned i = 0; i < FIT_PLACES; i++) {
		if (!places[i])
			continue;
		*places[i] = SLICE(MARK);
		fit->uses_prompt_cache = true;
	}
}

void fit_use_prompt_cache(struct fit *fit)
{
	struct slice key = fit_added_cache_key(fit);

	if (key.data)
		fit->chat->own_members = fit_join(fit, fit->chat->own_members, SLICE(",\"prompt_cache_key\":"), key);
	if (wants_marks(fit) && !chat_has_mark(fit->chat))
		mark_chat(fit);
}

/* ---- Messages and chat completions that pass untranslated ---- */

/* Looks at each tool, message or block of the list, and at the blocks inside it. The parser bounds the depth. */
static bool list_has_mark(const struct json_parser *p, json_ref list)
{
	for (json_ref v = chat_first(p, list); v != JSON_NONE; v = json_next(p, v))
		if (chat_member_json(p, v, SLICE("cache_control")).data ||
			list_has_mark(p, json_member(p, v, SLICE("content"))) ||
			list_has_mark(p, json_member(p, json_member(p, v, SLICE("source")), SLICE("content"))))
			return true;
	return false;
}

static bool block_takes_mark(const struct passthrough *passthrough, json_ref block)
{
	static const char *const types[] = {"tool_result", "image", "document", NULL};
	struct slice type = chat_member_text(passthrough->p, block, SLICE("type"));

	if (slice_equal(type, SLICE("text")))
		return !fit_is_blank(passthrough, json_member(passthrough->p, block, SLICE("text")));
	return slice_is_among(type, types);
}

/* Returns the last block of a content that takes a mark, the content itself if it is a string, or `otherwise`. */
static json_ref last_block(const struct passthrough *passthrough, json_ref content, json_ref otherwise)
{
	const struct json_parser *p = passthrough->p;

	if (json_is(p, content, JSON_STRING))
		return fit_is_blank(passthrough, content) ? otherwise : content;
	for (json_ref block = chat_first(p, content); block != JSON_NONE; block = json_next(p, block))
		if (block_takes_mark(passthrough, block))
			otherwise = block;
	return otherwise;
}

static void place_turns(struct passthrough *passthrough, json_ref messages)
{
	const struct json_parser *p = passthrough->p;
	json_ref *places = passthrough->places;
	bool answered = false;

	for (json_ref message = chat_first(p, messages); message != JSON_NONE; message = json_next(p, message)) {
		struct slice role = chat_member_text(p, message, SLICE("role"));

		answered |= slice_equal(role, SLICE("assistant"));
		if (!slice_equal(role, SLICE("user")) && !slice_equal(role, SLICE("tool")))
			continue;
		if (answered)
			places[FIT_PLACE_TURN_BEFORE] = places[FIT_PLACE_TURN];
		places[FIT_PLACE_TURN] =
			last_block(passthrough, json_member(p, message, SLICE("content")), places[FIT_PLACE_TURN]);
		answered = false;
	}
}

static bool lacks_marks(const struct passthrough *passthrough, json_ref tools, json_ref system, json_ref messages)
{
	const struct json_parser *p = passthrough->p;

	return wants_marks(passthrough->fit) && !chat_member_json(p, 0, SLICE("cache_control")).data &&
	       !list_has_mark(p, tools) && !list_has_mark(p, system) && !list_has_mark(p, messages);
}

void fit_place_marks(struct passthrough *passthrough, json_ref tools, json_ref system, json_ref messages)
{
	const struct json_parser *p = passthrough->p;

	if (!lacks_marks(passthrough, tools, system, messages))
		return;
	passthrough->adds_marks = true;
	if (passthrough->api == API_CHAT_COMPLETIONS) { /* its tools take no mark, and its system prompt is a message */
		json_ref first = chat_first(p, messages);

		tools = system = JSON_NONE;
		if (slice_equal(chat_member_text(p, first, SLICE("role")), SLICE("system")))
			system = json_member(p, first, SLICE("content"));
	}
	for (json_ref tool = chat_first(p, tools); tool != JSON_NONE; tool = json_next(p, tool))
		if (fit_is_function(passthrough, tool) &&
			!chat_is_true(p, json_member(p, tool, SLICE("defer_loading"))))
			passthrough->places[FIT_PLACE_TOOL] = tool;
	passthrough->places[FIT_PLACE_SYSTEM] = last_block(passthrough, system, 0);
	place_turns(passthrough, messages);
}

struct slice fit_map_mark(struct passthrough *passthrough, json_ref value, struct slice mapped)
{
	for (unsigned i = 0; i < FIT_PLACES; i++) {
		if (passthrough->places[i] != value)
			continue;
		passthrough->fit->uses_prompt_cache = true;
		if (json_type(passthrough->p, value) != JSON_STRING)
			return fit_map_add(passthrough, value, mapped, SLICE(MARK_MEMBER));
		return fit_join(passthrough->fit, SLICE("[{\"type\":\"text\",\"text\":"),
			json_raw(passthrough->p, value), SLICE("," MARK_MEMBER "}]"));
	}
	return mapped;
}
