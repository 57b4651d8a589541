/* Whole answers in OpenAI's dialect (chat completions), read into the form of a chat and written from it. */
#include "core/json_write.h"
#include "proto/llm/openai/chat.h"

int chat_openai_each_text(const struct json_parser *p, json_ref content, chat_openai_tell *tell, void *context)
{
	int err = 0;

	if (content == JSON_NONE)
		return 0;
	if (json_type(p, content) == JSON_STRING)
		return tell(context, CHAT_TEXT, json_string(p, content));
	if (json_type(p, content) != JSON_ARRAY)
		return 0;
	for (json_ref v = json_first(p, content); v != JSON_NONE && !err; v = json_next(p, v)) {
		struct slice type = chat_member_text(p, v, SLICE("type"));
		json_ref thinking = json_member(p, v, SLICE("thinking"));

		if (slice_equal(type, SLICE("text")))
			err = tell(context, CHAT_TEXT, chat_member_text(p, v, SLICE("text")));
		if (!slice_equal(type, SLICE("thinking")) || thinking == JSON_NONE)
			continue;
		if (json_type(p, thinking) == JSON_STRING)
			err = tell(context, CHAT_THINKING, json_string(p, thinking));
		else if (json_type(p, thinking) == JSON_ARRAY)
			for (json_ref t = json_first(p, thinking); t != JSON_NONE && !err; t = json_next(p, t))
				err = tell(context, CHAT_THINKING, chat_member_text(p, t, SLICE("text")));
	}
	return err;
}

struct slice chat_openai_arguments(const struct json_parser *p, json_ref function)
{
	json_ref arguments = json_member(p, function, SLICE("arguments"));

	if (arguments != JSON_NONE && json_type(p, arguments) == JSON_OBJECT)
		return json_raw(p, arguments);
	return chat_member_text(p, function, SLICE("arguments"));
}

static int read_call(const struct json_parser *p, struct chat *chat, struct chat_answer *answer, json_ref value)
{
	json_ref function = json_member(p, value, SLICE("function"));
	const struct chat_part call = {.kind = CHAT_TOOL_CALL,
		.id = chat_member_text(p, value, SLICE("id")),
		.name = chat_member_text(p, function, SLICE("name")),
		.arguments = chat_openai_arguments(p, function),
		.signature = chat_openai_read_signature(p, value)};

	return call.name.size ? chat_add_output(chat, answer, &call) : -EPROTO;
}

int chat_openai_add_text(void *context, enum chat_part_kind kind, struct slice text)
{
	struct chat_adding *adding = context;

	return chat_add_text(adding->chat, adding->answer, kind, text);
}

int chat_openai_add_citation(void *context, const struct chat_citation *citation)
{
	struct chat_adding *adding = context;

	return chat_add_citation(adding->chat, adding->answer, citation);
}

/* Of the text that was read last. Who sends both lists has the same sources in them. */
static int read_citations(const struct json_parser *p, struct chat_adding *adding, json_ref message)
{
	json_ref annotations = json_member(p, message, SLICE("annotations"));
	struct source_marks *marks;

	if (chat_first(p, annotations) != JSON_NONE)
		return chat_openai_each_annotation(p, annotations, chat_openai_add_citation, adding);
	if (json_member(p, 0, SLICE("citations")) == JSON_NONE || !adding->answer->parts.last)
		return 0;
	marks = chat_openai_open_marks(adding->chat->arena);
	if (!marks)
		return -ENOMEM;
	chat_openai_find_marks(marks, adding->answer->parts.last->text);
	return chat_openai_each_source(p, marks, chat_openai_add_citation, adding);
}

bool chat_openai_read_image(const struct json_parser *p, json_ref value, struct chat_part *image)
{
	*image = (struct chat_part){.kind = CHAT_IMAGE, .signature = chat_openai_read_signature(p, value)};
	return chat_data_url(chat_member_text(p, json_member(p, value, SLICE("image_url")), SLICE("url")),
		&image->media_type, &image->data);
}

