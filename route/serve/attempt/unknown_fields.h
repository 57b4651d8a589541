/* A provider's `unknown_fields`: what becomes of a request's top-level members that proto/llm/known/members.h lacks. */
#ifndef ROUTE_SERVE_ATTEMPT_UNKNOWN_FIELDS_H
#define ROUTE_SERVE_ATTEMPT_UNKNOWN_FIELDS_H

#include "route/serve/attempt/attempt.h"

/*
 * For a provider that does not take unknown fields: calls write_body() on the payload without them, and names them in
 * attempt->dropped. Returns write_body()'s result; -EINVAL with payload->problem if they are refused; or -ENOMEM.
 */
int unknown_fields_write_body(struct attempt *attempt, int (*write_body)(struct attempt *attempt));

#endif
