/*
 * Files that a request names by id. If the gateway handed an id out to the caller (route/content/provider_objects/),
 * the call may name it at a shared credential too, and goes to the credential that has the file. A line of a batch is
 * bound to its batch's credential in the same way.
 */
#ifndef ROUTE_SERVE_MODEL_ROUTING_PROVIDER_OBJECTS_H
#define ROUTE_SERVE_MODEL_ROUTING_PROVIDER_OBJECTS_H

#include "route/content/provider_objects/provider_object.h"
#include "route/routing/deployments/references.h"
#include "route/serve/model/state/call.h"

struct call_objects {
	struct model_call *call;
	const struct dialect *batch_dialect; /* of its line */
	struct line *line;                   /* ../line.h; NULL: the call is no line of a batch */
	uint64_t credential;                 /* input_name() of the only one that may serve; 0: any */
	struct file_references files;
	bool looked_up, all_known;
	struct object_owner owner;
	struct records_work work;
};

struct object_owner request_object_owner(const struct request *request);

/* For a payload with references: notes its files, and returns a field whose reference is not known. Either thread. */
struct slice objects_sift_references(struct model_call *call);

static inline bool objects_need_lookup(const struct model_call *call)
{
	return call->objects && call->objects->files.count && !call->objects->looked_up;
}

enum call_step objects_look_up(struct model_call *call); /* in CALL_PLAN, which step_objects_found() resumes */
call_step_function step_objects_found;

/* False: payload.problem says why the candidate cannot serve. Needs call->objects. */
bool objects_allow(struct model_call *call, const struct candidate *candidate);

#endif
