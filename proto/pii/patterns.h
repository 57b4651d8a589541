/* Sets of regular expressions, matched by Hyperscan in linear time. A build without Hyperscan compiles none. */
#ifndef PROTO_PII_PATTERNS_H
#define PROTO_PII_PATTERNS_H

#include "core/config_memory.h"

enum { PATTERNS_MAX = 128, PATTERN_WIDTH_BYTES_MAX = 256, PATTERN_SETS_REMEMBERED = 256 };

#define PATTERNS_UNAVAILABLE "this build has no Hyperscan, which needs x86-64"

enum pattern_use {
	PATTERNS_ENDS,    /* bytes; tells where matches end */
	PATTERNS_SPANS,   /* UTF-8; also tells where they begin */
	PATTERNS_PRESENCE /* UTF-8, in any case; tells one match a pattern */
};

struct patterns {
	const struct hs_database *database;
	uint64_t serial;      /* no other set of this process has it */
	uint32_t width_bytes; /* of the longest span, at most PATTERN_WIDTH_BYTES_MAX */
};

struct pattern_problem {
	unsigned index;
	char message[160];
};

/* The set lies in `memory`. NULL: `problem` says why. */
const struct patterns *patterns_compile(const char *const *expressions, unsigned count, enum pattern_use use,
	struct config_memory *memory, struct pattern_problem *problem);

/* Of one thread. It begins zeroed, and grows at its first use with a set. */
struct pattern_scratch {
	struct hs_scratch *memory;
	uint64_t fits[PATTERN_SETS_REMEMBERED]; /* serials */
};

void pattern_scratch_fini(struct pattern_scratch *scratch);

/* Hyperscan's own signature. Other than 0 stops the scan. */
typedef int pattern_matched(
	unsigned index, unsigned long long begin, unsigned long long end, unsigned flags, void *context);

/* 0; 1: it was stopped; -ENOMEM. */
int patterns_scan(const struct patterns *patterns, struct pattern_scratch *scratch, struct slice text,
	pattern_matched *matched, void *context);

#endif
