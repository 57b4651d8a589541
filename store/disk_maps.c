#include "store/disk_maps.h"

#include "core/list.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <unistd.h>

struct mapped_file {
	struct list link;
	char *map;
	size_t bytes;
	size_t detached_bytes; /* Its beginning is private up to here. */
	int fd;
	bool is_held; /* Its descriptor is closed by disk_release(). */
};

static atomic_flag maps_lock = ATOMIC_FLAG_INIT;
static struct list mapped_files = {&mapped_files, &mapped_files}; /* the oldest first */
static atomic_bool are_maps_detached;
static atomic_uint detachment_count;
static struct sigaction earlier_on_bus;

/* A handler may take no mutex. It may take this lock, since no thread touches a mapping while it has the lock. */
static void lock_maps(void)
{
	while (atomic_flag_test_and_set(&maps_lock))
		poll(NULL, 0, 1);
}

static void unlock_maps(void)
{
	atomic_flag_clear(&maps_lock);
}

bool disk_is_detached(void)
{
	return atomic_load(&are_maps_detached);
}

static struct mapped_file *file_at(const char *address)
{
	list_for_each (file, &mapped_files, struct mapped_file, link)
		if ((uintptr_t)address - (uintptr_t)file->map < file->bytes)
			return file;
	return NULL;
}

/* A mapping that replaces another does so in one step. */
static char *map_part(const struct mapped_file *file, size_t from, size_t to, bool is_detached)
{
	const int flags = (is_detached ? MAP_PRIVATE | MAP_NORESERVE : MAP_SHARED) | (file->map ? MAP_FIXED : 0);

	return mmap(
		file->map ? file->map + from : NULL, to - from, PROT_READ | PROT_WRITE, flags, file->fd, (off_t)from);
}

static void set_detached_bytes(struct mapped_file *file, size_t bytes)
{
	const size_t before = file->detached_bytes;

	/* cppcheck-suppress leakReturnValNotUsed ; the new mapping takes the place of a part of file->map */
	if (bytes != before && map_part(file, MIN(before, bytes), MAX(before, bytes), bytes > before) == MAP_FAILED)
		abort(); /* The earlier mapping may be gone. */
	file->detached_bytes = bytes;
}

/* ---- detaching ---- */

/*
 * A journal is older than the files that forget a call once it has the call's receipt. So it stops last and is written
 * back first, and a crash finds each call in one of them.
 */
static void detach_files(void)
{
	atomic_store(&are_maps_detached, true); /* first: whoever has written to a private page then sees it */
	detachment_count++;
	list_for_each_reverse (file, &mapped_files, struct mapped_file, link)
		set_detached_bytes(file, file->bytes);
}

/* Several threads can fault before the first has detached the files. A second fault means that a page is unreadable. */
static bool mend_fault(const char *address)
{
	static _Thread_local unsigned faulted_in;
	const struct mapped_file *file = file_at(address);
	const unsigned before = faulted_in;

	if (!file)
		return false;
	if (address >= file->map + file->detached_bytes)
		detach_files();
	faulted_in = detachment_count;
	return faulted_in != before;
}

/* The instruction is repeated afterwards, so a fault that was not mended comes again, for the earlier handler. */
static void on_bus_error(int number, siginfo_t *info, void *)
{
	const bool is_sent = info->si_code <= 0;
	const int earlier_errno = errno;
	bool is_mended = false;

	if (!is_sent) {
		lock_maps();
		is_mended = mend_fault(info->si_addr);
		unlock_maps();
	}
	if (!is_mended)
		sigaction(number, &earlier_on_bus, NULL);
	if (is_sent)
		raise(number);
	errno = earlier_errno;
}

void disk_maps_catch_faults(void)
{
	sigaction(SIGBUS, &(struct sigaction){.sa_sigaction = on_bus_error, .sa_flags = SA_SIGINFO}, &earlier_on_bus);
}

/* ---- attaching ---- */

/* A file is attached from its end, since its header tells what the rest holds. */
struct detached_piece {
	struct mapped_file *file; /* NULL: all are attached */
	char *map;
	size_t from, to;
};

static struct detached_piece next_piece(void)
{
	struct detached_piece piece = {};

