/*
 * What a call's decisions read besides the configuration: numbers about its request, the state of deployments and
 * limits, and what providers did. A call notes them, and its receipt keeps the bytes. A replay (route/admin/what_if/)
 * runs the same code, which then finds them here instead of in a request or a shard.
 *
 * A fact is varints: count * 32 + kind, and so many numbers. Zeros at its end are left out.
 */
#ifndef ROUTE_ROUTING_FACTS_FACTS_H
#define ROUTE_ROUTING_FACTS_FACTS_H

#include "route/routing/facts/kinds.h"
#include "store/receipt_fields.h"

struct arena;

enum { FACTS_FIRST_BYTES = 256 }; /* what most calls need */

/* It points into itself, so it cannot be copied. */
struct facts {
	uint32_t kinds; /* one bit for each kind that is present */
	uint16_t size;
	bool replayed;       /* the facts come from a receipt, and none are added */
	bool assumed;        /* the replay needed a fact that is missing */
	char *bytes;         /* `first`, memory of the arena, or a receipt's */
	struct arena *arena; /* set by the owner, for facts that outgrow `first`; NULL: they overflow */
	char first[FACTS_FIRST_BYTES];
};

static inline void facts_begin(struct facts *facts)
{
	memset(facts, 0, offsetof(struct facts, bytes));
	facts->bytes = facts->first;
}

static inline bool facts_have(const struct facts *facts, enum fact_kind kind)
{
	return facts->kinds >> kind & 1;
}

/* For a replay; it borrows the bytes. False leaves no facts: the receipt has none, or its bytes are malformed. */
bool facts_load(struct facts *facts, struct slice bytes);

uint64_t facts_name(struct slice name); /* 28 bits, never 0 */

/* `fact` points to the kind's struct, or to one uint64_t. A search that fails leaves it as it was. */
#define FACTS_NOTE(facts, kind, fact) facts_note(facts, kind, fact, sizeof(*(fact)))
#define FACTS_NEXT(facts, kind, fact, at) facts_next(facts, kind, fact, sizeof(*(fact)), at)
#define FACTS_FIRST(facts, kind, fact) FACTS_NEXT(facts, kind, fact, &(size_t){0})
#define FACTS_FIND(facts, kind, fact) facts_find(facts, kind, fact, sizeof(*(fact))) /* by its first member */

void facts_write(struct facts *facts, enum fact_kind kind, const uint64_t *numbers, size_t count);
bool facts_next(const struct facts *facts, enum fact_kind kind, void *fact, size_t size, size_t *at /* from 0 */);
bool facts_find(const struct facts *facts, enum fact_kind kind, void *fact, size_t size);

/* Inline, so that the search for the last number unrolls. */
static inline void facts_note(struct facts *facts, enum fact_kind kind, const void *fact, size_t size)
{
	const uint64_t *numbers = fact;
	size_t count = size / sizeof(*numbers);

	while (count && !numbers[count - 1])
		count--;
	facts_write(facts, kind, numbers, count);
}

static inline void facts_mark(struct facts *facts, enum fact_kind kind)
{
	facts_write(facts, kind, NULL, 0);
}

#endif
