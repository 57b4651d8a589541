/*
 * Writes a chat as a request to the Responses API, for models that refuse it as a chat completion. Nothing is stored at
 * the provider: the model's reasoning comes back encrypted, and returns with the client's next request.
 */
#include "core/json_write.h"
#include "proto/llm/responses/responses.h"

/* ---- input ---- */

static bool is_content(const struct chat_part *part)
{
	if (part->kind == CHAT_TEXT || part->kind == CHAT_REFUSAL)
		return part->text.size > 0;
	return part->kind == CHAT_IMAGE || part->kind == CHAT_FILE;
}

static const struct chat_part *next_content(const struct chat_part *part)
{
	while (part && !is_content(part))
		part = part->next;
	return part;
}

static void write_source(struct text *t, const struct chat_part *part)
{
	if (part->url.data) {
		text_json(t, chat_source_to_write(part));
		return;
	}
	text_literal(t, "\"data:");
	text_json_unquoted(t, part->media_type);
	text_literal(t, ";base64,");
	text_json_unquoted(t, chat_source_to_write(part));
	text_char(t, '"');
}

static void write_part(struct text *t, const struct chat_part *part)
{
	json_put(t, NULL);
	if (part->kind == CHAT_IMAGE) {
		text_literal(t, "{\"type\":\"input_image\",\"detail\":\"auto\",\"image_url\":");
		write_source(t, part);
	} else if (part->kind == CHAT_FILE) {
		text_literal(t, "{\"type\":\"input_file\"");
		if (!part->url.data)
			chat_write_text(t, SLICE("filename"), part->name.data ? part->name : SLICE("file.pdf"));
		text_string(t, part->url.data ? ",\"file_url\":" : ",\"file_data\":");
		write_source(t, part);
	} else {
		text_literal(t, "{\"type\":\"input_text\",\"text\":");
		chat_write_string(t, part->text, part->escaped);
	}
	if (part->cache_control.data)
		text_literal(t, ",\"prompt_cache_breakpoint\":{\"mode\":\"explicit\"}");
	text_char(t, '}');
}

/* Writes the content as a string if it is one plain text, and otherwise as parts. */
static void write_content(struct text *t, const struct chat_parts *parts)
{
	const struct chat_part *part = next_content(parts->first);

	if (!part) {
		text_literal(t, "\"\"");
		return;
	}
	if (part->kind == CHAT_TEXT && !part->cache_control.data && !next_content(part->next)) {
		chat_write_string(t, part->text, part->escaped);
		return;
	}
	text_char(t, '[');
	for (; part; part = next_content(part->next))
		write_part(t, part);
	text_char(t, ']');
}

static void write_result(struct chat *chat, struct text *t, const struct chat_part *result)
{
	if (result->is_error)
		chat_drop(chat, SLICE("is_error"));
	if (result->cache_control.data)
		chat_drop(chat, SLICE("cache_control"));
	text_literal(json_put(t, NULL), "{\"type\":\"function_call_output\"");
	chat_write_text(t, SLICE("call_id"), result->id);
	text_literal(t, ",\"output\":");
	write_content(t, &result->content);
	text_char(t, '}');
}

static void write_message(struct chat *chat, struct text *t, const struct chat_message *message)
{
	for (const struct chat_part *part = message->parts.first; part; part = part->next)
		if (part->kind == CHAT_TOOL_RESULT)
			write_result(chat, t, part);
	if (!next_content(message->parts.first))
		return;
	text_string(json_put(t, NULL), message->role == CHAT_SYSTEM ? "{\"role\":\"system\"" : "{\"role\":\"user\"");
	text_literal(t, ",\"content\":");
	write_content(t, &message->parts);
	text_char(t, '}');
}

/* The provider reads only its own reasoning, and refuses any that led to no further item. */
static void write_reasoning(struct chat *chat, struct text *t, const struct chat_part *part, bool followed)
{
	struct slice encrypted =
		slice_after(part->signature.data ? part->signature : SLICE(""), RESPONSES_OPENAI_MARK.size);
	struct slice id = slice_cut(&encrypted, '.');

	if (!followed || !encrypted.size || !slice_starts_with(part->signature, RESPONSES_OPENAI_MARK)) {
		chat_drop(chat, SLICE("thinking"));
		return;
	}
	text_literal(json_put(t, NULL), "{\"type\":\"reasoning\"");
	chat_write_text(t, SLICE("id"), id);
	chat_write_text(t, SLICE("encrypted_content"), encrypted);
	text_literal(t, ",\"summary\":[");
	if (part->text.size) {
		text_literal(t, "{\"type\":\"summary_text\"");
		chat_write_text(t, SLICE("text"), part->text);
		text_char(t, '}');
	}
	text_literal(t, "]}");
}

