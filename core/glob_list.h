/*
 * Compiles a long list of globs, so that a text meets all of them in one pass. Tenants write such lists and callers
 * choose the texts. A byte of text costs a few instructions for each kilobyte of the list, whatever the globs are.
 * Exact names, and globs whose only wildcard is a last star, are found by binary search instead.
 */
#ifndef CORE_GLOB_LIST_H
#define CORE_GLOB_LIST_H

#include "core/config_memory.h"
#include "core/config_values.h"

enum { GLOB_ROWS = 4, GLOB_NIBBLES = 16 };

typedef uint64_t glob_row __attribute__((vector_size(32), aligned(16)));

/* One bit for the start of each glob of a block, and one for each of its characters other than a star. */
struct glob_states {
	glob_row rows[GLOB_ROWS];
};

struct glob_block {
	struct glob_states starts, ends;
	struct glob_states literal_ends;                          /* of the globs without a wildcard */
	struct glob_states loops;                                 /* a star follows these */
	struct glob_states high[GLOB_NIBBLES], low[GLOB_NIBBLES]; /* a byte enters the states that both halves have */
};

struct glob_list {
	unsigned block_count, stem_count;
	struct glob_block *blocks;
	struct glob_stem *stems; /* sorted; the globs that are in no block */
};

/* A schema's compile() for globs of up to 256 bytes. NULL: the list is too short to need it, or memory is out. */
const void *glob_list_compile(const struct strings *globs, struct config_memory *memory);

/* The same, with every glob in a block. */
const struct glob_list *glob_list_compile_blocks(const struct strings *globs, struct config_memory *memory);

size_t glob_list_bytes(const struct glob_list *list); /* what compiling has allocated */

/* Like glob_match_any(), but a glob counts only if it spells out the first `literal_bytes` of the text. */
bool glob_list_match(const struct strings *globs, struct slice text, size_t literal_bytes);

/* What matching a text of that size counts as. A step takes about a nanosecond. */
size_t glob_list_steps(const struct strings *globs, size_t text_bytes);

/* Whether a glob of the block matches. The first adds those that do to `matched`, and the second ignores some. */
bool glob_block_collect(const struct glob_block *block, struct slice text, struct glob_states *matched);
bool glob_block_match_except(const struct glob_block *block, struct slice text, const struct glob_states *ignored);

void glob_block_keep_literals(const struct glob_block *block, struct glob_states *matched);

#endif
