/* See tally.h. The file is a hash table, and mapping it spares the system calls that the gateway's filter forbids. */
#include "bench/passes/tally.h"

#include <err.h>
#include <execinfo.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

enum {
	ROWS = 16384,
	FRAMES = 6,
	OWN_FRAMES = 2,     /* passes_add() and the wrapper */
	TRACED_BYTES = 128, /* Shorter pieces are so many that they are added up without their stacks. */
};

/* ROW in bench/passes.py has the same layout. */
struct row {
	_Atomic uint64_t hash, bytes;
	char label[48];
	uint64_t frames[FRAMES]; /* offsets in the program; 0: in a shared library, or not traced */
};

extern const char __executable_start[], etext[];

static struct row *rows;
static _Thread_local bool is_tracing; /* backtrace() copies too */

__attribute__((constructor)) static void open_rows(void)
{
	const char *path = getenv("PASSES_FILE");
	int file = path ? open(path, O_RDWR | O_CREAT, 0600) : -1;
	void *frame;

	if (file < 0 || ftruncate(file, ROWS * sizeof(*rows)) < 0)
		errx(1, "PASSES_FILE must name a file that can be written");
	backtrace(&frame, 1); /* Its first call loads a library. */
	rows = mmap(NULL, ROWS * sizeof(*rows), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
	if (rows == MAP_FAILED)
		err(1, "cannot map %s", path);
	close(file);
}

static void describe(struct row *row, const char *label, void *const frames[static FRAMES])
{
	memccpy(row->label, label, '\0', sizeof(row->label));
	for (unsigned i = 0; i < FRAMES; i++) {
		uintptr_t address = (uintptr_t)frames[i], start = (uintptr_t)__executable_start;

		row->frames[i] = address > start && address < (uintptr_t)etext ? address - start : 0;
	}
}

static struct row *row_of(const char *label, void *const frames[static FRAMES])
{
	uint64_t hash = (uintptr_t)label;

	for (unsigned i = 0; i < FRAMES; i++)
		hash = (hash + (uintptr_t)frames[i]) * 0x9e3779b97f4a7c15 + (hash >> 32);
	for (unsigned i = 0; i < ROWS; i++) {
		struct row *row = &rows[(hash + i) % ROWS];
		uint64_t found = 0;

		if (atomic_compare_exchange_strong(&row->hash, &found, hash))
			describe(row, label, frames);
		if (row->hash == hash)
			return row;
	}
	errx(1, "there are more than %d call stacks to count", ROWS);
}

void passes_add(const char *label, size_t bytes)
{
	void *frames[OWN_FRAMES + FRAMES] = {0};

	if (!rows || is_tracing || !bytes)
		return;
	if (bytes >= TRACED_BYTES) {
		is_tracing = true;
		backtrace(frames, OWN_FRAMES + FRAMES);
		is_tracing = false;
	}
	row_of(label, frames + OWN_FRAMES)->bytes += bytes;
}
