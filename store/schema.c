#include "store/schema.h"

#include <errno.h>
#include <stdio.h>

#include "core/pack.h"
#include "core/why.h"
#include "store/sealed.h"

static uint32_t version_of(struct slice value)
{
	struct unpacker u = unpacker_over(value);

	return unpack_u32(&u);
}

void schema_put(struct kv *kv, struct kv_batch *batch, uint32_t version)
{
	char value[4];
	struct packer p = PACKER(value);

	pack_u32(&p, version);
	kv_batch_put(kv, batch, KV_META, SCHEMA_KEY, slice_of(value, sizeof(value)));
}

int schema_check_version(struct slice value, char *why, size_t why_bytes)
{
	uint32_t version = version_of(value);

	if (version >= SCHEMA_OLDEST && version <= SCHEMA_NEWEST)
		return 0;
	if (version > 0 && version < SCHEMA_OLDEST)
		return fail_why(-ESTALE, why, why_bytes,
			"the database has schema version %u, this program needs %u: "
			"start tollgate 0.1.0 on it once, which upgrades it",
			version, (unsigned)SCHEMA_OLDEST);
	return fail_why(-ENOTSUP, why, why_bytes,
		"the database has schema version %u, this program knows up to %u: use the program that wrote it",
		version, (unsigned)SCHEMA_NEWEST);
}

/* Secrets in a damaged block were already lost, so the start continues, and the vault reports the damage. */
static int copy_connections(struct kv *kv, struct kv_batch *batch)
{
	static const char prefix[] = {'d', SEALED_CONNECTION};
	const struct slice first = slice_of(prefix, sizeof(prefix));
	struct kv_walk *walk = kv_walk_open(kv, KV_SEALED_9);
	int rc;

	if (!walk)
		return -EIO;
	for (kv_walk_seek(walk, first); kv_walk_valid(walk) && slice_starts_with(kv_walk_key(walk), first);
		kv_walk_next(walk))
		kv_batch_put(kv, batch, KV_META, kv_walk_key(walk), kv_walk_value(walk));
	rc = kv_walk_finish(walk, 0);
	return kv_damage(kv) ? 0 : rc;
}

static int upgrade(struct kv *kv)
{
	struct kv_batch *batch = kv_batch_open();
	int rc;

	if (!batch)
		return -ENOMEM;
	rc = copy_connections(kv, batch);
	schema_put(kv, batch, SCHEMA_VERSION);
	if (rc == 0)
		rc = kv_write(kv, batch, true);
	kv_batch_close(batch);
	return rc;
}

int schema_upgrade(struct kv *kv, char *why, size_t why_bytes)
{
	struct kv_row stored;
	int rc = kv_get(kv, KV_META, SCHEMA_KEY, &stored);

	if (rc == 0) {
		if (version_of(stored.value) < SCHEMA_VERSION)
			rc = upgrade(kv);
		kv_row_fini(&stored);
	}
	if (rc < 0)
		snprintf(why, why_bytes, "cannot upgrade the database to schema %d: %s", SCHEMA_VERSION, strerror(-rc));
	return rc;
}
