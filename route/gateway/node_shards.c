/* A node's shards: their start, and how the tenancy's thread reaches them. */
#include "route/gateway/node_internal.h"

#include "route/cluster/lifecycle.h"
#include "route/gateway/shard.h"
#include "route/cluster/members.h"
#include "route/metering/limits/bind.h"
#include "route/metering/limits/recount.h"
#include "route/metering/limits/reset.h"
#include "route/metering/runs/table.h"
#include "route/outputs/notify/watch.h"
#include "route/outputs/sinks/sinks.h"
#include "route/serve/accounts/accounts.h"
#include "route/serve/batches/batches.h"
#include "route/admin/recommendations/weekly.h"
#include "tls/rand_pool.h"
#include "store/interim.h"

#include <assert.h>
#include <stdio.h>

/* A receipt does not say whether its user has signed in, and only then is a run theirs. */
static void book_interrupted_runs(const struct services *services)
{
	uint32_t now_s = (uint32_t)(clock_wall_ns() / NS_PER_S);
	struct run_id id = {0};

	for (const struct interrupted_call *call = store_interrupted_runs(services->store); call; call = call->next) {
		if (call->user.size && run_id_of(call->key_id, call->user, call->run, &id) &&
			run_table_book_interrupted(services->runs, &id, now_s, call->nusd))
			continue;
		if (run_id_of(call->key_id, SLICE(""), call->run, &id))
			run_table_book_interrupted(services->runs, &id, now_s, call->nusd);
	}
}

/* The file is large, so it is made only once a key needs it. After a failure, the next change tries again. */
static void map_runs(struct gateway *gateway, const struct settings *settings)
{
	const struct services *services = &gateway->services;
	const struct run_table_options options = {.data_dir = settings->data_dir,
		.node = CONFIG(CLUSTER) && services->cluster ? cluster_self(services->cluster)->id : 0,
		.inherited = store_oldest_start_ns(services->store) != 0,
		.start_s = limit_book_release_time_s(gateway->limits, clock_wall_ns())};
	const bool was_mapped = run_table_is_mapped(services->runs);
	int rc = run_table_map(services->runs, &options);
	struct log_writer *writer = rc != 0 && gateway->log ? log_writer_open(gateway->log) : NULL;

	if (rc == 0 && !was_mapped && !options.inherited && settings_estimate(settings))
		book_interrupted_runs(services);
	if (writer && rc > 0)
		log_say(writer, LOG_WARN, "data_dir/runs was damaged and is replaced, so all runs start from zero",
			NULL, 0);
	else if (writer)
		log_event(writer, LOG_ERROR,
			"data_dir/runs cannot be made or read, so the calls of runs with limits are refused",
			LOG_TEXT("error", slice_of_string(strerror(-rc))));
}

static struct settings_ref *make_snapshot(void *context, const struct tenancy_version *version)
{
	struct gateway *gateway = context;
	struct settings_ref *made =
		snapshot_make_version(version, gateway->deployments, gateway->limits, gateway->services.store);

	if (made && gateway->limits->bounds_runs)
		map_runs(gateway, snapshot_of(made)->settings);
	return made;
}

static void tell_sinks(void *context, struct settings_ref *current)
{
	sinks_learn_workspaces(((struct gateway *)context)->services.sinks, snapshot_of(current)->keys);
}

static struct gateway_shard *started_shard(struct gateway *gateway, unsigned index)
{
	struct gateway_shard *gs = gateway_shard_at(gateway, index);

	assert(gs); /* all have started, and none closes before the tenancy's thread has ended */
	return gs;
}

static struct shard *shard_at(void *context, unsigned index)
{
	return started_shard(context, index)->shard;
}

static int configure_shard(void *context, unsigned index, struct settings_ref *config, void *spare)
{
	return gateway_shard_configure(started_shard(context, index), snapshot_of(config), spare);
}

static void run_watch(void *context, struct shard *shard, struct settings_ref *current)
{
	struct gateway *gateway = context;

	if (!atomic_load(&gateway->retired))
		watch_look(gateway->watch, shard, snapshot_of(current));
}

static struct log *log_of(void *context)
{
	return ((struct gateway *)context)->log;
}

