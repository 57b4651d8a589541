/*
 * A credential's own limits, which the operator sets to the provider's quota. Their owner shard is asked before each
 * attempt, and a refusal there moves on to the next candidate.
 */
#include "route/serve/model/billing/billing.h"

#include "core/clock.h"
#include "core/kconfig.h"
#include "route/metering/cluster_limits/quota.h"

const struct limit_subject *credential_subject(const struct model_call *call, const struct candidate *candidate)
{
	const struct limit_table *limits = call->request->snapshot->limits;
	const struct limit_subject *subject;

	if (!candidate->credential || candidate->credential->workspace) /* a connection has no limits */
		return NULL;
	subject = &limits->credentials[limits->first_credential[candidate->deployment->provider]];
	subject += candidate->credential - candidate->provider->credentials;
	return subject->scope_count ? subject : NULL;
}

/* Handles the reply to an admission or a settlement: the next attempt may be waiting for either. */
static void replied(struct limit_request *limit)
{
	struct model_call *call = model_call_of(container_of(limit, struct rare_limit, request)->call);

	call->limits.credential_busy = false;
	if (CONFIG(CLUSTER) && call->limits.credential_claim)
		quota_claim_conclude(call->limits.credential_claim);
	if (!call_wake(&call->base, CALL_ATTEMPT))
		limits_settle_credential(call, &(struct limit_use){.undone = true});
	request_release(call->request);
}

static int ask(struct model_call *call, const struct limit_subject *subject)
{
	struct limit_request *limit = call->limits.credential ? call->limits.credential : limits_make_rare(&call->base);

	if (!limit)
		return -ENOMEM;
	call->limits.credential = limit;
	limit_request_init(limit, call->request->worker->limits, subject, 0);
	limit->decided = limit->settled = replied;
	call->limits.credential_asked = true;
	return limits_ask(&call->base, limit, &call->limits.credential_claim, (struct limit_ask){0});
}

static enum admission skip(struct model_call *call, const struct candidate *candidate, uint64_t again_ns)
{
	call->limits.credential_asked = false;
	call_skip(call, candidate, VERDICT_LIMITED);
	if (!call->plan.again_ns || again_ns < call->plan.again_ns)
		call->plan.again_ns = again_ns;
	return ADMISSION_REFUSED;
}

enum admission credential_admit(struct model_call *call, const struct candidate *candidate)
{
	const struct limit_subject *subject = credential_subject(call, candidate);
	struct model_limits *limits = &call->limits;
	int result;

	if (limits->credential_busy)
		return ADMISSION_PENDING;
	if (!subject)
		return ADMITTED;
	result = limits->credential_asked ? 1 : ask(call, subject);
	if (result < 0) /* the owner shard has not started yet, or out of memory */
		return skip(call, candidate, request_now_ns(call->request) + NS_PER_S);
	if (result == 0) {
		limits->credential_busy = true;
		return ADMISSION_PENDING;
	}
	return limits->credential->admitted ? ADMITTED : skip(call, candidate, limits->credential->answer.fits_ns);
}
