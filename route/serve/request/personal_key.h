/* A personal key stands for the person who made it. The issuer's rules judge its kept claims anew for each request. */
#ifndef ROUTE_SERVE_REQUEST_PERSONAL_KEY_H
#define ROUTE_SERVE_REQUEST_PERSONAL_KEY_H

#include "route/serve/request/request.h"

/* If the secret is such a key's, sets request->identifying.personal_key_id, and ->person and ->caller unless it is
 * refused. */
void personal_key_identify(struct request *request, struct slice secret);

/* Why the request's personal key gave it no caller. */
struct api_error personal_key_refusal(struct request *request);

/* The request's personal key in a snapshot; NULL: it was revoked. */
const struct personal_key_settings *personal_key_in(const struct request *request, const struct snapshot *snapshot);

/* Whether it still acts as the request's key in `current`. A lack of memory ends no call. */
bool personal_key_stands(const struct request *request, const struct snapshot *current);

/* The virtual key that any personal key acts as now. NULL: none. */
const struct key_settings *personal_key_acts_as(struct request *request, const struct personal_key_settings *key);

#endif