/* The first shard sends them, so what holds at the start waits for the shards. */
static void tell_alerts(struct gateway *gateway, struct shard *shard, const struct snapshot *current)
{
	if (!gateway_shard_at(gateway, 0))
		return;
	gateway->next_alerts_ns = shard_now_ns(shard) + NS_PER_S;
	watch_outages(gateway->watch, shard, current->deployments, gateway->services.node);
	alarms_look(gateway, shard, current->settings);
}

static void run_tick(void *context, struct shard *shard, struct settings_ref *current)
{
	struct gateway *gateway = context;

	if (atomic_load(&gateway->retired))
		return;
	limit_recount(&(struct limit_binder){gateway->limits, current->settings, gateway->services.store,
			      snapshot_of(current)->limits},
		shard);
	limit_book_store(gateway->limits, gateway->services.store, shard);
	if (current->settings->telemetry.alerts.webhook_url && gateway->next_alerts_ns <= shard_now_ns(shard))
		tell_alerts(gateway, shard, snapshot_of(current));
	if (CONFIG(MCP_GATEWAY))
		accounts_tick(gateway->services.accounts, shard, snapshot_of(current));
	if (gateway->services.admin.weekly)
		weekly_tick(gateway->services.admin.weekly, shard, snapshot_of(current));
}

const struct tenancy_hooks node_tenancy_hooks = {.make_snapshot = make_snapshot,
	.log = log_of,
	.shard = shard_at,
	.configure = configure_shard,
	.spare_bytes = sizeof(struct shard_snapshot),
	.workspaces_changed = tell_sinks,
	.watch = run_watch,
	.tick = run_tick};

/*
 * Requests of other nodes need the shards, and the escrow needs their holds (route/metering/limits/hold.h). With
 * inherited sockets, the node begins to gossip in handover_accept().
 */
static void on_ready(void *context)
{
	struct gateway *gateway = context;
	bool is_last = atomic_fetch_sub(&gateway->services.shards_starting, 1) == 1;

	if (is_last && CONFIG(CLUSTER) && gateway->services.cluster && !(gateway->sockets && gateway->sockets->paused))
		cluster_speak(gateway->services.cluster);
}

static void on_start(struct shard *shard)
{
	struct node_shard *own = container_of(shard, struct node_shard, shard);
	struct node *node = own->node;

	own->result = gateway_shard_open(&own->gateway_shard, &node->gateway, shard,
		snapshot_of(tenancy_config(node->gateway.services.tenancy)), own->why, sizeof(own->why));
	tenancy_shard_started(node->gateway.services.tenancy);
	if (own->result == 0 && node->gateway.services.cluster &&
		!limit_book_accounts(node->gateway.limits)->inheriting)
		jobs_when_held(own->gateway_shard->calls.jobs, on_ready, &node->gateway);
	else if (own->result == 0)
		on_ready(&node->gateway);
	node->options.shard_started(node->options.context);
}

int node_start_shard(struct node *node, unsigned index, int cpu, char *why, size_t why_bytes)
{
	struct node_shard *own = &node->shards[index];
	struct shard_options options = {.name = "shard",
		.index = index,
		.cpu = cpu,
		.ring = node->options.ring,
		.arena_blocks_kept = node->options.arena_blocks_kept,
		.memory_shift = node->options.memory_shift,
		.on_start = on_start};
	int rc;

	assert(index < node->options.shard_count && !own->open);
	rand_system(&options.seed, sizeof(options.seed));
	own->node = node;
	rc = shard_open(&own->shard, &options, why, why_bytes);
	if (rc < 0)
		return rc;
	own->open = true;
	rc = rand_pool_attach(&own->shard.rand) ? shard_start(&own->shard) : -ENOMEM;
	if (rc < 0)
		snprintf(why, why_bytes, "thread: %s", strerror(-rc));
	return rc;
}

int node_start_result(const struct node *node, unsigned index, char *why, size_t why_bytes)
{
	const struct node_shard *own = &node->shards[index];

	if (own->result < 0)
		snprintf(why, why_bytes, "%s", own->why);
	return own->result;
}

struct shard *node_shard(struct node *node, unsigned index)
{
	assert(index < node->options.shard_count);
	return node->shards[index].open ? &node->shards[index].shard : NULL;
}
