/* Whole answers in Anthropic's dialect (Messages), read into the form of a chat and written from it. */
#include "proto/llm/anthropic/anthropic.h"

#include "core/arena_text.h"
#include "proto/llm/anthropic/search.h"
#include "proto/llm/chat/signature.h"

static int read_block(const struct json_parser *p, struct chat *chat, struct chat_answer *answer, json_ref block)
{
	struct slice type = chat_member_text(p, block, SLICE("type"));
	struct chat_part part = {.kind = CHAT_TEXT,
		.text = chat_member_text(p, block, SLICE("text")),
		.signature = chat_member_text(p, block, SLICE("signature"))};

	if (slice_equal(type, SLICE("text"))) {
		if (!part.text.size)
			return 0;
	} else if (slice_equal(type, SLICE("thinking"))) {
		part.kind = CHAT_THINKING;
		part.text = chat_member_text(p, block, SLICE("thinking"));
	} else if (slice_equal(type, SLICE("redacted_thinking"))) {
		part.kind = CHAT_REDACTED_THINKING;
		part.text = chat_member_text(p, block, SLICE("data"));
	} else if (slice_equal(type, SLICE("tool_use"))) {
		part.kind = CHAT_TOOL_CALL;
		part.id = chat_member_text(p, block, SLICE("id"));
		part.name = chat_member_text(p, block, SLICE("name"));
		part.arguments = chat_member_json(p, block, SLICE("input"));
	} else {
		return 0; /* what the gateway asks for has no other block */
	}
	if (!part.text.data)
		part.text = SLICE("");
	return chat_add_output(chat, answer, &part);
}

static int read_blocks(const struct json_parser *p, struct chat *chat, struct chat_answer *answer, json_ref content)
{
	struct text joined = {};
	bool searched = false;
	int err = 0;

	for (json_ref b = json_first(p, content); b != JSON_NONE && !err; b = json_next(p, b)) {
		if (chat_is_type(p, b, "web_search_tool_result") && chat->search_form != CHAT_SEARCH_BY_BLOCKS) {
			searched = true;
			err = anthropic_add_search(p, chat, answer, b);
		} else if (searched && chat_is_type(p, b, "text")) {
			err = anthropic_add_cited_text(p, chat, answer, &joined, b);
		} else {
			err = read_block(p, chat, answer, b);
		}
	}
	if (chat->search_form != CHAT_SEARCH_BY_BLOCKS && anthropic_has_paused(p, 0))
		answer->finish = CHAT_FINISH_LENGTH;
	return err;
}

int anthropic_read_answer(const struct json_parser *p, struct chat *chat, struct chat_answer *answer)
{
	json_ref content = json_member(p, 0, SLICE("content"));
	struct api_answer figures;
	int err = anthropic_read_figures(p, &figures);

	*answer = (struct chat_answer){0};
	if (err)
		return err;
	answer->id = chat_member_text(p, 0, SLICE("id"));
	answer->usage = figures.usage;
	answer->finish = anthropic_finish(chat_member_text(p, 0, SLICE("stop_reason")));
	return read_blocks(p, chat, answer, content);
}

void anthropic_write_usage(const struct usage *usage, struct text *t)
{
	uint64_t cached = usage->cached_tokens + usage->cache_write_tokens;

	text_literal(t, "\"usage\":{\"input_tokens\":");
	text_u64(t, usage->prompt_tokens > cached ? usage->prompt_tokens - cached : 0);
	text_append(t, ",\"cache_creation_input_tokens\":", usage->cache_write_tokens);
	text_append(t, ",\"cache_read_input_tokens\":", usage->cached_tokens);
	text_append(t, ",\"output_tokens\":", usage->completion_tokens);
	if (usage->web_searches) {
		text_literal(t, ",\"server_tool_use\":{\"web_fetch_requests\":0,\"web_search_requests\":");
		text_append(t, usage->web_searches, "}");
	}
	text_char(t, '}');
}

static void write_thought(struct text *t, struct slice text, struct slice mark, struct slice signature)
{
	text_append(t, "{\"type\":\"thinking\",\"thinking\":", QUOTED(text), ",\"signature\":");
	signature_write(t, mark, signature);
}

static void write_citations(struct text *t, const struct chat_citation *first)
{
	for (const struct chat_citation *citation = first; citation; citation = citation->next) {
		text_string(t, citation == first ? ",\"citations\":[" : ",");
		anthropic_write_citation(t, citation);
	}
	text_string(t, first ? "]" : "");
}

