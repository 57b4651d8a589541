/* The version of the database's layout. Schema 9 is that of the first release, 0.1.0, and opens for ever. */
#ifndef STORE_SCHEMA_H
#define STORE_SCHEMA_H

#include "store/kv.h"

/* 10: kept content lies in the vault, and the secrets of connections in KV_META. */
enum { SCHEMA_VERSION = 10, SCHEMA_OLDEST = 9 };

/* The row of KV_META that holds the version, as a u32. */
#define SCHEMA_KEY SLICE("schema")

/* Checks that row's value: 0, -ESTALE for an older schema, -ENOTSUP for an unknown one. `why` says what to do. */
int schema_check_version(struct slice value, char *why, size_t why_bytes);

/* Brings a database whose version was accepted to the current one, in one batch. */
int schema_upgrade(struct kv *kv, char *why, size_t why_bytes);

#endif
