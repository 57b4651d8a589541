#include "route/serve/mcp_servers/server.h"

#include "core/clock.h"
#include "core/seeded_hash.h"
#include "route/control/endpoints/endpoint_table.h"
#include "route/control/snapshot/backends.h"
#include "route/serve/mcp_servers/notification.h"
#include "route/serve/mcp_servers/personal.h"
#include "route/serve/mcp_servers/sessions.h"

#include <assert.h>
#include <stdlib.h>

#define FINISH_NS NS_PER_S /* how long a stop waits for servers to end their sessions */

static uint64_t mix(uint64_t hash, const char *string)
{
	return seeded_hash(hash, slice_of(string, strlen(string) + 1));
}

uint32_t mcp_server_tag(const struct mcp_server_settings *server)
{
	return (uint32_t)mix(mix(0, server->upstream.name), server->url);
}

/* What decides who the gateway is to the server. A new client secret does not. */
static uint64_t mix_identity(uint64_t hash, const struct identity_settings *identity)
{
	const char *const parts[] = {identity->token_url, identity->audience, identity->scope, identity->tenant_id,
		identity->client_id, identity->credentials_file, identity->credentials_json, identity->resource};

	for (size_t i = 0; identity->given && i < countof(parts); i++)
		hash = mix(hash + identity->source, parts[i] ? parts[i] : "");
	return hash;
}

/* Lists and sessions outlast a change of the configuration while this stays the same. */
static uint64_t fingerprint(const struct mcp_servers *own, const struct project_settings *project,
	const struct mcp_server_settings *settings)
{
	const struct upstream_settings *upstream = &settings->upstream;
	uint64_t hash = own->worker->services->sketch_seed + settings->max_tools;

	hash = mix(hash, upstream->full_name); /* Two projects with the same server must not share its sessions. */
	hash = mix(mix(mix(hash, project->workspace), settings->url), settings->prefix);
	for (unsigned i = 0; i < upstream->header_count; i++)
		hash = mix(mix(hash, upstream->headers[i].name), upstream->headers[i].value);
	for (unsigned i = 0; i < settings->tools.count; i++)
		hash = mix(hash, settings->tools.list[i]);
	for (unsigned i = 0; i < settings->forward_headers.count; i++)
		hash = mix(hash + 1, settings->forward_headers.list[i]);
	hash = mix(hash, settings->caller_header ? settings->caller_header : "");
	return mix_identity(hash, &upstream->credential.identity);
}

static struct mcp_server **bucket_of(struct mcp_servers *own, const char *name)
{
	return &own->buckets[seeded_hash(0, slice_of_string(name)) % MCP_SERVER_BUCKETS];
}

static void bind_to(struct mcp_server *server, struct shard_snapshot *snapshot, const struct project_settings *project,
	unsigned index)
{
	struct shard_snapshot *old = server->snapshot;

	server->snapshot = shard_snapshot_borrow(snapshot);
	server->project = project;
	server->settings = &project->servers[index];
	server->backend = backend_groups(snapshot->shared->backends, project)[index].backends;
	if (old)
		shard_snapshot_give(old);
}

/* Moves the server to the current configuration, or marks it as removed. */
static void follow_current(struct mcp_server *server)
{
	struct mcp_servers *own = server->own;
	const struct key_settings member = {.workspace = server->project->workspace};
	const struct project_settings *project =
		project_find(own->current->shared->endpoints, slice_of_string(server->project->id), &member);
	const struct mcp_shared *common = server->shared->owner.common ? server->shared->owner.common : server->shared;

	for (unsigned i = 0; project && i < project->server_count; i++) {
		if (strcmp(project->servers[i].upstream.full_name, common->name) == 0 &&
			fingerprint(own, project, &project->servers[i]) == common->fingerprint) {
			bind_to(server, own->current, project, i);
			server->removed = server->personal && server->personal->has_left;
			return;
		}
	}
	server->removed = true;
	mcp_watch_stop(server);
}

static struct mcp_server *add(struct mcp_servers *own, struct shard_snapshot *snapshot,
	const struct project_settings *project, unsigned index, struct mcp_shared *shared, struct mcp_server **bucket)
{
	struct mcp_server *server = shared ? calloc(1, sizeof(*server)) : NULL;

	if (!server) {
		if (shared)
			mcp_shared_give(own->registry, shared, true);
		return NULL;
	}
	server->own = own;
	server->shared = shared;
	server->bucket = bucket;
	server->tag = mcp_server_tag(&project->servers[index]);
	bind_to(server, snapshot, project, index);
	follow_current(server);
	list_append(&own->all, &server->link);
	server->next = *bucket;
	*bucket = server;
	return server;
}

