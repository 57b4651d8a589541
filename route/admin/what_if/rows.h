/* Rows of sums by name, which start as zeros. */
#ifndef ROUTE_ADMIN_WHAT_IF_ROWS_H
#define ROUTE_ADMIN_WHAT_IF_ROWS_H

#include "core/text.h"
#include "core/trie.h"

#include <stdlib.h>

enum { ROW_NAME_BYTES = 512 };

/* Joins two parts into a name, with a space between them. */
static inline struct slice row_name(char memory[static ROW_NAME_BYTES], struct slice first, struct slice second)
{
	struct text name = text_over(memory, ROW_NAME_BYTES);

	text_append(&name, first, " ", second);
	return text_slice(&name);
}

/* Finds or creates a row. Returns NULL if out of memory. */
static inline void *row_of(struct trie *rows, struct slice name, size_t size)
{
	void *row = trie_get(rows, name);

	if (row)
		return row;
	row = calloc(1, size);
	return row && trie_put(rows, name, row, free) ? row : NULL;
}

/* Iterates over the rows in the order of their names. Start with *at = NULL. */
static inline bool row_next(const struct trie *rows, const struct trie_entry **at)
{
	*at = *at ? trie_after(rows, (*at)->name) : trie_first(rows);
	return *at != NULL;
}

#endif
