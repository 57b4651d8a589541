/* How long a request may wait for room: `routing.max_wait_ms` of its key, team or workspace, or of the gateway. */
#ifndef ROUTE_SERVE_REQUEST_MAX_WAIT_H
#define ROUTE_SERVE_REQUEST_MAX_WAIT_H

#include "route/serve/request/request.h"

static inline uint32_t request_max_wait_ms(const struct request *request)
{
	const struct workspace_settings *workspace = request->workspace;
	const struct routing_preferences *of_team = key_team_routing(request->key);

	if (request->key->routing.given && request->key->routing.max_wait_ms >= 0)
		return (uint32_t)request->key->routing.max_wait_ms;
	if (of_team && of_team->max_wait_ms >= 0)
		return (uint32_t)of_team->max_wait_ms;
	if (workspace && workspace->routing.given && workspace->routing.max_wait_ms >= 0)
		return (uint32_t)workspace->routing.max_wait_ms;
	return request->settings->routing.more.max_wait_ms;
}

#endif
