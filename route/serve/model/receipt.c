/* The step that writes a call's receipt. A new field of receipts is filled in here. */
#include "route/serve/model/guard.h"
#include "route/serve/model/internal.h"

#include "core/clock.h"
#include "route/serve/model/cache.h"
#include "route/serve/model/cost.h"
#include "route/serve/model/levels.h"
#include "route/serve/model/outcome.h"
#include "route/serve/model/output.h"
#include "route/serve/model/recall.h"
#include "route/serve/model/shadow.h"
#include "route/serve/model/unfinished.h"
#include "route/serve/request/unpriced.h"

#include <assert.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

enum { REFUSALS_PER_S = 10 };

static struct slice optional(const char *string)
{
	return slice_of_string(string && string[0] ? string : NULL);
}

static struct slice credential_name(const struct candidate *candidate)
{
	return candidate->credential ? optional(candidate->credential->name) : SLICE_NONE;
}

static uint64_t failure_flags(const struct call *call, const struct attempt *attempt)
{
	const struct failure *failure = &attempt->failure;
	uint64_t flags =
		(failure->provider_fault ? FAILED_BY_PROVIDER : 0) | (failure->try_same_again ? FAILED_TRY_SAME : 0);

	if (attempt != call->attempts.ended) /* it did not start */
		return FAILED_UNWRITTEN;
	if (call->stream.first_content_ns)
		return flags | (attempt->recovery.possible ? FAILED_MIDSTREAM : FAILED_FOR_GOOD);
	if (attempt->unwritten)
		return flags | FAILED_UNWRITTEN;
	if (unfinished_failure_is_charged(call, attempt))
		flags |= FAILED_BILLED;
	return flags | (failure_is_final(failure) ? FAILED_FOR_GOOD : 0);
}

static void note_failure(struct call *call, const struct attempt *attempt)
{
	bool failed = attempt->state == ATTEMPT_FAILED;
	const struct fact_failure fact = {.deployment = plan_attempt_name(attempt->candidate),
		.flags = failed ? failure_flags(call, attempt) : FAILED_OUTRUN,
		.took_ns = request_now_ns(call->request) - attempt->started_ns,
		.status = failed ? failure_error(&attempt->failure).status : 0};

	FACTS_NOTE(&call->facts, FACT_FAILURE, &fact);
}

void receipt_add_attempt(struct call *call, const struct attempt *attempt)
{
	const struct candidate *candidate = attempt->candidate;
	struct receipt *receipt = &call->receipt;
	bool failed = attempt->state == ATTEMPT_FAILED;

	note_failure(call, attempt);
	if (receipt->attempt_count == RECEIPT_ATTEMPTS_MAX)
		return;
	receipt->attempts[receipt->attempt_count++] = (struct receipt_attempt){
		.provider = slice_of_string(candidate->provider->name),
		.model = slice_of_string(candidate->model->id),
		.credential = credential_name(candidate),
		.error = failed ? failure_name(&attempt->failure) : SLICE("outrun"),
		.status = failed && attempt_reached_provider(attempt) ? (uint16_t)attempt->failure.status : 0,
		.latency_ns = request_now_ns(call->request) - attempt->started_ns,
	};
	call_add_verdict(call, candidate->model, failed ? VERDICT_FAILED : VERDICT_SLOWER);
}

/* ---- its fields ---- */

static void fill_caller(const struct call *call, struct receipt *receipt)
{
	const struct request *request = call->request;

	receipt->request_id = request->id;
	receipt->wall_ns = request->received_wall_ns;
	receipt->node = request->worker->services->node;
	receipt->region = optional(request->settings->region);
	receipt->workspace = slice_of_string(request->key->workspace);
	receipt->team = optional(request->key->team);
	receipt->key_id = slice_of_string(request->key->id);
	receipt->client_certificate = request->client_certificate;
	receipt->api = request->route->subject;
	receipt->endpoint = call->endpoint ? call->endpoint->name : SLICE_NONE;
	receipt->stream = call->payload.stream;
	receipt->requested_model = call->model_name;
	receipt->tag_count = call_tags(call, receipt->tags);
}

