/* The order in which a node's services open, stop and close. */
#include "core/why.h"
#include "route/gateway/node_internal.h"

#include "core/heap.h"
#include "core/kconfig.h"
#include "proto/http/server_peers.h"
#include "route/content/cache/storage.h"
#include "route/cluster/config_exchange.h"
#include "route/cluster/lifecycle.h"
#include "route/gateway/shard.h"
#include "route/gateway/issuers.h"
#include "route/gateway/meters.h"
#include "route/gateway/renewals.h"
#include "route/gateway/service.h"
#include "route/admin/fanout/fanout.h"
#include "route/admin/recommendations/weekly.h"
#include "route/metering/limits/accounts.h"
#include "route/metering/limits/cluster.h"
#include "route/metering/limits/refusals.h"
#include "route/metering/limits/reset.h"
#include "route/metering/limits/user.h"
#include "route/metering/runs/table.h"
#include "route/outputs/notify/courier.h"
#include "route/outputs/notify/watch.h"
#include "route/content/guardrails/quota.h"
#include "route/content/memo/memo.h"
#include "route/content/semantic/semantic.h"
#include "route/outputs/sinks/sinks.h"
#include "tls/rand_pool.h"
#include "route/outputs/telemetry/exporter.h"
#include "route/control/access/lockout.h"
#include "route/serve/accounts/accounts.h"
#include "route/serve/local/device_codes.h"
#include "route/serve/mcp_servers/servers.h"
#include "tls/ticket.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

static struct webhook_shard *watch_sender(void *context)
{
	struct gateway *gateway = context;
	struct gateway_shard *gs = gateway_shard_at(gateway, 0);

	return gs && !atomic_load(&gs->drained) ? &gs->webhooks : NULL;
}

static bool senders_drained(void *context)
{
	struct gateway *gateway = context;

	return gateway_shards_drained(gateway) && (!gateway->renewals || renewals_stop(gateway->renewals)) &&
	       (!CONFIG(TLS) || !gateway->issuers || issuers_stop(gateway->issuers)) &&
	       (!gateway->exporter || exporter_flush(gateway->exporter));
}

static bool shards_drained(void *gateway)
{
	return gateway_shards_drained(gateway);
}

static int open_telemetry(struct node *node, char *why, size_t why_bytes)
{
	struct gateway *gateway = &node->gateway;

	gateway->services.telemetry = telemetry_open(gateway->services.node, gateway->services.shard_count);
	gateway->exporter = exporter_open(gateway->services.telemetry, gateway->services.courier);
	if (!gateway->services.telemetry || !gateway->exporter)
		return fail_why(-ENOMEM, why, why_bytes, "out of memory");
	return node_configure_outputs(gateway, node->config->settings, why, why_bytes);
}

static int open_shared(struct node *node, char *why, size_t why_bytes)
{
	struct services *services = &node->gateway.services;
	uint64_t seed;

	rand_system(&seed, sizeof(seed));
	services->peers = peers_open(seed);
	services->admin_peers = peers_open(seed);
	node->parts = CONFIG(CLUSTER) && services->cluster ? part_server_open(services, service_snapshot) : NULL;
	node->gateway.mcp_registry = CONFIG(MCP_GATEWAY) ? mcp_registry_open() : NULL;
	if (!services->peers || !services->admin_peers || (services->cluster && !node->parts) ||
		(CONFIG(MCP_GATEWAY) && !node->gateway.mcp_registry))
		return fail_why(-ENOMEM, why, why_bytes, "out of memory");
	return offload_open(&services->offload, (services->shard_count + 1) / 2, &node->spawner,
		node->options.ring.without, why, why_bytes);
}

static int open_semantic(struct node *node, char *why, size_t why_bytes)
{
	const struct cache_settings *settings = &node->config->settings->cache;
	struct services *services = &node->gateway.services;
	struct semantic_options options = {.offload = &services->offload,
		.table_file = settings->table_file,
		.encoder_file = settings->encoder_file,
		.log = node->gateway.log,
		.spawner = &node->spawner,
		.ring_without = node->options.ring.without};

	return semantic_open(&services->semantic, &options, why, why_bytes);
}

/* The tenancy has already copied the upstreams that keep stored restrictions. Its projects begin with the file's. */
static void share_token_slots(const struct settings *file, const struct settings *in_force)
{
	const struct upstream_settings *upstream;

	for (unsigned p = 0; p < file->project_count; p++)
		for (unsigned i = 0; (upstream = project_upstream(&file->projects[p], i)); i++)
			project_upstream(&in_force->projects[p], i)->credential.slot = upstream->credential.slot;
}

