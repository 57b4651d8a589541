/* A configured provider and its credentials, as plain structs. */
#ifndef ROUTE_TYPES_PROVIDER_H
#define ROUTE_TYPES_PROVIDER_H

#include "route/types/claude_api.h"
#include "route/types/identity.h"
#include "route/types/tenant.h"

struct provider_kind;
struct proxy_rules;
struct token_slot;

/* How long a stream may last once it has content, unless its provider's total_ms is set. */
enum { LONG_STREAM_S = 7200 };

struct credential_settings {
	char *name, *api_key;
	char *access_key_id, *secret_access_key, *session_token, *region; /* bedrock */
	char *api_version; /* for an Azure connection; NULL: the provider's */
	char *organization;
	bool disabled;
	bool from_caller; /* it has no secret: each call brings its own */
	struct strings
		caller_prefixes; /* of the callers' credentials that it takes; empty: as its provider's kind says */
	struct strings models;   /* globs; empty: all */
	unsigned weight;
	struct limit_settings limits; /* only rpm and tpm */
	const char *workspace;        /* the owner, which tries this credential first; NULL: shared by all */
	/* A call gets a copy of a credential that renews itself, with the current token in the key's fields. */
	char *api_key_file;
	struct identity_settings identity;
	struct token_slot *slot; /* where the token is; NULL: the key is fixed, or no gateway runs these settings */
	char *quota_project;     /* Google's, in such a copy */
};

static inline bool credential_is_from_caller(const struct credential_settings *credential /* or NULL */)
{
	return credential && credential->from_caller;
}

static inline bool credential_renews(const struct credential_settings *credential)
{
	return credential->api_key_file || credential->identity.given;
}

static inline bool credential_has_aws_identity(const struct credential_settings *credential)
{
	return credential->identity.given && credential->identity.source == SOURCE_AWS;
}

/* Whether its requests are signed for a region of AWS. */
static inline bool credential_signs(const struct credential_settings *credential)
{
	return credential->access_key_id || credential_has_aws_identity(credential);
}

enum unknown_fields { UNKNOWN_FIELDS_PASS, UNKNOWN_FIELDS_DROP, UNKNOWN_FIELDS_REFUSE };

/* The timeouts that apply to every call. 0: auto, which gives some calls longer. */
struct fixed_timeouts {
	uint64_t connect_ns, first_token_ns, idle_ns, total_ns;
};

struct aws_settings {
	struct claude_api_setting claude_api; /* unless it is given, the host decides its value */
	struct strings extra_betas, extra_fields;
	bool host_follows_region; /* there is no base_url in the configuration */
};

struct provider_streams {
	uint32_t output_tokens_per_s; /* 0: see provider_output_tokens_per_s() */
	bool ignore_hang_up;          /* as struct kind_streams says of its kind, or of the kind that its host has */
};

struct provider_settings {
	char *name, *base_url, *region, *api_version;
	char *project, *location; /* vertex; location NULL: global */
	const struct provider_kind *kind;
	unsigned credential_count;
	struct credential_settings *credentials;
	struct fixed_timeouts fixed;
	uint64_t connect_ns, first_token_ns, idle_ns, total_ns; /* derived: those of an ordinary call */
	uint64_t head_ns;                                       /* 0: total_ns */
	bool optional, drop_logprobs;
	enum unknown_fields unknown_fields;
	unsigned header_count;
	struct named_value *headers;
	uint32_t max_concurrency;
	char *congestion; /* "auto", "system" or an algorithm */
	uint64_t idle_connection_ns;
	struct provider_streams streams;
	char *tls_ca, *tls_server_name;
	bool tls_insecure;
	char *proxy_url;
	const struct proxy_rules *proxy_rules; /* its own, or those of all calls: see route/settings/proxy.h */
	uint32_t discount_ppm;                 /* of the catalog's rates */
	bool regional_pricing;                 /* as written: see catalog_provider_is_regional() */
	bool has_gpu;
	int64_t gpu_price_per_hour_nusd;
	uint32_t gpu_max_concurrency;
	/* Derived from base_url. */
	char *host, *path_prefix; /* path_prefix has no trailing "/" */
	uint16_t port;
	bool tls;
	/* Bedrock only: see route/providers/dialects/aws_region.h. */
	const char *aws_region; /* the region of `host`; NULL: unknown */
	struct aws_settings aws;
};

/* The timeout for connecting where no other candidate is left. */
static inline uint64_t provider_last_connect_ns(const struct provider_settings *provider)
{
	return provider->fixed.connect_ns ? provider->connect_ns : UINT64_C(10000000000);
}

#endif
