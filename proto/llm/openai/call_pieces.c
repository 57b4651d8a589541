/* Tool calls that come in pieces: see call_pieces.h. */
#include "proto/llm/openai/call_pieces.h"

#include "core/arena_text.h"
#include "core/search.h"
#include "proto/llm/openai/chat.h"
#include "proto/llm/repair/judge.h"
#include "proto/llm/repair/nesting.h"

enum { CALLS_MAX = 1024, NAME_BYTES_MAX = 1024, NAMES_BYTES_MAX = 32768, NO_INDEX = -1 };

struct pieced_call {
	struct pieced_call *previous, *next;
	int64_t index;   /* the provider's */
	uint32_t number; /* within its choice */
	struct text id, name, signature;
	struct text waiting;       /* arguments that are not emitted yet */
	struct chat_others others; /* that are not emitted yet */
	struct nesting nesting;
	bool name_whole, has_arguments, told;
};

struct piece {
	json_ref element, function;
	int64_t index;
	struct slice id, name, arguments, signature;
	bool typed;
	bool odd_arguments; /* `arguments` is present, but is no string */
};

static int read_piece(const struct json_parser *json, json_ref element, struct piece *piece)
{
	json_ref function = json_member(json, element, SLICE("function"));
	json_ref index = json_member(json, element, SLICE("index"));
	json_ref arguments = json_member(json, function, SLICE("arguments"));

	if (!chat_given(json, function) && chat_given(json, json_member(json, element, SLICE("custom"))))
		return -ENOTSUP;
	*piece = (struct piece){.element = element,
		.function = function,
		.index = NO_INDEX,
		.id = chat_member_text(json, element, SLICE("id")),
		.name = chat_member_text(json, function, SLICE("name")),
		.arguments = chat_openai_arguments(json, function),
		.signature = chat_openai_read_signature(json, element),
		.typed = chat_member_text(json, element, SLICE("type")).size > 0,
		.odd_arguments = arguments != JSON_NONE && json_type(json, arguments) != JSON_STRING};
	return chat_given(json, index) && !json_integer(json, index, &piece->index) ? -EPROTO : 0;
}

/* ---- which call a piece belongs to ---- */

/* Whether the piece begins a new call. `call` is the latest one that fits its index, and lacks its id. */
static bool begins_another(const struct pieced_call *call, const struct piece *piece)
{
	bool other_name = !slice_equal(piece->name, text_slice(&call->name));

	if (piece->id.size && call->id.size) /* some servers give each piece an id of its own */
		return piece->name.size || (call->nesting.closed && piece->index == NO_INDEX);
	if (!piece->name.size || !call->name.size)
		return false;
	if (call->nesting.closed && call->name_whole)
		return other_name || piece->index == NO_INDEX || !chat_is_blank(piece->arguments);
	return other_name && !call->has_arguments && piece->index == NO_INDEX && (piece->typed || call->name_whole);
}

/* NULL: the piece begins a call. */
static struct pieced_call *find_call(const struct chat_reader_choice *choice, const struct piece *piece)
{
	struct pieced_call *latest = NULL;

	for (struct pieced_call *call = choice->last_call; call; call = call->previous) {
		if (piece->index != NO_INDEX && piece->index != call->index)
			continue;
		if (!latest)
			latest = call;
		if (!piece->id.size)
			break;
		if (slice_equal(piece->id, text_slice(&call->id)))
			return call;
	}
	return latest && !begins_another(latest, piece) ? latest : NULL;
}

/* Each name is followed by a quote. A list that is cut would mislead, so too many names count as none. */
struct slice call_pieces_list_names(struct slice tools, struct arena *arena)
{
	const struct slice key = SLICE("\"name\"");
	LOCAL_TEXT(names, NAMES_BYTES_MAX);
	const char *at;

	while (!names.full && (at = search_word(tools, key))) {
		tools = slice_after(tools, (size_t)(at - tools.data) + key.size);
		while (tools.size && (tools.data[0] == ':' || (unsigned char)tools.data[0] <= ' '))
			tools = slice_after(tools, 1);
		if (!slice_starts_with(tools, SLICE("\"")))
			continue;
		tools = slice_after(tools, 1);
		text_append(&names, slice_cut(&tools, '"'), "\"");
	}
	return arena_copy(arena, text_or(&names, SLICE("")));
}

enum name_match { NAME_EQUAL = 1, NAME_LONGER = 2 };

