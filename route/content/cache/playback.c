#include "route/content/cache/playback.h"

#include "core/arena_text.h"
#include "core/buffer.h"
#include "core/list.h"
#include "core/search.h"
#include "proto/json/arena.h"
#include "proto/llm/gemini/client.h"
#include "proto/llm/openai/chat.h"
#include "proto/llm/repair/nesting.h"
#include "route/content/cache/digest.h"
#include "route/providers/dialects/dialect.h"

enum { FRAME_BYTES = 4096, JSON_BYTES_A_BYTE = 6, OWN_BYTES = 96, GROWTHS_MAX = 5 };

bool playback_is_edited(const struct cache_entry *entry, enum api api, bool stream)
{
	return entry->api == api && entry->streamed == stream && api != API_RESPONSES;
}

/* The features of a response that the neutral form can lose, and a choice that ended early. Entries store them. */
enum mark {
	MARK_UNREAD = 1,
	MARK_REASONING = 2,
	MARK_STOP_SEQUENCE = 4,
	MARK_CITED = 8,             /* Messages citations, which are not parsed */
	MARK_IMAGE = 16,            /* Messages cannot carry an image */
	MARK_GEMINI_SIGNATURE = 32, /* a chat completions client expects it in the tool call */
	MARK_CUT = 64,
};

/* Text inside a string cannot be mistaken for a member name, since its quotes are escaped. */
uint64_t playback_marks(struct slice events)
{
	static const struct {
		struct slice text;
		enum mark mark;
	} signs[] = {
		{SLICE_INIT("\"thinking_blocks\""), MARK_UNREAD},
		{SLICE_INIT("\"reasoning_details\""), MARK_UNREAD},
		{SLICE_INIT("\"url_citation\""), MARK_UNREAD},
		{SLICE_INIT("\"search_results\""), MARK_UNREAD},
		{SLICE_INIT("\"reasoning_content\""), MARK_REASONING},
		{SLICE_INIT("\"stop_reason\":\"stop_sequence\""), MARK_STOP_SEQUENCE},
		{SLICE_INIT("\"cited_text\""), MARK_CITED},
		{SLICE_INIT("\"image_url\""), MARK_IMAGE},
		{SLICE_INIT("\"image_generation_call\""), MARK_IMAGE},
		{SLICE_INIT("tollgate1.gemini."), MARK_GEMINI_SIGNATURE},
		{SLICE_INIT("\"length\""), MARK_CUT},
		{SLICE_INIT("ent_filter\""),
			MARK_CUT}, /* The start of "content_filter" would stop the search in each delta. */
	};
	enum { SIGNS = countof(signs) };
	struct slice words[SIGNS];
	uint64_t marks = 0;

	for (unsigned i = 0; i < SIGNS; i++)
		words[i] = signs[i].text;
	for (unsigned found = search_words(events, words, SIGNS); found; found &= found - 1)
		marks |= signs[__builtin_ctz(found)].mark;
	return marks;
}

/* An earlier release surveyed only the start of a stream, and may have stopped within a sign. */
static uint64_t marks_of(const struct cache_entry *entry)
{
	enum { SIGN_BYTES_MAX = 32 };
	const uint64_t from = entry->survey.bytes > SIGN_BYTES_MAX ? entry->survey.bytes - SIGN_BYTES_MAX : 0;

	return entry->survey.marks | (entry->stream_bytes ? 0 : playback_marks(slice_after(entry->answer, from)));
}

bool playback_has_cut_choice(const struct cache_entry *entry)
{
	return marks_of(entry) & MARK_CUT;
}

bool playback_is_faithful(const struct cache_entry *entry, bool complete, enum api api, bool stream)
{
	uint64_t lost = 0;

	if (playback_is_edited(entry, api, stream))
		return true;
	if (entry->api == API_MESSAGES && api == API_MESSAGES)
		lost = MARK_STOP_SEQUENCE;
	else if (entry->api == API_CHAT_COMPLETIONS)
		lost = complete ? MARK_UNREAD : MARK_UNREAD | MARK_REASONING; /* a signature may follow */
	if (entry->api == API_MESSAGES)
		lost |= MARK_CITED;
	if (api == API_MESSAGES)
		lost |= MARK_IMAGE;
	if (api == API_CHAT_COMPLETIONS)
		lost |= MARK_GEMINI_SIGNATURE;
	return !lost || !(marks_of(entry) & lost);
}

