/* Serving the description: see openapi.h. */
#include "route/admin/openapi/openapi.h"

#include "route/serve/request/respond.h"

#include <stdlib.h>

struct making {
	struct offload_job job;
	struct request *request; /* held */
	struct services *services;
	const struct route *const *const *rooms;
};

static void answer(struct request *request)
{
	const char *document = atomic_load(&request->worker->services->admin.openapi);

	if (document)
		request_answer(request, 200, MEDIA_JSON, slice_of_string(document));
	else
		request_refuse_memory(request);
}

static void make(struct offload_job *job)
{
	struct making *making = container_of(job, struct making, job);
	char *none = NULL,
	     *made = atomic_load(&making->services->admin.openapi) ? NULL : openapi_document(making->rooms);

	if (!atomic_compare_exchange_strong(&making->services->admin.openapi, &none, made))
		free(made);
}

static void on_made(struct offload_job *job)
{
	struct request *request = container_of(job, struct making, job)->request;

	if (!request->gone)
		answer(request);
	request_release(request);
}

void openapi_answer(struct request *request, route_rooms rooms)
{
	struct services *services = request->worker->services;
	struct making *making =
		atomic_load(&services->admin.openapi) ? NULL : arena_alloc(&request->arena, sizeof(*making));

	if (!making) {
		answer(request);
		return;
	}
	*making = (struct making){{.run = make, .done = on_made}, request, services, rooms};
	request_hold(request);
	offload_start(&services->offload, request->worker->shard, &making->job);
}
