/* The steps that load stored content for a model call, and store its results. */
#ifndef ROUTE_SERVE_MODEL_CONVERSATIONS_KEEP_H
#define ROUTE_SERVE_MODEL_CONVERSATIONS_KEEP_H

#include "route/serve/call/trace.h"
#include "route/serve/model/state/queries.h"

/* keep.c */
call_step_function step_expand_references, step_references_expanded;
call_step_function step_keep_turn, step_turn_stored, step_model_keep_replay;
void keep_content(struct model_call *call);

call_step_function step_extend_conversation, step_conversation_replied; /* keep_conversation.c */
enum call_step trace_content(
	struct model_call *call, call_step_function *then); /* traced_content.c, for a step to return */

#endif
