#include "route/content/guardrails/events.h"

#include "core/search.h"
#include "proto/llm/gemini/gemini.h"

enum { CHANNELS_MAX = 1024, PATH_BYTES_MAX = 160, EVERY_GROUP = -1 };

struct channel {
	struct channel *next;
	struct slice path;
	int64_t group; /* the index of the choice, block or item with which the channel ends */
	unsigned traits;
	void *state;
	struct json_position position;
	struct text opening, closing; /* the text around a delta in an added event, without the last brace */
	bool in_event;                /* The current event has a delta of this channel. */
};

struct event {
	struct walk walk;
	struct event_filter *filter;
	struct guard *guard;
	struct slice lead; /* the lines before the JSON, with "data:" */
	struct slice type;
	unsigned delta_count;
	json_ref delta;          /* one that does not end its choice, or JSON_NONE */
	struct channel *channel; /* of that delta */
};

static int64_t integer_member(const struct json_parser *json, json_ref object, struct slice name, int64_t absent)
{
	json_ref value = json_member(json, object, name);
	int64_t integer;

	return value != JSON_NONE && json_integer(json, value, &integer) && integer >= 0 && integer <= INT32_MAX
		       ? integer
		       : absent;
}

static int64_t group_of(const struct json_parser *json, json_ref object)
{
	return integer_member(json, object, SLICE("index"), integer_member(json, object, SLICE("output_index"), 0));
}

/* A call of Gemini's comes whole, and ends the texts before it. */
static bool ends_gemini_texts(const struct json_parser *json, json_ref candidate)
{
	for (json_ref part = gemini_parts(json, candidate); part != JSON_NONE; part = json_next(json, part))
		if (json_member(json, part, SLICE("functionCall")) != JSON_NONE)
			return true;
	return chat_member_text(json, candidate, SLICE("finishReason")).size > 0;
}

static bool is_finished(const struct json_parser *json, json_ref choice)
{
	json_ref reason = json_member(json, choice, SLICE("finish_reason"));

	return reason == JSON_NONE ? ends_gemini_texts(json, choice) : json_string(json, reason).size > 0;
}

static void add_sequence(struct event_filter *filter)
{
	if (guard_reserve(filter->editor->guard, &filter->out, sizeof("-9223372036854775808")))
		text_i64(&filter->out, filter->next_sequence++);
}

/* ---- the end of a channel ---- */

static void flush(struct event_filter *filter, struct channel *channel)
{
	const struct piece nothing = {SLICE(""), channel->traits, &channel->state, .last = true};
	struct slice rest = filter->editor->edit(filter->editor, &nothing);
	struct guard *guard = filter->editor->guard;

	if (!rest.size)
		return;
	guard_add(guard, &filter->out, text_slice(&channel->opening));
	guard_add_quoted(guard, &filter->out, rest);
	guard_add(guard, &filter->out, text_slice(&channel->closing));
	if (filter->numbered) {
		guard_add(guard, &filter->out, SLICE(",\"sequence_number\":"));
		add_sequence(filter);
		filter->added_events++;
	}
	guard_add(guard, &filter->out, SLICE("}\n\n"));
}

static bool is_in_group(const struct channel *channel, int64_t group)
{
	return group == EVERY_GROUP || channel->group == group;
}

/* Texts go first, so that the order does not depend on which of their deltas were skipped. */
static void close_group(struct event_filter *filter, int64_t group)
{
	for (struct channel *channel = filter->channels; channel; channel = channel->next)
		if (is_in_group(channel, group) && !(channel->traits & TEXT_OF_TOOL))
			flush(filter, channel);
	for (struct channel **link = &filter->channels; *link;) {
		if (!is_in_group(*link, group)) {
			link = &(*link)->next;
			continue;
		}
		if ((*link)->traits & TEXT_OF_TOOL)
			flush(filter, *link);
		filter->repeated = NULL;
		*link = (*link)->next;
		filter->channel_count--;
	}
}

