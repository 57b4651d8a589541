/*
 * The canonical form of a conversation. Dialects group tool calls and their results into messages differently, so here
 * they stand between turns, and a turn begins with its first part of another kind.
 */
#include "route/content/cache/canonical.h"

#include "proto/llm/chat/chat.h"
#include "proto/llm/known/parts.h"
#include "proto/llm/repair/nesting.h"

struct turn {
	struct slice role;
	bool begun;
};

static void write_content(struct canonical *form, struct turn *turn, json_ref content);

static void release_question(struct canonical *form)
{
	if (form->question != JSON_NONE)
		canonical_token(form, TAG_HELD_TEXT, json_string(form->json, form->question));
	form->question = JSON_NONE;
}

static void begin_item(struct canonical *form, enum canonical_tag tag, struct slice text)
{
	release_question(form);
	canonical_token(form, tag, text);
}

static void begin_turn(struct canonical *form, struct turn *turn)
{
	if (!turn->begun)
		begin_item(form, TAG_TURN, turn->role);
	turn->begun = true;
}

/* ---- texts and images ---- */

static void write_text(struct canonical *form, const struct turn *turn, json_ref text)
{
	if (!canonical_is(form, text, JSON_STRING)) {
		form->uncached = true;
	} else if (slice_equal(turn->role, SLICE("user"))) {
		begin_item(form, TAG_USER_TEXT, SLICE_NONE);
		form->question = text;
	} else {
		canonical_token(form, TAG_TEXT, json_string(form->json, text));
	}
}

static void write_text_part(struct canonical *form, struct turn *turn, json_ref part)
{
	json_ref text, annotations;
	const struct canonical_member members[] = {TAKE("text", &text), IGNORE("type"),
		IGNORE("prompt_cache_breakpoint"), IGNORE("cache_control"),
		TAKE_IN(IN_RESPONSES, "annotations", &annotations), TAKE_IN(IN_RESPONSES, "logprobs", NULL)};

	SPLIT(form, part, members);
	write_text(form, turn, text);
	if (chat_first(form->json, annotations) != JSON_NONE)
		canonical_field(form, SLICE("annotations"), annotations);
}

static void write_image_source(struct canonical *form, json_ref source)
{
	json_ref media_type, data, url;
	const struct canonical_member inlined[] = {
		TAKE("media_type", &media_type), TAKE("data", &data), IGNORE("type")};
	const struct canonical_member linked[] = {TAKE("url", &url), IGNORE("type")};
	struct slice type = chat_member_text(form->json, source, SLICE("type"));

	if (slice_equal(type, SLICE("url"))) {
		SPLIT(form, source, linked);
		canonical_value(form, url);
		return;
	}
	SPLIT(form, source, inlined);
	if (!slice_equal(type, SLICE("base64")) || !canonical_is(form, media_type, JSON_STRING) ||
		!canonical_is(form, data, JSON_STRING)) {
		canonical_foreign(form, source);
		return;
	}
	canonical_open(form, TAG_STRING);
	canonical_bytes(form, SLICE("data:"));
	canonical_bytes(form, json_string(form->json, media_type));
	canonical_bytes(form, SLICE(";base64,"));
	canonical_bytes(form, json_string(form->json, data));
	canonical_close(form);
}

static void write_image(struct canonical *form, struct turn *, json_ref part)
{
	json_ref image, detail;
	const struct canonical_member members[] = {TAKE_IN(IN_CHAT | IN_RESPONSES, "image_url", &image),
		TAKE_IN(IN_MESSAGES, "source", &image), TAKE_IN(IN_RESPONSES, "detail", &detail), IGNORE("type"),
		IGNORE("cache_control")};
	const struct canonical_member inner[] = {TAKE("url", &image), TAKE("detail", &detail)};

	canonical_token(form, TAG_IMAGE, SLICE_NONE);
	SPLIT(form, part, members);
	if (form->api == API_CHAT_COMPLETIONS)
		SPLIT(form, image, inner);
	if (form->api == API_MESSAGES)
		write_image_source(form, image);
	else
		canonical_value(form, image);
	if (!canonical_says(form, detail, SLICE("auto")))
		canonical_field(form, SLICE("detail"), detail);
}

/* ---- calls and results ---- */

