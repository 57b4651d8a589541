/* Undoing in an answer what was changed in its request: see restore.h. */
#include "proto/llm/fit/restore.h"

#include "core/arena_text.h"
#include "proto/llm/chat/chat.h"
#include "proto/llm/fit/stops.h"

struct fit_known_word **fit_link_of(struct fit_known_word **words, uint64_t hash)
{
	for (uint64_t bits = hash; *words && (*words)->hash != hash; bits >>= 1)
		words = &(*words)->children[bits & 1];
	return words;
}

struct slice fit_alias(struct fit_known_word *names, struct slice name, struct slice otherwise)
{
	const struct fit_known_word *known = names ? *fit_link_of(&names, chat_hash(name)) : NULL;

	return known ? known->alias : otherwise;
}

/* The output ends with a whole key. False: memory is out. */
static bool rename_key(struct fit_renaming *r, struct fit_known_word *names, struct arena *arena, size_t rest_bytes)
{
	struct slice key = slice_of(r->out.data + r->ready_bytes + 1, r->out.size - r->ready_bytes - 2), alias;
	char *plain = arena_alloc(arena, key.size + 1);

	if (plain && json_check_escapes(key.data, key.data + key.size))
		key = slice_of(plain, json_unescape(key, plain));
	alias = fit_alias(names, key, SLICE_NONE);
	if (!plain || !arena_text_reserve(arena, &r->out, alias.size + rest_bytes))
		return false;
	if (alias.data)
		r->out.size = r->ready_bytes;
	text_add(&r->out, alias);
	return true;
}

bool fit_rename_arguments(
	struct fit_renaming *r, struct fit_known_word *names, struct arena *arena, struct slice *piece)
{
	if (!names)
		return true;
	r->out.size -= r->ready_bytes;
	if (r->ready_bytes)
		memmove(r->out.data, r->out.data + r->ready_bytes, r->out.size);
	r->ready_bytes = 0;
	if (!arena_text_reserve(arena, &r->out, piece->size + 1))
		return false;
	for (size_t i = 0; i < piece->size; i++) {
		char c = piece->data[i];

		nesting_step(&r->nesting, c);
		text_char(&r->out, c);
		if (r->nesting.depth == 1 && !r->nesting.in_string && (c == ':' || c == ','))
			r->in_value = c == ':';
		if (r->in_key && !r->nesting.in_string && !rename_key(r, names, arena, piece->size - i))
			return false;
		r->in_key = r->nesting.in_string && !r->in_value;
		if (!r->in_key)
			r->ready_bytes = r->out.size;
	}
	*piece = slice_of(r->out.data, r->ready_bytes);
	return true;
}

static const struct chat_tool_origin *restore(const struct fit_rename *renames, struct slice *word)
{
	for (; renames; renames = renames->next) {
		if (slice_equal(renames->sent, *word)) {
			*word = renames->original;
			return renames->origin;
		}
	}
	return NULL;
}

static bool is_format_tool(const struct fit_changes *changes, struct slice name)
{
	return changes->format_tool.data && slice_equal(name, changes->format_tool);
}

/* The first call of the format tool becomes the answer's only text: anything beside it would not be JSON. */
static void restore_format(const struct fit_changes *changes, struct chat_parts *parts)
{
	struct chat_part *call = parts->first;

	while (call && !is_format_tool(changes, call->name))
		call = call->next;
	if (!call)
		return;
	for (struct chat_part **link = &parts->first, *part; (part = *link);) {
		if (part != call && (part->kind == CHAT_TEXT || is_format_tool(changes, part->name))) {
			*link = part->next;
		} else {
			parts->last = part;
			link = &part->next;
		}
	}
	*call = (struct chat_part){.next = call->next, .kind = CHAT_TEXT, .text = call->arguments};
}

static void remove_thoughts(struct chat_parts *parts)
{
	parts->last = NULL;
	for (struct chat_part **link = &parts->first, *part; (part = *link);) {
		if (part->kind == CHAT_THINKING || part->kind == CHAT_REDACTED_THINKING) {
			*link = part->next;
		} else {
			parts->last = part;
			link = &part->next;
		}
	}
}

