#include "route/outputs/notify/hook_call.h"

#include "core/kconfig.h"
#include "route/control/snapshot/tls.h"

#include <stdlib.h>

static void on_replied(struct letter *message)
{
	struct hook_call *hook_call = container_of(message, struct hook_call, message);
	char *answer = hook_call->post.answer.data;

	assert_on_shard(hook_call->shard);
	hook_call->done(hook_call);
	free(answer);
}

static void reply(struct post *post)
{
	struct hook_call *hook_call = container_of(post, struct hook_call, post);

	shard_send(hook_call->shard, &hook_call->message, on_replied, &post->courier->shard);
}

static void on_asked(struct letter *message)
{
	struct hook_call *hook_call = container_of(message, struct hook_call, message);
	struct post *post = &hook_call->post;

	assert_on_shard(&post->courier->shard);
	post->done = reply;
	post->keeps_answer = true;
	post->failure = "its head cannot be written";
	if (CONFIG(TLS) && hook_call->hook->ca)
		post->issuers = snapshot_tls_hook(hook_call->snapshot->tls, hook_call->hook->ca, &post->trust);
	else
		webhook_trust(post, hook_call->snapshot);
	if (!webhook_write_head(post, hook_call->snapshot, hook_call->workspace, hook_call->hook,
		    text_over(hook_call->head, sizeof(hook_call->head))) ||
		!post_start(post))
		reply(post);
}

void hook_call_send(struct hook_call *hook_call)
{
	shard_send(&hook_call->post.courier->shard, &hook_call->message, on_asked, hook_call->shard);
}
