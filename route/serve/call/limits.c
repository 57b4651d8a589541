/* The steps that hold a call to the limits of its address and its key, and the settling of what it reserved. */
#include "route/serve/call/shared.h"

#include "core/kconfig.h"
#include "route/metering/cluster_limits/quota.h"
#include "route/control/access/lockout.h"
#include "route/routing/deployments/allowed.h"
#include "route/serve/call/admission.h"
#include "route/serve/call/ahead.h"
#include "route/serve/call/money_wait.h"

#include <errno.h>

/* ---- which limits apply: these return NULL when out of memory ---- */

static const struct limit_subject *with_endpoint(struct call *call, const struct limit_subject *subject)
{
	const struct limit_subject *endpoints = call->request->snapshot->limits->endpoints;
	struct limit_subject *joined;

	if (!call->endpoint || !endpoints)
		return subject;
	joined = arena_alloc(&call->request->arena, sizeof(*joined));
	if (!joined)
		return NULL;
	return limit_subject_join(joined, subject, &endpoints[call->endpoint->number], call->endpoint->name.data)
		       ? joined
		       : subject;
}

static const struct limit_subject *with_tags(struct call *call, const struct limit_subject *subject)
{
	const struct workspace_settings *workspace = call->request->workspace;
	uint32_t more = subject->tags && workspace ? call_budgeted_tags(call) & ~subject->own_tags : 0;
	struct limit_subject *joined;

	if (!more)
		return subject;
	joined = arena_alloc(&call->request->arena, sizeof(*joined));
	if (!joined)
		return NULL;
	*joined = *subject;
	joined->joined = true;
	for (unsigned t = 0; t < workspace->tag_budget_count; t++)
		if (more & 1u << t)
			limit_subject_add(joined, &subject->tags[t]);
	return joined;
}

const struct limit_subject *limits_subject(struct call *call)
{
	const struct limit_subject *subject = with_endpoint(call, request_key_subject(call->request));

	if (subject)
		subject = with_tags(call, subject);
	return subject && call->user ? call_with_user(call, subject) : subject;
}

struct covered {
	const struct model_index *index;
	const struct model_settings *model;
};

static bool covers(const void *context, const char *match)
{
	const struct covered *covered = context;

	return model_entry_covers(covered->index, match, covered->model, NULL);
}

bool call_bound_subject(const struct call *call, const struct limit_subject *subject,
	const struct model_settings *model, struct limit_subject *joined)
{
	const struct covered covered = {call->request->snapshot->model_index, model};

	return limit_subject_bound(joined, subject, covers, &covered);
}

const struct limit_subject *call_subject_for_model(
	struct call *call, const struct limit_subject *subject, const struct model_settings *model)
{
	struct limit_subject *joined;

	if (!subject->bounds_models)
		return subject;
	joined = arena_alloc(&call->request->arena, sizeof(*joined));
	return joined && call_bound_subject(call, subject, model, joined) ? joined : NULL;
}

/* A run has no account among the subject's, but its budget needs a price for every call. */
static const struct limit_subject *with_run(struct call *call, const struct limit_subject *subject)
{
	struct limit_subject *joined;

	if (!call->run && !call_open_run(call))
		return NULL;
	if (subject->has_budget || !call_run_has_budget(call))
		return subject;
	joined = arena_alloc(&call->request->arena, sizeof(*joined));
	if (!joined)
		return NULL;
	*joined = *subject;
	joined->joined = joined->has_budget = true;
	return joined;
}

static __attribute__((noinline)) const struct limit_subject *without_uncached(
	struct call *call, const struct limit_subject *subject)
{
	struct uncached_limit *uncached = arena_alloc(&call->request->arena, sizeof(*uncached));

	if (!uncached)
		return NULL;
	uncached->rare.call = call;
	uncached->claim = NULL;
	limit_subject_split(subject, &uncached->rest, &uncached->subject);
	limit_request_init(&uncached->rare.request, call->request->worker->limits, &uncached->subject, 0);
	call->limits.uncached = uncached;
	return &uncached->rest;
}

static void hold_against(struct call *call, const struct limit_subject *subject)
{
	limit_request_init(&call->limits.key, call->request->worker->limits, subject, 0);
	call->limits.key.ask = (struct limit_ask){0};
}

enum call_step step_find_limits(struct call *call)
{
	const struct limit_subject *subject = limits_subject(call);

	if (call->request->admission && subject)
		subject = call_without_admitted(call, subject);
	if (call->receipt.run.data && subject && run_settings_bound(&call->request->key->runs))
		subject = with_run(call, subject);
	if (subject && subject->scope_count > 1 && call->kind->tokens && limit_subject_is_mixed(subject))
		subject = without_uncached(call, subject);
	if (!subject)
		return call_refuse_memory(call);
	hold_against(call, subject);
	return CALL_NEXT;
}

enum call_step limits_set_price(struct call *call, int64_t most_nusd)
{
	struct limit_request *key = &call->limits.key;
	struct limit_price *price = arena_alloc(&call->request->arena, sizeof(*price));

