/*
 * Tokens of a request, where the provider does not count them: an estimate without a tokenizer's tables, by runs of
 * like characters. Measured against a public vocabulary (o200k_base) on texts that it was not made for it is 0.90
 * to 1.24 of the true count (prose 1.0, code 1.1 to 1.2, Chinese and Japanese 1.1). Pure; one pass.
 */
#ifndef PROTO_LLM_CHAT_ESTIMATE_H
#define PROTO_LLM_CHAT_ESTIMATE_H

#include "core/slice.h"

/* Of a text in UTF-8; bytes that are none count as punctuation. */
uint64_t estimate_text(struct slice text);

/*
 * Of a request's body in any dialect, valid JSON: what its messages, prompts, instructions, tools and schemas say, each
 * message's frame, a flat figure for each image, and its files by their pages or size (files.h).
 */
uint64_t estimate_request(struct slice json);
uint64_t estimate_request_plain(struct slice json); /* the same without vector code */
uint64_t estimate_messages(struct slice json);      /* of a request's last messages, from the first one's brace on */

#endif
