/* The requests of a sign-in: see source.h. */
#include "route/identity/source.h"

#include "route/providers/dialects/upstream.h"

#include <arpa/inet.h>

/* A token of TOKEN_BYTES_MAX fits either, even with every byte percent-encoded in the body. */
enum { HEADERS_BYTES = 2 * TOKEN_BYTES_MAX, BODY_BYTES = 4 * TOKEN_BYTES_MAX };

void signin_ask(struct signin *signin, const char *peer, const char *method, const char *url, signin_reader *read)
{
	struct signin_request *request = &signin->request;

	*request = (struct signin_request){.peer = peer,
		.method = method,
		.headers = signin_text(signin, HEADERS_BYTES),
		.body = signin_text(signin, BODY_BYTES)};
	signin->read = read;
	if (!check_url(slice_of_string(url)) || !url_split(slice_of_string(url), &request->url))
		signin_fail(signin, "the URL of %s is invalid (expected " EXPECTED_URL ")", peer);
	else if (!slice_starts_with(request->url.path, SLICE("/")))
		request->url.path = slice_of_string(signin_print(signin, "/%.*s", (int)request->url.path.size,
			request->url.path.size ? request->url.path.data : ""));
	request->direct = signin_is_metadata(request->url.host);
}

const char *signin_authority(struct signin *signin)
{
	const struct url_parts *url = &signin->request.url;
	bool v6 = memchr(url->host.data, ':', url->host.size), usual = url->port == (url->https ? 443 : 80);

	return signin_print(signin, "%s%.*s%s%s", v6 ? "[" : "", (int)url->host.size, url->host.data, v6 ? "]" : "",
		usual ? "" : signin_print(signin, ":%u", url->port));
}

void signin_header(struct signin *signin, const char *name, const char *value)
{
	struct text *headers = &signin->request.headers;

	if (!value)
		return;
	text_string(headers, name);
	text_literal(headers, ": ");
	text_string(headers, signin_line(signin, signin_print(signin, "the header %s", name), slice_of_string(value)));
	text_literal(headers, "\r\n");
}

char *signin_encode(struct signin *signin, const char *value)
{
	struct text encoded = signin_text(signin, 3 * strlen(value));

	upstream_add_segment(&encoded, slice_of_string(value));
	return encoded.data;
}

void signin_form(struct signin *signin, const char *name, const char *value)
{
	struct text *body = &signin->request.body;

	if (!value)
		return;
	if (body->size)
		text_char(body, '&');
	else
		signin_header(signin, "Content-Type", SIGNIN_FORM_TYPE);
	text_string(body, name);
	text_char(body, '=');
	text_string(body, signin_encode(signin, value));
}

/* RFC 4648: section 4, or section 5 without padding. */
char *signin_base64(struct signin *signin, struct slice bytes, bool for_url)
{
	const char *digits = for_url ? "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
				     : "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
	struct text text = signin_text(signin, (bytes.size + 2) / 3 * 4);

	for (; bytes.size; bytes = slice_after(bytes, 3)) {
		uint32_t group = 0;

		for (size_t i = 0; i < 3; i++)
			group = group << 8 | (i < bytes.size ? (unsigned char)bytes.data[i] : 0);
		for (size_t i = 0; i < 4; i++)
			if (i <= bytes.size)
				text_char(&text, digits[group >> (18 - 6 * i) & 63]);
			else if (!for_url)
				text_char(&text, '=');
	}
	return text.data;
}

static bool read_ipv4(struct slice host, unsigned char bytes[static 4])
{
	char name[INET_ADDRSTRLEN] = "";
	struct text text = text_over(name, sizeof(name) - 1);

	text_add(&text, host);
	return inet_pton(AF_INET, name, bytes) == 1;
}

bool signin_is_loopback(struct slice host)
{
	unsigned char bytes[4];

	return slice_equal_nocase(host, SLICE("localhost")) || slice_equal(host, SLICE("::1")) ||
	       (read_ipv4(host, bytes) && bytes[0] == 127);
}

bool signin_is_metadata(struct slice host)
{
	unsigned char bytes[4];

	return slice_equal_nocase(host, SLICE("metadata.google.internal")) ||
	       slice_starts_with(host, SLICE("fd00:ec2::")) ||
	       (read_ipv4(host, bytes) && bytes[0] == 169 && bytes[1] == 254);
}