static void make_room(struct playback *playback, size_t bytes)
{
	if (!playback->out.full && !arena_text_reserve(playback->arena, &playback->out, bytes))
		playback->out.full = true;
}

static void add(struct playback *playback, struct slice bytes)
{
	make_room(playback, bytes.size);
	text_add(&playback->out, bytes);
}

/*
 * A document is parsed from a copy. The parser reads past the end, where a leader on another thread may write, and the
 * view outlives the event.
 */
static int copy_line(struct playback *playback, struct slice document)
{
	struct text *copy = &playback->copy;

	if (copy->data && document.data == copy->data)
		return 0;
	copy->size = 0;
	if (!arena_text_reserve(playback->arena, copy, document.size + BUFFER_PADDING_BYTES))
		return -ENOMEM;
	text_add(copy, document);
	memset(copy->data + copy->size, 0, BUFFER_PADDING_BYTES);
	playback->line = text_slice(copy);
	return 0;
}

static int parse(struct playback *playback, struct slice document)
{
	int err = copy_line(playback, document);

	if (!err)
		err = json_try_parse(playback->json, playback->line);
	if (err)
		return err == -ENOMEM ? err : -EPROTO;
	return json_type(playback->json, 0) == JSON_OBJECT ? 0 : -EPROTO;
}

static struct slice own_id(const struct playback *playback)
{
	return slice_of(playback->id_json.data + 1, playback->id_json.size - 2);
}

enum shape_value { VALUE_TEXT, VALUE_SEQUENCE, VALUE_PADDING };

static bool take_shape(struct playback *playback, json_ref text, json_ref sequence)
{
	return json_shape_take(&playback->shape, playback->json,
		(const json_ref[]){[VALUE_TEXT] = text,
			[VALUE_SEQUENCE] = sequence,
			[VALUE_PADDING] = json_member(playback->json, 0, SLICE("obfuscation"))},
		playback->arena);
}

/* ---- editing ---- */

static void begin_edits(const struct playback *playback, json_ref object, struct json_edits *edits)
{
	const struct json_parser *json = playback->json;
	json_ref id = json_member(json, object, playback->api == API_GEMINI ? SLICE("responseId") : SLICE("id"));
	json_ref created = json_member(json, object, SLICE("created"));

	json_edits_init(edits);
	if (id != JSON_NONE)
		json_replace(edits, json, id, playback->id_json);
	if (created != JSON_NONE)
		json_replace(edits, json, created, playback->created_json);
}

static void add_edited(struct playback *playback, struct json_edits *edits)
{
	struct iovec pieces[JSON_PIECES_MAX];
	size_t size;
	unsigned count = json_edited(edits, playback->line, pieces, &size);

	make_room(playback, size);
	text_add_pieces(&playback->out, pieces, count);
}

static void edit_whole(struct playback *playback, struct slice summary)
{
	json_ref old = json_member(playback->json, 0, SLICE("x-llm-gateway"));
	struct json_edits edits;

	begin_edits(playback, 0, &edits);
	slice_cut(&summary, ':');
	if (old != JSON_NONE)
		json_replace(&edits, playback->json, old, summary);
	add_edited(playback, &edits);
}

/* Returns false for the usage chunk, which comes at the end if the client wants it. */
static bool edit_chunk(struct playback *playback, struct json_edits *edits)
{
	const struct json_parser *json = playback->json;
	json_ref usage = json_member(json, 0, SLICE("usage"));

	begin_edits(playback, 0, edits);
	if (usage != JSON_NONE && playback->frame.include_usage)
		json_replace(edits, json, usage, SLICE("null"));
	else if (usage != JSON_NONE)
		json_remove(edits, json, 0, usage);
	else if (playback->frame.include_usage)
		json_insert(edits, json, 0, SLICE("\"usage\":null"));
	return chat_first(json, json_member(json, 0, SLICE("choices"))) != JSON_NONE;
}

