/* See schema.h. */
#include "store/schema.h"

#include <errno.h>
#include <stdio.h>

#include "store/pack.h"

int schema_check_version(struct slice value, char *why, size_t why_bytes)
{
	struct unpacker u = {value.data, value.data + value.size, false};
	uint32_t version = unpack_u32(&u);

	if (version == SCHEMA_VERSION)
		return 0;
	if (version > 0 && version < SCHEMA_VERSION) {
		snprintf(why, why_bytes,
			"the database has schema version %u, this program needs %u: "
			"start tollgate 0.1.0 on it once, which upgrades it",
			version, (unsigned)SCHEMA_VERSION);
		return -ESTALE;
	}
	snprintf(why, why_bytes,
		"the database has schema version %u, this program knows up to %u: use the program that wrote it",
		version, (unsigned)SCHEMA_VERSION);
	return -ENOTSUP;
}
