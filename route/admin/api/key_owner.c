#include "route/admin/api/key_owner.h"

#include "route/control/tenancy/json_config.h"

#include <errno.h>
#include <stdlib.h>

/* The claims are read as of the time 0, since the owner of an expired key still has a name. */
int key_owner_read(const struct settings *settings, struct json_parser *json, const struct personal_key_settings *key,
	struct key_owner *owner)
{
	char *claims = json_config_pad(slice_of_string(key->claims));
	int rc = claims ? json_try_parse(json, slice_of(claims, strlen(key->claims))) : -ENOMEM;
	struct person person;

	*owner = (struct key_owner){.key_id = NULL};
	if (rc == 0 && json_type(json, 0) == JSON_OBJECT &&
		person_read(&settings->access.callers, json, 0, &person) == TOKEN_GOOD) {
		owner->key_id = person.key_id;
		if (person.reports_name)
			memcpy(owner->name, person.name, sizeof(owner->name));
	}
	free(claims);
	return rc == -ENOMEM ? rc : 0;
}
