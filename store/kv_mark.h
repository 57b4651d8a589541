/*
 * The mark of a database: a small file beside its folder that says how far the database had come.
 *
 * RocksDB takes a damaged, cut or missing log or manifest for the torn end that a power cut leaves, and opens without
 * the rest. The mark tells the two apart. It is written after what it describes, so a crash can only leave it behind,
 * and it needs no sync of its own. A program that does not know of marks leaves it behind too.
 *
 * Writes that were not synced are demanded only until the machine boots again.
 */
#ifndef STORE_KV_MARK_H
#define STORE_KV_MARK_H

#include <pthread.h>
#include <stdbool.h>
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
	const char *database;          /* its folder */
	pthread_mutex_t manifest_lock; /* held while the manifest is read, and taken before `lock` */
	pthread_mutex_t lock;
	int fd; /* -1: this process does not keep the mark now */
	struct kv_progress progress;
};

void kv_mark_init(struct kv_mark *mark, const char *database);
void kv_mark_fini(struct kv_mark *mark);

/* These return -EBADMSG for damage or another -errno, and `why` tells. Without a mark, reading gives -ENOENT. */
int kv_mark_read(const char *database, struct kv_progress *progress, char *why, size_t why_bytes);
int kv_mark_check_sequence(
	const char *database, const struct kv_progress *progress, uint64_t sequence, char *why, size_t why_bytes);
/* 1: the manifest begins as it did. 0: a later one has replaced it, of which the mark knows nothing. */
int kv_mark_check_manifest(const char *database, const struct kv_progress *progress, char *why, size_t why_bytes);

/* For a database that was just opened, and has all up to `sequence` on the disk. 0 or -errno. */
int kv_mark_begin(struct kv_mark *mark, uint64_t sequence);
void kv_mark_end(struct kv_mark *mark); /* after the database was closed */

/* Any thread. A mark that cannot be written stays behind, which loses nothing. */
void kv_mark_sequence(struct kv_mark *mark, uint64_t sequence, bool synced);
void kv_mark_manifest(struct kv_mark *mark);

#endif