static bool is_output(const struct chat_part *part)
{
	return part->kind == CHAT_TOOL_CALL || (is_content(part) && part->text.size);
}

static void write_output(struct text *t, const struct chat_part *part)
{
	json_put(t, NULL);
	if (part->kind == CHAT_TOOL_CALL) {
		text_literal(t, "{\"type\":\"function_call\"");
		chat_write_text(t, SLICE("call_id"), part->id);
		chat_write_text(t, SLICE("name"), part->name);
		chat_write_text(t, SLICE("arguments"), part->arguments);
	} else {
		text_literal(t, "{\"role\":\"assistant\",\"content\":");
		chat_write_string(t, part->text, part->escaped);
		if (part->next && part->next->kind == CHAT_TOOL_CALL)
			text_add(t, RESPONSES_COMMENTARY);
	}
	text_char(t, '}');
}

static void write_assistant(struct chat *chat, struct text *t, const struct chat_message *message)
{
	unsigned outputs_left = 0;

	for (const struct chat_part *part = message->parts.first; part; part = part->next)
		outputs_left += is_output(part);
	for (const struct chat_part *part = message->parts.first; part; part = part->next) {
		if (part->cache_control.data)
			chat_drop(chat, SLICE("cache_control"));
		if (is_output(part)) {
			write_output(t, part);
			outputs_left--;
		} else if (part->kind == CHAT_THINKING || part->kind == CHAT_REDACTED_THINKING) {
			write_reasoning(chat, t, part, outputs_left > 0);
		} else if (is_content(part)) {
			chat_drop(chat, SLICE("assistant_media"));
		}
	}
}

/* Returns false if the input is empty. */
static bool write_input(struct chat *chat, struct text *t)
{
	text_literal(t, ",\"input\":[");
	for (const struct chat_message *message = chat->messages; message; message = message->next) {
		if (message->role == CHAT_ASSISTANT)
			write_assistant(chat, t, message);
		else
			write_message(chat, t, message);
	}
	text_char(t, ']');
	return t->full || !slice_ends_with(text_slice(t), SLICE("[]"));
}

/* ---- options ---- */

/* Unlike chat completions, this API takes a schema as strict unless it is told otherwise. */
static void write_strict(struct text *t, struct slice strict)
{
	chat_write_json(t, SLICE("strict"), strict.data ? strict : SLICE("false"));
}

static void write_tool(struct chat *chat, struct text *t, const struct chat_tool *tool)
{
	if (tool->cache_control.data)
		chat_drop(chat, SLICE("cache_control"));
	text_literal(json_put(t, NULL), "{\"type\":\"function\"");
	chat_write_text(t, SLICE("name"), tool->name);
	chat_write_description(t, tool->description, tool->escaped);
	text_literal(t, ",\"parameters\":");
	chat_write_object_schema(tool, t);
	write_strict(t, tool->strict);
	text_char(t, '}');
}

static void write_search_tool(const struct chat_search_tool *search, struct text *t)
{
	struct chat_members filters = {.t = t, .name = "filters"};

	text_literal(json_put(t, NULL), "{\"type\":\"web_search\"");
	if (search->allowed_domains.data)
		text_add(chat_put_member(&filters, "allowed_domains"), search->allowed_domains);
	if (search->blocked_domains.data)
		text_add(chat_put_member(&filters, "blocked_domains"), search->blocked_domains);
	chat_close_members(&filters);
	chat_write_json(t, SLICE("user_location"), search->user_location);
	text_char(t, '}');
}

/* OpenAI refuses a search at the effort "minimal". Its limit also counts the pages that a model opens. */
static void write_search_options(struct chat *chat, const struct chat_target *target, struct text *t)
{
	text_literal(t, ",\"include\":[\"web_search_call.action.sources\"");
	text_string(t, target->reasoning ? ",\"reasoning.encrypted_content\"]" : "]");
	chat_write_json(t, SLICE("max_tool_calls"), chat->search->max_uses);
	if (chat->search->forced)
		text_string(json_put(t, "tool_choice"), chat->tools ? "{\"type\":\"web_search\"}" : "\"required\"");
	if (slice_equal(chat->effort, SLICE("minimal"))) {
		chat->effort = SLICE("low");
		chat_drop(chat, SLICE("reasoning_effort"));
	}
}

