/* The steps that take a call past the limits of its address and of its key, and the settling of what it reserved. */
#include "route/serve/model/internal.h"

#include "core/kconfig.h"
#include "route/serve/model/cache.h"
#include "route/metering/quota/quota.h"
#include "route/control/tenancy/lockout.h"

#include <errno.h>
#include <sys/param.h>

/* Its way past the cluster's limits; NULL: it has none. An address is counted by each node alone. */
static struct quota_claim *claim_of(const struct call *call, const struct limit_request *limit)
{
	if (limit == &call->limits.key)
		return call->limits.key_claim;
	return limit == &call->limits.credential ? call->limits.credential_claim : NULL;
}

/* A stream's own limit is reserved only where that is little: agents name the most that their model can write. */
bool limits_guess_output(const struct call *call, const struct limit_subject *subject)
{
	enum { SMALL_PARTS = 16, LARGE_PARTS = 4 };
	const struct call_limits *limits = &call->limits;
	uint64_t most = subject->tokens_least;

	if (limits->output_guessed || !call->payload.stream || !limits->output_tokens)
		return limits->output_guessed;
	return limits->prompt_tokens + limits->output_tokens > most ||
	       limits->output_tokens > MAX(most / SMALL_PARTS, MIN(most / LARGE_PARTS, RESERVE_OUTPUT_TOKENS_DEFAULT));
}

/* ---- settling ---- */

/* False: a message is under way, and limit->settled() follows. */
static bool settle(struct call *call, struct limit_request *limit, const struct limit_use *use)
{
	if (!limit->admitted)
		return true;
	if (call->outcome == OUTCOME_SERVED && limit->subject->counts_tokens &&
		limits_guess_output(call, limit->subject) && call->attempts.latest &&
		call->attempts.latest->usage.completion_tokens)
		limit_learn_output(limit, call->attempts.latest->usage.completion_tokens);
	if (CONFIG(CLUSTER) && claim_of(call, limit))
		quota_claim_settle(claim_of(call, limit), use);
	if (limit_request_settle(limit, use) == 1)
		return true;
	request_hold(call->request);
	return false;
}

void limits_settle_credential(struct call *call, const struct limit_use *use)
{
	call->limits.credential_asked = false;
	if (!settle(call, &call->limits.credential, use))
		call->limits.credential_busy = true;
}

static bool is_overrun(const struct limit_request *key, int64_t cost_nusd)
{
	return key->admitted && (key->subject->has_budget || key->ask.hosted) && cost_nusd > key->ask.nusd;
}

/* In a cluster's `bounded` mode, a call may cost more than its estimate, up to its worst case. */
static bool is_expected(const struct call *call, int64_t cost_nusd)
{
	const struct cluster_settings *cluster = &call->request->settings->cluster;
	const struct attempt *latest = call->attempts.latest;

	return cluster->enabled && cluster->budget_mode == CLUSTER_BUDGET_BOUNDED && latest &&
	       !latest->candidate->model->hosted &&
	       cost_nusd <= price_most_nusd(call, latest->candidate->model, call->budget.prompt_tokens,
				    call->budget.output_tokens);
}

/* It is booked all the same, and blocks what comes after; the operator has to hear of it. */
static void report_overrun(const struct call *call)
{
	const struct request *request = call->request;
	const struct log_field fields[] = {LOG_TEXT("request_id", request_id(request)),
		LOG_TEXT("key_id", slice_of_string(request->key->id)),
		LOG_INT("reserved_nusd", call->limits.key.ask.nusd),
		LOG_INT("cost_nusd", call->bill.total.cost.total_nusd)};

	metric_add(&request->worker->limits->metrics.budget_overruns, 1);
	if (request->worker->log)
		log_say(request->worker->log, LOG_WARN, "a call cost more than was reserved of its budget", fields,
			sizeof(fields) / sizeof(fields[0]));
}

/* A call that reached no provider leaves no trace in its limits, unless it was cached, or its refusal counts. */
void limits_settle(struct call *call)
{
	const struct attempt *latest = call->attempts.latest;
	const struct charge *total = &call->bill.total;
	const struct limit_use use = {.tokens = total->usage.prompt_tokens + total->usage.completion_tokens,
		.nusd = total->cost.total_nusd,
		.undone = !latest && !call->limits.only_counted && !call_is_cached(call),
		.hosted = latest && latest->candidate->model->hosted,
		.free_tokens = total->free_tokens};

	if (is_overrun(&call->limits.key, use.nusd) && !is_expected(call, use.nusd))
		report_overrun(call);
	settle(call, &call->limits.key, &use);
	settle(call, &call->limits.address, &use);
	limits_settle_credential(call, &use);
}

/* ---- asking ---- */

