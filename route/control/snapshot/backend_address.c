/*
 * See backend_address.h. A shard keeps one host for each origin, over all snapshots. Its name is resolved when a call
 * finds the addresses old, so an unused backend costs no query and no timer.
 */
#include "route/control/snapshot/backend_address.h"

#include "core/clock.h"
#include "route/settings/projects.h"
#include "route/settings/proxy.h"
#include "route/settings/webhook_rule.h"

#include <stdlib.h>
#include <sys/param.h>

#include <xxhash.h>

#define STALE_USE_NS (60 * NS_PER_S) /* for so long after their time, addresses serve while new ones are asked for */
enum { SPARE_HOSTS_MAX = 32 };       /* that no backend holds; they keep their addresses for the next one */

struct backend_host {
	struct backend_host *next;      /* an older one */
	uint64_t holders;               /* the backends that have it in `hosts` */
	struct http_origin *configured; /* through the proxy that the rules choose; it identifies the host */
	struct http_origin *origin;     /* the one in use: a proxy is not asked for a loopback address */
	enum upstream_problem problem;
	uint64_t expires_ns;              /* 0: there has been no answer */
	char tunnel_to[INET6_ADDRSTRLEN]; /* the checked address for the proxy; empty: none */
	/* While its name is being resolved. */
	struct shard_snapshot *snapshot; /* a reference; NULL: no query is under way */
	struct backend backend;          /* a copy, since that of a hook ends with its call */
	struct resolve_query query;
	uint64_t name_expires_ns;
};

/* ---- origins ---- */

static const struct http_proxy *proxy_of(const struct shard_snapshot *snapshot, const struct backend *backend)
{
	const struct upstream_url *url = backend->url;

	return proxy_choose(upstream_proxy_rules(snapshot->shared->settings, backend->settings), url->tls,
		slice_of_string(url->host), url->port);
}

/* A guarded backend shares addresses and connections only with those under the same `private_networks.allow`. */
static void add_guard(const struct strings *allow, struct text *name)
{
	uint64_t hash = 0;

	for (unsigned i = 0; i < allow->count; i++)
		hash = XXH3_64bits_withSeed(allow->list[i], strlen(allow->list[i]), hash);
	text_literal(name, "guarded ");
	text_hex(name, &hash, sizeof(hash));
	text_char(name, ' ');
}

/* NULL: out of memory. */
static struct http_origin *find_origin(
	const struct shard_snapshot *snapshot, const struct backend *backend, const struct http_proxy *proxy)
{
	const char *server_name = backend->settings->tls_server_name;
	const struct upstream_url *url = backend->url;
	LOCAL_TEXT(name, 32 + RESOLVE_NAME_MAX);
	struct http_origin *origin;

	if (backend->allow)
		add_guard(backend->allow, &name);
	text_string(&name, url->host);
	origin = http_client_origin_via(snapshot->owner->client, text_slice(&name), url->port, backend->trust, proxy);
	if (origin && url->tls &&
		http_origin_set_tls(origin, snapshot->owner->tls, backend->issuers,
			slice_of_string(server_name ? server_name : url->host)) < 0)
		return NULL;
	return origin;
}

/* Tenants can name any number of addresses, one after the other. */
static void forget_spare_hosts(struct shard_snapshots *owner)
{
	unsigned spare_count = 0;

	for (struct backend_host **at = &owner->backend_hosts, *host; (host = *at);) {
		if (host->holders || host->snapshot || ++spare_count <= SPARE_HOSTS_MAX) {
			at = &host->next;
			continue;
		}
		*at = host->next;
		http_origin_give(host->configured);
		http_origin_give(host->origin == host->configured ? NULL : host->origin);
		free(host);
	}
}

static struct backend_host *find_host(const struct shard_snapshot *snapshot, const struct backend *backend)
{
	struct http_origin *origin = find_origin(snapshot, backend, proxy_of(snapshot, backend));
	struct backend_host *host = snapshot->owner->backend_hosts;

	while (host && host->configured != origin)
		host = host->next;
	if (host || !origin || !(host = calloc(1, sizeof(*host)))) {
		http_origin_give(origin);
		return host;
	}
	forget_spare_hosts(snapshot->owner);
	host->configured = origin;
	host->problem = UPSTREAM_UNRESOLVED;
	host->next = snapshot->owner->backend_hosts;
	snapshot->owner->backend_hosts = host;
	return host;
}

void backend_hosts_free(struct shard_snapshots *owner)
{
	for (struct backend_host *host = owner->backend_hosts, *next; host; host = next) {
		next = host->next;
		free(host);
	}
	owner->backend_hosts = NULL;
}

/* ---- names ---- */

static void resolve(struct backend_host *host, const char *name, uint16_t port, void (*done)(struct resolve_query *))
{
	const struct shard_snapshots *owner = host->snapshot->owner;

	host->query = (struct resolve_query){.shard = owner->shard, .done = done, .port = port};
	memcpy(host->query.name, name, strnlen(name, RESOLVE_NAME_MAX));
	if (resolve_known(&host->query) || !owner->resolver)
		done(&host->query);
	else
		resolve_start(owner->resolver, &host->query);
}

static uint64_t answer_expires_ns(const struct backend_host *host)
{
	return shard_now_ns(host->query.shard) + resolve_again_ns(&host->query);
}

