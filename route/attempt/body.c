/* A provider's body on its way to the part that reads it. Some servers compress it although nobody asked them to. */
#include "route/attempt/internal.h"

#include "proto/http/gzip.h"

#include <errno.h>

/* A slow client can pause its provider only between two reads, so what one read inflates to is bounded. */
enum { PIECE_BYTES = 16384, STREAMED_PER_READ_BYTES_MAX = 4 * 1024 * 1024 };

bool body_begin(struct attempt *attempt)
{
	struct slice encoding = http_header(&attempt->head, SLICE("content-encoding"));

	attempt->gzip = NULL;
	if (!encoding.size || slice_equal_nocase(encoding, SLICE("identity")))
		return true;
	if (slice_equal_nocase(encoding, SLICE("gzip")) || slice_equal_nocase(encoding, SLICE("x-gzip"))) {
		attempt->gzip = gzip_open(&attempt->request->arena);
		if (!attempt->gzip)
			attempt_fail_memory(attempt);
	} else {
		attempt_fail(attempt, FAILURE_BAD_ANSWER,
			SLICE("The provider sent a compressed answer, which was not asked for and is not gzip."));
	}
	return attempt->gzip != NULL;
}

static void read_stream(struct attempt *attempt, struct slice data)
{
	if (payload_wants_binary(attempt->payload))
		binary_data(attempt, data);
	else
		events_data(attempt, data);
}

static void fail_gzip(struct attempt *attempt, int err)
{
	if (err == -ENOMEM)
		attempt_fail_memory(attempt);
	else if (err == -E2BIG)
		attempt_fail(attempt, FAILURE_BAD_ANSWER, SLICE("The provider's compressed answer is too large."));
	else
		attempt_fail(attempt, FAILURE_BAD_ANSWER, SLICE("The provider's compressed answer is damaged."));
}

static __attribute__((noinline)) void read_gzip(struct attempt *attempt, struct slice data)
{
	char memory[PIECE_BYTES + BUFFER_PADDING_BYTES];
	size_t inflated_bytes = 0;
	struct text piece;
	int err;

	do {
		piece = text_over(memory, PIECE_BYTES);
		err = gzip_inflate(attempt->gzip, &data, &piece);
		memset(memory + piece.size, 0, BUFFER_PADDING_BYTES);
		if (piece.size)
			read_stream(attempt, text_slice(&piece));
		if (!attempt_is_receiving(attempt))
			return;
		inflated_bytes += piece.size;
		if (inflated_bytes > STREAMED_PER_READ_BYTES_MAX)
			err = -E2BIG;
	} while (!err && piece.size == PIECE_BYTES);
	if (err)
		fail_gzip(attempt, err);
}

/* A compressed whole answer borrows no buffer, since inflate.c replaces it on either thread. */
void body_data(struct attempt *attempt, struct slice data, struct buffer *buffer)
{
	if (attempt->state == ATTEMPT_COLLECTING)
		collect_data(attempt, data, attempt->gzip ? NULL : buffer);
	else if (attempt->gzip)
		read_gzip(attempt, data);
	else
		read_stream(attempt, data);
}

void body_ended(struct attempt *attempt)
{
	if (attempt->state == ATTEMPT_COLLECTING)
		return;
	if (attempt->gzip && !gzip_is_complete(attempt->gzip))
		fail_gzip(attempt, -EPROTO);
	else if (payload_wants_binary(attempt->payload))
		binary_ended(attempt);
	else
		events_body_ended(attempt);
}
