/* How long a request may wait for room: `routing.max_wait_ms` of its key, its workspace or the gateway. */
#ifndef ROUTE_SERVE_REQUEST_MAX_WAIT_H
#define ROUTE_SERVE_REQUEST_MAX_WAIT_H

#include "route/serve/request/request.h"

static inline uint32_t request_max_wait_ms(const struct request *request)
{
	const struct workspace_settings *workspace = request->workspace;

	if (request->key->routing.given && request->key->routing.max_wait_ms >= 0)
		return (uint32_t)request->key->routing.max_wait_ms;
	if (workspace && workspace->routing.given && workspace->routing.max_wait_ms >= 0)
		return (uint32_t)workspace->routing.max_wait_ms;
	return request->settings->routing.more.max_wait_ms;
}

#endif
