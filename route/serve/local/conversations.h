/* What the files of /v1/conversations share. */
#ifndef ROUTE_SERVE_LOCAL_CONVERSATIONS_H
#define ROUTE_SERVE_LOCAL_CONVERSATIONS_H

#include "route/serve/request/request.h"

/*
 * Applies the guardrails that a call does not apply to earlier turns: size, language, and the redaction of what is
 * stored. The view holds the body, which has `items`. Afterwards it holds the items to store, as its root. Any thread.
 */
bool conversations_guard_items(struct request *request, struct json_parser *json, struct api_error *refusal);

#endif
