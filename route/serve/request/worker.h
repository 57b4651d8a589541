/* What the handler of a request can reach: the worker of its own shard, and the services that all shards share. */
#ifndef ROUTE_SERVE_REQUEST_WORKER_H
#define ROUTE_SERVE_REQUEST_WORKER_H

#include "core/metrics.h"
#include "core/offload.h"
#include "core/freelist.h"
#include "core/tcp_options.h"
#include "route/settings/settings.h"

#include <stdatomic.h>

struct node_memos {
	struct memo *request_parts; /* what guardrails and the cache key have computed; NULL: nothing is remembered */
	struct memo *prompt_counts; /* route/serve/model/billing/prompt_count.h */
	struct memo *prompt_turns;  /* route/serve/model/billing/prompt_miss.h */
	struct memo *passed_texts;  /* route/content/guardrails/hook_check.h */
	struct memo *restored;      /* route/content/guardrails/restored.h */
};

/* In a round, the control thread asks the providers for their lists of models again, and serves what is new. */
struct list_rounds {
	atomic_bool wanted;
	_Atomic uint64_t begun_count, ended_count;
};

/* Returns the `ended_count` from which on the models are at least as new as this moment. */
static inline uint64_t list_rounds_want(struct list_rounds *rounds)
{
	uint64_t count = atomic_load(&rounds->begun_count) + 1;

	atomic_store(&rounds->wanted, true);
	return count;
}

/* Set before the first shard starts and read-only afterwards, but for what is atomic. */
struct services {
	struct store *store;
	struct lockout *lockout; /* NULL: nobody is ever locked out */
	struct run_table *runs;
	struct refusals *refusals; /* NULL: none is kept */
	struct node_memos memos;
	struct guard_quotas *guard_quotas;
	struct tenancy *tenancy;
	struct shard *tenancy_thread;
	struct courier *courier;     /* NULL: no webhook is called */
	struct telemetry *telemetry; /* NULL: nothing is counted by model, or traced */
	struct semantic *semantic;
	struct cluster *cluster; /* NULL, like the next four: this node is alone */
	struct lone_waits *lone_waits;
	struct quota *quota;
	struct cluster_hints *cluster_hints;
	struct residency *residency;
	struct sinks *sinks;
	struct accounts *accounts;         /* NULL without CONFIG_MCP_GATEWAY */
	struct reload_queue *reloads;      /* NULL: there is no file to read again */
	struct peers *peers, *admin_peers; /* apart, so that an address's calls do not keep it from admin.address */
	struct cache_versions *cache_versions;
	struct device_codes *device_codes;
	struct held_bytes *held;      /* held.h; NULL: nothing is counted */
	struct held_bytes *unread;    /* likewise, for the socket buffers of the calls that wait for memory */
	struct held_bytes *mcp_lists; /* likewise, for the lists of the MCP servers that the admin API has added */
	struct offload offload;
	struct list_rounds list_rounds;
	struct slice node; /* this node's name in receipts */
	/* What `congestion: auto` gets; empty: the kernel has not said. */
	char upstream_congestion[TCP_CONGESTION_BYTES];
	uint64_t started_wall_ns;
	uint64_t sketch_seed; /* secret: route/serve/model/routing/sample.h */
	unsigned shard_count;
	atomic_bool drain_announced, draining; /* /readyz says 503; then calls are refused too */
	atomic_bool has_objects;               /* this node or another has stored a file or a batch at a provider */
	atomic_uint shards_starting;
	struct {
		struct weekly *weekly;    /* of recommendations */
		atomic_bool deciding;     /* on one of them */
		_Atomic(char *) openapi;  /* NULL: nobody has asked for it yet */
		atomic_uint report_count; /* route/admin/api/report.h */
	} admin;
	_Atomic(struct worker *) workers[SETTINGS_SHARDS_MAX]; /* by shard->index; NULL: it does not run */
	_Atomic uint32_t unpriced_models[SETTINGS_MODELS_MAX]; /* unpriced.h */
};

enum { STATUS_CLIENT_GONE = 499, STATUS_CLASSES = 6 };

/* The first digit of a status; 0 when the client left. */
static inline unsigned status_class(unsigned status)
{
	return status == STATUS_CLIENT_GONE ? 0 : status / 100 % STATUS_CLASSES;
}

struct worker_metrics {
	metric memory_waits;          /* room.h */
	metric pages[STATUS_CLASSES]; /* requests that are no model call */
	metric in_flight;
	metric connections, upstream_connections; /* open ones, a second ago */
};

/* It belongs to its shard's thread; any thread may read what is atomic. What it points to is borrowed. */
struct worker {
	struct services *services;
	struct shard *shard;
	struct shard_snapshot *snapshot; /* what a new request gets */
	struct json_parser *json;        /* "the view": one document at a time, of whichever request parsed last */
	struct log_writer *log;          /* NULL: no log */
	struct http_client *client;
	struct tenancy_shard *tenancy;
	struct limit_shard *limits;
	struct health_shard *health;
	struct webhook_shard *webhooks;
	struct freelist spare_requests;
	struct worker_metrics metrics;
	_Atomic uint64_t awaited_ns, awaited_bytes; /* of its latest wait for memory that asked in vain: room.h */
	size_t half_read_bytes;                     /* of its bodies that wait for memory */
	struct pace pace;                           /* of all that callers make the shard do */
};

#endif
