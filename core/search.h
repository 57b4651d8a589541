/* Finds a short word in a long text, several times faster than memmem(), which is its plain twin. */
#ifndef CORE_SEARCH_H
#define CORE_SEARCH_H

#include "core/slice.h"

/* The first place of `word`, which is not empty, or NULL. At worst, the time is the product of the two sizes. */
const char *search_word(struct slice text, struct slice word);

#endif
