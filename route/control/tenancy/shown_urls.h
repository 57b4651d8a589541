/*
 * The path and the query of the URL of a webhook, a hook or an upstream may hold a token. A role that may not change
 * the URL sees "https://host/…", which is not a valid URL, so it cannot be stored in place of the real one. Pure.
 */
#ifndef ROUTE_CONTROL_TENANCY_SHOWN_URLS_H
#define ROUTE_CONTROL_TENANCY_SHOWN_URLS_H

#include "core/text.h"
#include "route/settings/sections.h"
#include "route/control/access/roles.h"
#include "route/control/tenancy/tenant.h"

enum whole_urls { WHOLE_URLS_NONE, WHOLE_URLS_OF_ALERTS, WHOLE_URLS_ALL };

/* Returns which of a tenant's URLs a role sees in full. Only the owner can change what the file declares. */
enum whole_urls whole_urls_of(enum admin_role role, enum tenant_kind kind, bool declared);

/* Shortens the URLs that `whole` does not cover, in the settings from byte `from` on: JSON without white space. */
void urls_shorten(struct text *json, size_t from, enum whole_urls whole);

/* Shortens the one URL whose JSON string opens at byte `from`. */
void url_shorten(struct text *json, size_t from);

/* Like section_print(), but shortens the URLs that the role may not see. */
void section_print_for(enum admin_role role, enum section section, const struct settings *settings, struct text *json);

#endif
