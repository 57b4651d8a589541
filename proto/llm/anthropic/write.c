/* Writes a chat as a request in Anthropic's dialect (Messages). */
#include "core/json_write.h"
#include "proto/llm/anthropic/anthropic.h"
#include "proto/llm/chat/turns.h"

static void close_block(struct text *t, const struct chat_part *part)
{
	chat_write_json(t, SLICE("cache_control"), part->cache_control);
	text_char(t, '}');
}

static void write_source(struct text *t, const struct chat_part *part)
{
	if (part->url.data) {
		text_append(t, "{\"type\":\"url\",\"url\":", QUOTED(chat_source_to_write(part)));
	} else {
		text_append(t, "{\"type\":\"base64\",\"media_type\":", QUOTED(part->media_type));
		text_append(t, ",\"data\":", QUOTED(chat_source_to_write(part)));
	}
	text_char(t, '}');
}

/* An empty text is no block: the provider refuses it. */
static bool is_block(const struct chat_part *part)
{
	return (part->kind != CHAT_TEXT && part->kind != CHAT_REFUSAL) || part->text.size > 0;
}

static void write_result(struct text *t, const struct chat_part *part);

static void write_block(struct text *t, const struct chat_part *part)
{
	switch (part->kind) {
	case CHAT_TEXT:
	case CHAT_REFUSAL:
		text_literal(t, "{\"type\":\"text\",\"text\":");
		chat_write_string(t, part->text, part->escaped);
		break;
	case CHAT_IMAGE:
		text_literal(t, "{\"type\":\"image\",\"source\":");
		write_source(t, part);
		break;
	case CHAT_FILE:
		text_literal(t, "{\"type\":\"document\",\"source\":");
		write_source(t, part);
		chat_write_text(t, SLICE("title"), part->name);
		break;
	case CHAT_TOOL_CALL:
		text_append(t, "{\"type\":\"tool_use\",\"id\":", QUOTED(part->id), ",\"name\":", QUOTED(part->name));
		chat_write_json(t, SLICE("input"), part->arguments);
		break;
	case CHAT_TOOL_RESULT:
		write_result(t, part);
		break;
	case CHAT_THINKING:
		text_append(t, "{\"type\":\"thinking\",\"thinking\":", QUOTED(part->text));
		chat_write_text(t, SLICE("signature"), part->signature);
		break;
	case CHAT_REDACTED_THINKING:
		text_append(t, "{\"type\":\"redacted_thinking\",\"data\":", QUOTED(part->text));
		break;
	}
	close_block(t, part);
}

static void write_result(struct text *t, const struct chat_part *part)
{
	bool first = true;

	text_append(t, "{\"type\":\"tool_result\",\"tool_use_id\":", QUOTED(part->id));
	for (const struct chat_part *inner = part->content.first; inner; inner = inner->next) {
		if (!is_block(inner))
			continue;
		text_string(t, first ? ",\"content\":[" : ",");
		first = false;
		write_block(t, inner);
	}
	if (!first)
		text_char(t, ']');
	if (part->is_error)
		text_literal(t, ",\"is_error\":true");
}

static bool is_told(struct chat *chat, const struct chat_part *part)
{
	(void)chat;
	return is_block(part);
}

static void write_system(struct chat *chat, struct text *t)
{
	struct chat_turn_part at = {0};
	struct chat_turns turns;
	bool first = true;

	chat_turns_open(&turns, chat, true, is_told);
	if (!chat_next_turn(&turns))
		return;
	for (const struct chat_part *part; (part = chat_next_part(&turns, &at));) {
		if (part->kind != CHAT_TEXT)
			continue;
		text_string(t, first ? ",\"system\":[" : ",");
		first = false;
		write_block(t, part);
	}
	text_string(t, first ? "" : "]");
}

static int write_part(void *context, const struct chat_part *part)
{
	write_block(context, part);
	return 0;
}

static void write_choice(const struct chat *chat, struct text *t)
{
	static const char *const types[] = {
		[CHAT_CHOICE_UNSAID] = "auto",
		[CHAT_CHOICE_AUTO] = "auto",
		[CHAT_CHOICE_NONE] = "none",
		[CHAT_CHOICE_REQUIRED] = "any",
		[CHAT_CHOICE_TOOL] = "tool",
	};
	bool serial = chat->parallel_tools == 0 && chat->choice != CHAT_CHOICE_NONE;

	if (chat->choice == CHAT_CHOICE_UNSAID && !serial)
		return;
	text_append(t, ",\"tool_choice\":{\"type\":\"", types[chat->choice], "\"");
	if (chat->choice == CHAT_CHOICE_TOOL)
		chat_write_text(t, SLICE("name"), chat->choice_name);
	text_string(t, serial ? ",\"disable_parallel_tool_use\":true}" : "}");
}

