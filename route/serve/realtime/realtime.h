/* The route of the Realtime API. */
#ifndef ROUTE_SERVE_REALTIME_REALTIME_H
#define ROUTE_SERVE_REALTIME_REALTIME_H

#include "route/serve/request/route.h"

extern const struct route *const realtime_routes[];

#endif
