/*
 * A hit stays a hit unless the new configuration turns the cache off for it. The replay adds no repeat at a failed
 * deployment, and leaves shadow requests alone. A client's retries are separate requests, and rejections without a
 * receipt are missing. A receipt without inputs keeps its status and model, and only its tokens are priced again. One
 * of images, audio or an unknown model keeps its cost.
 */
#include "route/admin/what_if/replay.h"

#include "route/serve/model/cache/cache.h"
#include "route/serve/model/replay/levels.h"
#include "route/serve/model/replay/recall.h"
#include "route/serve/model/billing/billing.h"
#include "route/serve/model/routing/routing.h"
#include "route/serve/model/state/shadow.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

enum { ENDINGS_MAX = 4096 }; /* beyond this, calls end early: each takes tens of kilobytes */

/* A replayed call. It lives until it has ended and, if the outcomes differ, until the past call has ended too. */
struct rerun {
	struct request request;
	struct what_if_replay *replay;
	struct model_call *call;
	struct what_if_caller caller;
	bool drifts;
	struct ending {
		struct rerun *rerun;
		struct outcome outcome; /* Its names are no longer valid. */
		int sign;
	} own, past;
	struct shadow shadow;
	struct shadow_kind shadow_kind;
};

/* ---- a call's lifecycle ---- */

static void release_rerun(struct rerun *rerun)
{
	if (--rerun->request.holds)
		return;
	if (rerun->call)
		freelist_give(&rerun->call->shard->spare_calls, rerun->call);
	arena_fini(&rerun->request.arena);
	freelist_give(&rerun->replay->spare_reruns, rerun);
}

static void end(void *item)
{
	const struct ending *ending = item;
	struct rerun *rerun = ending->rerun;

	if (ending == &rerun->own)
		limits_settle(&rerun->call->base);
	if (rerun->drifts)
		lines_drift_ended(&rerun->caller.lines, &ending->outcome, ending->sign);
	release_rerun(rerun);
}

static void end_later(struct what_if_replay *replay, struct ending *ending)
{
	struct request *request = &ending->rerun->request;

	if (timeline_add(&replay->endings, request->received_ns + ending->outcome.latency_ns, ending))
		request_hold(request);
	else
		replay->meters.err = -ENOMEM;
}

static void advance(struct what_if_replay *replay, uint64_t wall_ns)
{
	struct timeline *endings = &replay->endings;
	struct shard *shard = &replay->world->shard;

	while (endings->count > ENDINGS_MAX || (endings->count && endings->moments[0].at_ns <= wall_ns)) {
		shard->now_ns = MAX(shard->now_ns, MIN(endings->moments[0].at_ns, wall_ns));
		end(timeline_take(endings, UINT64_MAX));
	}
	shard->now_ns = MAX(shard->now_ns, wall_ns);
}

/* A tool or HTTP call has no inputs, so it is only booked, for which any kind of call will do. */
static enum api api_of(const struct receipt *receipt)
{
	return receipt->api == API_ENDPOINT || !api_calls_models(receipt->api) ? API_CHAT_COMPLETIONS : receipt->api;
}

/* Returns NULL if out of memory. */
static struct rerun *begin(struct what_if_replay *replay, const struct receipt *receipt)
{
	struct world *world = replay->world;
	struct rerun *rerun;

	advance(replay, receipt->wall_ns);
	rerun = freelist_take(&replay->spare_reruns, sizeof(*rerun));
	if (!rerun)
		return NULL;
	rerun->replay = replay;
	rerun->drifts = false;
	rerun->request = (struct request){.worker = &world->calls.worker,
		.snapshot = world->snapshot,
		.settings = world->snapshot->settings,
		.holds = 1,
		.id = receipt->request_id,
		.received_ns = receipt->wall_ns,
		.received_wall_ns = receipt->wall_ns};
	arena_init(&rerun->request.arena, &world->shard.arenas, REQUEST_ARENA_BYTES_MAX);
	rerun->call = model_call_make(&rerun->request, api_of(receipt));
	if (rerun->call &&
		what_if_callers_find(&replay->callers, &replay->meters, rerun->call, receipt, &rerun->caller))
		return rerun;
	release_rerun(rerun);
	return NULL;
}

/* ---- the place that a call went to ---- */