/* After the outputs, which give the courier its proxy. */
static int open_renewals(struct node *node, char *why, size_t why_bytes)
{
	struct gateway *gateway = &node->gateway;

	gateway->renewals = renewals_open(gateway->services.courier, gateway->deployments);
	if (!gateway->renewals || !renewals_bind(gateway->renewals, node->config->settings))
		return fail_why(-ENOMEM, why, why_bytes, "out of memory");
	share_token_slots(node->config->settings, tenancy_config(gateway->services.tenancy)->settings);
	return 0;
}

/* Likewise. */
static int open_issuers(struct node *node, char *why, size_t why_bytes)
{
	struct gateway *gateway = &node->gateway;

	if (!CONFIG(TLS))
		return 0;
	gateway->issuers = issuers_open(gateway->services.courier, gateway->services.store);
	if (gateway->issuers && issuers_bind(gateway->issuers, &node->config->settings->access.callers))
		return 0;
	return fail_why(-ENOMEM, why, why_bytes, "out of memory");
}

enum { MCP_LISTS_MEMORY_PARTS = 8, PASSED_TEXTS_MEMORY_PARTS = 64, PASSED_TEXTS_BYTES_MAX = 128 << 20 };
/* A conversation of 500 kB takes about 25 kB, and a memo begins to forget when it is half full. */
enum { REQUEST_PARTS_MEMORY_PARTS = 32, REQUEST_PARTS_BYTES_MAX = 64 << 20 };

static uint64_t memory_bytes_of(const struct node *node)
{
	return node->options.memory_bytes ? node->options.memory_bytes : UINT64_MAX;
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
		.deployments = gateway->deployments,
		.base = &node->config->ref,
		.hooks = &node_tenancy_hooks,
		.memory_bytes = memory_bytes_of(node),
		.context = gateway,
		.ring_without = node->options.ring.without};
	struct courier_options courier = {.name = "courier",
		.log = gateway->log,
		.spawner = &node->spawner,
		.ring_without = node->options.ring.without,
		.senders_drained = senders_drained,
		.context = gateway};
	int rc;

	if (watch_open(&gateway->watch, &watch) < 0 ||
		(node->options.runs_weekly && weekly_open(&gateway->services.admin.weekly, gateway->services.store,
						      gateway->log, gateway->services.cluster != NULL) < 0))
		return fail_why(-EIO, why, why_bytes, "the store cannot be read");
	/* The tenancy's thread sweeps the accounts from its first tick on. */
	if (CONFIG(MCP_GATEWAY) && accounts_open(&gateway->services, gateway->log) < 0)
		return fail_why(-EIO, why, why_bytes, "the accounts at MCP servers cannot be read");
	if (device_codes_open(&gateway->services) < 0)
		return fail_why(-ENOMEM, why, why_bytes, "memory is out");
	limit_users_fit_memory(gateway->limits, node->options.memory_bytes);
	held_bytes_set_bound(gateway->services.mcp_lists, memory_bytes_of(node) / MCP_LISTS_MEMORY_PARTS);
	rc = tenancy_open(&gateway->services.tenancy, &tenancy, why, why_bytes);
	if (rc < 0)
		return rc;
	gateway->services.tenancy_thread = tenancy_thread(gateway->services.tenancy);
	rc = open_shared(node, why, why_bytes);
	if (rc < 0)
		return rc;
	rc = CONFIG(SEMANTIC_CACHE) ? open_semantic(node, why, why_bytes) : 0;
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
	rc = sinks_open(&gateway->services.sinks, gateway->services.store, gateway->services.node,
		CONFIG(CLUSTER) && gateway->services.cluster ? cluster_self(gateway->services.cluster)->id : 0,
		&courier, why, why_bytes);
	if (rc < 0)
		return rc;
	sinks_learn_workspaces(gateway->services.sinks, snapshot_of(tenancy_config(gateway->services.tenancy))->keys);
	rc = open_telemetry(node, why, why_bytes);
	if (rc == 0)
		rc = open_renewals(node, why, why_bytes);
	return rc < 0 ? rc : open_issuers(node, why, why_bytes);
}

static bool disable(void *context, struct slice, struct slice name)
{
	struct node *node = context;

	return deployments_set_disabled(node->gateway.deployments, name, true) == 0;
}

