#include "route/control/tenancy/personal_use.h"

#include "route/oidc/key_claims.h"

#include <stdlib.h>

const struct key_settings *personal_key_use(const struct personal_key_settings *key, const struct settings *settings,
	const struct tenant_index *tenants, struct json_parser *json, uint64_t wall_ns, struct person *person)
{
	char *claims = key->expires_at_ns > wall_ns ? json_config_pad(slice_of_string(key->claims)) : NULL;
	const struct key_settings *acts_as = NULL;

	if (claims && json_try_parse(json, slice_of_string(claims)) == 0 && json_type(json, 0) == JSON_OBJECT &&
		key_claims_read(&settings->access.callers, json, key, wall_ns, person))
		acts_as = tenant_index_item(tenants, TENANT_KEY, slice_of_string(person->key_id));
	free(claims);
	if (!acts_as || strcmp(tenant_key_status(acts_as, wall_ns), "active") != 0 ||
		people_disable(&tenants->people, acts_as, slice_of_string(key->user)))
		return NULL;
	return acts_as;
}
