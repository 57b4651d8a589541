/* See walk.h. */
#include "route/guardrails/walk.h"

#include "proto/chat/signature.h"
#include "proto/responses/responses.h"

enum member_trait {
	MEMBER_TEXT_TRAITS = TEXT_PROSE | TEXT_JSON | TEXT_OF_TOOL,
	MEMBER_NO_TEXT = 16,   /* as a string: a name of the protocol, an address, or encoded bytes */
	MEMBER_SKIPPED = 32,   /* with all that is in it */
	MEMBER_FREE_FORM = 64, /* as an object: names and numbers are the user's too, so it is one text of JSON */
	MEMBER_ECHO = 128,
	MEMBER_LOGPROBS = 256,
	MEMBER_MOSTLY_CODE = 512, /* an id or encoded bytes in the protocols, but a usual name in documents too */
	MEMBER_ENCRYPTED = 1024,  /* encrypted, but for what responses_is_plain() knows */
};

#define MEMBER(name, traits)                                                                                           \
	{                                                                                                              \
		SLICE_INIT(name), traits                                                                               \
	}

/* The most frequent first. */
static const struct {
	struct slice name;
	unsigned traits;
} members[] = {
	MEMBER("role", MEMBER_NO_TEXT),
	MEMBER("content", TEXT_PROSE),
	MEMBER("model", MEMBER_NO_TEXT),
	MEMBER("messages", 0),
	MEMBER("type", MEMBER_NO_TEXT),
	MEMBER("text", TEXT_PROSE),
	MEMBER("id", MEMBER_MOSTLY_CODE),
	MEMBER("object", MEMBER_NO_TEXT),
	MEMBER("choices", 0),
	MEMBER("delta", TEXT_PROSE),
	MEMBER("input", TEXT_PROSE | MEMBER_FREE_FORM),
	MEMBER("output", TEXT_PROSE),
	MEMBER("system", TEXT_PROSE),
	MEMBER("instructions", TEXT_PROSE | MEMBER_ECHO),
	MEMBER("prompt", TEXT_PROSE | MEMBER_ECHO),
	MEMBER("suffix", TEXT_PROSE),
	MEMBER("revised_prompt", TEXT_PROSE),
	MEMBER("refusal", TEXT_PROSE),
	MEMBER("thinking", TEXT_PROSE),
	MEMBER("reasoning", TEXT_PROSE),
	MEMBER("reasoning_content", TEXT_PROSE),
	MEMBER("transcript", TEXT_PROSE),
	MEMBER("arguments", TEXT_JSON | TEXT_OF_TOOL | MEMBER_FREE_FORM),
	MEMBER("partial_json", TEXT_JSON | TEXT_OF_TOOL),
	MEMBER("parameters", MEMBER_FREE_FORM),
	MEMBER("input_schema", MEMBER_FREE_FORM),
	MEMBER("schema", MEMBER_FREE_FORM | MEMBER_ECHO),
	MEMBER("variables", MEMBER_FREE_FORM),
	MEMBER("metadata", MEMBER_FREE_FORM | MEMBER_ECHO),
	MEMBER("tools", MEMBER_ECHO),
	MEMBER("tool_choice", MEMBER_ECHO),
	MEMBER("user", MEMBER_ECHO),
	MEMBER("safety_identifier", MEMBER_ECHO),
	MEMBER("prompt_cache_key", MEMBER_ECHO),
	MEMBER("call_id", MEMBER_NO_TEXT),
	MEMBER("tool_call_id", MEMBER_NO_TEXT),
	MEMBER("tool_use_id", MEMBER_NO_TEXT),
	MEMBER("item_id", MEMBER_NO_TEXT),
	MEMBER("file_id", MEMBER_NO_TEXT),
	MEMBER("previous_message_id", MEMBER_NO_TEXT),
	MEMBER("signature", MEMBER_MOSTLY_CODE),
	MEMBER("thought_signature", MEMBER_NO_TEXT),
	MEMBER("encrypted_content", TEXT_PROSE | MEMBER_ENCRYPTED),
	MEMBER("url", MEMBER_NO_TEXT),
	MEMBER("image_url", MEMBER_NO_TEXT),
	MEMBER("file_url", MEMBER_NO_TEXT),
	MEMBER("document_url", MEMBER_NO_TEXT),
	MEMBER("input_audio", MEMBER_NO_TEXT),
	MEMBER("server_url", MEMBER_NO_TEXT),
	MEMBER("file_data", MEMBER_NO_TEXT),
	MEMBER("b64_json", MEMBER_NO_TEXT),
	MEMBER("partial_image_b64", MEMBER_NO_TEXT),
	MEMBER("data", TEXT_PROSE | MEMBER_MOSTLY_CODE),
	MEMBER("result", MEMBER_MOSTLY_CODE),
	/* Credentials that a provider needs for an MCP server. */
	MEMBER("authorization", MEMBER_NO_TEXT),
	MEMBER("authorization_token", MEMBER_NO_TEXT),
	MEMBER("headers", MEMBER_SKIPPED),
	/* Tokens that a provider handed out, and wants back as they were. */
	MEMBER("resumption", MEMBER_SKIPPED),
	MEMBER("fallback_credit_token", MEMBER_SKIPPED),
	MEMBER("logprobs", MEMBER_SKIPPED | MEMBER_LOGPROBS),
	MEMBER("usage", MEMBER_SKIPPED),
	MEMBER("x-llm-gateway", MEMBER_SKIPPED),
	MEMBER("x-routing-hints", MEMBER_SKIPPED),
	MEMBER("x-fallback-chain", MEMBER_SKIPPED),
};

