/* The version of the database's layout. Schema 9 is that of the first release, 0.1.0, and opens for ever. */
#ifndef STORE_SCHEMA_H
#define STORE_SCHEMA_H

#include "core/slice.h"

enum { SCHEMA_VERSION = 9 };

/* The row of KV_META that holds the version, as a u32. */
#define SCHEMA_KEY SLICE("schema")

/* Checks that row's value: 0, -ESTALE for an older schema, -ENOTSUP for an unknown one. `why` says what to do. */
int schema_check_version(struct slice value, char *why, size_t why_bytes);

#endif