static bool share_accounts(struct node *node)
{
	const struct services *services = &node->gateway.services;

	if (CONFIG(CLUSTER) && services->cluster &&
		!limit_book_join(node->gateway.limits, services->cluster, services->store))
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
		.takes_over = node->options.inherits_accounts,
		.store = node->gateway.services.store,
		.log = node->gateway.log,
		.ring_without = node->options.ring.without,
		.shards_drained = shards_drained,
		.context = &node->gateway};
	int rc;

	if (!CONFIG(CLUSTER) || !settings->cluster.enabled)
		return 0;
	rc = cluster_open(&node->gateway.services.cluster, &options, why, why_bytes);
	if (rc < 0 || !node->options.exchanges_config)
		return rc;
	node->exchange = config_exchange_open(node->gateway.services.cluster);
	snprintf(why, why_bytes, "out of memory");
	return node->exchange ? 0 : -ENOMEM;
}

int node_open_services(struct node *node, char *why, size_t why_bytes)
{
	const struct settings *settings = node->config->settings;
	struct store_options options = {.data_dir = settings->data_dir,
		.durability = settings->disk.durability,
		.shard_count = node->options.shard_count,
		.journal_bytes = node->options.journal_bytes,
		.ring_without = node->options.ring.without,
		.node = node->options.name,
		.started_wall_ns = node->gateway.services.started_wall_ns,
		.is_alone = !CONFIG(CLUSTER) || !settings->cluster.enabled,
		.accept_loss = node->options.accept_loss,
		.secret = node->options.secret,
		.previous_secret = node->options.previous_secret};
	int rc = 0;

	if (node->options.log_fd >= 0)
		rc = log_open(&node->gateway.log, settings->log.level, settings->log.format, node->options.log_fd);
	if (rc < 0)
		return fail_why(rc, why, why_bytes, "log: %s", strerror(-rc));
	rc = spawner_open(&node->spawner, node->gateway.log, node->options.ring.without, why, why_bytes);
	if (rc < 0)
		return rc;
	options.disk_reserve_bytes = settings->disk.reserve_bytes;
	options.log = node->gateway.log;
	options.spawner = &node->spawner;
	rc = store_open(&node->gateway.services.store, &options, why, why_bytes);
	if (rc < 0)
		return rc;
	rc = records_read(node->gateway.services.store, RECORDS_DISABLED, slice_of(NULL, 0), false, disable, node);
	if (rc < 0)
		return fail_why(rc, why, why_bytes, "the store cannot be read: %s", strerror(-rc));
	rc = open_cluster(node, why, why_bytes);
	if (rc < 0)
		return rc;
	node->gateway.limits = limit_book_open(node->options.shard_count);
	node->gateway.services.lockout = lockout_open();
	node->gateway.services.runs = run_table_open();
	node->gateway.services.refusals = heap_table(sizeof(struct refusals));
	node->gateway.services.memos.request_parts = memo_open(
		MEMO_FOR_VALUES, MIN(memory_bytes_of(node) / REQUEST_PARTS_MEMORY_PARTS, REQUEST_PARTS_BYTES_MAX));
	node->gateway.services.memos.prompt_counts = memo_open(MEMO_FOR_VALUES, 0);
	node->gateway.services.memos.prompt_turns = memo_open(MEMO_FOR_VALUES, 0);
	node->gateway.services.memos.restored = memo_open(MEMO_FOR_VALUES, 0);
	node->gateway.services.memos.passed_texts = memo_open(
		MEMO_FOR_NAMES, MIN(memory_bytes_of(node) / PASSED_TEXTS_MEMORY_PARTS, PASSED_TEXTS_BYTES_MAX));
	node->gateway.services.guard_quotas = calloc(1, sizeof(struct guard_quotas));
	node->gateway.services.cache_versions = heap_table(sizeof(struct cache_versions));
	node->gateway.services.held = heap_table(sizeof(struct held_bytes));
	node->gateway.services.unread = heap_table(sizeof(struct held_bytes));
	node->gateway.services.mcp_lists = heap_table(sizeof(struct held_bytes));
	if (!node->gateway.limits || !share_accounts(node) || !node->gateway.services.lockout ||
		!node->gateway.services.runs || !node->gateway.services.memos.prompt_counts ||
		!node->gateway.services.memos.prompt_turns || !node->gateway.services.cache_versions ||
		!node->gateway.services.held || !node->gateway.services.unread || !node->gateway.services.mcp_lists ||
		!node->gateway.services.memos.request_parts || !node->gateway.services.memos.passed_texts ||
		!node->gateway.services.memos.restored || !node->gateway.services.guard_quotas ||
		!node->gateway.services.refusals)
		return fail_why(-ENOMEM, why, why_bytes, "out of memory");
	rc = limit_book_load(node->gateway.limits, node->gateway.services.store);
	if (rc < 0)
		return fail_why(
			rc, why, why_bytes, "the budgets' resets and time zones cannot be read: %s", strerror(-rc));
	meters_restore(&node->gateway, node->options.inherits_accounts);
	rc = open_threads(node, why, why_bytes);
	if (rc < 0 || !CONFIG(CLUSTER) || !node->gateway.services.cluster)
		return rc;
	rc = cluster_calls_open(&node->cluster_calls, &node->gateway, why, why_bytes);
	if (rc == 0 && node->options.inherits_accounts)
		meters_restore_totals(&node->gateway);
	return rc < 0 ? rc : cluster_start(node->gateway.services.cluster, node->gateway.resolver, why, why_bytes);
}

