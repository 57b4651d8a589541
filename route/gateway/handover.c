#include "route/gateway/handover.h"

#include "core/clock.h"
#include "core/why.h"
#include "proto/http/server_relay.h"
#include "route/cluster/lifecycle.h"
#include "route/gateway/shard.h"
#include "route/gateway/meters.h"
#include "route/serve/accounts/accounts.h"
#include "route/serve/batches/batches.h"
#include "route/serve/residency/residency.h"
#include "route/metering/limits/accounts.h"
#include "route/control/tenancy/replication/replicator.h"
#include "route/control/tenancy/tenancy.h"
#include "store/succession.h"

#include <errno.h>
#include <stdio.h>
#include <time.h>

#define PAGES_WAIT_NS (2 * NS_PER_S)
#define CLUSTER_WAIT_NS (2 * NS_PER_S)
#define CATCH_UP_WAIT_NS (10 * NS_PER_S)

enum { CLUSTER_PAUSE_WAIT_S = 10 }; /* half for the cluster's users, the rest for the disk */

struct visit {
	struct gateway_shard *gs;
	void (*function)(struct gateway_shard *gs, void *context);
	void *context;
};

static void on_visit(void *context)
{
	const struct visit *visit = context;

	assert_on_shard(visit->gs->shard);
	visit->function(visit->gs, visit->context);
}

void gateway_each_shard(
	struct gateway *gateway, void (*function)(struct gateway_shard *gs, void *context), void *context)
{
	for (unsigned i = 0; i < gateway->services.shard_count; i++) {
		struct visit visit = {gateway_shard_at(gateway, i), function, context};

		shard_call(visit.gs->shard, on_visit, &visit);
	}
}

typedef void server_function(struct http_server *server);

static void on_servers(struct gateway_shard *gs, void *context)
{
	server_function **function = context;

	(*function)(gs->server);
	if (gs->admin_server)
		(*function)(gs->admin_server);
}

static void each_server(struct gateway *gateway, server_function *function)
{
	gateway_each_shard(gateway, on_servers, (void *)&function);
}

void gateway_announce_drain(struct gateway *gateway)
{
	each_server(gateway, http_server_end_keep_alive);
	atomic_store(&gateway->services.drain_announced, true);
}

/* Leaves new calls in the sockets' queues while the node cannot borrow yet. Its shards set their holds first. */
static void resume_cluster(struct gateway *gateway)
{
	struct cluster *cluster = gateway->services.cluster;
	uint64_t deadline_ns;

	while (gateway->sockets->paused && atomic_load(&gateway->services.shards_starting)) /* only for the store */
		nanosleep(&(struct timespec){.tv_nsec = NS_PER_MS}, NULL);
	deadline_ns = clock_monotonic_ns() + CLUSTER_WAIT_NS;
	cluster_speak(cluster);
	while (!cluster_speaks(cluster) && clock_monotonic_ns() < deadline_ns)
		nanosleep(&(struct timespec){.tv_nsec = NS_PER_MS}, NULL);
}

static bool pause_cluster(struct cluster *cluster)
{
	uint64_t deadline_ns = clock_monotonic_ns() + CLUSTER_PAUSE_WAIT_S * NS_PER_S;

	cluster_pause(cluster);
	while (!cluster_paused(cluster) && clock_monotonic_ns() < deadline_ns)
		nanosleep(&(struct timespec){.tv_nsec = NS_PER_MS}, NULL);
	return cluster_paused(cluster);
}

static void resume_jobs(struct gateway_shard *gs, void *)
{
	jobs_resume(gs->calls.jobs);
}

void handover_accept(struct gateway *gateway)
{
	limit_book_accounts(gateway->limits)->inheriting = false;
	if (CONFIG(MCP_GATEWAY))
		accounts_pause(gateway->services.accounts, false);
	if (CONFIG(CLUSTER) && gateway->services.cluster)
		resume_cluster(gateway);
	each_server(gateway, http_server_resume);
	gateway_each_shard(gateway, resume_jobs, NULL);
}

static void pause_shard(struct gateway_shard *gs, void *)
{
	gateway_shard_pause(gs);
}

static bool is_page(const struct http_request *http)
{
	const struct request *request = http->user;

	if (!request || !request->route)
		return false;
	if (request->route->begin && (request->route->subject == API_FILES || request->route->subject == API_BATCHES))
		return true;
	return request->identifying.waits ||
	       (!request->route->begin && !(CONFIG(CLUSTER) && residency_forwards(request)));
}

