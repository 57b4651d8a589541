#include "proto/llm/chat/search.h"

#include "core/arena_text.h"
#include "core/json_write.h"

enum { ESCAPE_BYTES = 6, FRAME_BYTES = 128 };

void chat_need_search(struct chat *chat, struct slice param)
{
	chat_need(chat, CHAT_WEB_SEARCH, param);
	if (chat->tools || chat->search->allowed_domains.data || chat->search->blocked_domains.data)
		chat_need(chat, CHAT_SEARCH_OPTIONS, param);
	chat->search->forced |= chat->choice == CHAT_CHOICE_REQUIRED && !chat->tools;
	if (chat->search->forced)
		chat->choice = CHAT_CHOICE_UNSAID;
}

struct slice chat_search_domains(const struct json_parser *p, json_ref object, struct slice key)
{
	json_ref list = json_member(p, object, key);

	return json_is(p, list, JSON_ARRAY) && !json_count(p, list) ? SLICE_NONE : chat_member_json(p, object, key);
}

struct chat_citation chat_search_source(const struct json_parser *p, json_ref source)
{
	json_ref web = json_member(p, source, SLICE("web"));

	return (struct chat_citation){.source = CHAT_SOURCE_WEB,
		.address = web == JSON_NONE ? chat_member_text(p, source, SLICE("url"))
					    : chat_member_text(p, web, SLICE("uri")),
		.title = chat_member_text(p, web == JSON_NONE ? source : web, SLICE("title"))};
}

/* These three return NULL data when memory is out. */
static struct slice search_input(const struct json_parser *p, struct chat_search_report report, struct arena *arena)
{
	if (report.input.data)
		return report.input;

	const json_ref queries = report.queries;
	struct text t = arena_text(
		arena, FRAME_BYTES + (chat_given(p, queries) ? ESCAPE_BYTES * json_raw(p, queries).size : 0));
	const char *separator = "";

	text_literal(&t, "{\"query\":\"");
	if (json_is(p, queries, JSON_STRING))
		text_json_unquoted(&t, json_string(p, queries));
	for (json_ref v = chat_first(p, queries); v != JSON_NONE; v = json_next(p, v)) {
		if (!json_string(p, v).size)
			continue;
		text_string(&t, separator);
		text_json_unquoted(&t, json_string(p, v));
		separator = "; ";
	}
	text_literal(&t, "\"}");
	return text_or(&t, SLICE_NONE);
}

static struct slice search_results(const struct json_parser *p, struct chat_search_report report, struct arena *arena)
{
	struct text t = arena_text(arena, FRAME_BYTES);

	if (report.failed)
		return SLICE("{\"type\":\"web_search_tool_result_error\",\"error_code\":\"unavailable\"}");
	text_char(&t, '[');
	for (json_ref v = chat_first(p, report.sources); v != JSON_NONE && !t.full; v = json_next(p, v)) {
		struct chat_citation page = chat_search_source(p, v);

		if (!page.address.size)
			continue;
		if (!arena_text_reserve(arena, &t, FRAME_BYTES + 2 * ESCAPE_BYTES * json_raw(p, v).size))
			return SLICE_NONE;
		text_literal(json_put(&t, NULL), "{\"type\":\"web_search_result\"");
		json_put_text(&t, "url", page.address);
		json_put_text(&t, "title", page.title.size ? page.title : page.address);
		text_literal(&t, ",\"encrypted_content\":\"\",\"page_age\":null}");
	}
	text_char(&t, ']');
	return text_or(&t, SLICE_NONE);
}

static struct slice search_item(
	const struct json_parser *p, struct chat_search_report report, struct slice input, struct arena *arena)
{
	struct text t = arena_text(arena, FRAME_BYTES + input.size);

	text_append(&t, "\"status\":\"", report.failed ? "failed" : "completed", "\",\"action\":");
	text_add(&t, slice_of(input.data, input.size - 1)); /* it has a member, and ends with its brace */
	text_literal(&t, ",\"type\":\"search\",\"sources\":[");
	for (json_ref v = chat_first(p, report.sources); v != JSON_NONE && !t.full; v = json_next(p, v)) {
		const struct slice url = chat_search_source(p, v).address;

		if (!arena_text_reserve(arena, &t, FRAME_BYTES + ESCAPE_BYTES * url.size))
			return SLICE_NONE;
		if (!url.size)
			continue;
		json_put(&t, nullptr);
		text_append(&t, "{\"type\":\"url\",\"url\":", QUOTED(url), "}");
	}
	text_literal(&t, "]}");
	return text_or(&t, SLICE_NONE);
}

/* Its `text` has NULL data when memory is out. */
static struct chat_part search_part(
	const struct json_parser *p, struct chat_search_report report, enum chat_search_form form, struct arena *arena)
{
	struct chat_part part = {
		.kind = CHAT_TOOL_RESULT, .id = report.id, .arguments = search_input(p, report, arena)};

	if (part.arguments.data)
		part.text = form == CHAT_SEARCH_BY_BLOCKS ? search_results(p, report, arena)
							  : search_item(p, report, part.arguments, arena);
	return part;
}

int chat_add_search(
	const struct json_parser *p, struct chat *chat, struct chat_answer *answer, struct chat_search_report report)
{
	if (chat->search_form == CHAT_SEARCH_BY_CITATIONS)
		return 0;

	const struct chat_part part = search_part(p, report, chat->search_form, chat->arena);

	return part.text.data ? chat_add_output(chat, answer, &part) : -ENOMEM;
}

int chat_tell_search(const struct chat_telling *t, struct chat_search_report report)
{
	if (t->reader->search_form == CHAT_SEARCH_BY_CITATIONS)
		return 0;

	const struct chat_part part = search_part(t->p, report, t->reader->search_form, t->reader->arena);

	if (!part.text.data)
		return -ENOMEM;
	chat_tell(t, (struct chat_event){.kind = CHAT_EVENT_SEARCH,
			     .id = part.id,
			     .name = part.arguments,
			     .text = part.text,
			     .error = JSON_NONE});
	return 0;
}

int chat_join_text(struct chat *chat, struct chat_answer *answer, struct text *joined, struct slice text)
{
	struct chat_part *last = answer->parts.last;

	if (!last || last->kind != CHAT_TEXT) {
		*joined = (struct text){};
		return chat_add_text(chat, answer, CHAT_TEXT, text);
	}

	const struct slice before = joined->size ? SLICE_NONE : last->text;

	if (!arena_text_reserve(chat->arena, joined, before.size + text.size))
		return -ENOMEM;
	text_append(joined, before, text);
	last->text = text_slice(joined);
	answer->output_bytes += text.size;
	return 0;
}

void chat_cite_range(struct chat_citation *citation, struct slice text, size_t begin, size_t end)
{
	if (begin >= end || end > text.size)
		return;
	citation->start_index = chat_count_characters(slice_of(text.data, begin));
	citation->end_index = citation->start_index + chat_count_characters(slice_of(text.data + begin, end - begin));
}

bool chat_open_search_reading(struct chat_reader *reader)
{
	if (!reader->search)
		reader->search = arena_zalloc(reader->arena, sizeof(*reader->search));
	return reader->search;
}

int chat_note_said(struct chat_reader *reader, struct slice text)
{
	if (!text.size)
		return 0;
	if (!chat_open_search_reading(reader) || !arena_text_reserve(reader->arena, &reader->search->said, text.size))
		return -ENOMEM;
	text_add(&reader->search->said, text);
	return 0;
}
