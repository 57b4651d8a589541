/* The jobs for a document: parsing it, work on it, and freeing its view, which takes milliseconds too. */
#include "route/attempt/large_json.h"

#include "proto/json/json_ahead.h"

#include <stdlib.h>

struct large_json {
	struct offload_job job;
	struct request *request;
	struct slice document;
	uint32_t values_max;
	struct json_ahead *ahead; /* NULL: memory was out, and the shard's own parse decides */
	unsigned holds;
	large_json_work *work;
	large_json_ready *ready;
	void *user;
};

static void parse(struct offload_job *job)
{
	struct large_json *large = container_of(job, struct large_json, job);

	large->ahead = json_ahead_parse(large->document, large->values_max);
}

static void lend(struct offload_job *job)
{
	struct large_json *large = container_of(job, struct large_json, job);
	struct request *request = large->request;

	if (large->ahead)
		json_ahead_lend(large->ahead, request->worker->json);
	large->ready(large->user, large);
	request_release(request);
}

bool large_json_start(
	struct request *request, struct slice document, uint32_t values_max, large_json_ready *ready, void *user)
{
	struct large_json *large = malloc(sizeof(*large));

	if (!large)
		return false;
	*large = (struct large_json){.job = {.run = parse, .done = lend},
		.request = request,
		.document = document,
		.values_max = values_max,
		.holds = 1,
		.ready = ready,
		.user = user};
	request_hold(request);
	offload_start(&request->worker->services->offload, request->worker->shard, &large->job);
	return true;
}

bool large_json_hold(struct large_json *large)
{
	if (!large->ahead || !json_ahead_is_shown(large->ahead, large->request->worker->json))
		return false;
	large->holds++;
	return true;
}

static void use(struct offload_job *job)
{
	struct large_json *large = container_of(job, struct large_json, job);

	large->work(large->user, json_ahead_view(large->ahead));
}

void large_json_use(struct large_json *large, large_json_work *work, large_json_ready *ready)
{
	struct worker *worker = large->request->worker;

	json_ahead_withdraw(large->ahead, worker->json);
	large->job.run = use;
	large->work = work;
	large->ready = ready;
	request_hold(large->request);
	offload_start(&worker->services->offload, worker->shard, &large->job);
}

static void discard(struct offload_job *job)
{
	struct large_json *large = container_of(job, struct large_json, job);

	json_ahead_free(large->ahead);
	free(large);
}

void large_json_drop(struct large_json *large)
{
	struct worker *worker = large->request->worker;

	if (--large->holds > 0)
		return;
	if (large->ahead)
		json_ahead_withdraw(large->ahead, worker->json);
	large->job = (struct offload_job){.run = discard};
	offload_start(&worker->services->offload, worker->shard, &large->job);
}
