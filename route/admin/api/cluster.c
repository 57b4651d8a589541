/* GET /admin/cluster. */
#include "core/json_write.h"
#include "core/version.h"
#include "route/admin/api/admin.h"
#include "route/cluster/status.h"

#include <stdlib.h>

struct asking {
	struct request *request; /* held */
	struct cluster_status status;
};

static void print_self(const struct request *request, struct text *json)
{
	json_put_text(json, "node", request->worker->services->node);
	json_put_string(json, "region", request->settings->region);
}

static void print_single_node(const struct request *request, struct text *json)
{
	text_literal(json, "{\"enabled\":false,");
	print_self(request, json);
	text_literal(json, ",\"members\":[{");
	print_self(request, json);
	text_literal(json, ",\"state\":\"alive\",\"version\":");
	text_json(json, slice_of_string(tollgate_version));
	text_literal(json, ",\"lag\":0}],\"rights\":{}}\n");
}

static void on_status(struct cluster_status *status)
{
	struct request *request = container_of(status, struct asking, status)->request;
	struct slice json =
		status->json.data ? arena_copy_padded(&request->arena, text_slice(&status->json)) : SLICE_NONE;

	if (!request->gone && json.data)
		request_answer(request, 200, MEDIA_JSON, json);
	else if (!request->gone)
		request_refuse_memory(request);
	free(status->json.data);
	request_release(request);
}

static void admin_cluster(struct request *request)
{
	struct cluster *cluster = request->worker->services->cluster;
	struct asking *asking;

	if (!CONFIG(CLUSTER) || !cluster) {
		request_answer_printed(request, MEDIA_JSON, print_single_node);
		return;
	}
	asking = arena_alloc(&request->arena, sizeof(*asking));
	if (!asking) {
		request_refuse_memory(request);
		return;
	}
	*asking = (struct asking){request, {.shard = request->worker->shard, .done = on_status}};
	request_hold(request);
	cluster_status_start(cluster, &asking->status);
}

const struct route admin_cluster_routes[] = {
	{ADMIN_ROUTE(HTTP_GET, "/admin/cluster", ACTION_VIEW, admin_cluster)},
	{0},
};
