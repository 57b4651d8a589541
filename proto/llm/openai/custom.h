/*
 * Custom tools, which both of OpenAI's APIs have. Such a tool takes free text. To a provider it is a function of one
 * string, `input`, and its grammar is described but no longer enforced. Those that return int: 0; -ENOMEM.
 */
#ifndef PROTO_LLM_OPENAI_CUSTOM_H
#define PROTO_LLM_OPENAI_CUSTOM_H

#include "proto/llm/chat/reading.h"

/* Appends a paragraph to the tool's description, unless `more` is empty. */
int chat_add_description(struct chat_reading *r, struct chat_tool *tool, struct slice heading, struct slice more);

/* Makes that function of a tool that was just read. `grammar_holder` has the grammar's `definition`, if any. */
int chat_make_custom(struct chat_reading *r, struct chat_tool *tool, json_ref grammar_holder);

/* Sets the call's arguments from the item's `input`. */
int chat_read_custom_input(struct chat_reading *r, json_ref item, struct chat_part *call);

/* Writes a call's input as a JSON string. Arguments that have none are written whole. */
void chat_write_custom_input(struct text *t, struct slice arguments);

static inline bool chat_is_custom(const struct chat_tool_origin *origin)
{
	return origin && origin->form == CHAT_FORM_CUSTOM;
}

#endif
