/* A provider's body on its way to the part that reads it. Some servers compress it although nobody asked them to. */
#include "route/serve/attempt/internal.h"

#include "core/clock.h"
#include "route/serve/attempt/inflation.h"

#include <errno.h>

/* A slow client can pause its provider only between two reads, so what one read inflates to is bounded, at 4 MiB. */
enum { PIECE_BYTES = 16384, STREAMED_PER_READ_BYTES_MAX = 4 * 1024 * 1024, TURN_BYTES_MAX = 128 * 1024 };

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
		attempt_fail_size(attempt, FAILURE_BAD_ANSWER, SLICE("The provider's gzip response is too large."));
	else
		attempt_fail(attempt, FAILURE_BAD_ANSWER, SLICE("The provider's compressed response is damaged."));
}

/* Returns false if input is left for a later turn. */
static bool inflate_rest(struct inflation *inflation)
{
	char memory[PIECE_BYTES + BUFFER_PADDING_BYTES];
	struct attempt *attempt = inflation->attempt;
	struct text piece;
	int err;

	if (inflation->turn_ns != request_now_ns(attempt->request))
		inflation->turn_bytes = 0;
	inflation->turn_ns = request_now_ns(attempt->request);
	do {
		if (inflation->turn_bytes >= TURN_BYTES_MAX)
			return false;
		piece = text_over(memory, PIECE_BYTES);
		err = gzip_inflate(inflation->gzip, &inflation->rest, &piece);
		memset(memory + piece.size, 0, BUFFER_PADDING_BYTES);
		if (piece.size)
			read_stream(attempt, text_slice(&piece));
		if (!attempt_is_receiving(attempt))
			return true;
		inflation->turn_bytes += piece.size;
		inflation->read_bytes += piece.size;
		if (inflation->read_bytes > STREAMED_PER_READ_BYTES_MAX)
			err = -E2BIG;
	} while (!err && piece.size == PIECE_BYTES);
	if (err)
		fail_gzip(attempt, err);
	return true;
}

static void await_turn(struct inflation *inflation)
{
	const struct request *request = inflation->attempt->request;

	timer_arm(request_timers(request), &inflation->timer, request_now_ns(request) + NS_PER_MS);
}

static void take_turn(struct timer *timer)
{
	struct inflation *inflation = container_of(timer, struct inflation, timer);
	struct attempt *attempt = inflation->attempt;

	if (request_postpones(attempt->request, timer))
		return;
	if (inflate_rest(inflation))
		attempt_resume(attempt, PAUSE_INFLATION);
	else
		await_turn(inflation);
	attempt_report(attempt);
}

void body_stop_inflation(struct attempt *attempt)
{
	timer_disarm(request_timers(attempt->request), &attempt->inflation->timer);
}

/* Both return false if out of memory. */
static bool open_inflation(struct attempt *attempt)
{
	attempt->inflation = arena_alloc(&attempt->request->arena, sizeof(*attempt->inflation));
	if (!attempt->inflation)
		return false;
	*attempt->inflation = (struct inflation){.gzip = gzip_open(&attempt->request->arena), .attempt = attempt};
	timer_init(&attempt->inflation->timer, take_turn);
	return attempt->inflation->gzip != NULL;
}

static bool postpone_rest(struct inflation *inflation)
{
	inflation->copy.size = 0;
	if (!arena_text_reserve(&inflation->attempt->request->arena, &inflation->copy, inflation->rest.size + 1))
		return false;
	text_add(&inflation->copy, inflation->rest);
	inflation->rest = text_slice(&inflation->copy);
	attempt_pause(inflation->attempt, PAUSE_INFLATION);
	await_turn(inflation);
	return true;
}

static __attribute__((noinline)) void read_gzip(struct attempt *attempt, struct slice data)
{
	attempt->inflation->rest = data;
	attempt->inflation->read_bytes = 0;
	if (!inflate_rest(attempt->inflation) && !postpone_rest(attempt->inflation))
		attempt_fail_memory(attempt);
}

bool body_begin(struct attempt *attempt)
{
	struct slice encoding = http_header(&attempt->head, SLICE("content-encoding"));

	attempt->inflation = NULL;
	if (!encoding.size || slice_equal_nocase(encoding, SLICE("identity")))
		return true;
	if (slice_equal_nocase(encoding, SLICE("gzip")) || slice_equal_nocase(encoding, SLICE("x-gzip"))) {
		if (open_inflation(attempt))
			return true;
		attempt_fail_memory(attempt);
	} else {
		attempt_fail(attempt, FAILURE_BAD_ANSWER,
			SLICE("The provider sent a compressed response, which was not asked for and is not gzip."));
	}
	return false;
}

/* A compressed whole answer borrows no buffer, since inflate.c replaces it on either thread. */
void body_data(struct attempt *attempt, struct slice data, struct buffer *buffer)
{
	if (attempt->state == ATTEMPT_COLLECTING)
		collect_data(attempt, data, attempt->inflation ? NULL : buffer);
	else if (attempt->inflation)
		read_gzip(attempt, data);
	else
		read_stream(attempt, data);
}

void body_ended(struct attempt *attempt)
{
	if (attempt->state == ATTEMPT_COLLECTING)
		return;
	if (attempt->inflation && !gzip_is_complete(attempt->inflation->gzip))
		fail_gzip(attempt, -EPROTO);
	else if (payload_wants_binary(attempt->payload))
		binary_ended(attempt);
	else
		events_body_ended(attempt);
}
