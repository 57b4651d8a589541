/* Writes a chat's messages as a request in OpenAI's dialect (chat completions) has them. */
#include "proto/json/escape.h"
#include "proto/llm/openai/chat.h"
#include "proto/llm/openai/custom.h"

/* Between two elements; the first one opens nothing. */
static void separate(struct text *t, bool *first)
{
	if (!*first)
		text_char(t, ',');
	*first = false;
}

void chat_openai_write_data_url(struct text *t, const struct chat_part *part)
{
	/* Base64 and a media type need no escapes; what needs some is not base64, and the provider's to refuse. */
	text_literal(t, "\"data:");
	for (size_t i = 0; i < part->media_type.size; i++)
		text_char(t, part->media_type.data[i] >= ' ' && part->media_type.data[i] != '"' &&
					     part->media_type.data[i] != '\\'
				     ? part->media_type.data[i]
				     : '?');
	text_literal(t, ";base64,");
	if (json_escape_growth(part->data))
		text_literal(t, "?");
	else
		text_add(t, chat_source_to_write(part));
	text_char(t, '"');
}

/* Closes the object of a part or a tool message. */
static void close_marked(const struct chat_openai_flavour *flavour, struct text *t, struct slice mark)
{
	if (mark.data && flavour->has_cache_control)
		chat_write_json(t, SLICE("cache_control"), mark);
	else if (mark.data)
		text_literal(t, ",\"prompt_cache_breakpoint\":{\"mode\":\"explicit\"}");
	text_char(t, '}');
}

static void write_part(const struct chat_openai_flavour *flavour, struct text *t, const struct chat_part *part)
{
	switch (part->kind) {
	case CHAT_IMAGE:
		text_literal(t, "{\"type\":\"image_url\",\"image_url\":{\"url\":");
		if (part->url.data)
			text_json(t, chat_source_to_write(part));
		else
			chat_openai_write_data_url(t, part);
		text_char(t, '}');
		break;
	case CHAT_FILE:
		text_literal(t, "{\"type\":\"file\",\"file\":{\"file_data\":");
		chat_openai_write_data_url(t, part);
		chat_write_text(t, SLICE("filename"), part->name.data ? part->name : SLICE("file.pdf"));
		text_char(t, '}');
		break;
	default:
		text_literal(t, "{\"type\":\"text\",\"text\":");
		chat_write_string(t, part->text, part->escaped);
		break;
	}
	close_marked(flavour, t, part->cache_control);
}

/* An empty text says nothing: other dialects refuse it, so that it would not come back from them. */
static bool is_content(const struct chat_openai_flavour *flavour, const struct chat_part *part)
{
	if (part->kind == CHAT_TEXT || part->kind == CHAT_REFUSAL)
		return part->text.size > 0;
	if (part->kind == CHAT_THINKING)
		return flavour->thinks_in_content && part->text.size > 0;
	return (part->kind == CHAT_IMAGE && !part->generated) || part->kind == CHAT_FILE;
}

static bool has_content(const struct chat_openai_flavour *flavour, const struct chat_parts *parts)
{
	for (const struct chat_part *part = parts->first; part; part = part->next)
		if (is_content(flavour, part))
			return true;
	return false;
}

/* A single text as a string, which every server takes; else parts. Returns how many there were. */
static unsigned write_content(const struct chat_openai_flavour *flavour, struct text *t, const struct chat_parts *parts, bool texts_only)
{
	const struct chat_part *only = NULL;
	unsigned count = 0;
	bool first = true;

	for (const struct chat_part *part = parts->first; part; part = part->next) {
		if (!is_content(flavour, part) || (texts_only && part->kind != CHAT_TEXT))
			continue;
		only = part;
		count++;
	}
	if (count == 0) {
		text_literal(t, "\"\"");
		return 0;
	}
	if (count == 1 && only->kind == CHAT_TEXT && !only->cache_control.data) {
		chat_write_string(t, only->text, only->escaped);
		return 1;
	}
	text_char(t, '[');
	for (const struct chat_part *part = parts->first; part; part = part->next) {
		if (!is_content(flavour, part) || (texts_only && part->kind != CHAT_TEXT))
			continue;
		separate(t, &first);
		if (!flavour->write_part || !flavour->write_part(t, part))
			write_part(flavour, t, part);
	}
	text_char(t, ']');
	return count;
}

struct slice chat_openai_read_signature(const struct json_parser *p, json_ref call)
{
	json_ref google = json_member(p, json_member(p, call, SLICE("extra_content")), SLICE("google"));

	return chat_member_text(p, google, SLICE("thought_signature"));
}

void chat_openai_write_signature(struct text *t, struct slice signature)
{
	if (!signature.size)
		return;
	text_append(t, ",\"extra_content\":{\"google\":{\"thought_signature\":", QUOTED(signature), "}}");
}

/* A provider sees only functions, and a client its custom tools too. */
static void write_calls(struct text *t, const struct chat_parts *parts, bool with_indexes, bool for_client,
	struct slice placeholder)
{
	bool first = true;

