/* A call to plan again and again: see planner.h. */
#include "bench/micro/planner.h"

#include "route/serve/request/authenticate.h"

#include "bench/micro/micro.h"

enum { VIEW_BYTES_MAX = 1 << 20, ARENA_BLOCKS_KEPT = 16 };

static bool open_snapshot(struct planner *planner, struct settings *settings)
{
	char why[256];

	if (deployments_open(&planner->deployments, 1) < 0) {
		settings_free(settings);
		return false;
	}
	planner->snapshot = snapshot_make(settings, planner->deployments, NULL, why, sizeof(why));
	planner->limits = limit_book_open(1);
	if (!planner->snapshot || !planner->limits)
		return false;
	return snapshot_bind_declared(planner->snapshot, planner->limits);
}

bool planner_open(struct planner *planner, struct settings *settings, size_t request_bytes, struct slice model)
{
	struct request *request = &planner->request;

	arena_pool_init(&planner->shard.arenas, ARENA_BLOCKS_KEPT);
	arena_init(&request->arena, &planner->shard.arenas, REQUEST_ARENA_BYTES_MAX);
	rand_seed(&planner->shard.rand, 1);
	if (!settings || !open_snapshot(planner, settings) || model_shard_init(&planner->models, &planner->calls) < 0)
		return false;
	planner->calls.worker = (struct worker){
		.services = &planner->services, .shard = &planner->shard, .json = json_parser_open(VIEW_BYTES_MAX)};
	request->worker = &planner->calls.worker;
	request->snapshot = planner->snapshot;
	request->settings = settings;
	request_set_key(request, &settings->keys[0]);
	planner->body = micro_request(request_bytes);
	planner->call = model_call_make(request, API_CHAT_COMPLETIONS);
	if (!planner->call || !planner->body.data || !request->worker->json)
		return false;
	planner->call->payload.body = planner->body;
	planner->call->model_name = model;
	return payload_read(&planner->call->payload, &planner->call->base.error);
}

void planner_rewind(struct planner *planner)
{
	arena_fini(&planner->request.arena);
	arena_init(&planner->request.arena, &planner->shard.arenas, REQUEST_ARENA_BYTES_MAX);
	planner->call->choice = (struct call_choice){0};
	planner->call->payload.chat = NULL;
	planner->call->payload.chat_current = false;
}

void planner_close(struct planner *planner)
{
	if (planner->call)
		model_call_free(&planner->request);
	model_shard_fini(&planner->models);
	json_parser_close(planner->calls.worker.json);
	snapshot_give(&planner->snapshot);
	if (planner->limits)
		limit_book_close(planner->limits);
	deployments_close(planner->deployments);
	arena_fini(&planner->request.arena);
	arena_pool_fini(&planner->shard.arenas);
	free((char *)planner->body.data);
}