static void find_pages(struct gateway_shard *gs, void *found)
{
	if (http_server_any_unanswered(gs->server, is_page) ||
		(gs->admin_server && http_server_any_unanswered(gs->admin_server, is_page)))
		*(bool *)found = true;
}

/* Queries, changes, files, lookups of unknown keys and renewals need the databases, so they get a moment to finish. */
static void wait_for_pages(struct gateway *gateway)
{
	uint64_t deadline_ns = clock_monotonic_ns() + PAGES_WAIT_NS;

	for (;;) {
		bool found = CONFIG(MCP_GATEWAY) && !accounts_pause(gateway->services.accounts, true);

		gateway_each_shard(gateway, find_pages, &found);
		if (!found || clock_monotonic_ns() >= deadline_ns)
			return;
		nanosleep(&(struct timespec){.tv_nsec = NS_PER_MS}, NULL);
	}
}

/* The next process serves keys at once, so this one must have the revocations from before its start. */
static bool wait_for_catch_up(const struct tenancy *tenancy)
{
	uint64_t deadline_ns = clock_monotonic_ns() + CATCH_UP_WAIT_NS;

	while (replicator_is_behind(tenancy) && clock_monotonic_ns() < deadline_ns)
		nanosleep(&(struct timespec){.tv_nsec = NS_PER_MS}, NULL);
	return !replicator_is_behind(tenancy);
}

static void serve_again(struct handover *handover)
{
	shard_resume(&handover->tenancy);
	handover_accept(handover->gateway);
}

int handover_release(struct handover *handover, char *why, size_t why_bytes)
{
	struct gateway *gateway = handover->gateway;
	struct limit_accounts *accounts = limit_book_accounts(gateway->limits);
	int rc;

	if (accounts->overflowed)
		return fail_why(-ENOSPC, why, why_bytes, "more than %d budgets were used since the last restart",
			LIMIT_ACCOUNTS_MAX - 1);
	if (CONFIG(CLUSTER) && gateway->services.cluster && !wait_for_catch_up(gateway->services.tenancy))
		return fail_why(
			-ETIMEDOUT, why, why_bytes, "this node has not caught up with its cluster since its start");
	rc = store_flush(gateway->services.store, why, why_bytes);
	if (rc < 0)
		return rc;
	handover->paused_ns = clock_monotonic_ns();
	gateway_each_shard(gateway, pause_shard, NULL);
	wait_for_pages(gateway);
	if (CONFIG(CLUSTER) && gateway->services.cluster && !pause_cluster(gateway->services.cluster)) {
		snprintf(why, why_bytes, "the cluster's records were not stored within %d s", CLUSTER_PAUSE_WAIT_S);
		handover_accept(gateway);
		return -ETIMEDOUT;
	}
	shard_pause(tenancy_thread(gateway->services.tenancy), &handover->tenancy);
	limit_accounts_hand_over(accounts);
	meters_save(gateway);
	rc = store_release(gateway->services.store, why, why_bytes);
	if (rc < 0)
		serve_again(handover);
	return rc;
}

int handover_reclaim(struct handover *handover, char *why, size_t why_bytes)
{
	int rc = store_reclaim(handover->gateway->services.store, why, why_bytes);

	if (rc == 0)
		serve_again(handover);
	return rc;
}

static void retire_shard(struct gateway_shard *gs, void *)
{
	gs->webhooks.retired = true;
	jobs_stop(gs->calls.jobs);
}

void handover_retire(
	struct handover *handover, int (*forward)(void *context, struct store_sealed *asked), void *context)
{
	struct gateway *gateway = handover->gateway;

	atomic_store(&gateway->retired, true);
	limit_book_accounts(gateway->limits)->retired = true;
	if (CONFIG(CLUSTER) && gateway->services.cluster)
		cluster_retire(gateway->services.cluster);
	store_retire(gateway->services.store, forward, context);
	shard_resume(&handover->tenancy);
	each_server(gateway, http_server_retire);
	gateway_each_shard(gateway, retire_shard, NULL);
}

static void find_clients(struct gateway_shard *gs, void *found)
{
	if (!http_server_idle(gs->server) || (gs->admin_server && !http_server_idle(gs->admin_server)))
		*(bool *)found = true;
	if (CONFIG(CLUSTER) && gs->gateway->services.residency &&
		residency_relays(gs->gateway->services.residency, gs->shard))
		*(bool *)found = true;
}

bool handover_finished(struct gateway *gateway)
{
	bool found = false;

	gateway_each_shard(gateway, find_clients, &found);
	return !found;
}
