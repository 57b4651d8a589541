/* The vector of a question from `cache.semantic.embedding_model`, bought by a shadow. */
#ifndef ROUTE_SERVE_MODEL_SEMANTIC_EMBEDDING_H
#define ROUTE_SERVE_MODEL_SEMANTIC_EMBEDDING_H

#include "route/serve/request/request.h"
#include "route/content/semantic/semantic.h"

/* A job for the request's workspace. It borrows the text. */
void embedding_prepare_job(struct semantic_job *job, const struct request *request,
	const struct cache_settings *settings, struct slice text);

/*
 * Returns the shadow. done() follows, by the deadline at the latest, and the request is held until then. The question
 * has no vector if the call failed or is late. NULL: there is nothing to wait for.
 */
struct model_call *embedding_start(struct request *request, const struct cache_settings *settings,
	struct question *question, void (*done)(struct request *request));

#endif
