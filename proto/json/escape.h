/* How much room the escapes of a JSON string take. */
#ifndef PROTO_JSON_ESCAPE_H
#define PROTO_JSON_ESCAPE_H

#include "core/slice.h"

/* At most how many bytes escaping adds to a text of UTF-8. 0: it stands in a string as it is. */
size_t json_escape_growth(struct slice text);

#endif
