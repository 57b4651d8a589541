/*
 * The sources of an answer in OpenAI's two APIs: `annotations`, and the list `citations` that Perplexity and xAI put
 * beside the choices. The text refers to that list by marks such as [1].
 */
#include "core/json_write.h"
#include "core/utf8.h"
#include "proto/llm/openai/chat.h"

enum { MARKS_MAX = 128 }; /* a later source has no place in the text */

/* Where the mark of each source stands first, counted in characters. */
struct source_marks {
	uint32_t characters, open_at, number;
	bool open;
	struct {
		uint32_t start, end;
	} spans[MARKS_MAX];
};

struct source_marks *chat_openai_open_marks(struct arena *arena)
{
	return arena_zalloc(arena, sizeof(struct source_marks));
}

static void close_mark(struct source_marks *marks)
{
	if (!marks->number || marks->number > MARKS_MAX || marks->spans[marks->number - 1].end)
		return;
	marks->spans[marks->number - 1].start = marks->open_at;
	marks->spans[marks->number - 1].end = marks->characters + 1;
}

void chat_openai_find_marks(struct source_marks *marks, struct slice piece)
{
	for (size_t i = 0; i < piece.size; i++) {
		char c = piece.data[i];

		if (c == '[') {
			marks->open = true;
			marks->open_at = marks->characters;
			marks->number = 0;
		} else if (marks->open && c >= '0' && c <= '9' && marks->number <= MARKS_MAX) {
			marks->number = marks->number * 10 + (uint32_t)(c - '0');
		} else {
			if (marks->open && c == ']')
				close_mark(marks);
			marks->open = false;
		}
		marks->characters += !utf8_continues(c);
	}
}

int chat_openai_each_source(
	const struct json_parser *p, const struct source_marks *marks, chat_openai_cite *cite, void *context)
{
	json_ref result = chat_first(p, json_member(p, 0, SLICE("search_results")));
	json_ref url = chat_first(p, json_member(p, 0, SLICE("citations")));
	int err = 0;

	for (unsigned i = 0; url != JSON_NONE && !err; url = json_next(p, url), i++) {
		struct chat_citation citation = {.source = CHAT_SOURCE_WEB, .address = json_string(p, url)};

		if (slice_equal(chat_member_text(p, result, SLICE("url")), citation.address)) {
			citation.title = chat_member_text(p, result, SLICE("title"));
			citation.quote = chat_member_text(p, result, SLICE("snippet"));
		}
		if (marks && i < MARKS_MAX) {
			citation.start_index = marks->spans[i].start;
			citation.end_index = marks->spans[i].end;
		}
		if (citation.address.size)
			err = cite(context, &citation);
		result = result == JSON_NONE ? JSON_NONE : json_next(p, result);
	}
	return err;
}

/* Chat completions have the members in an object that is named like the type; Responses have them beside it. */
bool chat_openai_read_annotation(const struct json_parser *p, json_ref annotation, struct chat_citation *citation)
{
	struct slice type = chat_member_text(p, annotation, SLICE("type"));
	json_ref inner = type.size ? json_member(p, annotation, type) : JSON_NONE;
	json_ref members = inner == JSON_NONE ? annotation : inner;

	*citation = (struct chat_citation){.source = CHAT_SOURCE_FILE};
	if (slice_equal(type, SLICE("url_citation"))) {
		citation->source = CHAT_SOURCE_WEB;
		citation->address = chat_member_text(p, members, SLICE("url"));
		citation->title = chat_member_text(p, members, SLICE("title"));
		citation->quote = chat_member_text(p, members, SLICE("content"));
		(void)openai_read_figure(p, members, SLICE("start_index"), &citation->start_index);
		(void)openai_read_figure(p, members, SLICE("end_index"), &citation->end_index);
	} else if (slice_equal(type, SLICE("file"))) { /* one that OpenRouter has read for the model */
		citation->address = chat_member_text(p, members, SLICE("hash"));
		citation->title = chat_member_text(p, members, SLICE("name"));
	} else if (slice_equal(type, SLICE("file_citation"))) {
		citation->address = chat_member_text(p, members, SLICE("file_id"));
		citation->title = chat_member_text(p, members, SLICE("filename"));
		(void)openai_read_figure(p, members, SLICE("index"), &citation->number);
	}
	return citation->address.size;
}

int chat_openai_each_annotation(const struct json_parser *p, json_ref list, chat_openai_cite *cite, void *context)
{
	struct chat_citation citation;
	int err = 0;

	for (json_ref v = chat_first(p, list); v != JSON_NONE && !err; v = json_next(p, v))
		if (chat_openai_read_annotation(p, v, &citation))
			err = cite(context, &citation);
	return err;
}

void chat_openai_write_page(struct text *t, const struct chat_citation *citation)
{
	text_append(t, "\"url\":", QUOTED(citation->address));
	chat_write_text(t, SLICE("title"), citation->title.size ? citation->title : citation->address);
	json_put_u64(t, "start_index", citation->start_index);
	json_put_u64(t, "end_index", citation->end_index);
}

void chat_openai_write_annotation(struct text *t, const struct chat_citation *citation)
{
	text_literal(t, "{\"type\":\"url_citation\",\"url_citation\":{");
	chat_openai_write_page(t, citation);
	text_literal(t, "}}");
}

void chat_openai_write_annotations(struct text *t, const struct chat_parts *parts)
{
	const struct chat_part *counted = parts->first;
	uint64_t before = 0; /* the characters of earlier texts, which are joined with this one */
	bool first = true;

	for (const struct chat_part *part = parts->first; part; part = part->next) {
		for (; part->citations && counted != part; counted = counted->next)
			before += counted->kind == CHAT_TEXT ? chat_count_characters(counted->text) : 0;
		for (const struct chat_citation *c = part->citations; c; c = c->next) {
			struct chat_citation moved = *c;

			if (c->source != CHAT_SOURCE_WEB)
				continue;
			text_string(t, first ? ",\"annotations\":[" : ",");
			first = false;
			moved.start_index += c->end_index ? before : 0;
			moved.end_index += c->end_index ? before : 0;
			chat_openai_write_annotation(t, &moved);
		}
	}
	text_string(t, first ? "" : "]");
}
