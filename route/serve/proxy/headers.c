/* Which headers pass the gateway in each direction, and those that it adds. */
#include "route/serve/proxy/internal.h"

#include "route/control/access/client_address.h"
#include "route/control/tenancy/keys.h"
#include "route/serve/call/trace.h"
#include "route/serve/request/challenge.h"
#include "route/settings/networks.h"
#include "route/serve/request/personal_key.h"

enum { HOP_NAMES_MAX = 16, OWN_REQUEST_BYTES = 432, OWN_RESPONSE_BYTES = 1160 };

/* A list ends with an empty name. A name that ends with "-" is a prefix. */
static const struct slice of_one_hop[] = {SLICE_INIT("connection"), SLICE_INIT("keep-alive"), SLICE_INIT("proxy-"),
	SLICE_INIT("te"), SLICE_INIT("trailer"), SLICE_INIT("transfer-encoding"), SLICE_INIT("upgrade"),
	SLICE_INIT("content-length"), SLICE_INIT("x-gateway-"), {0}};

static const struct slice of_the_caller[] = {SLICE_INIT("host"), SLICE_INIT("expect"), SLICE_INIT("x-workspace-id"),
	/* Credentials. */
	SLICE_INIT("authorization"), SLICE_INIT("x-api-key"), SLICE_INIT("api-key"), SLICE_INIT("x-goog-api-key"),
	SLICE_INIT("x-litellm-api-key"), SLICE_INIT("cookie"),
	/* Some servers take their method or path from these, and CGI programs their proxy from the last. */
	SLICE_INIT("x-http-method-override"), SLICE_INIT("x-http-method"), SLICE_INIT("x-method-override"),
	SLICE_INIT("x-original-"), SLICE_INIT("x-rewrite-url"), SLICE_INIT("proxy"),
	/* An upstream believes what its proxy says of the client. */
	SLICE_INIT("forwarded"), SLICE_INIT("x-forwarded-"), SLICE_INIT("x-real-ip"), {0}};

/* The dashboard may have the same origin, and a browser applies these to all of an origin. */
static const struct slice of_the_origin[] = {SLICE_INIT("date"), SLICE_INIT("set-cookie"), SLICE_INIT("set-cookie2"),
	SLICE_INIT("access-control-"), SLICE_INIT("alt-svc"), SLICE_INIT("clear-site-data"), SLICE_INIT("nel"),
	SLICE_INIT("refresh"), SLICE_INIT("report-to"), SLICE_INIT("service-worker-allowed"),
	SLICE_INIT("strict-transport-security"), SLICE_INIT("x-content-type-options"), {0}};

/* ---- names ---- */

/* Servers that follow CGI read an underscore as a hyphen. */
static char fold(char c)
{
	if (c >= 'A' && c <= 'Z')
		return (char)(c | 0x20);
	return c == '_' ? '-' : c;
}

static bool begins_with(struct slice name, struct slice prefix)
{
	size_t i = 0;

	while (i < prefix.size && i < name.size && fold(name.data[i]) == fold(prefix.data[i]))
		i++;
	return i == prefix.size;
}

static bool is_named(struct slice name, struct slice wanted)
{
	return name.size == wanted.size && begins_with(name, wanted);
}

static bool is_listed(struct slice name, const struct slice *list)
{
	char first = fold(name.data[0]);

	for (; list->size; list++)
		if (list->data[0] == first && (name.size == list->size || list->data[list->size - 1] == '-') &&
			begins_with(name, *list))
			return true;
	return false;
}

static void add_named(const struct http_head *head, struct slice name, struct header_set *set)
{
	for (unsigned i = 0; i < head->header_count; i++)
		if (slice_equal_nocase(head->headers[i].name, name))
			set->words[i / 64] |= UINT64_C(1) << i % 64;
}

bool proxy_find_hop_headers(const struct http_head *head, struct header_set *set)
{
	unsigned count = 0;

	*set = (struct header_set){{0}};
	for (unsigned i = 0; i < head->header_count; i++) {
		struct slice names = head->headers[i].value;

		if (!slice_equal_nocase(head->headers[i].name, SLICE("connection")))
			continue;
		while (names.size) {
			if (++count > HOP_NAMES_MAX)
				return false;
			add_named(head, slice_trim(slice_cut(&names, ',')), set);
		}
	}
	return true;
}

