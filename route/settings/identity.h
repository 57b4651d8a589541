/* The settings of credentials that renew themselves: `identity` and `api_key_file`. */
#ifndef ROUTE_SETTINGS_IDENTITY_H
#define ROUTE_SETTINGS_IDENTITY_H

#include "route/settings/load.h"

extern const struct schema identity_schema;
extern const char *const identity_source_names[];

/* Checks a credential for which credential_renews() holds. */
void settings_check_renewing(struct settings_load *load, const struct provider_settings *provider,
	const struct credential_settings *credential, const struct config_node *node);

/* Checks the identity of an MCP server or an HTTP route. */
void settings_check_bearer_identity(struct settings_load *load, const struct identity_settings *identity,
	bool of_mcp_server, const struct config_node *node);

/* For schema_field.print: only `user_oauth` reaches the admin API and the store, and its secret is hidden. */
void settings_print_server_identity(const void *field, struct text *json);

#endif
