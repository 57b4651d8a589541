/*
 * Three threads that detach the mapped files before a file system freezes, and attach them when it takes writes again
 * (disk_maps.h).
 *
 * Linux announces no freeze, but it has two steps: it stops new calls of write() and waits for the running ones, and
 * only then stops writes to mappings. So the holder always has a write running, which waits for an empty pipe. The
 * prober writes nothing, again and again. When the prober is stuck, the guard detaches the files and ends the holder's
 * write. That delays a freeze by about 0.3 s at most.
 */
#ifndef STORE_DISK_WATCH_H
#define STORE_DISK_WATCH_H

#include <stdbool.h>

/* Once in a process, whose life the threads share. Returns 0 or -errno. */
int disk_watch_start(const char *data_dir);

/* Whether another process has the same files mapped, as around an upgrade. Then a freeze detaches nothing. */
void disk_watch_share(bool is_shared);

#endif
