/*
 * Says whose work a thread does next. Groups share the thread's time equally, and the members of a group share its
 * part. This is start-time fair queueing on two levels, with each cost charged once it is known. It is pure.
 *
 * The accounts are a fixed table. Owners share one only while more groups, or more members of one group, are waiting
 * than it has room for. Time is never saved up, and all that was used is forgotten when nobody waits.
 */
#ifndef CORE_FAIR_H
#define CORE_FAIR_H

#include "core/list.h"

#include <stdint.h>

enum { FAIR_GROUPS = 64, FAIR_MEMBERS = 16 };

struct fair_owner {
	uint64_t group, member; /* hashes of their names */
	uint64_t team;          /* for offload.h: the members that share a lane */
};

struct fair_account {
	struct list link;  /* among the busy accounts of its level, while it has a count */
	struct list queue; /* a group's busy members, or a member's waiters */
	uint64_t id;
	uint64_t used_ns; /* its place in the level's order: the least goes first */
	uint32_t count;   /* of waiters, with the one that is being served */
};

struct fair_clock {
	uint64_t served_ns; /* the place of the account that was served last; none begins before it */
	uint64_t latest_ns; /* the furthest place of any */
};

struct fair_group {
	struct fair_clock clock;
	struct fair_account members[FAIR_MEMBERS];
};

/* Embedded in its owner. */
struct fair_waiter {
	struct list link;
	uint64_t since_ns;
	uint8_t group, member; /* indexes of its accounts */
};

struct fair {
	uint32_t count;
	struct list busy;
	struct fair_clock clock;
	struct fair_waiter served; /* the accounts that fair_charge() charges */
	struct fair_account accounts[FAIR_GROUPS];
	struct fair_group groups[FAIR_GROUPS];
};

void fair_init(struct fair *fair); /* takes zeroed memory */

void fair_add(struct fair *fair, struct fair_owner owner, struct fair_waiter *waiter, uint64_t now_ns);
void fair_remove(struct fair *fair, struct fair_waiter *waiter); /* one that has not been taken */

/* Somebody must be waiting. fair_charge() has to follow each, and in between the waiter may be freed or added again. */
struct fair_waiter *fair_take(struct fair *fair);
void fair_charge(struct fair *fair, uint64_t cost_ns);

/* The first waiter that new work of this owner would have to follow. NULL: none. */
const struct fair_waiter *fair_oldest(const struct fair *fair, struct fair_owner owner);

#endif
