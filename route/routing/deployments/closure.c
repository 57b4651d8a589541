/*
 * See closure.h. What one party makes a provider say closes nothing for the others. A party is a workspace, or a person
 * or key that takes its place in blame.h and recent_workspaces.h: see deployment_request_party().
 */
#include "route/routing/deployments/closure.h"

#include <sys/param.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#define SERVED_COUNTS_NS (30 * NS_PER_S)

uint64_t workspace_number(const char *id)
{
	return id ? XXH3_64bits(id, strlen(id)) | 1 : 0;
}

/* A credential is probed only by a call that has no other candidate. */
static bool may_probe(const struct deployment *d, enum closure closure, bool last_resort, const struct shard *shard)
{
	if (closure == CLOSURE_BREAKER)
		return breaker_allows(&d->health.states[shard->index].breaker, shard_now_ns(shard));
	return last_resort && deployment_may_probe(d, shard->index, shard_now_ns(shard));
}

/*
 * A call that neither passes nor probes still goes in two cases: as the last resort despite a breaker, and with a
 * credential that was rejected after the call's plan was made.
 */
enum receipt_verdict closure_admit(struct deployment_call *call, bool last_resort, const struct shard *shard)
{
	struct deployment *d = call->deployment;

	for (enum closure closure = 0; closure < CLOSURE_COUNT; closure++) {
		enum blame_passes passes = blame_passes(deployment_blame(d, closure), call->party);

		if (!deployment_is_closed(d, closure, shard->index, shard_now_ns(shard)))
			continue;
		if (passes != BLAME_PASS_ALL && may_probe(d, closure, last_resort, shard))
			call->probes |= (uint8_t)(1 << closure);
		else if (passes >= BLAME_PASS_ONE)
			call->passes |= (uint8_t)(1 << closure);
		else if (closure == CLOSURE_BREAKER && !last_resort)
			return VERDICT_BREAKER_OPEN;
		else if (closure != CLOSURE_BREAKER && last_resort)
			return VERDICT_NO_CREDENTIAL;
	}
	return VERDICT_CHOSEN;
}

void closure_begin(const struct deployment_call *call)
{
	for (enum closure closure = 0; closure < CLOSURE_COUNT; closure++) {
		if (call->passes >> closure & 1)
			blame_begin_pass(deployment_blame(call->deployment, closure));
		else if (call->probes >> closure & 1 && call->party)
			blame_begin_probe(deployment_blame(call->deployment, closure), call->party);
	}
}

/* Whether the latest outcome that other parties had at this deployment was a recent success. */
static bool serves_others(const struct deployment_call *call, uint64_t now_ns)
{
	const struct deployment_state *states = call->deployment->states;
	uint64_t served_ns = 0, failed_ns = 0;

	for (unsigned i = 0; i < call->view->shard_count; i++) {
		served_ns = MAX(served_ns, recent_workspaces_other_ns(&states[i].served, call->party));
		failed_ns = MAX(failed_ns, recent_workspaces_other_ns(&states[i].failed, call->party));
	}
	return served_ns > failed_ns && served_ns + SERVED_COUNTS_NS > now_ns;
}

/* Notes the outcome. True: it is a fault that the request may have caused, and the deployment serves others. */
static bool fails_alone(const struct deployment_call *call, const struct deployment_end *end, const struct shard *shard)
{
	struct deployment_state *state = &call->deployment->states[shard->index];

	if (end->outcome == DEPLOYMENT_SERVED)
		recent_workspaces_note(&state->served, call->party, shard_now_ns(shard));
	if (end->outcome != DEPLOYMENT_FAULT)
		return false;
	recent_workspaces_note(&state->failed, call->party, shard_now_ns(shard));
	return end->may_be_provoked && serves_others(call, shard_now_ns(shard));
}

/*
 * The faults of a party that fails alone do not count. A closed connection does, against that party only: it is
 * also how a provider dies behind a proxy, and the party must not wait for another to confirm that.
 */
enum deployment_outcome closure_end(
	const struct deployment_call *call, const struct deployment_end *end, const struct shard *shard)
{
	static const enum deployment_outcome causes[CLOSURE_COUNT] = {[CLOSURE_BREAKER] = DEPLOYMENT_FAULT,
		[CLOSURE_REJECTED] = DEPLOYMENT_REJECTED,
		[CLOSURE_FORBIDDEN] = DEPLOYMENT_FORBIDDEN};
	bool alone = call->party && fails_alone(call, end, shard);
	enum deployment_outcome outcome = alone && !end->hung_up ? DEPLOYMENT_ABANDONED : end->outcome;

	if (outcome == DEPLOYMENT_SERVED && !call->passes)
		return outcome;
	for (enum closure closure = 0; closure < CLOSURE_COUNT; closure++) {
		struct blame *blame = deployment_blame(call->deployment, closure);
		bool passed = call->passes >> closure & 1;

		if (outcome != causes[closure]) {
			if (passed)
				blame_end_pass(blame, outcome == DEPLOYMENT_SERVED);
		} else if (alone) {
			blame_alone(blame, call->party, shard_now_ns(shard));
		} else if (passed || !end->may_be_provoked || !call->party) {
			blame_upstream(blame, shard_now_ns(shard));
		} else if (!(call->probes >> closure & 1)) {
			blame_workspace(blame, call->party, shard_now_ns(shard));
		}
	}
	return outcome;
}
