/* A whole answer that was collected as gzip. It is inflated twice: the first time tells how much memory it needs. */
#include "route/serve/attempt/internal.h"

#include "core/heap.h"
#include "route/serve/attempt/inflation.h"

#include <errno.h>

enum { PIECE_BYTES = 16384, ON_SHARD_BYTES_MAX = OFFLOAD_BYTES / 4 };

/* Measures the inflated size. After an error, *bytes is the size up to that error. */
static int measure(struct attempt *attempt, size_t max_bytes, size_t *bytes)
{
	struct slice input = attempt->collected.body;
	char memory[PIECE_BYTES];
	struct text piece;
	int err;

	*bytes = 0;
	gzip_reset(attempt->inflation->gzip);
	do {
		piece = text_over(memory, sizeof(memory));
		err = gzip_inflate(attempt->inflation->gzip, &input, &piece);
		*bytes += piece.size;
		if (*bytes > max_bytes || *bytes > payload_response_bytes_max(attempt->payload))
			return -EFBIG;
	} while (!err && piece.size == sizeof(memory));
	if (err == -ENOMEM)
		return err;
	return !err && gzip_is_complete(attempt->inflation->gzip) ? 0 : -EILSEQ;
}

static int replace_body(struct attempt *attempt, size_t bytes)
{
	char *memory = arena_alloc(&attempt->request->arena, bytes + BUFFER_PADDING_BYTES);
	struct slice body = attempt->collected.body;
	struct text plain = text_over(memory, bytes);
	int err = memory ? 0 : -ENOMEM;

	gzip_reset(attempt->inflation->gzip);
	for (size_t at = 0, step; !err && at < body.size; at += step) {
		struct slice input = slice_of(body.data + at, heap_step_bytes(body.data + at, body.size - at));

		step = input.size;
		err = gzip_inflate(attempt->inflation->gzip, &input, &plain);
		if (body.size >= HEAP_DISCARD_LEAST_BYTES)
			heap_discard(body.data + at, step);
	}
	if (err == -ENOMEM) /* Damage is ignored here, since measure() has reported it. */
		return err;
	memset(memory + plain.size, 0, BUFFER_PADDING_BYTES);
	attempt->collected = (struct collected){.body = text_slice(&plain), .capacity = bytes};
	attempt->inflation = NULL;
	return 0;
}

bool inflate_small_answer(struct attempt *attempt)
{
	size_t bytes;

	if (attempt->collected.before || attempt->collected.body.size > ON_SHARD_BYTES_MAX)
		return false;
	return measure(attempt, ON_SHARD_BYTES_MAX, &bytes) == 0 && replace_body(attempt, bytes) == 0;
}

int inflate_answer(struct attempt *attempt)
{
	size_t bytes;
	int err = measure(attempt, SIZE_MAX, &bytes);

	if (err == -EILSEQ && attempt->head.status / 100 != 2) /* an error's status says enough without all its body */
		err = 0;
	return err ? err : replace_body(attempt, bytes);
}
