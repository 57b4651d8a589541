/* See closure.h. What one workspace or caller makes a provider say closes nothing for the others. */
#include "route/routing/deployments/closure.h"

#include "route/routing/deployments/last_resort.h"

#include <sys/param.h>

#include <xxhash.h>

#define SERVED_COUNTS_NS (30 * NS_PER_S)

uint64_t party_number(const char *id)
{
	return id ? XXH3_64bits(id, strlen(id)) | 1 : 0;
}

static uint64_t party_of(const struct deployment_call *call, enum blame_scope scope)
{
	return scope == BLAME_WORKSPACE ? call->workspace : call->caller;
}

static enum blame_passes passes_in(const struct deployment_call *call, enum closure closure, enum blame_scope scope)
{
	return blame_passes(deployment_blame(call->deployment, closure, scope), party_of(call, scope));
}

/* A credential is probed only by a call that has no other candidate. */
static bool may_probe(const struct deployment *d, enum closure closure, bool last_resort, const struct shard *shard)
{
	if (closure == CLOSURE_BREAKER)
		return breaker_allows(&d->health.states[shard->index].breaker, shard_now_ns(shard));
	return last_resort && deployment_may_probe(d, shard->index, shard_now_ns(shard));
}

/* The breaker may also have opened after the plan was made. */
static bool goes_despite_breaker(struct deployment_call *call, const struct deployment_ask *ask, uint64_t now_ns)
{
	if (ask->repeats || !ask->view->breaker_is_last_resort)
		return ask->last_resort;
	call->despite_breaker = true;
	return (ask->last_resort || ask->is_last) && last_resort_take_turn(call->deployment, ask->view, now_ns);
}

/*
 * A call that neither passes nor probes still goes as the last resort despite a breaker or a 403, and with a credential
 * that was rejected after the call's plan was made.
 */
enum receipt_verdict closure_admit(
	struct deployment_call *call, const struct deployment_ask *ask, const struct shard *shard)
{
	struct deployment *d = call->deployment;
	const bool last_resort = ask->last_resort;

	for (enum closure closure = 0; closure < CLOSURE_COUNT; closure++) {
		enum blame_passes as_workspace = passes_in(call, closure, BLAME_WORKSPACE);
		enum blame_passes as_caller = passes_in(call, closure, BLAME_CALLER);
		enum blame_passes passes = MAX(as_workspace, as_caller);

		if (!deployment_is_closed(d, closure, shard->index, shard_now_ns(shard)))
			continue;
		if (passes != BLAME_PASS_ALL && may_probe(d, closure, last_resort, shard)) {
			call->probes |= (uint8_t)(1 << closure);
		} else if (passes >= BLAME_PASS_ONE) {
			call->passes |= (uint8_t)(1 << closure);
			call->passes_as[BLAME_WORKSPACE] |= (uint8_t)((as_workspace >= BLAME_PASS_ONE) << closure);
			call->passes_as[BLAME_CALLER] |= (uint8_t)((as_caller >= BLAME_PASS_ONE) << closure);
		} else if (closure == CLOSURE_BREAKER && !goes_despite_breaker(call, ask, shard_now_ns(shard))) {
			return VERDICT_BREAKER_OPEN;
		} else if (closure != CLOSURE_BREAKER && last_resort &&
			   (closure == CLOSURE_REJECTED || !ask->view->breaker_is_last_resort)) {
			return VERDICT_NO_CREDENTIAL;
		}
	}
	return VERDICT_CHOSEN;
}

void closure_begin(const struct deployment_call *call)
{
	for (enum blame_scope scope = 0; scope < BLAME_SCOPES; scope++) {
		uint64_t party = party_of(call, scope);

		for (enum closure closure = 0; closure < CLOSURE_COUNT; closure++) {
			if (call->passes_as[scope] >> closure & 1)
				blame_begin_pass(deployment_blame(call->deployment, closure, scope));
			else if (call->probes >> closure & 1 && party)
				blame_begin_probe(deployment_blame(call->deployment, closure, scope), party);
		}
	}
}

