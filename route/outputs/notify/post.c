#include "route/outputs/notify/post.h"

#include "core/arena_text.h"
#include "core/array.h"
#include "route/routing/deployments/retry_after.h"
#include "route/settings/webhook_rule.h"

#include <stdlib.h>

enum { ANSWER_HEAD_BYTES_MAX = 16384, ANSWER_BYTES_MAX = 1 << 20 /* beyond an edited copy of the body */ };

void post_end_head(const struct post *post, struct text *head)
{
	bool v6 = memchr(post->url.host.data, ':', post->url.host.size);

	text_string(head, v6 ? "Host: [" : "Host: ");
	text_add(head, post->url.host);
	text_string(head, v6 ? "]" : "");
	if (post->url.port != (post->url.https ? 443 : 80)) {
		text_char(head, ':');
		text_u64(head, post->url.port);
	}
	text_literal(head, "\r\nUser-Agent: tollgate\r\nContent-Length: ");
	text_u64(head, post->body.size);
	text_literal(head, "\r\n\r\n");
}

static void fail(struct post *post, const char *failure)
{
	post->status = 0;
	post->failure = failure;
	post->done(post);
}

static void on_head(struct http_call *call)
{
	struct post *post = container_of(call, struct post, call);

	post->status = call->head->status;
	post->retry_after_s = retry_after_read(call->head, shard_wall_ns(&post->courier->shard));
}

static void on_data(struct http_call *call, struct slice data, struct buffer *buffer)
{
	struct post *post = container_of(call, struct post, call);
	struct text *answer = &post->answer;

	(void)buffer;
	if (!post->keeps_answer)
		return;
	answer->full |= !ARRAY_RESERVE(answer->data, answer->capacity, answer->size + data.size);
	text_add(answer, data);
}

static void on_end(struct http_call *call)
{
	struct post *post = container_of(call, struct post, call);

	if (post->answer.full)
		fail(post, "out of memory");
	else
		post->done(post);
}

static void on_failed(struct http_call *call, enum http_failure failure, int error, struct slice detail)
{
	(void)error, (void)detail;
	fail(container_of(call, struct post, call), http_failure_name(failure));
}

/* The connection uses exactly these addresses, so DNS cannot change between the check and the call. */
static void on_resolved(struct resolve_query *query)
{
	struct post *post = container_of(query, struct post, query);
	unsigned count = query->result == 0 ? query->count : 0, allowed = 0;

	if (post->cancelled) {
		fail(post, "cancelled");
		return;
	}
	for (unsigned i = 0; i < count; i++)
		if (!post->allow || webhook_may_reach(post->allow, &query->addresses[i]))
			query->addresses[allowed++] = query->addresses[i];
	if (post->allow && !allowed) { /* the origin's earlier addresses may not be allowed any more */
		post->forbidden = count > 0;
		fail(post, count ? "its address is private and not in webhooks.allow" : "its name has no address");
		return;
	}
	http_origin_set_addresses(post->call.origin, query->addresses, allowed);
	http_call_start(post->courier->client, &post->call);
}

/* Posts with `allow` have their own origins: they must not use the addresses or connections of other posts. */
static struct http_origin *find_origin(const struct post *post)
{
	const struct url_parts *url = &post->url;
	char memory[sizeof("guarded ") + RESOLVE_NAME_MAX];
	struct text name = text_over(memory, sizeof(memory));
	struct http_origin *origin;

	text_string(&name, post->allow ? "guarded " : "");
	text_add(&name, url->host);
	origin = http_client_origin(
		post->courier->client, text_slice(&name), url->port, url->https ? post->trust : SLICE_NONE);
	if (!origin || !url->https)
		return origin;
	return post->issuers && http_origin_set_tls(origin, post->courier->tls, post->issuers, url->host) == 0 ? origin
													       : NULL;
}

bool post_start(struct post *post)
{
	static const struct http_call_handler handler = {
		.on_head = on_head, .on_data = on_data, .on_end = on_end, .on_failed = on_failed};
	struct http_origin *origin = post->url.host.size <= RESOLVE_NAME_MAX ? find_origin(post) : NULL;
	struct resolver *resolver = post->courier->options.resolver;

	post->status = post->retry_after_s = 0;
	post->cancelled = false;
	post->failure = origin ? NULL : "no connection can be made";
	if (!origin)
		return false;
	post->body_iov = iovec_of(post->body);
	post->call = (struct http_call){.handler = &handler,
		.origin = origin,
		.request_head = post->head,
		.body = &post->body_iov,
		.body_count = 1,
		.timeouts = {.connect_ns = post->timeout_ns, .total_ns = post->timeout_ns},
		.limits = {ANSWER_HEAD_BYTES_MAX, HTTP_HEADERS_MAX, ANSWER_BYTES_MAX + 3 * post->body.size},
		.head = &post->answer_head};
	post->query =
		(struct resolve_query){.shard = &post->courier->shard, .done = on_resolved, .port = post->url.port};
	memcpy(post->query.name, post->url.host.data, post->url.host.size);
	if (resolve_known(&post->query) || !resolver)
		on_resolved(&post->query);
	else
		resolve_start(resolver, &post->query);
	return true;
}

void post_cancel(struct post *post)
{
	post->cancelled = true;
	if (!post->call.active)
		return;
	http_call_cancel(&post->call);
	fail(post, "cancelled");
}