static void restore_choice(const struct fit_changes *changes, struct chat_answer *answer)
{
	bool called = false;

	restore_format(changes, &answer->parts);
	if (changes->hides_thoughts)
		remove_thoughts(&answer->parts);
	if (changes->stops && fit_stops_cut_parts(changes->stops, &answer->parts))
		answer->finish = CHAT_FINISH_TOOLS; /* unless it has no call before the cut */
	for (struct chat_part *part = answer->parts.first; part; part = part->next) {
		if (part->kind != CHAT_TOOL_CALL)
			continue;
		called = true;
		part->origin = restore(changes->names, &part->name);
		restore(changes->ids, &part->id);
	}
	if (answer->finish == CHAT_FINISH_TOOLS && !called)
		answer->finish = CHAT_FINISH_STOP;
}

int fit_restore_answer(const struct fit_changes *changes, struct arena *arena, struct chat_answer *answer)
{
	for (; answer; answer = answer->next) {
		for (struct chat_part *part = answer->parts.first; part; part = part->next)
			if (part->kind == CHAT_TOOL_CALL && !fit_rename_arguments(&(struct fit_renaming){0},
								    changes->parameters, arena, &part->arguments))
				return -ENOMEM;
		restore_choice(changes, answer);
	}
	return 0;
}

int fit_restore_event(struct fit_changes *changes, struct arena *arena, struct chat_event *event)
{
	struct fit_renaming *renaming = &changes->renamings[event->choice];
	uint32_t choice = 1u << event->choice;

	if (event->kind == CHAT_EVENT_THINKING || event->kind == CHAT_EVENT_SIGNATURE ||
		event->kind == CHAT_EVENT_REDACTED)
		return !changes->hides_thoughts;
	if (event->kind == CHAT_EVENT_TOOL)
		*renaming = (struct fit_renaming){0};
	if (event->kind == CHAT_EVENT_ARGUMENTS &&
		!fit_rename_arguments(renaming, changes->parameters, arena, &event->text))
		return -ENOMEM;
	if (event->kind == CHAT_EVENT_TOOL && is_format_tool(changes, event->name)) {
		changes->in_format |= choice;
		changes->repeats |= changes->answered & choice;
		changes->answered |= choice;
		return 0;
	}
	if (event->kind == CHAT_EVENT_TOOL) {
		changes->in_format &= ~choice;
		changes->called |= choice;
		event->origin = restore(changes->names, &event->name);
		restore(changes->ids, &event->id);
	}
	if (event->kind == CHAT_EVENT_ARGUMENTS && (changes->in_format & choice)) {
		event->kind = CHAT_EVENT_TEXT;
		return !(changes->repeats & choice);
	}
	if (event->kind == CHAT_EVENT_FINISH && event->finish == CHAT_FINISH_TOOLS && !(changes->called & choice))
		event->finish = CHAT_FINISH_STOP;
	return 1;
}

void fit_note_streamed(struct fit_unenforced *format, struct arena *arena, const struct chat_event *event)
{
	if (!format->schema.data || event->choice)
		return;
	if (event->kind == CHAT_EVENT_TEXT && arena_text_reserve(arena, &format->streamed, event->text.size))
		text_add(&format->streamed, event->text);
	else if (event->kind == CHAT_EVENT_FINISH)
		format->stopped = event->finish == CHAT_FINISH_STOP && !format->unchecked;
	else
		format->unchecked |= event->kind == CHAT_EVENT_TEXT || event->kind == CHAT_EVENT_REFUSAL ||
				     event->kind == CHAT_EVENT_TOOL;
}

/* A stream holds back the model's first 1,024 bytes of text, which are left out if it then calls the format's tool. */
bool fit_hold_text(struct fit_changes *changes, struct arena *arena, const struct chat_event *event)
{
	enum { PREAMBLE_BYTES_MAX = 1024 }; /* more is the answer of a model that ignores the tool */
	struct text *held = &changes->held[event->choice];

	if (changes->answered >> event->choice & 1)
		return true;
	if (!changes->format_tool.data || changes->released >> event->choice & 1)
		return false;
	if (!held->data)
		*held = arena_text(arena, PREAMBLE_BYTES_MAX);
	if (held->full || event->text.size > held->capacity - held->size)
		return false;
	text_add(held, event->text);
	return true;
}

struct slice fit_release_text(struct fit_changes *changes, uint32_t choice)
{
	if ((changes->answered | changes->released) >> choice & 1)
		return SLICE_NONE;
	changes->released |= 1u << choice;
	return text_slice(&changes->held[choice]);
}
