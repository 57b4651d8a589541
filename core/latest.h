/*
 * The latest value of something that any thread may write or read, such as the last error. A writer never waits: while
 * another thread is at the value, its own is dropped. A reader waits for one copy at most.
 */
#ifndef CORE_LATEST_H
#define CORE_LATEST_H

#include <stdatomic.h>
#include <string.h>

static inline void latest_write(atomic_bool *busy, void *shared, const void *value, size_t bytes)
{
	if (atomic_exchange_explicit(busy, true, memory_order_acquire))
		return;
	memcpy(shared, value, bytes);
	atomic_store_explicit(busy, false, memory_order_release);
}

static inline void latest_read(atomic_bool *busy, const void *shared, void *value, size_t bytes)
{
	while (atomic_exchange_explicit(busy, true, memory_order_acquire))
		continue;
	memcpy(value, shared, bytes);
	atomic_store_explicit(busy, false, memory_order_release);
}

#endif
