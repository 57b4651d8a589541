/* The requests of a token exchange: see source.h. */
#include "route/provider_auth/source.h"

#include "core/base64.h"
#include "route/providers/dialects/upstream.h"

#include <arpa/inet.h>

/* A token of TOKEN_BYTES_MAX fits either, even with every byte percent-encoded in the body. */
enum { HEADERS_BYTES = 2 * TOKEN_BYTES_MAX, BODY_BYTES = 4 * TOKEN_BYTES_MAX };

void token_exchange_ask(struct token_exchange *exchange, const char *peer, const char *method, const char *url,
	token_exchange_reader *read)
{
	struct token_exchange_request *request = &exchange->request;

	*request = (struct token_exchange_request){.peer = peer,
		.method = method,
		.headers = token_exchange_text(exchange, HEADERS_BYTES),
		.body = token_exchange_text(exchange, BODY_BYTES)};
	exchange->read = read;
	if (!check_url(slice_of_string(url)) || !url_split(slice_of_string(url), &request->url))
		token_exchange_fail(exchange, "the URL of %s is invalid (expected " EXPECTED_URL ")", peer);
	else if (!slice_starts_with(request->url.path, SLICE("/")))
		request->url.path = slice_of_string(token_exchange_print(exchange, "/%.*s", (int)request->url.path.size,
			request->url.path.size ? request->url.path.data : ""));
	request->direct = token_exchange_is_metadata(request->url.host);
}

const char *token_exchange_authority(struct token_exchange *exchange)
{
	const struct url_parts *url = &exchange->request.url;
	bool v6 = memchr(url->host.data, ':', url->host.size), usual = url->port == (url->https ? 443 : 80);

	return token_exchange_print(exchange, "%s%.*s%s%s", v6 ? "[" : "", (int)url->host.size, url->host.data,
		v6 ? "]" : "", usual ? "" : token_exchange_print(exchange, ":%u", url->port));
}

void token_exchange_header(struct token_exchange *exchange, const char *name, const char *value)
{
	struct text *headers = &exchange->request.headers;

	if (!value)
		return;
	text_append(headers, name, ": ");
	text_string(headers, token_exchange_line(exchange, token_exchange_print(exchange, "the header %s", name),
				     slice_of_string(value)));
	text_literal(headers, "\r\n");
}

char *token_exchange_encode(struct token_exchange *exchange, const char *value)
{
	struct text encoded = token_exchange_text(exchange, 3 * strlen(value));

	upstream_add_segment(&encoded, slice_of_string(value));
	return encoded.data;
}

void token_exchange_form(struct token_exchange *exchange, const char *name, const char *value)
{
	struct text *body = &exchange->request.body;

	if (!value)
		return;
	if (body->size)
		text_char(body, '&');
	else
		token_exchange_header(exchange, "Content-Type", TOKEN_EXCHANGE_FORM_TYPE);
	text_append(body, name, "=", token_exchange_encode(exchange, value));
}

/* RFC 6749, section 2.3.1. */
void token_exchange_client(struct token_exchange *exchange, const char *id, const char *secret, bool in_header)
{
	const char *pair;

	if (!in_header) {
		token_exchange_form(exchange, "client_id", id);
		token_exchange_form(exchange, "client_secret", secret);
		return;
	}
	pair = token_exchange_print(
		exchange, "%s:%s", token_exchange_encode(exchange, id), token_exchange_encode(exchange, secret));
	token_exchange_header(exchange, "Authorization",
		token_exchange_print(
			exchange, "Basic %s", token_exchange_base64(exchange, slice_of_string(pair), false)));
}

/* RFC 4648: section 4, or section 5 without padding. */
char *token_exchange_base64(struct token_exchange *exchange, struct slice bytes, bool for_url)
{
	struct text text = token_exchange_text(exchange, BASE64_BYTES(bytes.size));

	(for_url ? base64_encode_url : base64_encode)(&text, bytes);
	return text.data;
}

static bool read_ipv4(struct slice host, unsigned char bytes[static 4])
{
	char name[INET_ADDRSTRLEN] = "";
	struct text text = text_over(name, sizeof(name) - 1);

	text_add(&text, host);
	return inet_pton(AF_INET, name, bytes) == 1;
}

bool token_exchange_is_loopback(struct slice host)
{
	unsigned char bytes[4];

	return slice_equal_nocase(host, SLICE("localhost")) || slice_equal(host, SLICE("::1")) ||
	       (read_ipv4(host, bytes) && bytes[0] == 127);
}

bool token_exchange_is_metadata(struct slice host)
{
	unsigned char bytes[4];

	return slice_equal_nocase(host, SLICE("metadata.google.internal")) ||
	       slice_starts_with(host, SLICE("fd00:ec2::")) ||
	       (read_ipv4(host, bytes) && bytes[0] == 169 && bytes[1] == 254);
}
