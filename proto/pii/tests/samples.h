/* The texts of labelled.txt, and the scoring of a search against labels. For the tests and for bench/pii. */
#ifndef PROTO_PII_TESTS_SAMPLES_H
#define PROTO_PII_TESTS_SAMPLES_H

#include "proto/pii/pii.h"

enum { SAMPLES_MAX = 1200, DEFAULT_KINDS = (1 << PII_KIND_IBAN) - 1 };

struct sample {
	char text[512];
	size_t label_count; /* 0 or 1 */
	struct pii_match label;
};

/* Runs in the repository's root. Returns their number. */
size_t samples_draw(uint64_t seed, struct sample samples[static SAMPLES_MAX]);

struct kind_score {
	unsigned labelled, covered; /* by a match of its kind, to the last byte */
	unsigned found, right;      /* it overlaps a label of its kind */
};

/* Adds to the scores. False: something was missed, or found wrongly. */
bool samples_score(const struct pii_found *found, const struct pii_match *labels, size_t label_count,
	struct kind_score scores[static PII_KIND_CUSTOM]);

/* Each makes much work when it is repeated. Ends with NULL. */
extern const char *const hard_units[];
void samples_repeat(const char *unit, char *text, size_t size);

#endif
