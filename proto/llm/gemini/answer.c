/* Whole answers in Gemini's dialect, and the events of its streams, which are answers in pieces. */
#include "proto/llm/gemini/gemini.h"

#include "proto/llm/chat/search.h"
#include "proto/llm/openai/chat.h"

/*
 * Google does not say which query found which page, so all are one search. It lists only the pages that its answer
 * rests on, so each is a citation too. False: there was no search.
 */
static bool find_search(const struct json_parser *p, json_ref candidate, struct chat_search_report *report)
{
	json_ref grounding = json_member(p, candidate, SLICE("groundingMetadata"));

	if (grounding == JSON_NONE)
		return false;
	*report = (struct chat_search_report){.id = chat_member_text(p, 0, SLICE("responseId")),
		.queries = json_member(p, grounding, SLICE("webSearchQueries")),
		.sources = json_member(p, grounding, SLICE("groundingChunks"))};
	return chat_first(p, report->queries) != JSON_NONE || chat_first(p, report->sources) != JSON_NONE;
}

/* Google counts bytes, and in a response of several parts from the beginning of each. So a segment's text goes first. */
static void place_segment(const struct json_parser *p, json_ref segment, struct slice text, struct chat_citation *page)
{
	const struct slice quote = chat_member_text(p, segment, SLICE("text"));
	const char *found = quote.size && text.size ? memmem(text.data, text.size, quote.data, quote.size) : nullptr;
	uint64_t begin = 0, end = 0;

	if (found) {
		begin = (uint64_t)(found - text.data);
		end = begin + quote.size;
	} else if (!quote.size) {
		(void)openai_read_figure(p, segment, SLICE("startIndex"), &begin);
		(void)openai_read_figure(p, segment, SLICE("endIndex"), &end);
	}
	chat_cite_range(page, text, begin, end);
}

static json_ref source_at(const struct json_parser *p, json_ref sources, json_ref index)
{
	json_ref source = chat_first(p, sources);
	int64_t number;

	if (!json_integer(p, index, &number) || number < 0)
		return JSON_NONE;
	for (; number && source != JSON_NONE; number--)
		source = json_next(p, source);
	return source;
}

/* Cites a page for each range of the text that rests on it. Without a text, or without such ranges, it is cited once. */
static int each_citation(
	const struct json_parser *p, json_ref candidate, struct slice text, chat_openai_cite *cite, void *context)
{
	const json_ref grounding = json_member(p, candidate, SLICE("groundingMetadata"));
	const json_ref sources = json_member(p, grounding, SLICE("groundingChunks"));
	json_ref support = text.size ? chat_first(p, json_member(p, grounding, SLICE("groundingSupports"))) : JSON_NONE;
	int err = 0;

	for (json_ref v = support == JSON_NONE ? chat_first(p, sources) : JSON_NONE; v != JSON_NONE && !err;
		v = json_next(p, v)) {
		const struct chat_citation page = chat_search_source(p, v);

		err = page.address.size ? cite(context, &page) : 0;
	}
	for (; support != JSON_NONE && !err; support = json_next(p, support)) {
		for (json_ref v = chat_first(p, json_member(p, support, SLICE("groundingChunkIndices")));
			v != JSON_NONE && !err; v = json_next(p, v)) {
			struct chat_citation page = chat_search_source(p, source_at(p, sources, v));

			place_segment(p, json_member(p, support, SLICE("segment")), text, &page);
			err = page.address.size ? cite(context, &page) : 0;
		}
	}
	return err;
}

/* ---- whole answers ------------------------------------------------------------------------------------------ */

static struct slice arguments_of(const struct json_parser *p, json_ref call)
{
	json_ref args = json_member(p, call, SLICE("args"));

	return args != JSON_NONE && json_type(p, args) == JSON_OBJECT ? json_raw(p, args) : SLICE("{}");
}

static int add_call(
	const struct json_parser *p, struct chat *chat, struct chat_answer *answer, json_ref value, uint32_t number)
{
	json_ref call = json_member(p, value, SLICE("functionCall"));
	char *memory = arena_alloc(chat->arena, CHAT_ID_BYTES);
	struct chat_part part = {.kind = CHAT_TOOL_CALL,
		.name = chat_member_text(p, call, SLICE("name")),
		.arguments = arguments_of(p, call),
		.signature = chat_member_text(p, value, SLICE("thoughtSignature"))};

	if (!memory)
		return -ENOMEM;
	part.id = gemini_call_id(p, call, answer->choice, number, memory);
	return chat_add_output(chat, answer, &part);
}

