/* What all shards know of the MCP servers. `lock` guards every member that is neither atomic nor constant. */
#ifndef ROUTE_SERVE_MCP_SERVERS_REGISTRY_H
#define ROUTE_SERVE_MCP_SERVERS_REGISTRY_H

#include "route/serve/mcp_servers/exchange.h"
#include "route/serve/mcp_servers/list.h"
#include "route/serve/mcp_servers/servers.h"
#include "route/serve/upstream/upstream.h"

#include <pthread.h>

/* From a server's capabilities. */
enum mcp_offer {
	MCP_OFFERS_TOOLS = 1,
	MCP_OFFERS_PROMPTS = 2,
	MCP_OFFERS_RESOURCES = 4,
	MCP_OFFERS_CHANGES = 8, /* of any list */
	MCP_OFFERS_SUBSCRIBE = 16
};

/* How often a list was found to be out of date, and how often that was because the server announced a change. */
struct mcp_changes {
	uint64_t all, announced;
};

/* The outcome of the last fetch of one list. */
struct mcp_cached {
	uint64_t version;      /* 0: there was none */
	struct mcp_list *list; /* a reference to the last good one; NULL: none */
	bool failed;
	char problem[UPSTREAM_CAUSE_BYTES]; /* why it failed */
	unsigned status;                    /* the HTTP status of a failure; 0: none */
	uint64_t started_ns, finished_ns, ttl_ns;
	struct mcp_changes changes; /* when it started */
	uint64_t unseen_changes;    /* announcements after which the list was the same */
};

/* One caller's token for one server. */
struct mcp_token {
	struct token_slot slot;
	atomic_bool renewing; /* the shard that has set it is the slot's writer */
	_Atomic uint64_t renew_ns;
};

/* A server with `per_caller` is there once for each caller, and once in common, only to say how it is doing. */
struct mcp_owner {
	struct mcp_shared *common; /* NULL: no caller owns this one */
	char caller[1 + sizeof(((struct key_settings *)NULL)->id) + PERSON_NAME_BYTES];
	bool has_token;
	bool is_stranger; /* the caller has no token to trade, or has not connected: nothing is sent */
};

struct mcp_shared {
	struct mcp_owner owner;
	struct mcp_token *token; /* NULL: its owner has none */
	struct list link;
	uint64_t fingerprint; /* of its settings */
	unsigned users;       /* shards */
	_Atomic(enum mcp_revision) revision;
	atomic_bool stateless;       /* a legacy server that hands out no session */
	atomic_bool loses_unclearly; /* it has refused a lost session in a way that a tool could have caused too */
	atomic_bool refuses_newer;   /* it refuses `initialize` for a revision that it does not know */
	atomic_bool has_lost_state;  /* a client of 2026-07-28 has had a session of it for just one request */
	atomic_uint offers;
	atomic_bool watched, watch_tried; /* a shard runs its watch; that has opened or failed */
	struct {
		_Atomic uint64_t version, changes, announced;
		_Atomic uint64_t asked_ns; /* since when any shard has been fetching it; 0: none has */
		struct mcp_cached cached;
	} lists[MCP_LIST_KINDS];
	struct list sessions; /* the least recently used first */
	unsigned session_count;
	struct list channels;          /* likewise */
	_Atomic uint64_t last_warning; /* a hash, so that the log does not repeat it for each request */
	uint64_t list_failures;
	char *instructions; /* from malloc(); NULL: none */
	char name[];        /* PROJECT/NAME */
};

enum { MCP_SUBSCRIBER_BUCKETS = 1024 };

struct mcp_registry {
	pthread_mutex_t lock;
	struct list servers, audiences, subscribers[MCP_SUBSCRIBER_BUCKETS];
	_Atomic uint64_t generation; /* grows with each event that may concern an open stream */
	unsigned stream_count;
};

/* `owner` may be NULL. NULL: out of memory. */
struct mcp_shared *mcp_shared_borrow(
	struct mcp_registry *registry, const char *name, uint64_t fingerprint, const struct mcp_owner *owner);

/* False: the caller is its last user and keeps it, since it has sessions to end. `at_once` forgets them. */
bool mcp_shared_give(struct mcp_registry *registry, struct mcp_shared *shared, bool at_once);

void mcp_shared_expire_all(struct mcp_registry *registry, struct mcp_shared *shared);

/* Does nothing unless `method` says that a list has changed. Only the server's watch counts as an announcement. */
void mcp_shared_notice(
	struct mcp_registry *registry, struct mcp_shared *shared, enum mcp_method method, bool announced);

/* Takes over `fetched->list`. A fetch that began before the last published one is dropped. True: the list is new. */
bool mcp_shared_publish(struct mcp_registry *registry, struct mcp_shared *shared, enum mcp_list_kind kind,
	const struct mcp_cached *fetched);

/* Replaces a shard's copy, and its reference to the list. */
void mcp_shared_copy(
	struct mcp_registry *registry, struct mcp_shared *shared, enum mcp_list_kind kind, struct mcp_cached *copy);

#endif
