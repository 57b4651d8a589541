/*
 * Sets of regular expressions, matched by Hyperscan in linear time. A build without Hyperscan compiles none. Compiling
 * can take minutes and cannot be interrupted. So equal lists share one set per process, which lives as long as some
 * configuration's memory holds it, and which background threads can compile.
 */
#ifndef PROTO_PII_PATTERNS_H
#define PROTO_PII_PATTERNS_H

#include "core/config_memory.h"

#include <stdatomic.h>

enum { PATTERNS_MAX = 128, PATTERN_WIDTH_BYTES_MAX = 256, PATTERN_SETS_REMEMBERED = 256 };

#define PATTERNS_UNAVAILABLE "this build has no Hyperscan (CONFIG_HYPERSCAN)"

enum pattern_use {
	PATTERNS_ENDS,    /* bytes; reports where matches end */
	PATTERNS_SPANS,   /* UTF-8; also reports where they begin */
	PATTERNS_PRESENCE /* UTF-8, ignoring case; reports one match per pattern */
};

enum patterns_state { PATTERNS_PENDING, PATTERNS_READY, PATTERNS_FAILED };

struct pattern_problem {
	unsigned index;
	char message[200];
};

struct patterns {
	_Atomic enum patterns_state state; /* changes once; read the other members only after PENDING */
	struct hs_database *database;
	uint64_t serial;                /* unique among the sets of this process */
	unsigned count;                 /* of its expressions */
	uint32_t width_bytes;           /* the longest span, at most PATTERN_WIDTH_BYTES_MAX */
	struct pattern_problem problem; /* valid if `state` is FAILED */
};

/* Returns the set of these expressions, in any state, held by `memory`. Or NULL, and `problem` says why. */
const struct patterns *patterns_share(const char *const *expressions, unsigned count, enum pattern_use use,
	struct config_memory *memory, struct pattern_problem *problem);

/* Like patterns_share(), but the set is READY: this thread compiles it, or waits for the thread that does. */
const struct patterns *patterns_compile(const char *const *expressions, unsigned count, enum pattern_use use,
	struct config_memory *memory, struct pattern_problem *problem);

/*
 * Has another thread compile the set, unless that is done or in progress. `in_use` means that the set is part of the
 * active settings. Other sets go first, since someone is waiting to learn whether they compile. Do not call this from a
 * request shard: the thread would inherit its CPU affinity.
 */
void patterns_compile_later(const struct patterns *patterns, bool in_use);
bool patterns_are_in_use(const struct patterns *patterns);

/* Moves the set to the head of its queue, because a call is waiting. Any thread may call this; it locks briefly. */
void patterns_hurry(const struct patterns *patterns);

/* Whether the set exceeds the limits of pattern_text.h. If so, `problem` has advice. */
bool patterns_are_costly(const struct patterns *patterns, struct pattern_problem *problem);

/* About the most memory that the set takes once it is compiled. It can be asked in any state. */
size_t patterns_memory_bytes(const struct patterns *patterns);

/* One thread's scratch memory. It starts zeroed, and grows on its first use with a set. */
struct pattern_scratch {
	struct hs_scratch *memory;
	uint64_t fits[PATTERN_SETS_REMEMBERED]; /* serials of the sets that it is large enough for */
};

void pattern_scratch_fini(struct pattern_scratch *scratch);

/* Hyperscan's callback signature. A nonzero result stops the scan. */
typedef int pattern_matched(
	unsigned index, unsigned long long begin, unsigned long long end, unsigned flags, void *context);

/* The set must be READY. Returns 0, 1 if the callback stopped the scan, or -ENOMEM. */
int patterns_scan(const struct patterns *patterns, struct pattern_scratch *scratch, struct slice text,
	pattern_matched *matched, void *context);

/* For pattern_sets.c: fills in everything but `state`. If it returns false, `problem` says why. */
bool patterns_build(struct patterns *patterns, const char *const *expressions, unsigned count, enum pattern_use use);
void patterns_unbuild(struct patterns *patterns);

#endif
