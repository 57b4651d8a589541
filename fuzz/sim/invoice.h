/*
 * What a provider bills, by rules of its own. Nothing here asks what the gateway reserved, read or wrote in a receipt.
 *
 * An error status is free, and so is an error in place of the answer or its first text, or a request that the provider
 * drops within a second and without a byte. Any other request that has arrived whole is billed, whatever becomes of its
 * connection. One that does not stream is finished. A stream is billed
 * its prompt, and the reasoning and the text that were made until the provider stopped. Outside agents.h a provider
 * makes all of its reasoning at once.
 */
#ifndef FUZZ_SIM_INVOICE_H
#define FUZZ_SIM_INVOICE_H

#include <sys/param.h>

#include "fuzz/sim/scenario.h"

enum { INVOICE_STOPPING_TOKENS = 32 }; /* made after the connection has ended */

/* What a stream has used when so many pieces of its text are made. */
static inline struct figures invoice_figures_after(const struct attempt *attempt, unsigned deltas)
{
	struct figures figures = attempt->figures;
	int64_t text_tokens = figures.completion - attempt->unseen_tokens;

	if (deltas < attempt->deltas)
		figures.completion = attempt->unseen_tokens + text_tokens * deltas / attempt->deltas;
	return figures;
}

/* What a stream is billed if its connection ends now. The provider of fuzz/cluster goes by this too. */
static inline struct figures invoice_stream_figures(const struct attempt *attempt)
{
	struct figures figures = invoice_figures_after(attempt, attempt->deltas_sent);

	figures.completion = MIN(figures.completion + INVOICE_STOPPING_TOKENS, attempt->figures.completion);
	return figures;
}

/* The catalog has no price for this tier of sim/one. The operator's own prices hold for all tiers. */
static inline int64_t invoice_times(const struct attempt *attempt)
{
	return attempt->is_ultrafast && attempt->model == MODEL_ONE ? 3 : 1;
}

struct figures invoice_figures(const struct scenario *s, const struct attempt *attempt);
int64_t invoice_attempt_nusd(const struct scenario *s, const struct attempt *attempt);
int64_t invoice_call_nusd(const struct scenario *s, const struct call *call); /* of all its attempts */

#endif
