/* The steps that ask for what was kept, and keep what a call came to (route/kept/). */
#include "route/call/internal.h"

#include "route/kept/conversation.h"
#include "route/kept/idempotency.h"
#include "route/kept/session.h"

#include <errno.h>

/* ---- Idempotency-Key ---- */

static void wake_claim(struct kept *kept)
{
	call_wake(call_of_kept(kept), CALL_CLAIM);
}

enum call_step step_claim(struct call *call)
{
	struct request *request = call->request;
	struct slice key = request_header(request, SLICE("idempotency-key"));

	if (!key.data)
		return CALL_NEXT;
	call->idempotency = arena_zalloc(&request->arena, sizeof(*call->idempotency));
	if (!call->idempotency)
		return call_refuse_memory(call);
	call->idempotency->kept.scope = request_kept_scope(request);
	return step_after_kept(idempotency_claim(call->idempotency, key, request->http,
		request->worker->services->started_wall_ns, wake_claim, &call->error));
}

enum call_step step_claimed(struct call *call)
{
	struct response *response = &call->response;
	struct replay replay;

	if (idempotency_judge(call->idempotency, &replay, &call->error) == KEPT_REFUSED)
		return CALL_REFUSE;
	if (!replay.body.data)
		return CALL_NEXT;
	response_init(response, call->request, 200, replay.streamed ? MEDIA_EVENTS : MEDIA_JSON);
	if (replay.streamed)
		text_literal(&response->headers, "Cache-Control: no-cache\r\n");
	text_literal(&response->headers, "Idempotent-Replayed: true\r\n");
	response_set_body(response, call->request, replay.body);
	call->outcome = OUTCOME_REPLAYED;
	return CALL_RECEIPT;
}

static void wake_keep_replay(struct kept *kept)
{
	call_wake(call_of_kept(kept), CALL_KEEP_REPLAY);
}

/* A replay goes out as JSON or as events, so plain text and sound are not kept. */
enum call_step step_keep_replay(struct call *call)
{
	const struct payload *payload = &call->payload;
	struct iovec last;
	bool started;

	if (!call->idempotency || payload_wants_binary(payload) || (payload->media.plain && !payload->stream))
		return CALL_NEXT;
	last = iovec_of(call->last_bytes);
	if (payload->stream)
		started = idempotency_keep(call->idempotency, &last, 1, true, wake_keep_replay);
	else
		started = idempotency_keep(
			call->idempotency, call->response.body, call->response.body_count, false, wake_keep_replay);
	return started ? CALL_WAIT : CALL_NEXT;
}

/* ---- conversations and sessions ---- */

static void wake_recall(struct kept *kept)
{
	call_wake(call_of_kept(kept), CALL_RECALL);
}

enum call_step step_recall(struct call *call)
{
	struct payload *payload = &call->payload;

	if (payload->api != API_RESPONSES)
		return CALL_NEXT;
	if (!payload->conversation)
		payload->conversation = arena_zalloc(&call->request->arena, sizeof(*payload->conversation));
	if (!payload->conversation)
		return call_refuse_memory(call);
	payload->conversation->kept.scope = request_kept_scope(call->request);
	return step_after_kept(conversation_recall(payload->conversation, wake_recall, &call->error));
}

enum call_step step_recalled(struct call *call)
{
	struct payload *payload = &call->payload;

	return conversation_merge(payload->conversation, &payload->body, &call->error) == KEPT_READY ? CALL_READ
												     : CALL_REFUSE;
}

static void wake_keep_turn(struct kept *kept)
{
	call_wake(call_of_kept(kept), CALL_KEEP_TURN);
}

static struct slice streamed_text(struct call *call)
{
	return recording_text(&call->relay.recording, &call->request->arena, call->payload.json);
}

static int keep_session(struct call *call)
{
	if (!call->payload.stream)
		return session_keep_answer(
			call->session, call->response.body, call->response.body_count, wake_keep_turn);
	return call->relay.recording.cut ? 0 : session_keep_text(call->session, streamed_text(call), wake_keep_turn);
}

static int keep_conversation(struct call *call, struct conversation *conversation)
{
	if (call->payload.stream)
		return conversation_keep_event(conversation, call->last_bytes, wake_keep_turn);
	return conversation_keep_answer(conversation, call->response.body, call->response.body_count, wake_keep_turn);
}

/* A client that had the answer would continue from a turn that is not there. */
static enum call_step fail_lost_turn(struct call *call)
{
	struct slice message = SLICE("The conversation could not be stored, so the answer was withheld. Send 'store' "
				     "as false to do without.");

	if (call->payload.stream)
		message = SLICE("The conversation could not be stored, so the stream was not completed.");
	else if (call->session)
		message = SLICE("The session could not be stored, so the answer was withheld.");
	return call_fail(call, call_error_not_stored(call, message));
}

enum call_step step_keep_turn(struct call *call)
{
	struct conversation *conversation = call->payload.conversation;
	int result = 0;

	if (call->session)
		result = keep_session(call);
	else if (conversation && conversation->store)
		result = keep_conversation(call, conversation);
	if (result < 0)
		return fail_lost_turn(call);
	return result ? CALL_WAIT : CALL_NEXT;
}

enum call_step step_turn_kept(struct call *call)
{
	const struct kept *kept = call->session ? &call->session->kept : &call->payload.conversation->kept;

	if (kept->result == -EDQUOT)
		return call_fail(
			call, call_error_not_stored(
				      call, SLICE("The conversation is larger than 'retention.kept_bytes' allows, so "
						  "its answer was withheld. Begin a new one, or raise that quota.")));
	return kept->result < 0 ? fail_lost_turn(call) : CALL_NEXT;
}

/* ---- stored content ---- */

static void add_answer(struct call *call, struct content *content)
{
	const struct response *response = &call->response;

	if (call->payload.stream) {
		content->answer = streamed_text(call);
		content->streamed = content->answer.data != NULL;
		content->answer_cut = content->streamed && call->relay.recording.cut;
	} else if (call->outcome == OUTCOME_SERVED && response->body_count) {
		content->answer = arena_join_padded(&call->request->arena, response->body, response->body_count);
	}
}

/* Recordings and speech are not kept. */
void keep_content(struct call *call)
{
	const struct workspace_settings *workspace = call->request->workspace;
	struct content content;
	struct kept_scope scope;

	if (!workspace || (!workspace->store_prompts && !workspace->store_responses))
		return;
	content = (struct content){.request = SLICE_NONE};
	if (workspace->store_prompts && call->payload.api != API_TRANSCRIPTIONS && call->payload.body.size)
		content.request = call->payload.body;
	if (workspace->store_responses)
		add_answer(call, &content);
	scope = request_kept_scope(call->request);
	content_keep(&call->shard->content, &scope, request_id(call->request), &content);
}
