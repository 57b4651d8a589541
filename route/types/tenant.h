/* Who may call and how much, as plain structs: limits, budgets, workspaces, teams and keys. */
#ifndef ROUTE_TYPES_TENANT_H
#define ROUTE_TYPES_TENANT_H

#include "core/config_values.h"
#include "core/slice.h"
#include "route/types/admin.h"
#include "route/types/budget_window.h"
#include "route/types/cache.h"
#include "route/types/connection.h"
#include "route/types/guardrails.h"
#include "route/types/personal_key.h"
#include "route/types/preferences.h"
#include "route/types/prompt_cache.h"
#include "route/types/runs.h"
#include "route/types/storing.h"
#include "route/types/webhook.h"

#include <stdint.h>

struct limit_settings {
	uint64_t rpm, rph, rpd, tpm, concurrency; /* 0: none */
	bool smooth, tpm_counts_cached;
	uint32_t unlimited; /* for people: a bit for each of the five numbers that is none, and is not inherited */
};

static inline bool limits_are_set(const struct limit_settings *limits)
{
	return limits->rpm || limits->rph || limits->rpd || limits->tpm || limits->concurrency;
}

struct model_budget_settings { /* -1: none */
	char *match;
	int64_t nusd[BUDGET_WINDOWS];
};

enum { MODEL_BUDGETS_MAX = 16 };

struct budget_settings { /* -1: none */
	int64_t nusd[BUDGET_WINDOWS], per_request_nusd;
	int64_t unbounded_reserve_nusd; /* negative: the top-level setting holds; 0: none */
	uint32_t reserve_output_tokens; /* 0: auto */
	uint32_t unlimited;             /* as in the limits, for the windows, per_request_nusd and the models */
	unsigned model_count;
	struct model_budget_settings *models;
	char *time_zone; /* NULL: UTC */
};

static inline bool budget_is_set(const struct budget_settings *budget)
{
	return budget_has_amount(budget->nusd) || budget->per_request_nusd >= 0;
}

enum { RESERVE_OUTPUT_TOKENS_DEFAULT = 1024 };

struct tag_budget_settings {
	char *tag; /* "name=value", as in X-Gateway-Tags */
	struct budget_settings budget;
};

/* The limit per workspace. A request with several tags can be subject to all of them at once. */
enum { TAG_BUDGETS_MAX = 8 };

/* The end users behind a workspace's keys. The budget and the limits apply to each user separately. */
struct user_settings {
	const char *header; /* NULL: no header names them */
	bool from_body;
	bool required;
	struct {
		char *header;
		bool required;
	} written; /* as the two are shown and stored; they differ only for a stored header that holds a key */
	uint32_t count_max;
	struct budget_settings budget;
	struct limit_settings limits;
};

struct plan_settings {
	char *id;
	struct limit_settings limits;
};

struct workspace_settings {
	bool built_in; /* This is the implicit workspace `default`. */
	char *id, *display_name, *plan;
	char *written;    /* see route/settings/written.h; NULL: it is not declared */
	uint64_t left_ns; /* of a declared one: when this node last saw a workspace with its id go; 0: never */
	struct budget_settings budget;
	struct limit_settings limits; /* in addition to the plan's */
	unsigned tag_budget_count;
	struct tag_budget_settings *tag_budgets;
	struct user_settings users;
	uint32_t platform_fee_ppm /* parts per million */, alert_threshold_percent;
	enum webhook_format alert_webhook_format;
	char *alert_webhook_url;
	struct strings allow_ips;
	char *residency;
	uint32_t content_days; /* 0: as receipts_days */
	uint32_t receipts_days, audit_days, responses_ttl_s;
	bool has_receipts_days, has_kept_bytes; /* they were written */
	uint64_t kept_bytes;
	struct storing_settings storing;
	bool conversation_store, client_addresses;
	int64_t auto_reload_threshold_nusd, auto_reload_amount_nusd; /* -1: none */
	char *auto_reload_webhook_url;
	enum webhook_source alert_webhook_source, auto_reload_webhook_source;
	bool alerts_people; /* its webhook also gets the alerts about people */
	bool alert_webhook_url_from_variable, auto_reload_webhook_url_from_variable;
	enum prompt_cache prompt_cache;
	struct cache_overrides cache;
	struct routing_preferences routing;
	struct guardrails guardrails;
};

static inline uint32_t stored_content_days(const struct workspace_settings *workspace)
{
	const uint32_t days = workspace->content_days;

	return days && days < workspace->receipts_days ? days : workspace->receipts_days;
}

