/*
 * Files that a request names by id. If the gateway handed an id out to the caller (route/content/assets/), the call may
 * name it at a shared credential too, and goes to the credential that has the file. A line of a batch is bound to its
 * batch's credential in the same way.
 */
#ifndef ROUTE_SERVE_MODEL_ROUTING_ASSETS_H
#define ROUTE_SERVE_MODEL_ROUTING_ASSETS_H

#include "route/content/assets/asset.h"
#include "route/routing/deployments/references.h"
#include "route/serve/model/state/call.h"

struct call_assets {
	struct model_call *call;
	const struct dialect *batch_dialect; /* of its line */
	struct line *line;                   /* ../line.h; NULL: the call is no line of a batch */
	uint64_t credential;                 /* input_name() of the only one that may serve; 0: any */
	struct file_references files;
	bool looked_up, all_known;
	struct asset_owner owner;
	struct records_work work;
};

struct asset_owner request_asset_owner(const struct request *request);

/* For a payload with references: notes its files, and returns a field whose reference is not known. Either thread. */
struct slice assets_sift_references(struct model_call *call);

static inline bool assets_need_lookup(const struct model_call *call)
{
	return call->assets && call->assets->files.count && !call->assets->looked_up;
}

enum call_step assets_look_up(struct model_call *call); /* in CALL_PLAN, which step_assets_found() resumes */
call_step_function step_assets_found;

/* False: payload.problem says why the candidate cannot serve. Needs call->assets. */
bool assets_allow(struct model_call *call, const struct candidate *candidate);

#endif
