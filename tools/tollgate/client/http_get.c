/* See http_get.h. Each request has a shard of its own, which the calling thread turns until the response has ended. */
#include "tools/tollgate/client/http_get.h"

#include "core/array.h"
#include "core/clock.h"
#include "core/kconfig.h"
#include "core/resolve.h"
#include "core/why.h"
#include "proto/http/client.h"
#include "proto/http/proxy.h"
#include "route/routing/deployments/retry_after.h"
#include "route/settings/text.h"
#include "tls/client.h"
#include "tls/worker.h"

#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { PATIENCE_S = 30, HEAD_BYTES_MAX = 65536 };

struct target {
	bool https;
	uint16_t port;
	char host[256], prefix[512], authority[300];
};

struct exchange {
	const struct http_question *question;
	struct http_answer *answer;
	char *why;
	int rc;           /* -EINPROGRESS until the call has ended */
	uint64_t patience_ns;
	size_t capacity;  /* the bytes that answer->body has room for */
	bool is_unframed; /* the body ends with the connection */
	struct target target;
	struct shard shard;
	struct http_client *client;
	struct tls_worker *tls;
	struct tls_client *issuers;
	struct http_call call;
	struct http_head head;
};

static int parse_base(const char *base, struct target *target, char *why)
{
	struct url_parts url;
	const char *authority;

	if (!url_split(slice_of_string(base), &url) || (url.https && !CONFIG(TLS)) ||
		(url.path.size && url.path.data[0] != '/') || url.path.size >= sizeof(target->prefix))
		return fail_why(-EINVAL, why, HTTP_GET_WHY_BYTES, "--url must be %s://HOST[:PORT], not %.100s",
			CONFIG(TLS) ? "http or https" : "http", base);
	authority = base + strlen(url.https ? "https://" : "http://");
	snprintf(target->authority, sizeof(target->authority), "%.*s", (int)(url.path.data - authority), authority);
	while (slice_ends_with(url.path, SLICE("/")))
		url.path.size--;
	snprintf(target->prefix, sizeof(target->prefix), "%.*s", SLICE_ARGUMENTS(url.path));
	snprintf(target->host, sizeof(target->host), "%.*s", SLICE_ARGUMENTS(url.host));
	target->https = url.https;
	target->port = url.port;
	return 0;
}

/* ---- the response ---- */

/* Adds to the body, or passes the piece to the sink. */
static int take_piece(struct exchange *x, struct slice piece)
{
	const struct http_question *question = x->question;
	struct http_answer *answer = x->answer;

	if (question->sink && answer->status == 200 && piece.size)
		return question->sink(question->sink_context, piece.data, piece.size) ? 0 : -ECANCELED;
	if (piece.size > HTTP_GET_BYTES_MAX - answer->body_bytes)
		return -EFBIG;
	if (!ARRAY_RESERVE(answer->body, x->capacity, answer->body_bytes + piece.size + HTTP_GET_PADDING))
		return -ENOMEM;
	memcpy(answer->body + answer->body_bytes, piece.data, piece.size);
	answer->body_bytes += piece.size;
	memset(answer->body + answer->body_bytes, 0, HTTP_GET_PADDING);
	return 0;
}

static void fail(struct exchange *x, int rc)
{
	const char *reason = rc == -EMSGSIZE ? "the response ended early" : strerror(-rc);

	x->rc = fail_why(rc, x->why, HTTP_GET_WHY_BYTES, "%.100s: %s", x->target.authority,
		rc == -EPROTO ? "the response is not valid HTTP" : reason);
}

static void on_data(struct http_call *call, struct slice data, struct buffer *buffer)
{
	struct exchange *x = container_of(call, struct exchange, call);
	int rc = take_piece(x, data);

	(void)buffer;
	if (rc < 0) {
		http_call_cancel(call);
		fail(x, rc);
	} else if (x->question->sink) {
		/* A sink may wait for a pager, which is no silence of the server. The shard's clock stood meanwhile. */
		http_call_set_idle(call, x->patience_ns + clock_monotonic_ns() - shard_now_ns(&x->shard));
	}
}

static void on_head(struct http_call *call)
{
	struct exchange *x = container_of(call, struct exchange, call);
	struct http_answer *answer = x->answer;
	struct slice nodes = http_header(&x->head, SLICE("x-gateway-unanswered"));
	struct slice warning = http_header(&x->head, SLICE("x-gateway-warning"));

	answer->status = x->head.status;
	answer->retry_after_s = retry_after_read(&x->head, clock_wall_ns());
	answer->incomplete = nodes.data != NULL;
	if (answer->incomplete)
		snprintf(answer->unanswered, sizeof(answer->unanswered), "%.*s", (int)nodes.size, nodes.data);
	snprintf(answer->warning, sizeof(answer->warning), "%.*s", (int)warning.size, warning.data ? warning.data : "");
	x->is_unframed = !http_header(&x->head, SLICE("content-length")).data &&
			 !http_header(&x->head, SLICE("transfer-encoding")).data;
	if (x->question->on_head)
		x->question->on_head(x->question->sink_context, &x->head);
	on_data(call, SLICE(""), NULL); /* allocates the body */
}

