/* The call of a part. It answers with a head once it is admitted, and ends its answer once its receipt is stored. */
#include "route/serve/realtime/session.h"

#include "route/serve/call/guard.h"

#include <assert.h>
#include <sys/param.h>

static enum call_step find_model(struct call *base)
{
	struct part_call *call = part_call_of(base);
	const struct model_settings *model = call->part->model;

	call->model = model ? realtime_find_model(base, slice_of_string(model->id)) : NULL;
	return model && !call->model ? CALL_REFUSE : CALL_NEXT;
}

static enum call_step survey_event(struct call *base)
{
	enum call_step next = part_edit_event(base);

	if (next != CALL_NEXT || !named_objects_matter(base->request))
		return next;
	return named_objects_search(base, &part_call_of(base)->named, call_parser(base), false);
}

static enum call_step judge_objects(struct call *base)
{
	struct part_call *call = part_call_of(base);
	const struct candidate *candidate = call->part->session->provider.candidate;

	if (!named_objects_need_lookup(&call->named))
		return named_objects_judge_at(base, &call->named, candidate->provider, candidate->credential);
	call->named.credential = input_name(slice_of_string(candidate->option->of->credential->name));
	return named_objects_look_up(base, &call->named, judge_objects);
}

static enum call_step plan_event(struct call *base)
{
	size_t bytes = part_call_of(base)->part->forward.size;

	return bytes ? call_offload(base, bytes, survey_event, judge_objects) : CALL_NEXT;
}

static enum call_step set_price(struct call *base)
{
	struct part_call *call = part_call_of(base);

	if (call->part->kind == PART_EVENT)
		return CALL_ATTEMPT;
	return realtime_set_price(base, call->model, &call->part->most, call->part->session->provider.candidate, 1);
}

static enum call_step admit(struct call *base)
{
	const struct part_call *call = part_call_of(base);
	const struct response head = {0};

	if (call->part->kind != PART_EVENT)
		realtime_keep_interim(base, call->model, call->part);
	base->request->status = 200;
	request_send_head(base->request, &head);
	return CALL_NEXT;
}

static enum call_step settle(struct call *base)
{
	struct part_call *call = part_call_of(base);
	const struct part *part = call->part;

	assert(part->state == PART_SETTLING && part->over);
	base->charge.cost.incomplete |= part->cut;
	if (part->kind != PART_EVENT && !part->id.data)
		return call_fail(base, api_error_of(400, SLICE("upstream_error"),
					       SLICE("The provider did not do what was asked."), SLICE_NONE));
	base->outcome = OUTCOME_SERVED;
	if (part->kind == PART_EVENT)
		return CALL_ANSWER;
	call->began = true;
	realtime_charge(base, call->model, part);
	if (part->usage.estimated && !realtime_estimates(base, base->limits.key.ask.hosted))
		base->charge.unaccounted_nusd = MAX(base->limits.key.ask.nusd - base->charge.cost.total_nusd, 0);
	return CALL_NEXT;
}

static enum call_step answer(struct call *base)
{
	if (!base->request->head_sent)
		return step_answer(base);
	if (base->outcome == OUTCOME_SERVED && base->receipt_lost)
		request_break(base->request);
	else
		request_end(base->request);
	return CALL_NEXT;
}

