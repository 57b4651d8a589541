/* Numbers distinct texts from 1, in order of first appearance. The empty text is 0. A zeroed table is empty. */
#ifndef STORE_SEARCH_NAMES_H
#define STORE_SEARCH_NAMES_H

#include "core/slice.h"

struct names {
	char *bytes;
	uint32_t *ends;  /* each text's end offset in `bytes`, by number */
	uint32_t *slots; /* numbers by hash, at most half full */
	size_t size, capacity;
	uint32_t count, slot_count;
	uint32_t latest; /* a cache, since consecutive names are often equal */
};

int names_add(struct names *names, struct slice name);             /* its number, or -ENOMEM */
uint32_t names_find(const struct names *names, struct slice name); /* its number; 0: it is not there */
bool names_have(const struct names *names, struct slice name);
void names_clear(struct names *names); /* frees its memory */

/* The result is valid until the table next changes. */
static inline struct slice names_at(const struct names *names, uint32_t number)
{
	if (!number)
		return SLICE_NONE;
	return slice_of(names->bytes + names->ends[number - 1], names->ends[number] - names->ends[number - 1]);
}

#endif
