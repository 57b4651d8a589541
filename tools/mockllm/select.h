/*
 * Paths that select values of a request's body. Steps are separated by dots:
 *
 *   a|b        these members            *    every member or element
 *   -1         the last element         **   a schema and every schema inside it
 *   ?key=a|b   the value itself, if its member `key` is one of these words; without a key, if it is one itself
 *
 * A null is never selected: providers take it as absent.
 */
#ifndef TOOLS_MOCKLLM_SELECT_H
#define TOOLS_MOCKLLM_SELECT_H

#include "core/text.h"
#include "proto/json/json.h"

struct mock_filter {
	bool (*accepts)(void *context, json_ref value);
	void *context;
};

/* The first value at `path` below `from` that the filter accepts (NULL: any), or JSON_NONE. */
json_ref mock_select(const struct json_parser *p, json_ref from, struct slice path, const struct mock_filter *filter);
json_ref mock_find(const struct json_parser *p, json_ref from, const char *path);
json_ref mock_find_text(const struct json_parser *p, json_ref from, const char *path, struct slice text);

/* A string's text, another value's JSON; empty for JSON_NONE. */
struct slice mock_text(const struct json_parser *p, json_ref value);
bool mock_listed(struct slice word, struct slice words); /* "a|b" */

/* Writes a value's path: "messages.1.id", or with brackets "messages[1].id". */
void mock_write_place(struct text *t, const struct json_parser *p, json_ref value, bool brackets);

#endif
