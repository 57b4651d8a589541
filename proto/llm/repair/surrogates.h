/* Servers that cut text by UTF-16 units send half an emoji (\ud83d), which the JSON parser refuses. */
#ifndef PROTO_LLM_REPAIR_SURROGATES_H
#define PROTO_LLM_REPAIR_SURROGATES_H

#include <stddef.h>

/* Overwrites each escaped surrogate that lacks its other half with \ufffd, which is as long. */
void repair_surrogates(char *json, size_t size);

#endif