static unsigned traits_of(struct slice key)
{
	for (size_t i = 0; i < sizeof(members) / sizeof(members[0]); i++)
		if (slice_equal(members[i].name, key))
			return members[i].traits;
	return 0;
}

static struct slice type_of(const struct walk *walk, const struct place *object)
{
	return chat_member_text(walk->json, object->value, SLICE("type"));
}

static bool is_tool_call(const struct walk *walk, const struct place *object)
{
	struct slice type = type_of(walk, object);

	return slice_ends_with(type, SLICE("tool_use")) || slice_ends_with(type, SLICE("_call")) ||
	       slice_equal(object->key, SLICE("function")) || slice_equal(object->key, SLICE("function_call")) ||
	       slice_equal(object->key, SLICE("custom"));
}

static void replace(struct walk *walk, json_ref value, struct slice with)
{
	struct slice document = json_document(walk->json), old = json_raw(walk->json, value);
	struct guard *guard = walk->editor->guard;
	size_t begin = (size_t)(old.data - document.data);

	if (!walk->copied_bytes)
		guard_reserve(guard, walk->out, document.size + document.size / 4);
	guard_add(guard, walk->out, slice_of(document.data + walk->copied_bytes, begin - walk->copied_bytes));
	if (json_type(walk->json, value) == JSON_STRING)
		guard_add_quoted(guard, walk->out, with);
	else
		guard_add(guard, walk->out, with);
	walk->copied_bytes = begin + old.size;
}

static bool is_code(const struct walk *walk, const struct place *place, struct slice string)
{
	if (string.size && (memchr(string.data, ' ', string.size) || memchr(string.data, '@', string.size)))
		return false;
	return !slice_equal(place->key, SLICE("data")) || !slice_equal(type_of(walk, place->up), SLICE("text"));
}

/* Whether the string is a signature that wraps one of `reasoning_details`, and so has plain text behind its first
 * space. */
static bool is_detail(const struct walk *walk, const struct place *place, struct slice string)
{
	if (slice_starts_with(string, RESPONSES_SIGNATURE_MARK) &&
		slice_equal(type_of(walk, place->up), SLICE("reasoning")))
		string = slice_after(string, RESPONSES_SIGNATURE_MARK.size);
	else if (!slice_equal(place->key, SLICE("signature")))
		return false;
	return slice_starts_with(string, SIGNATURE_DETAIL_MARK) && memchr(string.data, ' ', string.size);
}

/* The ids and the provider's signature before that text stay as they are. An answer has the text as thinking, too. */
static void visit_detail(struct walk *walk, const struct place *place, struct slice signature)
{
	struct slice rest = signature, ids = slice_cut(&rest, ' ');
	struct slice head = slice_of(signature.data, is_code(walk, place, ids) ? ids.size + 1 : 0);
	struct piece piece = {.bytes = slice_after(signature, head.size),
		.traits = TEXT_PROSE | (walk->editor->skips_echo ? TEXT_REPEATED : 0),
		.last = true};
	struct slice edited = walk->editor->edit(walk->editor, &piece);
	struct text joined = {0};

	if (slice_equal(edited, piece.bytes))
		return;
	guard_add(walk->editor->guard, &joined, head);
	guard_add(walk->editor->guard, &joined, edited);
	replace(walk, place->value, text_slice(&joined));
}

