/*
 * Every byte that is held for a caller counts against its team and workspace (core/held_bytes.h). A request's body, its
 * arena, its own parser and its unsent response count by themselves, until the request is freed. Other memory has to
 * name request->held where it is taken, or has a holding of its own if it outlives the request. While a request is
 * offloaded, its holding belongs to the offload thread.
 *
 * A refusal looks like a lack of memory to the code that asked. request_explain_error() makes it a 429.
 */
#ifndef ROUTE_SERVE_REQUEST_HELD_H
#define ROUTE_SERVE_REQUEST_HELD_H

#include "core/seeded_hash.h"
#include "route/serve/request/request.h"

/* A shard's first requests hold so much uncounted, so that ordinary calls write to nothing that shards share. */
enum { REQUEST_ALLOWANCE_BYTES = 192 * 1024, REQUESTS_WITH_ALLOWANCE = 128 };

struct held_owner request_find_owner(const struct holding *held); /* for request->held */

static inline struct held_owner workspace_held_owner(const struct services *services, const char *workspace)
{
	return (struct held_owner){
		.table = services->held, .id = seeded_hash(services->sketch_seed, slice_of_string(workspace))};
}

/* A workspace's keys without a team count as one team. */
static inline struct held_owner team_held_owner(const struct services *services, const struct key_settings *key)
{
	struct held_owner owner = workspace_held_owner(services, key->workspace);

	owner.workspace_id = owner.id;
	owner.id = seeded_hash(owner.workspace_id, slice_of_string(key->team ? key->team : "-"));
	return owner;
}

bool request_hold_in_crowd(struct request *request); /* for the next function */

static inline bool request_is_in_crowd(const struct request *request)
{
	return metric_get(&request->worker->metrics.in_flight) > REQUESTS_WITH_ALLOWANCE;
}

/* Call once the key is known. False: the request has waited for room in vain, or there is none even for a small one. */
static inline bool request_hold_first_bytes(struct request *request)
{
	return !request->held.refusal && (!request_is_in_crowd(request) || request_hold_in_crowd(request));
}

struct api_error held_error(struct request *request, enum held_refusal refusal);

/* Lets an error for lack of memory name its limit. If the call was paid for, it invites no retry. */
void request_explain_error(struct request *request, struct api_error *error);

void held_metrics_print(const struct services *services, const struct snapshot *snapshot, struct text *text);

#endif
