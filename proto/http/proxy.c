#include "proto/http/proxy.h"

#include <errno.h>

bool http_proxy_equal(const struct http_proxy *a, const struct http_proxy *b)
{
	if (!a || !b)
		return a == b;
	return a->port == b->port && strcmp(a->host, b->host) == 0 && strcmp(a->basic, b->basic) == 0;
}

static void add_authority(struct text *text, struct slice host, uint16_t port)
{
	bool v6 = memchr(host.data, ':', host.size);

	text_append(text, v6 ? "[" : "", host, v6 ? "]:" : ":", port);
}

void http_tunnel_write_request(struct text *request, const struct http_proxy *proxy, struct slice host, uint16_t port)
{
	text_literal(request, "CONNECT ");
	add_authority(request, host, port);
	text_literal(request, " HTTP/1.1\r\nHost: ");
	add_authority(request, host, port);
	if (proxy->basic[0])
		text_append(request, "\r\nProxy-Authorization: Basic ", proxy->basic);
	text_literal(request, "\r\nUser-Agent: tollgate\r\n\r\n");
}

int http_tunnel_read_response(struct http_parser *parser, struct http_head *head, struct slice bytes)
{
	struct slice piece;

	for (;;) {
		switch (http_parser_next(parser, &bytes, &piece)) {
		case HTTP_PARSED_MORE:
			return -EINPROGRESS;
		case HTTP_PARSED_HEAD:
			if (head->status >= 300)
				return -EACCES;
			if (head->status >= 200) /* The client speaks first in a tunnel, so nothing may follow. */
				return bytes.size ? -EPROTO : 0;
			break;
		case HTTP_PARSED_END: /* of a 1xx response */
			http_parser_begin(parser, head, true);
			break;
		case HTTP_PARSED_BODY:
		case HTTP_PARSED_BAD:
			return -EPROTO;
		}
	}
}

static void describe_refusal(struct text *text, const struct http_proxy *proxy, unsigned status)
{
	if (status != 407)
		text_string(text, status >= 500 ? " could not open the tunnel" : " refused the tunnel");
	else
		text_string(text, proxy->basic[0] ? " rejected the user and password" : " wants a user and a password");
	text_format(text, " (status %u)", status);
}

void http_proxy_describe_failure(struct text *text, const struct http_proxy *proxy, int error, unsigned status)
{
	text_literal(text, "proxy ");
	add_authority(text, slice_of_string(proxy->host), proxy->port);
	if (error == -EACCES && status)
		describe_refusal(text, proxy, status);
	else if (error == -ENOENT)
		text_literal(text, " has a name that could not be resolved");
	else if (error == -ETIMEDOUT)
		text_literal(text, " did not open the tunnel in time");
	else if (error == -EPROTO)
		text_literal(text, " sent an invalid response to CONNECT");
	else if (error == -ECONNRESET || error == -EPIPE)
		text_literal(text, " closed the connection");
	else
		text_append(text, " could not be reached (", strerrordesc_np(-error), ")");
}
