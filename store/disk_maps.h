/*
 * The mapped files of disk.h, and what keeps a full disk from ending the threads that write them.
 *
 * A write to a shared mapping gets SIGBUS if the file system has no room to copy the page. Then all files are detached:
 * they stay as a crash at that moment would leave them, and their addresses get private mappings. Attaching writes back
 * what differs, and shares the mappings again.
 */
#ifndef STORE_DISK_MAPS_H
#define STORE_DISK_MAPS_H

#include "store/disk.h"

/* Attaching takes this much of a file at a time, so that no pause is long. It is a multiple of any page size. */
enum { DISK_MAPS_PIECE_BYTES = 4 << 20 };

/* Installs the handler of SIGBUS. A fault at any other address goes to the earlier handler. */
void disk_maps_catch_faults(void);

/* Between the two calls, no other thread may write to a mapped file, map one or unmap one. */
struct disk_maps_writers {
	void (*pause)(struct disk_maps_writers *writers);
	void (*resume)(struct disk_maps_writers *writers);
};

/*
 * Waits for the disk. `writers` is NULL if their threads have ended. Returns 0, or -errno: then the rest of the files
 * stays detached, and the next call goes on from there.
 */
int disk_maps_attach(struct disk_maps_writers *writers);

#endif
