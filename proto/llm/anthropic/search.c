#include "proto/llm/anthropic/search.h"

#include "core/arena_text.h"

/* A call in a stream. Claude may make several before their results come. */
struct claude_search {
	struct claude_search *next;
	struct slice id;
	struct text input;
	bool open;
};

static struct chat_search_report report_of(const struct json_parser *p, json_ref result)
{
	const json_ref content = json_member(p, result, SLICE("content"));
	const bool found = json_is(p, content, JSON_ARRAY);

	return (struct chat_search_report){.id = chat_member_text(p, result, SLICE("tool_use_id")),
		.queries = JSON_NONE,
		.sources = found ? content : JSON_NONE,
		.failed = !found};
}

/* ---- whole answers ---- */

int anthropic_add_search(const struct json_parser *p, struct chat *chat, struct chat_answer *answer, json_ref result)
{
	struct chat_search_report report = report_of(p, result);

	for (json_ref b = json_first(p, json_member(p, 0, SLICE("content"))); b != result; b = json_next(p, b))
		if (slice_equal(chat_member_text(p, b, SLICE("id")), report.id))
			report.queries = json_member(p, json_member(p, b, SLICE("input")), SLICE("query"));
	return chat_add_search(p, chat, answer, report);
}

int anthropic_add_cited_text(
	const struct json_parser *p, struct chat *chat, struct chat_answer *answer, struct text *joined, json_ref block)
{
	const struct slice text = chat_member_text(p, block, SLICE("text"));

	if (!text.size)
		return 0;

	int err = chat_join_text(chat, answer, joined, text);

	for (json_ref v = chat_first(p, json_member(p, block, SLICE("citations"))); v != JSON_NONE && !err;
		v = json_next(p, v)) {
		const struct slice whole = answer->parts.last->text;
		struct chat_citation page = chat_search_source(p, v);

		chat_cite_range(&page, whole, whole.size - text.size, whole.size);
		err = page.address.size ? chat_add_citation(chat, answer, &page) : 0;
	}
	return err;
}

/* ---- streams ---- */

static int add_input(struct chat_reader *reader, struct slice piece)
{
	struct claude_search *search = reader->search->searches;

	if (!search || !search->open || !piece.size)
		return 0;
	if (!arena_text_reserve(reader->arena, &search->input, piece.size))
		return -ENOMEM;
	for (size_t i = 0; i < piece.size; i++) /* an event is one line, and valid strings hold no line break */
		text_char(&search->input, piece.data[i] == '\n' || piece.data[i] == '\r' ? ' ' : piece.data[i]);
	return 0;
}

static int begin_search(const struct chat_telling *t, json_ref block)
{
	struct chat_search_reading *reading = t->reader->search;
	struct claude_search *search = arena_alloc(t->reader->arena, sizeof(*search));
	const struct slice id = arena_copy(t->reader->arena, chat_member_text(t->p, block, SLICE("id")));
	const json_ref input = json_member(t->p, block, SLICE("input"));

	if (!search || !id.data)
		return -ENOMEM;
	*search = (struct claude_search){.next = reading->searches, .id = id, .open = true};
	reading->searches = search;
	return chat_first(t->p, input) == JSON_NONE ? 0 : add_input(t->reader, json_raw(t->p, input));
}

static int tell_result(const struct chat_telling *t, json_ref block)
{
	struct chat_search_report report = report_of(t->p, block);

	for (const struct claude_search *search = t->reader->search->searches; search; search = search->next) {
		const struct slice input = text_slice(&search->input);

		if (slice_equal(search->id, report.id) && slice_contains(input, SLICE("\"query\"")) &&
			slice_ends_with(input, SLICE("}")) && chat_is_object(input))
			report.input = input;
	}
	return chat_tell_search(t, report);
}

static int hold_citation(const struct chat_telling *t, json_ref citation)
{
	const struct chat_citation page = chat_search_source(t->p, citation);
	struct chat_citation **link = &t->reader->search->held;
	struct arena *arena = t->reader->arena;

	if (!page.address.size)
		return 0;
	while (*link)
		link = &(*link)->next;

	const struct chat_citation copy = {.source = CHAT_SOURCE_WEB,
		.address = arena_copy(arena, page.address),
		.title = page.title.size ? arena_copy(arena, page.title) : SLICE_NONE};

	if (!copy.address.data || !(*link = arena_alloc(arena, sizeof(copy))))
		return -ENOMEM;
	**link = copy;
	return 0;
}

static int read_start(const struct chat_telling *t, json_ref block)
{
	struct chat_search_reading *reading = t->reader->search;

	if (chat_is_type(t->p, block, "server_tool_use"))
		return begin_search(t, block);
	if (!chat_is_type(t->p, block, "text") && t->reader->search_form == CHAT_SEARCH_BY_ITEMS)
		reading->said.size = 0; /* another item ends the client's message */
	if (chat_is_type(t->p, block, "web_search_tool_result"))
		return tell_result(t, block);
	reading->block_at = reading->said.size;

	int err = chat_note_said(t->reader, chat_member_text(t->p, block, SLICE("text")));

	for (json_ref v = chat_first(t->p, json_member(t->p, block, SLICE("citations"))); v != JSON_NONE && !err;
		v = json_next(t->p, v))
		err = hold_citation(t, v);
	return err;
}

static int read_delta(const struct chat_telling *t, json_ref delta)
{
	if (chat_is_type(t->p, delta, "citations_delta"))
		return hold_citation(t, json_member(t->p, delta, SLICE("citation")));
	if (chat_is_type(t->p, delta, "input_json_delta"))
		return add_input(t->reader, chat_member_text(t->p, delta, SLICE("partial_json")));
	return chat_note_said(t->reader, chat_member_text(t->p, delta, SLICE("text")));
}

static void read_stop(const struct chat_telling *t)
{
	struct chat_search_reading *reading = t->reader->search;

	for (struct chat_citation *page = reading->held; page; page = page->next) {
		chat_cite_range(page, text_slice(&reading->said), reading->block_at, reading->said.size);
		chat_tell(t, (struct chat_event){.kind = CHAT_EVENT_CITATION, .citation = page, .error = JSON_NONE});
	}
	reading->held = nullptr;
	if (reading->searches)
		reading->searches->open = false;
}

int anthropic_read_search_event(const struct chat_telling *t, struct slice type)
{
	if (!chat_open_search_reading(t->reader))
		return -ENOMEM;
	if (slice_equal(type, SLICE("content_block_delta")))
		return read_delta(t, json_member(t->p, 0, SLICE("delta")));
	if (slice_equal(type, SLICE("content_block_start")))
		return read_start(t, json_member(t->p, 0, SLICE("content_block")));
	if (slice_equal(type, SLICE("content_block_stop")))
		read_stop(t);
	return 0;
}