static void on_end(struct http_call *call)
{
	container_of(call, struct exchange, call)->rc = 0;
}

/* ---- failures ---- */

static int fail_at_proxy(struct exchange *x, int error)
{
	struct text sentence = text_over(x->why, HTTP_GET_WHY_BYTES - 1);

	http_proxy_describe_failure(&sentence, x->question->proxy, error, x->call.proxy_status);
	x->why[sentence.size] = '\0';
	return -EHOSTUNREACH;
}

/* Many servers end TLS without an alert. A caller that parses the body notices if it is cut, but a sink cannot. */
static void take_loss(struct exchange *x, int error)
{
	bool may_end_abruptly = error == -ECONNRESET && x->answer->status && !x->question->sink;

	if (may_end_abruptly && x->is_unframed)
		x->rc = 0;
	else
		fail(x, error && !may_end_abruptly ? error : -EMSGSIZE);
}

static void on_failed(struct http_call *call, enum http_failure failure, int error, struct slice detail)
{
	struct exchange *x = container_of(call, struct exchange, call);

	(void)detail;
	if (call->failed_proxy)
		x->rc = fail_at_proxy(x, error ? error : -ETIMEDOUT);
	else if (CONFIG(TLS) && failure == HTTP_FAILURE_TLS)
		x->rc = fail_why(-EPROTO, x->why, HTTP_GET_WHY_BYTES, "%.100s: %s%s", x->target.authority,
			tls_cause_text(call->tls_cause),
			call->tls_cause == TLS_CAUSE_UNKNOWN_ISSUER ? "; give its CA with --ca" : "");
	else if (failure == HTTP_FAILURE_CONNECT)
		x->rc = fail_why(error, x->why, HTTP_GET_WHY_BYTES,
			"cannot connect to %.100s: %s; is the gateway running there?", x->target.authority,
			strerror(-error));
	else if (failure == HTTP_FAILURE_SEND || failure == HTTP_FAILURE_TRUNCATED)
		take_loss(x, error);
	else
		fail(x, failure == HTTP_FAILURE_PROTOCOL ? -EPROTO : -ETIMEDOUT);
}

/* ---- the request ---- */

/* A call through a proxy connects to the proxy's addresses. */
static int resolve_origin(struct exchange *x)
{
	const struct http_proxy *proxy = x->question->proxy;
	const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV};
	struct sockaddr_storage addresses[RESOLVE_ADDRESSES_MAX] = {0};
	struct addrinfo *list;
	unsigned count = 0;
	char port[8];
	int error;

	snprintf(port, sizeof(port), "%u", proxy ? proxy->port : x->target.port);
	error = getaddrinfo(proxy ? proxy->host : x->target.host, port, &hints, &list);
	if (error && proxy)
		return fail_at_proxy(x, -ENOENT);
	if (error)
		return fail_why(
			-ENOENT, x->why, HTTP_GET_WHY_BYTES, "%.100s: %s", x->target.authority, gai_strerror(error));
	for (const struct addrinfo *info = list; info && count < RESOLVE_ADDRESSES_MAX; info = info->ai_next)
		memcpy(&addresses[count++], info->ai_addr, info->ai_addrlen);
	freeaddrinfo(list);
	http_origin_set_addresses(x->call.origin, addresses, count);
	return 0;
}

static int secure_origin(struct exchange *x, const struct http_trust *trust)
{
	const struct tls_client_options options = {.ca = trust->ca, .insecure = trust->insecure};
	const char *name = x->question->server_name ? x->question->server_name : trust->server_name ? trust->server_name : x->target.host;
	char cause[HTTP_GET_WHY_BYTES - 128] = "TLS cannot be set up for this name";
	int rc = tls_client_make(&x->issuers, &options, cause, sizeof(cause));

	if (rc == 0)
		rc = tls_worker_open(&x->tls, &x->shard);
	if (rc == 0)
		rc = http_origin_set_tls(x->call.origin, x->tls, x->issuers, slice_of_string(name));
	return rc < 0 ? fail_why(rc, x->why, HTTP_GET_WHY_BYTES, "%.100s: %s", x->target.authority, cause) : 0;
}

