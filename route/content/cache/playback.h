/*
 * Replays a cached response to another client, with new ids. In the same dialect and form (streamed or whole) it is
 * only edited, and keeps all that the provider sent. Otherwise it passes through the neutral form, as does every
 * response of the Responses API, which echoes its request. Each function overwrites the shard's JSON view.
 */
#ifndef ROUTE_CONTENT_CACHE_PLAYBACK_H
#define ROUTE_CONTENT_CACHE_PLAYBACK_H

#include "proto/json/shape.h"
#include "route/content/cache/compact.h"
#include "route/content/cache/convert.h"
#include "route/content/cache/entry.h"

struct playback {
	/* The caller sets these and zeroes the rest. */
	struct arena *arena;
	struct json_parser *json;
	enum api api;
	bool stream;
	bool reads_digest; /* The entry's events are the lines of a digest. Only for playback_collect(). */
	struct chat_frame frame;
	/* The output so far. The caller may empty it between two reads. */
	struct text out;
	size_t read_bytes; /* how much of the entry's response was read, as its client got it */
	/* Private. */
	struct slice id_json, created_json;
	struct slice line; /* the padded document being read */
	struct text copy;  /* of the one that was parsed last */
	struct chat_sink sink;
	struct chat_reader reader;
	struct chat_writer writer;
	struct cache_collector *collector;
	struct compact_reader compact;
	bool has_shape;           /* An event with the `shape` of the latest one needs no parsing. */
	struct chat_delta delta;  /* what that event said, if it was converted */
	struct json_edits *edits; /* its edits, if it was edited */
	struct json_shape shape;
	struct slice held; /* for the end: Gemini's event that may be the last, message_stop, or a usage chunk */
};

/* A bit for each of a few features that these whole events have. The marks of a stream are those of its events. */
uint64_t playback_marks(struct slice events);

/* Whether any choice of the response reached its limit or was filtered. */
bool playback_has_cut_choice(const struct cache_entry *entry);

/* Whether this client gets the response with all of the provider's members. */
bool playback_is_edited(const struct cache_entry *entry, enum api api, bool stream);

/* False: this client would lose part of the response or, unless it is `complete`, part of what may follow. */
bool playback_is_faithful(const struct cache_entry *entry, bool complete, enum api api, bool stream);

/* These return 0, -EPROTO or -ENOMEM. */
int playback_begin(struct playback *playback);

/* Reads about `bytes` of whole events from a streamed entry. Reads nothing if no whole event is left. */
int playback_read(struct playback *playback, const struct cache_entry *entry, size_t bytes);

/* Writes the rest. `summary` is the member x-llm-gateway. A stream's last event goes to *last for the caller. */
int playback_end(struct playback *playback, const struct cache_entry *entry, struct slice summary, struct slice *last);

/* These only inspect an entry and need no playback_begin(). The parts of `answer` may point into the view. */
int playback_collect(struct playback *playback, const struct cache_entry *entry, struct chat_answer *answer);
/* Body or event; 1, or 0 at the end. */
int playback_parse_next(struct playback *playback, const struct cache_entry *entry);
struct slice playback_text(struct playback *playback, const struct chat_answer *answer); /* written to `out` */

/* Returns the text of a chat response's first choice. NULL data: it has no text, or out of memory. */
struct slice cache_entry_text(const struct cache_entry *entry, struct arena *arena, struct json_parser *json);

#endif
