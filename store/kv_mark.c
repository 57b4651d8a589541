#include "store/kv_mark.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
#include <xxhash.h>

#include "core/why.h"
#include "store/disk.h"
#include "store/kv.h"

enum { COPIES = 2, PATH_BYTES = PATH_MAX + 32, PIECE_BYTES = 16 << 10 };

static const char manifest_start[] = "MANIFEST-";

static uint64_t checksum_of(const struct kv_progress *progress)
{
	return XXH3_64bits(progress, offsetof(struct kv_progress, checksum));
}

/* ---- the manifest ---- */

/* The file CURRENT names the manifest. */
static int read_manifest_number(const char *database, uint64_t *number)
{
	char path[PATH_BYTES], name[64] = "", *end;
	ssize_t size;
	int fd;

	snprintf(path, sizeof(path), "%s/CURRENT", database);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return -errno;
	size = read(fd, name, sizeof(name) - 1);
	close(fd);
	if (size < 0)
		return -EIO;
	*number = strtoull(name + strlen(manifest_start), &end, 10);
	return strncmp(name, manifest_start, strlen(manifest_start)) == 0 && strcmp(end, "\n") == 0 ? 0 : -EBADMSG;
}

/* Hashes at most `bytes_max` of manifest `prefix->number`. With `sync`, those bytes survive a power cut. */
static int hash_manifest(const char *database, struct manifest_prefix *prefix, uint64_t bytes_max, bool sync)
{
	char path[PATH_BYTES], piece[PIECE_BYTES];
	ssize_t size;
	int fd, rc;

	snprintf(path, sizeof(path), "%s/%s%06" PRIu64, database, manifest_start, prefix->number);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return -errno;
	prefix->bytes = prefix->hash = 0;
	do {
		uint64_t left = bytes_max - prefix->bytes;

		size = read(fd, piece, left < sizeof(piece) ? left : sizeof(piece));
		if (size > 0) {
			prefix->hash = XXH3_64bits_withSeed(piece, (size_t)size, prefix->hash);
			prefix->bytes += (uint64_t)size;
		}
	} while (size == sizeof(piece));
	rc = size < 0 || (sync && fdatasync(fd) < 0) ? -errno : 0;
	close(fd);
	return rc;
}

static int read_manifest(const char *database, struct manifest_prefix *prefix)
{
	int rc = read_manifest_number(database, &prefix->number);

	return rc < 0 ? rc : hash_manifest(database, prefix, UINT64_MAX, true);
}

/* ---- comparing ---- */

int kv_mark_read(const char *database, struct kv_progress *progress, char *why, size_t why_bytes)
{
	struct kv_progress copies[COPIES];
	char path[PATH_BYTES];
	uint64_t file_bytes;
	int rc;

	snprintf(path, sizeof(path), "%s" KV_MARK_SUFFIX, database);
	rc = disk_read_head(path, copies, sizeof(copies), &file_bytes);
	for (unsigned i = 0; rc == 0 && i < COPIES; i++) {
		*progress = copies[i];
		if (progress->checksum == checksum_of(progress))
			return 0;
	}
	if (rc < 0 && rc != -EBADMSG)
		return fail_why(rc, why, why_bytes, "cannot read %s: %s", path, strerror(-rc));
	return fail_why(
		-EBADMSG, why, why_bytes, "%s is cut or altered, so nothing shows that the database is complete", path);
}

int kv_mark_check_manifest(const char *database, const struct kv_progress *progress, char *why, size_t why_bytes)
{
	const struct manifest_prefix *marked = &progress->manifest;
	struct manifest_prefix found = {0};
	int rc = read_manifest_number(database, &found.number);

	if (rc == -ENOENT || rc == -EBADMSG)
		return fail_why(-EBADMSG, why, why_bytes, "%s/CURRENT is missing, cut or altered", database);
	if (rc == 0)
		rc = hash_manifest(database, &found, marked->bytes, false);
	if (rc == 0 && found.number > marked->number)
		return 0;
	if (rc == 0 && memcmp(&found, marked, sizeof(found)) == 0)
		return 1;
	if (rc < 0 && rc != -ENOENT)
		return fail_why(rc, why, why_bytes, "cannot read the manifest of %s: %s", database, strerror(-rc));
	return fail_why(-EBADMSG, why, why_bytes, "%s/%s%06" PRIu64 " is missing, cut, altered or out of date",
		database, manifest_start, found.number);
}

