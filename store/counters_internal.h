/* Shared by counters.c, which holds the totals, and counters_keys.c, which builds their keys. */
#ifndef STORE_COUNTERS_INTERNAL_H
#define STORE_COUNTERS_INTERNAL_H

#include "store/counters.h"

enum { DAY_BYTES = 4 };

/* What one attempt of a receipt adds, worked out once for all its totals. */
struct addend {
	const struct receipt *receipt;
	bool is_request; /* it is the last attempt */
	unsigned unpriced_calls;
	int64_t spend_nusd;
	const struct savings *savings; /* NULL: all parts are zero */
};

void counters_note_day(struct counters *counters, uint32_t day); /* a receipt's day */
void counters_add_to(struct counters *counters, struct slice key, const struct addend *addend);

#endif
