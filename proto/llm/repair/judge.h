/* Rules for the answers of every dialect: an answer is judged by its content, whatever its provider calls it. */
#ifndef PROTO_LLM_REPAIR_JUDGE_H
#define PROTO_LLM_REPAIR_JUDGE_H

#include "proto/llm/chat/chat.h"

enum { CALL_ID_BYTES = 21 };

/* Adds an id to a list for call_ids.used. False: memory is out. */
bool judge_list_call_id(struct slice id, struct arena *arena, struct text *used);

/* Whether the call has no id, or that of an earlier call: Claude Code would leave it out of the conversation. */
bool judge_needs_call_id(struct call_ids ids, struct slice id);

/* Appends an id for a call that needs one. `seed` differs between answers, `number` within one. */
void judge_make_call_id(uint64_t seed, uint32_t number, struct text *id);

/* Whether the arguments are some server's way to say that there are none. */
static inline bool judge_no_arguments(struct slice arguments)
{
	return chat_is_blank(arguments) || slice_equal(arguments, SLICE("null"));
}

/* A limit and a filter stand; otherwise an answer ends for its tools if, and only if, it calls some. */
enum chat_finish judge_finish(enum chat_finish said, bool called);

/*
 * Whether an answer without content is a failure. It is none where a limit or a filter explains it, or where the model
 * wrote tokens and then stopped, as Claude does after a tool's result that needs no comment. `hollow`: not even an
 * empty text came, in a dialect that would send one.
 */
bool judge_silence_fails(enum chat_finish finish, const struct usage *usage, bool hollow);

/* Gives calls their ids and arguments, and choices their finish reasons. 0; -ENODATA: it is empty; -ENOMEM. */
int judge_answer(struct chat_answer *answer, struct arena *arena, struct call_ids ids);

#endif