static int open_origin(struct exchange *x, const struct http_trust *trust)
{
	const struct target *target = &x->target;
	int rc = ring_enable(x->shard.ring);

	if (rc == 0 && http_client_open(&x->client, &x->shard, 0, 0) == 0)
		x->call.origin = http_client_origin_via(x->client, slice_of_string(target->host),
			target->port, target->https ? SLICE("own") : SLICE(""),
			x->question->proxy);
	if (!x->call.origin)
		return fail_why(rc < 0 ? rc : -ENOMEM, x->why, HTTP_GET_WHY_BYTES, "cannot set up an HTTP client");
	rc = resolve_origin(x);
	return CONFIG(TLS) && rc == 0 && target->https ? secure_origin(x, trust) : rc;
}

/* Returns the size of the request, which is malloc'ed, or -1. */
static int write_request(char **request, const struct target *target, const struct http_question *q)
{
	static const char form[] = "%s %s%s HTTP/1.1\r\nhost: %s\r\naccept: application/json\r\nconnection: close\r\n"
				   "%s%s%s%s%s\r\n%s";
	const char *body = q->json ? q->json : q->body;
	char length[96] = "";

	if (body)
		snprintf(length, sizeof(length), "%scontent-length: %zu\r\n",
			q->json ? "content-type: application/json\r\n" : "", strlen(body));
	return asprintf(request, form, q->method, target->prefix, q->path, target->authority,
		q->bearer ? "authorization: Bearer " : "", q->bearer ? q->bearer : "", q->bearer ? "\r\n" : "",
		q->headers ? q->headers : "", length, body ? body : "");
}

static int run_call(struct exchange *x)
{
	static const struct http_call_handler handler = {
		.on_head = on_head, .on_data = on_data, .on_end = on_end, .on_failed = on_failed};
	const struct http_question *question = x->question;
	char *request;
	int size = write_request(&request, &x->target, question);

	if (size < 0)
		return fail_why(-ENOMEM, x->why, HTTP_GET_WHY_BYTES, "out of memory");
	x->patience_ns = (question->timeout_s ? question->timeout_s : PATIENCE_S) * NS_PER_S;
	x->call = (struct http_call){.handler = &handler,
		.origin = x->call.origin,
		.request_head = slice_of(request, (size_t)size),
		.closes = true,
		.timeouts = {x->patience_ns, x->patience_ns, x->patience_ns,
			question->sink ? 0 : question->timeout_s * NS_PER_S, 0},
		.limits = {HEAD_BYTES_MAX, HTTP_HEADERS_MAX, INT64_MAX},
		.head = &x->head};
	shard_turn(&x->shard, 0); /* reads the clock, since resolving takes time */
	http_call_start(x->client, &x->call);
	while (x->rc == -EINPROGRESS || !http_client_idle(x->client))
		shard_turn(&x->shard, shard_sleep(&x->shard));
	explicit_bzero(request, (size_t)size);
	free(request);
	return x->rc;
}

static void close_exchange(struct exchange *x)
{
	if (x->client) {
		http_client_close(x->client);
		http_client_free(x->client);
	}
	if (CONFIG(TLS)) {
		tls_worker_close(x->tls);
		tls_client_give(&x->issuers);
	}
	shard_close(&x->shard);
}

/* A key with a line break in it would be two headers. */
static bool is_header_value(const char *text)
{
	for (; text && *text; text++)
		if ((unsigned char)*text < ' ' || *text == 0x7f)
			return false;
	return true;
}

int http_ask(const char *base, const struct http_trust *trust, const struct http_question *question,
	struct http_answer *answer, char why[static HTTP_GET_WHY_BYTES])
{
	/* A command must work where a seccomp filter ends a process that tries io_uring. */
	static const struct shard_options options = {.name = "client",
		.cpu = -1,
		.ring = {.entry_count = 16,
			.buffer_count = 16,
			.buffer_bytes = CONFIG_RECEIVE_BUFFER_BYTES,
			.without = RING_IO_URING}};
	struct exchange x = {.question = question, .answer = answer, .why = why, .rc = -EINPROGRESS};
	int rc = parse_base(base, &x.target, why);

	if (rc < 0)
		return rc;
	if (!is_header_value(question->bearer))
		return fail_why(-EINVAL, why, HTTP_GET_WHY_BYTES, "the key may not contain control characters");
	rc = shard_open(&x.shard, &options, why, HTTP_GET_WHY_BYTES);
	if (rc < 0)
		return rc;
	*answer = (struct http_answer){0};
	rc = open_origin(&x, trust);
	if (rc == 0)
		rc = run_call(&x);
	close_exchange(&x);
	if (rc < 0)
		http_answer_fini(answer);
	return rc;
}

void http_answer_fini(struct http_answer *answer)
{
	free(answer->body);
	answer->body = NULL;
}
