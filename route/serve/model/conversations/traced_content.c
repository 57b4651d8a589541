/* With `telemetry.content`, what is stored of a call also becomes the messages of its attempts' spans. */
#include "route/serve/model/conversations/keep.h"

#include "core/json_write.h"
#include "proto/json/arena.h"

#include <sys/param.h>

/* ---- the JSON of OpenTelemetry's conventions ---- */

/* How a part begins, up to the member with its text. Other kinds, and the bytes of images and files, are left out. */
static const char *const part_heads[] = {
	[CHAT_TEXT] = "{\"type\":\"text\",\"content\":",
	[CHAT_REFUSAL] = "{\"type\":\"text\",\"content\":",
	[CHAT_IMAGE] = "{\"type\":\"uri\",\"modality\":\"image\",\"uri\":",
	[CHAT_FILE] = "{\"type\":\"uri\",\"modality\":\"document\",\"uri\":",
	[CHAT_TOOL_CALL] = "{\"type\":\"tool_call\",\"arguments\":",
	[CHAT_TOOL_RESULT] = "{\"type\":\"tool_call_response\",\"response\":",
	[CHAT_THINKING] = "{\"type\":\"reasoning\",\"content\":",
};

/* A tool's result has a list of parts, whose texts become the lines of one string. */
static void print_texts(struct text *json, const struct chat_part *whole, size_t bytes_max)
{
	const struct chat_part *part = whole->kind == CHAT_TOOL_RESULT ? whole->content.first : whole;

	text_char(json, '"');
	/* An inline image or file has an empty `uri`. */
	for (; part; part = part == whole ? NULL : part->next) {
		struct slice text = part->url.data ? part->url : chat_unescaped(part->text, part->escaped);

		text = part->kind == CHAT_TOOL_CALL ? part->arguments : text;
		text_json_unquoted(json, slice_of(text.data, MIN(text.size, bytes_max)));
		text_string(json, part != whole && part->next ? "\\n" : "");
	}
	text_char(json, '"');
}

static void print_part(struct text *json, const struct chat_part *part, size_t text_bytes_max)
{
	if (part->kind >= countof(part_heads) || !part_heads[part->kind])
		return;
	text_string(json_put(json, NULL), part_heads[part->kind]);
	if (part->arguments.size <= text_bytes_max && chat_is_object(part->arguments))
		text_add(json, part->arguments);
	else
		print_texts(json, part, text_bytes_max);
	chat_write_text(json, SLICE("id"), part->id);
	chat_write_text(json, SLICE("name"), part->kind == CHAT_TOOL_CALL ? part->name : SLICE_NONE);
	text_char(json, '}');
}

/* Each message ends with a comma. A tool's result is one of its own, since back ends show only one for a message. */
static void print_message(struct text *json, const struct chat_message *message, struct slice finish, size_t text_bytes)
{
	static const char *const roles[] = {
		[CHAT_SYSTEM] = "system", [CHAT_USER] = "user", [CHAT_ASSISTANT] = "assistant"};

	for (const struct chat_part *part = message->parts.first; part && !json->full;) {
		const bool is_result = part->kind == CHAT_TOOL_RESULT;

		text_char(json, '{');
		json_put_string(json, "role", is_result ? "tool" : roles[message->role]);
		chat_write_text(json, SLICE("finish_reason"), finish);
		json_put_array(json, "parts");
		do {
			print_part(json, part, text_bytes);
			part = part->next;
		} while (part && !is_result && part->kind != CHAT_TOOL_RESULT && !json->full);
		text_literal(json, "]},");
	}
}

/* Fills the memory from its end, newest first. The first message that does not fit has its texts cut, and is the last.
 */
static struct slice print_newest(struct chat *chat, struct slice finish)
{
	enum { ROOM_BYTES = SPAN_MESSAGES_BYTES_MAX - 1 }; /* after the opening bracket */
	char *const all = arena_alloc(chat->arena, SPAN_MESSAGES_BYTES_MAX), *const one = arena_alloc(
										     chat->arena, ROOM_BYTES);
	struct chat_message *newest = NULL;
	size_t room = ROOM_BYTES;

	for (struct chat_message *message; (message = chat->messages); newest = message) {
		chat->messages = message->next;
		message->next = newest;
	}
	for (size_t text_bytes = room; all && one && newest && text_bytes;) {
		struct text json = text_over(one, room);

		print_message(&json, newest, finish, text_bytes);
		if (json.full) {
			text_bytes = text_bytes == room ? room * 7 / 8 : text_bytes / 2;
			continue;
		}
		newest = text_bytes == room ? newest->next : NULL;
		text_bytes = room -= json.size;
		memcpy(all + 1 + room, one, json.size);
	}
	if (room == ROOM_BYTES)
		return SLICE_NONE;
	all[room] = '[';
	all[ROOM_BYTES] = ']'; /* in place of the last comma */
	return slice_of(all + room, SPAN_MESSAGES_BYTES_MAX - room);
}

