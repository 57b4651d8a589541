/*
 * A backend is one URL of a project: an MCP server, or one of the upstreams of an HTTP route. A snapshot has the table
 * of all of them, which is read-only but for what is indexed by shard. backend_address.h says how a shard finds one.
 */
#ifndef ROUTE_CONTROL_SNAPSHOT_BACKENDS_H
#define ROUTE_CONTROL_SNAPSHOT_BACKENDS_H

#include "route/routing/deployments/named_health.h"
#include "route/routing/health/retry_budget.h"
#include "route/settings/settings.h"

struct backend_table;
struct snapshot;
struct tls_client;

struct backend {
	const struct upstream_settings *settings;
	const struct upstream_url *url;
	struct slice authority;      /* as the Host header has it */
	struct slice header_lines;   /* Host, and the configured headers: secret */
	const struct strings *allow; /* the addresses are held to webhook_rule.h; NULL: any will do */
	struct tls_client *issuers;  /* NULL: plain HTTP, or no CA could be loaded */
	struct slice trust;          /* names the issuers */
	struct named_health *health; /* outlives the snapshot; its name is PROJECT/NAME/HOST:PORT */
	struct backend_host **hosts; /* by the shard's index; NULL until its first call */
};

/* The one backend of a server, or those of a route in their configured order. */
struct backend_group {
	struct backend *backends;
	unsigned count;
	struct backend token_endpoint;      /* of a server with `token_exchange`; it has no health */
	struct retry_budget *retry_budgets; /* by the shard's index */
};

/* `previous` may be NULL. The snapshot's settings, tenants and TLS outlive the table. NULL: out of memory. */
struct backend_table *backend_table_make(
	const struct snapshot *snapshot, const struct backend_table *previous, struct deployments *deployments);
void backend_table_free(struct backend_table *table); /* accepts NULL */

/* The groups of a project of the table's snapshot, by the index of the server or the route. */
const struct backend_group *backend_groups(const struct backend_table *table, const struct project_settings *project);

/*
 * Any tenant may have hooks, so theirs are made for each call. The caller adds `header_lines` and `hosts`. Any thread
 * may make one, but no shard if that would read the system's CAs.
 */
struct backend backend_of_hook(const struct snapshot *snapshot, const struct hook_settings *hook);
bool backend_of_hook_reads_files(const struct snapshot *snapshot, const struct hook_settings *hook);

#endif
