/* The name under which an attempt asks its provider for the model. */
#ifndef ROUTE_SERVE_ATTEMPT_UPSTREAM_MODEL_H
#define ROUTE_SERVE_ATTEMPT_UPSTREAM_MODEL_H

#include "route/serve/attempt/attempt.h"

static inline struct slice attempt_upstream_model(const struct attempt *attempt)
{
	const struct deployment_settings *deployment = attempt->candidate->deployment;
	bool is_plain = attempt->candidate->second_way == SECOND_WAY_TAKEN && deployment->bedrock.plain_model;

	return slice_of_string(is_plain ? deployment->bedrock.plain_model : deployment->upstream_model);
}

#endif