/* A guess never exceeds the request's own limit, nor makes the request larger than all that a limit allows. */
static uint64_t guess_output_tokens(const struct call *call, const struct limit_request *limit)
{
	const struct call_limits *limits = &call->limits;
	uint32_t set_tokens = budget_set_output_tokens(&call->request->key->budget);
	uint64_t tokens = limit_guess_output(limit, set_tokens ? set_tokens : RESERVE_OUTPUT_TOKENS_DEFAULT);
	uint64_t most = limit->subject->tokens_least;

	if (limits->output_tokens)
		tokens = MIN(tokens, limits->output_tokens);
	return limits->prompt_tokens < most ? MIN(tokens, most - limits->prompt_tokens) : tokens;
}

static uint64_t tokens_to_reserve(const struct call *call, const struct limit_request *limit)
{
	const struct call_limits *limits = &call->limits;

	if (!limit->subject->counts_tokens)
		return 0;
	if (limits_guess_output(call, limit->subject))
		return limits->prompt_tokens + guess_output_tokens(call, limit);
	return limits->prompt_tokens + limits->output_tokens;
}

static int ask_cluster(struct call *call, struct limit_request *limit, const struct limit_ask *ask)
{
	struct quota_claim **claim =
		limit == &call->limits.key ? &call->limits.key_claim : &call->limits.credential_claim;

	if (!*claim)
		*claim = arena_alloc(&call->request->arena, sizeof(**claim));
	return CONFIG(CLUSTER) && *claim ? quota_claim_start(call->request->worker->services->quota, *claim, limit, ask)
					 : -ENOMEM;
}

int limits_ask(struct call *call, struct limit_request *limit, struct limit_ask ask)
{
	int result;

	ask.day = call_day(call);
	ask.tokens = tokens_to_reserve(call, limit);
	if (call->request->worker->services->quota && limit->subject->scope_count && !limit->address)
		result = ask_cluster(call, limit, &ask);
	else
		result = limit_request_start(limit, &ask);
	if (result == 0)
		request_hold(call->request);
	return result;
}

static enum call_step after_asking(struct call *call, int result, call_step_function *decided)
{
	if (result == -ENOMEM)
		return call_refuse_memory(call);
	if (result < 0)
		return call_refuse(call, api_error_overloaded(SLICE("starting"),
						 SLICE("The gateway is starting. Try again in a moment.")));
	return result == 0 ? CALL_WAIT : decided(call);
}

/* A call that has ended meanwhile gives back at once what it was granted. */
static void take_reply(struct call *call, enum call_step step)
{
	if (!call_wake(call, step))
		limits_settle(call);
	request_release(call->request);
}

static void address_replied(struct limit_request *limit)
{
	take_reply(container_of(limit, struct call, limits.address), CALL_LIMIT_ADDRESS);
}

static void key_replied(struct limit_request *limit)
{
	struct call *call = container_of(limit, struct call, limits.key);

	if (CONFIG(CLUSTER) && call->limits.key_claim)
		quota_claim_conclude(call->limits.key_claim);
	take_reply(call, CALL_LIMIT_KEY);
}

enum call_step step_limit_address(struct call *call)
{
	const struct request *request = call->request;
	const struct limit_subject *subject = request->snapshot->limits->addresses;
	struct limit_request *limit = &call->limits.address;

	call->limits.asked = true;
	if (!subject)
		return CALL_NEXT;
	limit_request_init(limit, request->worker->limits, subject,
		lockout_id_of_address(request->worker->services->lockout, request->client));
	limit->decided = limit->settled = address_replied;
	return after_asking(call, limits_ask(call, limit, (struct limit_ask){0}), step_address_decided);
}

enum call_step step_address_decided(struct call *call)
{
	return call->limits.address.answer.admitted ? CALL_NEXT : limit_refuse(call, &call->limits.address);
}

bool limits_count_balance(const struct call *call)
{
	for (unsigned i = 0; call->limits.key.subject->has_balance && i < call->plan.candidate_count; i++)
		if (call->plan.candidates[i].model->hosted)
			return true;
	return false;
}

static enum call_step after_limits(const struct call *call)
{
	return call->limits.only_counted ? CALL_REFUSE : CALL_NEXT;
}

enum call_step step_limit_key(struct call *call)
{
	struct limit_request *limit = &call->limits.key;

	if (limit->subject->scope_count == 0 && limit->subject->budget_count == 0 && !limits_count_balance(call))
		return after_limits(call); /* nothing is limited, or only the cost of a single request */
	limit->decided = limit->settled = key_replied;
	return after_asking(call, limits_ask(call, limit, limit->ask), step_key_decided);
}

enum call_step step_key_decided(struct call *call)
{
	const struct limit_answer *answer = &call->limits.key.answer;
	struct plan *plan = &call->plan;

	if (!answer->admitted)
		return limit_refuse(call, &call->limits.key);
	if (answer->chosen == 0)
		return after_limits(call);
	for (unsigned i = 0; i < answer->chosen; i++)
		call_skip(call, &plan->candidates[i], VERDICT_OVER_BUDGET);
	plan->candidate_count -= answer->chosen;
	memmove(plan->candidates, plan->candidates + answer->chosen,
		plan->candidate_count * sizeof(plan->candidates[0]));
	return CALL_NEXT;
}
