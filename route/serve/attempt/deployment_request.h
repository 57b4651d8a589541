/*
 * A request to a deployment as routing sees it: an attempt of a call, or the handshake of a realtime
 * session. Both are admitted, judged and logged here.
 */
#ifndef ROUTE_SERVE_ATTEMPT_DEPLOYMENT_REQUEST_H
#define ROUTE_SERVE_ATTEMPT_DEPLOYMENT_REQUEST_H

#include "route/control/tenancy/tenant_index.h"
#include "route/oidc/person.h"
#include "route/routing/deployments/call.h"
#include "route/routing/deployments/plan.h"
#include "route/serve/attempt/failure.h"
#include "route/serve/request/request.h"

/*
 * Whose failures are kept from the others. Two parties together can close a deployment for all, so a workspace is
 * divided into its people and keys only if there is no other. 0: the gateway has neither teams nor people.
 */
static inline uint64_t deployment_request_party(const struct request *request)
{
	const struct tenant_index *tenants = request->snapshot->keys;

	if (tenant_workspace_count(tenants) > 1)
		return workspace_number(request->key->workspace);
	if (!tenants->by_id[TENANT_TEAM].count && !request->settings->access.callers.issuer_count)
		return 0;
	return workspace_number(request->person ? request->person->user : request->key->id);
}

/* VERDICT_CHOSEN, or why the candidate takes no call now. `tokens` is an estimate of the prompt's size. */
static inline enum receipt_verdict deployment_request_begin(struct deployment_call *call, const struct request *request,
	const struct candidate *candidate, enum api api, uint64_t tokens)
{
	const struct deployment_ask ask = {.view = request->snapshot->deployments,
		.option = candidate->option,
		.api = api,
		.party = deployment_request_party(request),
		.tokens = tokens,
		.last_resort = candidate->last_resort};

	return deployment_call_begin(call, &ask, request->worker->health);
}

/* What a failure says about its deployment, as far as the failure alone tells. */
enum deployment_outcome deployment_request_outcome(const struct failure *failure);

/* Completes `end`, whose outcome is set. `reached`: the provider got the request. */
void deployment_request_describe_failure(struct deployment_end *end, const struct failure *failure, bool reached);

/* Accepts a call that has not begun, or has ended. */
void deployment_request_end(
	struct deployment_call *call, const struct deployment_end *end, const struct worker *worker);

/* As deployment_call_take_content(), and logs a change. */
void deployment_request_take_content(struct deployment_call *call, const struct worker *worker);

#endif
