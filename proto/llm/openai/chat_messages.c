/* Reads the messages of a request in OpenAI's dialect (chat completions) into the form of a chat. */
#include "proto/llm/openai/chat.h"
#include "proto/llm/openai/custom.h"

static int refuse_message(struct chat_reading *r, struct slice message)
{
	return chat_read_refuse(r, CHAT_INVALID, message, SLICE("messages"));
}

/* ---- parts -------------------------------------------------------------------------------------------------- */

static int read_text_part(
	struct chat_reading *r, struct chat_parts *parts, json_ref value, enum chat_part_kind kind, struct slice key)
{
	json_ref text = json_member(r->p, value, key);
	int err;

	if (!json_is(r->p, text, JSON_STRING))
		return refuse_message(r, SLICE("A part of type text or refusal needs its text as a string."));
	err = chat_read_string(r, parts, kind, text);
	if (!err)
		parts->last->cache_control = chat_read_mark(r, value);
	return err;
}

int chat_openai_set_image(struct chat_reading *r, struct chat_part *part, struct slice url, struct slice param)
{
	chat_need(r->chat, CHAT_VISION, param);
	if (chat_data_url(url, &part->media_type, &part->data))
		return 0;
	if (slice_starts_with(url, SLICE("data:")))
		return chat_read_refuse(r, CHAT_INVALID,
			SLICE("An image's data URL has to be base64: data:image/png;base64,..."), param);
	part->url = url;
	return 0;
}

int chat_openai_set_file(struct chat_reading *r, struct chat_part *part, struct slice data, struct slice param)
{
	chat_need(r->chat, CHAT_FILES, param);
	if (chat_data_url(data, &part->media_type, &part->data))
		return 0;
	if (chat_is_web_url(data)) {
		chat_need(r->chat, CHAT_FILE_URLS, param);
		part->url = data;
		return 0;
	}
	if (slice_starts_with(data, SLICE("data:")))
		return chat_read_refuse(r, CHAT_INVALID,
			SLICE("A file's data URL has to be base64: data:application/pdf;base64,..."), param);
	part->media_type = SLICE("application/pdf");
	part->data = data;
	return 0;
}

void chat_openai_drop_detail(struct chat_reading *r, json_ref image)
{
	struct slice detail = chat_member_text(r->p, image, SLICE("detail"));

	if (detail.data && !slice_equal(detail, SLICE("auto")))
		chat_drop(r->chat, SLICE("detail"));
}

/* Mistral's clients may send the string alone. */
static struct slice text_or_member(const struct json_parser *p, json_ref value, struct slice key)
{
	return value != JSON_NONE && json_type(p, value) == JSON_STRING ? json_string(p, value) : chat_member_text(p, value, key);
}

static int read_image(struct chat_reading *r, struct chat_parts *parts, json_ref value)
{
	json_ref image = json_member(r->p, value, SLICE("image_url"));
	struct slice url = text_or_member(r->p, image, SLICE("url"));
	struct chat_part *part = chat_add_part(r->chat, parts, CHAT_IMAGE);

	if (!part)
		return r->chat->err;
	if (!url.size)
		return refuse_message(r, SLICE("A part of type image_url needs 'image_url.url'."));
	chat_openai_drop_detail(r, image);
	part->bare = json_type(r->p, image) == JSON_STRING;
	part->cache_control = chat_read_mark(r, value);
	return chat_openai_set_image(r, part, url, SLICE("messages"));
}

static int read_file(struct chat_reading *r, struct chat_parts *parts, json_ref value)
{
	json_ref file = json_member(r->p, value, SLICE("file"));
	struct slice data = chat_member_text(r->p, file, SLICE("file_data"));
	struct chat_part *part;

	if (!data.size && chat_is_web_url(chat_member_text(r->p, file, SLICE("file_id")))) /* as LiteLLM takes one */
		data = chat_member_text(r->p, file, SLICE("file_id"));
	if (!data.size) {
		chat_need(r->chat, CHAT_OWN_PARTS, SLICE("messages"));
		return 0;
	}
	part = chat_add_part(r->chat, parts, CHAT_FILE);
	if (!part)
		return r->chat->err;
	part->name = chat_member_text(r->p, file, SLICE("filename"));
	part->cache_control = chat_read_mark(r, value);
	return chat_openai_set_file(r, part, data, SLICE("messages"));
}

