/* End users who are only a name in receipts. See shared.h for those who have meters. */
#ifndef ROUTE_SERVE_CALL_USER_H
#define ROUTE_SERVE_CALL_USER_H

#include "route/serve/call/shared.h"

/* As call_find_user(), but it makes no meters, so it never waits and `users.max` does not count the name. */
enum call_step call_note_user(struct call *call, struct slice name);

#endif
