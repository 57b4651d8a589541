/*
 * Puts together the tool calls of a stream of chat completions. Servers leave out the index, the id or both, number
 * every call 0, send a name late or in pieces, and mix the pieces of several calls. The sink hears one call after the
 * other: its id and whole name, then its arguments. Whatever cannot be told yet waits in the reader's arena, and
 * reader->calls_repaired is set once the events differ from the pieces.
 *
 * Both functions return 0, -EPROTO (a call without a name, or too many), or -ENOMEM.
 */
#ifndef PROTO_LLM_OPENAI_CALL_PIECES_H
#define PROTO_LLM_OPENAI_CALL_PIECES_H

#include "proto/llm/chat/chat.h"

/* Reads the `tool_calls` of a delta, if any. Also returns -ENOTSUP for a custom tool, which has no function. */
int call_pieces_take(const struct chat_telling *telling, json_ref delta);

/* Whether `element`, the first of the `tool_calls` just read, did nothing but continue the arguments of the last call.
 */
bool call_pieces_find_delta(const struct chat_telling *telling, json_ref element, struct chat_delta *delta);

/* Call when the choice has ended: emits all that waits, and then the finish. */
int call_pieces_finish(const struct chat_telling *telling, enum chat_finish finish);
int call_pieces_complete(const struct chat_telling *telling); /* the same, without the finish */

/* Lists reader->tool_names ahead of time, so that the first call need not wait. NULL data: out of memory. */
struct slice call_pieces_list_names(struct slice tools, struct arena *arena);

#endif
