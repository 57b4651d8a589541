/* What a personal key remembers of its owner, for the reports that would otherwise show only their id. */
#ifndef ROUTE_ADMIN_API_KEY_OWNER_H
#define ROUTE_ADMIN_API_KEY_OWNER_H

#include "route/oidc/person.h"
#include "route/settings/settings.h"

struct key_owner {
	char name[PERSON_NAME_BYTES]; /* their `name_claim`; empty: none */
	const char *key_id;           /* as which their token calls, whatever team they chose; NULL: none */
};

/* Returns 0 or -ENOMEM. */
int key_owner_read(const struct settings *settings, struct json_parser *json, const struct personal_key_settings *key,
	struct key_owner *owner);

#endif
