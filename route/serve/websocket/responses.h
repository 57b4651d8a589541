/* The Responses API over a WebSocket. */
#ifndef ROUTE_SERVE_WEBSOCKET_RESPONSES_H
#define ROUTE_SERVE_WEBSOCKET_RESPONSES_H

#include "route/serve/request/route.h"

extern const struct route *const responses_socket_routes[];

#endif
