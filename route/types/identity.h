/* How a credential gets tokens that expire, in place of a fixed key. */
#ifndef ROUTE_TYPES_IDENTITY_H
#define ROUTE_TYPES_IDENTITY_H

struct named_value;
struct proxy_rules;

enum identity_source {
	SOURCE_OAUTH2,
	SOURCE_AWS,
	SOURCE_AZURE,
	SOURCE_GOOGLE,
	SOURCE_TOKEN_EXCHANGE, /* this and the next give each caller of an MCP server a token of their own */
	SOURCE_USER_OAUTH,
	SOURCE_COUNT
};

/* A text that is NULL comes from the source's environment variables and files, or is not needed. */
struct identity_settings {
	bool given;
	bool metadata; /* the instance's metadata service may be asked */
	bool basic_auth;
	bool resource_is_default; /* the gateway chose it */
	enum identity_source source;
	char *scope, *ca;
	char *token_url, *audience, *resource;
	char *tenant_id, *client_id, *client_secret, *token_file;
	char *profile, *role_arn, *external_id, *session_name;
	char *credentials_file, *credentials_json;
	char *issuer;
	struct named_value *parameters;
	unsigned parameter_count;
	const struct proxy_rules *proxy_rules; /* those of all calls, even if the provider has its own */
};

static inline bool identity_is_callers(const struct identity_settings *identity)
{
	return identity->source >= SOURCE_TOKEN_EXCHANGE;
}

#endif