int kv_mark_check_sequence(
	const char *database, const struct kv_progress *progress, uint64_t sequence, char *why, size_t why_bytes)
{
	bool same_boot = progress->boot_id && progress->boot_id == disk_boot_id();
	uint64_t expected = same_boot ? progress->written : progress->synced;

	if (sequence >= expected)
		return 0;
	return fail_why(-EBADMSG, why, why_bytes,
		"%s has lost its last %" PRIu64 " of %" PRIu64 " writes: a .log file in it is missing, cut or altered",
		database, expected - sequence, expected);
}

/* ---- updating ---- */

void kv_mark_init(struct kv_mark *mark, const char *database)
{
	*mark = (struct kv_mark){.database = database, .fd = -1};
	pthread_mutex_init(&mark->manifest_lock, NULL);
	pthread_mutex_init(&mark->lock, NULL);
}

void kv_mark_fini(struct kv_mark *mark)
{
	pthread_mutex_destroy(&mark->manifest_lock);
	pthread_mutex_destroy(&mark->lock);
}

static void fill_copies(const struct kv_progress *progress, struct kv_progress copies[static COPIES])
{
	for (unsigned i = 0; i < COPIES; i++) {
		copies[i] = *progress;
		copies[i].checksum = checksum_of(progress);
	}
}

static int write_progress(const struct kv_mark *mark)
{
	struct kv_progress copies[COPIES];

	fill_copies(&mark->progress, copies);
	return pwrite(mark->fd, copies, sizeof(copies), 0) == sizeof(copies) ? 0 : -EIO;
}

/* Syncs the name of the database's folder first, so that a mark never exists without its database. */
static int make_file(const struct kv_mark *mark, const char *path)
{
	struct kv_progress copies[COPIES];
	char parent[PATH_BYTES];
	int rc;

	snprintf(parent, sizeof(parent), "%s/..", mark->database);
	fill_copies(&mark->progress, copies);
	rc = disk_sync_names(parent);
	return rc < 0 ? rc : disk_make(path, sizeof(copies), copies, sizeof(copies));
}

static int open_file(struct kv_mark *mark)
{
	char path[PATH_BYTES];
	int rc;

	snprintf(path, sizeof(path), "%s" KV_MARK_SUFFIX, mark->database);
	rc = access(path, F_OK) < 0 ? make_file(mark, path) : 0;
	if (rc < 0)
		return rc;
	mark->fd = open(path, O_WRONLY | O_CLOEXEC);
	return mark->fd < 0 ? -errno : write_progress(mark);
}

int kv_mark_begin(struct kv_mark *mark, uint64_t sequence)
{
	int rc;

	pthread_mutex_lock(&mark->manifest_lock);
	pthread_mutex_lock(&mark->lock);
	mark->progress = (struct kv_progress){.boot_id = disk_boot_id(), .written = sequence, .synced = sequence};
	rc = read_manifest(mark->database, &mark->progress.manifest);
	if (rc == 0)
		rc = open_file(mark);
	pthread_mutex_unlock(&mark->lock);
	pthread_mutex_unlock(&mark->manifest_lock);
	return rc;
}

void kv_mark_end(struct kv_mark *mark)
{
	kv_mark_manifest(mark);
	if (mark->fd >= 0)
		close(mark->fd);
	mark->fd = -1;
}

void kv_mark_sequence(struct kv_mark *mark, uint64_t sequence, bool synced)
{
	pthread_mutex_lock(&mark->lock);
	if (sequence > mark->progress.written)
		mark->progress.written = sequence;
	if (synced && sequence > mark->progress.synced)
		mark->progress.synced = sequence;
	(void)write_progress(mark);
	pthread_mutex_unlock(&mark->lock);
}

void kv_mark_manifest(struct kv_mark *mark)
{
	struct manifest_prefix prefix;

	pthread_mutex_lock(&mark->manifest_lock);
	if (mark->fd >= 0 && read_manifest(mark->database, &prefix) == 0) {
		pthread_mutex_lock(&mark->lock);
		mark->progress.manifest = prefix;
		(void)write_progress(mark);
		pthread_mutex_unlock(&mark->lock);
	}
	pthread_mutex_unlock(&mark->manifest_lock);
}
