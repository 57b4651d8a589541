/* The handshake of websocket.h: RFC 6455, section 4. */
#include "proto/http/websocket.h"

#include "core/base64.h"

#include <wolfssl/options.h>
#include <wolfssl/wolfcrypt/hash.h>

#include <assert.h>

#define GUID "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"

enum { ACCEPT_BYTES = 28 };

static struct slice accept_of(struct slice key, char accept[static ACCEPT_BYTES])
{
	uint8_t joined[WEBSOCKET_KEY_BYTES + sizeof(GUID) - 1], digest[WC_SHA_DIGEST_SIZE];
	struct text code = text_over(accept, ACCEPT_BYTES);
	int err;

	assert(key.size == WEBSOCKET_KEY_BYTES);
	memcpy(mempcpy(joined, key.data, key.size), GUID, sizeof(GUID) - 1);
	err = wc_ShaHash(joined, sizeof(joined), digest);
	assert(!err); /* it allocates nothing */
	base64_encode(&code, slice_of(digest, sizeof(digest)));
	return text_slice(&code);
}

static bool is_key(struct slice key)
{
	static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

	if (key.size != WEBSOCKET_KEY_BYTES || !slice_ends_with(key, SLICE("==")))
		return false;
	for (size_t i = 0; i < key.size - strlen("=="); i++)
		if (!memchr(digits, key.data[i], strlen(digits)))
			return false;
	return true;
}

bool websocket_is_named(const struct http_head *head)
{
	return http_find_token(head, SLICE("upgrade"), SLICE("websocket"), slice_equal_nocase).data &&
	       http_find_token(head, SLICE("connection"), SLICE("upgrade"), slice_equal_nocase).data;
}

const char *websocket_objection(const struct http_head *request)
{
	if (request->method != HTTP_GET || request->minor_version != 1)
		return "A WebSocket handshake has to be a GET request of HTTP/1.1.";
	if (request->chunked || (request->has_length && request->content_length))
		return "A WebSocket handshake must not have a body.";
	if (!slice_equal(http_header(request, SLICE("sec-websocket-version")), SLICE("13")))
		return "Sec-WebSocket-Version has to be 13.";
	if (!is_key(http_header(request, SLICE("sec-websocket-key"))))
		return "Sec-WebSocket-Key has to be 16 bytes in base64.";
	return NULL;
}

void websocket_add_request_headers(struct text *headers, struct slice key)
{
	text_literal(headers, WEBSOCKET_UPGRADE_LINES "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: ");
	text_append(headers, key, "\r\n");
}

void websocket_add_response_headers(struct text *headers, const struct http_head *request)
{
	char accept[ACCEPT_BYTES];

	text_literal(headers, WEBSOCKET_UPGRADE_LINES "Sec-WebSocket-Accept: ");
	text_add(headers, accept_of(http_header(request, SLICE("sec-websocket-key")), accept));
	text_literal(headers, "\r\n");
}

void websocket_make_key(const uint8_t nonce[static WEBSOCKET_NONCE_BYTES], char key[static WEBSOCKET_KEY_BYTES])
{
	struct text code = text_over(key, WEBSOCKET_KEY_BYTES);

	base64_encode(&code, slice_of(nonce, WEBSOCKET_NONCE_BYTES));
}

bool websocket_is_accepted(const struct http_head *response, struct slice key)
{
	char accept[ACCEPT_BYTES];

	return websocket_is_named(response) &&
	       slice_equal(http_header(response, SLICE("sec-websocket-accept")), accept_of(key, accept)) &&
	       !http_header(response, SLICE("sec-websocket-extensions")).size &&
	       !http_header(response, SLICE("sec-websocket-protocol")).size;
}
