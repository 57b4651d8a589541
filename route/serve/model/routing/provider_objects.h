/*
 * How a model call obeys route/serve/call/named_objects.h. If it names its caller's own files, it goes to the
 * credential that has them. A line of a batch is bound to its batch's credential in the same way.
 */
#ifndef ROUTE_SERVE_MODEL_ROUTING_PROVIDER_OBJECTS_H
#define ROUTE_SERVE_MODEL_ROUTING_PROVIDER_OBJECTS_H

#include "route/serve/call/named_objects.h"
#include "route/serve/model/state/call.h"

struct call_objects {
	const struct dialect *batch_dialect; /* of its line */
	struct line *line;                   /* ../line.h; NULL: the call is no line of a batch */
	struct named_objects named;
};

/* Sets call->body.survey.reference from the payload in the view. On either thread. CALL_NEXT or CALL_REFUSE. */
enum call_step objects_survey(struct model_call *call);

static inline bool objects_need_lookup(const struct model_call *call)
{
	return call->objects && named_objects_need_lookup(&call->objects->named);
}

enum call_step objects_look_up(struct model_call *call); /* in CALL_PLAN, which step_objects_found() resumes */
call_step_function step_objects_found;

/* False: payload.problem says why the candidate cannot serve. Needs call->objects. */
bool objects_allow(struct model_call *call, const struct candidate *candidate);

#endif
