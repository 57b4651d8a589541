/* The WWW-Authenticate header of a 401, which tells an MCP client where it finds the issuer (RFC 9728 section 5.1). */
#ifndef ROUTE_SERVE_REQUEST_CHALLENGE_H
#define ROUTE_SERVE_REQUEST_CHALLENGE_H

#include "route/serve/request/request.h"

#define CHALLENGE_METADATA_PATH "/.well-known/oauth-protected-resource/mcp/"

void challenge_print(const struct request *request, struct text *headers);

/* The first issuer whose tokens can act as keys, or NULL. */
const struct issuer_settings *challenge_issuer(const struct caller_settings *callers);

/* Whether the MCP project that request->argument names has metadata. */
bool challenge_has_metadata(const struct request *request);

/* After that: SCHEME://HOST as the client sees the gateway. It needs no escape in JSON or between quotes. */
void challenge_print_origin(const struct request *request, struct text *text);

/* SCHEME://HOST for a person's browser. Without `public_url`, it prints nothing once the client has left. */
void challenge_print_public_origin(const struct request *request, struct text *text);

#endif
