/* The flush functions that RocksDB's C API lacks. */
#ifndef STORE_KV_FLUSHES_H
#define STORE_KV_FLUSHES_H

#include <rocksdb/c.h>

#ifdef __cplusplus
extern "C" {
#endif

/* RocksDB's threads call `changed` when a flush or a compaction is in the manifest. */
void kv_flushes_watch(rocksdb_options_t *options, void (*changed)(void *context), void *context);

/* Flushes and compactions together write no faster than this, and sleep between their bursts. */
void kv_flushes_pace(rocksdb_options_t *options, int64_t bytes_a_second, int64_t burst_bytes);

/*
 * Flushes the families together. Returns NULL, or an error for rocksdb_free(). Without `wait` it does nothing while a
 * flush is under way, since RocksDB would wait for that one.
 */
char *kv_flushes_run(rocksdb_t *db, rocksdb_column_family_handle_t *const *families, unsigned count, bool wait);

#ifdef __cplusplus
}
#endif

#endif