	if (!price || step_find_limits(call) == CALL_REFUSE)
		return call_refuse_memory(call);
	if (key->subject->per_request_nusd >= 0 && most_nusd > key->subject->per_request_nusd)
		return limit_refuse_per_request(call, most_nusd);
	*price = (struct limit_price){.nusd = most_nusd};
	if (key->subject->has_budget)
		key->ask = (struct limit_ask){
			.prices = price, .price_count = 1, .nusd = most_nusd, .may_wait_for_money = true};
	return CALL_NEXT;
}

enum call_step limits_count_refusal(struct call *call)
{
	static const struct limit_subject counted; /* call_admit() has counted it for its key */

	call->limits.only_counted = true;
	call->limits.uncached = NULL;
	hold_against(call, call->request->admission ? &counted : request_key_subject(call->request));
	return CALL_LIMIT_ADDRESS;
}

/* ---- settling ---- */

bool limits_settle_one(
	struct call *call, struct limit_request *limit, struct quota_claim *claim, const struct limit_use *use)
{
	struct limit_use counted;

	if (use->cached_tokens) {
		counted = *use;
		counted.tokens = limit_counted_tokens(
			!limit_subject_skips_cached(limit->subject), use->tokens, use->cached_tokens);
		use = &counted;
	}
	if (CONFIG(CLUSTER) && claim)
		quota_claim_settle(claim, use);
	if (limit_request_settle(limit, use) == 1)
		return true;
	request_hold(call->request);
	return false;
}

static void has_left(struct limit_request *notice)
{
	request_release(container_of(notice, struct rare_limit, request)->call->request);
}

static void leave_one(struct call *call, struct limit_request *limit, struct quota_claim *claim)
{
	struct limit_request *notice =
		limit && limit->admitted && limit->subject->counts_concurrency ? limits_make_rare(call) : NULL;

	if (!notice)
		return;
	if (CONFIG(CLUSTER) && claim)
		quota_ticket_leave(&claim->ticket);
	if (limit_request_leave(limit, notice, has_left) == 0)
		request_hold(call->request);
}

enum call_step limits_leave_concurrency(struct call *call)
{
	leave_one(call, &call->limits.key, call->limits.key_claim);
	leave_one(call, call->limits.address, NULL);
	return CALL_NEXT;
}

static bool is_overrun(const struct limit_request *key, int64_t cost_nusd)
{
	return key->admitted && (key->subject->has_budget || key->ask.hosted) && cost_nusd > key->ask.nusd;
}

/* The cost is booked all the same and blocks later calls, so the operator is warned. */
static void report_overrun(const struct call *call)
{
	const struct request *request = call->request;
	const struct log_field fields[] = {LOG_TEXT("request_id", request_id(request)),
		LOG_TEXT("key_id", slice_of_string(request->key->id)),
		LOG_INT("reserved_nusd", call->limits.key.ask.nusd),
		LOG_INT("cost_nusd", call->charge.cost.total_nusd - call->booked.nusd)};

	metric_add(&request->worker->limits->metrics.budget_overruns, 1);
	if (request->worker->log)
		log_say(request->worker->log, LOG_WARN, "a call cost more than was reserved of its budget", fields,
			countof(fields));
}

/* A call for which nothing was done leaves no trace in its limits, unless its refusal counts. */
void limits_settle(struct call *call)
{
	struct call_limits *limits = &call->limits;
	const struct charge *charge = &call->charge;
	struct limit_use use = {.tokens = charge->usage.prompt_tokens + charge->usage.completion_tokens,
		.cached_tokens = charge->usage.cached_tokens,
		.nusd = charge->cost.total_nusd - call->booked.nusd,
		.undone = call->kind->work(call) == WORK_NONE && !limits->only_counted,
		.free_tokens = charge->free_tokens - call->booked.free_tokens};

	if (charge->unaccounted_nusd) {
		use.unaccounted_nusd = charge->unaccounted_nusd - call->booked.unaccounted_nusd;
		use.is_exact = !settings_estimate(call->request->settings);
	}
	if (call->kind->settle)
		call->kind->settle(call, &use);
	if (is_overrun(&limits->key, use.nusd) && !limits->overrun_expected)
		report_overrun(call);
	if (call->run)
		call_run_settle(call);
	if (limits->key.admitted)
		limits_settle_one(call, &limits->key, limits->key_claim, &use);
	if (limits->address && limits->address->admitted)
		limits_settle_one(call, limits->address, NULL, &use);
	if (limits->uncached && limits->uncached->rare.request.admitted)
		limits_settle_one(call, &limits->uncached->rare.request, limits->uncached->claim, &use);
	if (limits->admission && limits->admission->admitted)
		limits_settle_one(call, limits->admission, admission_of(call)->claim, &(struct limit_use){0});
}

/* ---- asking ---- */

struct limit_request *limits_make_rare(struct call *call)
{
	struct rare_limit *limit = arena_alloc(&call->request->arena, sizeof(*limit));

	if (!limit)
		return NULL;
	limit->call = call;
	return &limit->request;
}

struct quota_claim *limits_make_claim(struct request *request)
{
	struct quota_claim *claim = arena_alloc(&request->arena, sizeof(*claim));

