/* See frames.h. */
#include "fuzz/sim/kinds/frames.h"

#include <stdint.h>

enum { CONTINUATION = 0, TEXT = 1, CLOSE = 8, PING = 9, PONG = 10 };
enum { FINAL = 0x80, MASKED = 0x80, SHORT_MAX = 125, SIZE_IN_2 = 126, SIZE_IN_8 = 127, MASK_BYTES = 4 };

static void add_byte(struct bytes *out, uint64_t value)
{
	const char byte = (char)value;

	bytes_add(out, slice_of(&byte, 1));
}

static void apply_mask(char *payload, size_t size, const char *mask)
{
	for (size_t i = 0; i < size; i++)
		payload[i] ^= mask[i % MASK_BYTES];
}

/* How many bytes behind the first two a payload of this size needs to say it. */
static unsigned size_bytes_of(uint64_t size)
{
	return size <= SHORT_MAX ? 0 : size <= UINT16_MAX ? 2 : 8;
}

static void add_frame(struct bytes *out, unsigned first, struct slice payload, enum frame_sender sender)
{
	const char mask[MASK_BYTES] = {0x37, (char)payload.size, 0x21, (char)out->size};
	unsigned size_bytes = size_bytes_of(payload.size);
	size_t length = size_bytes == 0 ? payload.size : size_bytes == 2 ? SIZE_IN_2 : SIZE_IN_8;

	add_byte(out, first);
	add_byte(out, (sender == FROM_CLIENT ? MASKED : 0) | length);
	while (size_bytes--)
		add_byte(out, (uint64_t)payload.size >> 8 * size_bytes);
	if (sender == FROM_CLIENT)
		bytes_add(out, slice_of(mask, MASK_BYTES));
	bytes_add(out, payload);
	if (sender == FROM_CLIENT)
		apply_mask(out->data + out->size - payload.size, payload.size, mask);
}

void frames_add_text(struct bytes *out, struct slice text, enum frame_sender sender, size_t split_at)
{
	if (split_at)
		add_frame(out, TEXT, slice_of(text.data, split_at), sender);
	add_frame(out, FINAL | (split_at ? CONTINUATION : TEXT), slice_after(text, split_at), sender);
}

void frames_add_close(struct bytes *out, unsigned code, enum frame_sender sender)
{
	const char payload[] = {(char)(code >> 8), (char)code};

	add_frame(out, FINAL | CLOSE, slice_of(payload, sizeof(payload)), sender);
}

static enum frames_found bad(struct frames *frames, const char *problem)
{
	frames->problem = problem;
	return FRAMES_BAD;
}

static enum frames_found take_payload(struct frames *frames, unsigned first, struct slice payload)
{
	unsigned opcode = first & ~(unsigned)FINAL;

	if (opcode == CLOSE || opcode == PING || opcode == PONG) {
		if (!(first & FINAL) || payload.size > SHORT_MAX)
			return bad(frames, "a control frame is split or too long");
		frames->close_code = payload.size < 2 ? 0 : (uint8_t)payload.data[0] * 256u + (uint8_t)payload.data[1];
		return opcode == CLOSE ? FRAMES_CLOSE : FRAMES_MORE;
	}
	if (opcode != (frames->in_message ? CONTINUATION : TEXT))
		return bad(frames, "a frame has reserved bits, or neither begins nor continues a text");
	if (!frames->in_message)
		frames->message.size = 0;
	bytes_add(&frames->message, payload);
	frames->in_message = !(first & FINAL);
	return frames->in_message ? FRAMES_MORE : FRAMES_TEXT;
}

/* False: the input has no whole frame. */
static bool take_frame(struct frames *frames, enum frame_sender sender, enum frames_found *found)
{
	const uint8_t *head = (const uint8_t *)frames->input.data;
	size_t have = frames->input.size, at;
	unsigned size_bytes;
	uint64_t size;

	if (have < 2)
		return false;
	size = head[1] & ~(unsigned)MASKED;
	size_bytes = size == SIZE_IN_8 ? 8 : size == SIZE_IN_2 ? 2 : 0;
	at = 2 + size_bytes + (head[1] & MASKED ? MASK_BYTES : 0);
	if (have < at)
		return false;
	for (unsigned i = 0; i < size_bytes; i++)
		size = (i ? size << 8 : 0) | head[2 + i];
	if ((head[1] & MASKED) != (sender == FROM_CLIENT ? MASKED : 0) || size_bytes != size_bytes_of(size)) {
		*found = bad(frames, "a frame is masked wrongly, or its length is not in the shortest form");
		return true;
	}
	if (have - at < size)
		return false;
	if (sender == FROM_CLIENT)
		apply_mask(frames->input.data + at, size, frames->input.data + at - MASK_BYTES);
	*found = take_payload(frames, head[0], slice_of(frames->input.data + at, size));
	bytes_drop(&frames->input, at + size);
	return true;
}

enum frames_found frames_next(struct frames *frames, enum frame_sender sender)
{
	enum frames_found found = FRAMES_MORE;

	while (found == FRAMES_MORE && take_frame(frames, sender, &found))
		continue;
	return found;
}

void frames_free(struct frames *frames)
{
	bytes_free(&frames->input);
	bytes_free(&frames->message);
	*frames = (struct frames){.in_message = false};
}