/* Returns false for an event that waits for the end. */
static bool edit_event(struct playback *playback, struct json_edits *edits)
{
	if (playback->api != API_MESSAGES)
		return edit_chunk(playback, edits);
	begin_edits(playback, json_member(playback->json, 0, SLICE("message")), edits);
	return !slice_equal(chat_event_name(playback->json), SLICE("message_stop"));
}

/* The string that the next event is likely to change, or JSON_NONE. No edit depends on what such a string says. */
static json_ref find_text(const struct json_parser *json)
{
	static const struct slice keys[] = {SLICE_INIT("content"), SLICE_INIT("text"), SLICE_INIT("arguments"),
		SLICE_INIT("partial_json"), SLICE_INIT("thinking"), SLICE_INIT("reasoning_content"),
		SLICE_INIT("reasoning")};

	for (json_ref value = 1; value < json_value_count(json); value++) {
		const struct slice key = json_key(json, value);

		for (size_t i = 0; i < countof(keys); i++)
			if (slice_equal(key, keys[i]) && json_string(json, value).size)
				return value;
	}
	return JSON_NONE;
}

/* The edits of the event whose shape the line has, at the places that they have in the line. False: it has another. */
static bool repeat_edits(const struct playback *playback, struct json_edits *edits)
{
	struct json_filling filling;

	if (!playback->has_shape || !json_shape_match(&playback->shape, playback->line, &filling))
		return false;
	json_edits_init(edits);
	for (; edits->count < playback->edits->count; edits->count++) {
		struct json_edit edit = playback->edits->list[edits->count];

		edit.begin = json_shape_offset(&playback->shape, &filling, edit.begin);
		edit.end = json_shape_offset(&playback->shape, &filling, edit.end);
		edits->list[edits->count] = edit;
	}
	return true;
}

static bool keep_edits(struct playback *playback, const struct json_edits *edits)
{
	const json_ref text = find_text(playback->json);

	if (text != JSON_NONE && !playback->edits)
		playback->edits = arena_alloc(playback->arena, sizeof(*edits));
	if (text == JSON_NONE || !playback->edits)
		return false;
	*playback->edits = *edits;
	return take_shape(playback, text, JSON_NONE);
}

static int hold_for_end(struct playback *playback, struct slice lead)
{
	const struct iovec event[] = {iovec_of(lead), iovec_of(playback->line), iovec_of(SLICE("\n\n"))};

	playback->held = playback->api == API_MESSAGES ? arena_join_padded(playback->arena, event, 3)
						       : arena_copy(playback->arena, playback->line);
	return playback->held.data ? 0 : -ENOMEM;
}

/* `lead` is the part of the event before its data. */
static int edit_line(struct playback *playback, struct slice lead)
{
	struct json_edits edits;

	if (!repeat_edits(playback, &edits)) {
		int err = parse(playback, playback->line);

		if (err)
			return err;
		if (!edit_event(playback, &edits))
			return hold_for_end(playback, lead);
		playback->has_shape = keep_edits(playback, &edits);
	}
	add(playback, lead);
	add_edited(playback, &edits);
	add(playback, SLICE("\n\n"));
	return 0;
}

/* Gemini's streams have no end event. So one that finishes a candidate is held back, in case it is the last. */
static int edit_gemini_line(struct playback *playback)
{
	struct json_edits edits;
	int err = parse(playback, playback->line);
	size_t begin;

	if (err)
		return err;
	add(playback, playback->held);
	playback->held = SLICE_NONE;
	begin = playback->out.size;
	begin_edits(playback, 0, &edits);
	add(playback, SLICE("data: "));
	add_edited(playback, &edits);
	add(playback, SLICE("\n\n"));
	if (playback->out.full || !gemini_event_finishes(playback->json))
		return 0;
	playback->held = arena_copy(playback->arena, slice_after(text_slice(&playback->out), begin));
	playback->out.size = begin;
	return playback->held.data ? 0 : -ENOMEM;
}