void node_stop(struct node *node)
{
	spawner_stop(&node->spawner);
	for (unsigned i = 0; node->shards && i < node->options.shard_count; i++) {
		struct node_shard *own = &node->shards[i];

		if (own->shard.running) {
			shard_stop(&own->shard);
			shard_join(&own->shard);
		}
	}
	sinks_stop(node->gateway.services.sinks);
	offload_stop(&node->gateway.services.offload);
	if (CONFIG(SEMANTIC_CACHE))
		semantic_stop(node->gateway.services.semantic);
	if (node->gateway.services.courier)
		courier_stop(node->gateway.services.courier);
	if (node->gateway.services.tenancy)
		tenancy_stop(node->gateway.services.tenancy);
	weekly_stop(node->gateway.services.admin.weekly);
	if (CONFIG(CLUSTER) && node->gateway.services.cluster)
		cluster_stop(node->gateway.services.cluster);
	if (node->gateway.resolver)
		resolver_close(node->gateway.resolver);
	if (node->gateway.limits && node->gateway.services.store)
		limit_book_clear_idle_slots(node->gateway.limits);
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
		rand_pool_detach(&own->shard.rand);
		if (own->open)
			shard_close(&own->shard);
	}
	offload_close(&node->gateway.services.offload);
	free(node->gateway.services.admin.openapi);
	if (CONFIG(SEMANTIC_CACHE))
		semantic_close(node->gateway.services.semantic);
	if (CONFIG(MCP_GATEWAY)) {
		mcp_registry_close(node->gateway.mcp_registry);
		accounts_close(node->gateway.services.accounts);
	}
	device_codes_close(node->gateway.services.device_codes);
	peers_close(node->gateway.services.peers);
	peers_close(node->gateway.services.admin_peers);
	courier_close(node->gateway.services.courier);
	sinks_close(node->gateway.services.sinks);
	exporter_close(node->gateway.exporter);
	telemetry_close(node->gateway.services.telemetry);
	watch_close(node->gateway.watch);
	weekly_close(node->gateway.services.admin.weekly);
	tenancy_close(node->gateway.services.tenancy);
	snapshot_give(&node->config);
	renewals_close(node->gateway.renewals);
	if (CONFIG(TLS))
		issuers_close(node->gateway.issuers);
	deployments_close(node->gateway.deployments);
	if (node->gateway.limits)
		limit_book_close(node->gateway.limits);
	free(node->gateway.services.cache_versions);
	free(node->gateway.services.held);
	free(node->gateway.services.unread);
	free(node->gateway.services.mcp_lists);
	free(node->memory);
	if (CONFIG(CLUSTER)) {
		cluster_close(node->gateway.services.cluster);
		config_exchange_close(node->exchange);
	}
	lockout_close(node->gateway.services.lockout);
	run_table_close(node->gateway.services.runs);
	free(node->gateway.services.refusals);
	memo_close(node->gateway.services.memos.request_parts);
	memo_close(node->gateway.services.memos.prompt_counts);
	memo_close(node->gateway.services.memos.prompt_turns);
	memo_close(node->gateway.services.memos.passed_texts);
	memo_close(node->gateway.services.memos.restored);
	free(node->gateway.services.guard_quotas);
	if (CONFIG(TLS))
		tls_tickets_free(node->gateway.tickets);
	spawner_close(&node->spawner);
	if (node->gateway.log)
		log_close(node->gateway.log);
	free(node->parts);
	free(node->shards);
	if (CONFIG(CLUSTER))
		cluster_calls_close(&node->gateway);
	free(node);
}
