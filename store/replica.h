/*
 * What a member of a cluster stores: its identity, and its copy of the replicated rows. Each value is encrypted with
 * AES-256-GCM under a key of this store. That key is in an encrypted row (sealed.h), which each start rewrites, so one
 * start is enough to move it to a new TOLLGATE_KEK. The node's id is in that row and in the file REPLICA_ID_FILE, which
 * no backup holds. Unless both agree, the store becomes a new node: its rows may show rights that the old node has
 * spent since.
 *
 * A store that starts outside a cluster has a `store_id`, in a plain row, since it must start without that key. So each
 * backup names the store that it was made of. That is no node's id: hosts that are made from one image share it.
 */
#ifndef STORE_REPLICA_H
#define STORE_REPLICA_H

#include "core/shard.h"
#include "core/slice.h"

#define REPLICA_ID_FILE "node-id"

struct replica;
struct store;

/* In a new data directory, REPLICA_ID_FILE with this id says that the store is restored, also if it has no id yet. */
#define REPLICA_NAMELESS UINT64_MAX

/* These numbers are stored. */
enum replica_origin {
	REPLICA_SETTLED,
	/* The backup was made outside a cluster, so only the members' records tell which of them has its receipts. */
	REPLICA_RESTORED,
	REPLICA_RESTORED_ALONE, /* likewise, but the store has run alone since, and may be founding the cluster */
	/* The store has run alone and joins for the first time, unless its volume was rolled back to that time. */
	REPLICA_JOINING,
	REPLICA_RESTORED_MEMBER, /* the backup names its node, but has only old records of it */
};

struct replica_identity {
	uint64_t id, store_id;
	uint64_t restored_from; /* a node; while that is being sought, a store or REPLICA_NAMELESS */
	enum replica_origin origin;
	uint32_t boot; /* above all earlier ones; durable with the first commit */
};

/* Gives a store that starts outside a cluster its id, before its threads run. After a failure, the next start does. */
void replica_name_store(struct store *store);

/* The caller owns the replica until `shard` starts, then that shard does. Nothing is written to the database yet. */
int replica_open(struct replica **replica, struct store *store, struct shard *shard, char *why, size_t why_bytes);
void replica_close(struct replica *replica); /* Call after store_close(). Accepts NULL. */

const struct replica_identity *replica_identity(const struct replica *replica);
void replica_settle_origin(struct replica *replica, uint64_t restored_from); /* durable with the next commit */

/* Removes REPLICA_ID_FILE, so that the next start makes a new node. Waits for the disk. 0 or -errno. */
int replica_give_up_id(struct replica *replica);
bool replica_gave_up_id(const struct replica *replica); /* any thread */

/* Gives each row to `load`, in the order of the keys. Returns its first error, -EBADMSG, -EIO, -ENOMEM or 0. */
int replica_load(
	struct replica *replica, int (*load)(void *context, struct slice key, struct slice value), void *context);

/* Queues a copy; NULL data deletes. After running out of memory, every commit fails, since it would leave a gap. */
void replica_save(struct replica *replica, struct slice key, struct slice value);
size_t replica_unsynced_bytes(const struct replica *replica);

/* Writes and syncs everything queued, one commit at a time. After an error, everything stays queued. */
void replica_commit(struct replica *replica, void (*done)(void *context, int result), void *context);

#endif