static int read_images(const struct json_parser *p, struct chat *chat, struct chat_answer *answer, json_ref list)
{
	struct chat_part image;
	int err = 0;

	for (json_ref v = chat_first(p, list); v != JSON_NONE && !err; v = json_next(p, v))
		if (chat_openai_read_image(p, v, &image))
			err = chat_add_image(chat, answer, &image);
	return err;
}

static int read_message(const struct json_parser *p, struct chat *chat, struct chat_answer *answer, json_ref message)
{
	struct slice thinking = chat_member_text(p, message, SLICE("reasoning_content"));
	json_ref calls = json_member(p, message, SLICE("tool_calls"));
	struct chat_adding adding = {chat, answer};
	int err;

	if (!thinking.data)
		thinking = chat_member_text(p, message, SLICE("reasoning")); /* as some servers call it */
	err = chat_add_text(chat, answer, CHAT_THINKING, thinking);
	if (!err)
		err = chat_openai_read_details(p, chat, answer, json_member(p, message, SLICE("reasoning_details")));
	if (!err)
		err = chat_openai_each_text(
			p, json_member(p, message, SLICE("content")), chat_openai_add_text, &adding);
	if (!err)
		err = read_citations(p, &adding, message);
	if (!err)
		err = read_images(p, chat, answer, json_member(p, message, SLICE("images")));
	if (!err)
		err = chat_add_text(chat, answer, CHAT_REFUSAL, chat_member_text(p, message, SLICE("refusal")));
	if (calls == JSON_NONE || json_type(p, calls) != JSON_ARRAY)
		return err;
	for (json_ref v = json_first(p, calls); v != JSON_NONE && !err; v = json_next(p, v))
		err = read_call(p, chat, answer, v);
	return err;
}

/* OpenRouter says "tool_calls" also where the limit has cut a call, and has the model's own word beside that. */
struct slice chat_openai_finish_reason(const struct json_parser *p, json_ref choice)
{
	static const char *const limits[] = {
		"length", "max_tokens", "MAX_TOKENS", "max_output_tokens", "model_context_window_exceeded", NULL};
	struct slice reason = chat_member_text(p, choice, SLICE("finish_reason"));

	if (slice_equal(reason, SLICE("tool_calls")) &&
		slice_is_among(chat_member_text(p, choice, SLICE("native_finish_reason")), limits))
		return SLICE("length");
	return reason;
}

static int read_choice(const struct json_parser *p, struct chat *chat, struct chat_answer *answer, json_ref choice)
{
	json_ref message = json_member(p, choice, SLICE("message"));
	struct slice reason = chat_openai_finish_reason(p, choice);

	if (message == JSON_NONE || json_type(p, message) != JSON_OBJECT)
		return -EPROTO;
	answer->finish = chat_finish_of(reason);
	answer->interrupted = chat_finish_interrupts(reason);
	answer->finish_word = reason;
	if (answer->interrupted && chat_finish_fails(reason))
		return -EPROTO;
	return read_message(p, chat, answer, message);
}

int chat_openai_read_answer(const struct json_parser *p, struct chat *chat, struct chat_answer *answer)
{
	struct api_answer figures;
	int err = openai_read_answer(p, &figures);

	*answer = (struct chat_answer){.usage = figures.usage};
	if (err)
		return err;
	answer->id = chat_member_text(p, 0, SLICE("id"));
	answer->hollow = figures.hollow;
	return chat_read_choices(p, chat, answer, json_member(p, 0, SLICE("choices")), read_choice);
}

void chat_openai_write_usage(const struct usage *usage, struct text *t)
{
	text_append(t, "\"usage\":{\"prompt_tokens\":", usage->prompt_tokens);
	text_append(t, ",\"completion_tokens\":", usage->completion_tokens);
	text_append(t, ",\"total_tokens\":", usage->prompt_tokens + usage->completion_tokens);
	text_append(t, ",\"prompt_tokens_details\":{\"cached_tokens\":", usage->cached_tokens);
	text_append(t, ",\"cache_write_tokens\":", usage->cache_write_tokens);
	text_append(t, "},\"completion_tokens_details\":{\"reasoning_tokens\":", usage->reasoning_tokens, "}}");
}

