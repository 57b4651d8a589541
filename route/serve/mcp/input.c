/* What the four ways of input.h have in common. */
#include "route/serve/mcp/input.h"

#include <assert.h>

struct mcp_input *mcp_input_of(struct mcp_call *call)
{
	if (!call->input && (call->input = arena_zalloc(&call->request->arena, sizeof(*call->input))))
		call->input->call = call;
	return call->input;
}

struct mcp_question *mcp_add_question(struct mcp_call *call, enum mcp_method method, struct slice name, json_ref params)
{
	const struct json_parser *json = call->request->worker->json;
	struct arena *arena = &call->request->arena;
	struct mcp_input *input = mcp_input_of(call);
	struct mcp_question *question;

	if (!input || input->question_count == MCP_QUESTIONS_MAX)
		return NULL;
	question = &input->questions[input->question_count];
	*question = (struct mcp_question){.number = ++input->last_number,
		.method = method,
		.name = arena_copy(arena, name),
		.params = params == JSON_NONE ? SLICE("{}") : arena_copy(arena, json_raw(json, params))};
	if (!question->name.data || !question->params.data)
		return NULL;
	input->question_count++;
	return question;
}

void mcp_remove_question(struct mcp_input *input, struct mcp_question *question)
{
	assert(question >= input->questions && question < input->questions + input->question_count);
	*question = input->questions[--input->question_count];
}

bool mcp_client_can_answer(const struct mcp_call *call, enum mcp_method method, json_ref params)
{
	static const uint8_t needs[MCP_METHODS] = {[MCP_ELICIT] = MCP_CAN_ELICIT_FORM,
		[MCP_CREATE_MESSAGE] = MCP_CAN_SAMPLE,
		[MCP_ROOTS_LIST] = MCP_CAN_LIST_ROOTS};
	bool by_url = method == MCP_ELICIT &&
		      slice_equal(mcp_string(call->request->worker->json, params, SLICE("mode")), SLICE("url"));

	return call->client.caller.capabilities & (by_url ? MCP_CAN_ELICIT_URL : needs[method]);
}

static bool ask_legacy_client(struct mcp_call *call, const struct mcp_message *request)
{
	const struct mcp_server_session *session = &mcp_exchange_report(call->upstream.exchange)->session;
	struct slice relayed = mcp_relay_to_legacy(call, &call->request->arena, session, request);

	return relayed.data && mcp_send_event(call, relayed);
}

void mcp_take_server_request(struct mcp_call *call, const struct mcp_message *request)
{
	const struct mcp_error error = {.code = MCP_METHOD_NOT_FOUND,
		.message = SLICE("The client lacks the capability for this request, or cannot be asked any more.")};
	struct mcp_exchange *exchange = call->upstream.exchange;
	struct slice refusal;

	if ((mcp_client_is_legacy(call) ? ask_legacy_client : mcp_ask_new_client)(call, request)) {
		if (call->upstream.is_running)
			mcp_exchange_set_timeout(exchange, MCP_INPUT_WAIT_NS);
		return;
	}
	refusal = mcp_error_write(&call->request->arena, request->id, &error);
	if (refusal.data)
		mcp_send_to_session(call, &mcp_exchange_report(exchange)->session, refusal);
	else
		mcp_break(call, api_error_no_memory());
}

void mcp_end_input(struct mcp_call *call)
{
	struct mcp_input *input = call->input;

	timer_disarm(request_timers(call->request), &input->deadline);
	if (input->retry)
		mcp_delivery_reply(input->retry, 0, call->base.outcome == OUTCOME_ABANDONED ? SLICE_NONE : call->reply);
}
