/*
 * Who calls: the bearer of an API key, an admin token, the master key, an issuer's token or a client certificate. Every
 * route authenticates in two halves. request_identify() resolves the credential, which may take time;
 * request_authenticate() then judges the result.
 */
#ifndef ROUTE_SERVE_REQUEST_AUTHENTICATE_H
#define ROUTE_SERVE_REQUEST_AUTHENTICATE_H

#include "route/metering/limits/limits.h"
#include "route/serve/request/request.h"

enum identity {
	IDENTITY_SETTLED, /* request->caller has the key, or no key matches */
	IDENTITY_WAITS,
	IDENTITY_STALE /* this node is behind its cluster, and the request cannot wait any longer */
};

/*
 * Call when the head is there. After IDENTITY_WAITS, `resume` runs in a later turn, unless the client has left. It must
 * give the request the current snapshot and identify it again. Only a new token makes it wait a second
 * time.
 */
typedef void request_resume(struct request *request);
enum identity request_identify(struct request *request, request_resume *resume);

/* For another wait before a request's handler begins. The second is not for a request that is gone. */
void request_begin_wait(struct request *request);
void request_end_wait(struct request *request, request_resume *resume);

/*
 * Whether the caller may use the request's route. Sets request->key and ->workspace, or ->admin.token. A key that lacks
 * nothing but the scope, or whose user is disabled, is set although it is refused, so that its refusal leaves a
 * receipt.
 */
bool request_authenticate(struct request *request, struct api_error *refusal);

/* The issuer whose SCIM token the request has, or NULL. The client must not have left. */
const struct issuer_settings *request_scim_issuer(const struct request *request);

/* Compares in a time that does not depend on where the first difference is. */
bool same_secret(struct slice a, struct slice b);

/* Fills in a zeroed actor for the audit log, while the client is still there. It lives as long as the request. */
struct tenancy_actor;
enum admin_role request_role(const struct request *request); /* of an admin request; the master key is an owner */
void request_actor(const struct request *request, struct tenancy_actor *actor);

/* Whether the route is open to the request's bounds. */
bool request_within_bounds(const struct request *request);

/* Sets the request's key, without any check. */
void request_set_key(struct request *request, const struct key_settings *key);

/* The limits and budgets of the request's key. */
static inline const struct limit_subject *request_key_subject(const struct request *request)
{
	return request->subject;
}

/*
 * Whether the caller of a long request would be let in under `current`, where its key is `key` and has not ended. The
 * client must not have left. It may use the worker's JSON parser.
 */
bool request_key_stands(const struct request *request, const struct snapshot *current, const struct key_settings *key,
	struct api_error *refusal);

/* Whether the master key or admin token of a long response is still valid. The client must not have left. */
bool request_admin_stands(const struct request *request, const struct snapshot *current);

#endif
