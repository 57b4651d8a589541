/* The HTTP gateway, as the rest of the program sees it. Absent without CONFIG_HTTP_GATEWAY. */
#ifndef ROUTE_SERVE_PROXY_PROXY_H
#define ROUTE_SERVE_PROXY_PROXY_H

#include "route/serve/request/route.h"

/*
 * Takes a path below /api/ from the defined endpoints, unless its project is one of theirs. Call it in on_head, since
 * it lifts the server's bound on the body.
 */
void proxy_find_route(struct request *request, struct route_match *match);

void proxy_metrics_print(const struct snapshot *snapshot, struct text *text); /* any thread */

#endif