	if (claim)
		quota_claim_init(claim);
	return claim;
}

int limits_ask(struct call *call, struct limit_request *limit, struct quota_claim **claim, struct limit_ask ask)
{
	struct request *request = call->request;
	struct quota *quota = request->worker->services->quota;
	int result;

	ask.moment = call_moment(call);
	if (limit->subject->counts_tokens && call->kind->tokens && !call->limits.only_counted)
		ask.tokens = call->kind->tokens(call, limit);
	if (CONFIG(CLUSTER) && quota && claim && limit->subject->scope_count) {
		if (!*claim)
			*claim = limits_make_claim(request);
		result = *claim ? quota_claim_start(quota, *claim, limit, &ask) : -ENOMEM;
	} else {
		result = limit_request_start(limit, &ask);
	}
	if (result == 0)
		request_hold(request);
	return result;
}

enum call_step limits_refuse_unasked(struct call *call, int err)
{
	if (err == -ENOMEM)
		return call_refuse_memory(call);
	return call_refuse(call,
		api_error_overloaded(SLICE("starting"), SLICE("The gateway is starting. Try again in a moment.")));
}

static enum call_step after_asking(struct call *call, int result, call_step_function *decided)
{
	if (result < 0)
		return limits_refuse_unasked(call, result);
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
	take_reply(container_of(limit, struct rare_limit, request)->call, CALL_LIMIT_ADDRESS);
}

static void key_replied(struct limit_request *limit)
{
	struct call *call = container_of(limit, struct call, limits.key);

	if (CONFIG(CLUSTER) && call->limits.key_claim)
		quota_claim_conclude(call->limits.key_claim);
	take_reply(call, CALL_LIMIT_KEY);
}

/* Each node counts addresses alone. */
enum call_step step_limit_address(struct call *call)
{
	const struct request *request = call->request;
	const struct limit_subject *subject = request->snapshot->limits->addresses;
	struct limit_request *limit;

	call->limits.asked = true;
	if (!subject)
		return CALL_NEXT;
	limit = call->limits.address = limits_make_rare(call);
	if (!limit)
		return call_refuse_memory(call);
	limit_request_init(limit, request->worker->limits, subject,
		lockout_id_of_address(request->worker->services->lockout, request->client));
	limit->decided = limit->settled = address_replied;
	return after_asking(call, limits_ask(call, limit, NULL, (struct limit_ask){0}), step_address_decided);
}

enum call_step step_address_decided(struct call *call)
{
	return call->limits.address->answer.admitted ? CALL_NEXT : limit_refuse(call, call->limits.address);
}

static bool counts_balance(const struct limit_ask *ask)
{
	for (unsigned i = 0; i < ask->price_count; i++)
		if (ask->prices[i].hosted)
			return true;
	return false;
}

static enum call_step after_limits(const struct call *call)
{
	return call->limits.only_counted ? CALL_REFUSE : CALL_NEXT;
}

static enum call_step ask_run_and_key(struct call *call)
{
	return call->run && !call->limits.only_counted ? step_limit_run(call) : limits_ask_key(call);
}

static enum call_step step_uncached_decided(struct call *call)
{
	const struct limit_request *limit = &call->limits.uncached->rare.request;

	return limit->answer.admitted ? ask_run_and_key(call) : limit_refuse(call, limit);
}

static void uncached_replied(struct limit_request *limit)
{
	struct uncached_limit *uncached = container_of(limit, struct uncached_limit, rare.request);
	struct call *call = uncached->rare.call;

	if (CONFIG(CLUSTER) && uncached->claim)
		quota_claim_conclude(uncached->claim);
	if (call->step == CALL_LIMIT_KEY)
		call_resume(call, step_uncached_decided);
	else
		limits_settle(call);
	request_release(call->request);
}

enum call_step step_limit_key(struct call *call)
{
	struct uncached_limit *uncached = call->limits.uncached;
	struct limit_request *limit;

	if (!uncached)
		return ask_run_and_key(call);
	limit = &uncached->rare.request;
	limit->decided = limit->settled = uncached_replied;
	return after_asking(
		call, limits_ask(call, limit, &uncached->claim, (struct limit_ask){0}), step_uncached_decided);
}

enum call_step limits_ask_key(struct call *call)
{
	struct limit_request *limit = &call->limits.key;

	if (limit->subject->scope_count == 0 && limit->subject->budget_count == 0 && !counts_balance(&limit->ask))
		return after_limits(call); /* nothing is limited, or only the cost of a single request */
	limit->decided = limit->settled = key_replied;
	return after_asking(call, limits_ask(call, limit, &call->limits.key_claim, limit->ask), step_key_decided);
}

enum call_step step_key_decided(struct call *call)
{
	const struct limit_answer *answer = &call->limits.key.answer;

	if (!answer->admitted) {
		limit_refuse(call, &call->limits.key);
		return money_pause_or_refuse(call, &call->limits.key, limits_ask_key);
	}
	if (answer->chosen)
		call->kind->skip_prices(call, answer->chosen);
	if (call->run)
		call_run_trim_to_expected(call);
	return after_limits(call);
}