/* clang-format off */
static const struct call_step_row steps[CALL_DONE] = {
	[CALL_AUTHENTICATE]  = {step_authenticate,  NULL,                 TO(REFUSE)},
	[CALL_RECEIVE]       = {step_wait,          step_received,        TO(REFUSE)},
	[CALL_USER]          = {step_user,          step_user_found,      TO(REFUSE)},
	[CALL_READ]          = {find_model,         NULL,                 TO(REFUSE)},
	[CALL_GUARD]         = {part_guard_event,   step_guard_resume,    TO(REFUSE)},
	[CALL_PLAN]          = {plan_event,         judge_objects,        TO(REFUSE)},
	[CALL_PRICE]         = {set_price,          NULL,                 TO(REFUSE) | TO(ATTEMPT)},
	[CALL_LIMIT_ADDRESS] = {step_limit_address, step_address_decided, TO(REFUSE)},
	[CALL_LIMIT_KEY]     = {step_limit_key,     step_key_decided,     TO(REFUSE) | TO(USER) | TO(PRICE)},
	[CALL_ATTEMPT]       = {admit,              NULL,                 0},
	[CALL_AWAIT]         = {step_wait,          step_go_on,           0},
	[CALL_SETTLE]        = {settle,             NULL,                 TO(FAIL) | TO(ANSWER)},
	[CALL_RECEIPT]       = {step_receipt,       step_go_on,           0},
	[CALL_ANSWER]        = {answer,             NULL,                 0},
	[CALL_REFUSE]        = {step_refuse,        NULL,                 TO(RECEIPT)},
	[CALL_FAIL]          = {step_fail,          NULL,                 TO(RECEIPT)},
	[CALL_ABANDON]       = {step_abandon,       NULL,                 TO(RECEIPT)},
};
/* clang-format on */

/* ---- for the shared steps ---- */

static enum call_work work(const struct call *base)
{
	return part_call_of(base)->began ? WORK_UPSTREAM : WORK_NONE;
}

/* The session is cut instead. It stops its parts at the provider, which then reports their usage. */
static bool can_be_cut(const struct call *)
{
	return false;
}

/* What the provider has begun by itself is running up a bill, so it has to be paid for or cancelled at once. */
static bool may_wait_for_money(const struct call *base)
{
	const struct part *part = part_call_of(base)->part;

	return part->session->client_waits_for == part && !part->session->end.code;
}

static uint64_t tokens(const struct call *base, const struct limit_request *)
{
	return part_call_of(base)->expected_tokens;
}

static void settle_use(struct call *base, struct limit_use *use)
{
	const struct part_call *call = part_call_of(base);

	use->hosted = call->began && call->model && call->model->hosted;
}

static void fill_receipt(struct call *base)
{
	const struct part_call *call = part_call_of(base);
	const struct part *part = call->part;

	realtime_fill_receipt(base, call->model, base->request->head_sent ? part->session->provider.candidate : NULL);
	if (part->finish_reason.size)
		base->receipt.finish_reason = arena_copy(&base->request->arena, part->finish_reason);
	if (part->first_delta_ns)
		base->receipt.ttft_ns = part->first_delta_ns - base->request->received_ns;
}

/* ---- the request ---- */

static void on_done(struct request *request)
{
	struct part_call *call = request_handler(request, HANDLER_PART_CALL);

	if (call->part->kind != PART_EVENT || call->base.outcome != OUTCOME_SERVED)
		call_request_done(request);
	else if (call->base.guard)
		call_count_guardrails(&call->base);
	call->part = NULL;
}

static void on_freed(struct request *request)
{
	struct part_call *call = request_handler(request, HANDLER_PART_CALL);

	assert(!call->part);
	call_fini(&call->base);
}

void part_call_begin(struct request *request, struct part *part)
{
	static const struct call_kind kind = {.steps = steps,
		.work = work,
		.can_be_cut = can_be_cut,
		.tokens = tokens,
		.may_wait_for_money = may_wait_for_money,
		.settle = settle_use,
		.fill_receipt = fill_receipt};
	static const struct request_events events = {.broken = call_client_left, .done = on_done, .freed = on_freed};
	struct part_call *call = arena_zalloc(&request->arena, sizeof(*call));

	if (!call) {
		request_refuse_memory(request);
		return;
	}
	call_init(&call->base, HANDLER_PART_CALL, &kind, request);
	call->part = part;
	call->expected_tokens = part->usage.prompt_tokens + part->usage.completion_tokens + 1;
	part->call = &call->base;
	request->events = &events;
	call_start(&call->base, CALL_AUTHENTICATE);
}