static int set_file_url(struct chat_reading *r, struct chat_part *part, struct slice url)
{
	chat_need(r->chat, CHAT_FILE_URLS, SLICE("messages"));
	part->url = url;
	return 0;
}

/* Mistral's form of a file. */
static int read_document(struct chat_reading *r, struct chat_parts *parts, json_ref value)
{
	struct slice url = chat_member_text(r->p, value, SLICE("document_url"));
	struct chat_part *part = chat_add_part(r->chat, parts, CHAT_FILE);

	if (!part)
		return r->chat->err;
	if (!url.size)
		return refuse_message(r, SLICE("A part of type document_url needs 'document_url' as a string."));
	part->name = chat_member_text(r->p, value, SLICE("document_name"));
	if (!slice_starts_with(url, SLICE("data:")))
		return set_file_url(r, part, url);
	return chat_openai_set_file(r, part, url, SLICE("messages"));
}

/* Mistral's form of a thought, which has no signature. */
static int read_thinking(struct chat_reading *r, struct chat_parts *parts, json_ref value)
{
	json_ref pieces = json_member(r->p, value, SLICE("thinking"));

	if (pieces == JSON_NONE || json_type(r->p, pieces) != JSON_ARRAY)
		chat_need(r->chat, CHAT_OWN_PARTS, SLICE("messages"));
	for (json_ref v = chat_first(r->p, pieces); v != JSON_NONE; v = json_next(r->p, v)) {
		struct slice text = chat_member_text(r->p, v, SLICE("text"));
		struct chat_part *part = text.data ? chat_add_part(r->chat, parts, CHAT_THINKING) : NULL;

		if (part)
			part->text = text;
		else if (!text.data)
			chat_drop(r->chat, SLICE("thinking.reference"));
	}
	return r->chat->err;
}

/* Mistral's clients send base64, a data URL or an address, and no format. */
static int set_bare_audio(struct chat_reading *r, struct chat_part *part, struct slice audio)
{
	part->bare = true;
	if (chat_data_url(audio, &part->media_type, &part->data))
		return 0;
	part->data = audio;
	part->media_type = slice_starts_with(audio, SLICE("UklGR")) ? SLICE("audio/wav") : SLICE("audio/mp3"); /* "RIFF" */
	return memchr(audio.data, ':', audio.size) ? set_file_url(r, part, audio) : 0;
}

/* Sound is a file of its type, that a model needs to hear. */
static int read_audio(struct chat_reading *r, struct chat_parts *parts, json_ref value)
{
	json_ref audio = json_member(r->p, value, SLICE("input_audio"));
	struct slice format = chat_member_text(r->p, audio, SLICE("format"));
	struct chat_part *part = chat_add_part(r->chat, parts, CHAT_FILE);
	bool wav = slice_equal(format, SLICE("wav"));

	if (!part)
		return r->chat->err;
	chat_need(r->chat, CHAT_AUDIO_INPUT, SLICE("messages"));
	part->data = text_or_member(r->p, audio, SLICE("data"));
	if (part->data.size && json_type(r->p, audio) == JSON_STRING)
		return set_bare_audio(r, part, part->data);
	part->media_type = wav ? SLICE("audio/wav") : SLICE("audio/mp3");
	if (part->data.size && (wav || slice_equal(format, SLICE("mp3"))))
		return 0;
	return refuse_message(r, SLICE("A part of type input_audio needs its data, and a format: wav or mp3."));
}

