/*
 * The row of a caller's restored secrets (route/content/guardrails/restored.h). Every node has a copy, so a call asks
 * only its own store. No call fails for this row, since the memo still has what this process has restored.
 */
#include "route/serve/model/guardrails/guard.h"

#include "route/content/guardrails/restored.h"
#include "route/content/stored/remote.h"
#include "route/serve/request/disabled_user.h"

#include <errno.h>

enum { ROW_TTL_S = 30 * 86400 };

/* NULL: out of memory. */
static struct stored_content *name_row(struct request *request, const struct restored *restored)
{
	struct stored_content *stored = request_new_stored(request);
	LOCAL_TEXT(id, sizeof("restored 18446744073709551615"));

	text_append(&id, "restored ", restored->row_id);
	return stored && stored_name(stored, SEALED_SESSION, text_slice(&id)) ? stored : NULL;
}

enum call_step guard_recall_restored(struct model_call *call)
{
	struct request *request = call->request;
	struct call_guard *own = call->base.guard;
	struct memo *memo = request->worker->services->memos.restored;
	struct restored *restored;
	struct memo_name name;

	if (!memo)
		return CALL_NEXT;
	restored = own->guard.restored = arena_alloc(&request->arena, sizeof(*restored));
	if (!restored)
		return call_refuse_memory(&call->base);
	name = memo_name_of(memo, slice_of_string(request->key->workspace), 0, request_now_ns(request));
	memo_name_set_team(&name, request->key->team);
	restored_open(restored, name, own->guard.master_key, request->key->id, request_user_in_head(request));
	if (!stored_allows_conversations(request->workspace) ||
		(restored->is_known &&
			!request->worker->services->cluster)) /* only other nodes add to the row unseen */
		return CALL_NEXT;
	own->restored_row = name_row(request, restored);
	if (!own->restored_row)
		return call_refuse_memory(&call->base);
	own->restored_row->scope.cluster = NULL;
	stored_get(own->restored_row, call_stored_waker(&call->base));
	return CALL_WAIT;
}

void guard_take_restored(struct call_guard *own)
{
	const struct stored_content *row = own->restored_row;

	if (row->result >= 0 || row->result == -ENOENT)
		restored_add_row(own->guard.restored, row->found);
	own->restored_row = NULL;
}

void guard_keep_restored(struct model_call *call)
{
	struct request *request = call->request;
	struct restored *restored = call->base.guard->guard.restored;
	struct stored_content *stored;

	if (!restored || !restored->has_grown || !stored_allows_conversations(request->workspace))
		return;
	restored_add_row(restored, SLICE_NONE); /* for what the caller's other calls have added */
	stored = name_row(request, restored);
	if (!stored)
		return;
	stored_put(stored, restored_bytes(restored), ROW_TTL_S, NULL);
	if (CONFIG(CLUSTER) && stored->scope.cluster)
		stored_remote_spread(stored);
}
