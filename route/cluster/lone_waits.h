/*
 * A call that needs most of a budget, a balance or a run would never fit among the small calls of other nodes. So each
 * time that it finds no room, its node tells all members, and they hold back the calls of that account that came later.
 * The older call always goes first, so two such calls never wait for each other. No bound on money rests on this.
 *
 *   WAIT    the account (8), and the call's age in milliseconds; 0: it waits no more
 *   HEARD   the answer, without a body
 */
#ifndef ROUTE_CLUSTER_LONE_WAITS_H
#define ROUTE_CLUSTER_LONE_WAITS_H

#include "core/shard.h"

struct cluster;

struct lone_waits *lone_waits_open(struct cluster *cluster); /* before cluster_start(); NULL: out of memory */
void lone_waits_close(struct lone_waits *waits);             /* after the cluster's thread has stopped; accepts NULL */

/* The rest is for any shard. `account` is a hash that all nodes share, and times are monotonic. */

/*
 * Tells the members of a call that has found no room. False: some live member does not answer. Its calls would take all
 * room that the others leave, so no call should be held back.
 */
bool lone_waits_tell(struct lone_waits *waits, uint64_t account, uint64_t arrived_ns, struct shard *from);
void lone_waits_end(struct lone_waits *waits, uint64_t account, struct shard *from);

bool lone_waits_exist(const struct lone_waits *waits, uint64_t now_ns); /* at other nodes, in any account */
bool lone_waits_hold_back(const struct lone_waits *waits, uint64_t account, uint64_t arrived_ns, uint64_t now_ns);

#endif
