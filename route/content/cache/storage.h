/*
 * Where entries lie: sealed in the vault, with copies in each shard's memory. A store that fails or is slow makes
 * misses, never errors.
 *
 * Shards do not tell each other of changes. Each key has a version, which it shares with other keys; a copy counts only
 * while the version is the one under which it was read. A writer raises it after its message to the vault is posted, so
 * whoever sees the new version reads the vault behind that message.
 */
#ifndef ROUTE_CONTENT_CACHE_STORAGE_H
#define ROUTE_CONTENT_CACHE_STORAGE_H

#include "core/metrics.h"
#include "route/content/cache/in_use.h"
#include "route/content/cache/memory.h"
#include "route/content/kept/kept.h"

/* The vault's account of all entries. No workspace has a NUL in its name. */
#define CACHE_ACCOUNT SLICE("\0cache")

enum { CACHE_VERSIONS = 65536 };

/* Of all shards; zeroed at first. */
struct cache_versions {
	atomic_bool reindex_begun;
	atomic_uint purges;
	_Atomic uint64_t purged_wall_ns; /* when the last one began */
	atomic_uint of_keys[CACHE_VERSIONS];
	atomic_uint unwritten[CACHE_VERSIONS]; /* entries on their way to the vault, which knows nothing of them yet */
};

uint32_t cache_version(const struct cache_versions *versions, const struct cache_key *key);
uint32_t cache_version_raise(struct cache_versions *versions, const struct cache_key *key); /* without the purges */

/* Of one shard; any thread may read the metric. */
struct cache_storage {
	struct cache_memory memory;
	struct cache_in_use in_use;
	unsigned overdue_reads, pending_writes;
	metric failures;
};

/* What the operations of one request need. */
struct cache_access {
	struct kept_scope scope;
	struct cache_storage *storage;
	struct cache_versions *versions;
	uint64_t memory_bytes; /* how far back the shard's copies count */
	uint32_t peer_wait_ms; /* for other nodes */
	bool refreshes;        /* the client may have declined an entry that other nodes still have */
};

struct cache_item {
	struct cache_key key;
	uint32_t version;
	struct slice value;       /* an entry's bytes; NULL data: there is none */
	struct vault_found found; /* the reader's own */
};

/* It and its items live as long as the scope, and are used once. */
struct cache_read {
	const struct cache_access *access;
	struct cache_item *items; /* zeroed but for their keys; nobody changes them afterwards */
	unsigned count;
	void (*done)(void *user);
	bool shares; /* of one item: a large value is a copy that other readers have too, until cache_read_end() */
	/* Its own. */
	struct cache_copy *copy;
	bool replied, overdue;
	struct timer deadline;
	struct store_sealed sealed;
};

bool cache_read_start(struct cache_read *read); /* true: it is complete, and done() is not called */
void cache_read_take(struct cache_read *read);  /* then: sets the values, on whichever thread has the arena */
void cache_read_end(struct cache_read *read);   /* at any time, also again: done() is not called any more */

/* For a reader that `shares`; arguments as for cache_copy_hold(). False: the caller has to keep the value itself. */
bool cache_read_share(struct cache_read *read, struct slice value, char **block);

/* `row` gives the TTL and the quotas. An item without a value is removed. The items live as long as the scope. */
void cache_write(
	const struct cache_access *access, const struct cache_item *items, unsigned count, const struct vault_row *row);

#endif