static void write_usage_chunk(struct playback *playback)
{
	const struct chat_frame *frame = &playback->frame;
	struct text *out = &playback->out;

	make_room(playback, FRAME_BYTES + frame->members.size);
	text_append(out, "data: {\"id\":", playback->id_json);
	chat_write_text(out, SLICE("object"),
		playback->api == API_COMPLETIONS ? SLICE("text_completion") : SLICE("chat.completion.chunk"));
	chat_write_json(out, SLICE("created"), playback->created_json);
	chat_write_json(out, SLICE("model"), frame->model_json);
	text_literal(out, ",\"choices\":[],");
	chat_openai_write_usage(&frame->usage, out);
	text_append(out, ",", frame->members, "}\n\n");
}

/* The entry has a usage chunk only if its first client asked for one. */
static int end_with_usage(struct playback *playback)
{
	int err;

	if (!playback->held.data) {
		write_usage_chunk(playback);
		return 0;
	}
	err = parse(playback, playback->held);
	if (err)
		return err;
	add(playback, SLICE("data: "));
	edit_whole(playback, playback->frame.members);
	add(playback, SLICE("\n\n"));
	return 0;
}

/* ---- writing from the neutral form ---- */

static void write_event(struct playback *playback, const struct chat_event *event)
{
	const struct chat_dialect *dialect = dialect_of_api(playback->api)->chat;
	size_t own_bytes = event->text.size + event->id.size + 2 * event->name.size + chat_event_extra_bytes(event);
	size_t repeated_bytes =
		dialect->event_room ? dialect->event_room(&playback->writer, event, &playback->frame) : 0;

	make_room(playback, FRAME_BYTES + JSON_BYTES_A_BYTE * own_bytes + repeated_bytes);
	if (!playback->out.full)
		dialect->write_event(&playback->writer, event, &playback->frame, &playback->out);
}

static void on_event(struct chat_sink *sink, const struct chat_event *told)
{
	struct playback *playback = container_of(sink, struct playback, sink);
	struct chat_event event = *told;

	if (event.kind == CHAT_EVENT_START)
		event.id = own_id(playback);
	if (event.kind != CHAT_EVENT_END)
		write_event(playback, &event);
}

static int write_whole(struct playback *playback, struct chat_answer *answer, size_t capacity)
{
	answer->id = own_id(playback);
	capacity += FRAME_BYTES + playback->frame.echo.size;
	for (unsigned tries = 0; tries < GROWTHS_MAX; tries++, capacity *= 2) {
		int err;

		playback->out = arena_text(playback->arena, capacity);
		if (playback->out.full)
			break;
		err = dialect_of_api(playback->api)->chat->write_answer(answer, &playback->frame, &playback->out);
		if (err || !playback->out.full)
			return err;
	}
	return -ENOMEM;
}

/* ---- reading ---- */

int playback_begin(struct playback *playback)
{
	struct text own = arena_text(playback->arena, OWN_BYTES);

	text_append(&own, "\"", api_traits[playback->api].id_prefix, playback->frame.id, "\"");
	playback->id_json = text_slice(&own);
	text_u64(&own, playback->frame.created_s);
	if (own.full)
		return -ENOMEM;
	playback->created_json = slice_after(text_slice(&own), playback->id_json.size);
	playback->sink.event = on_event;
	playback->reader.arena = playback->writer.kept.arena = playback->arena;
	playback->writer.open = -1;
	return 0;
}

static int next_plain(struct slice rest, struct slice *event)
{
	const char *end = search_word(rest, SLICE("\n\n"));

	if (end)
		*event = slice_of(rest.data, (size_t)(end + 2 - rest.data));
	return end != NULL;
}

/* Sets *event to the next event without its blank line. Returns 1, 0 if no whole event is left, or an error. */
static int next_event(struct playback *playback, const struct cache_entry *entry, struct slice *event)
{
	int found = entry->stream_bytes ? compact_read(&playback->compact, entry->answer,
						  entry->stream_bytes - playback->read_bytes, playback->arena, event)
					: next_plain(slice_after(entry->answer, playback->read_bytes), event);

	if (found <= 0)
		return found;
	if (!slice_ends_with(*event, SLICE("\n\n")))
		return -EPROTO;
	playback->read_bytes += event->size;
	event->size -= 2;
	return 1;
}

