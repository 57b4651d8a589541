/* The only file that calls Hyperscan: see patterns.h. */
#include "proto/pii/patterns.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>

static const struct patterns *refuse(struct pattern_problem *problem, int index, const char *message)
{
	problem->index = index < 0 ? 0 : (unsigned)index;
	snprintf(problem->message, sizeof(problem->message), "%s", message);
	return NULL;
}

#ifdef CONFIG_HYPERSCAN

#include <hs/hs.h>
#include <stdatomic.h>
#include <stdlib.h>

static const unsigned flags_of_use[] = {
	[PATTERNS_ENDS] = 0,
	[PATTERNS_SPANS] = HS_FLAG_UTF8 | HS_FLAG_SOM_LEFTMOST,
	[PATTERNS_PRESENCE] = HS_FLAG_UTF8 | HS_FLAG_CASELESS | HS_FLAG_SINGLEMATCH,
};

static uint32_t widest(const char *const *expressions, unsigned count)
{
	uint32_t most = 0;

	for (unsigned i = 0; i < count; i++) {
		hs_compile_error_t *error = NULL;
		hs_expr_info_t *info = NULL;

		if (hs_expression_info(expressions[i], HS_FLAG_UTF8, &info, &error) != HS_SUCCESS)
			most = UINT32_MAX;
		else if (info->max_width > most)
			most = info->max_width;
		hs_free_compile_error(error);
		free(info);
	}
	return most < PATTERN_WIDTH_BYTES_MAX ? most : PATTERN_WIDTH_BYTES_MAX;
}

/* A copy in a configuration's memory needs no destructor. NULL: memory is out. */
static hs_database_t *copy_database(const hs_database_t *database, struct config_memory *memory)
{
	hs_database_t *copy = NULL;
	size_t size, copy_bytes;
	char *bytes = NULL;

	if (hs_serialize_database(database, &bytes, &size) == HS_SUCCESS &&
		hs_serialized_database_size(bytes, size, &copy_bytes) == HS_SUCCESS)
		copy = config_alloc(memory, copy_bytes, 1);
	if (copy && hs_deserialize_database_at(bytes, size, copy) != HS_SUCCESS)
		copy = NULL;
	free(bytes);
	return copy;
}

const struct patterns *patterns_compile(const char *const *expressions, unsigned count, enum pattern_use use,
	struct config_memory *memory, struct pattern_problem *problem)
{
	static _Atomic uint64_t last_serial;
	struct patterns *patterns = config_alloc(memory, 1, sizeof(*patterns));
	unsigned flags[PATTERNS_MAX] = {0}, ids[PATTERNS_MAX] = {0};
	hs_compile_error_t *error;
	hs_database_t *database;

	if (!patterns)
		return refuse(problem, 0, "out of memory");
	if (count > PATTERNS_MAX)
		return refuse(problem, PATTERNS_MAX, "a list has at most 128 patterns");
	for (unsigned i = 0; i < count; i++) {
		flags[i] = flags_of_use[use];
		ids[i] = i;
	}
	if (hs_compile_multi(expressions, flags, ids, count, HS_MODE_BLOCK, NULL, &database, &error) != HS_SUCCESS) {
		refuse(problem, error->expression, error->message);
		hs_free_compile_error(error);
		return NULL;
	}
	patterns->database = copy_database(database, memory);
	patterns->serial = ++last_serial;
	patterns->width_bytes = use == PATTERNS_SPANS ? widest(expressions, count) : 0;
	hs_free_database(database);
	return patterns->database ? patterns : refuse(problem, 0, "out of memory");
}

void pattern_scratch_fini(struct pattern_scratch *scratch)
{
	hs_free_scratch(scratch->memory);
}

int patterns_scan(const struct patterns *patterns, struct pattern_scratch *scratch, struct slice text,
	pattern_matched *matched, void *context)
{
	uint64_t *fits = &scratch->fits[patterns->serial % PATTERN_SETS_REMEMBERED];
	hs_error_t result;

	if (!text.size)
		return 0;
	/* hs_alloc_scratch() allocates, and checks the whole database, even when the scratch is large enough. */
	if (*fits != patterns->serial && hs_alloc_scratch(patterns->database, &scratch->memory) != HS_SUCCESS) {
		memset(scratch->fits, 0, sizeof(scratch->fits));
		return -ENOMEM;
	}
	*fits = patterns->serial;
	result = hs_scan(patterns->database, text.data, (unsigned)text.size, 0, scratch->memory, matched, context);
	assert(result == HS_SUCCESS || result == HS_SCAN_TERMINATED);
	return result == HS_SCAN_TERMINATED;
}

#else

#pragma GCC diagnostic ignored "-Wunused-parameter"

const struct patterns *patterns_compile(const char *const *expressions, unsigned count, enum pattern_use use,
	struct config_memory *memory, struct pattern_problem *problem)
{
	return refuse(problem, 0, PATTERNS_UNAVAILABLE);
}

void pattern_scratch_fini(struct pattern_scratch *scratch)
{
	assert(!scratch->memory);
}

int patterns_scan(const struct patterns *patterns, struct pattern_scratch *scratch, struct slice text,
	pattern_matched *matched, void *context)
{
	return -ENOSYS;
}

#endif
