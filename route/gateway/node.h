/*
 * A gateway as one process runs it: store, resolver and shards, and the order in which they open and close. What the
 * process gets from outside (signals, a configuration file, processors) is its caller's, so that the program and the
 * simulation run the same.
 *
 *   node_open() -> node_start_shard() for each, then wait until it started and look at node_start_result()
 *   -> node_reload(), any number of times -> gateway_drain() -> gateway_drained() -> node_stop() -> node_close()
 *
 * When a step fails, what is open is drained and closed the same way. All calls are the control thread's.
 */
#ifndef ROUTE_NODE_H
#define ROUTE_NODE_H

#include "route/gateway/gateway.h"

struct node;

struct node_options {
	const char *name;                      /* in receipts; outlives the node */
	bool accept_loss; /* start with what damage has left of the store */
	const char *secret, *previous_secret;  /* of sealed content (store/sealed.h); NULL: none */
	struct settings *settings;             /* goes over to the node, also when opening fails */
	const struct gateway_sockets *sockets; /* filled in before the first shard starts; NULL: see gateway.h */
	void *accounts;                        /* the region of route/metering/limits/accounts.h; NULL: none */
	bool inherits_accounts;
	const struct cluster_sockets *cluster_sockets; /* of the process before; NULL: none */
	unsigned shard_count;
	size_t journal_bytes; /* of each shard */
	struct ring_options ring;
	uint32_t arena_blocks_kept;
	unsigned memory_shift; /* of each shard: see struct shard_options */
	uint64_t memory_bytes; /* that the process may use, of which tenants get shares; 0: any amount */
	struct reload_queue *reloads; /* the caller serves it; NULL: there is no file to read again */
	bool exchanges_config;        /* the caller serves node_config_exchange() */
	bool runs_weekly;             /* looks for recommendations, on a real thread that a simulation cannot have */
	int log_fd;                   /* -1: no log */
	/* In the shard's thread, once for each shard that was started. */
	void (*shard_started)(void *context);
	void *context;
};

/* *node is NULL only when memory is out: what was opened before a failure waits for node_close(). */
int node_open(struct node **node, const struct node_options *options, char *why, size_t why_bytes);

/* Opens shard `index` and starts it, pinned to `cpu` unless that is -1. */
int node_start_shard(struct node *node, unsigned index, int cpu, char *why, size_t why_bytes);

/* After options.shard_started: 0, or -errno and `why`. */
int node_start_result(const struct node *node, unsigned index, char *why, size_t why_bytes);

/*
 * Takes `settings` over, reads certificates again, and sends them on their way to the shards. -ENOMEM, -EINVAL: nothing
 * changes, and `why` says what is wrong.
 */
int node_reload(struct node *node, struct settings *settings, char *why, size_t why_bytes);
const struct settings *node_settings(const struct node *node);
const struct snapshot_tls *node_tls(const struct node *node); /* of these settings */
const struct deployment_view *node_deployments(const struct node *node); /* likewise */
bool node_lacks_embedder(const struct node *node);            /* which these settings need */

struct config_exchange *node_config_exchange(const struct node *node); /* NULL: there is no cluster */

/* To take a reload back. The second takes the reference over, and fails as node_reload() does. */
struct snapshot *node_borrow_config(const struct node *node);
int node_use_config(struct node *node, struct snapshot *config, char *why, size_t why_bytes);

/* Drained: ends the shards' threads, then resolver and store. */
void node_stop(struct node *node);
void node_close(struct node *node);

struct gateway *node_gateway(struct node *node);
struct shard *node_shard(struct node *node, unsigned index); /* NULL: not open */

#endif
