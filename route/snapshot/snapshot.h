/*
 * A snapshot is one read-only version of the configuration, shared by all shards. A request keeps the snapshot that it
 * began with; a reload or a change through the admin API makes a new one.
 */
#ifndef ROUTE_SNAPSHOT_H
#define ROUTE_SNAPSHOT_H

#include "route/fleet/catalog.h"
#include "route/fleet/fleet.h"
#include "route/tenancy/keys.h"
#include "route/tenancy/settings_ref.h"

struct endpoint_table;
struct limit_book;
struct limit_table;
struct snapshot_tls;
struct tls_tickets;

/*
 * Settings and what is derived from them; replaced whole on reload. Each shard that uses it holds one reference. When
 * only keys, teams, workspaces or tokens changed, catalog, fleet and certificates are those of `base`, which it holds;
 * with connections the fleet is its own.
 */
struct snapshot {
	struct settings *settings;
	struct snapshot *base; /* NULL: all of it is its own */
	void (*settings_free)(struct settings *settings);
	struct key_index *keys;
	struct catalog *catalog;
	struct endpoint_table *endpoints; /* its own, also over a base */
	struct fleet_view *fleet;
	struct snapshot_tls *tls;   /* NULL without CONFIG_TLS */
	struct limit_table *limits; /* every snapshot that serves requests has one */
	bool default_has_keys;      /* some key belongs to the workspace `default` */
	struct settings_ref ref;
};

/*
 * Takes over `settings` (also when it fails), and reads the certificates that they name. The caller holds the first
 * reference. NULL and `why`: memory is out, or a certificate cannot be used.
 */
struct snapshot *snapshot_make(
	struct settings *settings, struct fleet *fleet, const struct tls_tickets *tickets, char *why, size_t why_bytes);

/*
 * The same with other keys, teams, workspaces and tokens, and with more credentials when it has other providers'
 * settings; takes over `settings`, also when it fails. NULL: memory is out.
 */
struct snapshot *snapshot_make_over(struct snapshot *base, struct fleet *fleet, struct settings *settings,
	void (*settings_free)(struct settings *settings));
struct settings_ref *snapshot_make_version(
	const struct tenancy_version *version, struct fleet *fleet, struct limit_book *book, const struct store *store);

/* Lets a snapshot from snapshot_make() serve the declared keys, without a tenancy or a store. False: memory is out. */
bool snapshot_bind_declared(struct snapshot *snapshot, struct limit_book *book);

struct snapshot *snapshot_borrow(struct snapshot *snapshot);
void snapshot_give(struct snapshot **snapshot);

static inline struct snapshot *snapshot_of(struct settings_ref *ref)
{
	return container_of(ref, struct snapshot, ref);
}

/* Snapshots with the same base have the same providers' addresses, certificates and HTTP bounds. */
static inline bool snapshot_same_base(const struct snapshot *a, const struct snapshot *b)
{
	return (a->base ? a->base : a) == (b->base ? b->base : b);
}

#endif
