/*
 * A database's mark is a small file beside its folder that records how far the database had come. RocksDB treats a
 * damaged, truncated or missing log or manifest like the torn end that a power cut leaves, and opens without the rest.
 * The mark distinguishes the two cases. It is written after what it describes, so a crash can only make it lag, and it
 * needs no sync of its own. A program that does not know of marks also makes it lag. Writes that were not synced are
 * required to be present only until the machine reboots.
 */
#ifndef STORE_KV_MARK_H
#define STORE_KV_MARK_H

#include <pthread.h>
#include <stddef.h>
#include <stdint.h>

/* The beginning of a manifest, which is RocksDB's list of tables and only grows. */
struct manifest_prefix {
	uint64_t number, bytes, hash;
};

/* The file holds this twice, so that one torn or damaged copy does no harm. */
struct kv_progress {
	uint64_t boot_id;
	uint64_t written, synced; /* RocksDB's sequence numbers */
	struct manifest_prefix manifest;
	uint64_t checksum;
};

struct kv_mark {
	const char *database;          /* the database's folder */
	pthread_mutex_t manifest_lock; /* held while the manifest is read, and taken before `lock` */
	pthread_mutex_t lock;
	int fd; /* -1 while this process does not maintain the mark */
	struct kv_progress progress;
};

void kv_mark_init(struct kv_mark *mark, const char *database);
void kv_mark_fini(struct kv_mark *mark);

/* These return -EBADMSG for damage or another -errno, and `why` explains. Reading a missing mark gives -ENOENT. */
int kv_mark_read(const char *database, struct kv_progress *progress, char *why, size_t why_bytes);
int kv_mark_check_sequence(
	const char *database, const struct kv_progress *progress, uint64_t sequence, char *why, size_t why_bytes);
/* Returns 1 if the manifest begins as the mark recorded, and 0 if a later manifest has replaced it. */
int kv_mark_check_manifest(const char *database, const struct kv_progress *progress, char *why, size_t why_bytes);

/* Call when the database has just opened, with everything up to `sequence` on disk. Returns 0 or -errno. */
int kv_mark_begin(struct kv_mark *mark, uint64_t sequence);
void kv_mark_end(struct kv_mark *mark); /* Call after the database has closed. */

/* Any thread may call these. A mark that cannot be written only lags, which loses nothing. */
void kv_mark_sequence(struct kv_mark *mark, uint64_t sequence, bool synced);
void kv_mark_manifest(struct kv_mark *mark);

#endif
