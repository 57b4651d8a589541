/* See thoughts.h. A thought in a list is 'T' or 'R', the sizes of its two texts in four bytes each, and the texts. */
#include "proto/llm/gemini/thoughts.h"

#include "core/base64.h"

#include <assert.h>
#include <endian.h>

void gemini_add_thought(struct text *list, const struct gemini_thought *thought)
{
	const uint32_t sizes[] = {htole32((uint32_t)thought->text.size), htole32((uint32_t)thought->signature.size)};

	text_char(list, thought->redacted ? 'R' : 'T');
	text_append(list, slice_of(sizes, sizeof(sizes)), thought->text, thought->signature);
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
	text_literal(signature, GEMINI_PACKED_MARK);
	base64_encode(signature, list);
}

struct slice gemini_unpack_thoughts(struct slice signature, char *memory)
{
	assert(gemini_is_packed(signature));
	return base64_decode_lenient(slice_after(signature, strlen(GEMINI_PACKED_MARK)), memory);
}
