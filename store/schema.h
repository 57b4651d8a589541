/* The version of the database's layout. Schema 9 is that of the first release, 0.1.0, and opens for ever. */
#ifndef STORE_SCHEMA_H
#define STORE_SCHEMA_H

#include "store/kv.h"

/*
 * 10: kept content lies in the vault, and the secrets of connections in KV_META.
 * 11: the same layout with receipts of versions 6 to 8, which a program of schema 10 would leave out of its answers,
 *     and with all parts of the savings in the counters.
 * 12: the same layout with receipts of versions 9 to 11.
 * 13: the same layout with receipts of version 12.
 * 14: the same layout with receipts of version 13.
 * 15: the same layout with receipts of version 14.
 *
 * A start brings a store to SCHEMA_VERSION, which a hand-over compares. Only the commit of a receipt that this program
 * wrote raises it to SCHEMA_NEWEST, so the old process can still take the store back from a successor that fails.
 */
enum { SCHEMA_OLDEST = 9, SCHEMA_VERSION = 10, SCHEMA_NEWEST = 15 };
enum { SCHEMA_NEWEST_RECEIPT_VERSION = 14 }; /* the first receipt version that needs SCHEMA_NEWEST */

/* The row of KV_META that holds the version, as a u32. */
#define SCHEMA_KEY SLICE("schema")

/* Checks that row's value: 0, -ESTALE for an older schema, -ENOTSUP for an unknown one. `why` says what to do. */
int schema_check_version(struct slice value, char *why, size_t why_bytes);

uint32_t schema_version_of(struct slice value);
void schema_put(struct kv *kv, struct kv_batch *batch, uint32_t version);

#endif