	for (const struct chat_part *part = parts->first; part; part = part->next) {
		if (part->kind != CHAT_TOOL_CALL)
			continue;
		text_append(t, first ? ",\"tool_calls\":[" : ",", "{\"id\":", QUOTED(part->id));
		if (for_client && chat_is_custom(part->origin)) {
			text_append(t, ",\"type\":\"custom\",\"custom\":{\"name\":", QUOTED(part->name), ",\"input\":");
			chat_write_custom_input(t, part->arguments);
		} else {
			text_append(t, ",\"type\":\"function\",\"function\":{\"name\":", QUOTED(part->name));
			text_append(t, ",\"arguments\":", QUOTED(part->arguments));
		}
		text_char(t, '}');
		chat_openai_write_signature(t, first && !part->signature.size ? placeholder : part->signature);
		first = false;
		if (with_indexes)
			chat_write_json(t, SLICE("index"), part->index);
		text_char(t, '}');
	}
	if (!first)
		text_char(t, ']');
}

void chat_openai_write_calls(struct text *t, const struct chat_parts *parts)
{
	write_calls(t, parts, false, true, SLICE_NONE);
}

void chat_openai_write_image(struct text *t, const struct chat_part *image)
{
	text_literal(t, "{\"type\":\"image_url\",\"image_url\":{\"url\":");
	chat_openai_write_data_url(t, image);
	text_char(t, '}');
	chat_openai_write_signature(t, image->signature);
	text_char(t, '}');
}

void chat_openai_write_images(struct text *t, const struct chat_parts *parts, bool only_generated)
{
	bool first = true;

	for (const struct chat_part *part = parts->first; part; part = part->next) {
		if (part->kind != CHAT_IMAGE || (only_generated && !part->generated))
			continue;
		text_string(t, first ? ",\"images\":[" : ",");
		first = false;
		chat_openai_write_image(t, part);
	}
	text_string(t, first ? "" : "]");
}

/* Fitting leaves a message at most one thought, under the name that its provider reads. */
static void write_reasoning(struct text *t, const struct chat_parts *parts)
{
	const struct chat_part *part = chat_find_part(parts, CHAT_THINKING);

	if (part)
		chat_write_text(t, part->name, part->text);
}

static void write_assistant(const struct chat_openai_flavour *flavour, struct chat *chat, struct text *t,
	const struct chat_message *message, bool *first)
{
	bool content = has_content(flavour, &message->parts);

	if (!content && !chat_find_part(&message->parts, CHAT_TOOL_CALL) &&
		!chat_find_part(&message->parts, CHAT_IMAGE))
		return;
	separate(t, first);
	text_literal(t, "{\"role\":\"assistant\"");
	if (content) {
		text_literal(t, ",\"content\":");
		write_content(flavour, t, &message->parts, false);
	} else if (!flavour->omits_content) {
		text_literal(t, ",\"content\":null");
	}
	if (!flavour->thinks_in_content)
		write_reasoning(t, &message->parts);
	chat_openai_write_details(t, &message->parts);
	chat_openai_write_images(t, &message->parts, true);
	write_calls(t, &message->parts, flavour->indexes_calls, false, chat->placeholder);
	if (chat->prefix && !message->next)
		text_literal(t, ",\"prefix\":true");
	text_char(t, '}');
}

/* Each result is a message of its own. */
static void write_results(const struct chat_openai_flavour *flavour, struct chat *chat, struct text *t, const struct chat_message *message, bool *first)
{
	for (const struct chat_part *part = message->parts.first; part; part = part->next) {
		if (part->kind != CHAT_TOOL_RESULT)
			continue;
		if (part->is_error)
			chat_drop(chat, SLICE("is_error"));
		separate(t, first);
		text_append(t, "{\"role\":\"tool\",\"tool_call_id\":", QUOTED(part->id), ",\"content\":");
		write_content(flavour, t, &part->content, true);
		close_marked(flavour, t, part->cache_control);
	}
}

static void write_user_or_system(
	const struct chat_openai_flavour *flavour, struct text *t, const struct chat_message *message, bool *first)
{
	bool is_system = message->role == CHAT_SYSTEM;

	if (!has_content(flavour, &message->parts))
		return;
	separate(t, first);
	text_add(t, is_system ? SLICE("{\"role\":\"system\",\"content\":") : SLICE("{\"role\":\"user\",\"content\":"));
	write_content(flavour, t, &message->parts, is_system);
	text_char(t, '}');
}

bool chat_openai_write_messages(const struct chat_openai_flavour *flavour, struct chat *chat, struct text *t)
{
	bool first = true;

	text_literal(t, ",\"messages\":[");
	for (const struct chat_message *message = chat->messages; message; message = message->next) {
		if (message->role == CHAT_USER)
			write_results(flavour, chat, t, message, &first);
		if (message->role == CHAT_ASSISTANT)
			write_assistant(flavour, chat, t, message, &first);
		else
			write_user_or_system(flavour, t, message, &first);
	}
	text_char(t, ']');
	return !first;
}
