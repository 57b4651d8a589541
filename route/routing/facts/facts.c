/* See facts.h. */
#include "route/routing/facts/facts.h"

#include "core/arena.h"
#include "core/pack.h"

#include <assert.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

enum {
	KINDS_MAX = 32,
	NUMBERS_MAX = 24,
	HEAD_BYTES_MAX = 2,
	NUMBER_BYTES_MAX = 10,
	FACT_BYTES_MAX = HEAD_BYTES_MAX + NUMBERS_MAX * NUMBER_BYTES_MAX,
	/* A plan can have thousands of these facts. They must leave room for the facts after the plan. */
	PLENTIFUL = 1 << FACT_CHAIN | 1 << FACT_PROVIDER_HINT | 1 << FACT_HEALTH | 1 << FACT_LOAD | 1 << FACT_LATENCY,
	PLENTIFUL_END = RECEIPT_FACTS_BYTES_MAX - 3 * FACT_BYTES_MAX,
	END = RECEIPT_FACTS_BYTES_MAX - FACT_BYTES_MAX - 1,
};

static_assert((int)FACT_KINDS <= (int)KINDS_MAX, "a kind has five bits");
static_assert(sizeof(struct fact_charge) <= NUMBERS_MAX * sizeof(uint64_t), "the largest fact fits");

uint64_t facts_name(struct slice name)
{
	return XXH3_64bits(name.data, name.size) >> 36 | 1;
}

/* As pack_varint(), where the room was checked before. */
static char *put(char *at, uint64_t value)
{
	for (; value >= 0x80; value >>= 7)
		*at++ = (char)(value | 0x80);
	*at = (char)value;
	return at + 1;
}

static bool leave_first(struct facts *facts)
{
	bool temporary;
	char *bytes;

	if (!facts->arena)
		return false;
	temporary = arena_use_temporary(facts->arena, false);
	bytes = arena_alloc(facts->arena, RECEIPT_FACTS_BYTES_MAX);
	arena_use_temporary(facts->arena, temporary);
	if (bytes)
		facts->bytes = memcpy(bytes, facts->first, facts->size);
	return bytes != NULL;
}

static inline void append(struct facts *facts, enum fact_kind kind, const uint64_t *numbers, size_t count)
{
	char *bytes = facts->bytes, *at = put(bytes + facts->size, count * KINDS_MAX + kind);

	for (size_t i = 0; i < count; i++)
		at = put(at, numbers[i]);
	facts->size = (uint16_t)(at - bytes);
	facts->kinds |= 1u << kind;
}

/* Not inlined, so that the usual case saves no registers. */
static __attribute__((noinline)) void append_beyond_first(
	struct facts *facts, enum fact_kind kind, const uint64_t *numbers, size_t count)
{
	size_t end = PLENTIFUL >> kind & 1 ? PLENTIFUL_END : END;

	if (facts->bytes == facts->first ? leave_first(facts) : facts->size <= end)
		append(facts, kind, numbers, count);
	else if (!facts_have(facts, FACT_OVERFLOW))
		append(facts, FACT_OVERFLOW, NULL, 0);
}

void facts_write(struct facts *facts, enum fact_kind kind, const uint64_t *numbers, size_t count)
{
	if (facts->replayed)
		return;
	/* One byte always stays free, for FACT_OVERFLOW. */
	if (facts->size + HEAD_BYTES_MAX + count * NUMBER_BYTES_MAX < FACTS_FIRST_BYTES)
		append(facts, kind, numbers, count);
	else
		append_beyond_first(facts, kind, numbers, count);
}

/* Returns its kind. */
static unsigned read_fact(struct unpacker *in, uint64_t numbers[static NUMBERS_MAX], size_t size)
{
	uint64_t head = unpack_varint(in), count = head / KINDS_MAX;

	memset(numbers, 0, size);
	in->bad |= count > NUMBERS_MAX;
	for (unsigned i = 0; i < count && !in->bad; i++)
		numbers[i] = unpack_varint(in);
	return head % KINDS_MAX;
}

bool facts_load(struct facts *facts, struct slice bytes)
{
	uint64_t numbers[NUMBERS_MAX];
	uint32_t kinds = 0;
	struct unpacker in;

	facts_begin(facts);
	facts->replayed = true;
	if (!bytes.data || bytes.size > RECEIPT_FACTS_BYTES_MAX)
		return false;
	in = unpacker_over(bytes);
	while (in.at < in.end && !in.bad)
		kinds |= 1u << read_fact(&in, numbers, 0);
	if (in.bad)
		return false;
	facts->bytes = (char *)(uintptr_t)bytes.data; /* nothing is written in a replay */
	facts->size = (uint16_t)bytes.size;
	facts->kinds = kinds;
	facts->assumed = facts_have(facts, FACT_OVERFLOW);
	return true;
}

bool facts_next(const struct facts *facts, enum fact_kind kind, void *fact, size_t size, size_t *at)
{
	struct unpacker in = {facts->bytes + *at, facts->bytes + facts->size, false};
	uint64_t numbers[NUMBERS_MAX];

	while (facts_have(facts, kind) && in.at < in.end) {
		if (read_fact(&in, numbers, size) != kind)
			continue;
		memcpy(fact, numbers, size);
		*at = (size_t)(in.at - facts->bytes);
		return true;
	}
	return false;
}

bool facts_find(const struct facts *facts, enum fact_kind kind, void *fact, size_t size)
{
	uint64_t numbers[NUMBERS_MAX];

	for (size_t at = 0; facts_next(facts, kind, numbers, size, &at);) {
		if (numbers[0] != *(const uint64_t *)fact)
			continue;
		memcpy(fact, numbers, size);
		return true;
	}
	return false;
}
