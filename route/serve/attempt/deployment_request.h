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

/* Whose failures are kept from their colleagues. A team's people all call as one key. */
static inline const char *deployment_request_caller(const struct request *request)
{
	if (request->person)
		return request->person->user;
	return request->key ? request->key->id : NULL;
}

/* Each family of APIs counts by itself. A workspace's callers who have not signed in count as one person. */
static inline struct retrier deployment_request_retrier(const struct request *request, enum api api)
{
	uint32_t workspace = (uint32_t)(party_number(request->key->workspace) >> 32) + api_families[api];
	uint32_t person = request->person ? (uint32_t)party_number(request->person->user) : 0;

	return (struct retrier){{[RETRY_WORKSPACE] = workspace, [RETRY_PERSON] = workspace ^ person}};
}

/* VERDICT_CHOSEN, or why the candidate takes no call now. `tokens` is an estimate of the prompt's size. */
static inline enum receipt_verdict deployment_request_begin(struct deployment_call *call, const struct request *request,
	const struct candidate *candidate, enum api api, uint64_t tokens)
{
	bool shared = tenant_workspace_count(request->snapshot->keys) > 1;
	const struct deployment_ask ask = {.view = request->snapshot->deployments,
		.option = candidate->option,
		.api = api,
		.workspace = shared ? party_number(request->key->workspace) : 0,
		.caller = deployment_request_caller(request),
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
