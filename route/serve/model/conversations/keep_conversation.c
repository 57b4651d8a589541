/* The step that adds a turn to the object of /v1/conversations that its request names. */
#include "route/serve/model/conversations/background.h"
#include "route/serve/model/conversations/keep.h"
#include "route/serve/model/response/response.h"

#include "route/content/stored/conversation.h"

#include <errno.h>

static enum call_step lose_turn(struct call *base)
{
	summary_tell_unstored(model_call_of(base));
	return CALL_KEEP_REPLAY;
}

static enum call_step list_turn(struct call *base)
{
	struct model_call *call = model_call_of(base);
	struct conversation *conversation = call->payload.conversation;
	const struct iovec last = iovec_of(base->last_bytes);
	int err = call->payload.stream
			  ? conversation_list_turn(conversation, &last, 1, true)
			  : conversation_list_turn(conversation, base->response.body, base->response.body_count, false);

	if (!err && !conversation_object_name(&conversation->stored, conversation->named->id))
		err = -ENOMEM;
	return err ? lose_turn(base) : CALL_NEXT;
}

static enum call_step read_row(struct call *base)
{
	struct conversation *conversation = model_call_of(base)->payload.conversation;

	conversation->row = SLICE_NONE;
	conversation->named->tries++;
	stored_get(&conversation->stored, call_stored_waker(base));
	return CALL_WAIT;
}

static enum call_step write_row(struct call *base)
{
	struct conversation *conversation = model_call_of(base)->payload.conversation;
	struct responses_stored stored;
	int err = conversation_object_read(&conversation->stored, &stored);

	if (!err)
		err = conversation_object_write(&base->request->arena, &stored, &conversation->named->added,
			base->request->settings->http.max_body_bytes, &conversation->row);
	return err ? lose_turn(base) : CALL_NEXT;
}

static enum call_step replace_row(struct call *base)
{
	struct conversation *conversation = model_call_of(base)->payload.conversation;

	stored_replace(&conversation->stored, conversation->row, stored_responses_ttl_s(base->request->workspace),
		call_stored_waker(base));
	return CALL_WAIT;
}

enum call_step step_extend_conversation(struct call *base)
{
	struct model_call *call = model_call_of(base);
	const struct conversation *conversation = call->payload.conversation;

	if (!conversation || !conversation->named || background_is_cancelled(call))
		return CALL_NEXT;
	return call_offload(base,
		conversation->input.size + base->last_bytes.size +
			iovec_bytes(base->response.body, base->response.body_count),
		list_turn, read_row);
}

/* A conversation that was deleted meanwhile stays deleted, and the client still gets its response. */
enum call_step step_conversation_replied(struct call *base)
{
	const struct conversation *conversation = model_call_of(base)->payload.conversation;
	const struct stored_content *stored = &conversation->stored;

	if (stored->result == -ESTALE && conversation->named->tries < CONVERSATION_CHANGE_TRIES_MAX)
		return read_row(base);
	if (stored->result < 0)
		return stored->result == -ENOENT ? CALL_NEXT : lose_turn(base);
	if (conversation->row.data)
		return CALL_NEXT;
	return call_offload(base, stored->found.size + conversation->named->added.items.size, write_row, replace_row);
}
