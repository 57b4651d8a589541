/* What a guardrail's hook made of a call, and how a receipt keeps a list of such reports in one string of bytes. */
#ifndef STORE_HOOK_REPORT_H
#define STORE_HOOK_REPORT_H

#include "core/pack.h"

/* Records store these numbers. Of two verdicts on parts of one call, the higher holds. */
enum hook_kind { HOOK_TOLLGATE, HOOK_BEDROCK, HOOK_AZURE, HOOK_MODEL_ARMOR, HOOK_OPENAI, HOOK_PRESIDIO, HOOK_KINDS };
enum hook_verdict { HOOK_ALLOWS, HOOK_REPLACES, HOOK_FAILS, HOOK_DENIES, HOOK_VERDICTS };

extern const char *const hook_kind_names[HOOK_KINDS + 1], *const hook_verdict_names[HOOK_VERDICTS];

/* A call has at most 32 hooks. Each report has room for its numbers, and their categories share the rest. */
enum { HOOK_REPORTS_BYTES_MAX = 1280, HOOK_CATEGORIES_BYTES_MAX = 512 };

struct hook_report {
	uint8_t kind, verdict;
	bool only_flags; /* the verdict had no effect */
	uint64_t characters, latency_ns;
	struct slice categories; /* a pack_string() for each */
};

void hook_report_pack(struct packer *p, const struct hook_report *report);
bool hook_report_unpack(struct unpacker *u, struct hook_report *report); /* false: no valid one is left */

#endif
