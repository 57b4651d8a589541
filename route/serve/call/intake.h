/* What the steps that take a call in offer to others. */
#ifndef ROUTE_SERVE_CALL_INTAKE_H
#define ROUTE_SERVE_CALL_INTAKE_H

#include "route/serve/call/call.h"

/* Asks overload.h about a call that has its key. Each question counts as a call that has arrived. */
bool call_finds_capacity(struct call *call);

#endif