/* What the company's coding agents fetch from the gateway. */
struct agent_settings {
	char *claude_code; /* a JSON object; NULL: none */
};

struct team_settings {
	char *id, *display_name, *workspace;
	char *written; /* as in a workspace */
	struct budget_settings budget;
	struct limit_settings limits;
	struct strings models;
	unsigned tag_count;
	struct named_value *tags;
	struct routing_preferences routing;
	struct guardrails guardrails;
	struct alert_settings alerts;
	struct agent_settings agents;
	struct storing_settings storing;
	struct team_user_settings {
		struct budget_settings budget;
		struct limit_settings limits;
	} users; /* the default for each person who calls with one of its keys */
	struct people_key_settings {
		struct run_settings runs;
		unsigned tag_count;
		struct named_value *tags;
		enum prompt_cache prompt_cache;
	} people_key; /* for the key that an issuer's rule derives from it */
};

enum key_scope {
	SCOPE_CHAT = 1,
	SCOPE_RESPONSES = 2,
	SCOPE_EMBEDDINGS = 4,
	SCOPE_MODERATIONS = 8,
	SCOPE_IMAGES = 16,
	SCOPE_AUDIO = 32,
	SCOPE_MODELS = 64,
	SCOPE_ENDPOINTS = 128,
	SCOPE_RECEIPTS = 256,
	SCOPE_FILES = 512,
	SCOPE_BATCHES = 1024,
	SCOPE_REALTIME = 2048,
	SCOPE_RERANK = 4096
};

struct key_settings {
	char *name, *workspace, *team, *environment;
	char *user;                /* the person for whom all its calls count; NULL: it has no owner */
	uint8_t secret_sha256[32]; /* of a declared key without a secret: a digest that no secret has */
	char *certificate_name;    /* NULL: no client certificate stands for it */
	char id[3 + 26 + 1];       /* vk_ + ULID; for a declared key, a hash of its workspace and name */
	bool id_written;           /* The file gives the id instead. */
	struct strings models, endpoints, allow_ips;
	uint32_t scopes; /* enum key_scope */
	struct limit_settings limits;
	struct budget_settings budget;
	struct run_settings runs;
	uint32_t queue_weight;
	int32_t ungranted_weight; /* what bound admins have added to it, or taken away */
	uint64_t expires_at_ns;   /* wall; 0: never */
	uint64_t kept_bytes;      /* 0: only the workspace's bound applies */
	struct storing_settings storing;
	unsigned tag_count;
	struct named_value *tags;
	enum prompt_cache prompt_cache;
	struct cache_overrides cache;
	struct routing_preferences routing;
	struct guardrails guardrails;
	bool people; /* It is derived from its team, for the people of an issuer's rule. */
	/* The index of tenants sets this if a setting of the key's team applies to each call. Otherwise it is NULL. */
	const struct team_settings *team_rules;
	/* The admin API sets these, and they take precedence over the configuration file. */
	bool disabled;
	uint64_t revoked_at_ns; /* wall; 0: not revoked */
	uint8_t previous_sha256[32];
	uint64_t previous_until_ns; /* wall, when the secret before the last rotation expires; 0: there is none */
};

/* NULL: its team has no preferences. */
static inline const struct routing_preferences *key_team_routing(const struct key_settings *key)
{
	return key->team_rules && key->team_rules->routing.given ? &key->team_rules->routing : NULL;
}

static inline bool tags_have(const struct named_value *tags, unsigned count, struct slice name, struct slice value)
{
	for (unsigned i = 0; i < count; i++)
		if (slice_equal(name, slice_of_string(tags[i].name)))
			return slice_equal(value, slice_of_string(tags[i].value));
	return false;
}

/* Whether the budget of `tag`, "name=value", holds all calls of the key. It does even if the team overrides the tag. */
static inline bool key_counts_for_tag(const struct key_settings *key, struct slice tag)
{
	const struct team_settings *team = key->team_rules;
	const struct slice name = slice_cut(&tag, '=');

	return tags_have(key->tags, key->tag_count, name, tag) ||
	       (team && tags_have(team->tags, team->tag_count, name, tag));
}

/* What an operator has given the key of its queue_weight. Only that weighs against other teams and workspaces. */
static inline uint32_t key_granted_weight(const struct key_settings *key)
{
	int64_t weight = (int64_t)key->queue_weight - key->ungranted_weight;

	return weight > 0 ? (uint32_t)weight : 0;
}

#endif
