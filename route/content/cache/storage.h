/*
 * Stores entries encrypted in the vault, with copies in each shard's memory. A failing or slow store causes misses,
 * never errors.
 *
 * Shards do not notify each other of changes. Each key has a version, which it shares with other keys; a copy is valid
 * only while the version is the one under which it was read. A writer raises the version after posting its message to
 * the vault, so whoever sees the new version reads the vault after that message.
 */
#ifndef ROUTE_CONTENT_CACHE_STORAGE_H
#define ROUTE_CONTENT_CACHE_STORAGE_H

#include "core/metrics.h"
#include "route/content/cache/in_use.h"
#include "route/content/cache/memory.h"
#include "route/content/stored/stored_content.h"

/* The vault account for all cache entries. No workspace has a NUL in its name. */
#define CACHE_ACCOUNT SLICE("\0cache")

enum { CACHE_VERSIONS = 65536 };

/* Shared by all shards; starts zeroed. */
struct cache_versions {
	atomic_bool reindex_begun;
	atomic_uint purges;
	_Atomic uint64_t purged_wall_ns; /* when the last purge began */
	atomic_uint of_keys[CACHE_VERSIONS];
	atomic_uint unwritten[CACHE_VERSIONS]; /* writes that have not reached the vault yet */
};

uint32_t cache_version(const struct cache_versions *versions, const struct cache_key *key);
/* Result excludes `purges`. */
uint32_t cache_version_raise(struct cache_versions *versions, const struct cache_key *key);

/* One per shard; any thread may read the metric. */
struct cache_storage {
	struct cache_memory memory;
	struct cache_in_use in_use;
	unsigned overdue_reads, pending_writes;
	metric failures;
};

/* What the operations of one request need. */
struct cache_access {
	struct stored_scope scope;
	struct cache_storage *storage;
	struct cache_versions *versions;
	uint64_t memory_bytes; /* only copies within the last so many bytes written are used */
	uint32_t peer_wait_ms; /* the timeout for other nodes */
	bool refreshes;        /* the client may have declined an entry that other nodes still have */
};

struct cache_item {
	struct cache_key key;
	uint32_t version;
	struct slice value;       /* an entry's bytes; NULL data: there is none */
	struct vault_found found; /* private to the read */
};

/* A single-use read. The struct and its items must live as long as the scope. */
struct cache_read {
	const struct cache_access *access;
	struct cache_item *items; /* zeroed except for their keys; the caller must not change them afterwards */
	unsigned count;
	void (*done)(void *user);
	bool shares; /* For one item: share a large value with its other readers, until cache_read_end(). */
	/* Private. */
	struct cache_copy *copy;
	bool replied, overdue;
	struct timer deadline;
	struct store_sealed sealed;
};

bool cache_read_start(struct cache_read *read); /* true: already complete, and done() is not called */
void cache_read_take(struct cache_read *read);  /* once complete: sets the values, on the thread that has the arena */
void cache_read_end(struct cache_read *read);   /* safe at any time, and idempotent; cancels done() */

/* For a reader that `shares`; arguments as for cache_copy_hold(). False: the caller has to keep the value itself. */
bool cache_read_share(struct cache_read *read, struct slice value, char **block);

/* `row` gives the TTL and the quotas. An item without a value is removed. The items must live as long as the scope. */
void cache_write(
	const struct cache_access *access, const struct cache_item *items, unsigned count, const struct vault_row *row);

#endif
