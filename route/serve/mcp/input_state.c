/*
 * Questions to a client of 2026-07-28: see input.h. The `requestState` that it gets is always the gateway's. It is
 * bound to the request, expires, and holds either the server's own state or the address of the call that waits.
 *
 * It is valid for an hour, with the same key, tool and arguments. At a legacy server, the retry gets the result, but no
 * progress or log messages.
 */
#include "route/serve/mcp/input.h"

#include "proto/mcp/members.h"

#include <errno.h>
#include <sys/param.h>
#include <xxhash.h>

#define STATE_LIFE_NS (3600 * NS_PER_S)

enum state_form { STATE_OF_SERVER = 1, STATE_OF_CALL = 2 };

/* ---- the state ---- */

/* The order of members does not count, nor the spelling of strings. */
static uint64_t hash_value(const struct json_parser *json, json_ref value, uint64_t seed)
{
	enum json_type type = json_type(json, value);
	struct slice bytes = type == JSON_STRING ? json_string(json, value) : json_raw(json, value);
	uint64_t sum = seed + type, index = 0;

	if (type < JSON_ARRAY)
		return XXH3_64bits_withSeed(bytes.data, bytes.size, seed + type);
	for (json_ref inner = json_first(json, value); inner != JSON_NONE; inner = json_next(json, inner)) {
		struct slice key = type == JSON_OBJECT ? json_key(json, inner) : slice_of(&index, sizeof(index));

		sum += hash_value(json, inner, XXH3_64bits_withSeed(key.data, key.size, seed));
		index++;
	}
	return sum;
}

/* Takes the view. It needs the arguments as the client sent them, so the call must still have its client. */
bool mcp_digest_request(struct mcp_call *call)
{
	const struct json_parser *json;
	json_ref arguments;

	if (call->digest)
		return true;
	json = mcp_view(call);
	if (!json)
		return false;
	arguments = json_member(json, call->message.body, SLICE("arguments"));
	call->digest = XXH3_64bits_withSeed(call->asked.subject.data, call->asked.subject.size, call->asked.method);
	if (arguments != JSON_NONE && json_count(json, arguments))
		call->digest += hash_value(json, arguments, call->digest);
	return true;
}

/* Writes `"requestState":"..."`, after mcp_digest_request(). False: out of memory. */
static bool write_state(struct mcp_call *call, enum state_form form, struct slice content, struct text *members)
{
	struct mcp_seal seal = mcp_seal_for(call, MCP_SEAL_REQUEST_STATE);
	struct arena *arena = &call->request->arena;
	size_t bytes = 1 + sizeof(uint64_t) + content.size;
	struct packer p = packer_over(arena_alloc(arena, bytes), bytes);
	struct slice sealed;

	seal.digest = call->digest;
	pack_u8(&p, (uint8_t)form);
	pack_u64(&p, shard_wall_ns(call->request->worker->shard) + STATE_LIFE_NS);
	pack_slice(&p, content);
	sealed = p.full ? SLICE_NONE : mcp_seal(&seal, arena, packed(&p));
	if (!sealed.data || !arena_text_reserve(arena, members, sealed.size + 32))
		return false;
	members_add(members, SLICE("\"requestState\":\""));
	text_append(members, sealed, "\"");
	return true;
}

static enum call_step refuse_state(struct mcp_call *call)
{
	return mcp_refuse_params(call, "`requestState` has expired, was altered, or belongs to another request or key. "
				       "Send the request again without it.");
}

static enum call_step restore_server_state(struct mcp_call *call, struct slice state)
{
	struct text member = arena_text(&call->request->arena, state.size + 32);

	text_append(&member, "\"requestState\":", state);
	call->server_state = text_slice(&member);
	return member.full ? call_refuse_memory(&call->base) : CALL_NEXT;
}

enum call_step mcp_open_state(struct mcp_call *call)
{
	struct mcp_seal seal = mcp_seal_for(call, MCP_SEAL_REQUEST_STATE);
	struct request *request = call->request;
	struct slice state;
	struct unpacker u;
	enum state_form form;
	int err = -ENOMEM;

	if (mcp_digest_request(call) && mcp_view(call)) {
		seal.digest = call->digest;
		err = mcp_unseal(&seal, &request->arena,
			mcp_string(call->message.json, call->message.body, SLICE("requestState")), &state);
	}
	if (err)
		return err == -ENOMEM ? call_refuse_memory(&call->base) : refuse_state(call);
	u = unpacker_over(state);
	form = unpack_u8(&u);
	if (unpack_u64(&u) < request->received_wall_ns)
		return refuse_state(call);
	if (form == STATE_OF_SERVER)
		return restore_server_state(call, unpack_rest(&u));
	unpack_address(&u, &call->address);
	call->is_retry = true;
	return CALL_NEXT;
}

/* ---- of a new server ---- */

enum call_step mcp_pass_input_required(struct mcp_call *call, json_ref result)
{
	const struct json_parser *json = call->request->worker->json;
	struct arena *arena = &call->request->arena;
	struct text members = arena_text(arena, json_raw(json, result).size);
	json_ref requests = json_member(json, result, SLICE("inputRequests"));
	json_ref state = json_member(json, result, SLICE("requestState"));

	if (call->request->gone)
		return call_fail(&call->base, mcp_server_error(call, call->upstream.server, MCP_FAILURE_MALFORMED,
						      "it asked for input in the ways of two revisions"));
	text_literal(&members, "\"resultType\":\"input_required\"");
	if (requests != JSON_NONE)
		members_copy(&members, json, requests);
	if (json_is(json, state, JSON_STRING)) {
		struct slice content = json_raw(json, state); /* the response outlasts the view */

		if (!mcp_digest_request(call) || !write_state(call, STATE_OF_SERVER, content, &members))
			members.full = true;
	}
	call->reply = members.full ? SLICE_NONE : mcp_result_write_as_is(arena, call->id, text_slice(&members));
	call->upstream.needs_input = true;
	call->base.receipt.finish_reason = SLICE("input_required");
	return call->reply.data ? CALL_NEXT : call_fail(&call->base, api_error_no_memory());
}

