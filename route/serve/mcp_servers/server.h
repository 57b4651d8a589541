/* The MCP servers as one shard knows them. Everything here belongs to the shard's thread. */
#ifndef ROUTE_SERVE_MCP_SERVERS_SERVER_H
#define ROUTE_SERVE_MCP_SERVERS_SERVER_H

#include "core/tally.h"
#include "route/serve/call/shard.h"
#include "route/serve/mcp_servers/registry.h"

enum { MCP_SERVER_BUCKETS = 64, MCP_PERSONAL_BUCKETS = 1024, MCP_SESSION_COPIES = 512 };

struct mcp_servers {
	struct worker *worker;
	struct mcp_registry *registry;
	struct shard_snapshot *current;
	uint64_t configuration_count;
	struct list all;
	struct mcp_server *buckets[MCP_SERVER_BUCKETS]; /* by name */
	struct mcp_session *session_copies[MCP_SESSION_COPIES];
	struct list waits, notifications, streams;
	unsigned notification_count;
	struct timer stream_timer;
	bool draining;
	uint64_t finish_by_ns;                                     /* 0: requests may still run */
	struct mcp_server *personal_buckets[MCP_PERSONAL_BUCKETS]; /* by fingerprint */
	struct tally personal_counts;                              /* by core/share_tally.h */
};

/* It is made at its first use. Only a sweep frees it, so a pointer is good for one event, or while it is held. */
struct mcp_server {
	struct mcp_servers *own;
	struct mcp_shared *shared;
	struct shard_snapshot *snapshot; /* a reference, which keeps the next three */
	const struct project_settings *project;
	const struct mcp_server_settings *settings;
	const struct backend *backend;
	uint32_t tag;
	unsigned holds, channel_count; /* each channel is among the holds */
	bool removed;                  /* from the configuration */
	struct mcp_personal *personal; /* NULL: it is not one caller's own */
	struct mcp_cached copies[MCP_LIST_KINDS];
	struct mcp_fetch *fetches[MCP_LIST_KINDS]; /* NULL: none runs */
	struct mcp_feed *watch;                    /* NULL: this shard does not watch it */
	struct list link;
	struct mcp_server **bucket, *next;
};

static inline struct mcp_servers *mcp_servers_of(const struct request *request)
{
	return call_shard_of(request->worker)->mcp_servers;
}

static inline uint64_t mcp_now_ns(const struct mcp_servers *own)
{
	return shard_now_ns(own->worker->shard);
}

static inline struct timers *mcp_timers(const struct mcp_servers *own)
{
	return &own->worker->shard->timers;
}

static inline void mcp_lock(const struct mcp_server *server)
{
	pthread_mutex_lock(&server->own->registry->lock);
}

static inline void mcp_unlock(const struct mcp_server *server)
{
	pthread_mutex_unlock(&server->own->registry->lock);
}

/* `project` is of `snapshot`. NULL: out of memory. */
struct mcp_server *mcp_server_get(struct mcp_servers *own, struct shard_snapshot *snapshot,
	const struct project_settings *project, unsigned index);

/* A second instance of `common`, in that bucket. It takes over `shared`, which may be NULL. NULL: out of memory. */
struct mcp_server *mcp_server_add_like(
	const struct mcp_server *common, struct mcp_shared *shared, struct mcp_server **bucket);

/* personal.c: the caller's own instance of a server with `per_caller`. NULL: there is no room. */
struct mcp_server *mcp_personal_get(struct mcp_server *common, struct request *request);

/* The server as the request's caller knows it. `request` may be NULL, and so may `server` and the result. */
static inline struct mcp_server *mcp_server_for(struct mcp_server *server, struct request *request)
{
	return server && server->settings->upstream.per_caller && request && request->key
		       ? mcp_personal_get(server, request)
		       : server;
}

static inline struct mcp_server *mcp_server_of(
	struct request *request, const struct project_settings *project, unsigned index)
{
	return mcp_server_for(
		mcp_server_get(mcp_servers_of(request), request->shard_snapshot, project, index), request);
}

/* Valid until the next call for the same server and kind. */
static inline const struct mcp_cached *mcp_server_cached(struct mcp_server *server, enum mcp_list_kind kind)
{
	if (server->copies[kind].version != server->shared->lists[kind].version)
		mcp_shared_copy(server->own->registry, server->shared, kind, &server->copies[kind]);
	return &server->copies[kind];
}

/* exchange.c: mcp_exchange_start() for work without a request. MCP_LISTEN opens a legacy server's GET stream. */
struct mcp_exchange *mcp_exchange_open(struct mcp_server *server, struct arena *arena, const struct mcp_ask *ask,
	const struct mcp_exchange_handler *handler, void *owner);
void mcp_exchange_refuse(struct mcp_exchange *exchange, const struct mcp_message *message); /* ignores a notification */

/* fetch.c. The first does nothing while one runs, and returns since when the list is awaited; 0: out of memory. */
uint64_t mcp_fetch_start(struct mcp_server *server, enum mcp_list_kind kind);
void mcp_fetch_stop(struct mcp_server *server);
void mcp_fetch_ahead(struct mcp_servers *own, bool reloaded); /* the tools, before a client asks for them */

/* lists.c: a fetch has ended. */
void mcp_lists_wake(struct mcp_servers *own);

/* watch.c: one shard of the process listens for changes of a server's lists. */
void mcp_watch_start(struct mcp_server *server);
void mcp_watch_stop(struct mcp_server *server);

/* stream.c. The first handles `stream_timer`, and the second lets it fire at once. */
void mcp_streams_tick(struct timer *timer);
void mcp_streams_wake(struct mcp_servers *own);

#endif
