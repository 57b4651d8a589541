/*
 * All that this folder asks of the file system besides the database: who may use a data_dir, which names are in it, and
 * files of a fixed size that are mapped. Two implementations are chosen at link time: disk_posix.c and disk_sim.c.
 *
 * Calls return 0 or -errno. Only the lock and a mapping keep a descriptor.
 */
#ifndef STORE_DISK_H
#define STORE_DISK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

struct disk_lock;

/*
 * Keeps other processes out of `data_dir` until it is unlocked or this process ends. With `make` the directory is made
 * when it is missing (one level, mode 0700) and is on the disk with its name. -EBUSY: another process has it. `why`
 * tells.
 */
int disk_lock(struct disk_lock **lock, const char *data_dir, bool make, char *why, size_t why_bytes);
void disk_unlock(struct disk_lock *lock);

/*
 * Calls `each` with the names in a directory, in any order, until it returns other than 0, which is returned then. It
 * may remove the file that it was given.
 */
int disk_each_name(const char *directory, int (*each)(void *context, const char *name), void *context);

static inline int disk_name_is(void *wanted, const char *name)
{
	return strcmp(name, wanted) == 0;
}

/* 1, 0 or -errno. */
static inline int disk_has_name(const char *directory, const char *name)
{
	return disk_each_name(directory, disk_name_is, (void *)(uintptr_t)name);
}

/* Names made, replaced and removed in `directory` before are on the disk then; until then a power cut may undo each. */
[[nodiscard]] int disk_sync_names(const char *directory);

/*
 * A file of `bytes`, all of its blocks written: `head` at its beginning, then zeros. What `path` named before is
 * replaced. A failure or a crash leaves the file whole or not there; its bytes are on the disk, its name not yet.
 */
[[nodiscard]] int disk_make(const char *path, size_t bytes, const void *head, size_t head_bytes);

/* Overwrites the beginning of a file; all of the file is on the disk then. */
[[nodiscard]] int disk_write_head(const char *path, const void *head, size_t head_bytes);

/* Reads the beginning of a file and how long it is in all. -EBADMSG: shorter than `head_bytes`. */
int disk_read_head(const char *path, void *head, size_t head_bytes, uint64_t *file_bytes);

int disk_remove(const char *path);

/* Moves a damaged database aside. */
int disk_rename(const char *from, const char *to);

/* Changes when the machine boots, and so when writes that were not synced may be lost. 0: it is not known. */
uint64_t disk_boot_id(void);

/* What an unprivileged process may still write there; UINT64_MAX where the file system does not say. */
uint64_t disk_free_bytes(const char *directory);
uint64_t disk_size_bytes(const char *directory); /* of its file system; 0 where that does not say */

/*
 * `bytes` of a file as memory, shared with the kernel: what is stored there survives the death of the process at once,
 * a power cut page by page in no order. NULL path: memory alone, zeros. disk_warm() reads pages from the disk now,
 * so that nobody waits for them later. disk_cool() frees the memory of pages that are not needed. Both may do nothing.
 */
int disk_map(char **map, const char *path, size_t bytes);
void disk_warm(char *map, size_t bytes);
void disk_cool(char *map, size_t bytes);
void disk_unmap(char *map, size_t bytes);
[[nodiscard]] int disk_sync_map(char *map, size_t bytes);

/* Whether what is stored in a mapping stays in this process, and is lost if that is unmapped (disk_maps.h). */
bool disk_is_detached(void);

/*
 * As disk_map(); and disk_is_held() is true of the file, in any process, until disk_release(*hold) or this one's end.
 * The hold is a descriptor, because on overlayfs a mapping alone keeps no lock.
 */
int disk_map_held(char **map, const char *path, size_t bytes, int *hold);
void disk_release(int hold);         /* -1 is nothing */
bool disk_is_held(const char *path); /* also when that cannot be found out */

#endif
