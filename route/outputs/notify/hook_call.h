/* A signed POST whose response a shard waits for. The courier tries it once. */
#ifndef ROUTE_OUTPUTS_NOTIFY_HOOK_CALL_H
#define ROUTE_OUTPUTS_NOTIFY_HOOK_CALL_H

#include "route/outputs/notify/post.h"
#include "route/outputs/notify/webhook.h"
#include "route/settings/text.h"

/* Its owner fills in the members up to `done`, and post's courier, url, body, timeout_ns and allow. */
struct hook_call {
	struct shard *shard;
	const struct snapshot *snapshot; /* the owner keeps it until done() */
	const char *workspace;
	const struct hook_settings *hook;          /* in that snapshot */
	void (*done)(struct hook_call *hook_call); /* on the shard; post.answer is freed afterwards */
	struct post post;
	struct letter message;
	char head[WEBHOOK_HEAD_BYTES + HEADERS_BYTES_MAX];
};

void hook_call_send(struct hook_call *hook_call);

#endif