/* ---- reading: each returns 0, or an error for what cannot be read and is left out ---- */

/* In an API that is no chat, each of these members is a text, or a list of texts or of objects with a `text`. */
static int read_texts(const struct json_parser *json, struct chat *chat, struct chat_answer *texts)
{
	static const char *const names[] = {"prompt", "input", "query", "choices", "text"};

	for (size_t i = 0; i < countof(names); i++) {
		json_ref list = json_member(json, 0, slice_of_string(names[i]));
		json_ref item = json_is(json, list, JSON_ARRAY) ? json_first(json, list) : list;

		for (; item != JSON_NONE && !chat->err; item = item == list ? JSON_NONE : json_next(json, item))
			chat_add_text(chat, texts, CHAT_TEXT,
				json_is(json, item, JSON_STRING) ? json_string(json, item)
								 : chat_member_text(json, item, SLICE("text")));
	}
	return chat->err;
}

static int read_prompt(struct payload *payload, struct chat *chat, struct chat_answer *texts)
{
	if (payload_view(payload) < 0)
		return -ENOMEM;
	if (!payload_is_chat(payload))
		return read_texts(payload->json, chat, texts);
	return payload_read_chat(payload, chat, &(struct api_problem){0});
}

static int read_response(struct payload *payload, struct chat *chat, struct chat_answer *answer)
{
	const struct content *stored = &payload->request->trace->stored;
	const bool is_text = stored->streamed || payload->media.plain;
	const struct slice document = is_text ? stored->tool_calls : stored->answer;
	struct json_parser *json = payload->json;

	chat_add_text(chat, answer, CHAT_TEXT, is_text ? stored->answer : SLICE_NONE);
	if (!document.size || json_parse_copy(json, chat->arena, document) < 0)
		return chat->err;
	if (!is_text)
		return payload_is_chat(payload) ? dialect_of_api(payload->api)->chat->read_answer(json, chat, answer)
						: read_texts(json, chat, answer);
	for (json_ref item = json_first(json, 0); item != JSON_NONE; item = json_next(json, item))
		chat_add_output(chat, answer,
			&(struct chat_part){.kind = CHAT_TOOL_CALL,
				.name = chat_member_text(json, item, SLICE("name")),
				.arguments = chat_member_text(json, item, SLICE("arguments"))});
	return chat->err;
}

/* ---- the step ---- */

/* Of a response, only the first choice is printed. */
static struct slice print_messages(struct model_call *call, enum span_messages which, struct slice finish)
{
	struct arena *arena = &call->request->arena, scratch;
	struct slice json = SLICE_NONE;
	struct chat_answer last = {0};
	struct chat chat;

	arena_init(&scratch, arena->pool, REQUEST_ARENA_BYTES_MAX);
	scratch.holding = arena->holding;
	chat_init(&chat, &scratch);
	if ((which == SPAN_INPUT ? read_prompt : read_response)(&call->payload, &chat, &last) == 0 &&
		chat_add_message(&chat, which == SPAN_INPUT ? CHAT_USER : CHAT_ASSISTANT)) {
		chat.last_message->parts = last.parts;
		json = arena_copy(arena, print_newest(&chat, finish));
	}
	arena_fini(&scratch);
	return json;
}

/*
 * Of a stream, only the text and the tool calls are exported, without the calls' ids. Once the client has left, content
 * of 256 KiB or more is left out, and so is that of a call which still waits for the provider's usage.
 */
static enum call_step print_both(struct call *base)
{
	struct model_call *call = model_call_of(base);
	struct trace *trace = call->request->trace;
	struct slice finish = slice_of(call->attempts.latest->finish_reason, call->attempts.latest->finish_reason_size);

	if (!finish.size)
		finish = base->outcome == OUTCOME_SERVED ? SLICE("stop") : SLICE("error");
	if (slice_equal(finish, SLICE("tool_calls")))
		finish = SLICE("tool_call");
	if (trace->stored.request.data)
		trace->messages[SPAN_INPUT] = print_messages(call, SPAN_INPUT, SLICE_NONE);
	if (trace->stored.answer.data && api_traits[call->payload.api].guarded) /* other responses have no text */
		trace->messages[SPAN_OUTPUT] = print_messages(call, SPAN_OUTPUT, finish);
	return CALL_NEXT;
}

/* No work is offloaded for a client that has left. Once its request is done, the spans and the body are gone too. */
enum call_step trace_content(struct model_call *call, call_step_function *then)
{
	const struct request *request = call->request;
	const struct content *stored = &request->trace->stored;
	size_t bytes = stored->request.size + stored->answer.size + stored->tool_calls.size;

	request->trace->prints_content = false;
	if (!request->http || !(request->trace->context.flags & TRACE_SAMPLED) || !call->attempts.latest ||
		(request->gone && bytes >= OFFLOAD_BYTES))
		return then(&call->base);
	return call_offload(&call->base, bytes, print_both, then);
}
