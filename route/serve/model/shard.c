/* What the model calls of one shard share, their memory included: see shard.h. */
#include "route/serve/model/shard.h"

#include "route/routing/auto/analysis.h"
#include "route/content/cache/shard.h"
#include "route/serve/model/background.h"
#include "route/serve/model/unfinished.h"
#include "route/content/memo/memo.h"

#include <assert.h>
#include <errno.h>

int model_shard_init(struct model_shard *shard, struct call_shard *calls)
{
	calls->models = shard;
	shard->kind = &model_call_kind;
	list_init(&shard->usage_waits);
	list_init(&shard->backgrounds);
	shard->terms = analysis_terms_make();
	shard->cache = cache_shard_open();
	shard->memo = memo_open();
	return shard->cache && shard->memo && shard->terms ? attempt_shard_init(&shard->attempts) : -ENOMEM;
}

void model_shard_fini(struct model_shard *shard)
{
	attempt_shard_fini(&shard->attempts);
	cache_shard_close(shard->cache);
	memo_close(shard->memo);
	analysis_terms_free(shard->terms);
	spares_fini(&shard->spare_calls);
}

void model_shard_abort(struct model_shard *shard)
{
	shard->aborting = true;
	unfinished_abort(shard);
	background_abort(shard);
}

struct model_call *model_call_make(struct request *request, enum api api)
{
	struct model_shard *shard = call_shard_of(request->worker)->models;
	struct model_call *call = spares_take(&shard->spare_calls, sizeof(*call));
	size_t from = offsetof(struct model_call, request), to = offsetof(struct model_call, limits.extension);

	request->dialect = dialect_of_api(api);
	if (!call)
		return NULL;
	call_init(&call->base, shard->kind, request);
	memset((char *)call + from, 0, to - from);
	facts_begin(&call->facts);
	call->facts.arena = &request->arena;
	call->request = call->payload.request = request;
	call->shard = shard;
	call->payload.json = request->worker->json;
	call->payload.api = api;
	call->attempts.unused = &call->first_attempt;
	return call;
}

void model_call_free(struct request *request)
{
	struct model_call *call = request->handler;

	assert(!timer_armed(&call->stream.keepalive_timer) && !timer_armed(&call->attempts.hedge_timer));
	assert(!timer_armed(&call->body.forget_timer));
	if (call->attempts.latest)
		attempt_forget_answer(call->attempts.latest);
	call_fini(&call->base);
	spares_give(&call->shard->spare_calls, call);
}
