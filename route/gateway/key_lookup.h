/*
 * In a cluster, a request waits until this node can judge its secret. An unknown one may be new, so the other members
 * are asked. After a start any may have been revoked, so the node catches up first.
 */
#ifndef ROUTE_GATEWAY_KEY_LOOKUP_H
#define ROUTE_GATEWAY_KEY_LOOKUP_H

#include "route/serve/request/request.h"

/* For a request with a route, before it begins. True: it goes on later, by service_begin() and service_handle(). */
bool key_lookup_defers(struct request *request);

#endif