static void fill_outcome(struct call *call, struct receipt *receipt)
{
	const struct request *request = call->request;
	const struct charge *total = &call->bill.total;

	receipt->status = (uint16_t)request->status;
	if (request->status >= 400)
		receipt->error = receipt_error_of(call);
	receipt->client_gone = request->gone && !call->shadow;
	receipt->latency_ns = request_now_ns(request) - request->received_ns;
	receipt->ttft_ns = call->stream.first_content_ns ? call->stream.first_content_ns - request->received_ns : 0;
	receipt->overhead_ns = call->overhead_ns;
	receipt->prompt_tokens = total->usage.prompt_tokens;
	receipt->completion_tokens = total->usage.completion_tokens;
	receipt->cached_tokens = total->usage.cached_tokens;
	receipt->reasoning_tokens = total->usage.reasoning_tokens;
	receipt->tokens_estimated = total->usage.estimated;
	receipt->free_tokens = total->free_tokens;
	receipt->provider_cost_nusd = total->cost.provider_nusd;
	receipt->platform_fee_nusd = total->cost.fee_nusd;
	receipt->cost_incomplete = total->cost.incomplete;
	receipt->cost_source = total->cost.source;
	receipt->cache_status = call_cache_status(call);
}

/* What the baseline's model would have cost more for the same tokens; negative when it would have been cheaper. */
static int64_t savings_nusd(const struct call *call, const struct attempt *attempt)
{
	const char *name = call->request->settings->routing.baseline_model;
	const struct model_settings *baseline;
	struct cost cost;

	if (!name || payload_is_media(&call->payload) || call->bill.total.cost.source == COST_SOURCE_NONE)
		return 0;
	baseline = catalog_find(call->request->snapshot->catalog, slice_of_string(name));
	if (!baseline || !baseline->price.known)
		return 0;
	cost = cost_at_price(call, attempt, &baseline->price);
	return cost.total_nusd - call->bill.total.cost.total_nusd;
}

static struct slice fallback_reason(struct call *call)
{
	const struct slice fallback = SLICE("fallback after a failure");
	struct text reason;

	if (!call->choice.automatic)
		return fallback;
	reason = arena_text(&call->request->arena, fallback.size + strlen("; ") + call->choice.reason.size);
	text_add(&reason, fallback);
	text_literal(&reason, "; ");
	text_add(&reason, call->choice.reason);
	return text_or(&reason, fallback);
}

static struct slice reason_of(struct call *call, const struct attempt *attempt)
{
	if (attempt->cut)
		return SLICE("the budget ended the stream");
	if (call->attempts.broken)
		return SLICE("the next candidate continued a broken stream");
	if (call->outcome == OUTCOME_SERVED && call->receipt.attempt_count)
		return fallback_reason(call);
	if (call->receipt.fallback_served)
		return SLICE("a fallback served, since the requested model was skipped");
	if (call->choice.automatic)
		return call->choice.reason;
	return call->choice.rule ? SLICE("a rule named the model") : SLICE("the request named the model");
}

static void fill_route(struct call *call, const struct attempt *attempt, struct receipt *receipt)
{
	const struct candidate *candidate = attempt->candidate;

	receipt->provider = slice_of_string(candidate->provider->name);
	receipt->model = slice_of_string(candidate->model->id);
	receipt->credential = credential_name(candidate);
	receipt->hosted = candidate->model->hosted;
	receipt->fallback_served =
		call_is_at_fallback(call) && (call->outcome == OUTCOME_SERVED || call->stream.first_content_ns);
	if (receipt->cost_incomplete && receipt->cost_source == COST_SOURCE_NONE && !candidate->model->price.known)
		unpriced_warn(call->request->worker, candidate->model);
	if (attempt->cut || attempt->options.output_cap_tokens)
		receipt->output_cap_tokens = (uint32_t)output_cap_told(attempt);
	receipt->strategy = choice_strategy(call);
	receipt->bucket = choice_bucket(call);
	receipt->has_score = choice_shows_score(call);
	receipt->score_milli = call->choice.score.permille;
	if (!call->shadow) /* which has its reason from the start */
		receipt->reason = reason_of(call, attempt);
	if (attempt->finish_reason_size && (attempt->state == ATTEMPT_SERVED || call->stream.first_content_ns))
		receipt->finish_reason = slice_of(attempt->finish_reason, attempt->finish_reason_size);
	if (call->outcome != OUTCOME_SERVED)
		return;
	receipt->winner = receipt->model;
	receipt->savings_nusd = savings_nusd(call, attempt);
	call_add_verdict(call, candidate->model, VERDICT_CHOSEN);
}

/* ---- its facts ---- */

/* False: it ended for a reason that no plan, price or limit of its key has a part in. */
static bool is_replayable(const struct call *call)
{
	const struct limit_request *key = &call->limits.key;
	unsigned status = call->request->status;

	if (call->attempts.latest || call->outcome == OUTCOME_SERVED || call->outcome == OUTCOME_ESTIMATED)
		return true;
	if (call->outcome != OUTCOME_REFUSED)
		return false;
	if (facts_have(&call->facts, FACT_REFUSED))
		return !call->limits.only_counted || (status != 429 && status != 401);
	/* By the status first: the owner shard may still be writing its answer to a call that was cut. */
	return (status == 402 || status == 422 || status == 429) && key->asked && !key->answer.admitted;
}

