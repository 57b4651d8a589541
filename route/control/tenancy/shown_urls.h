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

/* Where settings have a URL to which the gateway sends something. */
struct url_place {
	const char *parent; /* the name of the object that has the URL, or of the list that has that object */
	const char *name;
	enum whole_urls whole_from;
	const char *kind, *gets; /* for people: what it is, and what is sent there */
};

enum { URL_DEPTH_MAX = 8 }; /* the deepest is a hook in an audit record of a project */

struct url_walk {         /* zeroed: before the first URL */
	size_t at;        /* of its opening quote */
	struct slice url; /* with its quotes */
	const struct url_place *place;
	unsigned depth;
	struct slice names[URL_DEPTH_MAX + 1]; /* the current member of each open object, from 1 */
};

/* Finds the next URL in settings that are JSON without white space. The last one may have been shortened since. */
bool url_walk_next(struct url_walk *walk, struct slice json);

/* Shortens the URLs that `whole` does not cover, in the settings from byte `from` on: JSON without white space. */
void urls_shorten(struct text *json, size_t from, enum whole_urls whole);

/* Shortens the one URL whose JSON string opens at byte `from`. */
void url_shorten(struct text *json, size_t from);

/* Like section_print(), but shortens the URLs that the role may not see. */
void section_print_for(enum admin_role role, enum section section, const struct settings *settings, struct text *json);

#endif
