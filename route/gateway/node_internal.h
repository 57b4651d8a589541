/* What the files of a node share. */
#ifndef ROUTE_NODE_INTERNAL_H
#define ROUTE_NODE_INTERNAL_H

#include "core/spawner.h"
#include "route/gateway/cluster_calls.h"
#include "route/gateway/node.h"
#include "route/control/tenancy/tenancy.h"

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
	struct node_options options; /* except the settings: those are in `config` */
	struct snapshot *config;     /* built from the file alone; the tenancy has the current snapshot */
	struct spawner spawner;
	struct node_shard *shards;
	struct part_server *parts; /* NULL: no cluster */
	struct config_exchange *exchange;
	struct node_memory *memory;          /* NULL: it is not watched */
	uint64_t last_serial, oldest_serial; /* for the next reload's snapshot */
};

/* node_services.c. After a failure, node_close() closes what was opened. */
int node_open_services(struct node *node, char *why, size_t why_bytes);

/* node.c. The log's file, the OTLP receiver and the sinks change together or not at all. */
int node_configure_outputs(struct gateway *gateway, const struct settings *settings, char *why, size_t why_bytes);

/* node_shards.c. The context of these callbacks is the gateway. */
extern const struct tenancy_hooks node_tenancy_hooks;

#endif
