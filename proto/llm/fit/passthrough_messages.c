/* The history of a request that passes in its own dialect. Other providers may have written parts of it. */
#include "proto/llm/fit/passthrough.h"

#include "proto/llm/chat/signature.h"
#include "proto/llm/responses/responses.h"

static bool member_is(const struct passthrough *passthrough, json_ref object, const char *key, const char *word)
{
	return slice_equal(chat_member_text(passthrough->p, object, slice_of_string(key)), slice_of_string(word));
}

static struct slice map_id(struct passthrough *passthrough, json_ref id)
{
	enum chat_part_kind kind = fit_key_is(passthrough, id, "id") ? CHAT_TOOL_CALL : CHAT_TOOL_RESULT;

	return fit_map_text(passthrough, id, fit_id(passthrough->fit, json_string(passthrough->p, id), kind));
}

/* A part or a block of any API. Planning has refused a request whose media lie outside the results of tools. */
static struct slice map_unseen(struct passthrough *passthrough, json_ref part)
{
	static const char *const images[] = {"image", "image_url", "input_image", NULL};
	static const char *const files[] = {"document", "file", "input_file", NULL};
	struct slice type = chat_member_text(passthrough->p, part, SLICE("type"));
	uint32_t need = slice_is_among(type, images) ? CHAT_VISION : slice_is_among(type, files) ? CHAT_FILES : 0;

	if (!(need & passthrough->fit->lacks_media) ||
		chat_is_type(passthrough->p, json_member(passthrough->p, part, SLICE("source")), "text"))
		return FIT_SAME;
	fit_note(passthrough->fit, FIT_UNSEEN_MEDIA_PARAM);
	if (passthrough->api == API_RESPONSES)
		return SLICE("{\"type\":\"input_text\",\"text\":\"" FIT_UNSEEN_MEDIA "\"}");
	return SLICE("{\"type\":\"text\",\"text\":\"" FIT_UNSEEN_MEDIA "\"}");
}

/* ---- chat completions ---- */

static struct slice map_call_member(struct passthrough *passthrough, json_ref member)
{
	const struct slice key = json_key(passthrough->p, member);
	const struct fit *fit = passthrough->fit;

	if (slice_equal(key, SLICE("id")))
		return map_id(passthrough, member);
	if (slice_equal(key, SLICE("extra_content")) &&
		(fit->without_signatures || fit->rules->signatures != FIT_SIGNATURES_GEMINI))
		return fit_map_drop(passthrough, member);
	return fit_map_named(passthrough, member);
}

static struct slice map_call(struct passthrough *passthrough, json_ref call)
{
	struct slice mapped = fit_map(passthrough, call, map_call_member);

	if (call != passthrough->first_call ||
		(!passthrough->fit->without_signatures &&
			json_member(passthrough->p, call, SLICE("extra_content")) != JSON_NONE))
		return mapped;
	return fit_map_add(passthrough, call, mapped,
		SLICE("\"extra_content\":{\"google\":{\"thought_signature\":\"" GEMINI_NO_SIGNATURE "\"}}"));
}

static struct slice map_part_member(struct passthrough *passthrough, json_ref member)
{
	if (fit_key_is(passthrough, member, "cache_control") ||
		fit_key_is(passthrough, member, "prompt_cache_breakpoint"))
		return fit_map_drop(passthrough, member);
	return FIT_SAME;
}

static struct slice map_part(struct passthrough *passthrough, json_ref part)
{
	struct slice unseen = passthrough->fit->lacks_media ? map_unseen(passthrough, part) : FIT_SAME;

	if (unseen.data || (!passthrough->fit->rules->message_fields && !passthrough->adds_marks))
		return unseen;
	return fit_map_mark(passthrough, part, fit_map(passthrough, part, map_part_member));
}

static bool maps_contents(const struct passthrough *passthrough)
{
	return passthrough->fit->rules->message_fields || passthrough->fit->lacks_media || passthrough->adds_marks;
}

/* Whether the member came from another provider's response, so that this provider cannot read it. */
static bool is_unreadable(const struct passthrough *passthrough, json_ref member, struct slice key)
{
	const struct fit *fit = passthrough->fit;

	if (slice_equal(key, SLICE("thinking_blocks")))
		return fit->without_signatures || signature_mark_is_in(json_raw(passthrough->p, member));
	if (slice_equal(key, SLICE("reasoning_details")))
		return fit->without_signatures;
	return slice_equal(key, SLICE("images")) && (!fit->rules->is_proxy || fit->without_signatures);
}

