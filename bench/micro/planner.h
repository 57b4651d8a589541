/* A parsed call with only the state that planning needs. bench/tests/run runs every step once. */
#ifndef BENCH_MICRO_PLANNER_H
#define BENCH_MICRO_PLANNER_H

#include "route/serve/model/routing/routing.h"
#include "route/serve/model/shard.h"

struct planner {
	struct services services;
	struct shard shard;
	struct call_shard calls;
	struct model_shard models;
	struct request request;
	struct deployments *deployments;
	struct limit_book *limits;
	struct snapshot *snapshot;
	struct model_call *call;
	struct slice body;
};

/* Takes zeroed memory, and owns the settings, which may be NULL. Call planner_close() either way. */
bool planner_open(struct planner *planner, struct settings *settings, size_t request_bytes, struct slice model);
void planner_close(struct planner *planner);

/* Forgets the last plan and its memory. */
void planner_rewind(struct planner *planner);

#endif
