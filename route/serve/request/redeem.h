/*
 * Gets the dashboard's tokens from an issuer that wants a client's secret, which a browser cannot keep. The browser
 * sends its code or refresh token here. Only the tokens go back, so that nothing else that the issuer says can show the
 * secret.
 */
#ifndef ROUTE_SERVE_REQUEST_REDEEM_H
#define ROUTE_SERVE_REQUEST_REDEEM_H

#include "route/serve/request/request.h"

enum { REDEEM_BODY_BYTES_MAX = 16384 };

void redeem_grant(struct request *request); /* a route's handler */

#endif
