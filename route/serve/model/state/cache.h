/* What a call holds of the response cache. ../cache/ sets it, and the bill and the response read it. */
#ifndef ROUTE_SERVE_MODEL_STATE_CACHE_H
#define ROUTE_SERVE_MODEL_STATE_CACHE_H

#include "route/content/cache/digest.h"
#include "route/content/cache/shard.h"
#include "route/content/cache/playback.h"
#include "route/content/cache/policy.h"
#include "route/content/cache/recorder.h"
#include "route/serve/model/state/call.h"

struct call_cache {
	struct cache_policy policy;
	struct cache_access access;
	const struct model_settings *asked; /* NULL: `auto` */
	struct cache_key key, context;
	struct memo_name memo;
	struct slice question;   /* a copy; only its prefix unless the policy is semantic. NULL data: there is none */
	struct slice name_space; /* JSON, in the client's body: a part of the key. NULL data: none */
	bool reads, writes, wants_json;
	uint32_t version;              /* the key's version before the lookup */
	struct cache_read *read;       /* the latest lookup */
	uint64_t read_wall_ns;         /* when that lookup began */
	struct cache_vectors *vectors; /* only for embeddings */
	struct cache_item item;        /* what the call stores */
	/* What is served. A follower's entry lies in its leader's memory until it leaves. */
	enum cache_status status;
	struct cache_entry entry;
	const struct model_settings *model;
	const struct provider_settings *provider;
	struct slice model_json, dropped;
	uint32_t similarity_ppm;
	int64_t savings_nusd;
	struct playback *playback;
	bool awaits_admission; /* the call has a hit, but has not passed its limits yet */
	bool client_is_slow;
	struct timer timer; /* for a playback's next slice, or a leader's check of its followers */
	/* Single-flight. */
	struct flight *flight; /* NULL: the call is in no flight */
	unsigned flight_count;
	bool follows;
	bool lingers;                   /* the client has left, but the call goes on for its followers */
	struct cache_recorder recorder; /* of the stream from the call's own provider */
	struct stream_digest digest;    /* of the same, if it may be stored */
};

static inline bool call_is_cached(const struct model_call *call)
{
	return call->cache && call->cache->status != CACHE_MISS;
}

static inline bool call_is_followed(const struct model_call *call)
{
	return call->cache && call->cache->flight && call->cache->flight->follower_count;
}

static inline struct slice call_cache_status(const struct model_call *call)
{
	return call->cache ? slice_of_string(cache_status_name(call->cache->status)) : SLICE("bypass");
}

uint64_t cache_workspace_created_ns(const struct request *request);
struct memo_name call_memo(const struct model_call *call); /* for the guardrails too; call it on the shard */

#endif