static void end_passes(const struct deployment_call *call, enum closure closure, bool served)
{
	for (enum blame_scope scope = 0; scope < BLAME_SCOPES; scope++)
		if (call->passes_as[scope] >> closure & 1)
			blame_end_pass(deployment_blame(call->deployment, closure, scope), served);
}

void closure_take_content(const struct deployment_call *call)
{
	for (enum closure closure = 0; closure < CLOSURE_COUNT; closure++)
		end_passes(call, closure, true);
}

/* Whether the latest outcome that other workspaces had at this deployment was a recent success. */
static bool serves_others(const struct deployment_call *call, uint64_t now_ns)
{
	const struct deployment_state *states = call->deployment->states;
	uint64_t served_ns = 0, failed_ns = 0;

	for (unsigned i = 0; i < call->view->shard_count; i++) {
		served_ns = MAX(served_ns, recent_workspaces_other_ns(&states[i].served, call->workspace));
		failed_ns = MAX(failed_ns, recent_workspaces_other_ns(&states[i].failed, call->workspace));
	}
	return served_ns > failed_ns && served_ns + SERVED_COUNTS_NS > now_ns;
}

/* Notes the outcome. True: it is a fault that the request may have caused, and the deployment serves others. */
static bool fails_alone(const struct deployment_call *call, const struct deployment_end *end, const struct shard *shard)
{
	struct deployment_state *state = &call->deployment->states[shard->index];

	if (end->outcome == DEPLOYMENT_SERVED)
		recent_workspaces_note(&state->served, call->workspace, shard_now_ns(shard));
	if (end->outcome != DEPLOYMENT_FAULT)
		return false;
	recent_workspaces_note(&state->failed, call->workspace, shard_now_ns(shard));
	return end->may_be_provoked && serves_others(call, shard_now_ns(shard));
}

static void note_failure(const struct deployment_call *call, const struct deployment_end *end, enum closure closure,
	enum blame_scope scope, uint64_t now_ns)
{
	struct blame *blame = deployment_blame(call->deployment, closure, scope);
	uint64_t party = party_of(call, scope);

	if (call->passes_as[scope] >> closure & 1 || !end->may_be_provoked || !party)
		blame_upstream(blame, now_ns);
	else if (!((call->probes | call->passes) >> closure & 1))
		blame_party(blame, party, now_ns);
}

/*
 * The faults of a workspace that fails alone do not count. A closed connection does, against that workspace only: it is
 * also how a provider dies behind a proxy, and the workspace must not wait for another to confirm that.
 * A colleague's success excuses nothing, or a workspace's only busy caller would not notice an outage.
 */
enum deployment_outcome closure_end(
	const struct deployment_call *call, const struct deployment_end *end, const struct shard *shard)
{
	static const enum deployment_outcome causes[CLOSURE_COUNT] = {[CLOSURE_BREAKER] = DEPLOYMENT_FAULT,
		[CLOSURE_REJECTED] = DEPLOYMENT_REJECTED,
		[CLOSURE_FORBIDDEN] = DEPLOYMENT_FORBIDDEN};
	struct deployment *d = call->deployment;
	uint64_t now_ns = shard_now_ns(shard);
	bool alone = call->workspace && fails_alone(call, end, shard);
	enum deployment_outcome outcome = alone && !end->hung_up ? DEPLOYMENT_ABANDONED : end->outcome;

	if (outcome == DEPLOYMENT_SERVED && !call->passes)
		return outcome;
	for (enum closure closure = 0; closure < CLOSURE_COUNT; closure++) {
		if (outcome != causes[closure]) {
			end_passes(call, closure, outcome == DEPLOYMENT_SERVED);
			continue;
		}
		if (alone)
			blame_alone(deployment_blame(d, closure, BLAME_WORKSPACE), call->workspace, now_ns);
		else
			note_failure(call, end, closure, BLAME_WORKSPACE, now_ns);
		note_failure(call, end, closure, BLAME_CALLER, now_ns);
		if (!deployment_is_closed(d, closure, shard->index, now_ns))
			blame_streak(
				deployment_blame(d, closure, BLAME_CALLER), call->view->rules.consecutive_failures);
	}
	return outcome;
}