/* ---- of a legacy server, in the call that waits ---- */

/* NULL data: out of memory. */
static struct slice write_questions(struct mcp_call *call)
{
	const struct mcp_input *input = call->input;
	struct arena *arena = &call->request->arena;
	struct text members = {0};
	char memory[sizeof(struct mcp_address)];
	struct packer address = PACKER(memory);
	size_t bytes = 64;

	for (unsigned i = 0; i < input->question_count; i++)
		bytes += 96 + input->questions[i].params.size;
	members = arena_text(arena, bytes);
	text_literal(&members, "\"resultType\":\"input_required\",\"inputRequests\":{");
	for (const struct mcp_question *question = input->questions;
		question < input->questions + input->question_count; question++) {
		members_add(&members, SLICE("\"input_"));
		text_append(&members, question->number, "\":{\"method\":", QUOTED(mcp_methods[question->method].name));
		text_append(&members, ",\"params\":", question->params, "}");
	}
	text_char(&members, '}');
	pack_address(&address, &call->address);
	if (members.full || !write_state(call, STATE_OF_CALL, packed(&address), &members))
		return SLICE_NONE;
	return mcp_result_write_as_is(arena, call->id, text_slice(&members));
}

/* The questions wait if the client has yet to retry after earlier ones. */
static void send_questions(struct mcp_call *call)
{
	struct mcp_input *input = call->input;
	struct slice response;

	if (call->request->gone && !input->retry)
		return;
	response = write_questions(call);
	if (!response.data) {
		mcp_break(call, api_error_no_memory());
	} else if (input->retry) {
		mcp_delivery_reply(input->retry, 0, response);
		input->retry = NULL;
	} else {
		mcp_send_early(call, response);
	}
}

bool mcp_ask_new_client(struct mcp_call *call, const struct mcp_message *request)
{
	struct mcp_question *question;

	if (!mcp_client_can_answer(call, request->method, request->body))
		return false;
	question = mcp_add_question(call, request->method, request->id, request->body);
	if (!question)
		return false;
	if (!call->is_detached && (!mcp_digest_request(call) || !mcp_detach(call))) {
		mcp_break(call,
			api_error_of(429, SLICE("too_many_waiting_calls"),
				SLICE("Too many calls of this key or its team wait for input. Answer some of them first."),
				SLICE_NONE));
		return true;
	}
	mcp_exchange_pause(call->upstream.exchange, false);
	send_questions(call);
	return true;
}

/* False: the responses, which are in the view, have none for it. */
static bool answer_server(struct mcp_call *call, const struct mcp_question *question)
{
	const struct json_parser *json = call->request->worker->json;
	LOCAL_TEXT(key, 32);
	struct slice result, response;
	json_ref member;

	text_append(&key, "input_", question->number);
	member = json_member(json, 0, text_slice(&key));
	if (!json_is(json, member, JSON_OBJECT))
		return false;
	result = json_raw(json, member);
	response = mcp_result_write_as_is(
		&call->request->arena, question->name, slice_of(result.data + 1, result.size - 2));
	return response.data &&
	       mcp_send_to_session(call, &mcp_exchange_report(call->upstream.exchange)->session, response) == 0;
}

bool mcp_take_retry(struct mcp_call *call, struct mcp_delivery *delivery, struct slice responses)
{
	struct mcp_input *input = call->input;

	if (!input || input->retry || !call->upstream.is_running)
		return false;
	input->retry = delivery;
	if (json_try_parse(call->request->worker->json, responses) == 0)
		for (unsigned i = input->question_count; i-- > 0;)
			if (answer_server(call, &input->questions[i]))
				mcp_remove_question(input, &input->questions[i]);
	if (input->question_count)
		send_questions(call);
	else
		mcp_exchange_set_timeout(call->upstream.exchange, 0);
	return true;
}

/* ---- the retry, on any shard or node ---- */

static enum call_step pass_next_response(struct mcp_call *call)
{
	struct json_parser *json = call->request->worker->json;
	struct mcp_message response;
	struct mcp_error error;

	if (call->request->head_sent && (call->post_result || !call->reply.size))
		return call_fail(&call->base, mcp_error_node_unanswered());
	if (call->post_result == -ENOENT || (!call->post_result && !call->reply.size))
		return refuse_state(call);
	if (call->post_result || json_try_parse(json, call->reply) || !mcp_read(json, &response, &error))
		return call_fail(&call->base, mcp_error_node_unanswered());
	call->reply = mcp_response_rewrite(
		&call->request->arena, json, &response, call->asked.method, call->client.revision, call->id);
	return call->reply.data ? mcp_reply_with(call, call->reply) : call_fail(&call->base, api_error_no_memory());
}

enum call_step mcp_retry(struct mcp_call *call)
{
	const struct mcp_envelope envelope = {.verb = MCP_VERB_RETRY, .to = call->address, .body = call->answer};
	uint64_t longest_ns = 0;

	for (unsigned i = 0; i < call->project->server_count; i++)
		longest_ns = MAX(longest_ns,
			MAX(call->project->servers[i].upstream.timeout_ns, call->project->servers[i].total_timeout_ns));
	mcp_start_keepalive(call);
	return mcp_await_post(call, envelope, longest_ns + MCP_INPUT_WAIT_NS, pass_next_response);
}