struct mcp_server *mcp_server_get(struct mcp_servers *own, struct shard_snapshot *snapshot,
	const struct project_settings *project, unsigned index)
{
	const struct mcp_server_settings *settings = &project->servers[index];
	const char *name = settings->upstream.full_name;

	assert(index < project->server_count);
	for (struct mcp_server *server = *bucket_of(own, name); server; server = server->next)
		if (server->settings == settings ||
			(strcmp(server->shared->name, name) == 0 &&
				server->shared->fingerprint == fingerprint(own, project, settings)))
			return server;
	return add(own, snapshot, project, index,
		mcp_shared_borrow(own->registry, name, fingerprint(own, project, settings), NULL),
		bucket_of(own, name));
}

struct mcp_server *mcp_server_add_like(
	const struct mcp_server *common, struct mcp_shared *shared, struct mcp_server **bucket)
{
	return add(common->own, common->snapshot, common->project,
		(unsigned)(common->settings - common->project->servers), shared, bucket);
}

struct mcp_servers *mcp_servers_open(
	struct worker *worker, struct mcp_registry *registry, struct shard_snapshot *current)
{
	struct mcp_servers *own = calloc(1, sizeof(*own));

	if (!own)
		return NULL;
	own->worker = worker;
	own->registry = registry;
	own->current = current;
	own->personal_counts.seed = worker->services->sketch_seed;
	list_init(&own->all);
	list_init(&own->waits);
	list_init(&own->notifications);
	list_init(&own->streams);
	timer_init(&own->stream_timer, mcp_streams_tick);
	mcp_fetch_ahead(own, false);
	return own;
}

void mcp_servers_configure(struct mcp_servers *own, struct shard_snapshot *current, bool reloaded)
{
	own->current = current;
	own->configuration_count++;
	own->registry->generation++;
	list_for_each (server, &own->all, struct mcp_server, link) {
		follow_current(server);
		if (reloaded)
			mcp_shared_expire_all(own->registry, server->shared);
	}
	mcp_fetch_ahead(own, reloaded);
}

/* The last shard to let go of a server ends its sessions first, unless there is no time for that. */
static void drop(struct mcp_server *server, bool at_once)
{
	struct mcp_server **at = server->bucket;

	if (!mcp_shared_give(server->own->registry, server->shared, at_once)) {
		mcp_sessions_end_idle(server, 0);
		return;
	}
	while (*at != server)
		at = &(*at)->next;
	*at = server->next;
	list_remove(&server->link);
	for (unsigned kind = 0; kind < MCP_LIST_KINDS; kind++)
		mcp_list_give(server->copies[kind].list);
	mcp_personal_free(server);
	shard_snapshot_give(server->snapshot);
	free(server);
}

void mcp_servers_sweep(struct mcp_servers *own)
{
	for (struct list *link = own->all.next, *next; !own->draining && link != &own->all; link = next) {
		struct mcp_server *server = container_of(link, struct mcp_server, link);

		next = link->next;
		if (server->personal)
			mcp_personal_sweep(server);
		if (server->removed && !server->holds)
			drop(server, false);
		else
			mcp_sessions_end_idle(server, MCP_SESSION_IDLE_NS);
	}
}

void mcp_servers_drain(struct mcp_servers *own)
{
	own->draining = true;
	list_for_each (server, &own->all, struct mcp_server, link)
		mcp_watch_stop(server);
}

bool mcp_servers_finish(struct mcp_servers *own)
{
	bool is_late;

	assert(own->draining && list_empty(&own->streams) && list_empty(&own->waits));
	if (!own->finish_by_ns)
		own->finish_by_ns = mcp_now_ns(own) + FINISH_NS;
	is_late = mcp_now_ns(own) >= own->finish_by_ns;
	timer_disarm(mcp_timers(own), &own->stream_timer);
	list_for_each_safe (server, &own->all, struct mcp_server, link) {
		mcp_fetch_stop(server);
		assert(server->holds == server->channel_count || server->personal); /* its last messages hold that */
		if (!server->holds) /* channels close once no shard reads them */
			drop(server, is_late);
	}
	if (is_late)
		mcp_notifications_cancel(own);
	return list_empty(&own->all) && list_empty(&own->notifications);
}

void mcp_servers_close(struct mcp_servers *own)
{
	if (!own)
		return;
	assert(list_empty(&own->all));
	for (unsigned i = 0; i < MCP_SESSION_COPIES; i++)
		free(own->session_copies[i]);
	free(own);
}
