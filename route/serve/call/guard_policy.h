/* Which guardrails hold for a call. */
#ifndef ROUTE_SERVE_CALL_GUARD_POLICY_H
#define ROUTE_SERVE_CALL_GUARD_POLICY_H

#include "route/content/guardrails/guard.h"
#include "route/serve/call/call.h"

static inline void call_init_guard(const struct call *call, struct guard *guard, uint64_t seed)
{
	const struct request *request = call->request;
	const struct guardrails *const levels[] = {&request->settings->guardrails,
		request->workspace ? &request->workspace->guardrails : NULL,
		request->key->team_rules ? &request->key->team_rules->guardrails : NULL, &request->key->guardrails,
		call->endpoint ? &call->endpoint->settings->guardrails : NULL};

	guard_init(guard, levels, seed);
}

/* For a call that has nothing to check itself. The policy's patterns may not be compiled yet. */
static inline struct guard_policy call_guard_policy(const struct call *call)
{
	struct guard guard = {0};

	call_init_guard(call, &guard, 0);
	return guard.policy;
}

#endif
