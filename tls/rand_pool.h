/*
 * Makes a generator of core/rand.h unpredictable, without a system call: its numbers then come from a stream of
 * ChaCha20, which is keyed once from rand_system(). So no id that a caller sees tells anything about another.
 */
#ifndef TLS_RAND_POOL_H
#define TLS_RAND_POOL_H

#include "core/rand.h"

/* False: out of memory, and `rand` is as it was. */
bool rand_pool_attach(struct rand *rand);
void rand_pool_detach(struct rand *rand); /* does nothing without a pool */

#endif
