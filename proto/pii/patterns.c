/* The only file that calls Hyperscan: see patterns.h. */
#include "proto/pii/patterns.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>

static bool refuse(struct patterns *patterns, int index, const char *message)
{
	patterns->problem.index = index < 0 ? 0 : (unsigned)index;
	snprintf(patterns->problem.message, sizeof(patterns->problem.message), "%s", message);
	return false;
}

#ifdef CONFIG_HYPERSCAN

#include <hs/hs.h>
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

bool patterns_build(struct patterns *patterns, const char *const *expressions, unsigned count, enum pattern_use use)
{
	static _Atomic uint64_t last_serial;
	unsigned flags[PATTERNS_MAX] = {0}, ids[PATTERNS_MAX] = {0};
	hs_compile_error_t *error;

	assert(count <= PATTERNS_MAX);
	for (unsigned i = 0; i < count; i++) {
		flags[i] = flags_of_use[use];
		ids[i] = i;
	}
	if (hs_compile_multi(expressions, flags, ids, count, HS_MODE_BLOCK, NULL, &patterns->database, &error) !=
		HS_SUCCESS) {
		refuse(patterns, error->expression, error->message);
		hs_free_compile_error(error);
		return false;
	}
	patterns->serial = ++last_serial;
	patterns->count = count;
	patterns->width_bytes = use == PATTERNS_SPANS ? widest(expressions, count) : 0;
	return true;
}

void patterns_unbuild(struct patterns *patterns)
{
	hs_free_database(patterns->database);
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

bool patterns_build(struct patterns *patterns, const char *const *expressions, unsigned count, enum pattern_use use)
{
	return refuse(patterns, 0, PATTERNS_UNAVAILABLE);
}

void patterns_unbuild(struct patterns *patterns)
{
	assert(!patterns->database);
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
