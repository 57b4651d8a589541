/* Callers without a secret, as plain structs: the issuers whose tokens count, and the certificates that are keys. */
#ifndef ROUTE_TYPES_CALLERS_H
#define ROUTE_TYPES_CALLERS_H

#include "route/types/tenant.h"

enum { ISSUERS_MAX = 16, AUDIENCES_MAX = 64, CLAIM_RULES_MAX = 1024 };

/* A row of an issuer's `keys` or `roles`. */
struct claim_rule {
	char *claim, *value; /* NULL: everybody matches */
	char *key, *team, *workspace;
	const char *key_id; /* of `key`, or of the key that is derived from `team` */
	uint32_t personal_keys, personal_keys_days;
	enum admin_role role;
	struct admin_bounds bounds;
	bool continues; /* later rules of its role add their teams */
};

enum scim_id_from { SCIM_FROM_USER_NAME, SCIM_FROM_EXTERNAL_ID, SCIM_ID_SOURCES };

struct scim_settings {
	char *token; /* NULL: SCIM is off */
	enum scim_id_from id_from;
};

/* A user whom an issuer has sent by SCIM. A deleted one keeps only their names, which stay blocked. */
struct scim_user_settings {
	char *issuer;
	char *names[SCIM_ID_SOURCES]; /* NULL: they have no externalId */
	struct strings earlier_names[SCIM_ID_SOURCES];
	bool active, deleted;
	struct strings disabled_keys; /* the virtual keys that SCIM disabled, each as ID@TIME of that change */
	char *attributes;             /* all that was sent, as a JSON object */
	char id[32 + 1];
};

struct issuer_settings {
	char *url; /* exactly as the `iss` of its tokens */
	struct strings audiences;
	char *jwks_url; /* NULL: discovery gives it */
	char *tls_ca, *tls_server_name;
	bool tls_insecure;
	unsigned key_count, role_count;
	struct claim_rule *keys, *roles;
	char *user_prefix, *user_claim;
	bool user_prefix_written;
	char *replaces;   /* the URL of an earlier issuer whose people are this one's; NULL: none */
	char *name_claim; /* NULL: receipts have no names */
	uint64_t clock_skew_ns;
	char *client_id;     /* NULL: the dashboard offers no sign-in there */
	char *client_secret; /* NULL: the browser redeems its codes */
	struct strings scopes, mcp_scopes;
	unsigned parameter_count;
	struct named_value *parameters;
	struct scim_settings scim;
	struct issuer *state; /* route/oidc/issuer.h; NULL until a node uses these settings */
};

struct certificate_key {
	const char *name, *key_id;
};

struct caller_settings {
	uint64_t id; /* random for each load, so that what was concluded from another one is not trusted */
	unsigned issuer_count, certificate_count, team_key_count;
	struct issuer_settings *issuers;
	struct certificate_key *certificates; /* sorted by name */
	struct key_settings *team_keys;       /* of the rules that name a team; each exists only while its team does */
};

#endif
