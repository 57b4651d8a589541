/* A node's configuration, at the start and at each reload: see node.h. */
#include "route/gateway/node_internal.h"

#include "core/clock.h"
#include "core/kconfig.h"
#include "route/cluster/lifecycle.h"
#include "route/content/semantic/semantic.h"
#include "route/gateway/issuers.h"
#include "route/gateway/renewals.h"
#include "route/outputs/sinks/sinks.h"
#include "route/control/snapshot/tls.h"
#include "route/outputs/telemetry/exporter.h"
#include "route/settings/body_limits.h"
#include "tls/ticket.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

static bool use_log_file(struct log *log, const char *file, char *why, size_t why_bytes)
{
	int rc = log ? log_use_file(log, file) : 0;

	if (rc < 0)
		snprintf(why, why_bytes, "cannot open log.file %s: %s", file, strerror(-rc));
	return rc >= 0;
}

int node_configure_outputs(struct gateway *gateway, const struct settings *settings, char *why, size_t why_bytes)
{
	struct courier_change *change = courier_change_make(gateway->services.courier, settings->proxy.rules);
	struct export_target *target = change ? export_target_make(gateway->exporter, &settings->telemetry, why, why_bytes) : NULL;
	struct sink_set *sinks = target ? sink_set_make(gateway->services.sinks, settings, why, why_bytes) : NULL;

	if (sinks && use_log_file(gateway->log, settings->log.file, why, why_bytes)) {
		courier_change_send(change);
		exporter_configure(gateway->exporter, target);
		sinks_configure(sinks);
		model_series_announce(gateway->services.telemetry->series, settings);
		return 0;
	}
	if (!change)
		snprintf(why, why_bytes, "out of memory");
	courier_change_free(change);
	sink_set_free(sinks);
	export_target_free(target);
	return -EINVAL;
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
	rand_system(&made->gateway.services.sketch_seed, sizeof(made->gateway.services.sketch_seed));
	if (CONFIG(TLS))
		made->gateway.tickets = tls_tickets_make();
	if (deployments_open(&made->gateway.deployments, options->shard_count) < 0) {
		settings_free(options->settings);
		return -ENOMEM;
	}
	body_limits_derive(&options->settings->http, options->memory_shift, options->memory_bytes);
	made->config = snapshot_make(options->settings, made->gateway.deployments, made->gateway.tickets, why, why_bytes);
	made->shards = calloc(options->shard_count, sizeof(*made->shards));
	if (!made->config || !made->shards)
		return made->config ? -ENOMEM : -EINVAL;
	learn_expiry(made);
	return node_open_services(made, why, why_bytes);
}

const struct settings *node_settings(const struct node *node)
{
	return node->config->settings;
}

bool node_lacks_embedder(const struct node *node)
{
	const struct cache_settings *cache = &node_settings(node)->cache;

	return CONFIG(SEMANTIC_CACHE) && cache->semantic && !cache->embedding_model && !semantic_has_embedder(node->gateway.services.semantic);
}

const struct deployment_view *node_deployments(const struct node *node)
{
	return node->config->deployments;
}

const struct snapshot_tls *node_tls(const struct node *node)
{
	return node->config->tls;
}

int node_reload(struct node *node, struct settings *settings, char *why, size_t why_bytes)
{
	struct snapshot *config;

	body_limits_derive(&settings->http, node->options.memory_shift, node->options.memory_bytes);
	config = snapshot_make(settings, node->gateway.deployments, node->gateway.tickets, why, why_bytes);
	if (!config)
		return -EINVAL;
	config->serial = ++node->last_serial;
	config->oldest_serial = node->oldest_serial;
	return node_use_config(node, config, why, why_bytes);
}

struct config_exchange *node_config_exchange(const struct node *node)
{
	return node->exchange;
}

struct snapshot *node_borrow_config(const struct node *node)
{
	return snapshot_borrow(node->config);
}

int node_use_config(struct node *node, struct snapshot *config, char *why, size_t why_bytes)
{
	const struct settings *settings = config->settings;

	if (node_configure_outputs(&node->gateway, settings, why, why_bytes) < 0) {
		snapshot_give(&config);
		return -EINVAL;
	}
	if ((CONFIG(CLUSTER) && node->gateway.services.cluster &&
		    cluster_reload(node->gateway.services.cluster, &settings->cluster) < 0) ||
		!renewals_bind(node->gateway.renewals, config->settings) ||
		(CONFIG(TLS) && !issuers_bind(node->gateway.issuers, &config->settings->access.callers))) {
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

struct gateway *node_gateway(struct node *node)
{
	return &node->gateway;
}
