/* The natural language of a text, by CLD2. Languages have their ISO 639-1 codes. */
#ifndef PROTO_LANGUAGE_LANGUAGE_H
#define PROTO_LANGUAGE_LANGUAGE_H

#include <stddef.h>

#ifdef __cplusplus
extern "C" {
#endif

bool language_is_known(const char *code, size_t size);

/* `text` is UTF-8 with a NUL behind it. A static code; NULL: the text does not tell. */
const char *language_of(const char *text, size_t size);

#ifdef __cplusplus
}
#endif

#endif
