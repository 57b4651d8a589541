/*
 * Fuzzes both sides of WebSocket's handshake. The input is a request's head or a response's. A request that meets no
 * objection gets a response that a client with its key accepts, and one with another key does not. A response is
 * accepted only with the value that RFC 6455 gives for the key of its example.
 */
#include "fuzz/input.h"
#include "proto/http/parser.h"
#include "proto/http/websocket.h"

#define EXAMPLE_KEY SLICE("dGhlIHNhbXBsZSBub25jZQ==")
#define EXAMPLE_ACCEPT SLICE("s3pPLMBiTxaQ9kYGzzhZRbK+xOo=")

/* The head lasts until the parser is closed. NULL: the bytes begin with none. */
static struct http_parser *read_head(enum http_parser_kind kind, struct slice bytes, struct http_head *head)
{
	static const struct http_limits limits = {8192, HTTP_HEADERS_MAX, UINT64_MAX};
	struct http_parser *parser = http_parser_open(kind, &limits);
	struct slice piece;

	http_parser_begin(parser, head, false);
	if (http_parser_next(parser, &bytes, &piece) == HTTP_PARSED_HEAD)
		return parser;
	http_parser_close(parser);
	return NULL;
}

static void check_response(const struct http_head *response)
{
	if (!websocket_is_accepted(response, EXAMPLE_KEY))
		return;
	assert(slice_equal(http_header(response, SLICE("sec-websocket-accept")), EXAMPLE_ACCEPT));
	assert(http_header(response, SLICE("upgrade")).data && http_header(response, SLICE("connection")).data);
	assert(!http_header(response, SLICE("sec-websocket-extensions")).size);
}

static void check_request(const struct http_head *request)
{
	struct slice key = http_header(request, SLICE("sec-websocket-key"));
	char memory[2 * WEBSOCKET_HEADERS_BYTES];
	struct text text = text_over(memory, sizeof(memory));
	struct http_parser *parser;
	struct http_head response;
	size_t line_bytes;

	if (!websocket_is_named(request) || websocket_objection(request))
		return;
	assert(request->method == HTTP_GET && !request->chunked && !(request->has_length && request->content_length));
	text_literal(&text, "HTTP/1.1 101 Switching Protocols\r\n");
	line_bytes = text.size;
	websocket_add_response_headers(&text, request);
	assert(text.size - line_bytes <= WEBSOCKET_HEADERS_BYTES);
	text_literal(&text, "\r\n");
	parser = read_head(HTTP_PARSE_RESPONSES, text_slice(&text), &response);
	assert(parser && response.header_count == 3 && websocket_is_accepted(&response, key));
	assert(websocket_is_accepted(&response, EXAMPLE_KEY) == slice_equal(key, EXAMPLE_KEY));
	check_response(&response);
	http_parser_close(parser);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct slice bytes = slice_of(data, size);
	bool is_response = slice_starts_with(bytes, SLICE("HTTP/"));
	struct http_head head;
	struct http_parser *parser = read_head(is_response ? HTTP_PARSE_RESPONSES : HTTP_PARSE_REQUESTS, bytes, &head);

	if (!parser)
		return 0;
	if (is_response)
		check_response(&head);
	else
		check_request(&head);
	http_parser_close(parser);
	return 0;
}
