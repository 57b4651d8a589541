/* The refusal of a request that has no route. It names the route. */
#ifndef ROUTE_GATEWAY_UNSERVED_H
#define ROUTE_GATEWAY_UNSERVED_H

#include "route/serve/request/request.h"

/* `allowed` is as in struct route_match: 405 if the path has other methods, and 404 if not. */
void unserved_refuse(struct request *request, unsigned allowed);

#endif
