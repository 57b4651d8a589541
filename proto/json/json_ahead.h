/*
 * Documents that were parsed ahead, by any thread. While one is lent to a parser, json_parse() of the very same bytes
 * (address and size) costs nothing, however often it is called. The bytes must not change meanwhile, unless
 * json_parse() has refused them.
 */
#ifndef PROTO_JSON_AHEAD_H
#define PROTO_JSON_AHEAD_H

#include "proto/json/json.h"

struct json_ahead;

/* Also unescapes all strings and finds repeated names. Too many values become -ERANGE. NULL: memory is out. */
struct json_ahead *json_ahead_parse(struct slice document, uint32_t values_max);
void json_ahead_free(struct json_ahead *ahead); /* of one that is not lent, or NULL */

/* In the parser's thread. Withdrawing the document that the view holds ends the view, as a parse does. */
void json_ahead_lend(struct json_ahead *ahead, struct json_parser *parser);
void json_ahead_withdraw(struct json_ahead *ahead, struct json_parser *parser);

bool json_ahead_is_shown(const struct json_ahead *ahead, const struct json_parser *parser); /* the view holds it */

/* Of one that was shown and is withdrawn, for any thread. What was read through the borrower stays valid. */
struct json_parser *json_ahead_view(struct json_ahead *ahead);

#endif
