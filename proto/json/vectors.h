/*
 * Documents that are mostly lists of numbers, as embeddings are. A token and a node for each number would take more
 * than twice the document's memory, so such a list may be checked by itself and left "folded": it is then an array
 * without elements, and only json_raw() shows its numbers.
 */
#ifndef PROTO_JSON_VECTORS_H
#define PROTO_JSON_VECTORS_H

#include "proto/json/json.h"

/* Accepts the same documents as json_parse_bounded(), and may fold long lists, whose numbers then count as no values.
 */
int json_parse_vectors(
	struct json_parser *parser, struct slice document, uint32_t values_max, struct json_error *error);

/* What stands between the brackets of an array of numbers, folded or not. NULL data: `value` is something else. */
struct slice json_numbers(const struct json_parser *p, json_ref value);

/* Cuts the next numbers from the result of json_numbers(). Returns how many: fewer than `most` only at its end. */
size_t json_cut_numbers(struct slice *numbers, double *values, size_t most);

#endif
