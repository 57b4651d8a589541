/* Base64 as in RFC 4648: the standard form of section 4, which is padded, and the URL form of section 5, which is not.
 */
#ifndef CORE_BASE64_H
#define CORE_BASE64_H

#include "core/text.h"

#define BASE64_BYTES(bytes) (((bytes) + 2) / 3 * 4) /* The URL form may be shorter. */

/* These append all of the code or nothing. */
void base64_encode(struct text *code, struct slice bytes);
void base64_encode_url(struct text *code, struct slice bytes);

/* Takes only the URL form, in its one canonical spelling. NULL data: it is empty, is not that, or does not fit. */
struct slice base64_decode_url(struct slice code, void *memory, size_t capacity);

/* Takes either alphabet, and stops at the first byte that is no digit. `memory` has code.size bytes. */
struct slice base64_decode_lenient(struct slice code, void *memory);

#endif