static void close_ended(struct event *event)
{
	const struct json_parser *json = event->walk.json;
	json_ref choices = json_member(json, 0, SLICE("choices")), delta = json_member(json, 0, SLICE("delta"));

	if (choices == JSON_NONE && !event->type.size)
		choices = json_member(json, 0, SLICE("candidates"));
	for (json_ref choice = choices == JSON_NONE ? choices : json_first(json, choices); choice != JSON_NONE;
		choice = json_next(json, choice))
		if (is_finished(json, choice))
			close_group(event->filter, group_of(json, choice));
	if (slice_ends_with(event->type, SLICE(".done")) || slice_equal(event->type, SLICE("content_block_stop")) ||
		(delta != JSON_NONE && json_member(json, delta, SLICE("signature")) != JSON_NONE))
		close_group(event->filter, group_of(json, 0));
}

/* ---- finding a delta's channel ---- */

static bool is_choice(const struct place *place)
{
	return place->element && slice_equal(place->key, SLICE("choices"));
}

static bool is_candidate(const struct place *place)
{
	return place->element && slice_equal(place->key, SLICE("candidates"));
}

/* Whether a member says where a delta belongs. */
static bool is_address(struct slice key, bool of_root)
{
	if (slice_ends_with(key, SLICE("index")) || slice_equal(key, SLICE("type")) ||
		slice_equal(key, SLICE("thought")))
		return true;
	return of_root && (slice_ends_with(key, SLICE("id")) || slice_equal(key, SLICE("object")) ||
				  slice_equal(key, SLICE("created")) || slice_equal(key, SLICE("model")));
}

static void open_object(struct event *event, const struct place *object, struct text *opening)
{
	const struct json_parser *json = event->walk.json;

	guard_add(event->guard, opening, is_choice(object) ? SLICE("{\"finish_reason\":null,") : SLICE("{"));
	if (object->up && is_candidate(object->up))
		guard_add(event->guard, opening, SLICE("\"role\":\"model\","));
	for (json_ref member = json_first(json, object->value); member != JSON_NONE; member = json_next(json, member)) {
		bool logprobs = !object->up && slice_equal(json_key(json, member), SLICE("logprobs"));

		if (!logprobs && !is_address(json_key(json, member), !object->up))
			continue;
		guard_add(event->guard, opening, json_key_raw(json, member));
		guard_add(event->guard, opening, SLICE(":"));
		guard_add(event->guard, opening, logprobs ? SLICE("[]") : json_raw(json, member));
		guard_add(event->guard, opening, SLICE(","));
	}
}

static void write_frame(struct event *event, const struct place *place, struct channel *channel)
{
	if (place->up->up) {
		guard_add(event->guard, &channel->closing, place->element ? SLICE("]") : SLICE("}"));
		write_frame(event, place->up, channel);
	}
	if (!place->element) {
		open_object(event, place->up, &channel->opening);
		guard_add_quoted(event->guard, &channel->opening, place->key);
	}
	guard_add(event->guard, &channel->opening, place->element ? SLICE("[") : SLICE(":"));
}

/* Clients treat a choice's text as complete once its next part begins, so flush it. Tool calls may interleave. */
static struct channel *open_channel(struct event *event, const struct place *place, struct channel wanted)
{
	struct event_filter *filter = event->filter;
	struct channel *channel =
		filter->channel_count < CHANNELS_MAX ? arena_alloc(event->guard->arena, sizeof(*channel)) : NULL;

	wanted.path = arena_copy(event->guard->arena, wanted.path);
	if (!channel || !wanted.path.data) {
		guard_refuse(event->guard, api_error_no_memory());
		return NULL;
	}
	for (struct channel *other = filter->channels; other; other = other->next)
		if (other->group == wanted.group && !(other->traits & TEXT_OF_TOOL) && !other->in_event)
			flush(filter, other);
	*channel = wanted;
	channel->next = filter->channels;
	filter->channels = channel;
	filter->channel_count++;
	guard_add(event->guard, &channel->opening, event->lead);
	write_frame(event, place, channel);
	return channel;
}

/* Returns the candidate, if this is the text of one of Gemini's parts. Its thoughts are another text than its answer.
 */
