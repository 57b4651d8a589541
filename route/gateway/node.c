/* The order in which a gateway's parts open and close: see node.h. */
#include "route/gateway/node.h"

#include "core/clock.h"
#include "core/kconfig.h"
#include "proto/http/http_server_peers.h"
#include "route/cache/storage.h"
#include "route/cluster/lifecycle.h"
#include "route/gateway/cluster_calls.h"
#include "route/gateway/gateway_shard.h"
#include "route/gateway/service.h"
#include "route/gather/gather.h"
#include "route/limits/limit_accounts.h"
#include "route/limits/limit_cluster.h"
#include "route/notify/courier.h"
#include "route/notify/watch.h"
#include "route/semantic/semantic.h"
#include "route/sinks/sinks.h"
#include "route/snapshot/snapshot_tls.h"
#include "route/telemetry/exporter.h"
#include "route/tenancy/lockout.h"
#include "route/tenancy/tenancy.h"
#include "tls/ticket.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

struct node_shard {
	struct shard shard;
	struct node *node;
	struct gateway_shard *gateway_shard;
	int result;
	char why[256];
	bool open;
};

struct node {
	struct gateway gateway;
	struct cluster_calls cluster_calls;
	struct node_options options; /* but for the settings, which are the configuration's */
	struct snapshot *config;     /* of the configuration alone: the current one is the tenancy's */
	struct node_shard *shards;
	struct part_server *parts; /* NULL: no cluster */
};

static struct settings_ref *make_snapshot(void *context, const struct tenancy_version *version)
{
	struct gateway *gateway = context;

	return snapshot_make_version(version, gateway->fleet, gateway->limits, gateway->services.store);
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
	return gateway_shard_snapshoture(started_shard(context, index), snapshot_of(config), spare);
}

static void run_watch(void *context, struct shard *shard, struct settings_ref *current)
{
	struct gateway *gateway = context;

	if (!atomic_load(&gateway->retired))
		watch_look(gateway->watch, shard, snapshot_of(current));
}

static const struct tenancy_hooks tenancy_hooks = {.make_snapshot = make_snapshot,
	.shard = shard_at,
	.configure = configure_shard,
	.spare_bytes = sizeof(struct shard_snapshot),
	.watch = run_watch};

static struct webhook_shard *watch_sender(void *context)
{
	struct gateway *gateway = context;
	struct gateway_shard *gs = gateway_shard_at(gateway, 0);

	return gs && !atomic_load(&gs->drained) ? &gs->webhooks : NULL;
}

static bool senders_drained(void *context)
{
	struct gateway *gateway = context;

	return gateway_shards_drained(gateway) && (!gateway->exporter || exporter_flush(gateway->exporter));
}

static bool shards_drained(void *gateway)
{
	return gateway_shards_drained(gateway);
}

static bool use_log_file(struct log *log, const char *file, char *why, size_t why_bytes)
{
	int rc = log ? log_use_file(log, file) : 0;

	if (rc < 0)
		snprintf(why, why_bytes, "cannot open log.file %s: %s", file, strerror(-rc));
	return rc >= 0;
}

/* The log's file, the OTLP receiver and the sinks change together or not at all. */
static int configure_outputs(struct gateway *gateway, const struct settings *settings, char *why, size_t why_bytes)
{
	struct export_target *target = export_target_make(&settings->telemetry, why, why_bytes);
	struct sink_set *sinks = target ? sink_set_make(gateway->services.sinks, settings, why, why_bytes) : NULL;

	if (sinks && use_log_file(gateway->log, settings->log.file, why, why_bytes)) {
		exporter_configure(gateway->exporter, target);
		sinks_configure(sinks);
		return 0;
	}
	sink_set_free(sinks);
	export_target_free(target);
	return -EINVAL;
}

static int open_telemetry(struct node *node, char *why, size_t why_bytes)
{
	struct gateway *gateway = &node->gateway;

	gateway->services.telemetry = telemetry_open(gateway->services.node, gateway->services.shard_count);
	gateway->exporter = exporter_open(gateway->services.telemetry, gateway->services.courier);
	if (!gateway->services.telemetry || !gateway->exporter) {
		snprintf(why, why_bytes, "out of memory");
		return -ENOMEM;
	}
	return configure_outputs(gateway, node->config->settings, why, why_bytes);
}