/* Every Claude that searches has this version. A model that thinks cannot be forced to search. */
static void write_search_tool(struct chat *chat, const struct chat_target *target, struct text *t)
{
	const struct chat_search_tool *search = chat->search;

	text_literal(t, "{\"type\":\"web_search_20250305\",\"name\":\"web_search\"");
	chat_write_json(t, SLICE("allowed_domains"), search->allowed_domains);
	chat_write_json(t, SLICE("blocked_domains"), search->blocked_domains);
	chat_write_json(t, SLICE("user_location"), search->user_location);
	chat_write_json(t, SLICE("max_uses"), search->max_uses);
	text_char(t, '}');
	if (!search->forced)
		return;
	if (target->traits.refuses_forced_tools || target->traits.always_thinks ||
		chat->thinking.mode > CHAT_THINKS_NOT) {
		chat_drop(chat, SLICE("tool_choice"));
		return;
	}
	chat->choice = CHAT_CHOICE_TOOL;
	chat->choice_name = SLICE("web_search");
}

static void write_tools(struct chat *chat, const struct chat_target *target, struct text *t)
{
	if (!chat->tools && !chat->search)
		return;
	text_literal(t, ",\"tools\":[");
	if (chat->search) /* first, so that a cache mark on the last function covers it */
		write_search_tool(chat, target, t);
	for (const struct chat_tool *tool = chat->tools; tool; tool = tool->next) {
		if (tool != chat->tools || chat->search)
			text_char(t, ',');
		text_append(t, "{\"name\":", QUOTED(tool->name));
		chat_write_description(t, tool->description, tool->escaped);
		text_literal(t, ",\"input_schema\":");
		chat_write_object_schema(tool, t);
		chat_write_json(t, SLICE("strict"), tool->strict);
		chat_write_json(t, SLICE("cache_control"), tool->cache_control);
		text_char(t, '}');
	}
	text_char(t, ']');
	write_choice(chat, t);
}

/* From 0 to 1 here; of two samplings at once some models take neither. */
static void write_sampling(struct chat *chat, struct text *t)
{
	if (chat->temperature.data && chat->temperature_number > 1) {
		chat_drop(chat, SLICE("temperature"));
		chat->temperature = SLICE("1");
	}
	chat_write_json(t, SLICE("temperature"), chat->temperature);
	if (!chat->temperature.data)
		chat_write_json(t, SLICE("top_p"), chat->top_p);
	else if (chat->top_p.data)
		chat_drop(chat, SLICE("top_p"));
	chat_write_knobs(chat, NULL, t);
}

static void write_output(const struct chat *chat, struct text *t)
{
	struct chat_members m = {.t = t, .name = "output_config"};

	chat_write_json(t, SLICE("thinking"), chat->thinking.json);
	if (chat->effort.data)
		text_json(chat_put_member(&m, "effort"), chat->effort);
	if (chat->format == CHAT_FORMAT_JSON_SCHEMA) {
		text_literal(chat_put_member(&m, "format"), "{\"type\":\"json_schema\"");
		chat_write_json(t, SLICE("schema"), chat->schema);
		text_char(t, '}');
	}
	chat_close_members(&m);
}

static bool all_files_are_pdf(const struct chat_parts *parts)
{
	for (const struct chat_part *part = parts->first; part; part = part->next) {
		if (part->kind == CHAT_FILE && !part->url.data &&
			!slice_equal_nocase(part->media_type, SLICE("application/pdf")))
			return false;
		if (!all_files_are_pdf(&part->content)) /* a result's parts have none of their own */
			return false;
	}
	return true;
}

int anthropic_write_request(
	struct chat *chat, const struct chat_target *target, struct text *body, struct api_problem *problem)
{
	for (const struct chat_message *message = chat->messages; message; message = message->next)
		if (!all_files_are_pdf(&message->parts))
			return chat_refuse(problem, SLICE("unsupported_feature"),
				SLICE("This model reads only files of type application/pdf."), SLICE("messages"));
	text_string(body, target->body_version.data ? "{\"anthropic_version\":" : "{\"model\":");
	text_json(body, target->body_version.data ? target->body_version : target->model);
	text_literal(body, ",\"max_tokens\":");
	text_i64(body, chat->max_tokens ? chat->max_tokens : target->max_tokens_default);
	write_system(chat, body);
	text_literal(body, ",\"messages\":");
	if (chat_write_turns(chat, is_told, body, write_part, body) == 0)
		return chat_refuse(problem, SLICE("invalid_value"),
			SLICE("This model needs at least one user message that is not empty."), SLICE("messages"));
	write_tools(chat, target, body);
	chat_drop_blank_stops(chat);
	if (chat->stop_count)
		chat_write_stops(chat, json_put(body, "stop_sequences"));
	write_sampling(chat, body);
	write_output(chat, body);
	if (chat->user.size)
		text_append(body, ",\"metadata\":{\"user_id\":", QUOTED(chat->user), "}");
	chat_drop_verbosity(chat);
	text_append(body, chat->own_members, chat->stream ? ",\"stream\":true}" : "}");
	return 0;
}
