/*
 * Posts carry a client's later request to the call that it concerns, on whichever shard or node that call runs. A post
 * visits the shards of a node in turn until one takes it. If its address names no node, it then goes to all the others.
 */
#ifndef ROUTE_SERVE_MCP_POST_H
#define ROUTE_SERVE_MCP_POST_H

#include "route/serve/mcp/envelope.h"
#include "route/serve/mcp_servers/subscriptions.h"

/* `result` is 0, -ENOENT if no call took the post, or another -errno. `reply` is padded, and lies in the arena. */
typedef void mcp_posted(struct request *request, int result, struct slice reply);

/* Copies the envelope, and holds the request until `done`, which may be NULL, has run. False: out of memory. */
bool mcp_post(struct request *request, const struct mcp_envelope *envelope, uint64_t timeout_ns, mcp_posted *done);

struct mcp_delivery;

/*
 * The receiver, in deliver.c. True: the shard has taken the post, and calls mcp_delivery_reply() now or later. The
 * envelope lasts until then.
 */
bool mcp_deliver(struct worker *worker, struct mcp_delivery *delivery, const struct mcp_envelope *envelope);
void mcp_delivery_reply(struct mcp_delivery *delivery, int result, struct slice reply); /* copies the reply */

mcp_spread *mcp_spread_of(const struct request *request); /* for subscriptions.h */

#endif
