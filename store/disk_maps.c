#include "store/disk_maps.h"

#include "core/list.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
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
	size_t bytes, page_count;
	int fd;
	bool is_held;   /* Its descriptor is closed by disk_release(). */
	bool changed[]; /* by page, since it was detached */
};

/* The handlers may take the lock, since no thread touches a mapping that could fault while it has the lock. */
static pthread_mutex_t maps_lock = PTHREAD_MUTEX_INITIALIZER;
static struct list mapped_files = {&mapped_files, &mapped_files}; /* the oldest first */
static _Atomic enum disk_state maps_state;
static unsigned detachment_count;
static size_t map_page_bytes;
static struct sigaction earlier_on_bus, earlier_on_segv;

enum disk_state disk_state(void)
{
	return atomic_load(&maps_state);
}

static struct mapped_file *file_at(const char *address)
{
	list_for_each (file, &mapped_files, struct mapped_file, link)
		if ((uintptr_t)address - (uintptr_t)file->map < file->bytes)
			return file;
	return NULL;
}

/* A mapping that replaces another does so in one step. */
static char *map_file(const struct mapped_file *file, bool is_detached)
{
	return mmap(file->map, file->bytes, is_detached ? PROT_READ : PROT_READ | PROT_WRITE,
		(is_detached ? MAP_PRIVATE : MAP_SHARED) | (file->map ? MAP_FIXED : 0), file->fd, 0);
}

static void map_again(const struct mapped_file *file, bool is_detached)
{
	/* cppcheck-suppress leakReturnValNotUsed ; the new mapping takes the place of file->map */
	if (map_file(file, is_detached) == MAP_FAILED)
		abort(); /* The earlier mapping may be gone. */
}

/* ---- detaching and attaching ---- */

/*
 * A journal is older than the files that forget a call once it has the call's receipt. So it stops last and is written
 * back first, and a crash finds each call in one of them.
 */
static void detach_files(enum disk_state state)
{
	atomic_store(&maps_state, state); /* first: whoever has written to a private page then sees it */
	detachment_count++;
	for (struct list *link = mapped_files.prev; link != &mapped_files; link = link->prev)
		map_again(container_of(link, struct mapped_file, link), true);
}

void disk_maps_detach(void)
{
	if (pthread_mutex_trylock(&maps_lock) != 0)
		return;
	if (disk_state() == DISK_WRITES)
		detach_files(DISK_FROZEN);
	pthread_mutex_unlock(&maps_lock);
}

/* The first page goes last, since a header tells what the others hold. */
static int write_changes(struct mapped_file *file)
{
	for (size_t page = file->page_count; page-- > 0;) {
		const size_t at = page * map_page_bytes, bytes = MIN(map_page_bytes, file->bytes - at);
		ssize_t written;

		if (!file->changed[page])
			continue;
		written = pwrite(file->fd, file->map + at, bytes, (off_t)at);
		if (written != (ssize_t)bytes)
			return written < 0 ? -errno : -ENOSPC;
		file->changed[page] = false;
	}
	return 0;
}

/* Meanwhile, a thread that writes to one of the files waits for the lock. */
static int attach_files(void)
{
	int rc = 0;

	if (disk_state() == DISK_WRITES)
		return 0;
	list_for_each (file, &mapped_files, struct mapped_file, link)
		if (rc == 0 && mprotect(file->map, file->bytes, PROT_READ) < 0)
			rc = -errno;
	list_for_each (file, &mapped_files, struct mapped_file, link)
		if (rc == 0)
			rc = write_changes(file);
	list_for_each (file, &mapped_files, struct mapped_file, link)
		if (rc == 0)
			map_again(file, false);
	atomic_store(&maps_state, rc == 0 ? DISK_WRITES : DISK_REFUSES);
	return rc;
}

int disk_maps_attach(void)
{
	int rc;

	pthread_mutex_lock(&maps_lock);
	rc = attach_files();
	pthread_mutex_unlock(&maps_lock);
	return rc;
}

/* ---- faults ---- */

/* Several threads can fault before the first has detached the files. A second fault means that a page is unreadable. */
static bool mend_refusal(void)
{
	static _Thread_local unsigned faulted_in;
	const bool is_first = disk_state() == DISK_WRITES || faulted_in != detachment_count;

	if (disk_state() == DISK_WRITES)
		detach_files(DISK_REFUSES);
	faulted_in = detachment_count;
	return is_first;
}

static bool allow_change(struct mapped_file *file, const char *address)
{
	const size_t page = (size_t)(address - file->map) / map_page_bytes;

	if (disk_state() == DISK_WRITES)
		return true;
	file->changed[page] = true;
	return mprotect(file->map + page * map_page_bytes, map_page_bytes, PROT_READ | PROT_WRITE) == 0;
}

/* The instruction is repeated afterwards, so a fault that was not mended comes again, for the earlier handler. */
static void on_fault(int number, siginfo_t *info, void *context)
{
	const bool is_sent = info->si_code <= 0;
	const int earlier_errno = errno;
	struct mapped_file *file;
	bool is_mended = false;

	(void)context;
	if (!is_sent) {
		pthread_mutex_lock(&maps_lock);
		file = file_at(info->si_addr);
		is_mended = file && (number == SIGBUS ? mend_refusal() : allow_change(file, info->si_addr));
		pthread_mutex_unlock(&maps_lock);
	}
	if (!is_mended)
		sigaction(number, number == SIGBUS ? &earlier_on_bus : &earlier_on_segv, NULL);
	if (is_sent)
		raise(number);
	errno = earlier_errno;
}

void disk_maps_catch_faults(void)
{
	const struct sigaction action = {.sa_sigaction = on_fault, .sa_flags = SA_SIGINFO};

	sigaction(SIGBUS, &action, &earlier_on_bus);
	sigaction(SIGSEGV, &action, &earlier_on_segv);
}

/* ---- mapping ---- */

static int add_file(char **map, int fd, size_t bytes, bool is_held)
{
	const size_t page_bytes = (size_t)getpagesize(), page_count = howmany(bytes, page_bytes);
	struct mapped_file *file = calloc(1, sizeof(*file) + page_count);
	int rc;

	if (!file)
		return -ENOMEM;
	*file = (struct mapped_file){.bytes = bytes, .page_count = page_count, .fd = fd, .is_held = is_held};
	pthread_mutex_lock(&maps_lock);
	map_page_bytes = page_bytes;
	file->map = map_file(file, disk_state() != DISK_WRITES);
	rc = file->map == MAP_FAILED ? -errno : 0;
	if (rc == 0) {
		list_append(&mapped_files, &file->link);
		*map = file->map;
	}
	pthread_mutex_unlock(&maps_lock);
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

static bool has_changes(const struct mapped_file *file)
{
	return disk_state() != DISK_WRITES && memchr(file->changed, 1, file->page_count);
}

void disk_unmap(char *map, size_t bytes)
{
	struct mapped_file *file;

	pthread_mutex_lock(&maps_lock);
	file = file_at(map);
	if (file && has_changes(file))
		(void)attach_files(); /* If it fails, the changes are lost as in a crash. */
	if (file)
		list_remove(&file->link);
	pthread_mutex_unlock(&maps_lock);
	munmap(map, bytes);
	if (file && !file->is_held)
		close(file->fd);
	free(file);
}

int disk_sync_map(char *map, size_t bytes)
{
	if (disk_state() != DISK_WRITES)
		return -EIO;
	return msync(map, bytes, MS_SYNC) < 0 ? -errno : 0;
}