/* Arguments are an object in Messages and a JSON string elsewhere, so they are hashed as text without white space. */
static void write_arguments(struct canonical *form, json_ref arguments)
{
	struct nesting nesting = {0};
	struct slice text = SLICE_NONE;
	size_t from = 0;

	if (arguments != JSON_NONE)
		text = form->api == API_MESSAGES ? json_raw(form->json, arguments) : json_string(form->json, arguments);
	if (!chat_is_object(text)) {
		canonical_foreign(form, arguments);
		return;
	}
	canonical_open(form, TAG_STRING);
	for (size_t i = 0; i < text.size; i++) {
		nesting_step(&nesting, text.data[i]);
		if (nesting.in_string || (unsigned char)text.data[i] > ' ')
			continue;
		canonical_bytes(form, slice_of(text.data + from, i - from));
		from = i + 1;
	}
	canonical_bytes(form, slice_after(text, from));
	canonical_close(form);
}

static void write_call(struct canonical *form, struct turn *turn, json_ref call)
{
	json_ref id, name, arguments, function;
	const struct canonical_member members[] = {TAKE_IN(IN_RESPONSES, "call_id", &id),
		TAKE_IN(IN_CHAT | IN_MESSAGES, "id", &id), TAKE_IN(IN_CHAT, "function", &function),
		TAKE_IN(IN_MESSAGES | IN_RESPONSES, "name", &name), TAKE_IN(IN_MESSAGES, "input", &arguments),
		TAKE_IN(IN_RESPONSES, "arguments", &arguments), TAKE_IN(IN_RESPONSES, "id", NULL),
		TAKE_IN(IN_RESPONSES, "status", NULL), IGNORE("type"), IGNORE("cache_control")};
	const struct canonical_member inner[] = {TAKE("arguments", &arguments), TAKE("name", &name)};

	turn->begun = false;
	begin_item(form, TAG_CALL, turn->role);
	SPLIT(form, call, members);
	if (form->api == API_CHAT_COMPLETIONS)
		SPLIT(form, function, inner);
	canonical_value(form, id);
	canonical_value(form, name);
	write_arguments(form, arguments);
}

static void write_result(struct canonical *form, struct turn *turn, json_ref result)
{
	json_ref id, content, is_error;
	const struct canonical_member members[] = {TAKE_IN(IN_CHAT, "tool_call_id", &id),
		TAKE_IN(IN_MESSAGES, "tool_use_id", &id), TAKE_IN(IN_RESPONSES, "call_id", &id),
		TAKE_IN(IN_CHAT | IN_MESSAGES, "content", &content), TAKE_IN(IN_RESPONSES, "output", &content),
		TAKE_IN(IN_MESSAGES, "is_error", &is_error), TAKE_IN(IN_CHAT, "role", NULL),
		TAKE_IN(IN_MESSAGES | IN_RESPONSES, "type", NULL), TAKE_IN(IN_RESPONSES, "id", NULL),
		TAKE_IN(IN_RESPONSES, "status", NULL), IGNORE("cache_control")};

	turn->begun = false;
	begin_item(form, TAG_RESULT, turn->role);
	SPLIT(form, result, members);
	canonical_value(form, id);
	if (!canonical_is(form, is_error, JSON_FALSE))
		canonical_field(form, SLICE("is_error"), is_error);
	write_content(form, &(struct turn){.begun = true}, content);
	canonical_token(form, TAG_END, SLICE_NONE);
}

/* ---- messages ---- */

static const struct {
	struct slice type;
	uint32_t apis;
	bool in_turn;
	void (*write)(struct canonical *form, struct turn *turn, json_ref part);
} part_kinds[] = {
	{SLICE_INIT("text"), IN_CHAT | IN_MESSAGES, true, write_text_part},
	{SLICE_INIT("input_text"), IN_RESPONSES, true, write_text_part},
	{SLICE_INIT("output_text"), IN_RESPONSES, true, write_text_part},
	{SLICE_INIT("image_url"), IN_CHAT, true, write_image},
	{SLICE_INIT("image"), IN_MESSAGES, true, write_image},
	{SLICE_INIT("input_image"), IN_RESPONSES, true, write_image},
	{SLICE_INIT("function"), IN_CHAT, false, write_call},
	{SLICE_INIT("tool_use"), IN_MESSAGES, false, write_call},
	{SLICE_INIT("tool_result"), IN_MESSAGES, false, write_result},
};

/* The provider may run a tool that a part offers, and a cached response would skip that. An entry cannot hold a
 * summary. */
static void write_foreign(struct canonical *form, json_ref part, struct slice type)
{
	enum part_role role = part_role_of(type);

	form->uncached |= role == PART_TOOLS || role == PART_TRIGGER;
	canonical_foreign(form, part);
}