static struct slice map_chat_member(struct passthrough *passthrough, json_ref member)
{
	const char *const *known = passthrough->fit->rules->message_fields;
	struct slice key = json_key(passthrough->p, member);

	if (known && !slice_is_among(key, known))
		return fit_map_drop(passthrough, member);
	if (maps_contents(passthrough) && slice_equal(key, SLICE("content")))
		return fit_map_mark(passthrough, member, fit_map(passthrough, member, map_part));
	if (slice_equal(key, SLICE("tool_calls"))) {
		if (fit_wants_placeholder(passthrough->fit))
			passthrough->first_call = json_first(passthrough->p, member);
		return fit_map(passthrough, member, map_call);
	}
	if (slice_equal(key, SLICE("tool_call_id")))
		return map_id(passthrough, member);
	return is_unreadable(passthrough, member, key) ? fit_map_drop(passthrough, member) : FIT_SAME;
}

static struct slice map_chat_message(struct passthrough *passthrough, json_ref message)
{
	const struct fit *fit = passthrough->fit;
	struct slice mapped = fit_map(passthrough, message, map_chat_member);

	if (fit_wants_reasoning(fit) && strcmp(fit->rules->reasoning_member, "reasoning_content") == 0 &&
		json_member(passthrough->p, message, SLICE("tool_calls")) != JSON_NONE &&
		json_member(passthrough->p, message, SLICE("reasoning_content")) == JSON_NONE)
		return fit_map_add(passthrough, message, mapped, SLICE("\"reasoning_content\":\"\""));
	return mapped;
}

/* A tool's result has three members, so a history without such a message has no calls either. */
static bool has_only_role_and_content(const struct json_parser *p, json_ref messages)
{
	for (json_ref m = json_first(p, messages); m != JSON_NONE; m = json_next(p, m))
		if (json_count(p, m) > 2)
			return false;
	return true;
}

/* ---- Responses ---- */

/* An item with an id is refused without the reasoning that went before it. */
static struct slice map_item_member(struct passthrough *passthrough, json_ref member)
{
	if (passthrough->fit->without_signatures && fit_key_is(passthrough, member, "id"))
		return FIT_REMOVED;
	if (passthrough->fit->lacks_media && fit_key_is(passthrough, member, "output"))
		return fit_map(passthrough, member, map_unseen);
	return fit_key_is(passthrough, member, "call_id") ? map_id(passthrough, member)
							  : fit_map_named(passthrough, member);
}

/*
 * A bridged answer's reasoning has the gateway's mark or no encrypted_content. Its id, if the client kept it, is
 * rs_REQUEST_PLACE.
 */
static bool is_bridged_reasoning(const struct json_parser *p, json_ref item)
{
	struct slice encrypted = chat_member_text(p, item, SLICE("encrypted_content"));
	struct slice id = chat_member_text(p, item, SLICE("id"));

	if (encrypted.size)
		return slice_starts_with(encrypted, RESPONSES_SIGNATURE_MARK) ||
		       slice_starts_with(encrypted, RESPONSES_REDACTED_MARK);
	return !id.size || memchr(id.data, '_', id.size) != memrchr(id.data, '_', id.size);
}

/* Servers of open models take a thought's text back as `content`, which no bridged answer has. They need no id. */
static bool is_open_reasoning(const struct passthrough *passthrough, json_ref item)
{
	return fit_is_open_model(passthrough->fit) &&
	       chat_first(passthrough->p, json_member(passthrough->p, item, SLICE("content"))) != JSON_NONE;
}

/* OpenAI refuses a compaction item that it has not encrypted. */
static struct slice map_compaction(struct passthrough *passthrough, json_ref item)
{
	struct slice summary = responses_summary(passthrough->p, item);
	struct fit *fit = passthrough->fit;

	if (!summary.data)
		return FIT_SAME;
	return fit_join(fit, SLICE("{\"role\":\"user\",\"content\":"),
		fit_quote(fit, fit_join(fit, RESPONSES_SUMMARY_LEAD, summary, SLICE_NONE)), SLICE("}"));
}

/* The provider would look in vain for an image or a search with an id of the gateway's. */
static bool is_bridged_call(const struct passthrough *passthrough, json_ref item)
{
	return (member_is(passthrough, item, "type", "image_generation_call") ||
		       member_is(passthrough, item, "type", "web_search_call")) &&
	       responses_made_id(chat_member_text(passthrough->p, item, SLICE("id")));
}