static bool is_of_hop(const struct http_head *head, unsigned index, const struct header_set *named)
{
	return named->words[index / 64] >> index % 64 & 1 || is_listed(head->headers[index].name, of_one_hop);
}

static void add_line(struct text *text, const struct http_header *header)
{
	text_add(text, header->name);
	header_add(text, SLICE(": "), header->value);
}

static void add_via(const struct http_head *received, struct text *text)
{
	text_add(text, received->minor_version ? SLICE("Via: 1.1 tollgate\r\n") : SLICE("Via: 1.0 tollgate\r\n"));
}

/* ---- the request ---- */

static bool is_configured(const struct upstream_settings *settings, struct slice name)
{
	for (unsigned i = 0; i < settings->header_count; i++)
		if (is_named(name, slice_of_string(settings->headers[i].name)))
			return true;
	return false;
}

/* With a span of its own, the gateway is the upstream's parent. A state belongs to the caller's trace alone. */
static bool is_replaced_by_trace(const struct trace *trace, struct slice name)
{
	return trace &&
	       (is_named(name, SLICE("traceparent")) || (!trace->parent_id && is_named(name, SLICE("tracestate"))));
}

static void add_trace(struct request *request, struct text *text)
{
	if (!request->trace && (request->trace = arena_alloc(&request->arena, sizeof(*request->trace))))
		trace_init(request->trace, request);
	if (!request->trace)
		return;
	text_literal(text, "traceparent: ");
	trace_context_print(&request->trace->context, text);
	text_literal(text, "\r\n");
}

/* A browser sends its key as one of the subprotocols. */
static void add_subprotocols(struct slice list, struct text *text)
{
	const char *before = "Sec-WebSocket-Protocol: ";
	size_t size = text->size;

	while (list.size) {
		struct slice name = slice_trim(slice_cut(&list, ','));

		if (slice_starts_with(name, KEY_SUBPROTOCOL))
			continue;
		text_append(text, before, name);
		before = ",";
	}
	text_string(text, text->size > size ? "\r\n" : "");
}

static void add_callers_headers(const struct proxy_call *call, struct text *text)
{
	const struct http_head *head = proxy_request_head(call);
	const struct slice key = key_presented(head);

	for (unsigned i = 0; i < head->header_count; i++) {
		const struct http_header *header = &head->headers[i];
		uint64_t hops;

		if (is_listed(header->name, of_the_caller) || is_of_hop(head, i, &call->hop_headers) ||
			is_configured(&call->route->upstream, header->name) ||
			is_replaced_by_trace(call->base.request->trace, header->name))
			continue;
		if (head->method == HTTP_OPTIONS && is_named(header->name, SLICE("max-forwards")) &&
			slice_decimal(header->value, 9, &hops) && hops)
			header_add_number(text, SLICE("Max-Forwards: "), hops - 1);
		else if (is_named(header->name, SLICE("sec-websocket-protocol")))
			add_subprotocols(header->value, text);
		else if (!key.size || !slice_ends_with(header->value, key)) /* some SDKs send it twice */
			add_line(text, header);
	}
}

/*
 * The scheme and the host that the client asked for. Only a trusted proxy may name others. Without one, the scheme is
 * http if another node has forwarded the request.
 */
static void add_forwarded(const struct request *request, struct text *text)
{
	const struct strings *proxies = &request->settings->http.trusted_proxies;
	bool trusted = proxies->count && networks_contain(proxies, &request->http->peer);
	struct slice scheme = trusted ? request_header(request, SLICE("x-forwarded-proto")) : SLICE_NONE;
	struct slice host = trusted ? request_header(request, SLICE("x-forwarded-host")) : SLICE_NONE;

	if (!scheme.size)
		scheme = request->http->over_tls ? SLICE("https") : SLICE("http");
	if (!host.size)
		host = request_header(request, SLICE("host"));
	text_literal(text, "X-Forwarded-For: ");
	client_address_print(request->client, text);
	header_add(text, SLICE("\r\nX-Forwarded-Proto: "), scheme);
	if (host.size)
		header_add(text, SLICE("X-Forwarded-Host: "), host);
}