static bool takes_credential(const struct deployment_settings *deployment, struct slice credential)
{
	return !deployment->credential || slice_equal(credential, slice_of_string(deployment->credential));
}

/* Finds an outcome's model, provider and credential in the replay's configuration. False if the deployment is gone. */
static bool find_place(const struct model_call *call, const struct outcome *outcome, struct candidate *place)
{
	const struct snapshot *snapshot = call->request->snapshot;
	const struct model_settings *model =
		outcome->model.data ? model_index_find(snapshot->model_index, outcome->model) : NULL;

	*place = (struct candidate){.model = model};
	for (unsigned i = 0; model && i < model->deployment_count; i++) {
		const struct provider_settings *provider =
			&snapshot->settings->providers[model->deployments[i].provider];

		if (!slice_equal(outcome->provider, slice_of_string(provider->name)))
			continue;
		if (!place->deployment || !takes_credential(place->deployment, outcome->credential))
			place->deployment = &model->deployments[i];
		place->provider = provider;
		for (unsigned k = 0; k < provider->credential_count; k++)
			if (slice_equal(outcome->credential, slice_of_string(provider->credentials[k].name)))
				place->credential = &provider->credentials[k];
	}
	return place->provider != NULL;
}

static struct lines credential_lines(
	struct what_if_replay *replay, const struct model_call *call, const struct outcome *outcome)
{
	struct candidate place;

	if (!replay->limits_credentials || !find_place(call, outcome, &place))
		return (struct lines){.call = call};
	return lines_of(&replay->meters, call, credential_subject(call, &place), 0);
}

/* ---- the steps ---- */

/* A past cache hit is a hit again, if the cache is on for the call and the key may use its model. */
static bool serve_from_cache(struct model_call *call)
{
	struct request *request = call->request;
	const struct model_settings *model = model_index_find(request->snapshot->model_index, call->choice.model);
	struct cache_policy policy = {.settings = request->settings->cache,
		.overrides = {[CACHE_OF_WORKSPACE] = request->workspace ? &request->workspace->cache : NULL,
			[CACHE_OF_ENDPOINT] = call->base.endpoint ? &call->base.endpoint->settings->cache : NULL,
			[CACHE_OF_KEY] = &request->key->cache}};

	cache_policy_resolve(&policy);
	if (!policy.settings.enabled)
		return false;
	if (!call->choice.automatic &&
		!(model && call_may_use(call, model) && !cache_policy_excludes(&policy, request->settings, model)))
		return false;
	call->cache = arena_zalloc(&request->arena, sizeof(*call->cache));
	if (call->cache)
		call->cache->status = CACHE_HIT;
	return call->cache != NULL;
}

/* Tries admission with the first `price_count` prices, and leaves no trace. */
static enum call_step probe(struct model_call *call, unsigned price_count)
{
	const struct limit_ask whole = call->base.limits.key.ask;
	enum call_step next;

	call->base.limits.key.ask = (struct limit_ask){.prices = whole.prices, .price_count = price_count};
	next = step_limit_key(&call->base);
	limits_settle(&call->base);
	call->base.limits.key.ask = whole;
	return next;
}

/* If the past call skipped candidates, each is checked against the budgets as they were at its turn. */
static void skip_too_dear(struct what_if_replay *replay, struct model_call *call)
{
	struct limit_request *key = &call->base.limits.key;
	struct plan *plan = &call->plan;

	for (unsigned turn = 0; key->ask.price_count > 1 && inputs_have(&call->inputs, INPUT_LEVEL); turn++) {
		const struct lines lines = lines_of(&replay->meters, call, key->subject, level_turn(turn));
		bool too_dear;

		if (!lines_find_notes(&lines))
			return;
		lines_shift(&lines);
		key->answer.over_budget = false; /* another limit may refuse before the key's are asked */
		too_dear = probe(call, 1) == CALL_REFUSE && key->answer.over_budget;
		lines_shift_back(&lines);
		if (!too_dear)
			return;
		memmove(plan->candidates, plan->candidates + 1, --plan->candidate_count * sizeof(plan->candidates[0]));
		key->ask.prices++;
		key->ask.price_count--;
	}
}

static enum call_step plan_and_reserve(struct what_if_replay *replay, struct model_call *call)
{
	bool hit = inputs_have(&call->inputs, INPUT_CACHED) && plan_survey(&call->base) == CALL_NEXT &&
		   serve_from_cache(call);
	enum call_step next = hit ? CALL_NEXT : step_plan(&call->base);

