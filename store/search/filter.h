/* What receipts are selected and grouped by. Every dimension is a text, so one index and one comparison serve all. */
#ifndef STORE_SEARCH_FILTER_H
#define STORE_SEARCH_FILTER_H

#include "store/receipt.h"
#include "store/search/bounds.h"

/* Stored segments depend on these numbers: see SEGMENT_VERSION. */
enum dimension {
	DIMENSION_KEY,
	DIMENSION_WORKSPACE,
	DIMENSION_TEAM,
	DIMENSION_USER,
	DIMENSION_PROJECT,
	DIMENSION_ENDPOINT,
	DIMENSION_MODEL,
	DIMENSION_PROVIDER,
	DIMENSION_API,
	DIMENSION_CACHE,
	DIMENSION_FALLBACK,     /* "true" or "false" */
	DIMENSION_STATUS,       /* "404" */
	DIMENSION_STATUS_CLASS, /* "4xx" */
	DIMENSION_ERROR_CODE,
	DIMENSION_RUN,
	DIMENSION_GUARDRAIL, /* "blocked:" and the rule or kind, or else the kinds that were found: "email,phone" */
	DIMENSION_AGENT,
	DIMENSION_ADDRESS,
	DIMENSION_PERSONAL_KEY,
	DIMENSION_MISS,
	DIMENSION_CREDENTIAL, /* "provider/credential", since providers may use the same names */
	DIMENSION_REQUESTED_MODEL,
	DIMENSION_TAG, /* "name=value"; a receipt has several */
	FILTER_DIMENSIONS,
	DIMENSION_DAY = FILTER_DIMENSIONS,
	DIMENSION_HOUR,
	DIMENSION_MINUTE,
	DIMENSION_NONE
};

extern const char *const dimension_names[DIMENSION_NONE + 1]; /* the last is NULL */

struct receipt_filter {                         /* zeroed: every receipt */
	struct slice equals[FILTER_DIMENSIONS]; /* NULL data: any value; empty: receipts without a value */
	struct slice external_id;               /* likewise; it is no dimension, since each call may have its own */
	struct slice other_models, other_requested_models; /* further values that match, each with a NUL behind it */
	struct slice other_users;    /* likewise; an address among them is in lower case, and matches in any case */
	uint64_t since_ns, until_ns; /* wall time; until_ns is excluded, and 0 means no end */
	uint64_t min_latency_ms, min_cost_nusd;
	const struct bounds *bounds;
};

bool filter_matches(const struct receipt_filter *filter, const struct receipt *receipt);

/* A filter on these also selects by a part of the value: one of a guardrail's kinds, or a credential's own name. */
static inline bool dimension_has_parts(enum dimension dimension)
{
	return dimension == DIMENSION_GUARDRAIL || dimension == DIMENSION_CREDENTIAL;
}

static inline struct slice filter_other_values(const struct receipt_filter *filter, enum dimension dimension)
{
	if (dimension == DIMENSION_MODEL)
		return filter->other_models;
	if (dimension == DIMENSION_USER)
		return filter->other_users;
	return dimension == DIMENSION_REQUESTED_MODEL ? filter->other_requested_models : SLICE_NONE;
}

/* For a dimension that the filter has. */
bool filter_selects(const struct receipt_filter *filter, enum dimension dimension, struct slice value);

enum { DIMENSION_VALUE_BYTES = 512 };

/* DIMENSION_TAG + i is the receipt's i-th tag. The value points into the receipt or into `memory`. */
struct slice dimension_value(
	const struct receipt *receipt, unsigned dimension, char memory[static DIMENSION_VALUE_BYTES]);

#endif
