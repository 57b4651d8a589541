/* One recommendation: as a rule drafts it, as the store keeps it once it is decided, and as JSON. Pure. */
#ifndef ROUTE_ADMIN_RECOMMENDATIONS_RECOMMENDATION_H
#define ROUTE_ADMIN_RECOMMENDATIONS_RECOMMENDATION_H

#include "route/admin/recommendations/change.h"
#include "route/admin/recommendations/kinds.h"

enum recommendation_type {
	RECOMMENDATION_COST,
	RECOMMENDATION_PERFORMANCE,
	RECOMMENDATION_RELIABILITY,
	RECOMMENDATION_USAGE,
	RECOMMENDATION_TYPES
};

/* The values are stored, so they must not change. */
enum recommendation_status {
	RECOMMENDATION_OPEN,
	RECOMMENDATION_APPLIED,
	RECOMMENDATION_DISMISSED,
	RECOMMENDATION_STATUSES
};

extern const char *const recommendation_types[RECOMMENDATION_TYPES];
extern const char *const recommendation_statuses[RECOMMENDATION_STATUSES];

#define RECOMMENDATION_ID_PREFIX "rec_"

enum { RECOMMENDATION_ID_BYTES = 20, RECOMMENDATION_BYTES_MAX = 40 << 10 /* of its record, and of its JSON */ };

struct recommendation {
	enum recommendation_kind kind;
	enum recommendation_status status;
	uint64_t decided_ns;
	char id[RECOMMENDATION_ID_BYTES + 1]; /* derived from kind and subject */
	char subject[512]; /* words; the first is a name that the relevant receipts carry, or "*" for all receipts */
	char title[512], description[1536];
	char evidence[1024]; /* members of a JSON object */
	int64_t estimate;
	int64_t before[8]; /* the baseline that the rule compares the outcome with */
	bool trial;        /* the quality is unverified, and the change starts a trial */
	struct change change;
	bool change_too_large; /* so that it is only advice */
	char patch[4096];      /* the change as a PATCH body; empty if it is made in the file, or there is none */
	/* The file was about to be changed. It counts as applied only while the change is in effect. */
	bool unconfirmed;
	char not_changed[512]; /* why applying only stores the decision; not stored */
	/* Measured since the recommendation was applied, and not stored. */
	uint64_t requests;
	double sum;
	int64_t outcome;
};

void recommendation_begin(struct recommendation *draft, enum recommendation_kind kind, struct slice subject);
struct slice recommendation_word(const struct recommendation *recommendation, unsigned index); /* of its subject */

/*
 * These state what a click changes; without them a recommendation is advice. `id` is NULL for a section. `path` is as
 * in change.h, and `format` prints one JSON value.
 */
void recommendation_target(struct recommendation *draft, enum change_target target, const char *id);
void recommendation_set(struct recommendation *draft, const char *path, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
void recommendation_append(struct recommendation *draft, const char *path, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

size_t recommendation_encode(const struct recommendation *recommendation, char record[static RECOMMENDATION_BYTES_MAX]);
bool recommendation_decode(struct slice record, struct recommendation *recommendation);
void recommendation_print(const struct recommendation *recommendation, bool measured, struct text *json);
void recommendation_print_action(const struct change *change, const char *patch, struct text *json); /* "": null */

#endif
