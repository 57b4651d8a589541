/*
 * Signatures: what a provider wants back of its model's reasoning, encrypted reasoning too. A client carries each in a
 * thinking block or a reasoning item. Claude's go as they are. All others begin with a mark of the gateway's, which
 * tells who can read them.
 */
#ifndef PROTO_LLM_CHAT_SIGNATURE_H
#define PROTO_LLM_CHAT_SIGNATURE_H

#include "proto/llm/chat/part.h"

/* Every mark begins so. No provider gets a text that has one. */
#define SIGNATURE_MARK SLICE("tollgate1.")

/*
 * Gemini signs a call or an image. If the client's dialect has no place for that, the preceding thought carries the
 * signature with this mark.
 */
#define SIGNATURE_GEMINI_MARK SLICE("tollgate1.gemini.")

/* Marks one of `reasoning_details` (proto/llm/openai/chat_details.c). After its first space it is plain text. */
#define SIGNATURE_DETAIL_MARK SLICE("tollgate1.detail.")

/* The `encrypted_index` of a citation that the gateway wrote for a client of Messages. Anthropic would refuse it. */
#define SIGNATURE_CITATION_MARK SLICE("tollgate1.citation")

/* Begins the id in both blocks of another provider's web search, which Anthropic would refuse too. */
#define SIGNATURE_SEARCH_MARK SLICE("srvtoolu_tollgate_")

static inline bool signature_mark_is_in(struct slice json)
{
	return slice_contains(json, SIGNATURE_MARK);
}

static inline bool signature_is_on_output(const struct chat_part *part)
{
	return part && (part->kind == CHAT_TOOL_CALL || part->kind == CHAT_IMAGE) && part->signature.size;
}

/* Whether this part of an answer is a thought that can carry the signature of the output after it. */
static inline bool signature_is_carried_by(const struct chat_part *part)
{
	return part && part->kind == CHAT_THINKING && !part->signature.size && signature_is_on_output(part->next);
}

/* Writes a mark, which needs no escapes, and the bytes after it as one JSON string. */
static inline void signature_write(struct text *t, struct slice mark, struct slice bytes)
{
	size_t quote = t->size + mark.size;

	text_append(t, mark, QUOTED(bytes));
	if (t->full || !mark.size)
		return;
	t->data[quote - mark.size] = '"';
	memcpy(t->data + quote - mark.size + 1, mark.data, mark.size);
}

#endif
