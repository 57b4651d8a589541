/* Calls of defined endpoints: which one the path names, and the chat request that its input becomes. */
#include "route/serve/model/intake/intake.h"

#include "route/control/endpoints/endpoint_request.h"
#include "route/routing/deployments/failover.h"
#include "route/content/stored/session.h"

#include <errno.h>
#include <inttypes.h>

enum { MESSAGE_BYTES = 512 };

static enum call_step refuse_unknown(struct model_call *call)
{
	struct request *request = call->request;
	struct slice near = endpoint_suggest(request->snapshot->endpoints, request->key, request->argument);
	struct slice plain = SLICE("There is no endpoint at this path: /api/PROJECT/SLUG.");
	struct text message = arena_text(&request->arena, MESSAGE_BYTES);

	text_format(&message, "There is no endpoint at this path. Did you mean /api/%.*s?", SLICE_ARGUMENTS(near));
	return call_refuse(&call->base, api_error_of(404, SLICE("endpoint_not_found"),
						near.data ? text_or(&message, plain) : plain, SLICE_NONE));
}

/* Another workspace's endpoint is reported as unknown, so that its existence does not leak. */
enum call_step endpoint_find_for_call(struct model_call *call)
{
	const struct request *request = call->request;
	const struct endpoint *endpoint = endpoint_find(request->snapshot->endpoints, request->argument);

	if (!endpoint || !endpoint_is_of(endpoint, request->key))
		return refuse_unknown(call);
	call->base.endpoint = endpoint;
	if (endpoint_is_allowed(endpoint, request->key))
		return CALL_NEXT;
	return call_refuse(&call->base,
		api_error_of(403, SLICE("endpoint_not_allowed"),
			SLICE("This virtual key may not call this endpoint. Ask its owner for access."), SLICE_NONE));
}

/* ---- from input to request ---- */

static enum call_step refuse_input(struct model_call *call, int err, const struct api_problem *problem)
{
	if (err == -EINVAL)
		return call_refuse(&call->base, api_error_invalid(problem));
	if (err == -E2BIG)
		return call_refuse(
			&call->base, request_error_too_large(call->request, "The endpoint's request with this input"));
	return call_refuse_memory(&call->base);
}

static enum call_step read_input(struct model_call *call, struct endpoint_call *input)
{
	struct api_problem problem;
	int err;

	if (!payload_parse(&call->payload, &call->base.error))
		return CALL_REFUSE;
	err = endpoint_read_call(call->base.endpoint, call->payload.json, input, &problem);
	return err ? refuse_input(call, err, &problem) : CALL_NEXT;
}

static enum call_step write_request(struct model_call *call, struct endpoint_call *input)
{
	struct request *request = call->request;
	struct api_problem problem;
	int err;

	input->history = call->session ? call->session->history : SLICE_NONE;
	input->format = endpoint_sends_schema(call);
	err = endpoint_write_request(call->base.endpoint, call->payload.json, input, &request->arena,
		request->settings->http.max_body_bytes, &call->payload.body, &problem);
	if (err)
		return refuse_input(call, err, &problem);
	if (call->session)
		call->session->said = input->said;
	return CALL_NEXT;
}

static bool has_session(const struct model_call *call)
{
	return call->base.endpoint->settings->sessions &&
	       (request_header(call->request, SLICE("x-session-id")).data ||
		       stored_allows_conversations(call->request->workspace));
}

/* Read the input again, since the view may hold another document by now. */
static enum call_step write_session_request(struct call *base)
{
	struct model_call *call = model_call_of(base);
	struct endpoint_call input;

	return read_input(call, &input) == CALL_NEXT ? write_request(call, &input) : CALL_REFUSE;
}

static enum call_step continue_session(struct model_call *call)
{
	return call_offload(
		&call->base, call->payload.body.size + call->session->history.size, write_session_request, NULL);
}

static enum call_step open_session(struct call *base)
{
	struct model_call *call = model_call_of(base);
	struct request *request = call->request;
	struct slice id = request_header(request, SLICE("x-session-id"));
	enum call_step next;

	call->session = arena_alloc(&request->arena, sizeof(*call->session));
	if (!call->session)
		return call_refuse_memory(base);
	*call->session = (struct session){.stored.scope = request_stored_scope(request), .endpoint = base->endpoint};
	next = step_after_stored(session_open(call->session, id, call_stored_waker(base), &base->error));
	return next == CALL_NEXT ? continue_session(call) : next;
}

