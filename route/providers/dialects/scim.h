/* Errors as SCIM writes them (RFC 7644, section 3.12). */
#ifndef ROUTE_PROVIDERS_DIALECTS_SCIM_H
#define ROUTE_PROVIDERS_DIALECTS_SCIM_H

#include "route/providers/dialects/dialect.h"

#define SCIM_PATH "/scim/v2/"
#define MEDIA_SCIM SLICE("application/scim+json")

extern const struct dialect dialect_scim; /* only prints errors; their `kind` is the scimType */

#endif
