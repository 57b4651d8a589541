/* One cached response, and its encoding in memory and in the vault. Pure. */
#ifndef ROUTE_CONTENT_CACHE_ENTRY_H
#define ROUTE_CONTENT_CACHE_ENTRY_H

#include "core/clock.h"
#include "proto/llm/chat/answer.h"

enum {
	CACHE_WHOLE_BYTES_MAX = 512 * 1024,
	CACHE_STREAM_BYTES_MAX = 4 << 20,
	CACHE_PREFIX_BYTES = 256, /* how much of its question an exact entry keeps, for purges */
};

/* The playback_marks() of the first `bytes` of a response. */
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
	uint64_t server;       /* a hash of the provider's base URL at that time; 0: unknown */
	uint64_t stream_bytes; /* if `answer` is in the form of compact.h, the size of its events; otherwise 0 */
	struct slice workspace, key_id, model, provider;
	struct slice dropped; /* the value of X-Gateway-Dropped */
	struct slice question;
	struct slice indexing; /* from cache_indexing_encode(); empty: the question is in no semantic index */
	struct slice answer;   /* in the first client's dialect: a body, events, or the JSON of one vector */
};

static inline size_t cache_entry_answer_bytes(const struct cache_entry *entry)
{
	return entry->stream_bytes ? entry->stream_bytes : entry->answer.size;
}

struct slice cache_entry_encode(const struct cache_entry *entry, struct arena *arena); /* NULL data: out of memory */

/* The entry points into `bytes`, and its response is their tail. False: they are not an entry of a known version. */
bool cache_entry_decode(struct slice bytes, struct cache_entry *entry);

/* True for a future time that only a wrong clock can have written. The 60 s allow for the skew of other nodes. */
static inline bool cache_time_is_void(uint64_t written_wall_ns, uint64_t now_wall_ns)
{
	return written_wall_ns > now_wall_ns + 60 * NS_PER_S;
}

static inline struct slice cache_prefix(struct slice question)
{
	return slice_of(question.data, question.size < CACHE_PREFIX_BYTES ? question.size : CACHE_PREFIX_BYTES);
}

#endif
