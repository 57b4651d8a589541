/* How a function that takes `why` and `why_bytes` fails: with a result code, and a sentence for the operator. */
#ifndef CORE_WHY_H
#define CORE_WHY_H

#include <stdio.h>

/* Formats the sentence as printf does, and yields `result`. A macro, so that compilers see what the caller returns. */
#define fail_why(result, why, why_bytes, ...) (snprintf(why, why_bytes, __VA_ARGS__), (result))

#endif