static enum chat_part_kind text_kind(const struct json_parser *p, json_ref part)
{
	return chat_is_true(p, json_member(p, part, SLICE("thought"))) ? CHAT_THINKING : CHAT_TEXT;
}

/* False: the part is none. An image among the thoughts is a draft, which is neither billed nor wanted back. */
static bool read_image(const struct json_parser *p, json_ref part, struct chat_part *image)
{
	json_ref data = json_member(p, part, SLICE("inlineData"));

	*image = (struct chat_part){.media_type = chat_member_text(p, data, SLICE("mimeType")),
		.data = chat_member_text(p, data, SLICE("data")),
		.signature = chat_member_text(p, part, SLICE("thoughtSignature"))};
	return image->data.size && slice_starts_with(image->media_type, SLICE("image/")) &&
	       text_kind(p, part) != CHAT_THINKING;
}

/* `joined` is as for chat_join_text(). NULL: each text is a part of its own. */
static int add_part(
	const struct json_parser *p, struct chat *chat, struct chat_answer *answer, struct text *joined, json_ref value)
{
	struct slice text = chat_member_text(p, value, SLICE("text"));
	struct chat_part image;

	if (!text.data && read_image(p, value, &image))
		return chat_add_image(chat, answer, &image);
	if (joined && text.size && text_kind(p, value) == CHAT_TEXT)
		return chat_join_text(chat, answer, joined, text);
	return chat_add_text(chat, answer, text_kind(p, value), text);
}

/* An answer whose reason is a failure is none: another deployment may do better. */
static int read_candidate(
	const struct json_parser *p, struct chat *chat, struct chat_answer *answer, json_ref candidate)
{
	struct chat_search_report search;
	const bool searched = find_search(p, candidate, &search);
	const bool has_ranges = searched && chat->search_form != CHAT_SEARCH_BY_BLOCKS;
	struct text joined = {};
	uint32_t call_count = 0;
	int err = searched ? chat_add_search(p, chat, answer, search) : 0;

	for (json_ref v = gemini_parts(p, candidate); v != JSON_NONE && !err; v = json_next(p, v)) {
		if (chat_given(p, json_member(p, v, SLICE("functionCall"))))
			err = add_call(p, chat, answer, v, call_count++);
		else
			err = add_part(p, chat, answer, has_ranges ? &joined : nullptr, v);
	}
	if (!err && searched && answer->parts.last)
		err = each_citation(p, candidate, has_ranges ? answer->parts.last->text : SLICE_NONE,
			chat_openai_add_citation, &(struct chat_adding){chat, answer});
	if (!err && gemini_read_end(p, candidate, call_count > 0, &answer->finish) == GEMINI_FAILED)
		return -EPROTO;
	return err;
}

int gemini_read_answer(const struct json_parser *p, struct chat *chat, struct chat_answer *answer)
{
	json_ref candidates = json_member(p, 0, SLICE("candidates"));

	*answer = (struct chat_answer){0};
	if (json_type(p, 0) != JSON_OBJECT || chat_given(p, json_member(p, 0, SLICE("error"))))
		return -EPROTO;
	answer->id = chat_member_text(p, 0, SLICE("responseId"));
	if (gemini_read_usage(p, &answer->usage))
		gemini_waive_search_results(p, &answer->usage);
	if (chat_first(p, candidates) != JSON_NONE)
		return chat_read_choices(p, chat, answer, candidates, read_candidate);
	answer->finish = CHAT_FINISH_FILTER;
	return gemini_is_blocked(p) ? 0 : -EPROTO;
}

/* ---- streams ------------------------------------------------------------------------------------------------ */

/* A call comes whole. */
static int tell_call(const struct chat_telling *t, json_ref value)
{
	json_ref call = json_member(t->p, value, SLICE("functionCall"));
	char memory[CHAT_ID_BYTES];
	struct chat_event event = {.kind = CHAT_EVENT_TOOL,
		.id = gemini_call_id(t->p, call, t->choice, t->reader->choices[t->choice].tool_count, memory),
		.name = chat_member_text(t->p, call, SLICE("name")),
		.signature = chat_member_text(t->p, value, SLICE("thoughtSignature")),
		.error = JSON_NONE};

	if (!event.name.size)
		return -EPROTO;
	t->reader->choices[t->choice].tool_count++;
	chat_tell(t, event);
	chat_tell_text(t, CHAT_EVENT_ARGUMENTS, arguments_of(t->p, call));
	return 0;
}

