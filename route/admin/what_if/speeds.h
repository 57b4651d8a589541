/* What the receipts say of each provider's speed, for calls that a replay sends where they did not go. */
#ifndef ROUTE_ADMIN_WHAT_IF_SPEEDS_H
#define ROUTE_ADMIN_WHAT_IF_SPEEDS_H

#include "route/admin/what_if/row_table.h"
#include "route/routing/deployments/deployments.h"

/* Sums over the responses that came at the first attempt. */
struct speeds_sums {
	double count, tokens, tokens_squared, took_ns, tokens_by_took_ns;
	double counts[BALANCE_KINDS], first_ns[BALANCE_KINDS];
};

struct speeds {                /* zeroed: empty */
	struct row_table rows; /* by provider, with and without a model */
	struct speeds_sums all;
};

bool speeds_add(struct speeds *speeds, const struct receipt *receipt); /* false if out of memory */

/* Returns the sums of the model at its provider, else of the provider, or NULL if the provider served nothing. */
const struct speeds_sums *speeds_of(const struct speeds *speeds, const struct deployment_option *option);

uint64_t speeds_answer_tokens(const struct speeds_sums *sums);                   /* the mean */
uint64_t speeds_took_ns(const struct speeds_sums *sums, uint64_t answer_tokens); /* by least squares */

/* Gives each deployment its mean latency, for ranking and balancing. */
void speeds_teach(const struct speeds *speeds, const struct deployment_view *view);

#endif
