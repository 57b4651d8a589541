/*
 * Speech: bytes that mean nothing to the gateway, and go on as they come. The last of them are held back, so that no
 * client has a whole answer before its receipt is stored.
 */
#include "route/serve/attempt/internal.h"

enum { HELD_BYTES = 1024, TYPE_BYTES_MAX = 128 };

void binary_begin(struct attempt *attempt)
{
	const struct http_head *head = &attempt->head;
	struct slice type = http_header(head, SLICE("content-type"));

	attempt->answer.media_type =
		type.size && type.size <= TYPE_BYTES_MAX ? type : SLICE("application/octet-stream");
	attempt->stream.held = arena_text(&attempt->request->arena, HELD_BYTES);
	if (slice_starts_with_nocase(type, SLICE("application/json")) ||
		slice_starts_with_nocase(type, SLICE("text/html")))
		attempt_fail(
			attempt, FAILURE_BAD_ANSWER, SLICE("The provider responded with a document instead of audio."));
	else if (!head->chunked && !head->has_length) /* a truncated body would go unnoticed */
		attempt_fail(attempt, FAILURE_BAD_ANSWER, SLICE("The provider's response does not say where it ends."));
	else if (attempt->stream.held.full)
		attempt_fail_memory(attempt);
}

void binary_data(struct attempt *attempt, struct slice data)
{
	struct text *held = &attempt->stream.held;
	size_t fresh = data.size < HELD_BYTES ? data.size : HELD_BYTES;
	size_t released = held->size + fresh > HELD_BYTES ? held->size + fresh - HELD_BYTES : 0;

	if (!data.size)
		return;
	if (!attempt->committed && !sink_commit(attempt))
		return;
	sink_bytes(attempt, slice_of(held->data, released));
	memmove(held->data, held->data + released, held->size - released);
	held->size -= released;
	sink_bytes(attempt, slice_of(data.data, data.size - fresh));
	text_add(held, slice_after(data, data.size - fresh));
}

void binary_ended(struct attempt *attempt)
{
	if (!attempt->committed) {
		attempt_fail(attempt, FAILURE_BAD_ANSWER, SLICE("The provider's response is empty."));
		return;
	}
	attempt->answer.last = text_slice(&attempt->stream.held);
	attempt_serve(attempt);
}
