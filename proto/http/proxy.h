/* An outbound HTTP proxy, and the CONNECT exchange that opens a tunnel through it (RFC 9110, 9.3.6). Pure. */
#ifndef PROTO_HTTP_PROXY_H
#define PROTO_HTTP_PROXY_H

#include "core/text.h"
#include "proto/http/parser.h"

enum {
	HTTP_PROXY_HOST_BYTES = 256,
	HTTP_PROXY_LOGIN_BYTES_MAX = 1536, /* of USER:PASSWORD */
	HTTP_PROXY_BASIC_BYTES = HTTP_PROXY_LOGIN_BYTES_MAX / 3 * 4 + 1,
	HTTP_TUNNEL_REQUEST_BYTES = 2 * HTTP_PROXY_HOST_BYTES + HTTP_PROXY_BASIC_BYTES + 128,
	HTTP_PROXY_FAILURE_BYTES = HTTP_PROXY_HOST_BYTES + 128,
};

/* A plain value, which may be copied. */
struct http_proxy {
	char host[HTTP_PROXY_HOST_BYTES]; /* an IPv6 address has no brackets */
	uint16_t port;
	char basic[HTTP_PROXY_BASIC_BYTES]; /* USER:PASSWORD in base64, a secret; empty: no authentication */
};

/* Either may be NULL, which stands for a direct connection. */
bool http_proxy_equal(const struct http_proxy *a, const struct http_proxy *b);

/* Appends the CONNECT request, which holds the proxy's password. */
void http_tunnel_write_request(struct text *request, const struct http_proxy *proxy, struct slice host, uint16_t port);

/*
 * Takes the next bytes of the proxy's response, after http_parser_begin(parser, head, true). Returns 0 when the tunnel
 * is open, -EINPROGRESS when more bytes are needed, -EACCES when head->status refuses the tunnel, or -EPROTO.
 */
int http_tunnel_read_response(struct http_parser *parser, struct http_head *head, struct slice bytes);

/*
 * Appends "proxy HOST:PORT", and what went wrong there. `error` is that of the connection or of the response, or
 * -ENOENT if the proxy's name has no address. `status` counts with -EACCES, and is 0 if there was no response.
 */
void http_proxy_describe_failure(struct text *text, const struct http_proxy *proxy, int error, unsigned status);

#endif