static int read_part(struct chat_reading *r, struct chat_parts *parts, json_ref value)
{
	struct slice type = chat_member_text(r->p, value, SLICE("type"));

	if (slice_equal(type, SLICE("text")))
		return read_text_part(r, parts, value, CHAT_TEXT, SLICE("text"));
	if (slice_equal(type, SLICE("refusal")))
		return read_text_part(r, parts, value, CHAT_REFUSAL, SLICE("refusal"));
	if (slice_equal(type, SLICE("image_url")))
		return read_image(r, parts, value);
	if (slice_equal(type, SLICE("file")))
		return read_file(r, parts, value);
	if (slice_equal(type, SLICE("input_audio")))
		return read_audio(r, parts, value);
	if (slice_equal(type, SLICE("document_url")))
		return read_document(r, parts, value);
	if (slice_equal(type, SLICE("thinking")) && !r->read_block)
		return read_thinking(r, parts, value);
	if (!type.data)
		return refuse_message(r, SLICE("Each part of a message's content needs a type."));
	if (r->read_block)
		return r->read_block(r, parts, value, parts != &r->chat->last_message->parts);
	chat_need(r->chat, CHAT_OWN_PARTS, SLICE("messages"));
	return 0;
}

/* A string, or parts. */
static int read_content(struct chat_reading *r, struct chat_parts *parts, json_ref message)
{
	json_ref content = json_member(r->p, message, SLICE("content"));
	struct slice mark = chat_member_json(r->p, message, SLICE("cache_control"));
	int err = 0;

	if (!chat_given(r->p, content))
		return 0;
	if (json_type(r->p, content) == JSON_STRING)
		err = chat_read_string(r, parts, CHAT_TEXT, content);
	else if (json_type(r->p, content) != JSON_ARRAY)
		return chat_read_refuse(r, CHAT_MISTYPED,
			SLICE("A message's content has to be a string or an array of parts."), SLICE("messages"));
	else
		for (json_ref v = json_first(r->p, content); v != JSON_NONE && !err; v = json_next(r->p, v))
			err = read_part(r, parts, v);
	if (mark.data && parts->last)
		parts->last->cache_control = mark;
	return err;
}

/* ---- messages ----------------------------------------------------------------------------------------------- */

static int read_tool_result(struct chat_reading *r, json_ref value)
{
	struct slice id = chat_member_text(r->p, value, SLICE("tool_call_id"));
	struct chat_message *message = chat_results_message(r->chat);
	struct chat_part *part = message ? chat_add_part(r->chat, &message->parts, CHAT_TOOL_RESULT) : NULL;

	if (!part)
		return r->chat->err;
	if (!id.size)
		return refuse_message(r, SLICE("A message of role tool needs the 'tool_call_id' that it answers."));
	part->id = id;
	part->cache_control = chat_read_mark(r, value);
	return read_content(r, &part->content, value);
}

bool chat_openai_settle_arguments(struct chat_reading *r, struct chat_part *call)
{
	if (call->arguments.size && chat_is_object(call->arguments))
		return true;
	if (call->arguments.size && call->arguments.data[0] != '{')
		return false;
	if (call->arguments.size)
		chat_drop(r->chat, SLICE("arguments"));
	call->arguments = SLICE("{}");
	return true;
}

static int read_tool_call(struct chat_reading *r, struct chat_message *message, json_ref value)
{
	struct slice type = chat_member_text(r->p, value, SLICE("type"));
	bool custom = slice_equal(type, SLICE("custom"));
	json_ref function = json_member(r->p, value, custom ? SLICE("custom") : SLICE("function"));
	struct chat_part *part;

	if (type.data && !custom && !slice_equal(type, SLICE("function"))) {
		chat_need(r->chat, CHAT_OWN_TOOLS, SLICE("messages"));
		return 0;
	}
	part = chat_add_part(r->chat, &message->parts, CHAT_TOOL_CALL);
	if (!part)
		return r->chat->err;
	part->id = chat_member_text(r->p, value, SLICE("id"));
	part->name = chat_member_text(r->p, function, SLICE("name"));
	part->index = chat_member_json(r->p, value, SLICE("index"));
	part->arguments = chat_openai_arguments(r->p, function);
	part->signature = chat_openai_read_signature(r->p, value);
	if (!part->id.size || !part->name.size)
		return refuse_message(r, SLICE("Each of 'tool_calls' needs an id and a function with a name."));
	if (custom) /* it gets no origin, since a provider of this dialect is to see a function too */
		return chat_read_custom_input(r, function, part);
	return chat_openai_settle_arguments(r, part)
		       ? 0
		       : refuse_message(r, SLICE("The arguments of a tool call have to be the JSON of an object."));
}

