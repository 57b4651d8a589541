/*
 * Single-flight across all shards. Identical calls ask the shard that owns their key; the first leads, and the others
 * follow. A follower polls the leader's shard and reads the partial response in place, in the leader's arena.
 *
 *   flight_join() -> changed() -> leader: flight_publish() ... follower: flight_poll() -> changed() ... ->
 *   flight_leave()
 *
 * A leader's scope is held until the owner has forgotten it and its last follower has left. This is enough because
 * messages between two shards keep their order: a join that the owner passed on arrives before the owner's last reply.
 */
#ifndef ROUTE_CONTENT_CACHE_FLIGHT_H
#define ROUTE_CONTENT_CACHE_FLIGHT_H

#include "route/content/cache/entry.h"
#include "route/content/cache/key.h"
#include "route/content/stored/stored_content.h"

enum { FLIGHT_BUCKETS = 1024 };

/* The leaders whose keys one shard owns. */
struct flight_table {
	struct list buckets[FLIGHT_BUCKETS];
};

enum flight_state {
	FLIGHT_RUNNING,
	FLIGHT_DONE,
	FLIGHT_FAILED,   /* another call may do better */
	FLIGHT_UNSHARED, /* the response is too large to share, and an identical call's will be too */
};

/* Published bytes never change. A running flight's entry lacks finish, usage and cost. */
struct flight_update {
	enum flight_state state;
	struct cache_entry entry;
};

/* One call's part in a flight; used once. */
struct flight {
	/* The caller sets these and zeroes the rest. */
	const struct stored_scope *scope;
	struct cache_key key;
	struct shard *owner;
	struct flight_table *table;            /* the owning shard's table */
	void (*changed)(void *user);           /* a reply has come; never after flight_leave() */
	void (*followers_changed)(void *user); /* leader only: the first follower joined, or the last left */
	/* Only the call's own shard uses these. */
	bool joined, leads, polling, left;
	unsigned follower_count;
	struct list polls;
	/* A follower lends these to the leader's shard with its message. */
	struct flight_update update;
	size_t seen_bytes;
	struct flight *leader;
	struct list link; /* in the owner's table, or in the leader's polls */
	struct letter message, leaving;
};

void flight_table_init(struct flight_table *table);

void flight_join(struct flight *flight);

/* In place of flight_join(), if the call's own shard owns the key and has no leader for it. False: nothing happened. */
bool flight_lead_at_once(struct flight *flight);

void flight_publish(struct flight *leader); /* Call after changing leader->update. */

/* The reply comes when the flight has ended, or has more than `seen_bytes`. */
void flight_poll(struct flight *follower, size_t seen_bytes);

/* Safe at any time, and idempotent. If a leader is still running, its flight fails. */
void flight_leave(struct flight *flight);

#endif
