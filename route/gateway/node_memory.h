/*
 * One account of a node's memory, kept by its control thread. What is resident and is no caller's, the node's own,
 * comes off what callers may hold (core/held_bytes.h). Kept blocks and the free parts of heaps are given back after a
 * peak, and at once when memory is short. Configurations that only open calls still use count as the node's own.
 */
#ifndef ROUTE_GATEWAY_NODE_MEMORY_H
#define ROUTE_GATEWAY_NODE_MEMORY_H

#include "route/gateway/node.h"

/* Call it once the shards run. Callers never get more than `held_max_bytes`, whatever the limit is. */
void node_memory_open(struct node *node, uint64_t held_max_bytes);

/* What callers may hold follows the new limit at once, and the default bounds on bodies at the next node_reload(). */
void node_memory_set_limit(struct node *node, uint64_t limit_bytes);

void node_memory_tick(struct node *node); /* several times a second */

/*
 * Before a reload. False, with `why`: earlier configurations leave no room for another. An urgent reload always gets
 * room, if need be from the calls that use the oldest ones, which it ends.
 */
bool node_memory_admit_reload(struct node *node, bool is_urgent, char *why, size_t why_bytes);

#endif