/* The gateway wrote the event, so its data is one line, the last. NULL data: it has no JSON. */
static struct slice data_of(struct slice event)
{
	const char *line_end = slice_starts_with(event, SLICE("data: ")) ? NULL : memrchr(event.data, '\n', event.size);
	struct slice line = slice_after(event, line_end ? (size_t)(line_end + 1 - event.data) : 0);

	if (!slice_starts_with(line, SLICE("data: ")) || slice_equal(line, SLICE("data: [DONE]")))
		return SLICE_NONE;
	return slice_after(line, strlen("data: "));
}

static bool take_delta(struct playback *playback, const struct chat_dialect *dialect)
{
	struct chat_delta *delta = &playback->delta;

	*delta = (struct chat_delta){.text = JSON_NONE, .sequence = JSON_NONE};
	return dialect->find_delta && dialect->find_delta(&playback->reader, playback->json, delta) &&
	       json_string(playback->json, delta->text).size && take_shape(playback, delta->text, delta->sequence);
}

static void tell_delta(const struct chat_delta *delta, struct slice text, struct chat_sink *sink)
{
	for (size_t i = 0; delta->nesting && i < text.size; i++)
		nesting_step(delta->nesting, text.data[i]);
	sink->event(sink,
		&(struct chat_event){.kind = delta->kind, .choice = delta->choice, .text = text, .error = JSON_NONE});
}

/* False: the line differs from the delta before in more than its text. */
static bool repeat_delta(struct playback *playback, struct chat_sink *sink)
{
	char memory[JSON_SHAPE_BYTES_MAX];
	struct json_filling filling;

	if (!playback->has_shape || playback->line.size > sizeof(memory) ||
		!json_shape_match(&playback->shape, playback->line, &filling) || !filling.values[VALUE_TEXT].size)
		return false;
	if (playback->delta.sequence != JSON_NONE)
		playback->reader.sequence = json_filling_number(&filling, VALUE_SEQUENCE) + 1;
	tell_delta(&playback->delta, json_filling_string(&filling, VALUE_TEXT, memory), sink);
	return true;
}

/* The attempt's word counts only if this reader, too, took the event before for a delta. */
static int collect_run(struct playback *playback, struct slice texts)
{
	char *memory = arena_alloc(playback->arena, texts.size);

	if (!memory)
		return -ENOMEM;
	if (!playback->has_shape)
		return -EPROTO;
	tell_delta(&playback->delta, slice_of(memory, json_unescape(texts, memory)), &playback->collector->sink);
	return 0;
}

static int convert_line(struct playback *playback, const struct chat_dialect *dialect)
{
	struct chat_sink *sink = playback->stream ? &playback->sink : &playback->collector->sink;
	int err;

	if (repeat_delta(playback, sink))
		return 0;
	err = parse(playback, playback->line);
	if (!err)
		err = dialect->read_event(&playback->reader, playback->json, sink);
	playback->has_shape = !err && take_delta(playback, dialect);
	return err;
}

static int read_event(struct playback *playback, const struct cache_entry *entry, struct slice event)
{
	struct slice data = data_of(event);
	int err;

	if (playback->reads_digest && slice_starts_with(event, DIGEST_RUN_MARK))
		return collect_run(playback, slice_after(event, DIGEST_RUN_MARK.size));
	playback->line = data;
	err = data.data && !entry->stream_bytes ? copy_line(playback, data) : 0; /* a plain event is not padded */
	if (err || !data.data)
		return err;
	if (!playback_is_edited(entry, playback->api, playback->stream))
		return convert_line(playback, dialect_of_api(entry->api)->chat);
	if (playback->api == API_GEMINI)
		return edit_gemini_line(playback);
	return edit_line(playback, slice_of(event.data, event.size - data.size));
}

int playback_parse_next(struct playback *playback, const struct cache_entry *entry)
{
	struct slice document = SLICE_NONE, event;
	int err;

	if (!entry->streamed && !playback->read_bytes) {
		document = entry->answer;
		playback->read_bytes = document.size;
	}
	while (!document.data) {
		int found = next_event(playback, entry, &event);

		if (found <= 0)
			return found;
		document = data_of(event);
	}
	err = parse(playback, document);
	return err ? err : 1;
}

