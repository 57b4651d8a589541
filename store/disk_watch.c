#include "store/disk_watch.h"

#include "store/disk_maps.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/vfs.h>
#include <unistd.h>

enum {
	LOOK_US = 100 * 1000,
	LOOKS_A_RETRY = 10,
	LOOKS_A_HOLD = 50,
	ATTACH_ROOM_BYTES = 4 << 20,
};

static struct {
	char data_dir[PATH_MAX];
	atomic_int file;         /* without a name, and always empty; -1: not made yet */
	atomic_int hold_end;     /* the end of the pipe whose closing ends the holder's write; -1: none */
	atomic_uint probe_steps; /* odd while the prober may be waiting for the disk */
	atomic_bool is_shared;
} disk_watch = {.file = -1, .hold_end = -1};

void disk_watch_share(bool is_shared)
{
	atomic_store(&disk_watch.is_shared, is_shared);
}

static void end_hold(void)
{
	int fd = atomic_exchange(&disk_watch.hold_end, -1);

	if (fd >= 0)
		close(fd);
}

/* The pipe never has a byte, so nothing is written. */
static void *run_holder(void *unused)
{
	for (;;) {
		ssize_t size = -1;
		int ends[2];

		if (disk_watch.file >= 0 && pipe2(ends, O_CLOEXEC) == 0) {
			atomic_store(&disk_watch.hold_end, ends[1]);
			size = splice(ends[0], NULL, disk_watch.file, NULL, 1, 0);
			end_hold();
			close(ends[0]);
		}
		if (size < 0)
			usleep(LOOK_US);
	}
	return unused;
}

/* It must never wait for the disk, or the freeze would wait for the hold for good. */
static void *run_guard(void *unused)
{
	for (unsigned before = 0;; usleep(LOOK_US)) {
		const unsigned steps = atomic_load(&disk_watch.probe_steps);

		if (steps % 2 && steps == before) {
			if (!disk_watch.is_shared)
				disk_maps_detach();
			end_hold();
		}
		before = steps;
	}
	return unused;
}

/* In a stacked file system, such as overlayfs, the probe might not reach the one that the hold delays. */
static bool can_watch_freezes(void)
{
	struct statfs found;

	return statfs(disk_watch.data_dir, &found) == 0 &&
	       (found.f_type == EXT4_SUPER_MAGIC || found.f_type == XFS_SUPER_MAGIC ||
		       found.f_type == BTRFS_SUPER_MAGIC);
}

/* A full disk may have no room for it yet. */
static void make_unnamed_file(void)
{
	disk_watch.file = open(disk_watch.data_dir, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
}

/* Worker threads wait during an attempt, and a full btrfs takes long to refuse one. */
static bool may_attach(unsigned look)
{
	if (disk_state() != DISK_REFUSES)
		return disk_state() == DISK_FROZEN;
	return look % LOOKS_A_RETRY == 0 && disk_free_bytes(disk_watch.data_dir) >= ATTACH_ROOM_BYTES;
}

static void *run_prober(void *unused)
{
	for (unsigned look = 1;; look++) {
		usleep(LOOK_US);
		disk_watch.probe_steps++;
		if (disk_watch.file >= 0 && write(disk_watch.file, "", 0) < 0)
			end_hold();
		if (may_attach(look))
			(void)disk_maps_attach();
		if (disk_watch.file < 0 && look % LOOKS_A_RETRY == 0 && can_watch_freezes())
			make_unnamed_file();
		disk_watch.probe_steps++;
		if (look % LOOKS_A_HOLD == 0) /* So even a freeze that the probe misses is only delayed. */
			end_hold();
	}
	return unused;
}

static int start_watcher(const char *name, void *(*run)(void *unused))
{
	pthread_t thread;
	int error = pthread_create(&thread, NULL, run, NULL);

	if (error)
		return -error;
	pthread_setname_np(thread, name);
	return -pthread_detach(thread);
}

int disk_watch_start(const char *data_dir)
{
	bool watches_freezes;
	int rc;

	snprintf(disk_watch.data_dir, sizeof(disk_watch.data_dir), "%s", data_dir);
	watches_freezes = can_watch_freezes();
	if (watches_freezes)
		make_unnamed_file();
	rc = start_watcher("disk-prober", run_prober);
	if (rc == 0 && watches_freezes)
		rc = start_watcher("disk-guard", run_guard);
	return rc == 0 && watches_freezes ? start_watcher("disk-holder", run_holder) : rc;
}