void anthropic_write_search_call(struct text *t, struct slice id, struct slice input)
{
	text_literal(t, "\"server_tool_use\",\"name\":\"web_search\",\"caller\":{\"type\":\"direct\"},\"id\":");
	signature_write(t, SIGNATURE_SEARCH_MARK, id);
	chat_write_json(t, SLICE("input"), input);
}

/*
 * OpenAI's searches give a pair of blocks each, in which a source's title is its URL. Google's give one pair for all
 * queries, which in a stream follows the text.
 */
void anthropic_write_search_result(struct text *t, struct slice id, struct slice content)
{
	text_literal(t, "\"web_search_tool_result\",\"caller\":{\"type\":\"direct\"},\"tool_use_id\":");
	signature_write(t, SIGNATURE_SEARCH_MARK, id);
	chat_write_json(t, SLICE("content"), content);
}

/*
 * -EPROTO for what this dialect cannot say: an image, or a call whose arguments are no object. One that was `cut` has
 * none.
 */
static int write_block(struct text *t, const struct chat_part *part, bool cut)
{
	bool whole;

	switch (part->kind) {
	case CHAT_TOOL_CALL:
		whole = chat_is_object(part->arguments);
		if (!whole && !cut)
			return -EPROTO;
		text_append(t, "{\"type\":\"tool_use\",\"id\":", QUOTED(part->id), ",\"name\":", QUOTED(part->name));
		chat_write_json(t, SLICE("input"), whole ? part->arguments : SLICE("{}"));
		break;
	case CHAT_THINKING:
		if (signature_is_carried_by(part))
			write_thought(t, part->text, SIGNATURE_GEMINI_MARK, part->next->signature);
		else
			write_thought(t, part->text, SLICE(""), part->signature);
		break;
	case CHAT_TOOL_RESULT:
		text_literal(t, "{\"type\":");
		anthropic_write_search_call(t, part->id, part->arguments);
		text_literal(t, "},{\"type\":");
		anthropic_write_search_result(t, part->id, part->text);
		break;
	case CHAT_IMAGE:
		return -EPROTO;
	case CHAT_REDACTED_THINKING:
		text_append(t, "{\"type\":\"redacted_thinking\",\"data\":", QUOTED(part->text));
		break;
	default:
		text_append(t, "{\"type\":\"text\",\"text\":", QUOTED(part->text));
		write_citations(t, part->citations);
		break;
	}
	text_char(t, '}');
	return 0;
}

int anthropic_write_answer(const struct chat_answer *answer, const struct chat_frame *frame, struct text *body)
{
	const struct chat_part *before = NULL;
	bool refuses = chat_find_part(&answer->parts, CHAT_REFUSAL);
	int err = 0;

	text_append(body, "{\"id\":", QUOTED(answer->id));
	text_append(body, ",\"type\":\"message\",\"role\":\"assistant\",\"model\":", frame->model_json);
	text_literal(body, ",\"content\":[");
	for (const struct chat_part *part = answer->parts.first; part && !err; before = part, part = part->next) {
		if (before)
			text_char(body, ',');
		if (signature_is_on_output(part) && !signature_is_carried_by(before)) {
			write_thought(body, SLICE(""), SIGNATURE_GEMINI_MARK, part->signature);
			text_literal(body, "},");
		}
		err = write_block(
			body, part, answer->finish == CHAT_FINISH_LENGTH || answer->finish == CHAT_FINISH_FILTER);
	}
	text_literal(body, "],\"stop_reason\":");
	text_json(body, refuses ? SLICE("refusal") : anthropic_stop_reason(answer->finish));
	text_literal(body, ",\"stop_sequence\":null,");
	anthropic_write_usage(&frame->usage, body);
	chat_write_frame_members(frame, body);
	text_char(body, '}');
	return err;
}

struct slice anthropic_add_other_members(const struct json_parser *p, struct slice members, struct arena *arena)
{
	static const char *const written[] = {"id", "type", "role", "model", "content", "stop_reason", "stop_sequence",
		"usage", "x-llm-gateway", NULL};
	struct text all = arena_text(arena, members.size);

	text_add(&all, members);
	return !all.full && chat_add_other_members(p, 0, written, arena, &all) ? text_slice(&all) : SLICE_NONE;
}