static void write_part(struct canonical *form, struct turn *turn, json_ref part)
{
	struct slice type = chat_member_text(form->json, part, SLICE("type"));

	for (size_t i = 0; i < countof(part_kinds); i++) {
		if (!(part_kinds[i].apis >> form->api & 1) || !slice_equal(type, part_kinds[i].type))
			continue;
		if (part_kinds[i].in_turn)
			begin_turn(form, turn);
		part_kinds[i].write(form, turn, part);
		return;
	}
	begin_turn(form, turn);
	write_foreign(form, part, type);
	form->verbatim |= json_member(form->json, part, SLICE("citations")) != JSON_NONE;
}

static void write_content(struct canonical *form, struct turn *turn, json_ref content)
{
	if (canonical_is(form, content, JSON_ARRAY)) {
		for (json_ref v = json_first(form->json, content); v != JSON_NONE; v = json_next(form->json, v))
			write_part(form, turn, v);
	} else if (content != JSON_NONE) {
		begin_turn(form, turn);
		write_text(form, turn, content);
	}
}

static void write_message(struct canonical *form, struct turn *turn, json_ref message)
{
	json_ref content, calls;
	const struct canonical_member members[] = {IGNORE("role"), TAKE("content", &content),
		TAKE_IN(IN_CHAT, "tool_calls", &calls), TAKE_IN(IN_RESPONSES, "type", NULL),
		TAKE_IN(IN_RESPONSES, "id", NULL), TAKE_IN(IN_RESPONSES, "status", NULL), IGNORE("cache_control")};

	SPLIT(form, message, members);
	if (chat_first(form->json, content) == JSON_NONE && chat_first(form->json, calls) == JSON_NONE)
		begin_turn(form, turn); /* an empty turn counts too */
	write_content(form, turn, content);
	write_content(form, turn, calls);
}

static void write_item(struct canonical *form, json_ref item)
{
	struct slice role = chat_member_text(form->json, item, SLICE("role"));
	struct slice type = form->api == API_RESPONSES ? chat_member_text(form->json, item, SLICE("type")) : SLICE_NONE;
	bool from_tool = form->api == API_CHAT_COMPLETIONS && slice_equal(role, SLICE("tool"));

	if (from_tool || slice_equal(type, SLICE("function_call_output"))) {
		write_result(form, &(struct turn){.role = SLICE("user")}, item);
	} else if (slice_equal(type, SLICE("function_call"))) {
		write_call(form, &(struct turn){.role = SLICE("assistant")}, item);
	} else if (role.size && (!type.data || slice_equal(type, SLICE("message")))) {
		write_message(form, &(struct turn){.role = role}, item);
	} else {
		begin_item(form, TAG_TURN, SLICE_NONE);
		write_foreign(form, item, type);
	}
}

static void write_system(struct canonical *form, json_ref system)
{
	write_content(form, &(struct turn){.role = SLICE("system")}, system);
}

void canonical_conversation(struct canonical *form, json_ref system, json_ref messages)
{
	canonical_write_one(form, system, SLICE("system"), write_system);
	if (!canonical_is(form, messages, JSON_ARRAY)) {
		form->uncached |= form->api != API_RESPONSES;
		write_content(form, &(struct turn){.role = SLICE("user")}, messages);
		return;
	}
	canonical_write_each(form, messages, SLICE("messages"), write_item);
}

/* ---- Gemini's ---- */

static void write_gemini_content(struct canonical *form, json_ref content)
{
	struct turn turn = {.role = chat_member_text(form->json, content, SLICE("role"))};
	json_ref parts;
	const struct canonical_member members[] = {TAKE("parts", &parts), IGNORE("role")};

	if (!turn.role.size)
		turn.role = SLICE("user");
	begin_turn(form, &turn);
	SPLIT(form, content, members);
	for (json_ref part = chat_first(form->json, parts); part != JSON_NONE; part = json_next(form->json, part)) {
		json_ref text = json_member(form->json, part, SLICE("text"));

		form->uncached |= json_member(form->json, part, SLICE("fileData")) != JSON_NONE; /* it may change */
		if (text != JSON_NONE && json_count(form->json, part) == 1) {
			write_text(form, &turn, text);
		} else {
			release_question(form);
			canonical_foreign(form, part);
		}
	}
}

void canonical_gemini_contents(struct canonical *form, json_ref contents)
{
	canonical_write_each(form, contents, SLICE("contents"), write_gemini_content);
}
