/* GET /openapi.json: the OpenAPI 3.1 description of this build's routes. See docs/internals/openapi.md. */
#ifndef ROUTE_ADMIN_OPENAPI_OPENAPI_H
#define ROUTE_ADMIN_OPENAPI_OPENAPI_H

#include "route/serve/request/route.h"

typedef const struct route *const *const route_rooms[]; /* each module's route tables, ending with NULL */

char *openapi_document(route_rooms rooms); /* The caller frees the result. NULL if out of memory. */

/* The first request builds the document on an offload thread, and services->admin.openapi caches it. */
void openapi_answer(struct request *request, route_rooms rooms);

#endif
