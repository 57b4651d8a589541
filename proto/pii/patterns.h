/*
 * Sets of regular expressions, matched by Hyperscan in linear time. A build without Hyperscan compiles none.
 *
 * Compiling can take minutes and cannot be interrupted. So a process has one set for equal lists, which lives as long
 * as some configuration's memory holds it, and which other threads can compile.
 */
#ifndef PROTO_PII_PATTERNS_H
#define PROTO_PII_PATTERNS_H

#include "core/config_memory.h"

#include <stdatomic.h>

enum { PATTERNS_MAX = 128, PATTERN_WIDTH_BYTES_MAX = 256, PATTERN_SETS_REMEMBERED = 256 };

#define PATTERNS_UNAVAILABLE "this build has no Hyperscan (CONFIG_HYPERSCAN, which needs x86-64)"

enum pattern_use {
	PATTERNS_ENDS,    /* bytes; tells where matches end */
	PATTERNS_SPANS,   /* UTF-8; also tells where they begin */
	PATTERNS_PRESENCE /* UTF-8, in any case; tells one match a pattern */
};

enum patterns_state { PATTERNS_PENDING, PATTERNS_READY, PATTERNS_FAILED };

struct pattern_problem {
	unsigned index;
	char message[200];
};

struct patterns {
	_Atomic enum patterns_state state; /* it leaves PENDING once; only then may the rest be read */
	struct hs_database *database;
	uint64_t serial;                /* no other set of this process has it */
	uint32_t width_bytes;           /* of the longest span, at most PATTERN_WIDTH_BYTES_MAX */
	struct pattern_problem problem; /* with FAILED */
};

/* The set of these expressions, in any state; `memory` holds it. NULL: `problem` says why. */
const struct patterns *patterns_share(const char *const *expressions, unsigned count, enum pattern_use use,
	struct config_memory *memory, struct pattern_problem *problem);

/* The same, and READY: this thread compiles it, or waits for the one that does. */
const struct patterns *patterns_compile(const char *const *expressions, unsigned count, enum pattern_use use,
	struct config_memory *memory, struct pattern_problem *problem);

/*
 * Another thread compiles it, unless that is done or under way. `in_use`: it is part of the settings in force. Other
 * sets go first, since somebody waits to hear whether they compile. Not from a request shard, whose processor the
 * thread would inherit.
 */
void patterns_compile_later(const struct patterns *patterns, bool in_use);
bool patterns_are_in_use(const struct patterns *patterns);

/* A call waits for it, so it goes to the head of its queue. From any thread; it takes a lock for a moment. */
void patterns_hurry(const struct patterns *patterns);

/* Whether the set is above the limits of pattern_text.h. Then `problem` has advice. */
bool patterns_are_costly(const struct patterns *patterns, struct pattern_problem *problem);

/* Of one thread. It begins zeroed, and grows at its first use with a set. */
struct pattern_scratch {
	struct hs_scratch *memory;
	uint64_t fits[PATTERN_SETS_REMEMBERED]; /* serials */
};

void pattern_scratch_fini(struct pattern_scratch *scratch);

/* Hyperscan's own signature. Other than 0 stops the scan. */
typedef int pattern_matched(
	unsigned index, unsigned long long begin, unsigned long long end, unsigned flags, void *context);

/* Of a set that is READY. 0; 1: it was stopped; -ENOMEM. */
int patterns_scan(const struct patterns *patterns, struct pattern_scratch *scratch, struct slice text,
	pattern_matched *matched, void *context);

/* For pattern_sets.c: fills in all but `state`. False: `problem` says why. */
bool patterns_build(struct patterns *patterns, const char *const *expressions, unsigned count, enum pattern_use use);
void patterns_unbuild(struct patterns *patterns);

#endif
