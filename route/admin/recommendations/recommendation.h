/* One recommendation: as a rule drafts it, as the store keeps it once it is decided, and as JSON. Pure. */
#ifndef ROUTE_ADMIN_RECOMMENDATIONS_RECOMMENDATION_H
#define ROUTE_ADMIN_RECOMMENDATIONS_RECOMMENDATION_H

#include "route/control/tenancy/tenant.h"

/* The values of both enums are stored, so they must not change. */
enum recommendation_kind {
	RECOMMEND_CHEAPER_MODEL,
	RECOMMEND_IDLE_KEY,
	RECOMMEND_WIDE_KEY,
	RECOMMEND_PROMPT_CACHE,
	RECOMMEND_SLOW_HOURS,
	RECOMMEND_BUDGET,
	RECOMMEND_GPU,
	RECOMMENDATION_KINDS
};
enum recommendation_status {
	RECOMMENDATION_OPEN,
	RECOMMENDATION_APPLIED,
	RECOMMENDATION_DISMISSED,
	RECOMMENDATION_STATUSES
};

extern const char *const recommendation_statuses[RECOMMENDATION_STATUSES];

enum { RECOMMENDATION_ID_BYTES = 20, RECOMMENDATION_BYTES_MAX = 16384 /* of its record, and of its JSON */ };

struct recommendation {
	enum recommendation_kind kind;
	enum recommendation_status status;
	uint64_t decided_ns;
	char id[RECOMMENDATION_ID_BYTES + 1]; /* derived from kind and subject */
	char subject[512];                    /* words; the first is a name that the relevant receipts carry */
	char title[512], description[1536];
	char evidence[1024]; /* members of a JSON object */
	int64_t estimate;
	enum tenant_kind target; /* the kind of tenant whose id is the subject's first word */
	char patch[4096];        /* a PATCH body for that tenant; empty if this is only advice */
	int64_t before[4];       /* the baseline that the rule compares the outcome with */
	/* Measured since the recommendation was applied, and not stored. */
	uint64_t requests;
	double sum;
	int64_t outcome;
};

void recommendation_begin(struct recommendation *draft, enum recommendation_kind kind, struct slice subject);
struct slice recommendation_word(const struct recommendation *recommendation, unsigned index); /* of its subject */

size_t recommendation_encode(const struct recommendation *recommendation, char record[static RECOMMENDATION_BYTES_MAX]);
bool recommendation_decode(struct slice record, struct recommendation *recommendation);
void recommendation_print(const struct recommendation *recommendation, bool measured, struct text *json);

#endif
