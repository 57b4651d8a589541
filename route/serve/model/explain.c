/* Reads and plans a call without making it, and reports its score, rule, candidates and skipped candidates. */
#include "route/serve/model/intake/intake.h"
#include "route/serve/model/routing/routing.h"
#include "route/serve/model/shard.h"

#include "core/clock.h"
#include "core/json_write.h"

static void print_score(const struct model_call *call, struct text *json)
{
	const struct score *score = &call->choice.score;
	bool scored = call->choice.scored;

	json_put_text(json, "bucket", scored ? score_bucket_name(score->bucket) : SLICE("direct"));
	if (json_put_known(json, "score", scored))
		text_milli(json, score->permille);
	json_put_bool(json, "unsure", scored && score->unsure);
	json_put_array(json, "reasons");
	for (unsigned i = 0; scored && i < score->reason_count; i++) {
		json_put_object(json, NULL);
		json_put_text(json, "name", score->reasons[i].name);
		json_put_bool(json, "harder", score->reasons[i].harder);
		text_char(json, '}');
	}
	text_char(json, ']');
}

static void print_candidate(const struct model_call *call, const struct candidate *c, struct text *json)
{
	uint64_t ewma_ns = auto_latency_ns(call, c->option);
	int64_t cost_nusd = auto_usual_cost_nusd(call, c);

	json_put_object(json, NULL);
	json_put_string(json, "model", c->model->id);
	json_put_string(json, "deployment", c->option->of->name);
	text_milli(json_put(json, "quality"), c->model->quality_milli);
	if (json_put_known(json, "cost_usd", c->model->price.known || cost_nusd))
		text_usd(json, cost_nusd);
	if (json_put_known(json, "latency_ms", ewma_ns))
		text_milli(json, ewma_ns / NS_PER_US);
	text_char(json, '}');
}

static void print_plan(const struct model_call *call, struct text *json)
{
	json_put_array(json, "candidates");
	for (unsigned i = 0; i < call->plan.candidate_count; i++)
		print_candidate(call, &call->plan.candidates[i], json);
	text_literal(json, "],\"left_aside\":[");
	for (unsigned i = 0; i < call->plan.verdict_count; i++) {
		json_put_object(json, NULL);
		json_put_text_or_null(json, "model", call->plan.verdicts[i].model);
		json_put_text_or_null(json, "verdict", receipt_verdict_name(call->plan.verdicts[i].verdict));
		text_char(json, '}');
	}
	text_char(json, ']');
}

static void print_explanation(const struct request *request, struct text *json)
{
	const struct model_call *call = request_handler(request, HANDLER_MODEL_CALL);
	const struct call_choice *choice = &call->choice;

	text_char(json, '{');
	json_put_text_or_null(json, "requested_model", call->model_name);
	json_put_text_or_null(json, "model", choice->model);
	json_put_text(json, "strategy", choice_strategy(call));
	json_put_u64_or_null(json, "rule", choice->rule);
	json_put_text(json, "priority", choice_priority_name(choice->priority));
	print_score(call, json);
	text_milli(json_put(json, "quality_needed"), choice->quality_milli);
	json_put_u64(json, "max_latency_ms", choice->latency_ns / NS_PER_MS);
	print_plan(call, json);
	text_literal(json, "}\n");
}

static void survey(void *user)
{
	struct model_call *call = user;

	call->base.body.result = call_read(&call->base) == CALL_NEXT ? plan_survey(&call->base) : CALL_REFUSE;
}

static void answer(void *user)
{
	struct model_call *call = user;
	struct request *request = call->request;

	if (call->base.body.result == CALL_NEXT && plan_candidates(call) == CALL_NEXT)
		request_answer_printed(request, MEDIA_JSON, print_explanation);
	else
		request_refuse(request, &call->base.error);
	model_call_free(request);
}

void call_explain(struct request *request, enum api api)
{
	struct model_call *call = model_call_make(request, api);

	if (!call) {
		request_refuse_memory(request);
		return;
	}
	call->payload.body = request->http->body;
	if (call->payload.body.size >= OFFLOAD_BYTES && payload_offload(&call->payload, survey, answer, call))
		return;
	survey(call);
	answer(call);
}