	if (next == CALL_NEXT)
		next = step_price(&call->base);
	if (next != CALL_NEXT)
		return next;
	replay_guess_output(call, call->base.limits.key.subject, 0);
	if (inputs_have(&call->inputs, INPUT_RATES_FIRST) && probe(call, 0) == CALL_REFUSE)
		return CALL_REFUSE;
	skip_too_dear(replay, call);
	return step_limit_key(&call->base);
}

static void run_steps(struct what_if_replay *replay, struct model_call *call, const struct receipt *receipt,
	struct replay_result *result)
{
	const struct charge *total = &call->base.charge;
	struct outcome *outcome = &result->what_if;
	enum call_step next = plan_and_reserve(replay, call);

	if (next == CALL_NEXT && (call->cache || (receipt_is_cached(receipt) && serve_from_cache(call)))) {
		*outcome = result->past;
		outcome->status = outcome->admitted ? outcome->status : 200;
		outcome->admitted = true;
		return;
	}
	if (next == CALL_NEXT)
		next = replay_attempts(replay, call, receipt, result);
	if (next != CALL_NEXT) {
		*outcome = (struct outcome){
			.status = call->base.outcome == OUTCOME_ESTIMATED ? 200 : call->base.error.status,
			.latency_ns = result->past.admitted ? 0 : receipt->latency_ns};
		return;
	}
	call->base.outcome = outcome->status == 200 ? OUTCOME_SERVED : OUTCOME_FAILED;
	outcome->cost_nusd = total->cost.total_nusd;
	outcome->tokens = total->usage.prompt_tokens + total->usage.completion_tokens;
	outcome->cached_tokens = total->usage.cached_tokens;
	outcome->free_tokens = total->free_tokens;
}

static int run(
	struct what_if_replay *replay, struct rerun *rerun, const struct receipt *receipt, struct replay_result *result)
{
	struct model_call *call = rerun->call;
	struct input_request request = {0};

	INPUTS_FIRST(&call->inputs, INPUT_REQUEST, &request);
	if (request.flags & REQUEST_SHADOW) {
		rerun->shadow_kind = (struct shadow_kind){0}; /* no name, since its tag is among the receipt's tags */
		rerun->shadow = (struct shadow){.kind = &rerun->shadow_kind};
		call->shadow = &rerun->shadow;
		call->payload.api = (enum api)(request.shadow_api % API_COUNT);
		call->request->dialect = dialect_of_api(call->payload.api);
	}
	call->payload.stream = receipt->stream;
	call->model_name = call->base.endpoint && call->base.endpoint->settings->model
				   ? slice_of_string(call->base.endpoint->settings->model)
				   : receipt->requested_model;
	if (!recall_request(call, &request))
		return -ENOMEM;
	if (!call->choice.place)
		call->choice.place = choice_place_of(call, receipt);
	lines_shift(&rerun->caller.lines);
	run_steps(replay, call, receipt, result);
	lines_shift_back(&rerun->caller.lines);
	result->assumed = call->inputs.assumed;
	return 0;
}

/* ---- receipts that keep their decision ---- */

/* A receipt without inputs does not show how many images or how much audio was bought, so media keep their cost. */
static void price_anew(struct model_call *call, const struct receipt *receipt, struct outcome *outcome)
{
	const struct input_charge charge = replay_charge_of(receipt);
	struct candidate place;

	if (!outcome->tokens || payload_is_media(&call->payload) || !find_place(call, outcome, &place))
		return;
	if (receipt->api == API_BATCH) {
		const struct usage usage = recall_usage(&charge);
		const struct price_settings rates =
			price_of_batch(deployment_price(place.model, place.deployment), usage.way, receipt->wall_ns);

		outcome->cost_nusd = price_cost(&rates, &usage, call_fee_ppm(&call->base)).total_nusd;
		return;
	}
	call->base.limits.key.ask.price_count = 0;
	replay_charge(call, &place, &charge);
	call->attempts.latest = NULL;
	outcome->cost_nusd =
		allowance_rest_nusd(call->base.charge.cost.total_nusd, outcome->tokens, outcome->free_tokens);
}

