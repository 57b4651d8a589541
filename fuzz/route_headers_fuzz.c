/*
 * Fuzzes the headers that an HTTP route passes in each direction. What the gateway writes fits its buffer and parses
 * as one head. No credential, cookie or header of one hop passes, however it is spelt, and no line appears that neither
 * side wrote. A header that the gateway knows nothing of passes unchanged, unless it repeats the key.
 *
 * An input: a byte of choices, a request's head, then the head of the upstream's response.
 */
#include "fuzz/fixture.h"
#include "route/control/tenancy/keys.h"
#include "route/serve/call/trace.h"
#include "route/serve/proxy/internal.h"

#include <ctype.h>

enum { CHOICE_ROUTE = 1, CHOICE_STREAMS = 2, CHOICE_TRUSTED = 4, CHOICE_LIMITED = 8 };
enum { OWN_HEADERS_MAX = 24 };

const char fixture_yaml[] = "http: { trusted_proxies: [10.0.0.0/8] }\n"
			    "projects:\n"
			    "- id: p\n"
			    "  kind: http\n"
			    "  routes:\n"
			    "  - { name: a, path: /a/**, upstreams: ['http://127.0.0.1:1'] }\n"
			    "  - { name: b, path: /b/**, upstreams: ['http://127.0.0.1:1/base'],\n"
			    "      headers: { X-Own-Key: configured } }\n"
			    "keys: [{ name: k, secret: k }]\n";

/* Each list has names between commas. One that ends with "-" is a prefix. */
#define OF_ONE_HOP "connection,keep-alive,proxy-,te,trailer,transfer-encoding,upgrade,x-gateway-,"
#define NEVER_TO_UPSTREAM                                                                                              \
	OF_ONE_HOP "authorization,x-api-key,api-key,x-goog-api-key,cookie,host,expect,x-workspace-id,forwarded,"       \
		   "x-forwarded-,x-real-ip,x-http-method-override,x-original-,proxy"
#define NEVER_TO_CLIENT OF_ONE_HOP "set-cookie,access-control-,alt-svc,clear-site-data,strict-transport-security"
#define OWN_TO_UPSTREAM                                                                                                \
	"host,via,x-forwarded-for,x-forwarded-proto,x-forwarded-host,upgrade,connection,content-length,"               \
	"transfer-encoding"
#define OWN_TO_CLIENT                                                                                                  \
	"via,upgrade,connection,content-security-policy,x-content-type-options,vary,x-gateway-cost-usd,x-request-id,"  \
	"x-ratelimit-,x-upstream-"
#define REWRITTEN "max-forwards,sec-websocket-protocol,location,content-location,link"

NOT_REACHED(trace_init)
NOT_REACHED(personal_key_add_header)

/* As a server that follows CGI reads names. */
static bool is_in(struct slice name, const char *names)
{
	for (struct slice list = slice_of_string(names); list.size;) {
		struct slice wanted = slice_cut(&list, ',');
		size_t same = 0;

		while (same < name.size && same < wanted.size &&
			(name.data[same] == '_' ? '-' : tolower(name.data[same])) == wanted.data[same])
			same++;
		if (same == wanted.size && (same == name.size || wanted.data[same - 1] == '-'))
			return true;
	}
	return false;
}

static bool has_header(const struct http_head *head, const struct http_header *header)
{
	for (unsigned i = 0; i < head->header_count; i++)
		if (slice_equal(head->headers[i].name, header->name) &&
			slice_equal(head->headers[i].value, header->value))
			return true;
	return false;
}

static bool connection_names(const struct http_head *head, struct slice name)
{
	return http_find_token(head, SLICE("connection"), name, slice_equal_nocase).data;
}

static unsigned count_named(const struct http_head *head, const char *name)
{
	unsigned count = 0;

	for (unsigned i = 0; i < head->header_count; i++)
		count += is_in(head->headers[i].name, name);
	return count;
}

static void check_headers(const struct http_head *given, const struct http_head *sent, const char *never,
	const char *own, struct slice key)
{
	for (unsigned i = 0; i < sent->header_count; i++) {
		const struct http_header *header = &sent->headers[i];

		if (is_in(header->name, own) || is_in(header->name, REWRITTEN))
			continue;
		assert(has_header(given, header) && !is_in(header->name, never));
		assert(!connection_names(given, header->name));
	}
	for (unsigned i = 0; i < given->header_count; i++) {
		const struct http_header *header = &given->headers[i];

		if (is_in(header->name, "accept,content-type,x-app-") && !connection_names(given, header->name))
			assert(has_header(sent, header) == !(key.size && slice_ends_with(header->value, key)));
	}
}

/* `opening` is what another file writes before the lines. */
static struct http_head read_written(
	struct request *request, enum http_parser_kind kind, struct slice opening, struct slice lines)
{
	const struct iovec pieces[] = {iovec_of(opening), iovec_of(lines), iovec_of(SLICE("\r\n"))};
	struct slice bytes = fixture_join(request, pieces, 3);
	struct http_head head;

	assert(lines.data && fixture_read_head(request, kind, &bytes, &head) && !bytes.size);
	return head;
}

