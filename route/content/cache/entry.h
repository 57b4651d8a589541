/* One cached answer, and the bytes that memory and the vault hold of it. Pure. */
#ifndef ROUTE_CONTENT_CACHE_ENTRY_H
#define ROUTE_CONTENT_CACHE_ENTRY_H

#include "core/clock.h"
#include "proto/llm/chat/answer.h"

enum {
	CACHE_WHOLE_BYTES_MAX = 512 * 1024,
	CACHE_STREAM_BYTES_MAX = 4 << 20,
	CACHE_PREFIX_BYTES = 256, /* of a question, which an exact entry keeps for a purge */
};

/* What playback_survey() has found in the beginning of an answer. */
struct cache_survey {
	uint64_t bytes, marks;
};

struct cache_entry {
	enum api api;
	bool streamed;
	enum chat_finish finish;
	uint64_t stored_ns, expires_ns; /* wall */
	int64_t cost_nusd;
	struct usage usage;
	struct cache_survey survey;
	uint64_t server; /* a hash of the base URL that its provider had; 0: not known */
	struct slice workspace, key_id, model, provider;
	struct slice dropped; /* as X-Gateway-Dropped told it */
	struct slice question;
	struct slice indexing; /* of cache_indexing_encode(); empty: the question is in no semantic index */
	struct slice answer;   /* as its first client's dialect has it: a body, events, or the JSON of one vector */
};

struct slice cache_entry_encode(const struct cache_entry *entry, struct arena *arena); /* NULL data: memory is out */

/* The entry points into `bytes`, and its answer ends where they do. False: they are no entry of a known version. */
bool cache_entry_decode(struct slice bytes, struct cache_entry *entry);

/* A time that only a wrong clock can have written. The allowance is for the clocks of other nodes. */
static inline bool cache_time_is_void(uint64_t written_wall_ns, uint64_t now_wall_ns)
{
	return written_wall_ns > now_wall_ns + 60 * NS_PER_S;
}

static inline struct slice cache_prefix(struct slice question)
{
	return slice_of(question.data, question.size < CACHE_PREFIX_BYTES ? question.size : CACHE_PREFIX_BYTES);
}

#endif
