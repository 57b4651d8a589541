/* The fields of a receipt that only model calls have, and the inputs that a replay needs. */
#include "route/serve/attempt/upstream_model.h"
#include "route/serve/model/billing/billing.h"
#include "route/serve/call/other_model.h"
#include "route/serve/model/conversations/background.h"
#include "route/serve/model/conversations/keep.h"
#include "route/serve/model/routing/routing.h"
#include "route/serve/model/steps.h"

#include "route/serve/model/cache/cache.h"
#include "route/serve/model/billing/cost.h"
#include "route/serve/model/queue/queue.h"
#include "route/serve/model/replay/levels.h"
#include "route/serve/model/billing/output.h"
#include "route/serve/model/billing/savings.h"
#include "route/serve/model/state/shadow.h"
#include "route/serve/request/unpriced.h"

static struct slice credential_name(const struct candidate *candidate)
{
	return candidate->credential ? slice_of_nonempty(candidate->credential->name) : SLICE_NONE;
}

static uint64_t failure_flags(const struct model_call *call, const struct attempt *attempt)
{
	const struct failure *failure = &attempt->failure;
	uint64_t flags =
		(failure->provider_fault ? FAILED_BY_PROVIDER : 0) | (failure->try_same_again ? FAILED_TRY_SAME : 0);

	if (attempt != call->attempts.ended) /* the attempt did not start */
		return FAILED_UNWRITTEN;
	if (call->stream.first_content_ns)
		return flags | (attempt->recovery.possible ? FAILED_MIDSTREAM : FAILED_FOR_GOOD);
	if (attempt->unwritten)
		return flags | FAILED_UNWRITTEN;
	if (attempt_failure_is_billed(attempt))
		flags |= FAILED_BILLED;
	return flags | (failure_is_final(failure) ? FAILED_FOR_GOOD : 0);
}

static void note_failure(struct model_call *call, const struct attempt *attempt)
{
	bool failed = attempt->state == ATTEMPT_FAILED;
	const struct input_failure input = {.deployment = plan_attempt_name(attempt->candidate),
		.flags = failed ? failure_flags(call, attempt) : FAILED_OUTRUN,
		.took_ns = request_now_ns(call->request) - attempt->started_ns,
		.status = failed ? failure_error(&attempt->failure).status : 0};

	INPUTS_NOTE(&call->inputs, INPUT_FAILURE, &input);
}

void receipt_add_attempt(struct model_call *call, const struct attempt *attempt)
{
	const struct candidate *candidate = attempt->candidate;
	struct receipt *receipt = &call->base.receipt;
	bool failed = attempt->state == ATTEMPT_FAILED;

	note_failure(call, attempt);
	if (failed && attempt->failure.is_deployments)
		plan_note_down(&call->plan, candidate->option, 0);
	if (receipt->attempt_count == RECEIPT_ATTEMPTS_MAX)
		return;
	receipt->attempts[receipt->attempt_count++] = (struct receipt_attempt){
		.provider = slice_of_string(candidate->provider->name),
		.model = slice_of_string(candidate->model->id),
		.credential = credential_name(candidate),
		.error = failed ? failure_name(&attempt->failure) : SLICE("outrun"),
		.status = failed && attempt_reached_provider(attempt) ? (uint16_t)attempt->failure.status : 0,
		.cause = failed ? attempt->failure.cause : CAUSE_NONE,
		.start = receipt_start(call->request->received_ns, attempt->started_ns),
		.latency_ns = request_now_ns(call->request) - attempt->started_ns,
	};
	call_add_verdict(call, candidate->model, failed ? VERDICT_FAILED : VERDICT_SLOWER);
}

/* ---- its fields ---- */