/* The provider cannot decrypt what another provider's model sent to a sub-agent, so that becomes plain text. */
static struct slice map_agent_part(struct passthrough *passthrough, json_ref part)
{
	struct slice content = chat_member_text(passthrough->p, part, SLICE("encrypted_content"));

	if (!responses_is_plain(chat_member_text(passthrough->p, part, SLICE("type")), content))
		return FIT_SAME;
	return fit_join(passthrough->fit, SLICE("{\"type\":\"input_text\",\"text\":"),
		fit_quote(passthrough->fit, content), SLICE("}"));
}

static struct slice map_agent_member(struct passthrough *passthrough, json_ref member)
{
	return fit_key_is(passthrough, member, "content") ? fit_map(passthrough, member, map_agent_part) : FIT_SAME;
}

/*
 * Its text says who sent it. A user's message has no place for a part that the provider encrypted. Codex's item becomes
 * a user message for Bedrock's Mantle, and X-Gateway-Dropped has `agent_message`.
 */
static struct slice map_agent_message(struct passthrough *passthrough, json_ref item)
{
	const struct json_parser *p = passthrough->p;
	json_ref content = json_member(p, item, SLICE("content"));
	bool stays = !passthrough->fit->refuses_agent_messages || content == JSON_NONE;
	struct slice mapped;

	for (json_ref part = chat_first(p, content); part != JSON_NONE && !stays; part = json_next(p, part))
		stays = chat_is_type(p, part, "encrypted_content") && !map_agent_part(passthrough, part).data;
	if (stays)
		return fit_map(passthrough, item, map_agent_member);
	fit_note(passthrough->fit, SLICE("agent_message"));
	mapped = fit_map(passthrough, content, map_agent_part);
	return fit_join(passthrough->fit, SLICE("{\"type\":\"message\",\"role\":\"user\",\"content\":"),
		mapped.data ? mapped : json_raw(p, content), SLICE("}"));
}

static struct slice map_item(struct passthrough *passthrough, json_ref item)
{
	struct slice type;

	if (json_member(passthrough->p, item, SLICE("call_id")) != JSON_NONE ||
		(passthrough->fit->without_signatures && member_is(passthrough, item, "role", "assistant")))
		return fit_map(passthrough, item, map_item_member);
	if (is_bridged_call(passthrough, item)) {
		fit_note(passthrough->fit, member_is(passthrough, item, "type", "web_search_call")
						   ? SLICE("web_search_call")
						   : SLICE("image_generation_call"));
		return FIT_REMOVED;
	}
	type = chat_member_text(passthrough->p, item, SLICE("type"));
	if (slice_equal(type, SLICE("agent_message")))
		return map_agent_message(passthrough, item);
	if (slice_equal(type, SLICE("compaction")))
		return map_compaction(passthrough, item);
	if (!slice_equal(type, SLICE("reasoning")))
		return FIT_SAME;
	if (!passthrough->fit->without_signatures &&
		(!is_bridged_reasoning(passthrough->p, item) || is_open_reasoning(passthrough, item)))
		return FIT_SAME;
	fit_note(passthrough->fit, SLICE("reasoning_items"));
	return FIT_REMOVED;
}

/* ---- Messages ---- */

bool fit_is_blank(const struct passthrough *passthrough, json_ref value)
{
	struct chat_escaped escaped;
	struct slice text = chat_keep_escaped(&escaped, passthrough->p, value);

	return text.data && chat_says_nothing(text, escaped);
}

static struct slice map_prefill(struct passthrough *passthrough, json_ref text)
{
	return fit_map_text(passthrough, text, fit_prefill(passthrough->fit, json_string(passthrough->p, text)));
}

static struct slice map_block(struct passthrough *passthrough, json_ref block);

static struct slice map_block_member(struct passthrough *passthrough, json_ref member)
{
	struct slice key = json_key(passthrough->p, member);

