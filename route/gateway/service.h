/* The HTTP service: it joins the rooms' tables of routes, and leads each request to its handler. */
#ifndef ROUTE_GATEWAY_SERVICE_H
#define ROUTE_GATEWAY_SERVICE_H

#include "route/serve/request/route.h"

struct route_match service_find_route(enum http_method method, struct slice path);

/* Where a request came in: a listener of both, or one of the two when admin.address gives the admin API its own. */
enum service_door { DOOR_BOTH, DOOR_CLIENTS, DOOR_ADMIN };

/* Whether a door leads to `path`, whose route is `route` (NULL: none). Pages that are open to all are behind each. */
bool service_door_leads(enum service_door door, struct slice path, const struct route *route);

struct shard_snapshot *service_snapshot(struct worker *worker); /* what a new request gets */

/* Their context is the struct gateway_shard. */
extern const struct http_service gateway_service, gateway_admin_service;

#endif