static int open_shared(struct node *node, char *why, size_t why_bytes)
{
	struct services *services = &node->gateway.services;
	uint64_t seed;

	rand_system(&seed, sizeof(seed));
	services->peers = peers_open(seed);
	services->admin_peers = peers_open(seed);
	node->parts = services->cluster ? part_server_open(services, service_snapshot) : NULL;
	if (!services->peers || !services->admin_peers || (services->cluster && !node->parts)) {
		snprintf(why, why_bytes, "out of memory");
		return -ENOMEM;
	}
	return offload_open(
		&services->offload, (services->shard_count + 1) / 2, node->options.ring.without, why, why_bytes);
}

/* The table is mapped whether or not it is used, since a key may turn the semantic cache on at any time. */
static int open_semantic(struct node *node, char *why, size_t why_bytes)
{
	struct services *services = &node->gateway.services;
	const char *path = node->config->settings->cache.table_file;
	const struct embedder *embedder;
	int rc = embedder_open(&embedder, path);

	if (rc < 0 && path) {
		snprintf(why, why_bytes, "cache.semantic.table_file %s: %s", path,
			rc == -EINVAL ? "it is no embedder table of this version" : strerror(-rc));
		return rc;
	}
	services->semantic = semantic_open(&services->offload, embedder);
	if (services->semantic)
		return 0;
	snprintf(why, why_bytes, "out of memory");
	return -ENOMEM;
}

static int open_threads(struct node *node, char *why, size_t why_bytes)
{
	struct gateway *gateway = &node->gateway;
	struct watch_options watch = {.store = gateway->services.store,
		.node = gateway->services.node,
		.escrow = limit_book_escrow(gateway->limits),
		.sender = watch_sender,
		.context = gateway};
	struct tenancy_options tenancy = {.store = gateway->services.store,
		.shard_count = gateway->services.shard_count,
		.cluster = gateway->services.cluster,
		.fleet = gateway->fleet,
		.base = &node->config->ref,
		.hooks = &tenancy_hooks,
		.context = gateway,
		.ring_without = node->options.ring.without};
	struct courier_options courier = {.name = "courier",
		.log = gateway->log,
		.ring_without = node->options.ring.without,
		.senders_drained = senders_drained,
		.context = gateway};
	int rc;

	if (watch_open(&gateway->watch, &watch) < 0) {
		snprintf(why, why_bytes, "the store cannot be read");
		return -EIO;
	}
	rc = tenancy_open(&gateway->services.tenancy, &tenancy, why, why_bytes);
	if (rc < 0)
		return rc;
	gateway->services.tenancy_thread = tenancy_thread(gateway->services.tenancy);
	rc = open_shared(node, why, why_bytes);
	if (rc < 0)
		return rc;
	rc = open_semantic(node, why, why_bytes);
	if (rc < 0)
		return rc;
	rc = resolver_open(&gateway->resolver, why, why_bytes);
	if (rc < 0)
		return rc;
	courier.resolver = gateway->resolver;
	rc = courier_open(&gateway->services.courier, &courier, why, why_bytes);
	if (rc < 0)
		return rc;
	courier.name = "sinks";
	courier.senders_drained = shards_drained;
	rc = sinks_open(&gateway->services.sinks, gateway->services.store, &courier, why, why_bytes);
	return rc < 0 ? rc : open_telemetry(node, why, why_bytes);
}

static bool disable(void *context, struct slice id, struct slice name)
{
	struct node *node = context;

	(void)id;
	return fleet_set_disabled(node->gateway.fleet, name, true) == 0;
}

static bool share_accounts(struct node *node)
{
	const struct services *services = &node->gateway.services;

	if (services->cluster && !limit_book_join(node->gateway.limits, services->cluster, services->store))
		return false;
	return !node->options.accounts || limit_accounts_share(limit_book_accounts(node->gateway.limits),
						  node->options.accounts, node->options.inherits_accounts);
}

static int open_cluster(struct node *node, char *why, size_t why_bytes)
{
	const struct settings *settings = node->config->settings;
	struct cluster_options options = {.settings = &settings->cluster,
		.name = node->options.name,
		.region = settings->region,
		.inherited = node->options.cluster_sockets,
		.store = node->gateway.services.store,
		.log = node->gateway.log,
		.ring_without = node->options.ring.without,
		.shards_drained = shards_drained,
		.context = &node->gateway};

	if (!CONFIG(CLUSTER) || !settings->cluster.enabled)
		return 0;
	return cluster_open(&node->gateway.services.cluster, &options, why, why_bytes);
}

