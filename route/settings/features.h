/*
 * Settings of the features above plain relaying: routing by rules, cache, guardrails, lockout, cluster, defined
 * endpoints. They are read and checked like all others; what a build cannot do is refused while it is loaded.
 */
#ifndef ROUTE_SETTINGS_FEATURES_H
#define ROUTE_SETTINGS_FEATURES_H

#include "core/config_values.h"
#include "core/zone.h"
#include "route/types/budget_window.h"
#include "route/types/guardrails.h"
#include "route/types/cache.h"
#include "route/types/upstream.h"

#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>

enum route_priority { PRIORITY_COST, PRIORITY_LATENCY, PRIORITY_QUALITY };
enum route_bucket { BUCKET_SIMPLE, BUCKET_STANDARD, BUCKET_COMPLEX };
enum { ROUTE_BUCKETS = 3 };

struct comparison_settings { /* -1: not asked */
	int64_t gt, gte, lt, lte, eq;
};

struct day_span { /* minutes since midnight; from > to spans midnight; they are never the same */
	uint16_t from_minute, to_minute;
	const struct zone *zone; /* NULL: UTC */
	const char *zone_name;   /* likewise */
};

struct rule_settings {
	struct comparison_settings input_tokens, monthly_spend_percent;
	int8_t has_schema, has_tools, has_images; /* 0, 1; -1: either */
	int8_t bucket;                            /* enum route_bucket; -1: any */
	bool has_time_of_day;
	struct day_span time_of_day;
	char *model;  /* as asked for; NULL: any */
	char *region; /* of the node; NULL: any */
	char *team;   /* of the key; NULL: any */
	bool has_percent;
	int32_t percent_centi; /* of callers */
	unsigned tag_count;
	struct named_value *tags;
	char *use_model;     /* NULL: as asked for */
	int8_t use_priority; /* enum route_priority; -1: as asked for */
};

struct trial_settings {
	char *model, *shadow_model;
	uint64_t until_ns; /* wall; 0: it does not end */
};

struct routing_features {
	enum route_priority default_priority;
	uint32_t quality_threshold_milli, max_latency_ms, max_wait_ms, shadow_percent;
	struct strings allowed_providers, blocked_providers, allowed_models, blocked_models;
	bool stream_recovery_continue;
	struct { /* Loading replaces each `auto` by what it stands for. */
		uint32_t consecutive_failures, min_requests;
		int32_t error_rate_milli;
		uint64_t window_ns, open_ns;
		int8_t last_resort;
	} breaker;
	bool hedge;
	uint32_t hedge_after_percentile;
	uint32_t declared_retries, declared_hedge; /* the members of these maps that the file names, as bits */
	unsigned rule_count, trial_count;
	struct rule_settings *rules;
	struct trial_settings *trials;
};

struct lockout_settings {
	uint32_t failures;
	uint64_t window_ns, lock_ns;
};

enum cluster_budget { CLUSTER_BUDGET_STRICT, CLUSTER_BUDGET_BOUNDED, CLUSTER_BUDGET_OBSERVE };
enum cluster_cut_off { CLUSTER_SHARE, CLUSTER_DENY, CLUSTER_OPEN };

struct cluster_settings {
	bool enabled, has_advertise, shared_config, compare_config;
	char *node, *home;
	struct sockaddr_storage bind, advertise;
	struct strings join, keys;
	uint32_t max_nodes, epsilon_percent, lease_wait_ms, datagram_bytes;
	uint64_t max_stale_ns;
	enum cluster_budget budget_mode;
	enum cluster_cut_off limits_cut_off;
};

struct endpoint_settings {
	char *slug, *model, *system_prompt, *user_template;
	char *input_schema, *output_schema; /* JSON Schema; NULL: none */
	bool streaming, sessions;
	uint64_t session_ttl_s;
	uint32_t session_messages_max, session_tokens_max;
	struct strings failover;                                         /* provider/credential */
	uint64_t rpm, rph;                                               /* 0: none */
	uint64_t request_tokens_max;                                     /* 0: none */
	int64_t nusd[BUDGET_WINDOWS], per_request_nusd;                  /* -1: none */
	int64_t unbounded_reserve_nusd;                                  /* as in struct budget_settings */
	uint32_t reserve_output_tokens; /* 0: auto */
	struct cache_overrides cache;
	unsigned rule_count;
	struct rule_settings *rules;
	struct guardrails guardrails;
};

enum project_kind { PROJECT_ENDPOINTS, PROJECT_MCP, PROJECT_HTTP };

/* Only the list of its kind has items. */
struct project_settings {
	char *id, *workspace;
	enum project_kind kind;
	unsigned endpoint_count, server_count, route_count;
	struct endpoint_settings *endpoints;
	struct mcp_server_settings *servers;
	struct http_route_settings *routes;
	uint32_t max_streams;
	char *written; /* as in a workspace */
	char *sealed; /* of a stored project: the values of all its headers, as one text; NULL: it has none */
};

/* Returns the project's server or route of that index; NULL: it has no more. */
static inline struct upstream_settings *project_upstream(const struct project_settings *project, unsigned index)
{
	if (project->kind == PROJECT_MCP)
		return index < project->server_count ? &project->servers[index].upstream : NULL;
	return project->kind == PROJECT_HTTP && index < project->route_count ? &project->routes[index].upstream : NULL;
}

#endif
