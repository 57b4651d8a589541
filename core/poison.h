/*
 * What our own allocators tell AddressSanitizer, which by itself knows only malloc() and free(). Without it, none of
 * this leaves an instruction.
 *
 * A free list hands out the block that came back last, so a stale pointer would soon point at valid memory again. Under
 * the sanitizer the lists therefore stay empty, and its quarantine holds what is freed. Memory that is cut from a
 * larger block is poisoned while nobody owns it.
 */
#ifndef CORE_POISON_H
#define CORE_POISON_H

#include "core/kconfig.h"

#ifdef CONFIG_SANITIZE
#include <sanitizer/asan_interface.h>
#define POISON(memory, bytes) __asan_poison_memory_region(memory, bytes)
#define UNPOISON(memory, bytes) __asan_unpoison_memory_region(memory, bytes)
#else
#define POISON(memory, bytes) ((void)(memory), (void)(bytes))
#define UNPOISON(memory, bytes) ((void)(memory), (void)(bytes))
#endif

enum { REUSE_MEMORY = !CONFIG(SANITIZE) };

#endif