static void book(struct what_if_replay *replay, const struct rerun *rerun, const struct outcome *outcome)
{
	const struct lines credential = credential_lines(replay, rerun->call, outcome);

	lines_book(&rerun->caller.lines, outcome);
	lines_book(&credential, outcome);
}

/* ---- a receipt ---- */

static void drift(struct what_if_replay *replay, const struct ending *ending)
{
	const struct lines credential = credential_lines(replay, ending->rerun->call, &ending->outcome);

	lines_drift(&ending->rerun->caller.lines, &ending->outcome, ending->sign);
	lines_drift(&credential, &ending->outcome, ending->sign);
}

static void schedule_endings(struct what_if_replay *replay, struct rerun *rerun, const struct replay_result *result)
{
	const struct model_call *call = rerun->call;

	rerun->own = (struct ending){rerun, result->what_if, 1};
	rerun->past = (struct ending){rerun, result->past, -1};
	rerun->drifts = outcome_differs(&result->past, &result->what_if);
	if (rerun->drifts) {
		drift(replay, &rerun->own);
		drift(replay, &rerun->past);
		end_later(replay, &rerun->past);
	}
	if (rerun->drifts || call->base.limits.key.admitted ||
		(call->limits.credential && call->limits.credential->admitted))
		end_later(replay, &rerun->own);
}

/* A key or an endpoint that is gone already is not what the proposed change takes away. */
static bool caller_is_gone(const struct snapshot *running, const struct receipt *receipt)
{
	return !key_find_by_id(running->keys, receipt->key_id) ||
	       (receipt->endpoint.data && !endpoint_find(running->endpoints, receipt->endpoint));
}

static int decide(
	struct what_if_replay *replay, struct rerun *rerun, const struct receipt *receipt, struct replay_result *result)
{
	struct model_call *call = rerun->call;
	const unsigned refusal = rerun->caller.refusal;
	/* The call may end after the receipt is gone. */
	struct slice inputs = receipt->facts.data ? arena_copy(&rerun->request.arena, receipt->facts) : SLICE_NONE;

	if (receipt->facts.data && !inputs.data)
		return -ENOMEM;
	if (refusal && caller_is_gone(replay->running, receipt))
		inputs = SLICE_NONE;
	result->replayed = inputs_load(&call->inputs, inputs);
	if (!result->replayed)
		price_anew(call, receipt, &result->what_if);
	if (!inputs_have(&call->inputs, INPUT_REQUEST) || receipt->requested_model.size >= OUTCOME_NAME_BYTES ||
		slice_equal(receipt->error.scope, SLICE("run")))
		book(replay, rerun, &result->what_if);
	else if (refusal)
		result->what_if = (struct outcome){.status = refusal};
	else if (run(replay, rerun, receipt, result) < 0)
		return -ENOMEM;
	schedule_endings(replay, rerun, result);
	return replay->meters.err;
}

int replay_receipt(struct what_if_replay *replay, const struct receipt *receipt, struct replay_result *result)
{
	struct rerun *rerun = begin(replay, receipt);
	int err;

	if (!rerun)
		return -ENOMEM;
	*result = (struct replay_result){.past = outcome_of(receipt), .what_if = outcome_of(receipt)};
	err = decide(replay, rerun, receipt, result);
	release_rerun(rerun);
	return err;
}

int replay_book(struct what_if_replay *replay, const struct receipt *receipt)
{
	const struct outcome past = outcome_of(receipt);
	struct rerun *rerun = begin(replay, receipt);

	if (!rerun)
		return -ENOMEM;
	book(replay, rerun, &past);
	release_rerun(rerun);
	return replay->meters.err;
}

void replay_init(struct what_if_replay *replay, struct world *world, const struct snapshot *running)
{
	replay->world = world;
	replay->running = running;
	if (!world)
		return;
	what_if_callers_init(&replay->callers, world->snapshot, &world->shard.arenas);
	for (unsigned i = 0; i < world->snapshot->limits->credential_count; i++)
		replay->limits_credentials |= world->snapshot->limits->credentials[i].scope_count > 0;
}

void replay_fini(struct what_if_replay *replay)
{
	timeline_fini(&replay->endings, end);
	freelist_fini(&replay->spare_reruns);
	if (replay->world)
		what_if_callers_fini(&replay->callers);
	row_table_fini(&replay->meters.drifts);
	row_table_fini(&replay->speeds.rows);
	world_close(replay->world);
}