static void visit_text(struct walk *walk, const struct place *place, struct slice bytes, unsigned traits)
{
	struct piece piece = {.bytes = bytes, .traits = traits & MEMBER_TEXT_TRAITS, .last = true};
	struct slice edited;

	if ((traits & (MEMBER_MOSTLY_CODE | MEMBER_ENCRYPTED)) && is_detail(walk, place, bytes)) {
		visit_detail(walk, place, bytes);
		return;
	}
	if ((traits & MEMBER_MOSTLY_CODE) && is_code(walk, place, bytes))
		return;
	if ((traits & MEMBER_ENCRYPTED) && !responses_is_plain(type_of(walk, place->up), bytes))
		return;
	if (slice_equal(place->key, SLICE("input")) && is_tool_call(walk, place->up))
		piece.traits = (traits & TEXT_JSON) | TEXT_OF_TOOL;
	if (walk->locate && !walk->locate(walk, place, &piece))
		return;
	edited = walk->editor->edit(walk->editor, &piece);
	if (edited.size != bytes.size || (edited.data != bytes.data && !slice_equal(edited, bytes)))
		replace(walk, place->value, edited);
}

static void tell_tool(struct walk *walk, const struct place *object)
{
	struct slice name = chat_member_text(walk->json, object->value, SLICE("name"));

	if (name.size && is_tool_call(walk, object))
		walk->editor->tool_called(walk->editor, name);
}

/* The parser bounds the depth. */
static void visit(struct walk *walk, const struct place *place, enum json_type type, unsigned traits)
{
	const struct json_parser *json = walk->json;
	const struct editor *editor = walk->editor;

	if ((traits & MEMBER_LOGPROBS) && editor->drops_logprobs && json_count(json, place->value))
		replace(walk, place->value, type == JSON_ARRAY ? SLICE("[]") : SLICE("null"));
	if ((traits & MEMBER_SKIPPED) || ((traits & MEMBER_ECHO) && editor->skips_echo))
		return;
	if (type == JSON_STRING) {
		if (!(traits & MEMBER_NO_TEXT))
			visit_text(walk, place, json_string(json, place->value), traits);
		return;
	}
	if (type == JSON_OBJECT && (traits & MEMBER_FREE_FORM) && !place->element) {
		visit_text(walk, place, json_raw(json, place->value), (traits & TEXT_OF_TOOL) | TEXT_JSON);
		return;
	}
	if (type == JSON_OBJECT && editor->tool_called)
		tell_tool(walk, place);
	for (json_ref value = json_first(json, place->value); value != JSON_NONE && !guard_refuses(editor->guard);
		value = json_next(json, value)) {
		struct place inner = {place, value, place->key, type == JSON_ARRAY};
		enum json_type inner_type = json_type(json, value);

		if (inner_type < JSON_STRING)
			continue;
		if (!inner.element)
			inner.key = json_key(json, value);
		visit(walk, &inner, inner_type, inner.element ? traits : traits_of(inner.key));
	}
}

static const struct place root = {0};

void walk_member(struct walk *walk, json_ref member)
{
	enum json_type type = json_type(walk->json, member);
	struct place place = {.up = &root, .value = member};

	if (type < JSON_STRING)
		return;
	place.key = json_key(walk->json, member);
	visit(walk, &place, type, traits_of(place.key));
}

struct slice walk_all(struct walk *walk)
{
	struct slice document = json_document(walk->json);

	visit(walk, &root, json_type(walk->json, 0), 0);
	if (!walk->copied_bytes)
		return document;
	guard_add(walk->editor->guard, walk->out, slice_after(document, walk->copied_bytes));
	return text_slice(walk->out);
}

void json_position_advance(struct json_position *position, struct slice bytes)
{
	for (size_t i = 0; i < bytes.size; i++) {
		char c = bytes.data[i];

		if (c == '"' && !position->escaped)
			position->in_string = !position->in_string;
		if (!position->in_string)
			position->depth += (c == '{' || c == '[') - (c == '}' || c == ']');
		position->escaped = position->in_string && c == '\\' && !position->escaped;
		position->previous = c;
	}
}
