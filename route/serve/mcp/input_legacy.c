/* Questions to a legacy client: see input.h. The id of each says, sealed, where its response has to go. */
#include "route/serve/mcp/input.h"

#include "proto/json/arena.h"
#include "proto/mcp/members.h"
#include "route/serve/mcp_servers/notification.h"

#include <errno.h>

enum id_form { ID_OF_SERVER = 1, ID_OF_CALL = 2 };

enum { ID_STATE_BYTES_MAX = 960 }; /* sealed, it has at most MCP_ID_BYTES_MAX */

/* Returns a JSON string. NULL data: the state is too large, or memory is out. */
static struct slice seal_id(const struct mcp_call *call, struct arena *arena, const struct packer *state)
{
	const struct mcp_seal seal = mcp_seal_for(call, MCP_SEAL_REQUEST_ID);
	struct slice sealed = state->full ? SLICE_NONE : mcp_seal(&seal, arena, packed(state));

	return sealed.data ? arena_quote(arena, sealed) : SLICE_NONE;
}

/* Returns the view's document with another value in one place. */
static struct slice with_value(struct arena *arena, const struct json_parser *json, json_ref value, struct slice with)
{
	struct json_edits edits;

	if (value == JSON_NONE || !with.data)
		return SLICE_NONE;
	json_edits_init(&edits);
	json_replace(&edits, json, value, with);
	return json_edited_copy(&edits, json_document(json), arena);
}

/* ---- of a legacy server ---- */

static struct slice with_sealed_id(
	const struct mcp_call *call, struct arena *arena, const struct mcp_server_session *session, json_ref id)
{
	const struct json_parser *json = call->request->worker->json;
	char memory[ID_STATE_BYTES_MAX];
	struct packer p = PACKER(memory);

	if (id == JSON_NONE)
		return SLICE_NONE;
	pack_u8(&p, ID_OF_SERVER);
	pack_server_session(&p, session);
	pack_slice(&p, json_raw(json, id));
	return with_value(arena, json, id, seal_id(call, arena, &p));
}

struct slice mcp_relay_to_legacy(
	void *context, struct arena *arena, const struct mcp_server_session *session, const struct mcp_message *message)
{
	const struct mcp_call *call = context;
	const struct json_parser *json = call->request->worker->json;

	if (message->kind == MCP_REQUEST)
		return mcp_client_can_answer(call, message->method, message->body)
			       ? with_sealed_id(call, arena, session, json_member(json, 0, SLICE("id")))
			       : SLICE_NONE;
	if (message->method == MCP_CANCELLED)
		return with_sealed_id(call, arena, session, json_member(json, message->body, SLICE("requestId")));
	if (message->method == MCP_METHOD_OTHER || message->method == MCP_PROGRESS || mcp_is_wanted_log(call, message))
		return json_document(json);
	return SLICE_NONE;
}

/* ---- of a new server ---- */

static struct api_error input_error(struct slice message)
{
	return api_error_of(400, SLICE("input_unavailable"), message, SLICE_NONE);
}

static enum call_step repeat_request(struct mcp_call *call)
{
	struct mcp_input *input = call->input;
	struct text members =
		arena_text(&call->request->arena, 64 + input->members.size + input->responses.size + input->state.size);

	timer_disarm(request_timers(call->request), &input->deadline);
	text_add(&members, input->members);
	if (input->responses.size) {
		members_add(&members, SLICE("\"inputResponses\":{"));
		text_append(&members, text_slice(&input->responses), "}");
	}
	if (input->state.size) {
		members_add(&members, SLICE("\"requestState\":"));
		text_add(&members, input->state);
	}
	call->upstream.request.members = text_slice(&members);
	return members.full ? call_fail(&call->base, api_error_no_memory()) : mcp_start_exchange(call);
}

/* In 2025-11-25, an elicitation by URL needs an id of its own. */
static bool lacks_elicitation_id(const struct json_parser *json, json_ref params)
{
	return slice_equal(mcp_string(json, params, SLICE("mode")), SLICE("url")) &&
	       json_member(json, params, SLICE("elicitationId")) == JSON_NONE;
}

