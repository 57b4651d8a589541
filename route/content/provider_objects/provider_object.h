/*
 * Objects: the files and batches that clients have stored at providers through this node. A provider shows them to
 * whoever has its credential, so these rows say whose each id is. They are in RECORDS_ASSETS:
 *
 *   'i' hash of the id, owner   ->  the object
 *   'o' owner, kind, place      ->  hash of the id; this orders an owner's list
 *
 * A deleted object keeps its first row without an object, so that it stays deleted and a list can go on behind it.
 * The functions that take a store or a work run inside records_work.work().
 */
#ifndef ROUTE_CONTENT_PROVIDER_OBJECTS_PROVIDER_OBJECT_H
#define ROUTE_CONTENT_PROVIDER_OBJECTS_PROVIDER_OBJECT_H

#include "core/pack.h"
#include "store/records.h"

/* Rows store these numbers. */
enum provider_object_kind {
	OBJECT_OPENAI_FILE,
	OBJECT_OPENAI_BATCH,
	OBJECT_ANTHROPIC_FILE,
	OBJECT_ANTHROPIC_BATCH,
	PROVIDER_OBJECT_KINDS
};

/* How an id stands to one owner. These numbers are part of the wire format. */
enum object_standing { OBJECT_UNKNOWN, OBJECT_FOREIGN, OBJECT_DELETED, OBJECT_OWNED };

enum { OBJECT_ID_BYTES_MAX = 200, OBJECT_PAGE_IDS_MAX = 100 };

struct object_owner {
	char hash[SEALED_HASH_BYTES];
};

struct provider_object {
	struct object_owner owner;
	enum provider_object_kind kind;
	struct ulid place;
	struct ulid job; /* that books the batch which this is, or is the output of; zeros: none */
	struct slice id;
	struct slice credential; /* "provider/credential" */
	struct slice purpose;
	uint64_t expires_s; /* 0: never */
	struct slice lines; /* of a batch's input file: what its check found; of an output file: the batch's endpoint */
	struct slice object; /* the provider's JSON, as it was last seen; empty: deleted */
};

/* `person` is empty unless several people share the key. */
struct object_owner object_owner_of(struct slice workspace, struct slice person);

bool objects_exist(const struct store *store);                            /* any thread */
int provider_object_is_known(const struct store *store, struct slice id); /* to any owner: 1, 0 or -EIO */

/* 0, -ENOENT, -ENOMEM or -EIO. The object points into *memory, which the caller frees in any case. */
int provider_object_find(const struct store *store, const struct object_owner *owner, struct slice id,
	struct provider_object *object, char **memory);

/* Returns an enum object_standing, -ENOMEM or -EIO. From OBJECT_DELETED on, it sets the object likewise. */
int provider_object_standing(const struct store *store, const struct object_owner *owner, struct slice id,
	struct provider_object *object, char **memory);

/* Adds an object unless its owner knows the id. `with` may be NULL, and is written in the same batch. */
int provider_object_add(struct records_work *work, const struct provider_object *object, const struct record *with);

/* Replaces the object of the object with this owner and id, unless it is deleted. An empty object deletes it. */
int provider_object_update(struct records_work *work, const struct provider_object *object);

struct provider_object_page {
	struct object_owner owner;
	enum provider_object_kind kind;
	struct slice after;   /* the bytes of a place; empty: from the first */
	struct slice purpose; /* empty: any */
	struct slice *ids;    /* the only ones that are wanted, if there are any */
	unsigned id_count;
	bool oldest_first;
	uint64_t limit, now_s;
	/* Out. */
	char *bytes; /* for provider_object_next(); padded; the caller frees it */
	size_t size, capacity;
	unsigned count;
	bool has_more;
};

int provider_object_list(const struct store *store, struct provider_object_page *page);

/* Adds the `bytes` of another store's page to this one, within its limit. False: out of memory. */
bool provider_object_merge(struct provider_object_page *page, struct slice bytes, bool has_more);

/* Reads the place, id and object of a page's next item. False: there is none. */
bool provider_object_next(struct unpacker *bytes, struct provider_object *item);

#endif
