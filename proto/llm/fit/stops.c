#include "proto/llm/fit/stops.h"

#include "core/arena_text.h"

#include <errno.h>

struct fit_stops *fit_stops_of(const struct chat *chat, struct arena *arena)
{
	struct fit_stops *stops = arena_zalloc(arena, sizeof(*stops));

	for (unsigned i = 0; stops && i < chat->stop_count; i++) {
		if (!chat->stops[i].size || chat->stops[i].size > FIT_STOP_BYTES_MAX)
			continue;
		stops->list[stops->count] = arena_copy(arena, chat->stops[i]);
		if (!stops->list[stops->count++].data)
			return NULL;
	}
	return stops;
}

/* The stop that ends first counts, so the result does not depend on how a stream is divided. False: there is none. */
static bool cut_text(const struct fit_stops *stops, struct slice *text)
{
	const char *begin = NULL, *end = NULL;

	for (const struct slice *stop = stops->list; text->size && stop < stops->list + stops->count; stop++) {
		const char *at = memmem(text->data, text->size, stop->data, stop->size);

		if (at && (!begin || at + stop->size < end || (at + stop->size == end && at < begin))) {
			begin = at;
			end = at + stop->size;
		}
	}
	if (begin)
		text->size = (size_t)(begin - text->data);
	return begin;
}

bool fit_stops_cut_parts(const struct fit_stops *stops, struct chat_parts *parts)
{
	for (struct chat_part *part = parts->first; part; part = part->next) {
		if (part->kind == CHAT_TEXT && cut_text(stops, &part->text)) {
			*part = (struct chat_part){
				.kind = CHAT_TEXT, .text = part->text}; /* its citations may be of the rest */
			parts->last = part;
			return true;
		}
	}
	return false;
}

/* Returns the size of the text's longest end that begins a stop. */
static size_t doubtful_bytes(const struct fit_stops *stops, struct slice text)
{
	size_t longest = 0;

	for (const struct slice *stop = stops->list; stop < stops->list + stops->count; stop++)
		for (size_t size = stop->size < text.size ? stop->size : text.size; size > longest; size--)
			if (memcmp(text.data + text.size - size, stop->data, size) == 0)
				longest = size;
	return longest;
}

static int take_text(const struct fit_stops *stops, struct fit_stopping *s, struct arena *arena, struct slice *piece)
{
	s->text.size -= s->sent_bytes;
	if (s->sent_bytes)
		memmove(s->text.data, s->text.data + s->sent_bytes, s->text.size);
	s->sent_bytes = 0;
	if (!arena_text_reserve(arena, &s->text, piece->size + 1))
		return -ENOMEM;
	text_add(&s->text, *piece);
	*piece = text_slice(&s->text);
	s->stopped = cut_text(stops, piece);
	if (s->stopped)
		s->text.size = piece->size;
	else
		piece->size -= doubtful_bytes(stops, *piece);
	s->sent_bytes = piece->size;
	return piece->size > 0;
}

int fit_stops_take_event(struct fit_stops *stops, struct arena *arena, struct chat_event *event)
{
	struct fit_stopping *s = &stops->choices[event->choice];

	if (s->stopped && event->kind == CHAT_EVENT_FINISH)
		event->finish = s->called ? CHAT_FINISH_TOOLS : CHAT_FINISH_STOP;
	if (s->stopped)
		return event->kind == CHAT_EVENT_FINISH;
	s->called |= event->kind == CHAT_EVENT_TOOL;
	return event->kind == CHAT_EVENT_TEXT ? take_text(stops, s, arena, &event->text) : 1;
}

struct slice fit_stops_release(struct fit_stops *stops, uint32_t choice)
{
	struct fit_stopping *s = &stops->choices[choice];
	struct slice held = s->text.size ? slice_after(text_slice(&s->text), s->sent_bytes) : SLICE_NONE;

	s->sent_bytes = s->text.size;
	return held;
}
