/* GET /openapi.json: the OpenAPI 3.1 description of the routes that this build serves. docs/internals/openapi.md tells
 * how. */
#ifndef ROUTE_ADMIN_OPENAPI_OPENAPI_H
#define ROUTE_ADMIN_OPENAPI_OPENAPI_H

#include "route/serve/request/route.h"

typedef const struct route *const *const route_rooms[]; /* each room's tables, up to NULL */

char *openapi_document(route_rooms rooms); /* for free(); NULL: memory is out */

/* The first request makes it on an offload thread, and services->openapi keeps it. */
void openapi_answer(struct request *request, route_rooms rooms);

#endif