/* RFC 9110, 9.3.1: a server may leave such a body unread, and would then take it for a request that passed no route. */
bool proxy_has_unexpected_body(const struct proxy_call *call)
{
	enum http_method method = proxy_request_head(call)->method;

	return (call->body.streams || call->body.whole.size) && method != HTTP_POST && method != HTTP_PUT &&
	       method != HTTP_PATCH;
}

/*
 * Unless the method is POST, PUT or PATCH, a body goes with Connection: close, since an upstream that ignores it would
 * read it as the next request.
 */
static void add_framing(const struct proxy_call *call, struct text *text)
{
	const struct http_head *head = proxy_request_head(call);

	if (call->websocket)
		text_literal(text, WEBSOCKET_UPGRADE_LINES);
	if (proxy_has_unexpected_body(call))
		text_literal(text, "Connection: close\r\n");
	if (head->has_length && call->body.streams)
		header_add_number(text, SLICE("Content-Length: "), head->content_length);
	else if (call->body.streams)
		text_literal(text, "Transfer-Encoding: chunked\r\n");
	else if (head->has_length || head->chunked)
		header_add_number(text, SLICE("Content-Length: "), call->body.whole.size);
}

struct slice proxy_write_request_headers(struct proxy_call *call)
{
	struct request *request = call->base.request;
	const struct http_head *head = &request->http->head;
	struct text text = arena_text(&request->arena, OWN_REQUEST_BYTES + http_header_lines_bytes(head));

	if (request_is_traced(request))
		add_trace(request, &text);
	add_callers_headers(call, &text);
	add_via(head, &text);
	add_forwarded(request, &text);
	add_framing(call, &text);
	return text_or(&text, SLICE_NONE);
}

/* ---- the response ---- */

/* Removes a prefix that ends where a segment, or the path, ends. */
static bool take_prefix(struct slice *url, struct slice prefix, bool (*equal)(struct slice, struct slice))
{
	struct slice rest = slice_after(*url, prefix.size);

	if (url->size < prefix.size || !equal(slice_of(url->data, prefix.size), prefix) ||
		(rest.size && rest.data[0] != '/' && rest.data[0] != '?' && rest.data[0] != '#'))
		return false;
	*url = rest;
	return true;
}

/*
 * Leaves the path of a URL of the backend's origin. False: it is another origin's, or relative to the request's path.
 * A server behind a TLS terminator often names itself with http, where the caller would follow with its key.
 */
static bool take_origin(struct slice *url, const struct backend *backend, struct slice scheme)
{
	struct slice rest = *url;
	bool has_scheme = take_prefix(&rest, scheme, slice_equal_nocase) ||
			  take_prefix(&rest, SLICE("http:"), slice_equal_nocase);

	if (!slice_starts_with(rest, SLICE("//")))
		return !has_scheme && slice_starts_with(rest, SLICE("/"));
	*url = slice_after(rest, 2);
	return take_prefix(url, backend->authority, slice_equal_nocase);
}

/* A URL below the upstream's base is the project's. Any other path of the upstream must not become the gateway's. */
static void add_url(const struct proxy_call *call, struct slice url, bool whole, struct text *text)
{
	const struct backend *backend = proxy_backend(call);
	struct slice scheme = backend->url->tls ? SLICE("https:") : SLICE("http:"), path = url;

	if (!take_origin(&path, backend, scheme)) {
		path = url;
	} else if (take_prefix(&path, slice_of_string(backend->url->path), slice_equal)) {
		if (whole && request_header(call->base.request, SLICE("host")).size)
			challenge_print_origin(call->base.request, text);
		text_literal(text, PROXY_PREFIX);
		text_string(text, call->base.endpoint->project->id);
	} else {
		text_append(text, scheme, "//", backend->authority);
	}
	text_add(text, path);
}

