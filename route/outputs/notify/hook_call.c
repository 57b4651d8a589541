/* See hook_call.h. */
#include "route/outputs/notify/hook_call.h"

#include "core/kconfig.h"
#include "route/control/snapshot/tls.h"

#include <stdlib.h>

static void on_replied(struct letter *message)
{
	struct question *question = container_of(message, struct question, message);
	char *answer = question->post.answer.data;

	question->done(question);
	free(answer);
}

static void reply(struct post *post)
{
	struct question *question = container_of(post, struct question, post);

	question->message.open = on_replied;
	shard_post(question->shard, &question->message, &post->courier->shard);
}

static void on_asked(struct letter *message)
{
	struct question *question = container_of(message, struct question, message);
	struct post *post = &question->post;

	post->done = reply;
	post->keeps_answer = true;
	post->failure = "its head cannot be written";
	if (CONFIG(TLS) && question->hook->ca)
		post->issuers = snapshot_tls_hook(question->snapshot->tls, question->hook->ca, &post->trust);
	else
		webhook_trust(post, question->snapshot);
	if (!webhook_write_head(post, question->snapshot, question->workspace, question->hook,
		    text_over(question->head, sizeof(question->head))) ||
		!post_start(post))
		reply(post);
}

void question_ask(struct question *question)
{
	question->message.open = on_asked;
	shard_post(&question->post.courier->shard, &question->message, question->shard);
}
