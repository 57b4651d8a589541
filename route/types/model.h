/* A configured model, its price and its deployments, as plain structs. */
#ifndef ROUTE_TYPES_MODEL_H
#define ROUTE_TYPES_MODEL_H

#include "core/config_values.h"
#include "proto/chat/model_traits.h"

#include <stdbool.h>
#include <stdint.h>

struct price_settings { /* pico-USD a token (1 USD per million tokens is 1e6 pico-USD a token) */
	bool known;
	int64_t input_pusd, cached_input_pusd, output_pusd, cache_write_pusd, reasoning_pusd;
	bool has_cached_input, has_cache_write, has_reasoning, has_above;
	int64_t image_nusd, per_minute_nusd, per_million_chars_nusd;
	uint64_t above_tokens; /* 0: no tier */
	int64_t above_input_pusd, above_cached_input_pusd, above_output_pusd;
};

struct deployment_settings {
	unsigned provider;   /* index into settings->providers */
	char *provider_name; /* as written */
	char *credential;    /* NULL: any of the provider's */
	char *upstream_model;
	unsigned weight;
	struct model_traits traits;
};

struct model_settings {
	char *id, *slug;                      /* slug: never NULL, by default what follows the id's last "/" */
	char *provider_name, *upstream_model; /* the short form of a single deployment, as written; may be NULL */
	unsigned deployment_count;            /* at least 1 */
	struct deployment_settings *deployments;
	struct strings fallback, aliases, capabilities; /* capabilities.count 0: null */
	struct price_settings price;
	uint32_t context_window, max_output_tokens; /* 0: not known */
	uint32_t quality_milli;
	bool has_quality; /* said, and not the default */
	bool hosted;
	uint64_t free_tokens_per_month;
};

#endif
