/*
 * What a policy demands of a request, in a form that can be stored. Content that was checked once and is used later,
 * such as a batch's file, keeps the demands that it has passed, and demands_cover() says whether those still suffice.
 *
 * Patterns, URLs and the entries of lists are kept as hashes, so the bytes show no secret. Two patterns that are
 * written differently count as different, whatever they match. Pure.
 */
#ifndef ROUTE_CONTENT_GUARDRAILS_DEMANDS_H
#define ROUTE_CONTENT_GUARDRAILS_DEMANDS_H

#include "route/content/guardrails/guard.h"

/* Empty: the policy lets every request pass unchanged. NULL data: out of memory. */
struct slice demands_encode(const struct guard_policy *policy, struct arena *arena);

/* Whether a request that has passed `passed` would pass `wanted` too. */
bool demands_cover(struct slice passed, struct slice wanted);

/* Such a policy cannot be kept where responses reach the client unread. demands_encode() leaves this out. */
static inline bool demands_include_responses(const struct guard_policy *policy)
{
	return policy->searches_answers || (policy->binding_moments & (1 << HOOK_RESPONSE | 1 << HOOK_TOOL_CALL));
}

#endif