static int open_services(struct node *node, char *why, size_t why_bytes)
{
	const struct settings *settings = node->config->settings;
	struct store_options options = {.data_dir = settings->data_dir,
		.durability = settings->durability,
		.shard_count = node->options.shard_count,
		.journal_bytes = node->options.journal_bytes,
		.ring_without = node->options.ring.without,
		.node = node->options.name,
		.started_wall_ns = node->gateway.services.started_wall_ns,
		.secret = node->options.secret,
		.previous_secret = node->options.previous_secret};
	int rc = 0;

	if (node->options.log_fd >= 0)
		rc = log_open(&node->gateway.log, settings->log.level, settings->log.format, node->options.log_fd);
	if (rc < 0) {
		snprintf(why, why_bytes, "log: %s", strerror(-rc));
		return rc;
	}
	options.disk_reserve_bytes = settings->disk_reserve_bytes;
	options.log = node->gateway.log;
	rc = store_open(&node->gateway.services.store, &options, why, why_bytes);
	if (rc < 0)
		return rc;
	rc = records_read(node->gateway.services.store, RECORDS_DISABLED, slice_of(NULL, 0), false, disable, node);
	if (rc < 0) {
		snprintf(why, why_bytes, "the store cannot be read: %s", strerror(-rc));
		return rc;
	}
	rc = open_cluster(node, why, why_bytes);
	if (rc < 0)
		return rc;
	node->gateway.limits = limit_book_open(node->options.shard_count);
	node->gateway.services.lockout = lockout_open();
	node->gateway.services.cache_versions = calloc(1, sizeof(struct cache_versions));
	if (!node->gateway.limits || !share_accounts(node) || !node->gateway.services.lockout ||
		!node->gateway.services.cache_versions) {
		snprintf(why, why_bytes, "out of memory");
		return -ENOMEM;
	}
	rc = open_threads(node, why, why_bytes);
	if (rc == 0 && node->gateway.services.cluster)
		rc = cluster_calls_open(&node->cluster_calls, &node->gateway, why, why_bytes);
	if (rc == 0 && node->gateway.services.cluster)
		rc = cluster_start(node->gateway.services.cluster, node->gateway.resolver, why, why_bytes);
	return rc;
}

static void learn_expiry(struct node *node)
{
	int64_t not_after_s = CONFIG(TLS) ? snapshot_tls_not_after_s(node->config->tls) : INT64_MAX;

	atomic_store(&node->gateway.tls_not_after_s, not_after_s);
}

int node_open(struct node **node, const struct node_options *options, char *why, size_t why_bytes)
{
	struct node *made = calloc(1, sizeof(*made));

	assert(options->shard_count > 0 && options->shard_count <= SETTINGS_SHARDS_MAX);
	*node = made;
	snprintf(why, why_bytes, "out of memory");
	if (!made) {
		settings_free(options->settings);
		return -ENOMEM;
	}
	made->options = *options;
	made->options.settings = NULL;
	made->gateway.sockets = options->sockets;
	made->gateway.services.node = slice_of_string(options->name);
	made->gateway.services.shard_count = options->shard_count;
	made->gateway.services.shards_starting = options->shard_count;
	made->gateway.services.reloads = options->reloads;
	made->gateway.services.started_wall_ns = clock_wall_ns();
	if (CONFIG(TLS))
		made->gateway.tickets = tls_tickets_make();
	if (fleet_open(&made->gateway.fleet, options->shard_count) < 0) {
		settings_free(options->settings);
		return -ENOMEM;
	}
	made->config = snapshot_make(options->settings, made->gateway.fleet, made->gateway.tickets, why, why_bytes);
	made->shards = calloc(options->shard_count, sizeof(*made->shards));
	if (!made->config || !made->shards)
		return made->config ? -ENOMEM : -EINVAL;
	learn_expiry(made);
	return open_services(made, why, why_bytes);
}

/* Requests of other nodes need the shards. In a hand-over, the node speaks from handover_accept() on. */
static void on_all_started(struct gateway *gateway)
{
	if (gateway->services.cluster && !(gateway->sockets && gateway->sockets->paused))
		cluster_speak(gateway->services.cluster);
}

static void on_start(struct shard *shard)
{
	struct node_shard *own = container_of(shard, struct node_shard, shard);
	struct node *node = own->node;

	own->result = gateway_shard_open(&own->gateway_shard, &node->gateway, shard,
		snapshot_of(tenancy_config(node->gateway.services.tenancy)), own->why, sizeof(own->why));
	tenancy_shard_started(node->gateway.services.tenancy);
	if (own->result == 0 && atomic_fetch_sub(&node->gateway.services.shards_starting, 1) == 1)
		on_all_started(&node->gateway);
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
		.on_start = on_start};
	int rc;

	assert(index < node->options.shard_count && !own->open);
	rand_system(&options.seed, sizeof(options.seed));
	own->node = node;
	rc = shard_open(&own->shard, &options, why, why_bytes);
	if (rc < 0)
		return rc;
	own->open = true;
	rc = shard_start(&own->shard);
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

