/* The section `identity`, and a key's `client_certificate`: callers without a secret. */
#ifndef ROUTE_SETTINGS_CALLERS_H
#define ROUTE_SETTINGS_CALLERS_H

#include "route/settings/load.h"

extern const struct schema callers_schema;     /* offsets in struct settings */
extern const struct schema certificate_schema; /* offsets in struct key_settings */

/* Also finds the keys that rules name, and marks those that need no secret. So it runs before the keys' own check. */
void settings_check_callers(struct settings_load *load);

extern const struct schema scim_user_schema, scim_user_shown_schema, link_schema, link_shown_schema;
extern const char *const scim_id_from_names[]; /* as SCIM spells these attributes */

#endif
