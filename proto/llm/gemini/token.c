/*
 * The token with which Gemini continues a long answer. Only the deployment that made it can read it, so a client gets
 * it behind a mark that names that deployment. The mark is whole groups of base64, which SDKs decode and encode
 * unchanged.
 */
#include "proto/llm/gemini/client.h"
#include "proto/llm/gemini/gemini.h"

#include "core/arena_text.h"

#define MARK "tollgate"

enum { ORIGIN_BYTES = 2 * sizeof(uint64_t), MARK_BYTES = sizeof(MARK) - 1 + ORIGIN_BYTES };

static json_ref first_candidate(const struct json_parser *p)
{
	return chat_first(p, json_member(p, 0, SLICE("candidates")));
}

struct slice gemini_continuation(const struct json_parser *p)
{
	json_ref candidate = first_candidate(p);

	if (!slice_equal(chat_member_text(p, candidate, SLICE("finishReason")), SLICE("CONTINUATION")) ||
		!chat_member_text(p, candidate, SLICE(GEMINI_TOKEN)).size)
		return SLICE_NONE;
	return chat_member_json(p, candidate, SLICE(GEMINI_TOKEN));
}

static void write_mark(struct text *t, uint64_t origin)
{
	text_literal(t, MARK);
	text_hex(t, &origin, sizeof(origin));
}

void gemini_mark_token(const struct json_parser *p, uint64_t origin, struct arena *arena, struct json_edits *edits)
{
	json_ref token = json_member(p, first_candidate(p), SLICE(GEMINI_TOKEN));
	struct text marked;

	if (!json_is(p, token, JSON_STRING) || !json_string(p, token).size)
		return;
	marked = arena_text(arena, MARK_BYTES + json_raw(p, token).size);
	text_char(&marked, '"');
	write_mark(&marked, origin);
	text_add(&marked, slice_after(json_raw(p, token), 1));
	if (!marked.full) /* without its mark a token still works where the model has one deployment */
		json_replace(edits, p, token, text_slice(&marked));
}

struct slice gemini_cut_mark(struct slice *token)
{
	struct slice mark = slice_of(token->data, MARK_BYTES);

	if (token->size <= MARK_BYTES || !slice_starts_with(*token, SLICE(MARK)))
		return SLICE_NONE;
	*token = slice_after(*token, MARK_BYTES);
	return mark;
}

bool gemini_mark_names(struct slice mark, uint64_t origin)
{
	LOCAL_TEXT(own, MARK_BYTES);

	write_mark(&own, origin);
	return slice_equal(mark, text_slice(&own));
}