	if (slice_equal(key, SLICE("id")) || slice_equal(key, SLICE("tool_use_id")))
		return map_id(passthrough, member);
	if (slice_equal(key, SLICE("content")))
		return fit_map(passthrough, member, map_block);
	if (passthrough->fit->sent_parameters && slice_equal(key, SLICE("input")))
		return fit_sent_arguments(passthrough->fit, json_raw(passthrough->p, member));
	if (slice_equal(key, SLICE("source")))
		return fit_map(passthrough, member, map_block_member);
	if (slice_equal(key, SLICE("media_type")))
		return fit_map_text(
			passthrough, member, fit_media_type(passthrough->fit, json_string(passthrough->p, member)));
	if (slice_equal(key, SLICE("text")))
		return passthrough->in_last_text ? map_prefill(passthrough, member) : FIT_SAME;
	if (slice_equal(key, SLICE("citations")) && signature_mark_is_in(json_raw(passthrough->p, member)))
		return fit_map_drop(passthrough, member);
	if (passthrough->adds_marks && slice_equal(key, SLICE("cache_control")))
		return FIT_REMOVED;
	return fit_map_named(passthrough, member);
}

static bool keeps_thought(const struct passthrough *passthrough, json_ref block, struct slice signature_key)
{
	const struct fit *fit = passthrough->fit;
	struct slice signature = chat_member_text(passthrough->p, block, signature_key);
	bool unsigned_is_own = fit->target->traits.vendor != VENDOR_ANTHROPIC && !fit->without_signatures;

	return fit_takes_signature(fit, signature) || (!signature.size && unsigned_is_own);
}

static struct slice map_thought(struct passthrough *passthrough, json_ref block, struct slice signature_key)
{
	if (keeps_thought(passthrough, block, signature_key)) {
		passthrough->thought = true;
		return FIT_SAME;
	}
	fit_note(passthrough->fit, SLICE("thinking"));
	return FIT_REMOVED;
}

static bool is_kept_thought(const struct passthrough *passthrough, json_ref block)
{
	if (chat_is_type(passthrough->p, block, "thinking"))
		return keeps_thought(passthrough, block, SLICE("signature"));
	return chat_is_type(passthrough->p, block, "redacted_thinking") &&
	       keeps_thought(passthrough, block, SLICE("data"));
}

/* Searches a message once, when its first blank text is met. Values of a document have rising references. */
static bool is_between_thoughts(struct passthrough *passthrough, json_ref block)
{
	const struct json_parser *p = passthrough->p;

	for (json_ref v = passthrough->unsearched; v && v != JSON_NONE; v = json_next(p, v)) {
		if (!is_kept_thought(passthrough, v))
			continue;
		passthrough->first_thought = passthrough->first_thought ? passthrough->first_thought : v;
		passthrough->last_thought = v;
	}
	passthrough->unsearched = 0;
	return passthrough->first_thought < block && block < passthrough->last_thought;
}

/* Claude refuses an empty text, although it writes them. */
static struct slice map_spacer_member(struct passthrough *passthrough, json_ref member)
{
	if (!fit_key_is(passthrough, member, "text"))
		return map_block_member(passthrough, member);
	if (json_string(passthrough->p, member).size)
		return FIT_SAME;
	fit_note(passthrough->fit, SLICE("whitespace"));
	return SLICE("\" \"");
}

/* Claude refuses a turn whose thinking blocks have changed their places, so a blank text between them stays. */
static struct slice map_text_block(struct passthrough *passthrough, json_ref block)
{
	if (fit_is_blank(passthrough, json_member(passthrough->p, block, SLICE("text")))) {
		if (is_between_thoughts(passthrough, block))
			return fit_map(passthrough, block, map_spacer_member);
		fit_note(passthrough->fit, SLICE("whitespace"));
		if (json_member(passthrough->p, block, SLICE("cache_control")) != JSON_NONE)
			fit_note(passthrough->fit, SLICE("cache_control"));
		return FIT_REMOVED;
	}
	passthrough->in_last_text = passthrough->in_prefill && json_next(passthrough->p, block) == JSON_NONE;
	if (passthrough->in_last_text || json_count(passthrough->p, block) > 2) /* more than a type and a text */
		return fit_map(passthrough, block, map_block_member);
	return FIT_SAME;
}

/* Anthropic cannot read a web search that another provider ran. The text after it has what the model found. */
static struct slice map_search(struct passthrough *passthrough, json_ref block, struct slice id_key)
{
	if (!slice_starts_with(chat_member_text(passthrough->p, block, id_key), SIGNATURE_SEARCH_MARK))
		return FIT_SAME;
	fit_note(passthrough->fit, SLICE("web_search_tool_result"));
	return FIT_REMOVED;
}