static bool send_question(struct mcp_call *call, const struct mcp_question *question, bool adds_id)
{
	struct arena *arena = &call->request->arena;
	struct text members = arena_text(arena, question->params.size + MCP_ID_BYTES_MAX);
	char memory[ID_STATE_BYTES_MAX];
	struct packer p = PACKER(memory);
	struct slice id, message;

	pack_u8(&p, ID_OF_CALL);
	pack_address(&p, &call->address);
	pack_u32(&p, question->number);
	id = seal_id(call, arena, &p);
	text_add(&members, slice_of(question->params.data + 1, question->params.size - 2));
	if (adds_id) {
		members_add(&members, SLICE("\"elicitationId\":"));
		text_add(&members, id);
	}
	if (!id.data || members.full)
		return false;
	message = mcp_request_write(arena,
		&(struct mcp_request){.method = question->method, .members = text_slice(&members)},
		call->client.revision, id);
	return message.data && mcp_send_event(call, message);
}

static bool ask(struct mcp_call *call, json_ref entry)
{
	const struct json_parser *json = call->request->worker->json;
	enum mcp_method method = mcp_method_parse(mcp_string(json, entry, SLICE("method")));
	json_ref params = json_member(json, entry, SLICE("params"));
	const struct mcp_question *question;

	if (!json_is(json, params, JSON_OBJECT))
		params = JSON_NONE;
	if (!mcp_client_can_answer(call, method, params))
		return false;
	question = mcp_add_question(call, method, json_key_raw(json, entry), params);
	return question && send_question(call, question, lacks_elicitation_id(json, params));
}

static void on_deadline(struct timer *timer)
{
	struct mcp_call *call = container_of(timer, struct mcp_input, deadline)->call;

	if (call->base.step == CALL_AWAIT)
		mcp_break(call, input_error(SLICE("The client did not answer the server within 10 minutes.")));
}

static bool begin_round(struct mcp_call *call, json_ref result)
{
	const struct json_parser *json = call->request->worker->json;
	json_ref state = json_member(json, result, SLICE("requestState"));
	struct mcp_input *input = mcp_input_of(call);

	if (!input)
		return false;
	if (input->round_count++ == 0)
		input->members = call->upstream.request.members;
	input->responses.size = 0;
	input->state = json_is(json, state, JSON_STRING) ? arena_copy(&call->request->arena, json_raw(json, state))
							 : SLICE("");
	return input->state.data;
}

enum call_step mcp_ask_legacy_client(struct mcp_call *call, json_ref result)
{
	const struct json_parser *json = call->request->worker->json;
	json_ref requests = json_member(json, result, SLICE("inputRequests"));
	json_ref entry = json_is(json, requests, JSON_OBJECT) ? json_first(json, requests) : JSON_NONE;

	if (!begin_round(call, result))
		return call_fail(&call->base, api_error_no_memory());
	if (call->input->round_count > MCP_ROUNDS_MAX)
		return call_fail(&call->base, input_error(SLICE("The server asked for input over 32 times.")));
	if (entry == JSON_NONE)
		return repeat_request(call);
	for (; entry != JSON_NONE; entry = json_next(json, entry))
		if (!ask(call, entry))
			return call_fail(&call->base,
				input_error(SLICE("The server needs input that this client cannot give: it lacks the "
						  "capability, takes no event stream, or got over 16 questions.")));
	timer_init(&call->input->deadline, on_deadline);
	timer_arm(request_timers(call->request), &call->input->deadline,
		request_now_ns(call->request) + MCP_INPUT_WAIT_NS);
	return CALL_WAIT;
}

/* The body is the response's `result`, and empty for an error. */
int mcp_take_answer(struct mcp_call *call, const struct mcp_envelope *envelope)
{
	struct mcp_input *input = call->input;
	struct mcp_question *question = NULL;

	for (unsigned i = 0; input && i < input->question_count; i++)
		if (input->questions[i].number == envelope->number)
			question = &input->questions[i];
	if (!question)
		return 0;
	if (!envelope->body.size) {
		mcp_break(call, input_error(SLICE("The client answered the server's question with an error.")));
		return 0;
	}
	if (!arena_text_reserve(
		    &call->request->arena, &input->responses, 2 + question->name.size + envelope->body.size))
		return call->request->held.refusal ? -EDQUOT : -ENOMEM; /* the question stays open */
	members_add(&input->responses, question->name);
	text_append(&input->responses, ":", envelope->body);
	mcp_remove_question(input, question);
	if (!input->question_count)
		mcp_resume(call, repeat_request);
	return 0;
}

/* ---- the client's response ---- */

static enum call_step refuse_response(struct mcp_call *call)
{
	return mcp_refuse(call, 400,
		(struct mcp_error){.code = MCP_INVALID_REQUEST,
			.message = SLICE("No request that was sent to this key has the response's `id`.")});
}

static enum call_step write_response(struct call *base)
{
	struct mcp_call *call = mcp_call_of(base);
	struct unpacker u = unpacker_over(call->asker);
	struct text json = arena_text(&call->request->arena, 64 + call->asker.size + call->answer.size);
	struct mcp_server_session session;

