/*
 * WebSocket (RFC 6455) without extensions: the headers of its handshake, a reader that takes bytes split anywhere and
 * yields whole messages, and the heads of frames. It does no I/O.
 *
 * A reader between two messages owns no memory. That is why it is not wslay's, which keeps 4 KiB for each connection,
 * and which Debian has as a shared library only.
 */
#ifndef PROTO_HTTP_WEBSOCKET_H
#define PROTO_HTTP_WEBSOCKET_H

#include "core/large_text.h"
#include "proto/http/http.h"

/* ---- the handshake ---- */

enum { WEBSOCKET_NONCE_BYTES = 16, WEBSOCKET_KEY_BYTES = 24, WEBSOCKET_HEADERS_BYTES = 128 };

#define WEBSOCKET_UPGRADE_LINES "Upgrade: websocket\r\nConnection: Upgrade\r\n"

/* Whether a request asks for WebSocket, or a response agrees to it. */
bool websocket_is_named(const struct http_head *head);

/* What a request that asks for it has to change; NULL: nothing. */
const char *websocket_objection(const struct http_head *request);

/* Each adds at most WEBSOCKET_HEADERS_BYTES. */
void websocket_add_request_headers(struct text *headers, struct slice key);
void websocket_add_response_headers(struct text *headers, const struct http_head *request);

void websocket_make_key(const uint8_t nonce[static WEBSOCKET_NONCE_BYTES], char key[static WEBSOCKET_KEY_BYTES]);

/* Whether a 101 response answers this key, and chooses no extension or subprotocol. */
bool websocket_is_accepted(const struct http_head *response, struct slice key);

/* ---- frames ---- */

enum websocket_opcode : uint8_t {
	WEBSOCKET_CONTINUATION,
	WEBSOCKET_TEXT,
	WEBSOCKET_BINARY,
	WEBSOCKET_CLOSE = 8,
	WEBSOCKET_PING,
	WEBSOCKET_PONG,
};

enum websocket_code {
	WEBSOCKET_NORMAL = 1000,
	WEBSOCKET_GOING_AWAY = 1001,
	WEBSOCKET_PROTOCOL_ERROR = 1002,
	WEBSOCKET_UNSUPPORTED_DATA = 1003,
	WEBSOCKET_NO_CODE = 1005, /* never sent: the Close frame is empty */
	WEBSOCKET_NOT_UTF8 = 1007,
	WEBSOCKET_POLICY = 1008,
	WEBSOCKET_TOO_LARGE = 1009,
	WEBSOCKET_INTERNAL_ERROR = 1011,
	WEBSOCKET_TRY_LATER = 1013,
};

enum { WEBSOCKET_HEAD_BYTES = 14, WEBSOCKET_MASK_BYTES = 4, WEBSOCKET_CONTROL_BYTES = 125 };

/* Adds the head of a message's only frame. A client gives a `mask`, and a server NULL. */
void websocket_add_head(struct text *frame, enum websocket_opcode opcode, size_t payload_bytes, const uint8_t *mask);

/* Adds `bytes` masked, or unmasked. They begin at `offset` of their frame's payload. */
void websocket_add_masked(struct text *frame, struct slice bytes, const uint8_t *mask, uint64_t offset);

/* The payload of a Close frame. A long reason is cut between two characters. */
struct slice websocket_close_payload(unsigned code, struct slice reason, char memory[static WEBSOCKET_CONTROL_BYTES]);

/* ---- reading ---- */

struct websocket_reader { /* Set the first four members and zero the rest. */
	struct large_pool *pool;
	struct holding *holding; /* in which its memory counts; NULL: none */
	uint64_t message_bytes_max;
	bool masked;         /* the peer is a client */
	struct slice input;  /* not read yet: the caller's bytes, or the end of `backlog` */
	struct text backlog; /* see websocket_keep() */
	struct text message;
	size_t utf8_bytes;                      /* so much of a text message is known to be UTF-8 */
	uint64_t frame_bytes, frame_read_bytes; /* of the payload */
	uint8_t head[WEBSOCKET_HEAD_BYTES], head_bytes;
	enum websocket_opcode message_opcode; /* WEBSOCKET_CONTINUATION: no message has begun */
	bool in_payload;
	char control[WEBSOCKET_CONTROL_BYTES];
};

struct websocket_event {
	enum websocket_opcode opcode; /* never WEBSOCKET_CONTINUATION */
	struct slice payload;         /* padded, of a message; the reason, of WEBSOCKET_CLOSE */
	unsigned code;                /* of WEBSOCKET_CLOSE */
};

/* After WEBSOCKET_BAD the reader is of no more use, and the event is the Close frame to send. */
enum websocket_result { WEBSOCKET_MORE, WEBSOCKET_EVENT, WEBSOCKET_BAD };

/* The reader borrows `bytes` until websocket_keep(), which copies what it has not read. False: out of memory. */
bool websocket_feed(struct websocket_reader *reader, struct slice bytes);
bool websocket_keep(struct websocket_reader *reader);

/* The event is valid until the next call of this function. */
enum websocket_result websocket_next(struct websocket_reader *reader, struct websocket_event *event);

static inline bool websocket_is_within_message(const struct websocket_reader *reader)
{
	return reader->message_opcode != WEBSOCKET_CONTINUATION;
}

void websocket_reader_fini(struct websocket_reader *reader); /* may be repeated */

#endif