/* How much more the same tokens would have cost at the baseline model; negative if it is cheaper. */
static int64_t savings_nusd(const struct model_call *call, const struct attempt *attempt)
{
	const char *name = call->request->settings->routing.baseline_model;
	const struct model_settings *baseline;
	struct cost cost;

	if (!name || call_is_paid_by_caller(call) || payload_is_media(&call->payload) ||
		call->base.charge.cost.source == COST_SOURCE_NONE)
		return 0;
	baseline = model_index_find(call->request->snapshot->model_index, slice_of_string(name));
	if (!baseline || !baseline->price.known)
		return 0;
	if (baseline == attempt->candidate->model && baseline->covering_price)
		cost = cost_at_price(call, attempt, deployment_price(baseline, attempt->candidate->deployment));
	else
		cost = cost_at_price(call, attempt, &baseline->price);
	return cost.total_nusd - call->base.charge.cost.total_nusd;
}

static struct slice fallback_reason(struct model_call *call)
{
	const struct slice fallback = SLICE("fallback after a failure");
	struct text reason;

	if (!call->choice.automatic)
		return fallback;
	reason = arena_text(&call->request->arena, fallback.size + strlen("; ") + call->choice.reason.size);
	text_append(&reason, fallback, "; ", call->choice.reason);
	return text_or(&reason, fallback);
}

static struct slice reason_of(struct model_call *call)
{
	const struct long_answer *whole = call->attempts.latest->long_answer;

	if (whole && whole->state == LONG_ANSWER_BROKEN)
		return SLICE("a further request for a long response failed");
	if (whole && whole->state == LONG_ANSWER_UNPAID)
		return SLICE("no further request for a long response was paid for");
	if (call->attempts.broken)
		return SLICE("the next candidate continued a broken stream");
	if (call->base.outcome == OUTCOME_SERVED && call->base.receipt.attempt_count)
		return fallback_reason(call);
	if (call->base.receipt.fallback_served)
		return SLICE("a fallback served, since the requested model was skipped");
	if (call->choice.automatic)
		return call->choice.reason;
	return call->choice.rule ? SLICE("a rule named the model") : SLICE("the request named the model");
}

static void fill_route(struct model_call *call, const struct attempt *attempt, struct receipt *receipt)
{
	const struct candidate *candidate = attempt->candidate;

	receipt->provider = slice_of_string(candidate->provider->name);
	receipt->model = slice_of_string(candidate->model->id);
	receipt->upstream_model = attempt_upstream_model(attempt);
	receipt->credential = credential_name(candidate);
	receipt->provider_request_id = attempt->from_head.request_id;
	receipt->start = receipt_start(call->request->received_ns, attempt->started_ns);
	receipt->hosted = candidate->model->hosted;
	receipt->prompt_cache_savings_nusd = call->base.charge.prompt_cache_savings_nusd;
	receipt->fallback_served =
		call_is_at_fallback(call) && (call->base.outcome == OUTCOME_SERVED || call->stream.first_content_ns);
	if (receipt->cost_incomplete &&
		(candidate->model->price.relative ||
			(receipt->cost_source == COST_SOURCE_NONE && !candidate->model->price.known)))
		unpriced_warn(call->request->worker, candidate->model);
	if (attempt->options.output_cap_tokens)
		receipt->output_cap_tokens = (uint32_t)output_cap_told(attempt);
	receipt->strategy = choice_strategy(call);
	receipt->bucket = choice_bucket(call);
	receipt->has_score = choice_shows_score(call);
	receipt->score_milli = call->choice.score.permille;
	if (!call->shadow) /* a shadow has its reason from the start */
		receipt->reason = reason_of(call);
	if (attempt->finish_reason_size && (attempt->state == ATTEMPT_SERVED || call->stream.first_content_ns))
		receipt->finish_reason = slice_of(attempt->finish_reason, attempt->finish_reason_size);
	if (call->base.outcome != OUTCOME_SERVED)
		return;
	receipt->winner = receipt->model;
	receipt->savings_nusd = savings_nusd(call, attempt);
	call_add_verdict(call, candidate->model, VERDICT_CHOSEN);
}

/* ---- its inputs ---- */