	unpack_server_session(call, &u, &session);
	text_append(&json, "{\"jsonrpc\":\"2.0\",\"id\":", unpack_rest(&u));
	text_add(&json, call->message.kind == MCP_RESULT ? SLICE(",\"result\":") : SLICE(",\"error\":"));
	text_append(&json, call->answer, "}");
	call->reply = text_slice(&json);
	return json.full ? call_refuse_memory(base) : CALL_NEXT;
}

static enum call_step refuse_untaken(struct mcp_call *call)
{
	return call_refuse(&call->base,
		api_error_of(502, SLICE("upstream_error"), SLICE("The server did not take the answer."), SLICE_NONE));
}

static void on_response_sent(struct request *request, bool is_taken)
{
	struct mcp_call *call = request_handler(request, HANDLER_MCP_CALL);

	call->resume = is_taken ? mcp_accept : refuse_untaken;
	call_wake(&call->base, CALL_PLAN);
}

/* The server's call waits for this answer, so the client must learn if it is lost. */
static enum call_step send_response(struct call *base)
{
	struct mcp_call *call = mcp_call_of(base);
	struct unpacker u = unpacker_over(call->asker);
	struct mcp_server_session session;
	int err;

	unpack_server_session(call, &u, &session);
	err = mcp_send_to_session(call, &session, call->reply);
	call->reply = SLICE_NONE;
	if (err)
		return err == -ENOENT ? refuse_response(call) : mcp_refuse_unsent(call, err);
	mcp_notification_await(call->request, on_response_sent);
	return CALL_WAIT;
}

static enum call_step respond_to_server(struct mcp_call *call, struct unpacker *u)
{
	call->asker = unpack_rest(u);
	return call_offload(&call->base, call->request->http->body.size, write_response, send_response);
}

/* A response that comes after its call's end is dropped, as the protocol asks. */
static enum call_step confirm_answer(struct mcp_call *call)
{
	if (call->post_result == 0 || call->post_result == -ENOENT)
		return mcp_accept(call);
	if (call->post_result == -EDQUOT)
		return mcp_refuse_unsent(call, call->post_result);
	return call_refuse(&call->base, mcp_error_node_unanswered());
}

static struct mcp_envelope envelope_to_call(const struct mcp_call *call, struct unpacker *u, struct slice result)
{
	struct mcp_envelope envelope = {
		.verb = MCP_VERB_ANSWER, .key_id = slice_of_string(call->request->key->id), .body = result};

	unpack_address(u, &envelope.to);
	envelope.number = unpack_u32(u);
	return envelope;
}

/* The gateway's ids are strings without escapes. Returns as mcp_unseal(). */
static int open_id(struct mcp_call *call, struct unpacker *u)
{
	const struct mcp_seal seal = mcp_seal_for(call, MCP_SEAL_REQUEST_ID);
	struct slice state = SLICE_NONE;
	int err = slice_starts_with(call->id, SLICE("\""))
			  ? mcp_unseal(&seal, &call->request->arena, slice_of(call->id.data + 1, call->id.size - 2),
				    &state)
			  : -EBADMSG;

	*u = unpacker_over(state);
	return err;
}

enum call_step mcp_pass_response(struct mcp_call *call)
{
	struct slice result = call->message.kind == MCP_RESULT ? call->answer : SLICE_NONE;
	struct unpacker u;
	int err = open_id(call, &u);

	if (err)
		return err == -ENOMEM ? call_refuse_memory(&call->base) : refuse_response(call);
	if (unpack_u8(&u) == ID_OF_SERVER)
		return respond_to_server(call, &u);
	return mcp_await_post(call, envelope_to_call(call, &u, result), MCP_POST_WAIT_NS, confirm_answer);
}

/* If this fails too, the question stays open until its time is over. */
void mcp_decline_question(struct mcp_call *call)
{
	const struct mcp_error error = {
		.code = MCP_INVALID_REQUEST, .message = SLICE("The gateway's guardrails refused the client's answer.")};
	struct mcp_server_session session;
	struct unpacker u;

	if (open_id(call, &u))
		return;
	if (unpack_u8(&u) == ID_OF_SERVER) {
		unpack_server_session(call, &u, &session);
		mcp_send_to_session(call, &session, mcp_error_write(&call->request->arena, unpack_rest(&u), &error));
	} else {
		const struct mcp_envelope envelope = envelope_to_call(call, &u, SLICE_NONE);

		mcp_post(call->request, &envelope, MCP_POST_WAIT_NS, NULL);
	}
}
