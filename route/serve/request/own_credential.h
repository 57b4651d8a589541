/*
 * A provider's credential that the client sends beside its gateway key, for a credential with `from_caller`. It exists
 * as header lines in the request's arena, and nowhere else.
 */
#ifndef ROUTE_SERVE_REQUEST_OWN_CREDENTIAL_H
#define ROUTE_SERVE_REQUEST_OWN_CREDENTIAL_H

#include "route/routing/deployments/deployments.h"
#include "route/serve/request/request.h"

/* The lines as the client wrote them. Empty: it sent none that fits the option's provider. NULL data: out of memory. */
struct slice own_credential_read(struct request *request, const struct deployment_option *option);

/* For a request that has no lines for any of its model's options. It logs once for each provider. */
void own_credential_warn_if_ignored(struct request *request, const struct deployment_option *option);

extern const struct api_error own_credential_missing;  /* for a model call */
extern const struct api_error own_credential_unserved; /* for files, batches and realtime, which take none */

#endif