int playback_read(struct playback *playback, const struct cache_entry *entry, size_t bytes)
{
	size_t from = playback->read_bytes;
	int err = 0;

	if (!playback->stream && !playback->collector)
		playback->collector = collector_make(playback->arena);
	if (!playback->stream && !playback->collector)
		return -ENOMEM;
	while (!err && playback->read_bytes - from < bytes) {
		struct slice event;
		int found = next_event(playback, entry, &event);

		if (!found)
			break;
		err = found < 0 ? found : read_event(playback, entry, event);
	}
	return playback->out.full ? -ENOMEM : err;
}

/* Reads the response of a whole entry, or of a streamed one that was collected. */
static int read_answer(struct playback *playback, const struct cache_entry *entry, struct chat_answer *answer)
{
	const struct chat_answer *collected;
	struct chat parts;
	int err;

	if (entry->streamed) {
		collected = collector_answer(playback->collector);
		if (!collected)
			return playback->collector->chat.err == -ENOMEM ? -ENOMEM : -EPROTO;
		*answer = *collected;
		return 0;
	}
	chat_init(&parts, playback->arena);
	err = parse(playback, entry->answer);
	return err ? err : dialect_of_api(entry->api)->chat->read_answer(playback->json, &parts, answer);
}

static int end_whole(struct playback *playback, const struct cache_entry *entry)
{
	struct chat_answer answer;
	int err;

	if (playback_is_edited(entry, playback->api, false)) {
		err = parse(playback, entry->answer);
		if (!err)
			edit_whole(playback, playback->frame.members);
		return err;
	}
	err = read_answer(playback, entry, &answer);
	return err ? err : write_whole(playback, &answer, cache_entry_answer_bytes(entry));
}

static int end_stream(struct playback *playback, const struct cache_entry *entry, struct slice *last)
{
	struct chat_answer answer;
	int err = entry->streamed ? 0 : read_answer(playback, entry, &answer);

	if (err)
		return err;
	if (playback->api == API_GEMINI) {
		*last = playback->held;
		return last->size ? 0 : -EPROTO;
	}
	if (!entry->streamed)
		convert_to_events(&answer, &playback->sink);
	if (!playback_is_edited(entry, playback->api, true))
		write_event(playback, &(struct chat_event){.kind = CHAT_EVENT_END});
	else if (playback->api != API_MESSAGES && playback->frame.include_usage)
		err = end_with_usage(playback);
	*last = playback->api == API_MESSAGES && playback->held.data ? playback->held
								     : dialect_of_api(playback->api)->end_event;
	if (playback->writer.last_bytes) {
		playback->out.size -= playback->writer.last_bytes;
		*last = slice_of(playback->out.data + playback->out.size, playback->writer.last_bytes);
	}
	return err;
}

int playback_end(struct playback *playback, const struct cache_entry *entry, struct slice summary, struct slice *last)
{
	int err;

	playback->frame.usage = entry->usage;
	playback->frame.members = summary;
	err = playback->stream ? end_stream(playback, entry, last) : end_whole(playback, entry);
	return playback->out.full ? -ENOMEM : err;
}

int playback_collect(struct playback *playback, const struct cache_entry *entry, struct chat_answer *answer)
{
	int err = entry->streamed ? playback_read(playback, entry, SIZE_MAX) : 0;

	return err ? err : read_answer(playback, entry, answer);
}

struct slice playback_text(struct playback *playback, const struct chat_answer *answer)
{
	playback->out.size = 0;
	for (const struct chat_part *part = answer->parts.first; part; part = part->next)
		if (part->kind == CHAT_TEXT)
			add(playback, part->text);
	return text_or(&playback->out, SLICE_NONE);
}

struct slice cache_entry_text(const struct cache_entry *entry, struct arena *arena, struct json_parser *json)
{
	struct playback playback = {.arena = arena, .json = json, .api = entry->api, .reader.arena = arena};
	struct chat_answer answer;

	return playback_collect(&playback, entry, &answer) < 0 ? SLICE_NONE : playback_text(&playback, &answer);
}
