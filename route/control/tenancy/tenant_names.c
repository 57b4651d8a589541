#include "route/control/tenancy/tenant_names.h"

#include "route/control/tenancy/tenant_index.h"

struct slice tenant_name_of(const void *index, struct slice id)
{
	const struct key_settings *key = tenant_index_item(index, TENANT_KEY, id);
	const struct connection_settings *connection;
	const struct admin_token_settings *token;

	if (key)
		return slice_of_string(key->name);
	connection = tenant_index_item(index, TENANT_CONNECTION, id);
	if (connection)
		return slice_of_string(connection->name);
	token = tenant_index_item(index, TENANT_TOKEN, id);
	return token ? slice_of_string(token->name) : SLICE_NONE;
}