const struct settings *node_settings(const struct node *node)
{
	return node->config->settings;
}

bool node_lacks_embedder(const struct node *node)
{
	const struct cache_settings *cache = &node_settings(node)->cache;

	return cache->semantic && !cache->embedding_model && !semantic_has_embedder(node->gateway.services.semantic);
}

const struct fleet_view *node_fleet(const struct node *node)
{
	return node->config->fleet;
}

const struct snapshot_tls *node_tls(const struct node *node)
{
	return node->config->tls;
}

int node_reload(struct node *node, struct settings *settings, char *why, size_t why_bytes)
{
	struct snapshot *config = snapshot_make(settings, node->gateway.fleet, node->gateway.tickets, why, why_bytes);

	if (!config)
		return -EINVAL;
	if (configure_outputs(&node->gateway, settings, why, why_bytes) < 0) {
		snapshot_give(&config);
		return -EINVAL;
	}
	if (node->gateway.services.cluster && cluster_reload(node->gateway.services.cluster, &settings->cluster) < 0) {
		snprintf(why, why_bytes, "out of memory");
		snapshot_give(&config);
		return -ENOMEM;
	}
	if (tenancy_reload(node->gateway.services.tenancy, settings_ref_borrow(&config->ref)) < 0) {
		struct snapshot *borrowed = config;

		snprintf(why, why_bytes, "out of memory");
		snapshot_give(&borrowed);
		snapshot_give(&config);
		return -ENOMEM;
	}
	if (node->gateway.log)
		log_set(node->gateway.log, settings->log.level, settings->log.format);
	snapshot_give(&node->config);
	node->config = config;
	learn_expiry(node);
	return 0;
}

void node_stop(struct node *node)
{
	for (unsigned i = 0; node->shards && i < node->options.shard_count; i++) {
		struct node_shard *own = &node->shards[i];

		if (own->shard.running) {
			shard_stop(&own->shard);
			shard_join(&own->shard);
		}
	}
	sinks_stop(node->gateway.services.sinks);
	offload_stop(&node->gateway.services.offload);
	if (node->gateway.services.courier)
		courier_stop(node->gateway.services.courier);
	if (node->gateway.services.tenancy)
		tenancy_stop(node->gateway.services.tenancy);
	if (node->gateway.services.cluster)
		cluster_stop(node->gateway.services.cluster);
	if (node->gateway.resolver)
		resolver_close(node->gateway.resolver);
	if (node->gateway.services.store)
		store_close(node->gateway.services.store);
	node->gateway.resolver = NULL;
	node->gateway.services.store = NULL;
}

void node_close(struct node *node)
{
	for (unsigned i = 0; node->shards && i < node->options.shard_count; i++) {
		struct node_shard *own = &node->shards[i];

		if (own->gateway_shard)
			gateway_shard_close(own->gateway_shard);
		if (own->open)
			shard_close(&own->shard);
	}
	offload_close(&node->gateway.services.offload);
	free(node->gateway.services.openapi);
	semantic_close(node->gateway.services.semantic);
	peers_close(node->gateway.services.peers);
	peers_close(node->gateway.services.admin_peers);
	courier_close(node->gateway.services.courier);
	sinks_close(node->gateway.services.sinks);
	exporter_close(node->gateway.exporter);
	telemetry_close(node->gateway.services.telemetry);
	watch_close(node->gateway.watch);
	tenancy_close(node->gateway.services.tenancy);
	snapshot_give(&node->config);
	fleet_close(node->gateway.fleet);
	if (node->gateway.limits)
		limit_book_close(node->gateway.limits);
	free(node->gateway.services.cache_versions);
	cluster_close(node->gateway.services.cluster);
	lockout_close(node->gateway.services.lockout);
	if (CONFIG(TLS))
		tls_tickets_free(node->gateway.tickets);
	if (node->gateway.log)
		log_close(node->gateway.log);
	free(node->parts);
	free(node->shards);
	cluster_calls_close(&node->gateway);
	free(node);
}

struct gateway *node_gateway(struct node *node)
{
	return &node->gateway;
}

struct shard *node_shard(struct node *node, unsigned index)
{
	assert(index < node->options.shard_count);
	return node->shards[index].open ? &node->shards[index].shard : NULL;
}
