/* How waiting meets a call's own limits: it waits at them, gives back what they granted, and frees room in them. */
#include "route/serve/model/queue/queue.h"

#include "route/serve/call/admission.h"
#include "route/serve/model/billing/billing.h"
#include "route/serve/model/routing/capacity.h"

static struct limit_request *uncached_limit(const struct model_call *call)
{
	return call->base.limits.uncached ? &call->base.limits.uncached->rare.request : NULL;
}

static const struct limit_subject *admitted_subject(const struct limit_request *limit)
{
	return limit && limit->admitted ? limit->subject : NULL;
}

/* ---- asking ---- */

/* Returns the call's limit at which other calls wait. NULL: nobody waits at the call's limits. */
static struct limit_request *awaited_limit(struct model_call *call)
{
	struct limit_request *key = &call->base.limits.key, *uncached = uncached_limit(call);

	if (uncached && capacity_limit_is_taken(call, uncached))
		return uncached;
	return capacity_limit_is_taken(call, key) ? key : NULL;
}

/*
 * Refuses the call for now if others wait at one of its limits, so that it queues behind them, even at a limit that it
 * passed early. CALL_NEXT: nobody waits.
 */
static __attribute__((noinline)) enum call_step keep_behind(struct model_call *call)
{
	struct call *base = &call->base;
	struct limit_request early = {.subject = admitted_subject(base->limits.admission)},
			     *awaited = &base->limits.key;

	if (capacity_limit_is_taken(call, &early)) {
		base->request->admission = NULL; /* so that the key's subject has that limit again */
		if (step_find_limits(base) == CALL_REFUSE)
			return CALL_REFUSE;
		awaited->answer = early.answer;
	} else if (!(awaited = awaited_limit(call))) {
		return CALL_NEXT;
	}
	awaited->ask = (struct limit_ask){.may_wait = true};
	return limit_refuse(base, awaited);
}

enum call_step step_model_limit_key(struct call *base)
{
	struct model_call *call = model_call_of(base);
	struct limit_request *key = &base->limits.key;

	if (base->limits.only_counted)
		return step_limit_key(base);
	if (call_busy_queue(call) && keep_behind(call) == CALL_REFUSE)
		return CALL_REFUSE;
	if ((call_busy_queue(call) || call->request->worker->services->cluster) &&
		money_keep_behind(call) == CALL_QUEUE)
		return CALL_QUEUE;
	key->ask.may_wait_for_money = true;
	if (key->subject->scope_count)
		key->ask.may_wait = request_max_wait_ms(call->request) > 0;
	if (key->ask.price_count && call->request->worker->services->cluster)
		budget_ask_ahead(call);
	return step_limit_key(base);
}

/*
 * Returns the rate limit that has refused the call, or NULL if it cannot wait there. Nobody waits at an address's
 * limit, which protects the gateway.
 */
static const struct limit_request *refusing_limit(const struct model_call *call)
{
	const struct call_limits *limits = &call->base.limits;
	const struct limit_request *uncached = uncached_limit(call);

	if (!slice_equal(call->base.error.code, SLICE("rate_limit_exceeded")) || !limits->asked ||
		!limits->key.subject || limits->only_counted || (limits->address && !limits->address->answer.admitted))
		return NULL;
	if (!uncached || limits->key.asked)
		return &limits->key;
	return uncached->asked || !limits->key.ask.may_wait ? uncached : &limits->key; /* see step_model_limit_key() */
}

enum call_step limits_wait_or_refuse(struct model_call *call)
{
	const struct limit_request *limit = refusing_limit(call);

	if (call->budget.refused_all) /* a deployment that the plan left out for lack of room may be allowed */
		return capacity_or_refusal(call, CALL_REFUSE);
	if (!limit)
		return money_wait_or_refuse(call);
	if (!call->wait || !call->wait->over) {
		capacity_forget(call);
		capacity_note_limit(call, limit);
	}
	if (capacity_or_refusal(call, CALL_REFUSE) == CALL_QUEUE)
		return CALL_QUEUE;
	if (limit->ask.may_wait)
		metric_add(&call->request->worker->limits->metrics.refusals[limit->answer.kind], 1);
	return CALL_REFUSE;
}

/* ---- settling ---- */

/*
 * Settles the call, and wakes those that wait for its limits or its money. An owner shard reads the settlement before
 * the next call's question, since it was posted first.
 */
enum call_step limits_free_room(struct model_call *call, call_step_function *settle)
{
	const struct limit_subject *subjects[] = {admitted_subject(&call->base.limits.key),
		admitted_subject(uncached_limit(call)), admitted_subject(call->limits.credential)};
	uint64_t lines[MONEY_LINES];
	/* A call that gives its money back to wait would wake itself. */
	unsigned line_count = call->base.step != CALL_QUEUE && call->attempts.count ? money_lines(call, lines) : 0;
	enum call_step next = settle(&call->base);

	for (unsigned i = 0; i < line_count; i++)
		owner_tell_freed(call, lines[i]);
	for (size_t s = 0; s < countof(subjects); s++)
		for (unsigned i = 0; subjects[s] && i < subjects[s]->scope_count; i++) {
			owner_tell_freed(call, line_of_limit(&subjects[s]->scopes[i], LIMIT_CONCURRENCY));
			owner_tell_freed(call, line_of_limit(&subjects[s]->scopes[i], LIMIT_TPM));
			for (unsigned size = 0; subjects[s]->scopes[i].limits.tpm && size < SIZE_LINES; size++)
				owner_tell_freed(call, line_of_limit(&subjects[s]->scopes[i], LIMIT_KINDS) + size);
		}
	return next;
}

static void returned(struct call *base)
{
	model_call_of(base)->wait->returning_count--;
	call_wake(base, CALL_QUEUE);
	request_release(base->request);
}

static void key_returned(struct limit_request *limit)
{
	returned(container_of(limit, struct call, limits.key));
}

static void rare_returned(struct limit_request *limit)
{
	returned(container_of(limit, struct rare_limit, request)->call);
}

static void give_back_one(struct call *base, struct limit_request *limit, struct quota_claim *claim)
{
	if (!admitted_subject(limit))
		return;
	limit->settled = limit == &base->limits.key ? key_returned : rare_returned;
	if (!limits_settle_one(base, limit, claim, &(struct limit_use){.undone = true}))
		model_call_of(base)->wait->returning_count++;
}

static enum call_step give_back_all(struct call *base)
{
	struct call_limits *limits = &base->limits;

	if (base->run)
		call_run_settle(base);
	base->run = NULL;
	give_back_one(base, &limits->key, limits->key_claim);
	give_back_one(base, limits->address, NULL);
	if (limits->uncached)
		give_back_one(base, &limits->uncached->rare.request, limits->uncached->claim);
	if (limits->admission) {
		give_back_one(base, limits->admission, admission_of(base)->claim);
		base->request->admission = NULL; /* so all its limits are asked at its turn */
	}
	return CALL_NEXT;
}

void limits_give_back(struct model_call *call)
{
	limits_free_room(call, give_back_all);
}
