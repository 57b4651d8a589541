/* What became of a call, in the past or in a replay. It borrows its names from a receipt or from settings. */
#ifndef ROUTE_ADMIN_WHAT_IF_OUTCOME_H
#define ROUTE_ADMIN_WHAT_IF_OUTCOME_H

#include "store/receipt.h"

struct outcome {
	unsigned status;
	bool admitted, hosted;                    /* admitted: the call counts toward its limits */
	struct slice model, provider, credential; /* the ones tried last; NULL data if none */
	int64_t cost_nusd;
	uint64_t tokens, cached_tokens, free_tokens, latency_ns;
};

static inline bool receipt_is_cached(const struct receipt *receipt)
{
	return receipt->cache_status.size && !slice_equal(receipt->cache_status, SLICE("bypass")) &&
	       !slice_equal(receipt->cache_status, SLICE("miss"));
}

static inline bool receipt_was_bought(const struct receipt *receipt)
{
	return receipt->winner.data && receipt->provider.data && !receipt_is_cached(receipt);
}

static inline struct outcome outcome_of(const struct receipt *receipt)
{
	return (struct outcome){.status = receipt->status,
		.admitted = receipt->provider.data != NULL,
		.hosted = receipt->hosted,
		.model = receipt->model,
		.provider = receipt->provider,
		.credential = receipt->credential,
		.cost_nusd = receipt_total_nusd(receipt),
		.tokens = receipt->prompt_tokens + receipt->completion_tokens,
		.cached_tokens = receipt->cached_tokens,
		.free_tokens = receipt->free_tokens,
		.latency_ns = receipt->latency_ns};
}

/* A receipt keeps this much of a name. */
enum { OUTCOME_NAME_BYTES = 140 };

static inline struct slice outcome_name(const char *name)
{
	return slice_of(name, name ? strnlen(name, OUTCOME_NAME_BYTES) : 0);
}

static inline bool outcome_same_place(const struct outcome *a, const struct outcome *b)
{
	return slice_equal(a->model, b->model) && slice_equal(a->provider, b->provider) &&
	       slice_equal(a->credential, b->credential);
}

static inline bool outcome_differs(const struct outcome *a, const struct outcome *b)
{
	return a->status != b->status || a->cost_nusd != b->cost_nusd || a->admitted != b->admitted ||
	       (a->status == 200 && !outcome_same_place(a, b));
}

#endif
