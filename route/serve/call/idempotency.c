/* The steps that claim an Idempotency-Key, and that keep the response for a repeated request. */
#include "route/serve/call/shared.h"

#include "core/kconfig.h"
#include "route/content/stored/idempotency.h"

#include <errno.h>

static struct slice idempotency_key(const struct call *call)
{
	return request_header(call->request, SLICE("idempotency-key"));
}

/* ---- a look at the key, before any costly work on the body ---- */

struct key_look {
	struct stored_content stored;
	struct call *call;
	enum call_step step;
};

static enum call_step admit_if_new(struct call *call)
{
	call_step_function *then = call->limits.after_look;

	return call->limits.may_be_repeated ? then(call) : call_admit(call, then);
}

static void on_looked(struct stored_content *stored)
{
	const struct key_look *look = container_of(stored, struct key_look, stored);
	struct call *call = look->call;

	call->limits.admitting = false;
	call->limits.may_be_repeated = stored->result == 0;
	if (call->step == look->step) /* else the call has ended */
		call_resume(call, admit_if_new);
}

static void on_looked_here(struct stored_content *stored)
{
	if (!CONFIG(CLUSTER) || stored->result != -ENOENT || !stored->scope.cluster ||
		!stored_get_nearby(stored, on_looked))
		on_looked(stored);
}

enum call_step call_admit_unless_repeated(struct call *call, call_step_function *then)
{
	struct slice key = idempotency_key(call);
	struct key_look *look;

	if (!key.size || key.size > IDEMPOTENCY_KEY_BYTES_MAX)
		return call_admit(call, then);
	look = arena_alloc(&call->request->arena, sizeof(*look));
	if (!look)
		return call_refuse_memory(call);
	*look = (struct key_look){
		.stored.scope = request_stored_scope(call->request), .call = call, .step = call->step};
	if (!stored_name(&look->stored, SEALED_IDEMPOTENCY, key))
		return call_refuse_memory(call);
	call->limits.after_look = then;
	call->limits.admitting = true;
	stored_get(&look->stored, on_looked_here);
	return CALL_WAIT;
}

/* ---- the steps ---- */

static enum call_step hash_request(struct call *call)
{
	idempotency_hash(call->idempotency, call->request->http, call->request->worker->services->started_wall_ns);
	return CALL_NEXT;
}

static enum call_step claim_key(struct call *call)
{
	return step_after_stored(
		idempotency_claim(call->idempotency, idempotency_key(call), call_stored_waker(call), &call->error));
}

enum call_step step_claim(struct call *call)
{
	struct request *request = call->request;

	if (!idempotency_key(call).data || call->idempotency) /* A call that starts again keeps its claim. */
		return CALL_NEXT;
	call->idempotency = arena_zalloc(&request->arena, sizeof(*call->idempotency));
	if (!call->idempotency)
		return call_refuse_memory(call);
	call->idempotency->stored.scope = request_stored_scope(request);
	return call_offload(call, request->http->body.size, hash_request, claim_key);
}

enum call_step step_claimed(struct call *call)
{
	struct response *response = &call->response;
	struct replay replay;

	if (idempotency_judge(call->idempotency, &replay, &call->error) == STORED_REFUSED)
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

static enum call_step write_replay(struct call *call)
{
	const struct iovec last = iovec_of(call->last_bytes);

	if (call->request->head_sent)
		idempotency_write_row(call->idempotency, &last, 1, true);
	else
		idempotency_write_row(call->idempotency, call->response.body, call->response.body_count, false);
	return CALL_NEXT;
}

static enum call_step keep_replay(struct call *call)
{
	return idempotency_keep(call->idempotency, call_stored_waker(call)) ? CALL_WAIT : CALL_NEXT;
}

enum call_step step_keep_replay(struct call *call)
{
	size_t bytes = call->last_bytes.size + iovec_bytes(call->response.body, call->response.body_count);

	if (!call->idempotency)
		return CALL_NEXT;
	return call_offload(call, call->idempotency->sent.events.size + bytes, write_replay, keep_replay);
}
