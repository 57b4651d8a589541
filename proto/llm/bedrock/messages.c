/*
 * The conversation of a request in Bedrock's dialect: turns alternate, so that neighbours of one role become one; no
 * text is blank, since the provider refuses those; bytes go with the request, never by address.
 */
#include "proto/llm/bedrock/bedrock.h"
#include "proto/llm/chat/turns.h"

struct writing {
	struct text *t;
	struct api_problem *problem;
	unsigned file_count;
};

void bedrock_write_cache_point(struct slice cache_control, struct text *t)
{
	if (!cache_control.data)
		return;
	text_literal(t, ",{\"cachePoint\":{\"type\":\"default\"");
	if (slice_contains(cache_control, SLICE("\"1h\"")))
		text_literal(t, ",\"ttl\":\"1h\"");
	text_literal(t, "}}");
}

/* ---- bytes -------------------------------------------------------------------------------------------------- */

/* NULL: a type that the provider does not read. */
static const char *format_of(const struct chat_part *part)
{
	static const struct {
		enum chat_part_kind kind;
		struct slice type;
		const char *format;
	} table[] = {
		{CHAT_IMAGE, {"image/png", 9}, "png"},
		{CHAT_IMAGE, {"image/jpeg", 10}, "jpeg"},
		{CHAT_IMAGE, {"image/gif", 9}, "gif"},
		{CHAT_IMAGE, {"image/webp", 10}, "webp"},
		{CHAT_FILE, {"application/pdf", 15}, "pdf"},
		{CHAT_FILE, {"text/plain", 10}, "txt"},
		{CHAT_FILE, {"text/markdown", 13}, "md"},
		{CHAT_FILE, {"text/html", 9}, "html"},
		{CHAT_FILE, {"text/csv", 8}, "csv"},
		{CHAT_FILE, {"application/msword", 18}, "doc"},
		{CHAT_FILE, {"application/vnd.openxmlformats-officedocument.wordprocessingml.document", 71}, "docx"},
		{CHAT_FILE, {"application/vnd.ms-excel", 24}, "xls"},
		{CHAT_FILE, {"application/vnd.openxmlformats-officedocument.spreadsheetml.sheet", 65}, "xlsx"},
	};

	for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++)
		if (part->kind == table[i].kind && slice_equal_nocase(part->media_type, table[i].type))
			return table[i].format;
	return NULL;
}

static int refuse(struct writing *w, struct slice message)
{
	return chat_refuse(w->problem, SLICE("unsupported_feature"), message, SLICE("messages"));
}

/* A file's own name may hold what the provider refuses, and could tell the model what to do: it is called by number. */
static void write_document_options(struct writing *w, const struct chat_part *part)
{
	text_literal(w->t, ",\"name\":\"Document ");
	text_u64(w->t, ++w->file_count);
	text_string(w->t, part->citable ? "\",\"citations\":{\"enabled\":true}" : "\"");
}

static int write_media(struct writing *w, const struct chat_part *part)
{
	const char *format = format_of(part);

	if (!part->data.data)
		return refuse(w, SLICE("This model accepts images and files only as inline data, not by URL."));
	if (!format)
		return refuse(
			w, SLICE("This model reads only images of type png, jpeg, gif and webp, and files of type pdf, "
				 "txt, md, html, csv, doc, docx, xls and xlsx."));
	text_string(w->t, part->kind == CHAT_IMAGE ? "{\"image\":{\"format\":\"" : "{\"document\":{\"format\":\"");
	text_append(w->t, format, "\"");
	if (part->kind == CHAT_FILE)
		write_document_options(w, part);
	text_append(w->t, ",\"source\":{\"bytes\":", QUOTED(chat_source_to_write(part)), "}}}");
	return 0;
}

/* ---- blocks ------------------------------------------------------------------------------------------------- */

static void write_text(struct writing *w, const struct chat_part *part)
{
	text_literal(w->t, "{\"text\":");
	chat_write_string(w->t, part->text, part->escaped);
	text_char(w->t, '}');
}

