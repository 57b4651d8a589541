/* A call's way through the semantic cache (route/content/semantic/), behind a miss of the exact one. */
#ifndef ROUTE_SERVE_MODEL_SEMANTIC_H
#define ROUTE_SERVE_MODEL_SEMANTIC_H

#include "route/serve/model/cache.h"
#include "route/content/semantic/semantic.h"

struct call_semantic {
	struct model_call *call;
	call_step_function *resume; /* when the current wait ends */
	unsigned searches;
	struct slice verify_body; /* NULL data: the hit is not asked again */
	struct semantic_job job;  /* one at a time */
};

/* Holds the request, which done() releases. */
void call_semantic_send(struct model_call *call, enum semantic_verb verb, void (*done)(struct offload_job *job));
struct cache_key semantic_cache_key(const struct semantic_match *match);

/* The first use of the semantic cache refills its index, so that a gateway without one never reads all entries. */
void semantic_restore_once(struct request *request);

struct slice call_semantic_indexing(struct model_call *call); /* for its entry. NULL data: it is not to be indexed */
void call_semantic_stored(struct model_call *call, const struct cache_entry *entry);

/* semantic_verify.c: before a hit is served, and after. The first takes the view. */
void call_semantic_draw(struct model_call *call);
void call_semantic_verify(struct model_call *call);

#endif
