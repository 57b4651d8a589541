/* Reads and plans a call without making it, and reports its score, rule, candidates and skipped candidates. */
#include "route/serve/model/internal.h"

#include "core/clock.h"

static void add_text(struct text *json, struct slice name, struct slice value)
{
	text_add(json, name);
	text_json_or_null(json, value);
}

static void print_reasons(const struct score *score, struct text *json)
{
	text_literal(json, ",\"reasons\":[");
	for (unsigned i = 0; i < score->reason_count; i++) {
		text_string(json, i ? ",{\"name\":" : "{\"name\":");
		text_json(json, score->reasons[i].name);
		text_string(json, score->reasons[i].harder ? ",\"harder\":true}" : ",\"harder\":false}");
	}
	text_char(json, ']');
}

static void print_score(const struct model_call *call, struct text *json)
{
	const struct call_choice *choice = &call->choice;

	if (!choice->scored) {
		text_literal(json, ",\"bucket\":\"direct\",\"score\":null,\"unsure\":false,\"reasons\":[]");
		return;
	}
	add_text(json, SLICE(",\"bucket\":"), score_bucket_name(choice->score.bucket));
	text_literal(json, ",\"score\":");
	text_milli(json, choice->score.permille);
	text_string(json, choice->score.unsure ? ",\"unsure\":true" : ",\"unsure\":false");
	print_reasons(&choice->score, json);
}

static void print_candidate(const struct model_call *call, const struct candidate *c, struct text *json)
{
	uint64_t ewma_ns = auto_latency_ns(call, c->option);
	int64_t cost_nusd = auto_usual_cost_nusd(call, c->provider, c->model);

	add_text(json, SLICE("{\"model\":"), slice_of_string(c->model->id));
	add_text(json, SLICE(",\"deployment\":"), slice_of_string(c->option->of->name));
	text_literal(json, ",\"quality\":");
	text_milli(json, c->model->quality_milli);
	text_literal(json, ",\"cost_usd\":");
	if (c->model->price.known || cost_nusd)
		text_usd(json, cost_nusd);
	else
		text_literal(json, "null");
	text_literal(json, ",\"latency_ms\":");
	if (ewma_ns)
		text_milli(json, ewma_ns / NS_PER_US);
	else
		text_literal(json, "null");
	text_char(json, '}');
}

static void print_plan(const struct model_call *call, struct text *json)
{
	text_literal(json, ",\"candidates\":[");
	for (unsigned i = 0; i < call->plan.candidate_count; i++) {
		if (i)
			text_char(json, ',');
		print_candidate(call, &call->plan.candidates[i], json);
	}
	text_literal(json, "],\"left_aside\":[");
	for (unsigned i = 0; i < call->plan.verdict_count; i++) {
		add_text(json, i ? SLICE(",{\"model\":") : SLICE("{\"model\":"), call->plan.verdicts[i].model);
		add_text(json, SLICE(",\"verdict\":"), receipt_verdict_name(call->plan.verdicts[i].verdict));
		text_char(json, '}');
	}
	text_char(json, ']');
}

static void print_explanation(const struct request *request, struct text *json)
{
	const struct model_call *call = request->handler;
	const struct call_choice *choice = &call->choice;

	add_text(json, SLICE("{\"requested_model\":"), call->model_name);
	add_text(json, SLICE(",\"model\":"), choice->model);
	add_text(json, SLICE(",\"strategy\":"), choice_strategy(call));
	text_literal(json, ",\"rule\":");
	if (choice->rule)
		text_u64(json, choice->rule);
	else
		text_literal(json, "null");
	add_text(json, SLICE(",\"priority\":"), choice_priority_name(choice->priority));
	print_score(call, json);
	text_literal(json, ",\"quality_needed\":");
	text_milli(json, choice->quality_milli);
	text_literal(json, ",\"max_latency_ms\":");
	text_u64(json, choice->latency_ns / NS_PER_MS);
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
