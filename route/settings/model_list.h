/* Where model_match.c remembers what entries mean: in a long list as it is compiled, and in the model index. */
#ifndef ROUTE_SETTINGS_MODEL_LIST_H
#define ROUTE_SETTINGS_MODEL_LIST_H

#include "core/glob_list.h"

enum { MODEL_LIST_WORDS = 128, MODEL_LIST_WORD_MODELS = 32 };

struct model_list {
	struct glob_list globs; /* first, so that the list can be matched like any other */
	/* Each word has a model index's serial above one bit for each model, so threads need no lock. */
	_Atomic uint64_t *verdicts;
};

enum { MODEL_ANSWER_BITS = 12 };

struct model_answers {
	uint32_t serial; /* tells the index from the process's others; never 0 */
	uint64_t seed;   /* so that no tenant can write an entry with another's hash */
	/* A question's hash, with its answer as the lowest bit. A later question may take the slot. */
	_Atomic uint64_t slots[1 << MODEL_ANSWER_BITS];
};

struct model_index;
struct model_answers *model_index_answers(const struct model_index *index);

/* A schema's compile(). NULL: as for glob_list_compile(). */
const void *model_list_compile(const struct strings *entries, struct config_memory *memory);

#endif