/* Checks which of the request's tool names begin with `name`. The request's JSON view is gone by now. */
static unsigned match_name(struct chat_reader *reader, struct slice name)
{
	unsigned found = 0;

	if (!reader->tool_names.data)
		reader->tool_names = call_pieces_list_names(reader->tools, reader->arena);
	for (struct slice rest = reader->tool_names; name.size && rest.size;) {
		struct slice listed = slice_cut(&rest, '"');

		if (slice_starts_with(listed, name))
			found |= listed.size == name.size ? NAME_EQUAL : NAME_LONGER;
	}
	return found;
}

static struct pieced_call *add_call(const struct chat_telling *telling, const struct piece *piece)
{
	struct chat_reader *reader = telling->reader;
	struct chat_reader_choice *choice = &reader->choices[telling->choice];
	struct pieced_call *call = arena_alloc(reader->arena, sizeof(*call));

	if (!call)
		return NULL;
	*call = (struct pieced_call){.previous = choice->last_call,
		.index = piece->index == NO_INDEX ? choice->tool_count : piece->index,
		.number = choice->tool_count};
	if (choice->last_call)
		choice->last_call->next = call;
	else
		choice->current_call = call;
	choice->last_call = call;
	choice->tool_count++;
	reader->calls_repaired |= !piece->id.size || !piece->typed;
	return call;
}

/* ---- keeping ---- */

/* Most of these texts come in one piece, so the first takes no more memory than it needs. */
static bool append(struct arena *arena, struct text *text, struct slice more)
{
	if (more.size && !text->data)
		*text = arena_text(arena, more.size);
	else if (!arena_text_reserve(arena, text, more.size))
		return false;
	text_add(text, more);
	return !text->full;
}

static int keep_opening(struct arena *arena, struct pieced_call *call, const struct piece *piece)
{
	struct slice name = piece->name;

	if (name.size && slice_starts_with(name, text_slice(&call->name))) /* it is repeated as far as it has come */
		name = slice_after(name, call->name.size);
	if (call->name.size + name.size > NAME_BYTES_MAX)
		return -EPROTO;
	if (!call->id.size && !append(arena, &call->id, piece->id))
		return -ENOMEM;
	if (!call->signature.size && !append(arena, &call->signature, piece->signature))
		return -ENOMEM;
	return append(arena, &call->name, name) ? 0 : -ENOMEM;
}

/* Of the pieces that wait, only the first one's are kept, since a later one may repeat their names. */
static bool keep_others(const struct chat_telling *telling, struct chat_others *others, const struct piece *piece)
{
	static const char *const of_call[] = {"extra_content", "index", "function", "id", "type", NULL};
	static const char *const of_function[] = {"arguments", "name", NULL};
	const char *const *known = piece->signature.size ? of_call : of_call + 1; /* a signature is written there */
	struct arena *arena = telling->reader->arena;

	telling->reader->others = others;
	if (others->outer.size || others->inner.size)
		return true;
	return chat_add_other_members(telling->p, piece->element, known, arena, &others->outer) &&
	       chat_add_other_members(telling->p, piece->function, of_function, arena, &others->inner);
}

/* Tracks the nesting of a piece's arguments and returns them. A leading blank or "null" is skipped. */
static struct slice follow_arguments(struct pieced_call *call, struct slice arguments)
{
	if (!call->has_arguments && judge_no_arguments(arguments))
		return SLICE_NONE;
	call->has_arguments = true;
	for (size_t i = 0; i < arguments.size; i++)
		nesting_step(&call->nesting, arguments.data[i]);
	return arguments;
}

/*
 * Decides whether a name is complete, when it begins and when arguments do. The request's tool names decide; where they
 * cannot, arguments end a name.
 */
static void follow_name(struct chat_reader *reader, struct pieced_call *call)
{
	unsigned match = match_name(reader, text_slice(&call->name));

	call->name_whole = call->has_arguments ? call->name.size && match != NAME_LONGER : match == NAME_EQUAL;
}

/* ---- telling ---- */

static void tell_opening(const struct chat_telling *telling, struct pieced_call *call)
{
	LOCAL_TEXT(made, CALL_ID_BYTES);

	if (call->told)
		return;
	call->told = true;
	if (judge_needs_call_id(telling->reader->ids, text_slice(&call->id))) {
		judge_make_call_id(telling->reader->ids.seed, telling->choice * CALLS_MAX + call->number, &made);
		telling->reader->calls_repaired = true;
	}
	telling->reader->others = &call->others;
	chat_tell(telling, (struct chat_event){.kind = CHAT_EVENT_TOOL,
				   .id = text_slice(made.size ? &made : &call->id),
				   .name = text_slice(&call->name),
				   .signature = text_slice(&call->signature),
				   .error = JSON_NONE});
	chat_tell_text(telling, CHAT_EVENT_ARGUMENTS, text_slice(&call->waiting));
}

