/*
 * The last file descriptors below RLIMIT_NOFILE are kept for the store's files. The kernel gives out the lowest free
 * number, so a new socket's number tells how many are open, and nothing has to be counted.
 */
#ifndef CORE_RING_DESCRIPTORS_H
#define CORE_RING_DESCRIPTORS_H

#include <sys/param.h>

struct ring;

/* The limit when the ring was opened; INT_MAX: there is none. */
int ring_descriptor_limit(const struct ring *ring);

/* A sixteenth of those that an idle gateway leaves, so that the reserve never takes the only ones for calls. */
static inline int descriptors_reserved(int limit)
{
	enum { USED_AT_REST = 64, RESERVED_MAX = 64 };

	return MIN(MAX(limit - USED_AT_REST, 0) / 16, RESERVED_MAX);
}

/* A connect that gets a socket in the reserve ends with -EMFILE. */
static inline int descriptors_first_reserved(int limit)
{
	return limit - descriptors_reserved(limit);
}

#endif