static json_ref trace_part(const struct json_parser *json, const struct place *place, struct text *path)
{
	const struct place *candidate = place->up;

	while (candidate->up && !is_candidate(candidate))
		candidate = candidate->up;
	if (!candidate->up || !slice_equal(place->key, SLICE("text")))
		return JSON_NONE;
	text_string(
		path, chat_is_true(json, json_member(json, place->up->value, SLICE("thought"))) ? "thought" : "text");
	return candidate->value;
}

/* Returns the choice or the event that the delta belongs to. JSON_NONE: the text is not a delta. */
static json_ref trace_delta(const struct event *event, const struct place *place, struct text *path)
{
	const struct json_parser *json = event->walk.json;
	bool delta = is_choice(place->up); /* a completion's text is directly in its choice */
	json_ref owner = 0;

	if (slice_equal(place->up->key, SLICE("parts")))
		return trace_part(json, place, path);
	for (; place->up; place = place->up) {
		if (slice_equal(place->key, SLICE("annotations")))
			return JSON_NONE;
		delta |= slice_equal(place->key, SLICE("delta"));
		owner = is_choice(place) ? place->value : owner;
		if (place->element)
			text_i64(path, integer_member(json, place->value, SLICE("index"), 0));
		else
			text_add(path, place->key);
	}
	text_add(path, event->type);
	if (event->type.size)
		text_i64(path, integer_member(json, 0, SLICE("content_index"),
				       integer_member(json, 0, SLICE("summary_index"), 0)));
	return delta ? owner : JSON_NONE;
}

/* In the Responses API, the event's type says what its `delta` is. */
static unsigned traits_of_delta(struct slice type, unsigned traits)
{
	if (slice_ends_with(type, SLICE("arguments.delta")))
		return TEXT_JSON | TEXT_OF_TOOL;
	return slice_ends_with(type, SLICE("input.delta")) ? TEXT_OF_TOOL : traits;
}

/* Gives the piece to its channel. A JSON text ends with its last brace. */
static void enter_channel(struct channel *channel, struct piece *piece, bool ends_choice)
{
	if (piece->traits & TEXT_JSON)
		json_position_advance(&channel->position, piece->bytes);
	piece->state = &channel->state;
	piece->last = ends_choice || (channel->position.previous == '}' && !channel->position.depth);
}

static bool is_empty_text(const struct piece *piece)
{
	return !piece->bytes.size && !(piece->traits & TEXT_OF_TOOL);
}

/* An editor tells such a delta by its place, which a repeated one lacks. */
static bool is_of_summary(const struct json_parser *json, const struct place *place)
{
	return slice_starts_with(chat_member_text(json, place->up->value, SLICE("type")), SLICE("compaction"));
}

static bool locate(struct walk *walk, const struct place *place, struct piece *piece)
{
	struct event *event = (struct event *)walk;
	struct channel *channel = event->filter->channels;
	LOCAL_TEXT(path, PATH_BYTES_MAX);
	bool is_summary = slice_equal(place->key, SLICE("summary")); /* of reasoning; not prose in a request */
	bool may_be_delta = (piece->traits || is_summary) && json_type(walk->json, place->value) == JSON_STRING;
	json_ref owner = may_be_delta ? trace_delta(event, place, &path) : JSON_NONE;
	int64_t group;

	if (owner == JSON_NONE) {
		if (slice_equal(place->key, SLICE("args"))) /* These come whole, as their only delta. */
			event->delta_count++;
		else
			piece->traits |= TEXT_REPEATED;
		return true;
	}
	piece->traits = traits_of_delta(event->type, piece->traits);
	if (slice_ends_with(event->type, SLICE("audio.delta")) || is_empty_text(piece))
		return false;
	group = group_of(walk->json, owner);
	while (channel && !(channel->group == group && slice_equal(channel->path, text_slice(&path))))
		channel = channel->next;
	if (!channel)
		channel = open_channel(event, place,
			(struct channel){.path = text_slice(&path), .group = group, .traits = piece->traits});
	if (!channel)
		return false;
	channel->in_event = true;
	enter_channel(channel, piece, is_finished(walk->json, owner));
	event->delta_count++;
	if (piece->traits == channel->traits && !piece->last && !is_of_summary(walk->json, place)) {
		event->delta = place->value;
		event->channel = channel;
	}
	return true;
}

