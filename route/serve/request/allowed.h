/* What the lists of models leave to a request's key. */
#ifndef ROUTE_SERVE_REQUEST_ALLOWED_H
#define ROUTE_SERVE_REQUEST_ALLOWED_H

#include "route/routing/deployments/allowed.h"
#include "route/serve/request/request.h"

/* For a model that the lists allow. They have then judged its only deployment too, as most models have just one. */
static inline bool request_allows_deployment(
	const struct request *request, const struct model_settings *model, const struct deployment_settings *deployment)
{
	return (model->deployment_count == 1 && deployment == model->deployments) ||
	       lists_allow_deployment(request->snapshot->model_index, &request->settings->routing.more,
		       request->workspace, request->key, model, deployment);
}

#endif
