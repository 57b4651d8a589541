/*
 * A gateway's part in a hand-over to another process (docs/production.md). These run in the control thread, and
 * block.
 *
 *   old: handover_release() -> handover_retire() -> handover_finished() -> gateway_drain(); or -> handover_reclaim()
 *   new: opened with sockets->paused -> handover_accept()
 */
#ifndef ROUTE_GATEWAY_HANDOVER_H
#define ROUTE_GATEWAY_HANDOVER_H

#include "core/shard_pause.h"
#include "route/gateway/gateway.h"

struct handover {
	struct gateway *gateway;
	struct shard_pause tenancy;
	uint64_t paused_ns; /* since when new calls wait */
};

/* Like the functions of these names in store/succession.h. Between them, calls in flight go on and new ones wait. */
int handover_release(struct handover *handover, char *why, size_t why_bytes);
int handover_reclaim(struct handover *handover, char *why, size_t why_bytes);
void handover_retire(
	struct handover *handover, int (*forward)(void *context, struct store_sealed *asked), void *context);

bool handover_finished(struct gateway *gateway); /* no client is connected any more */
void handover_accept(struct gateway *gateway);

/* Runs `function` in each shard's thread, one after the other. */
struct gateway_shard;
void gateway_each_shard(
	struct gateway *gateway, void (*function)(struct gateway_shard *gs, void *context), void *context);

/* /readyz turns 503 and connections end after their next answer, but calls are still served. */
void gateway_announce_drain(struct gateway *gateway);

#endif