static struct slice map_block(struct passthrough *passthrough, json_ref block)
{
	static const char *const fitted[] = {"tool_use", "tool_result", "image", "document", NULL};
	struct slice type = chat_member_text(passthrough->p, block, SLICE("type")), unseen;

	if (slice_equal(type, SLICE("text")))
		return map_text_block(passthrough, block);
	if (passthrough->fit->lacks_media && (unseen = map_unseen(passthrough, block)).data)
		return unseen;
	if (slice_equal(type, SLICE("thinking")))
		return map_thought(passthrough, block, SLICE("signature"));
	if (slice_equal(type, SLICE("redacted_thinking")))
		return map_thought(passthrough, block, SLICE("data"));
	passthrough->calling |= slice_equal(type, SLICE("tool_use"));
	if (slice_is_among(type, fitted))
		return fit_map(passthrough, block, map_block_member);
	return map_search(
		passthrough, block, slice_equal(type, SLICE("server_tool_use")) ? SLICE("id") : SLICE("tool_use_id"));
}

static struct slice map_marked_block(struct passthrough *passthrough, json_ref block)
{
	return fit_map_mark(passthrough, block, map_block(passthrough, block));
}

static struct slice map_string(struct passthrough *passthrough, json_ref string)
{
	if (passthrough->in_prefill)
		return map_prefill(passthrough, string);
	return passthrough->adds_marks ? fit_map_mark(passthrough, string, FIT_SAME) : FIT_SAME;
}

/* Maps a content, which is a text or a list of blocks. FIT_REMOVED: nothing is left. */
struct slice fit_map_content(struct passthrough *passthrough, json_ref content)
{
	struct slice mapped;

	if (fit_is_blank(passthrough, content)) {
		fit_note(passthrough->fit, SLICE("whitespace"));
		return FIT_REMOVED;
	}
	if (json_type(passthrough->p, content) == JSON_STRING)
		return map_string(passthrough, content);
	mapped = fit_map(passthrough, content, passthrough->adds_marks ? map_marked_block : map_block);
	return slice_equal(mapped, SLICE("[]")) ? FIT_REMOVED : mapped;
}

static struct slice map_turn_member(struct passthrough *passthrough, json_ref member)
{
	if (fit_key_is(passthrough, member, "role"))
		return passthrough->role;
	return fit_key_is(passthrough, member, "content") ? passthrough->content : FIT_SAME;
}

static struct slice map_turn(struct passthrough *passthrough, json_ref message)
{
	const struct model_traits *traits = &passthrough->fit->target->traits;
	struct slice role = chat_member_text(passthrough->p, message, SLICE("role"));
	json_ref content = json_member(passthrough->p, message, SLICE("content"));
	bool assistant = slice_equal(role, SLICE("assistant")), last = json_next(passthrough->p, message) == JSON_NONE;

	if (assistant) {
		passthrough->thought &= passthrough->calling;
		passthrough->calling = false;
	}
	passthrough->in_prefill = assistant && last;
	passthrough->role = FIT_SAME;
	passthrough->unsearched = assistant ? chat_first(passthrough->p, content) : 0;
	passthrough->first_thought = passthrough->last_thought = 0;
	passthrough->content = content == JSON_NONE ? FIT_SAME : fit_map_content(passthrough, content);
	if (passthrough->content.data && !passthrough->content.size) {
		passthrough->in_prefill = false;
		if (assistant || !last)
			return FIT_REMOVED;
		passthrough->content = SLICE("\"" FIT_EMPTY_TURN "\"");
	}
	if (slice_equal(role, SLICE("system")) && traits->vendor == VENDOR_ANTHROPIC && !traits->system_in_place) {
		fit_note(passthrough->fit, SLICE("messages.system"));
		passthrough->role = SLICE("\"user\"");
	}
	return passthrough->role.data || passthrough->content.data ? fit_map(passthrough, message, map_turn_member)
								   : FIT_SAME;
}

struct slice fit_map_messages(struct passthrough *passthrough, json_ref messages)
{
	if (passthrough->api == API_MESSAGES)
		return fit_map(passthrough, messages, map_turn);
	if (passthrough->api == API_RESPONSES)
		return fit_map(passthrough, messages, map_item);
	if (!maps_contents(passthrough) && has_only_role_and_content(passthrough->p, messages))
		return FIT_SAME;
	return fit_map(passthrough, messages, map_chat_message);
}