static void check_request(struct proxy_call *call, bool trusted)
{
	const struct http_head *given = proxy_request_head(call);
	const struct http_head sent = read_written(call->base.request, HTTP_PARSE_REQUESTS,
		SLICE("POST / HTTP/1.1\r\nHost: upstream\r\n"), proxy_write_request_headers(call));

	check_headers(given, &sent, NEVER_TO_UPSTREAM, OWN_TO_UPSTREAM, key_presented(given));
	assert(!http_find_token(&sent, SLICE("sec-websocket-protocol"), KEY_SUBPROTOCOL, slice_starts_with).data);
	assert(count_named(&sent, "x-forwarded-for") == 1 && count_named(&sent, "x-forwarded-proto") == 1);
	assert(count_named(&sent, "host") == 1 && count_named(&sent, "upgrade") == call->websocket);
	assert(count_named(&sent, "content-length,transfer-encoding") == (given->has_length || given->chunked));
	assert(!given->has_length || (sent.has_length && sent.content_length == given->content_length));
	assert(trusted || slice_equal(http_header(&sent, SLICE("x-forwarded-proto")), SLICE("http")));
	assert(!call->route->upstream.header_count || count_named(&sent, "x-own-key") == 0);
}

static void check_response(struct proxy_call *call)
{
	struct request *request = call->base.request;
	const struct http_head *given = &call->attempt.upstream.head;
	struct header_set hop_headers;
	struct http_head sent;
	struct text lines;

	if (!proxy_find_hop_headers(given, &hop_headers))
		return;
	lines = proxy_write_response_headers(call, &hop_headers);
	sent = read_written(request, HTTP_PARSE_RESPONSES, SLICE("HTTP/1.1 200 OK\r\n"), text_or(&lines, SLICE_NONE));
	check_headers(given, &sent, NEVER_TO_CLIENT,
		request_header(request, SLICE("x-gateway-key")).data ? "cache-control," OWN_TO_CLIENT : OWN_TO_CLIENT,
		SLICE_NONE);
	assert(!sent.has_length && !sent.chunked && count_named(&sent, "x-request-id,x-gateway-") == 2);
	assert(count_named(&sent, "upgrade") == (given->status == 101));
	for (unsigned i = 0; i < sent.header_count; i++) { /* a path stays within the project */
		struct slice url = sent.headers[i].value;

		if (is_in(sent.headers[i].name, "location") && slice_starts_with(url, SLICE("/")))
			assert(slice_starts_with(url, SLICE("//")) || slice_starts_with(url, SLICE(PROXY_PREFIX "p")));
	}
}

/* Does what comes before the headers in a call. False: the request is refused there. */
static bool take_route(struct proxy_call *call, unsigned choices)
{
	struct request *request = call->base.request;
	const struct project_settings *project = request->settings->projects;
	const struct http_head *head = proxy_request_head(call);
	unsigned index = choices & CHOICE_ROUTE;

	call->route = &project->routes[index];
	call->base.endpoint = endpoint_of_route(request->snapshot->endpoints, project, index);
	call->attempt.upstream.options.backend = backend_groups(request->snapshot->backends, project)[index].backends;
	call->websocket = websocket_is_named(head);
	call->body.streams = (choices & CHOICE_STREAMS) && (head->has_length || head->chunked);
	call->base.limits.key.asked = choices & CHOICE_LIMITED;
	call->base.limits.key.answer.requests.limit = call->base.limits.key.answer.tokens.limit = UINT32_MAX;
	if (choices & CHOICE_TRUSTED)
		((struct sockaddr_in *)&request->http->peer)->sin_addr.s_addr = htonl(10 << 24);
	return proxy_find_hop_headers(head, &call->hop_headers) && !(call->websocket && websocket_objection(head));
}

/* With the gateway's own, more would pass the bound of the parser that reads them again. */
static bool read_given(struct request *request, enum http_parser_kind kind, struct slice *bytes, struct http_head *head)
{
	return fixture_read_head(request, kind, bytes, head) &&
	       head->header_count <= HTTP_HEADERS_MAX - OWN_HEADERS_MAX;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct proxy_call call;
	struct input input = {data, data + size};
	uint8_t choices = input_byte(&input);
	struct slice bytes = input_rest(&input);
	struct request *request;

	if (size > FIXTURE_INPUT_BYTES_MAX)
		return 0;
	fixture_reset();
	request = fixture_open_request(0);
	call = (struct proxy_call){.base.request = request};
	if (read_given(request, HTTP_PARSE_REQUESTS, &bytes, &request->http->head) && take_route(&call, choices)) {
		/* A body of a known length has been gathered whole by now, unless it is large. */
		call.body.streams = request->http->head.has_length && request->http->head.content_length > 64 << 10;
		if (request->http->head.has_length && !call.body.streams)
			call.body.whole.size = request->http->head.content_length;
		check_request(&call, choices & CHOICE_TRUSTED);
		if (read_given(request, HTTP_PARSE_RESPONSES, &bytes, &call.attempt.upstream.head))
			check_response(&call);
	}
	fixture_close_request(request);
	return 0;
}