/*
 * A message's thinking_blocks, as far as they are read. Claude wants each back in its place, so a block says in
 * `after_calls` how many calls went before it. A stream's blocks have no text: theirs begins at `from_byte` of
 * reasoning_content.
 */
struct thoughts {
	json_ref next;
	struct slice whole;
	struct chat_part *streamed; /* the last thought whose text is the rest of `whole` */
	bool any_signed;
};

static size_t count_in(const struct json_parser *p, json_ref block, struct slice key)
{
	json_ref value = json_member(p, block, key);
	int64_t count;

	return value != JSON_NONE && json_integer(p, value, &count) && count > 0 ? (size_t)count : 0;
}

/* The text of a block without a signature is in reasoning_content too. */
static int read_thought(struct chat_reading *r, struct chat_message *message, struct thoughts *thoughts)
{
	json_ref block = thoughts->next;
	bool redacted = slice_equal(chat_member_text(r->p, block, SLICE("type")), SLICE("redacted_thinking"));
	struct slice signature = chat_member_text(r->p, block, SLICE("signature")), rest;
	struct chat_part *part;

	if (!redacted && !signature.size)
		return 0;
	part = chat_add_part(r->chat, &message->parts, redacted ? CHAT_REDACTED_THINKING : CHAT_THINKING);
	if (!part)
		return r->chat->err;
	part->text = chat_member_text(r->p, block, redacted ? SLICE("data") : SLICE("thinking"));
	if (redacted)
		return 0;
	part->signature = signature;
	thoughts->any_signed = true;
	rest = slice_after(thoughts->whole, count_in(r->p, block, SLICE("from_byte")));
	if (part->text.size && thoughts->streamed && rest.size < thoughts->streamed->text.size) {
		thoughts->streamed->text.size -= rest.size; /* guardrails have given this one its text */
		thoughts->streamed = NULL;
	}
	if (part->text.size || !thoughts->whole.size)
		return 0;
	part->text = rest;
	if (thoughts->streamed && thoughts->streamed->text.size < part->text.size)
		part->text = thoughts->streamed->text; /* no byte goes twice: budgets reserve by the request's size */
	if (thoughts->streamed)
		thoughts->streamed->text.size -= part->text.size;
	thoughts->streamed = part;
	return 0;
}

static int read_thoughts(
	struct chat_reading *r, struct chat_message *message, struct thoughts *thoughts, size_t calls_read)
{
	int err = 0;

	while (!err && thoughts->next != JSON_NONE &&
		count_in(r->p, thoughts->next, SLICE("after_calls")) <= calls_read) {
		err = read_thought(r, message, thoughts);
		thoughts->next = json_next(r->p, thoughts->next);
	}
	return err;
}

/*
 * Open models take their reasoning back without a signature, and fitting drops it for the others. `reasoning` is Groq's
 * and Together's name, and `reasoning_details` are OpenRouter's.
 */
static int read_unsigned(struct chat_reading *r, struct chat_message *message, json_ref value, bool any_signed)
{
	const struct slice content = chat_member_text(r->p, value, SLICE("reasoning_content"));
	const struct slice other = chat_member_text(r->p, value, SLICE("reasoning"));
	struct chat_parts first = {};
	struct chat_part *part;

	if (other.size && (content.size || any_signed))
		chat_drop(r->chat, SLICE("reasoning"));
	if (chat_member_json(r->p, value, SLICE("reasoning_details")).data)
		chat_drop(r->chat, SLICE("reasoning_details"));
	if (any_signed || (!content.size && !other.size))
		return 0;

	const struct slice name = content.size ? SLICE("reasoning_content") : SLICE("reasoning");

	if (!message->parts.first || chat_find_part(&message->parts, CHAT_THINKING)) {
		chat_drop(r->chat, name);
		return 0;
	}
	if (!(part = chat_add_part(r->chat, &first, CHAT_THINKING)))
		return r->chat->err;
	part->text = content.size ? content : other;
	part->name = name;
	part->next = message->parts.first;
	message->parts.first = part;
	return 0;
}