static void write_tools(struct chat *chat, struct text *t)
{
	static const char *const choices[CHAT_CHOICE_TOOL + 1] = {
		[CHAT_CHOICE_AUTO] = "auto", [CHAT_CHOICE_NONE] = "none", [CHAT_CHOICE_REQUIRED] = "required"};

	if (!chat->tools && !chat->search)
		return;
	text_literal(t, ",\"tools\":[");
	for (const struct chat_tool *tool = chat->tools; tool; tool = tool->next)
		write_tool(chat, t, tool);
	if (chat->search)
		write_search_tool(chat->search, t);
	text_char(t, ']');
	chat_write_text(t, SLICE("tool_choice"), slice_of_string(choices[chat->choice]));
	if (chat->choice == CHAT_CHOICE_TOOL) {
		text_literal(t, ",\"tool_choice\":{\"type\":\"function\"");
		chat_write_text(t, SLICE("name"), chat->choice_name);
		text_char(t, '}');
	}
	if (chat->parallel_tools >= 0)
		json_put_bool(t, "parallel_tool_calls", chat->parallel_tools);
}

static void write_format(const struct chat *chat, struct text *t)
{
	static const char *const types[] = {[CHAT_FORMAT_TEXT] = "text",
		[CHAT_FORMAT_JSON_OBJECT] = "json_object",
		[CHAT_FORMAT_JSON_SCHEMA] = "json_schema"};

	if (chat->format == CHAT_FORMAT_TEXT && !chat->verbosity.data)
		return;
	text_append(t, ",\"text\":{\"format\":{\"type\":", QUOTED(slice_of_string(types[chat->format])));
	if (chat->format == CHAT_FORMAT_JSON_SCHEMA) {
		chat_write_text(t, SLICE("name"), chat->schema_name.size ? chat->schema_name : SLICE("answer"));
		chat_write_text(t, SLICE("description"), chat->schema_description);
		chat_write_json(t, SLICE("schema"), chat->schema);
		write_strict(t, chat->schema_strict);
	}
	text_char(t, '}');
	chat_write_text(t, SLICE("verbosity"), chat->verbosity);
	text_char(t, '}');
}

/* No summary is asked for: OpenAI refuses that to organisations that it has not verified. */
static void write_effort(struct chat *chat, const struct chat_target *target, struct text *t)
{
	if (target->reasoning && !chat->search)
		text_literal(t, ",\"include\":[\"reasoning.encrypted_content\"]");
	if (chat->effort.data)
		text_append(t, ",\"reasoning\":{\"effort\":", QUOTED(chat->effort), "}");
}

static void write_sampling(struct chat *chat, struct text *t)
{
	chat_write_json(t, SLICE("temperature"), chat->temperature);
	chat_write_json(t, SLICE("top_p"), chat->top_p);
	chat_write_knobs(chat, NULL, t);
	if (chat->stop_count)
		chat_drop(chat, SLICE("stop"));
}

int responses_write_request(
	struct chat *chat, const struct chat_target *target, struct text *body, struct api_problem *problem)
{
	text_append(body, "{\"model\":", QUOTED(target->model));
	if (!write_input(chat, body))
		return chat_refuse(problem, SLICE("invalid_value"),
			SLICE("This model needs at least one message that is not empty."), SLICE("messages"));
	write_tools(chat, body);
	if (chat->search)
		write_search_options(chat, target, body);
	write_format(chat, body);
	write_effort(chat, target, body);
	write_sampling(chat, body);
	if (chat->max_tokens) {
		text_literal(body, ",\"max_output_tokens\":");
		text_i64(body, chat->max_tokens > RESPONSES_OUTPUT_TOKENS_MIN ? chat->max_tokens
									      : RESPONSES_OUTPUT_TOKENS_MIN);
	}
	chat_write_text(body, SLICE("user"), chat->user);
	text_add(body, chat->own_members);
	if (chat->stream)
		text_literal(body, ",\"stream\":true");
	text_literal(body, ",\"store\":false}");
	return 0;
}
