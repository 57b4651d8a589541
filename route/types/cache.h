/* The response cache's settings, and the overrides that a workspace, an endpoint or a key can set. */
#ifndef ROUTE_TYPES_CACHE_H
#define ROUTE_TYPES_CACHE_H

#include "core/config_values.h"

#include <stdint.h>

struct cache_settings {
	bool enabled, semantic;
	uint64_t ttl_s, max_bytes;
	struct strings exclude_models;
	int32_t similarity_threshold_ppm; /* -1: the embedder's default */
	uint32_t semantic_entries_max, verify_percent;
	uint64_t embedding_timeout_ns;
	char *embedding_model, *table_file, *encoder_file;
};

struct cache_overrides { /* -1, NULL: not set */
	bool given;      /* false: the other members mean nothing */
	int8_t enabled, semantic, verify_percent;
	int32_t ttl_s, similarity_threshold_ppm;
	int64_t max_bytes;
	struct strings exclude_models; /* added to the exclusions of the levels above */
	char *embedding_model;
};

#endif
