/* A model's defaults in the request to its provider. They belong to one attempt: a fallback has its own. */
#ifndef ROUTE_SERVE_ATTEMPT_DEFAULTS_H
#define ROUTE_SERVE_ATTEMPT_DEFAULTS_H

#include "route/serve/attempt/attempt.h"

/* The limit for a request that names none: the less of its budget's cap and the model's default. 0: none. */
static inline uint64_t defaults_output_cap_tokens(const struct attempt *attempt)
{
	uint64_t cap = attempt->options.output_cap_tokens, tokens = attempt->candidate->model->defaults.max_tokens;

	if (!tokens || !payload_wants_text(attempt->payload) || attempt->payload->counts.output_bounded)
		return cap;
	return cap && cap < tokens ? cap : tokens;
}

/* Has `write_body` write the payload as if the client had given the defaults. Returns as it does. */
int defaults_write_body(struct attempt *attempt, int (*write_body)(struct attempt *attempt));

#endif
