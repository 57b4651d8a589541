/*
 * The clients that have a stream open or have subscribed to a resource, for the whole process. A legacy client
 * subscribes on any shard, and the shard that has its stream finds the change here. Any thread may call these.
 */
#ifndef ROUTE_SERVE_MCP_SERVERS_SUBSCRIBERS_H
#define ROUTE_SERVE_MCP_SERVERS_SUBSCRIBERS_H

#include "route/serve/mcp_servers/registry.h"

enum { MCP_URIS_MAX = 256, MCP_URIS_BYTES_MAX = 32 * 1024 }; /* of one client */

struct mcp_subscriber {
	_Atomic uint64_t stream;  /* the number of its current stream; 0: it has none */
	_Atomic uint64_t version; /* of its URIs */
	_Atomic uint64_t applied; /* the version that its stream serves */
	/* Private. */
	struct list idle_link, stream_link, bucket_link;
	struct mcp_audience *audience;
	char key_id[sizeof(((struct key_settings *)NULL)->id)];
	uint8_t name[MCP_CLIENT_NAME_BYTES];
	uint64_t team; /* a hash */
	unsigned holds;
	uint64_t stream_count, idle_since_ns;
	struct ulid opened_by; /* the request of its current stream */
	char *uris;            /* each ends with NUL */
	size_t uri_bytes;
};

/* What finds or makes a subscriber. */
struct mcp_subscriber_key {
	struct mcp_registry *registry;
	const struct project_settings *project;
	const struct mcp_caller *caller;
	uint64_t now_ns;
	const char *team; /* of its key; NULL: none */
};

/*
 * Gives the client a stream, which replaces its present one if `replaces`. 0; -EBUSY if it has one; -EMFILE at the
 * key's share of max_streams; -ENOMEM. It may end a stream of a larger team. The subscriber lasts until it is detached.
 */
int mcp_subscriber_attach(const struct mcp_subscriber_key *client, const struct ulid *request_id, bool replaces,
	struct mcp_subscriber **subscriber, uint64_t *stream);
void mcp_subscriber_detach(
	struct mcp_registry *registry, struct mcp_subscriber *subscriber, uint64_t stream, uint64_t now_ns);

/* Appends its URIs to a text of MCP_URIS_BYTES_MAX, and returns their version. */
uint64_t mcp_subscriber_read(struct mcp_registry *registry, const struct mcp_subscriber *subscriber, struct text *uris);

/* 0, -E2BIG or -ENOMEM. `uri` has no NUL. */
int mcp_subscriber_change(const struct mcp_subscriber_key *client, struct slice uri, bool subscribe);
bool mcp_subscriber_is_served(
	const struct mcp_subscriber_key *client); /* its stream serves all changes, or it has none */
void mcp_subscriber_supersede(
	const struct mcp_subscriber_key *client, const struct ulid *request_id); /* ends an older stream */
void mcp_subscriber_end(const struct mcp_subscriber_key *client);

void mcp_subscribers_free(struct mcp_registry *registry);

#endif