	lock_maps();
	list_for_each (file, &mapped_files, struct mapped_file, link) {
		const size_t to = file->detached_bytes;

		if (to && !piece.file)
			piece = (struct detached_piece){file, file->map, to - 1 - (to - 1) % DISK_MAPS_PIECE_BYTES, to};
	}
	if (!piece.file)
		atomic_store(&are_maps_detached, false);
	unlock_maps();
	return piece;
}

/* Writing all blocks would take room for a copy of each. */
static int write_differences(const struct detached_piece *piece)
{
	enum { BLOCK_BYTES = 4096 };
	char in_file[BLOCK_BYTES];

	for (size_t to = piece->to, at; to > piece->from; to = at) {
		ssize_t done;

		at = to - 1 - (to - 1) % BLOCK_BYTES;
		done = pread(piece->file->fd, in_file, to - at, (off_t)at);
		if (done == (ssize_t)(to - at) && memcmp(in_file, piece->map + at, to - at) != 0)
			done = pwrite(piece->file->fd, piece->map + at, to - at, (off_t)at);
		if (done != (ssize_t)(to - at))
			return done < 0 ? -errno : -EIO;
	}
	return 0;
}

/* It gives up if the disk has refused a write since `detachment_count` was `count`, or it might go on for ever. */
static int attach_piece(unsigned count)
{
	const struct detached_piece piece = next_piece();
	int rc;

	if (!piece.file)
		return 0;
	rc = write_differences(&piece);
	lock_maps();
	if (rc == 0 && detachment_count != count)
		rc = -ENOSPC;
	if (rc == 0)
		set_detached_bytes(piece.file, piece.from);
	unlock_maps();
	return rc;
}

int disk_maps_attach(struct disk_maps_writers *writers)
{
	const unsigned count = detachment_count;
	int rc = 0;

	for (struct detached_piece piece; rc == 0 && (piece = next_piece()).file;) {
		/* The disk is read before the pause. If the file has just been unmapped, this does no harm. */
		madvise(piece.map + piece.from, piece.to - piece.from, MADV_POPULATE_READ);
		if (writers)
			writers->pause(writers);
		rc = attach_piece(count);
		if (writers)
			writers->resume(writers);
	}
	return rc;
}

/* ---- mapping ---- */

static int add_file(char **map, int fd, size_t bytes, bool is_held)
{
	struct mapped_file *file = malloc(sizeof(*file));
	int rc;

	if (!file)
		return -ENOMEM;
	lock_maps();
	*file = (struct mapped_file){
		.bytes = bytes, .detached_bytes = disk_is_detached() ? bytes : 0, .fd = fd, .is_held = is_held};
	file->map = map_part(file, 0, bytes, disk_is_detached());
	rc = file->map == MAP_FAILED ? -errno : 0;
	if (rc == 0) {
		list_append(&mapped_files, &file->link);
		*map = file->map;
	}
	unlock_maps();
	if (rc < 0)
		free(file);
	return rc;
}

static int map_memory(char **map, size_t bytes)
{
	void *mapped = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

	if (mapped == MAP_FAILED)
		return -errno;
	*map = mapped;
	return 0;
}

/* With a NULL `hold`, nothing is held. */
int disk_map_held(char **map, const char *path, size_t bytes, int *hold)
{
	int fd, rc;

	*map = NULL;
	if (!path)
		return map_memory(map, bytes);
	fd = open(path, O_RDWR | O_CLOEXEC);
	if (fd < 0)
		return -errno;
	rc = hold && flock(fd, LOCK_EX) < 0 ? -errno : add_file(map, fd, bytes, hold != NULL);
	if (rc < 0)
		close(fd);
	else if (hold)
		*hold = fd;
	return rc;
}

int disk_map(char **map, const char *path, size_t bytes)
{
	return disk_map_held(map, path, bytes, NULL);
}

void disk_unmap(char *map, size_t bytes)
{
	struct mapped_file *file;

	lock_maps();
	file = file_at(map);
	if (file)
		list_remove(&file->link);
	unlock_maps();
	munmap(map, bytes);
	if (file && !file->is_held)
		close(file->fd);
	free(file);
}

int disk_sync_map(char *map, size_t bytes)
{
	if (disk_is_detached())
		return -EIO;
	return msync(map, bytes, MS_SYNC) < 0 ? -errno : 0;
}
