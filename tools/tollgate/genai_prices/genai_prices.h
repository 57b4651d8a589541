/*
 * Turns the published data of genai-prices into a catalog file (docs/reference/providers.md), one row a line. It reads
 * the list of providers of the formats v1 and v2, and the object with `units` and `providers` of v3. Pure.
 */
#ifndef TOOLS_TOLLGATE_GENAI_PRICES_GENAI_PRICES_H
#define TOOLS_TOLLGATE_GENAI_PRICES_GENAI_PRICES_H

#include "core/text.h"
#include "proto/json/json.h"

enum { GENAI_ERROR_BYTES = 512 };

struct genai_conversion {
	const char *source; /* for the file's head, which adds the day */
	const char *day;    /* YYYY-MM-DD: prices that ended before it are left out */
	struct text yaml;
	struct text unused; /* a line for each thing that the catalog cannot express, with the models that have it */
	unsigned provider_count, model_count;
	char error[GENAI_ERROR_BYTES]; /* where the data is wrong, and what was expected */
};

/* On failure returns false, and only `error` is valid. */
bool genai_convert(const struct json_parser *data, struct genai_conversion *conversion);

#endif