/* All texts of a kind as one string; false when there is none. */
static bool write_joined(struct text *t, const struct chat_parts *parts, enum chat_part_kind kind, const char *key)
{
	bool any = false;
	size_t end;

	for (const struct chat_part *part = parts->first; part; part = part->next) {
		if (part->kind != kind)
			continue;
		if (!any)
			text_string(t, key);
		end = t->size;
		text_json(t, part->text);
		if (any && !t->full) {
			/* One string: the quote that opens this one and the quote that closed the last one go. */
			memmove(t->data + end - 1, t->data + end + 1, t->size - end - 1);
			t->size -= 2;
		}
		any = true;
	}
	return any;
}

void chat_openai_write_place(struct text *t, uint32_t after_calls, size_t from_byte)
{
	if (after_calls)
		json_put_u64(t, "after_calls", after_calls);
	if (from_byte)
		json_put_u64(t, "from_byte", from_byte);
}

/* Signatures and what was redacted, for a client to send back: OpenAI has no place for them, other gateways call it so.
 */
static void write_thinking_blocks(struct text *t, const struct chat_parts *parts)
{
	uint32_t calls = 0;
	bool first = true;

	for (const struct chat_part *part = parts->first; part; part = part->next) {
		calls += part->kind == CHAT_TOOL_CALL;
		if (part->kind != CHAT_REDACTED_THINKING && !(part->kind == CHAT_THINKING && part->signature.size))
			continue;
		if (chat_openai_is_detail(part->signature))
			continue;
		text_string(t, first ? ",\"thinking_blocks\":[" : ",");
		first = false;
		if (part->kind == CHAT_REDACTED_THINKING) {
			text_literal(t, "{\"type\":\"redacted_thinking\"");
			chat_write_text(t, SLICE("data"), part->text);
		} else {
			text_literal(t, "{\"type\":\"thinking\"");
			chat_write_text(t, SLICE("thinking"), part->text);
			chat_write_text(t, SLICE("signature"), part->signature);
		}
		chat_openai_write_place(t, calls, 0);
		text_char(t, '}');
	}
	if (!first)
		text_char(t, ']');
}

static void write_choice(struct text *body, const struct chat_answer *answer)
{
	enum chat_finish finish = answer->finish == CHAT_FINISH_NONE ? CHAT_FINISH_STOP : answer->finish;

	text_append(body, "{\"index\":", answer->choice, ",\"message\":{\"role\":\"assistant\"");
	if (!write_joined(body, &answer->parts, CHAT_TEXT, ",\"content\":"))
		text_literal(body, ",\"content\":null");
	if (!write_joined(body, &answer->parts, CHAT_REFUSAL, ",\"refusal\":"))
		text_literal(body, ",\"refusal\":null");
	write_joined(body, &answer->parts, CHAT_THINKING, ",\"reasoning_content\":");
	write_thinking_blocks(body, &answer->parts);
	chat_openai_write_details(body, &answer->parts);
	chat_openai_write_annotations(body, &answer->parts);
	chat_openai_write_images(body, &answer->parts, false);
	chat_openai_write_calls(body, &answer->parts);
	text_append(body, "},\"logprobs\":null,\"finish_reason\":", QUOTED(chat_finish_name(finish)), "}");
}

int chat_openai_write_answer(const struct chat_answer *answer, const struct chat_frame *frame, struct text *body)
{
	text_append(body, "{\"id\":", QUOTED(answer->id));
	text_append(body, ",\"object\":\"chat.completion\",\"created\":", frame->created_s);
	text_append(body, ",\"model\":", frame->model_json, ",\"choices\":[");
	for (const struct chat_answer *choice = answer; choice; choice = choice->next) {
		if (choice != answer)
			text_char(body, ',');
		write_choice(body, choice);
	}
	text_literal(body, "],");
	chat_openai_write_usage(&frame->usage, body);
	chat_write_frame_members(frame, body);
	text_char(body, '}');
	return 0;
}
