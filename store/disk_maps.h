/*
 * The mapped files of disk.h, and what keeps their disk from stopping or ending the threads that write them.
 *
 * A write to a shared mapping waits while the file system is frozen, and gets SIGBUS if that has no room to copy the
 * page. In both cases all files are detached: they stay as a crash at that moment would leave them, and their addresses
 * get private mappings. These are read-only, so that SIGSEGV tells which pages change. Attaching writes those back.
 *
 * Two processes that share a file would overwrite each other's changes to a page, so only SIGBUS detaches them.
 */
#ifndef STORE_DISK_MAPS_H
#define STORE_DISK_MAPS_H

#include "store/disk.h"

/* Installs the handlers of both signals. A fault at any other address goes to the earlier handler. */
void disk_maps_catch_faults(void);

/* Never waits, so it does nothing while another thread maps or attaches a file. */
void disk_maps_detach(void);

/* Waits for the disk. Returns 0, or -errno: then the files stay detached, in the state DISK_REFUSES. */
int disk_maps_attach(void);

#endif
