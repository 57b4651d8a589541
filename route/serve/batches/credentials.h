/* Which credential a request about a file or a batch goes to. */
#ifndef ROUTE_SERVE_BATCHES_CREDENTIALS_H
#define ROUTE_SERVE_BATCHES_CREDENTIALS_H

#include "route/serve/request/request.h"

/* The way to "provider/credential" for the request's workspace. NULL: no model is served by it any more. */
const struct deployment_option *credentials_find(const struct request *request, struct slice credential);

/* Whether an operator has disabled the model's deployments at the credential of `way`. */
bool credentials_are_disabled(
	const struct request *request, const struct deployment_option *way, const struct model_settings *model);

bool credentials_may_use(const struct request *request, const struct provider_settings *provider); /* its key */

/*
 * The first way that the request's key may take to that provider, or to any of the dialect if `name` is empty. The
 * gateway polls a batch long after its request, so only the ways that are not `from_caller` can be used.
 */
const struct deployment_option *credentials_choose(
	const struct request *request, const struct dialect *dialect, struct slice name, bool from_caller);

#endif
