/*
 * Gemini's API as clients speak it. They may spell each member in two ways, and name the model and the method in the
 * path. So a request is first written once more, in its normal form, and all other code reads only that:
 *
 *   - `model` and `stream` are members, as in the other APIs.
 *   - The protocol's names are in camel case, its lists are arrays, and it has no nulls.
 *   - Media are in the standard alphabet of base64, and schemas name their types in lower case.
 *   - No enum of the protocol is a number, and the members of an integer's `enum` are.
 *   - A schema's `nullable` part is an `anyOf` of that part and GEMINI_NULL_SCHEMA, as JSON Schema has it.
 *   - Packed thoughts (thoughts.h) are the part's `thinking_blocks`, so that guardrails can read them.
 *   - A `continuationToken` is Google's own, without the gateway's mark.
 *   - A request to count is flat, and a request to embed is one of OpenAI's.
 *
 * Pure.
 */
#ifndef PROTO_LLM_GEMINI_CLIENT_H
#define PROTO_LLM_GEMINI_CLIENT_H

#include "proto/llm/chat/chat.h"

#define GEMINI_NULL_SCHEMA "{\"type\":\"null\"}"

enum gemini_method { GEMINI_GENERATE, GEMINI_STREAM, GEMINI_COUNT, GEMINI_EMBED, GEMINI_EMBED_BATCH, GEMINI_METHODS };

struct gemini_call {
	struct slice model;
	enum gemini_method method;
	struct slice *token_mark; /* gets the mark of a `continuationToken`, in the view; may be NULL */
};

/* The method that a path ends with; GEMINI_METHODS: none. */
enum gemini_method gemini_method_of(struct slice path);

/* normal.c. 0; -EINVAL with *problem; -ENOMEM. The caller looks at out->full. */
int gemini_write_normal(const struct json_parser *p, const struct gemini_call *call, struct arena *arena,
	struct text *out, struct api_problem *problem);

/* A member's name in camel case, which may be in `memory`. */
enum { GEMINI_NAME_BYTES = 64 };
struct slice gemini_name_of(const struct json_parser *p, json_ref member, char memory[static GEMINI_NAME_BYTES]);

/* Google's older libraries send an enum as its number. Writes its name, if `names` has one, and else the value. */
void gemini_write_enum(const struct json_parser *p, json_ref value, const char *const *names, struct text *out);

/* client_embeddings.c: the members after `model`, and the way back from OpenAI's answer (0; -EPROTO; -ENOMEM). */
int gemini_write_inputs(
	const struct json_parser *p, enum gemini_method method, struct text *out, struct api_problem *problem);
int gemini_write_vectors(const struct json_parser *p, enum gemini_method method, struct arena *arena, struct text *out);

/* read.c: of a request to generate or to count. */
int gemini_read_common(const struct json_parser *p, struct api_request *request, struct api_problem *problem);
int gemini_read_request(const struct json_parser *p, struct chat *chat, struct api_problem *problem);

/* read_contents.c */
int gemini_read_contents(const struct json_parser *p, struct chat *chat, struct api_problem *problem);
bool gemini_is_public_address(struct slice uri); /* false: a `fileUri` that names a file or a bucket of the account */

/* reply.c */
int gemini_write_answer(const struct chat_answer *answer, const struct chat_frame *frame, struct text *body);
void gemini_write_event(
	struct chat_writer *writer, const struct chat_event *event, const struct chat_frame *frame, struct text *out);
size_t gemini_event_room(
	const struct chat_writer *writer, const struct chat_event *event, const struct chat_frame *frame);

/* token.c. `origin` names a deployment. The first adds an edit to the answer or event in the view, if it has a token.
 */
void gemini_mark_token(const struct json_parser *p, uint64_t origin, struct arena *arena, struct json_edits *edits);
struct slice gemini_cut_mark(struct slice *token); /* NULL data: it has none */
bool gemini_mark_names(struct slice mark, uint64_t origin);

/* passing.c: between a client and a provider that both speak this dialect. */
enum gemini_purpose { GEMINI_TO_GENERATE, GEMINI_TO_COUNT, GEMINI_TO_COUNT_AT_VERTEX };

struct gemini_passing {
	const struct chat_target *target;
	enum gemini_purpose purpose;
	uint64_t default_tokens; /* the output limit of a request that sets none; 0: none */
	bool without_signatures, to_vertex;
	struct chat *notes; /* gets the names of what is left out */
};

/* Writes the provider's request from one in normal form. All that the provider can take stays as it is. */
void gemini_write_passing(const struct json_parser *p, const struct gemini_passing *passing, struct text *out);
bool gemini_forbids_thoughts(const struct json_parser *p); /* such a request has a thinkingBudget of 0 */
int gemini_read_figures(const struct json_parser *p, struct api_answer *answer);
void gemini_edit_event(const struct json_parser *p, struct slice model_json, struct json_edits *edits);

/* Whether a stream's event ends a candidate, or refuses the prompt. */
bool gemini_event_finishes(const struct json_parser *p);

/* Writes the comma that the next member or element may need. */
static inline void gemini_separate(struct text *t)
{
	if (t->size && t->data[t->size - 1] != '{' && t->data[t->size - 1] != '[')
		text_char(t, ',');
}

static inline void gemini_write_key(struct text *t, struct slice name)
{
	gemini_separate(t);
	text_append(t, QUOTED(name), ":");
}

#endif
