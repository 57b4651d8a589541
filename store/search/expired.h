/*
 * The calls of a search whose receipts have expired. A collector gets their summaries (summaries.h) where those can
 * answer the query. All others that may match are counted in query->expired_requests, so that a low sum is never taken
 * for a whole one. Some have no summary: an earlier release erased them, they are too old, or they found no row. Their
 * number is what the running totals count, less the summaries and the receipts that are left.
 */
#ifndef STORE_SEARCH_EXPIRED_H
#define STORE_SEARCH_EXPIRED_H

#include "store/search/filter.h"

struct collector;
struct search;

struct expired {                       /* zeroed: nothing has expired */
	uint32_t day, end_day;         /* of the summaries that are still to be read */
	struct receipt_filter counted; /* selects what the totals have counted: whole days, and a wider filter */
	uint64_t unmet;                /* of those calls */
	bool counts_receipts;          /* the search is on its second walk, with expired_counter */
};

/* In this order. The summaries come before any receipt, or one that expires meanwhile would count twice. */
int expired_begin(struct search *search);
int expired_read_summaries(struct search *search, const struct collector *collector); /* some days: -EAGAIN, -errno */
int expired_end_walk(struct search *search); /* 0; -EAGAIN: the search has to walk once more */

extern const struct collector expired_counter;

#endif
