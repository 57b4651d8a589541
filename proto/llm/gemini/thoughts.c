/* See thoughts.h. A thought in a list is 'T' or 'R', the sizes of its two texts in four bytes each, and the texts. */
#include "proto/llm/gemini/thoughts.h"

#include <assert.h>
#include <endian.h>

void gemini_add_thought(struct text *list, const struct gemini_thought *thought)
{
	const uint32_t sizes[] = {htole32((uint32_t)thought->text.size), htole32((uint32_t)thought->signature.size)};

	text_char(list, thought->redacted ? 'R' : 'T');
	text_add(list, slice_of(sizes, sizeof(sizes)));
	text_add(list, thought->text);
	text_add(list, thought->signature);
}

bool gemini_next_thought(struct slice *list, struct gemini_thought *thought)
{
	uint32_t sizes[2];
	struct slice rest;

	if (list->size < GEMINI_THOUGHT_HEAD_BYTES)
		return false;
	memcpy(sizes, list->data + 1, sizeof(sizes));
	rest = slice_after(*list, GEMINI_THOUGHT_HEAD_BYTES);
	if ((uint64_t)le32toh(sizes[0]) + le32toh(sizes[1]) > rest.size)
		return false;
	thought->redacted = list->data[0] == 'R';
	thought->text = slice_of(rest.data, le32toh(sizes[0]));
	thought->signature = slice_of(rest.data + thought->text.size, le32toh(sizes[1]));
	*list = slice_after(rest, thought->text.size + thought->signature.size);
	return true;
}

void gemini_pack_thoughts(struct text *signature, struct slice list)
{
	static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

	text_literal(signature, GEMINI_PACKED_MARK);
	for (size_t at = 0; at < list.size; at += 3) {
		size_t count = list.size - at < 3 ? list.size - at : 3;
		char group[] = "====";
		uint32_t bits = 0;

		for (size_t i = 0; i < count; i++)
			bits |= (uint32_t)(unsigned char)list.data[at + i] << (16 - 8 * i);
		for (size_t i = 0; i <= count; i++)
			group[i] = digits[bits >> (18 - 6 * i) & 63];
		text_add(signature, slice_of(group, 4));
	}
}

/* -1: it is no digit of base64. */
static int digit_value(char c)
{
	if (c >= 'a' && c <= 'z')
		return c - 'a' + 26;
	if (c >= 'A' && c <= 'Z')
		return c - 'A';
	if (c >= '0' && c <= '9')
		return c - '0' + 52;
	if (c == '+' || c == '-')
		return 62;
	return c == '/' || c == '_' ? 63 : -1;
}

struct slice gemini_unpack_thoughts(struct slice signature, char *memory)
{
	unsigned bit_count = 0;
	uint32_t bits = 0;
	size_t size = 0;
	int value;

	assert(gemini_is_packed(signature));
	for (size_t i = strlen(GEMINI_PACKED_MARK); i < signature.size && (value = digit_value(signature.data[i])) >= 0;
		i++) {
		bits = (bits & 0xff) << 6 | (uint32_t)value;
		bit_count += 6;
		if (bit_count >= 8) {
			bit_count -= 8;
			memory[size++] = (char)(bits >> bit_count & 0xff);
		}
	}
	return slice_of(memory, size);
}