static bool tokens_tell_charge(const struct call *call, const struct attempt *attempt)
{
	const struct usage *usage = &attempt->usage;

	return call->outcome == OUTCOME_SERVED && !facts_have(&call->facts, FACT_EARLIER_CHARGE) &&
	       cost_is_plain(attempt) &&
	       !(attempt->candidate->provider->gpu_price_per_hour_nusd | usage->cache_write_tokens | usage->images |
		       usage->characters | usage->audio_ms | usage->web_searches | usage->tier |
		       usage->audio.prompt_tokens | usage->audio.completion_tokens | usage->image.prompt_tokens |
		       usage->image.completion_tokens);
}

static struct slice finish_facts(struct call *call)
{
	const struct limit_request *key = &call->limits.key;

	if (!is_replayable(call))
		return SLICE("");
	if (call->bill.charged && !tokens_tell_charge(call, call->bill.charged))
		recall_note_charge(call, FACT_CHARGE, call->bill.charged);
	if (key->asked && !call->limits.only_counted) {
		levels_note_rates(call, key, 0);
		if (key->ask.price_count)
			levels_note_money(call);
	}
	if (call->shadow && call->shadow->kind->note)
		call->shadow->kind->note(call);
	return slice_of(call->facts.bytes, call->facts.size);
}

/* ---- storing it ---- */

/* The ration of one key and status is shared evenly by the shards; slots that collide share their count. */
static bool take_ration(struct call *call)
{
	const struct request *request = call->request;
	unsigned shard_count = request->worker->services->shard_count;
	uint32_t second = (uint32_t)(request_now_ns(request) / NS_PER_S);
	uint64_t hash = XXH3_64bits_withSeed(request->key->id, strlen(request->key->id), request->status);
	struct refusal_slot *slot = &call->shard->refusals[(hash >> 48) % REFUSAL_SLOTS];

	if (slot->second != second || slot->key != request->key || slot->status != request->status)
		*slot = (struct refusal_slot){.key = request->key, .status = request->status, .second = second};
	return slot->count++ < (REFUSALS_PER_S + shard_count - 1) / shard_count;
}

/* Calls that cost nothing are rationed, so that nobody fills the disk for free. */
static bool gets_receipt(struct call *call)
{
	if (!call->request->key)
		return false;
	if (call->attempts.latest || call->outcome == OUTCOME_FAILED || call->outcome == OUTCOME_REPLAYED ||
		call_is_cached(call))
		return true;
	if (take_ration(call) && store_writable(call->request->worker->services->store))
		return true;
	metric_add(&call->shard->metrics.receipts_skipped, 1);
	return false;
}

static void stored(struct store_ticket *ticket, int result)
{
	struct call *call = container_of(ticket, struct call, ticket);

	call->receipt_lost = result < 0;
	call_wake(call, CALL_RECEIPT);
	request_release(call->request);
}

/* True: stored() follows. */
static bool append(struct call *call)
{
	const struct worker *worker = call->request->worker;
	int result;

	fill_caller(call, &call->receipt);
	fill_outcome(call, &call->receipt);
	if (call->attempts.latest)
		fill_route(call, call->attempts.latest, &call->receipt);
	if ((call->choice.automatic || call->choice.rule) && !call_is_cached(call))
		auto_fill_receipt(call);
	if (call->guard)
		call->receipt.redactions = guard_counts(&call->guard->guard);
	keep_content(call);
	call->receipt.facts = finish_facts(call);
	call->ticket = (struct store_ticket){.shard = worker->shard, .done = stored};
	result = store_append(worker->services->store, worker->shard, &call->receipt, &call->ticket);
	call->receipt_lost = result < 0;
	if (result == 0)
		request_hold(call->request);
	return result == 0;
}

enum call_step step_receipt(struct call *call)
{
	bool answer_waits = call->outcome == OUTCOME_SERVED || call->outcome == OUTCOME_FAILED;
	bool pending;

	assert(call->outcome != OUTCOME_OPEN);
	if (call->cache)
		cache_end(call);
	pending = gets_receipt(call) && append(call);
	/* In this order: a crash in between leaves the receipt and the reservation, rather than neither. */
	limits_settle(call);
	return pending && answer_waits ? CALL_WAIT : CALL_NEXT;
}