/* RFC 8288. The URLs are written whole, since SDKs put their base URL before a path. */
static void add_links(const struct proxy_call *call, struct slice links, struct text *text)
{
	bool quoted = false, escaped = false;

	while (links.size) {
		char c = links.data[0];
		const char *end = c == '<' && !quoted ? memchr(links.data, '>', links.size) : NULL;

		text_char(text, c);
		quoted ^= c == '"' && !escaped;
		escaped = c == '\\' && !escaped;
		if (end)
			add_url(call, slice_of(links.data + 1, (size_t)(end - links.data) - 1), true, text);
		links = slice_after(links, end ? (size_t)(end - links.data) : 1);
	}
}

static bool has_urls(struct slice name)
{
	return is_named(name, SLICE("location")) || is_named(name, SLICE("content-location")) ||
	       is_named(name, SLICE("link"));
}

/* `limited`: the gateway has reported its own rate limits, which the upstream's would be mixed up with. */
static void add_upstreams_header(
	const struct proxy_call *call, const struct http_header *header, bool limited, struct text *text)
{
	if (has_urls(header->name)) {
		text_append(text, header->name, ": ");
		if (is_named(header->name, SLICE("link")))
			add_links(call, header->value, text);
		else
			add_url(call, header->value, false, text);
		text_literal(text, "\r\n");
	} else if (is_named(header->name, SLICE("x-request-id")) ||
		   (limited && begins_with(header->name, SLICE("x-ratelimit-")))) {
		text_literal(text, "X-Upstream-");
		add_line(text, &(struct http_header){slice_after(header->name, strlen("x-")), header->value});
	} else {
		add_line(text, header);
	}
}

static size_t response_bytes(const struct proxy_call *call)
{
	const struct http_head *head = &call->attempt.upstream.head;
	size_t bytes = OWN_RESPONSE_BYTES + http_header_lines_bytes(head) + head->header_count * strlen("Upstream-");
	size_t url_bytes = strlen("https://" PROXY_PREFIX) + proxy_backend(call)->authority.size +
			   call->base.endpoint->name.size + request_header(call->base.request, SLICE("host")).size;

	for (unsigned i = 0; i < head->header_count; i++)
		if (has_urls(head->headers[i].name))
			for (struct slice rest = head->headers[i].value; rest.data; slice_cut(&rest, '>'))
				bytes += url_bytes;
	return bytes;
}

/*
 * The sandbox gives a document an origin of its own, without scripts. Vary keeps shared caches from serving others. If
 * the key came in a header that Vary does not list, the response is marked private.
 */
struct text proxy_write_response_headers(const struct proxy_call *call, const struct header_set *hop_headers)
{
	struct request *request = call->base.request;
	const struct http_head *head = &call->attempt.upstream.head;
	struct text text = arena_text(&request->arena, response_bytes(call));
	bool limited;

	limit_add_headers(&call->base, &text);
	limited = text.size > 0;
	for (unsigned i = 0; i < head->header_count; i++)
		if (!is_of_hop(head, i, hop_headers) && !is_listed(head->headers[i].name, of_the_origin))
			add_upstreams_header(call, &head->headers[i], limited, &text);
	if (request_header(request, SLICE("x-gateway-key")).data) /* it may have had any name: see key.c */
		text_literal(&text, "Cache-Control: private\r\n");
	add_via(head, &text);
	if (head->status == 101)
		text_literal(&text, WEBSOCKET_UPGRADE_LINES);
	text_literal(&text,
		"Content-Security-Policy: sandbox; default-src 'none'\r\nX-Content-Type-Options: nosniff\r\n"
		"Vary: Authorization, x-api-key, api-key, x-goog-api-key, X-Gateway-Key, x-litellm-api-key\r\n"
		"X-Gateway-Cost-Usd: ");
	text_usd(&text, head->status < 400 ? call->price.total_nusd : 0);
	header_add(&text, SLICE("\r\nx-request-id: "), request_id(request));
	if (request->identifying.personal_key_id)
		personal_key_add_header(request, &text);
	response_allow_page(request, &text);
	return text;
}
