/* Objects that pass between the cluster's thread and the tenancy's, and what the tenancy does with them. */
#ifndef ROUTE_CONTROL_TENANCY_REPLICATION_BATCH_H
#define ROUTE_CONTROL_TENANCY_REPLICATION_BATCH_H

#include "route/control/tenancy/replication/stored_object.h"
#include "route/control/tenancy/sealed/tenant_secrets.h"

enum { BATCH_ITEMS_MAX = 256, BATCH_BYTES = 4 << 20, RECORDS_AN_ITEM = 4 };

struct batch_item {
	char name[OBJECT_NAME_BYTES];
	struct object object;
	struct object override_before; /* the override in the store, which may be in no record yet */
	char *secret;                  /* its sealed text, in the version that the object names; NULL: unknown */
	char sealed_id[TENANT_SEALED_ID_BYTES];
	enum object_state state;
	bool adopted;
	bool store_had_more; /* The store had more than was applied; `object` now holds both. */
	char *deployment;    /* the name of a deployment to disable or enable */
	bool disabled;
};

/* A scan reads each kind's rows, and then the objects, which include the deleted ones. */
struct batch_cursor {
	unsigned kind; /* OBJECT_KINDS: the objects; above that the scan is over */
	char last[OBJECT_NAME_BYTES];
};

struct batch {
	struct tenancy_job job;
	struct batch_cursor cursor;
	struct slice wanted; /* an object's name, or a zero byte and the SHA-256 of a secret */
	void *user;
	unsigned count;
	size_t bytes;
	struct batch_item items[BATCH_ITEMS_MAX];
	unsigned record_count;
	struct record records[RECORDS_AN_ITEM * BATCH_ITEMS_MAX];
};

static inline struct batch *batch_of(struct tenancy_job *job)
{
	return container_of(job, struct batch, job);
}

static inline bool batch_is_full(const struct batch *batch)
{
	return batch->count == BATCH_ITEMS_MAX || batch->bytes >= BATCH_BYTES;
}

struct batch_item *batch_add(struct batch *batch, const char *name, struct object object); /* takes ownership */
void batch_free(struct batch *batch);                                                      /* accepts NULL */

/* Encodes the batch for a reply to another node. The bytes are from malloc(); NULL: out of memory. */
char *batch_encode(const struct batch *batch, size_t *size);
int batch_decode(struct batch *batch, struct slice bytes);

/* Merges the items, which have distinct names, into the store and makes them current on every shard. */
tenancy_job_run batch_apply;
/* Fills the batch with this node's objects after the cursor. */
tenancy_job_run batch_scan;
/* Fills the batch with `wanted`: an object with its secret, a token, or a key with its team and workspace. */
tenancy_job_run batch_find;

#endif
