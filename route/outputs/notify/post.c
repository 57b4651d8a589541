#include "route/outputs/notify/post.h"

#include "core/arena_text.h"
#include "core/array.h"
#include "route/routing/deployments/retry_after.h"
#include "route/settings/proxy.h"
#include "route/settings/webhook_rule.h"

enum { ANSWER_HEAD_BYTES_MAX = 16384, ANSWER_BYTES_MAX = 1 << 20 /* beyond an edited copy of the body */ };

void post_begin_head_with(struct text *head, const char *method, struct slice target, struct slice parameters)
{
	text_string(head, method);
	text_string(head, slice_starts_with(target, SLICE("/")) ? " " : " /");
	text_add(head, target);
	if (parameters.size)
		text_char(head, slice_contains(target, SLICE("?")) ? '&' : '?');
	text_append(head, parameters, " HTTP/1.1\r\n");
}

void post_begin_head(struct text *head, const char *method, struct slice target)
{
	post_begin_head_with(head, method, target, SLICE(""));
}

bool post_end_head(struct post *post, struct text *head)
{
	text_literal(head, "Host: ");
	url_add_authority(&post->url, head);
	text_append(head, "\r\nUser-Agent: tollgate\r\nContent-Length: ", post->body.size, "\r\n\r\n");
	post->head = text_slice(head);
	return !head->full;
}

static void end(struct post *post)
{
	http_origin_give(post->allow ? post->call.origin : NULL); /* tenants can name any number of addresses */
	post->done(post);
}

static void fail(struct post *post, const char *failure)
{
	post->status = 0;
	post->failure = failure;
	end(post);
}

static void on_head(struct http_call *call)
{
	struct post *post = container_of(call, struct post, call);

	post->status = call->head->status;
	post->retry_after_s = retry_after_read(call->head, shard_wall_ns(&post->courier->shard));
}

static void on_data(struct http_call *call, struct slice data, struct buffer *)
{
	struct post *post = container_of(call, struct post, call);
	struct text *answer = &post->answer;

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
		end(post);
}

static void on_failed(struct http_call *call, enum http_failure failure, int error, struct slice)
{
	struct post *post = container_of(call, struct post, call);
	struct text cause = text_over(post->proxy_failure, sizeof(post->proxy_failure) - 1);

	if (call->failed_proxy)
		http_proxy_describe_failure(&cause, call->failed_proxy, error, call->proxy_status);
	post->proxy_failure[cause.size] = '\0';
	fail(post, cause.size ? post->proxy_failure : http_failure_name(failure));
}

static const struct http_proxy *choose_proxy(const struct post *post)
{
	const struct url_parts *url = &post->url;
	const struct proxy_rules *rules = post->proxy ? post->proxy : post->courier->proxy;

	return post->direct ? NULL : proxy_choose(rules, url->https, url->host, url->port);
}

/* Posts with `allow` have their own origins: they must not use the addresses or connections of other posts. */
static struct http_origin *find_origin(const struct post *post, const struct http_proxy *proxy)
{
	const struct url_parts *url = &post->url;
	LOCAL_TEXT(name, sizeof("guarded ") + RESOLVE_NAME_MAX);
	struct slice server_name = post->server_name.data ? post->server_name : url->host;
	struct http_origin *origin;

	text_append(&name, post->allow ? "guarded " : "", url->host);
	origin = http_client_origin_via(
		post->courier->client, text_slice(&name), url->port, url->https ? post->trust : SLICE_NONE, proxy);
	if (!origin || !url->https)
		return origin;
	return post->issuers && http_origin_set_tls(origin, post->courier->tls, post->issuers, server_name) == 0
		       ? origin
		       : NULL;
}

static void resolve(struct post *post, struct slice host, uint16_t port, void (*done)(struct resolve_query *query))
{
	struct resolver *resolver = post->courier->options.resolver;

	post->query = (struct resolve_query){.shard = &post->courier->shard, .done = done, .port = port};
	memcpy(post->query.name, host.data, host.size);
	if (resolve_known(&post->query) || !resolver)
		done(&post->query);
	else
		resolve_start(resolver, &post->query);
}

/* The next hop is the proxy if there is one, and else the URL's host. */
static void on_hop_resolved(struct resolve_query *query)
{
	struct post *post = container_of(query, struct post, query);

	if (post->cancelled) {
		fail(post, "cancelled");
		return;
	}
	http_origin_set_addresses(post->call.origin, query->addresses, query->result == 0 ? query->count : 0);
	http_call_start(post->courier->client, &post->call);
}

/* The connection or the tunnel uses only the query's addresses, so DNS cannot change between the check and the call. */
static void call_allowed_addresses(struct post *post)
{
	const struct http_proxy *proxy = choose_proxy(post);

	if (proxy && webhook_choose_tunnel(&post->query, post->tunnel_to))
		post->call.tunnel_to = slice_of_string(post->tunnel_to);
	else
		proxy = NULL;
	http_origin_give(post->call.origin);
	post->call.origin = find_origin(post, proxy);
	if (!post->call.origin)
		fail(post, "no connection can be made");
	else if (proxy)
		resolve(post, slice_of_string(proxy->host), proxy->port, on_hop_resolved);
	else
		on_hop_resolved(&post->query);
}

static void on_guarded_resolved(struct resolve_query *query)
{
	struct post *post = container_of(query, struct post, query);
	unsigned count = query->result == 0 ? query->count : 0;

	if (post->cancelled) {
		fail(post, "cancelled");
		return;
	}
	webhook_keep_allowed(post->allow, query);
	if (!query->count) { /* the origin's earlier addresses may not be allowed any more */
		post->forbidden = count > 0;
		fail(post,
			count ? "its address is private and not in private_networks.allow" : "its name has no address");
		return;
	}
	call_allowed_addresses(post);
}

bool post_start(struct post *post)
{
	static const struct http_call_handler handler = {
		.on_head = on_head, .on_data = on_data, .on_end = on_end, .on_failed = on_failed};
	const struct http_proxy *proxy = choose_proxy(post);
	struct http_origin *origin = post->url.host.size <= RESOLVE_NAME_MAX ? find_origin(post, proxy) : NULL;

	assert_on_shard(&post->courier->shard);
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
		.limits = {ANSWER_HEAD_BYTES_MAX, HTTP_HEADERS_MAX,
			ANSWER_BYTES_MAX + 3 * post->body.size + post->more_answer_bytes},
		.head = &post->answer_head};
	if (post->allow)
		resolve(post, post->url.host, post->url.port, on_guarded_resolved);
	else if (proxy)
		resolve(post, slice_of_string(proxy->host), proxy->port, on_hop_resolved);
	else
		resolve(post, post->url.host, post->url.port, on_hop_resolved);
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