/* A name that has no address now keeps those that it had. */
static void end_resolving(struct backend_host *host, enum upstream_problem problem)
{
	struct shard_snapshot *snapshot = host->snapshot;

	if (problem != UPSTREAM_UNRESOLVED || host->problem != UPSTREAM_READY)
		host->problem = problem;
	host->expires_ns = MIN(answer_expires_ns(host), host->name_expires_ns);
	host->snapshot = NULL;
	snapshot->owner->backend_queries--;
	shard_snapshot_give(snapshot);
}

static void use_addresses(struct backend_host *host, struct http_origin *origin)
{
	const struct resolve_query *query = &host->query;

	if (!origin || query->result != 0 || !query->count) {
		end_resolving(host, origin ? UPSTREAM_UNRESOLVED : UPSTREAM_NO_MEMORY);
		return;
	}
	http_origin_give(origin == host->origin && origin != host->configured ? origin : NULL); /* one hold will do */
	host->origin = origin;
	http_origin_set_addresses(origin, query->addresses, query->count);
	end_resolving(host, UPSTREAM_READY);
}

/* The next hop is the proxy if there is one, and else the URL's host. */
static void on_hop_resolved(struct resolve_query *query)
{
	struct backend_host *host = container_of(query, struct backend_host, query);

	use_addresses(host, host->configured);
}

/* Connections and tunnels use only the checked addresses, so DNS cannot change between the check and the call. */
static void on_guarded_resolved(struct resolve_query *query)
{
	struct backend_host *host = container_of(query, struct backend_host, query);
	const struct http_proxy *proxy = proxy_of(host->snapshot, &host->backend);
	bool has_address = query->result == 0 && query->count;

	host->name_expires_ns = answer_expires_ns(host);
	webhook_keep_allowed(host->backend.allow, query);
	if (!query->count)
		end_resolving(host, has_address ? UPSTREAM_FORBIDDEN : UPSTREAM_UNRESOLVED);
	else if (!proxy)
		use_addresses(host, host->configured);
	else if (webhook_choose_tunnel(query, host->tunnel_to))
		resolve(host, proxy->host, proxy->port, on_hop_resolved);
	else
		use_addresses(host, find_origin(host->snapshot, &host->backend, NULL));
}

static void begin_resolving(struct backend_host *host, struct shard_snapshot *snapshot, const struct backend *backend)
{
	const struct http_proxy *proxy = proxy_of(snapshot, backend);

	host->snapshot = shard_snapshot_borrow(snapshot);
	host->backend = *backend;
	host->name_expires_ns = UINT64_MAX;
	snapshot->owner->backend_queries++;
	if (backend->allow)
		resolve(host, backend->url->host, backend->url->port, on_guarded_resolved);
	else if (proxy)
		resolve(host, proxy->host, proxy->port, on_hop_resolved);
	else
		resolve(host, backend->url->host, backend->url->port, on_hop_resolved);
}

/* ---- for a call ---- */

enum upstream_problem backend_address_open(
	struct backend_address *address, struct shard_snapshot *snapshot, const struct backend *backend)
{
	struct backend_host **host = &backend->hosts[snapshot->owner->shard->index];

	if (backend->settings->lacks_secrets)
		return UPSTREAM_NO_SECRETS;
	if (backend->url->tls && !backend->issuers)
		return UPSTREAM_NO_TLS;
	if (!*host && (*host = find_host(snapshot, backend)))
		(*host)->holders++;
	*address = (struct backend_address){.snapshot = snapshot, .backend = backend, .host = *host};
	return *host ? UPSTREAM_READY : UPSTREAM_NO_MEMORY;
}

void backend_give_host(const struct backend *backend, const struct shard *shard)
{
	if (!backend->hosts || !backend->hosts[shard->index])
		return;
	backend->hosts[shard->index]->holders--;
	backend->hosts[shard->index] = NULL;
}

void backend_give_hosts(const struct shard_snapshots *owner, const struct snapshot *ended)
{
	if (!owner->backend_hosts) /* also after backend_hosts_free() */
		return;
	list_for_each (other, &owner->all, struct shard_snapshot, link)
		if (other->shared->backends == ended->backends)
			return;
	for (unsigned p = 0; p < ended->settings->project_count; p++) {
		const struct project_settings *project = &ended->settings->projects[p];
		const struct backend_group *group = backend_groups(ended->backends, project);

		for (unsigned i = 0; project_upstream(project, i); i++, group++) {
			backend_give_host(&group->token_endpoint, owner->shard);
			for (unsigned k = 0; k < group->count; k++)
				backend_give_host(&group->backends[k], owner->shard);
		}
	}
}

bool backend_address_is_coming(const struct backend_address *address, uint64_t now_ns)
{
	struct backend_host *host = address->host;

	if (now_ns < host->expires_ns)
		return false;
	if (!host->snapshot)
		begin_resolving(host, address->snapshot, address->backend);
	return host->snapshot && (host->problem != UPSTREAM_READY || now_ns >= host->expires_ns + STALE_USE_NS);
}

enum upstream_problem backend_address_aim(struct backend_address *address, struct http_call *call)
{
	memcpy(address->tunnel_to, address->host->tunnel_to, sizeof(address->tunnel_to));
	call->origin = address->host->origin;
	call->tunnel_to = address->tunnel_to[0] ? slice_of_string(address->tunnel_to) : SLICE_NONE;
	return address->host->problem;
}