/* With a session, the request is written only after the session is open. */
static enum call_step take_input(struct call *base, bool quickly)
{
	struct model_call *call = model_call_of(base);
	struct endpoint_call input;
	enum call_step next = read_input(call, &input);

	if (next == CALL_NEXT)
		next = endpoint_check_input(call, input.input, quickly);
	return next == CALL_NEXT && !has_session(call) ? write_request(call, &input) : next;
}

static enum call_step take_input_quickly(struct call *base)
{
	return take_input(base, true);
}

static enum call_step take_input_fully(struct call *base)
{
	return take_input(base, false);
}

enum call_step step_endpoint(struct call *base)
{
	struct model_call *call = model_call_of(base);

	if (!base->endpoint)
		return CALL_NEXT;
	return endpoint_run_check(base, call->payload.body.size, take_input_quickly, take_input_fully,
		has_session(call) ? open_session : NULL);
}

enum call_step step_session_found(struct call *base)
{
	struct model_call *call = model_call_of(base);

	if (session_take_history(call->session, &base->error) == STORED_REFUSED)
		return CALL_REFUSE;
	return continue_session(call);
}

/* ---- tokens of one request ---- */

static enum call_step refuse_tokens(struct model_call *call, uint64_t prompt_tokens, uint64_t output_tokens)
{
	struct text message = arena_text(&call->request->arena, MESSAGE_BYTES);

	text_format(&message,
		"A request of this endpoint may use %" PRIu64 " tokens, and this one needs about %" PRIu64
		" for its prompt",
		(uint64_t)call->base.endpoint->settings->request_tokens_max, prompt_tokens);
	if (output_tokens)
		text_format(&message, " and %" PRIu64 " for its response", output_tokens);
	text_literal(&message, ". Send less, or allow fewer output tokens.");
	call->base.error = (struct api_error){.status = 422,
		.type = SLICE("budget_exceeded"),
		.code = SLICE("budget_exceeded"),
		.message = text_or(&message, SLICE("This request needs more tokens than this endpoint allows.")),
		.kind = SLICE("max_tokens_per_request"),
		.scope = "endpoint",
		.scope_name = call->base.endpoint->name,
		.final = true};
	return CALL_REFUSE;
}

/* The output may use the tokens that the prompt leaves. They are sent as a cap if the request has no limit. */
enum call_step endpoint_bound_tokens(struct model_call *call)
{
	uint64_t most = call->base.endpoint->settings->request_tokens_max, answers, prompt, output;

	if (!most)
		return CALL_NEXT;
	answers = payload_answer_count(&call->payload);
	prompt = payload_prompt_tokens(&call->payload);
	output = payload_output_tokens(&call->payload) * answers;
	if (prompt + (output ? output : answers) > most)
		return refuse_tokens(call, prompt, output);
	if (!output)
		call->budget.output_cap_tokens = (most - prompt) / answers;
	return CALL_NEXT;
}

/* ---- failover ---- */

/* The order is: unlisted deployments of the first model, then the failover list in its order, then the rest. */
static unsigned rank(const struct model_call *call, const struct candidate *candidate)
{
	const struct strings *failover = &call->base.endpoint->settings->failover;

	for (unsigned i = 0; i < failover->count; i++)
		if (failover_names(failover->list[i], candidate->option))
			return 1 + i;
	return candidate->model == call->plan.candidates[0].model ? 0 : failover->count + 1;
}

/* The sort is stable: candidates of equal rank keep the plan's order. */
void endpoint_order_failover(struct model_call *call)
{
	struct candidate *list = call->plan.candidates;
	unsigned ranks[PLAN_CANDIDATES_MAX];

	for (unsigned i = 0; i < call->plan.candidate_count; i++)
		ranks[i] = rank(call, &list[i]);
	for (unsigned i = 1; i < call->plan.candidate_count; i++) {
		struct candidate moved = list[i];
		unsigned own = ranks[i], at = i;

		for (; at > 0 && ranks[at - 1] > own; at--) {
			list[at] = list[at - 1];
			ranks[at] = ranks[at - 1];
		}
		list[at] = moved;
		ranks[at] = own;
	}
}