/* Those that a model made in an earlier answer. */
static int read_images(struct chat_reading *r, struct chat_message *message, json_ref list)
{
	for (json_ref v = chat_first(r->p, list); v != JSON_NONE; v = json_next(r->p, v)) {
		struct chat_part image, *part;

		if (!chat_openai_read_image(r->p, v, &image)) {
			chat_drop(r->chat, SLICE("images"));
			continue;
		}
		part = chat_add_part(r->chat, &message->parts, CHAT_IMAGE);
		if (!part)
			return r->chat->err;
		*part = image;
		part->generated = true;
		part->name = SLICE("images");
	}
	return 0;
}

static int read_assistant(struct chat_reading *r, json_ref value)
{
	struct chat_message *message = chat_add_message(r->chat, CHAT_ASSISTANT);
	json_ref calls = json_member(r->p, value, SLICE("tool_calls"));
	struct slice refusal = chat_member_text(r->p, value, SLICE("refusal"));
	struct thoughts thoughts = {.next = chat_first(r->p, json_member(r->p, value, SLICE("thinking_blocks"))),
		.whole = chat_member_text(r->p, value, SLICE("reasoning_content"))};
	size_t calls_read = 0;
	int err = message ? read_thoughts(r, message, &thoughts, 0) : r->chat->err;

	if (json_next(r->p, value) == JSON_NONE)
		r->chat->prefix = chat_is_true(r->p, json_member(r->p, value, SLICE("prefix")));
	if (!err)
		err = read_content(r, &message->parts, value);
	if (!err)
		err = read_images(r, message, json_member(r->p, value, SLICE("images")));
	if (!err && refusal.size)
		err = chat_read_plain(r, &message->parts, CHAT_REFUSAL, refusal);
	if (!err && chat_given(r->p, json_member(r->p, value, SLICE("function_call"))))
		chat_need(r->chat, CHAT_OWN_TOOLS, SLICE("messages"));
	if (!err && chat_given(r->p, json_member(r->p, value, SLICE("audio"))))
		chat_need(r->chat, CHAT_AUDIO_OUTPUT, SLICE("messages"));
	for (json_ref v = chat_first(r->p, calls); v != JSON_NONE && !err; v = json_next(r->p, v)) {
		err = read_thoughts(r, message, &thoughts, calls_read++);
		if (!err)
			err = read_tool_call(r, message, v);
	}
	if (!err)
		err = read_thoughts(r, message, &thoughts, SIZE_MAX);
	return err ? err : read_unsigned(r, message, value, thoughts.any_signed);
}

static int read_message(struct chat_reading *r, json_ref value)
{
	struct slice role = chat_member_text(r->p, value, SLICE("role"));
	struct chat_message *message;

	if (chat_given(r->p, json_member(r->p, value, SLICE("name"))))
		chat_drop(r->chat, SLICE("name"));
	if (slice_equal(role, SLICE("assistant")))
		return read_assistant(r, value);
	if (slice_equal(role, SLICE("tool")))
		return read_tool_result(r, value);
	if (slice_equal(role, SLICE("function"))) {
		chat_need(r->chat, CHAT_OWN_TOOLS, SLICE("messages"));
		return 0;
	}
	if (slice_equal(role, SLICE("user")))
		message = chat_add_message(r->chat, CHAT_USER);
	else if (slice_equal(role, SLICE("system")) || slice_equal(role, SLICE("developer")))
		message = chat_add_message(r->chat, CHAT_SYSTEM);
	else
		return refuse_message(
			r, SLICE("A message's role has to be developer, system, user, assistant or tool."));
	return message ? read_content(r, &message->parts, value) : r->chat->err;
}

int chat_openai_read_messages(struct chat_reading *r, json_ref value)
{
	int err = 0;

	if (json_type(r->p, value) != JSON_ARRAY)
		return chat_read_refuse(
			r, CHAT_MISTYPED, SLICE("'messages' has to be an array of messages."), SLICE("messages"));
	for (json_ref m = json_first(r->p, value); m != JSON_NONE && !err; m = json_next(r->p, m))
		err = read_message(r, m);
	if (!err && r->chat->last_message && r->chat->last_message->role == CHAT_ASSISTANT)
		chat_need(r->chat, CHAT_PREFILL, SLICE("messages"));
	return err;
}
