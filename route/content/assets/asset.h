/*
 * Assets: the files and batches that clients have stored at providers through this node. A provider shows them to
 * whoever has its credential, so these rows say whose each id is. They are in RECORDS_ASSETS:
 *
 *   'i' hash of the id, owner   ->  the asset
 *   'o' owner, kind, place      ->  hash of the id; this orders an owner's list
 *
 * A deleted asset keeps its first row without an object, so that it stays deleted and a list can go on behind it.
 * The functions that take a store or a work run inside records_work.work().
 */
#ifndef ROUTE_CONTENT_ASSETS_ASSET_H
#define ROUTE_CONTENT_ASSETS_ASSET_H

#include "store/records.h"

/* Rows store these numbers. */
enum asset_kind { ASSET_OPENAI_FILE, ASSET_OPENAI_BATCH, ASSET_ANTHROPIC_FILE, ASSET_ANTHROPIC_BATCH, ASSET_KINDS };

struct asset_owner {
	char hash[SEALED_HASH_BYTES];
};

struct asset {
	struct asset_owner owner;
	enum asset_kind kind;
	struct ulid place;
	struct ulid job; /* that books the batch which this is, or is the output of; zeros: none */
	struct slice id;
	struct slice credential; /* "provider/credential" */
	struct slice purpose;
	uint64_t expires_s;  /* 0: never */
	struct slice lines;  /* of a batch's input file: what its check found; empty for any other */
	struct slice object; /* the provider's JSON, as it was last seen; empty: deleted */
};

/* `person` is empty unless several people share the key. */
struct asset_owner asset_owner_of(struct slice workspace, struct slice person);

bool assets_exist(const struct store *store);                   /* any thread */
int asset_is_known(const struct store *store, struct slice id); /* to any owner: 1, 0 or -EIO */

/* 0, -ENOENT, -ENOMEM or -EIO. The asset points into *memory, which the caller frees in any case. */
int asset_find(const struct store *store, const struct asset_owner *owner, struct slice id, struct asset *asset,
	char **memory);

/* Adds an asset unless its owner knows the id. `with` may be NULL, and is written in the same batch. */
int asset_add(struct records_work *work, const struct asset *asset, const struct record *with);

/* Replaces the object of the asset with this owner and id, unless it is deleted. An empty object deletes it. */
int asset_update(struct records_work *work, const struct asset *asset);

struct asset_page {
	struct asset_owner owner;
	enum asset_kind kind;
	struct slice after, purpose; /* empty: from the first; any */
	struct slice *ids;           /* the only ones that are wanted; NULL: any */
	unsigned id_count;
	bool oldest_first;
	uint64_t limit, now_s;
	/* Out. */
	char *bytes; /* the id and the object of each, as by pack_string(); padded; the caller frees it */
	size_t size, capacity;
	unsigned count;
	bool has_more;
};

int asset_list(const struct store *store, struct asset_page *page); /* -ENOENT: `after` is not known */

#endif
