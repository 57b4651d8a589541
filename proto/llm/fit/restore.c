/* Undoing in an answer what was changed in its request: see restore.h. */
#include "proto/llm/fit/restore.h"

#include "core/arena_text.h"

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

static void restore_choice(const struct fit_changes *changes, struct chat_answer *answer)
{
	bool called = false;

	restore_format(changes, &answer->parts);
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

void fit_restore_answer(const struct fit_changes *changes, struct chat_answer *answer)
{
	for (; answer; answer = answer->next)
		restore_choice(changes, answer);
}

bool fit_restore_event(struct fit_changes *changes, struct chat_event *event)
{
	uint32_t choice = 1u << event->choice;

	if (event->kind == CHAT_EVENT_TOOL && is_format_tool(changes, event->name)) {
		changes->in_format |= choice;
		changes->repeats |= changes->answered & choice;
		changes->answered |= choice;
		return false;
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
	return true;
}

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