/* False if the call ended for a reason in which no plan, price or limit of its key had a part. */
static bool is_replayable(const struct model_call *call)
{
	const struct limit_request *key = &call->base.limits.key;
	unsigned status = call->request->status;

	if (call->attempts.latest || call->base.outcome == OUTCOME_SERVED || call->base.outcome == OUTCOME_ESTIMATED)
		return true;
	if (call->base.outcome != OUTCOME_REFUSED)
		return false;
	if (inputs_have(&call->inputs, INPUT_REFUSED))
		return !call->base.limits.only_counted || (status != 429 && status != 401);
	/* The status is checked first: the owner shard may still be writing its reply to a call that was cut. */
	return (status == 402 || status == 422 || status == 429) && key->asked && !key->answer.admitted;
}

static bool tokens_tell_charge(const struct model_call *call, const struct attempt *attempt)
{
	const struct usage *usage = &attempt->usage;

	return call->base.outcome == OUTCOME_SERVED && !inputs_have(&call->inputs, INPUT_EARLIER_CHARGE) &&
	       cost_is_plain(attempt) &&
	       !(attempt->candidate->provider->gpu_price_per_hour_nusd | usage->cache_write_tokens | usage->images |
		       usage->characters | usage->audio_ms | usage->web_searches | usage->searches |
		       way_pack(usage->way) | usage->audio.prompt_tokens | usage->audio.completion_tokens |
		       usage->image.prompt_tokens | usage->image.completion_tokens);
}

static struct slice finish_inputs(struct model_call *call)
{
	const struct limit_request *key = &call->base.limits.key;

	if (call_is_paid_by_caller(call) ||
		!is_replayable(call)) /* a replay has no credential, so it only books those */
		return SLICE("");
	if (call->bill.charged && !tokens_tell_charge(call, call->bill.charged))
		bill_note_charge(call, INPUT_CHARGE, call->bill.charged);
	if (key->asked && !call->base.limits.only_counted) {
		levels_note_rates(call, key, 0);
		if (key->ask.price_count)
			levels_note_money(call);
	}
	if (call->base.limits.admission && call->request->admission)
		levels_note_rates(call, call->base.limits.admission, 0);
	if (call->base.limits.uncached && call->base.limits.uncached->rare.request.asked)
		levels_note_rates(call, &call->base.limits.uncached->rare.request, 0);
	if (call->shadow && call->shadow->kind->note)
		call->shadow->kind->note(call);
	return slice_of(call->inputs.bytes, call->inputs.size);
}

void model_fill_receipt(struct call *base)
{
	struct model_call *call = model_call_of(base);
	struct receipt *receipt = &base->receipt;

	receipt->stream = call->payload.stream;
	receipt->requested_model = call->model_name;
	receipt->ttft_ns =
		call->stream.first_content_ns ? call->stream.first_content_ns - call->request->received_ns : 0;
	receipt->cache_status = call_cache_status(call);
	receipt->paid_by_caller = call_is_paid_by_caller(call);
	receipt->list_nusd = base->charge.list_nusd;
	if (call->attempts.latest)
		fill_route(call, call->attempts.latest, receipt);
	if (call->budget.bounded && base->outcome == OUTCOME_SERVED && call->attempts.latest &&
		call->plan.verdicts_given & 1u << VERDICT_OVER_BUDGET)
		other_model_note_fallback(base, call->attempts.latest->candidate->model);
	if ((call->choice.automatic || call->choice.rule) && !call_is_cached(call))
		auto_fill_receipt(call);
	if (savings_may_apply(call))
		savings_fill_receipt(call);
	if (call->background)
		background_fill_receipt(call);
	keep_content(call);
	receipt->facts = finish_inputs(call);
}

enum call_step step_model_receipt(struct call *base)
{
	struct model_call *call = model_call_of(base);

	if (call->cache)
		cache_end(call);
	if (call->wait)
		wait_end(call);
	if (call->budget.bounded)
		bounds_leave_unused(call);
	return call_busy_queue(call) ? limits_free_room(call, step_receipt) : step_receipt(base);
}