/* ---- events that repeat the one before, but for their delta, and need no parsing ---- */

enum shape_value { VALUE_TEXT, VALUE_SEQUENCE, VALUE_PADDING };

static bool differs_only_in(const struct json_parser *json, json_ref value, struct slice edited)
{
	const struct slice document = json_document(json), raw = json_raw(json, value);
	const size_t begin = (size_t)(raw.data - document.data);

	return slice_starts_with(edited, slice_of(document.data, begin + 1)) &&
	       slice_ends_with(edited, slice_after(document, begin + raw.size - 1));
}

static void take_shape(const struct event *event, struct slice edited)
{
	struct event_filter *filter = event->filter;
	struct json_parser *json = event->guard->tools->json;
	const struct channel *open = filter->channels;

	while (open && open != event->channel)
		open = open->next;
	if (!open || event->delta_count != 1 || !differs_only_in(json, event->delta, edited) ||
		(event->walk.gathered_value && event->walk.gathered_value != event->delta))
		return;
	filter->gathered = event->walk.gathered;
	if (json_shape_take(&filter->shape, json,
		    (const json_ref[]){[VALUE_TEXT] = event->delta,
			    [VALUE_SEQUENCE] =
				    filter->numbered ? json_member(json, 0, SLICE("sequence_number")) : JSON_NONE,
			    [VALUE_PADDING] = json_member(json, 0, SLICE("obfuscation"))},
		    event->guard->arena))
		filter->repeated = event->channel;
}

static bool padding_stays(struct guard_editor *editor, const struct json_filling *filling, char *memory)
{
	const struct piece piece = {
		.bytes = json_filling_string(filling, VALUE_PADDING, memory), .traits = TEXT_REPEATED, .last = true};

	return !piece.bytes.size || slice_equal(editor->edit(editor, &piece), piece.bytes);
}

/* False: the event has to be parsed. `data` is the end of `event`. */
static bool repeat_delta(struct event_filter *filter, struct slice event, struct slice data)
{
	struct guard_editor *editor = filter->editor;
	struct json_filling filling = {0};
	char memory[JSON_SHAPE_BYTES_MAX];
	struct slice edited, written;
	struct piece piece;

	if (!filter->repeated || filter->added_events || data.size > sizeof(memory) ||
		!json_shape_match(&filter->shape, data, &filling) || !padding_stays(editor, &filling, memory))
		return false;
	piece = (struct piece){
		.bytes = json_filling_string(&filling, VALUE_TEXT, memory), .traits = filter->repeated->traits};
	if (filter->gathered)
		guard_add(editor->guard, filter->gathered, piece.bytes);
	enter_channel(filter->repeated, &piece, false);
	edited = is_empty_text(&piece) ? piece.bytes : editor->edit(editor, &piece);
	if (filter->numbered)
		filter->next_sequence = (int64_t)json_filling_number(&filling, VALUE_SEQUENCE) + 1;
	if (slice_equal(edited, piece.bytes)) {
		guard_add(editor->guard, &filter->out, event);
		return true;
	}
	written = filling.values[VALUE_TEXT];
	guard_add(editor->guard, &filter->out, slice_of(event.data, (size_t)(written.data - 1 - event.data)));
	guard_add_quoted(editor->guard, &filter->out, edited);
	guard_add(editor->guard, &filter->out,
		slice_after(event, (size_t)(written.data - event.data) + written.size + 1));
	return true;
}

/* ---- events ---- */

