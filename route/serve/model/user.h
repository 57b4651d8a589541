/* The end user of a call, as other steps need it. */
#ifndef ROUTE_SERVE_MODEL_USER_H
#define ROUTE_SERVE_MODEL_USER_H

#include "route/serve/model/call.h"

/* Whether the call's workspace tells end users apart. Such a call may wait before its body is read. */
static inline bool call_names_users(const struct call *call)
{
	return call->request->workspace && call->request->workspace->users.header;
}

/* `subject` with the limits and the budget of the call's user. NULL: memory is out. */
const struct limit_subject *call_with_user(struct call *call, const struct limit_subject *subject);

/* For a replay, which has its limits to itself. As limit_user_bind(). */
int call_bind_user(struct call *call, struct slice name);

#endif
