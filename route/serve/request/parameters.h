/* Reads the parameters of a request's path and query. */
#ifndef ROUTE_SERVE_REQUEST_PARAMETERS_H
#define ROUTE_SERVE_REQUEST_PARAMETERS_H

#include "route/serve/request/request.h"

/* Returns a copy in the arena with percent escapes decoded. */
struct slice request_unescape(struct request *request, struct slice escaped);

/* Takes the next NAME=VALUE off a query, the value unescaped; false at its end. */
bool request_next_parameter(struct request *request, struct slice *rest, struct slice *name, struct slice *value);

bool parameter_u64(struct slice text, uint64_t *number);

#endif
