/*
 * The allocator is glibc's. A thread's heap is a reserved 64 MiB, made usable page by page with an mprotect() for
 * nearly every page (100 in the first seconds of a load). With the padding below the whole of it is usable at once:
 * address space, no memory, which is taken page by page as it is touched. A thread that needs more gets the next 64 MiB
 * with three calls. Padding also keeps heaps from shrinking, and what is freed within one stays touched: so what is
 * large does not belong here (core/large.h).
 *
 * Where the kernel gives huge pages to whoever did not ask, the first byte of a heap would cost 2 MiB: so it is told
 * not to. The largest blocks ask for them, and get them where the kernel can make that exception.
 */
#include "core/heap.h"

#include "core/kconfig.h"

#include <malloc.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <unistd.h>

enum {
	CACHE_LINE_BYTES = 64,
	THP_EXCEPT_ADVISED = 1 << 1, /* PR_THP_DISABLE_EXCEPT_ADVISED, since Linux 6.18 */
	HEAP_BYTES = 64 << 20,       /* glibc's HEAP_MAX_SIZE on 64-bit machines */
	MAPPED_ALONE_BYTES =
		1 << 20, /* from here on an allocation for which a heap has no room is a mapping of its own */
};

static bool limited; /* like the settings of malloc(), it is written once, before the first thread is made */

bool heap_mappings_are_limited(void)
{
	return limited;
}

void heap_set_up(unsigned threads, bool mappings_limited)
{
	int pad_bytes = mappings_limited ? MAPPED_ALONE_BYTES : HEAP_BYTES;

	limited = mappings_limited;
	mallopt(M_TOP_PAD, pad_bytes);
	mallopt(M_TRIM_THRESHOLD, pad_bytes);
	mallopt(M_MMAP_THRESHOLD, MAPPED_ALONE_BYTES);
	mallopt(M_ARENA_MAX, (int)threads); /* by default 8 a processor, and then they are shared, with locks */
	if (prctl(PR_SET_THP_DISABLE, 1, THP_EXCEPT_ADVISED, 0, 0) < 0)
		prctl(PR_SET_THP_DISABLE, 1, 0, 0, 0);
}

/* Gives these whole pages back, so that they read as zeros. An emulator may only pretend to, which the mark shows. */
static bool drop_pages(char *pages, size_t bytes)
{
	pages[0] = 1;
	return madvise(pages, bytes, MADV_DONTNEED) == 0 && pages[0] == 0;
}

void *heap_table(size_t bytes)
{
	size_t page_bytes = (size_t)sysconf(_SC_PAGESIZE), before, whole;
	void *table;

	if (posix_memalign(&table, CACHE_LINE_BYTES, bytes) != 0)
		return NULL;
	before = -(uintptr_t)table % page_bytes;
	whole = bytes > before ? (bytes - before) / page_bytes * page_bytes : 0;
	/* Valgrind does not know that dropped pages are zeros. */
	if (CONFIG(VALGRIND) || !whole || !drop_pages((char *)table + before, whole))
		return memset(table, 0, bytes);
	memset((char *)table + before + whole, 0, bytes - before - whole);
	return memset(table, 0, before);
}

void heap_settle(void)
{
	malloc_trim(0);
}