/* A call's turn comes when the arguments of the one before it are complete. */
static void tell_ready(const struct chat_telling *telling, struct chat_reader_choice *choice)
{
	while (choice->current_call->name_whole) {
		tell_opening(telling, choice->current_call);
		if (!choice->current_call->nesting.closed || !choice->current_call->next)
			return;
		choice->current_call = choice->current_call->next;
	}
}

static int add_piece(const struct chat_telling *telling, struct pieced_call *call, const struct piece *piece)
{
	struct chat_reader *reader = telling->reader;
	struct chat_reader_choice *choice = &reader->choices[telling->choice];
	bool had_name = call->name.size, had_arguments = call->has_arguments;
	int err = call->told ? 0 : keep_opening(reader->arena, call, piece);
	struct slice arguments = follow_arguments(call, piece->arguments);

	if (err)
		return err;
	if (reader->passing && !keep_others(telling, &call->others, piece))
		return -ENOMEM;
	if (!call->name_whole && !had_arguments && (!had_name || call->has_arguments))
		follow_name(reader, call);
	reader->calls_repaired |= piece->index != call->number || piece->odd_arguments ||
				  arguments.size != piece->arguments.size ||
				  (call->told && (piece->name.size || piece->id.size));
	if (!call->told)
		err = append(reader->arena, &call->waiting, arguments) ? 0 : -ENOMEM;
	else if (call == choice->current_call)
		chat_tell_text(telling, CHAT_EVENT_ARGUMENTS, arguments);
	else if (!chat_is_blank(arguments))
		err = -EPROTO;
	if (!err)
		tell_ready(telling, choice);
	reader->calls_repaired |= !call->told;
	return err;
}

static int take_element(const struct chat_telling *telling, json_ref element)
{
	const struct chat_reader_choice *choice = &telling->reader->choices[telling->choice];
	struct pieced_call *call;
	struct piece piece;
	int err = read_piece(telling->p, element, &piece);

	if (err)
		return err;
	call = find_call(choice, &piece);
	if (call)
		return add_piece(telling, call, &piece);
	if (!piece.id.size && !piece.name.size && !piece.arguments.size) {
		telling->reader->calls_repaired = true;
		return 0;
	}
	if (choice->tool_count == CALLS_MAX)
		return -EPROTO;
	call = add_call(telling, &piece);
	return call ? add_piece(telling, call, &piece) : -ENOMEM;
}

int call_pieces_take(const struct chat_telling *telling, json_ref delta)
{
	const struct json_parser *json = telling->p;
	json_ref list = json_member(json, delta, SLICE("tool_calls"));
	int err = 0;

	for (json_ref at = chat_first(json, list); at != JSON_NONE && !err; at = json_next(json, at))
		err = take_element(telling, at);
	return err;
}

bool call_pieces_find_delta(const struct chat_telling *telling, json_ref element, struct chat_delta *delta)
{
	const struct chat_reader_choice *choice = &telling->reader->choices[telling->choice];
	const struct json_parser *json = telling->p;
	struct pieced_call *call = choice->last_call;
	struct piece piece;

	if (!call || call != choice->current_call || !call->told || !call->has_arguments ||
		json_next(json, element) != JSON_NONE || read_piece(json, element, &piece) < 0 || piece.id.size ||
		piece.name.size || find_call(choice, &piece) != call)
		return false;
	delta->kind = CHAT_EVENT_ARGUMENTS;
	delta->text = json_member(json, json_member(json, element, SLICE("function")), SLICE("arguments"));
	delta->nesting = &call->nesting;
	return json_is(json, delta->text, JSON_STRING);
}

int call_pieces_complete(const struct chat_telling *telling)
{
	struct chat_reader_choice *choice = &telling->reader->choices[telling->choice];

	for (struct pieced_call *call = choice->current_call; call; call = call->next) {
		if (!call->name.size)
			return -EPROTO;
		choice->current_call = call;
		call->name_whole = true;
		tell_opening(telling, call);
		if (call->has_arguments)
			continue;
		telling->reader->calls_repaired = true;
		chat_tell_text(telling, CHAT_EVENT_ARGUMENTS, follow_arguments(call, SLICE("{}")));
	}
	return 0;
}

int call_pieces_finish(const struct chat_telling *telling, enum chat_finish finish)
{
	int err = call_pieces_complete(telling);

	if (!err)
		chat_tell_finish(telling, finish);
	return err;
}
