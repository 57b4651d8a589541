/*
 * The path of a request that is passed on to another server. Servers disagree about what a path means, so it is brought
 * into one spelling, and what some of them would read as another path is refused. Pure.
 */
#ifndef PROTO_HTTP_PATH_H
#define PROTO_HTTP_PATH_H

#include "core/text.h"

enum { HTTP_PATH_GROWTH = 3 }; /* a byte may become an escape */

/*
 * Writes `path`, which is empty or begins with "/", into an empty text with room for HTTP_PATH_GROWTH times its size.
 * Escapes are normalised (RFC 3986, 6.2.2), dot segments resolved, and repeated slashes merged. Returns NULL, or what
 * the path has that is refused, as in "a backslash".
 */
const char *http_path_normalise(struct slice path, struct text *normal);

/* MAY_MATCH: it depends on whether a server ignores case, splits at an encoded slash, or drops ";parameters". */
enum http_path_match { HTTP_PATH_DIFFERS, HTTP_PATH_MAY_MATCH, HTTP_PATH_MATCHES };

/*
 * A pattern's segments are literals without escapes, "*" for any one, or a final "**" for any number. The path is
 * compared as it decodes, and a final slash counts on neither side.
 */
enum http_path_match http_path_match(struct slice pattern, struct slice normal);

/* Returns NULL, or what the query has that is refused. */
const char *http_query_objection(struct slice query);

#endif