/* Only a document can be cited. */
static void write_said(struct writing *w, const struct chat_part *part)
{
	if (!part->citable) {
		write_text(w, part);
		return;
	}
	text_literal(w->t, "{\"document\":{\"format\":\"txt\"");
	write_document_options(w, part);
	text_literal(w->t, ",\"source\":");
	write_text(w, part);
	text_literal(w->t, "}}");
}

static void write_call(struct writing *w, const struct chat_part *part)
{
	text_append(w->t, "{\"toolUse\":{\"toolUseId\":", QUOTED(part->id), ",\"name\":", QUOTED(part->name));
	chat_write_json(w->t, SLICE("input"), part->arguments.size ? part->arguments : SLICE("{}"));
	text_literal(w->t, "}}");
}

/* A result says something: one that is empty says that. */
static int write_result(struct writing *w, const struct chat_part *result)
{
	bool first = true;
	int err = 0;

	text_append(w->t, "{\"toolResult\":{\"toolUseId\":", QUOTED(result->id), ",\"content\":[");
	for (const struct chat_part *part = result->content.first; part && !err; part = part->next) {
		bool is_text = part->kind == CHAT_TEXT;

		if (is_text && chat_says_nothing(part->text, part->escaped))
			continue;
		text_string(w->t, first ? "" : ",");
		first = false;
		if (is_text)
			write_said(w, part);
		else
			err = write_media(w, part);
	}
	if (first)
		text_literal(w->t, "{\"text\":\"(empty)\"}");
	text_string(w->t, result->is_error ? "],\"status\":\"error\"}}" : "]}}");
	return err;
}

static void write_thinking(struct writing *w, const struct chat_part *part)
{
	if (part->kind == CHAT_REDACTED_THINKING) {
		text_append(w->t, "{\"reasoningContent\":{\"redactedContent\":", QUOTED(part->text), "}}");
		return;
	}
	text_append(w->t, "{\"reasoningContent\":{\"reasoningText\":{\"text\":", QUOTED(part->text));
	chat_write_text(w->t, SLICE("signature"), part->signature);
	text_literal(w->t, "}}}");
}

static bool is_told(struct chat *chat, const struct chat_part *part)
{
	(void)chat;
	return (part->kind != CHAT_TEXT && part->kind != CHAT_REFUSAL) || !chat_says_nothing(part->text, part->escaped);
}

static int write_block(void *context, const struct chat_part *part)
{
	struct writing *w = context;
	int err = 0;

	switch (part->kind) {
	case CHAT_TEXT:
	case CHAT_REFUSAL:
		write_said(w, part);
		break;
	case CHAT_IMAGE:
	case CHAT_FILE:
		err = write_media(w, part);
		break;
	case CHAT_TOOL_CALL:
		write_call(w, part);
		break;
	case CHAT_TOOL_RESULT:
		err = write_result(w, part);
		break;
	case CHAT_THINKING:
	case CHAT_REDACTED_THINKING:
		write_thinking(w, part);
		break;
	}
	bedrock_write_cache_point(part->cache_control, w->t);
	return err;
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
		text_string(t, first ? ",\"system\":[{\"text\":" : ",{\"text\":");
		first = false;
		chat_write_string(t, part->text, part->escaped);
		text_char(t, '}');
		bedrock_write_cache_point(part->cache_control, t);
	}
	text_string(t, first ? "" : "]");
}

int bedrock_write_messages(struct chat *chat, struct text *t, struct api_problem *problem)
{
	struct writing w = {.t = t, .problem = problem};
	int count;

	text_literal(t, "\"messages\":");
	count = chat_write_turns(chat, is_told, t, write_block, &w);
	if (count < 0)
		return count;
	if (!count)
		return chat_refuse(problem, SLICE("invalid_value"),
			SLICE("This model needs at least one user message that is not empty."), SLICE("messages"));
	write_system(chat, t);
	return 0;
}