/* Added events shift the sequence numbers of all later ones. */
static void add_renumbered(struct event *event, struct slice document)
{
	struct event_filter *filter = event->filter;
	struct json_parser *json = event->guard->tools->json;
	struct slice number;

	if (document.data != json_document(json).data && !guard_parse(event->guard, json, document))
		return;
	number = json_raw(json, json_member(json, 0, SLICE("sequence_number")));
	guard_add(event->guard, &filter->out, slice_of(document.data, (size_t)(number.data - document.data)));
	add_sequence(filter);
	guard_add(
		event->guard, &filter->out, slice_after(document, (size_t)(number.data - document.data) + number.size));
}

static void edit_event(struct event_filter *filter, struct slice lead)
{
	struct guard *guard = filter->editor->guard;
	const struct json_parser *json = guard->tools->json;
	struct event event = {
		.walk = {.editor = filter->editor, .json = json, .out = &filter->edited, .locate = locate},
		.filter = filter,
		.guard = guard,
		.lead = lead,
		.delta = JSON_NONE,
		.type = chat_member_text(json, 0, SLICE("type"))};
	int64_t sequence = integer_member(json, 0, SLICE("sequence_number"), -1);
	struct slice document;

	filter->numbered = sequence >= 0;
	filter->next_sequence = sequence + filter->added_events;
	filter->edited.size = 0;
	filter->repeated = NULL;
	for (struct channel *channel = filter->channels; channel; channel = channel->next)
		channel->in_event = false;
	document = walk_all(&event.walk);
	close_ended(&event);
	if (filter->repeats && event.channel && !filter->added_events)
		take_shape(&event, document);
	guard_add(guard, &filter->out, lead);
	if (filter->numbered && filter->added_events) {
		add_renumbered(&event, document);
	} else {
		guard_add(guard, &filter->out, document);
		filter->next_sequence++;
	}
}

/* A tool's arguments concern every editor, so their shape is tried first. */
static void read_event(struct event_filter *filter, struct slice event, struct slice data)
{
	struct guard *guard = filter->editor->guard;
	const bool is_of_tool = filter->repeated && (filter->repeated->traits & TEXT_OF_TOOL);

	if (is_of_tool && repeat_delta(filter, event, data))
		return;
	if (filter->concerns && !filter->added_events && !filter->concerns(filter->editor, data))
		guard_add(guard, &filter->out, event);
	else if ((is_of_tool || !repeat_delta(filter, event, data)) && guard_parse(guard, guard->tools->json, data))
		edit_event(filter, slice_of(event.data, event.size - data.size));
}

/* The event's data is on its last line. */
static void pass_event(struct event_filter *filter, struct slice event)
{
	struct guard *guard = filter->editor->guard;
	const char *line_end = memrchr(event.data, '\n', event.size);
	struct slice line = slice_after(event, line_end ? (size_t)(line_end - event.data) + 1 : 0);
	struct slice data = slice_after(line, strlen("data: "));
	bool is_end = slice_starts_with(line, SLICE(SUMMARY_COMMENT)) || slice_equal(line, SLICE("data: [DONE]"));
	size_t size_before = filter->out.size;

	if (is_end)
		close_group(filter, EVERY_GROUP);
	if (is_end || slice_starts_with(line, SLICE(":")))
		guard_add(guard, &filter->out, event);
	else
		read_event(filter, event, data);
	guard_add(guard, &filter->out, SLICE("\n\n"));
	if (guard_refuses(guard))
		filter->out.size = size_before;
}

struct slice event_filter_add(struct event_filter *filter, struct slice bytes)
{
	struct guard *guard = filter->editor->guard;
	struct text *input = &filter->unfinished;
	size_t begin = 0, searched = input->size ? input->size - 1 : 0;
	const char *end;

	filter->out.size = 0;
	guard_add(guard, input, bytes);
	guard_reserve(guard, &filter->out, bytes.size);
	while (!guard_refuses(guard) && (end = search_word(slice_after(text_slice(input), searched), SLICE("\n\n")))) {
		pass_event(filter, slice_of(input->data + begin, (size_t)(end - input->data) - begin));
		begin = searched = (size_t)(end - input->data) + 2;
	}
	input->size -= begin;
	if (begin)
		memmove(input->data, input->data + begin, input->size);
	return text_slice(&filter->out);
}
