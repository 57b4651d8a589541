/*
 * Tells an entry's answer to another client, with ids of its own. In the same dialect and form it is edited, and keeps
 * all that the provider sent. Otherwise it passes through the neutral form; so does every answer of the Responses API,
 * which repeats its request. Each function takes the view.
 */
#ifndef ROUTE_CONTENT_CACHE_PLAYBACK_H
#define ROUTE_CONTENT_CACHE_PLAYBACK_H

#include "route/content/cache/convert.h"
#include "route/content/cache/entry.h"

struct playback {
	/* The caller's, with zeros in the rest. */
	struct arena *arena;
	struct json_parser *json;
	enum api api;
	bool stream;
	struct chat_frame frame;
	/* What was written. The caller may empty it between two reads. */
	struct text out;
	size_t read_bytes; /* of the answer */
	/* Its own. */
	struct slice id_json, created_json;
	struct text line; /* a padded copy of what is parsed */
	struct chat_sink sink;
	struct chat_reader reader;
	struct chat_writer writer;
	struct collector *collector;
};

/* Called as a stream grows, it leaves less than PLAYBACK_SURVEY_BYTES for playback_is_faithful() to search. */
enum { PLAYBACK_SURVEY_BYTES = 32 * 1024 };
void playback_survey(struct cache_survey *survey, struct slice events);

/* False: this client would lose something of the answer, or of what may follow in one that is not `complete`. */
bool playback_is_faithful(const struct cache_entry *entry, bool complete, enum api api, bool stream);

/* These give 0, -EPROTO or -ENOMEM. */
int playback_begin(struct playback *playback);

/* Reads the next whole events of a streamed entry, about so many bytes. It reads nothing if there is none. */
int playback_read(struct playback *playback, const struct cache_entry *entry, size_t bytes);

/* Writes the rest. `summary` is the member x-llm-gateway. A stream's last event is left to the caller. */
int playback_end(struct playback *playback, const struct cache_entry *entry, struct slice summary, struct slice *last);

/* For those who only look at an entry, and so need no playback_begin(). The parts of `answer` may lie in the view. */
int playback_collect(struct playback *playback, const struct cache_entry *entry, struct chat_answer *answer);
int playback_parse_next(struct playback *playback, const struct cache_entry *entry); /* body or event. 1; 0: no more */
struct slice playback_text(struct playback *playback, const struct chat_answer *answer); /* in `out` */

/* What a chat's first answer says. NULL data: it has no text, or memory is out. */
struct slice cache_entry_text(const struct cache_entry *entry, struct arena *arena, struct json_parser *json);

#endif
