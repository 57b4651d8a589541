/* Records a stream for the cache in its compact form, as it passes. The events themselves are never held. Pure. */
#ifndef ROUTE_CONTENT_CACHE_RECORDER_H
#define ROUTE_CONTENT_CACHE_RECORDER_H

#include "route/content/cache/compact.h"
#include "route/content/cache/entry.h"

struct cache_recorder { /* Starts zeroed. */
	struct compact_writer writer;
	struct text unfinished; /* the start of an incomplete event */
	uint64_t marks;
	bool cut; /* The stream outgrew its bound, or memory ran out. Nothing more is recorded. */
};

/* Accepts a stream that is split at any byte. `bytes_max` bounds all of it so far. */
void cache_recorder_add(struct cache_recorder *recorder, struct slice bytes, size_t bytes_max, struct arena *arena);

/* Makes the whole events so far the entry's response. Later events change none of its bytes. */
static inline void cache_recorder_fill(const struct cache_recorder *recorder, struct cache_entry *entry)
{
	entry->answer = text_slice(&recorder->writer.form);
	entry->stream_bytes = recorder->writer.stream_bytes;
	entry->survey = (struct cache_survey){entry->stream_bytes, recorder->marks};
}

#endif
