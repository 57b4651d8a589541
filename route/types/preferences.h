/*
 * The routing preferences of a workspace, a team or a key. Each one's value overrides that of the one before it, and
 * the `routing` section's. Allow lists and block lists can only narrow the choice.
 */
#ifndef ROUTE_TYPES_PREFERENCES_H
#define ROUTE_TYPES_PREFERENCES_H

#include "core/config_values.h"

#include <stdint.h>

struct routing_preferences {
	bool given;                                      /* false: the other members mean nothing */
	int8_t default_priority;                         /* enum route_priority; -1: not set */
	int8_t fallback_enabled;                         /* 0, 1; -1: not set */
	int32_t quality_threshold_milli, max_latency_ms; /* -1: not set */
	int32_t max_wait_ms;                             /* -1: not set */
	char *default_model;
	struct strings allowed_providers, blocked_providers, allowed_models, blocked_models, fallback_chain;
};

#endif
