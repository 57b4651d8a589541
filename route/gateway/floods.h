/*
 * Stops reading the connections of a key that floods an overloaded shard. A refusal is cheap only for a small body, for
 * a large one must still be received and decrypted, and is then sent again.
 *
 * A connection floods if it does not wait for Retry-After after a refusal. Its next large request that would be refused
 * is held instead, with its body unread, until the shard has capacity for it or its time is up. A connection that has
 * carried several keys is never held, since a balancer may have other callers waiting for it.
 */
#ifndef ROUTE_GATEWAY_FLOODS_H
#define ROUTE_GATEWAY_FLOODS_H

#include "route/serve/request/request.h"

struct floods {
	struct list held;   /* calls, oldest first, with a hold on each request */
	struct timer timer; /* armed while any is held */
	uint32_t held_count;
	uint64_t holds; /* since the start */
};

void floods_init(struct floods *floods);                           /* takes zeroed memory */
void floods_watch(struct floods *floods, struct request *request); /* for each call whose head has been accepted */

#endif
