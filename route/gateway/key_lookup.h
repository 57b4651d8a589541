/* In a cluster, a request with an unknown secret waits while the other members are asked, since it may be new. */
#ifndef ROUTE_GATEWAY_KEY_LOOKUP_H
#define ROUTE_GATEWAY_KEY_LOOKUP_H

#include "route/request/request.h"

/* For a request with a route, before it begins. True: it goes on later, by service_begin() and service_handle(). */
bool key_lookup_defers(struct request *request);

#endif
