/* The routes that tell clients where they get a token. */
#ifndef ROUTE_SERVE_LOCAL_SIGN_IN_H
#define ROUTE_SERVE_LOCAL_SIGN_IN_H

#include "route/serve/request/route.h"

extern const struct route page_sign_in_routes[];

/* Appends, each after a space, the origins at which the dashboard exchanges a code for a token. */
void sign_in_print_origins(const struct caller_settings *callers, struct text *text);

#endif
