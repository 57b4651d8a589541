/* Who calls: the bearer of an API key, of an admin token, or of the master key. */
#ifndef ROUTE_SERVE_REQUEST_AUTHENTICATE_H
#define ROUTE_SERVE_REQUEST_AUTHENTICATE_H

#include "route/metering/limits/limits.h"
#include "route/serve/request/request.h"

/*
 * Whether the caller may use the request's route. Sets request->key and ->workspace, or ->admin_token. A key that lacks
 * nothing but the scope is set although it is refused, so that its refusal leaves a receipt.
 */
bool request_authenticate(struct request *request, struct api_error *refusal);

/* Compares in a time that does not depend on where the first difference is. */
bool same_secret(struct slice a, struct slice b);

/* Fills in a zeroed actor for the audit log, while the client is still there. It lives as long as the request. */
struct tenancy_actor;
enum admin_role request_role(const struct request *request); /* of an admin request; the master key is an owner */
void request_actor(const struct request *request, struct tenancy_actor *actor);

/* Makes it a request of this key, without any check. */
void request_set_key(struct request *request, const struct key_settings *key);

/* What the calls of the request's key are held against. */
static inline const struct limit_subject *request_key_subject(const struct request *request)
{
	return request->subject;
}

/* For an answer that lasts: whether its master key or admin token is still good. The client has not left. */
bool request_admin_stands(const struct request *request, const struct settings *current);

#endif
