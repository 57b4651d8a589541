/*
 * The version of a stored object, for the headers ETag and If-Match (RFC 9110). It is a hash of what the admin API
 * shows of the object's settings, so it is the same at each node of a cluster that has the same settings. Pure.
 */
#ifndef ROUTE_CONTROL_TENANCY_ETAG_H
#define ROUTE_CONTROL_TENANCY_ETAG_H

#include "route/control/tenancy/tenant.h"

enum { ETAG_BYTES = 1 + 32 + 1 + 1 }; /* with its quotes and a NUL */

/* If memory is out, these give a tag that nothing matches. */
void etag_of_tenant(enum tenant_kind kind, const void *item /* of an index */, char etag[static ETAG_BYTES]);
void etag_of_section(const struct settings *settings, enum section section, char etag[static ETAG_BYTES]);
void etag_of_person(const struct person_settings *person /* NULL: nothing is set */, char etag[static ETAG_BYTES]);
/* It is empty if the project has no such endpoint. */
void etag_of_endpoint(const struct project_settings *project, struct slice slug, char etag[static ETAG_BYTES]);

/* A tag also matches in its weak form, into which a proxy that compresses responses turns it. */
bool etag_matches(struct slice if_match, const char *etag);

#endif
