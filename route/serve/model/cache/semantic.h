/* A call's path through the semantic cache (route/content/semantic/), after a miss in the exact cache. */
#ifndef ROUTE_SERVE_MODEL_CACHE_SEMANTIC_H
#define ROUTE_SERVE_MODEL_CACHE_SEMANTIC_H

#include "route/serve/model/cache/cache.h"
#include "route/content/semantic/semantic.h"

struct call_semantic {
	struct model_call *call;
	call_step_function *resume; /* runs when the current wait ends */
	unsigned searches;
	struct slice verify_body; /* NULL data: the hit is not verified */
	struct semantic_job job;  /* one at a time */
};

/* Holds the request, which done() releases. */
void call_semantic_send(struct model_call *call, enum semantic_verb verb, void (*done)(struct offload_job *job));
struct cache_key semantic_cache_key(const struct semantic_match *match);

/* The index is rebuilt on first use, so that a gateway without a semantic cache never reads all entries. */
void semantic_restore_once(struct request *request);

struct slice call_semantic_indexing(struct model_call *call); /* for the entry; NULL data: do not index it */
void call_semantic_stored(struct model_call *call, const struct cache_entry *entry);

/* semantic_verify.c: call the first before a hit is served (it takes the view), and the second after. */
void call_semantic_draw(struct model_call *call);
void call_semantic_verify(struct model_call *call);
call_step_function step_semantic, step_semantic_resume;

#endif
