/*
 * The long texts of a request stay escaped, as the client wrote them, until somebody has to read them, so a translation
 * only copies them. Such a text is what stands between its quotes. It is empty exactly when the plain text is, and
 * never shorter.
 */
#ifndef PROTO_LLM_CHAT_ESCAPED_H
#define PROTO_LLM_CHAT_ESCAPED_H

#include "core/text.h"
#include "proto/json/json.h"

/* Stands beside a text, and names its string in the view. */
struct chat_escaped {
	const struct json_parser *view; /* NULL: the text is plain */
	json_ref string;
};

/* Returns the escaped text; NULL data when `value` is no string. */
struct slice chat_keep_escaped(struct chat_escaped *escaped, const struct json_parser *p, json_ref value);

/* These take a text of either kind. */
struct slice chat_unescaped(struct slice text, struct chat_escaped escaped);
bool chat_says_nothing(struct slice text, struct chat_escaped escaped); /* white space alone, or nothing */
void chat_write_string(struct text *t, struct slice text, struct chat_escaped escaped);

/* `,"description":` and the text, unless its data is NULL. */
void chat_write_description(struct text *t, struct slice text, struct chat_escaped escaped);

#endif
