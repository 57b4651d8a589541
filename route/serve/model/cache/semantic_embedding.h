/* Gets a question's vector from `cache.semantic.embedding_model` through a shadow call. */
#ifndef ROUTE_SERVE_MODEL_CACHE_SEMANTIC_EMBEDDING_H
#define ROUTE_SERVE_MODEL_CACHE_SEMANTIC_EMBEDDING_H

#include "route/serve/request/request.h"
#include "route/content/semantic/semantic.h"

/* Prepares a job for the request's workspace. The job borrows `text`. */
void embedding_prepare_job(struct semantic_job *job, const struct request *request,
	const struct cache_settings *settings, struct slice text);

/*
 * Returns the shadow, or NULL if there is nothing to wait for. done() runs by the deadline at the latest, and the
 * request is held until then. The question has no vector if the call failed or is late.
 */
struct model_call *embedding_start(struct request *request, const struct cache_settings *settings,
	struct question *question, void (*done)(struct request *request));

#endif
