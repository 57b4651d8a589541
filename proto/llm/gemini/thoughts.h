/*
 * The thoughts of another provider's model, on their way through a client of Gemini's API. Such a client returns
 * nothing of a thought but the `thoughtSignature` of the part after it, which has to be base64. So the gateway packs
 * the texts and signatures that a provider wants back into one such signature.
 */
#ifndef PROTO_LLM_GEMINI_THOUGHTS_H
#define PROTO_LLM_GEMINI_THOUGHTS_H

#include "core/text.h"

#define GEMINI_PACKED_MARK "dG9sbGdhdGUxLnRob3VnaHRz" /* "tollgate1.thoughts" */

struct gemini_thought {
	bool redacted; /* `text` is encrypted, and there is no signature */
	struct slice text, signature;
};

enum { GEMINI_THOUGHT_HEAD_BYTES = 9 }; /* what a thought takes in a list, besides its two texts */

void gemini_add_thought(struct text *list, const struct gemini_thought *thought);

/* Takes the first thought off a list. False: the list has ended, or is damaged. */
bool gemini_next_thought(struct slice *list, struct gemini_thought *thought);

static inline size_t gemini_packed_bytes(size_t list_bytes)
{
	return sizeof(GEMINI_PACKED_MARK) + (list_bytes + 2) / 3 * 4;
}

/* Appends the list as a signature, which needs no escapes in JSON. */
void gemini_pack_thoughts(struct text *signature, struct slice list);

static inline bool gemini_is_packed(struct slice signature)
{
	return slice_starts_with(signature, SLICE(GEMINI_PACKED_MARK));
}

/* Returns the list, in `memory` of signature.size bytes. Either alphabet of base64 will do. */
struct slice gemini_unpack_thoughts(struct slice signature, char *memory);

#endif