static int tell_part(const struct chat_telling *t, json_ref value)
{
	struct slice text = chat_member_text(t->p, value, SLICE("text"));
	struct chat_part image;

	if (chat_given(t->p, json_member(t->p, value, SLICE("functionCall"))))
		return tell_call(t, value);
	if (!text.data && read_image(t->p, value, &image))
		chat_tell_image(t, &image);
	else if (!text.data && t->reader->passing) /* sound or code, which the client gets though the form lacks it */
		text = json_raw(t->p, value);
	chat_tell_text(t, text_kind(t->p, value) == CHAT_THINKING ? CHAT_EVENT_THINKING : CHAT_EVENT_TEXT, text);
	return t->reader->may_search && !t->choice && text_kind(t->p, value) == CHAT_TEXT ? chat_note_said(t->reader, text) : 0;
}

static int tell_citation(void *telling, const struct chat_citation *page)
{
	chat_tell(telling, (struct chat_event){.kind = CHAT_EVENT_CITATION, .citation = page});
	return 0;
}

/* A stream reports the search after the text that rests on it. */
static int tell_search(const struct chat_telling *t, json_ref candidate, struct chat_search_report search)
{
	struct chat_telling telling = *t;
	const struct slice said = t->reader->search && !t->choice ? text_slice(&t->reader->search->said) : SLICE_NONE;

	(void)each_citation(t->p, candidate, said, tell_citation, &telling);
	return chat_tell_search(t, search);
}

static int tell_candidate(const struct chat_telling *t, json_ref candidate)
{
	struct chat_search_report search;
	enum chat_finish finish;
	enum gemini_end end;
	int err = 0;

	chat_tell_start(t, SLICE("responseId"));
	for (json_ref v = gemini_parts(t->p, candidate); v != JSON_NONE && !err; v = json_next(t->p, v))
		err = tell_part(t, v);
	if (!err && !t->reader->passing && find_search(t->p, candidate, &search))
		err = tell_search(t, candidate, search);
	if (err)
		return err;
	end = gemini_read_end(t->p, candidate, t->reader->choices[t->choice].tool_count > 0, &finish);
	if (end == GEMINI_FAILED)
		chat_tell(t, (struct chat_event){.kind = CHAT_EVENT_ERROR, .error = candidate});
	if (end == GEMINI_ENDED || (end == GEMINI_FAILED && t->reader->passing)) /* that client may get the event */
		chat_tell_finish(t, finish);
	return 0;
}

/* A stream has no end marker: the event with the last reason of as many choices as were asked for is its last one. */
static void tell_end(const struct chat_reader *reader, struct chat_sink *sink)
{
	struct chat_event event = {.kind = CHAT_EVENT_END, .error = JSON_NONE};

	if (chat_all_ended(reader, reader->asked ? reader->asked : 1))
		sink->event(sink, &event);
}

int gemini_read_event(struct chat_reader *reader, const struct json_parser *p, struct chat_sink *sink)
{
	enum { OTHER_TOOL_SEEN }; /* in reader->raw */
	json_ref error = json_member(p, 0, SLICE("error"));
	struct chat_choices choices = chat_choices_of(p, json_member(p, 0, SLICE("candidates")), reader->asked > 1);
	const struct chat_telling first = {p, sink, reader, 0};
	struct chat_event event = {.kind = CHAT_EVENT_ERROR, .error = error};
	int err = 0;

	if (json_type(p, 0) != JSON_OBJECT)
		return -EPROTO;
	if (chat_given(p, error)) {
		sink->event(sink, &event);
		return 0;
	}
	if (reader->passing) /* a translated request has no other tool that Google runs */
		reader->raw[OTHER_TOOL_SEEN] |= gemini_shows_other_tool(p);
	if (gemini_read_usage(p, &reader->usage) && !reader->raw[OTHER_TOOL_SEEN]) /* cumulative: the last one counts */
		gemini_waive_search_results(p, &reader->usage);
	if (choices.at == JSON_NONE && gemini_is_blocked(p)) {
		/* Whatever was asked for: there is one answer, which is none. */
		chat_tell_start(&first, SLICE("responseId"));
		chat_tell_finish(&first, CHAT_FINISH_FILTER);
		reader->asked = 1;
	}
	for (json_ref c = chat_next_choice(p, &choices); c != JSON_NONE && !err; c = chat_next_choice(p, &choices))
		err = tell_candidate(&(struct chat_telling){p, sink, reader, choices.number}, c);
	if (!err)
		tell_end(reader, sink);
	return err;
}
