/*
 * What a call's decisions read besides the configuration: numbers about its request, the state of deployments and
 * limits, and what providers did. A call notes them, and its receipt keeps the bytes. A replay (route/admin/what_if/)
 * runs the same code, which then finds them here instead of in a request or a shard.
 *
 * An input is varints: count * 32 + kind, and so many numbers. Zeros at its end are left out.
 */
#ifndef ROUTE_ROUTING_REPLAY_INPUTS_REPLAY_INPUTS_H
#define ROUTE_ROUTING_REPLAY_INPUTS_REPLAY_INPUTS_H

#include "route/routing/replay_inputs/kinds.h"
#include "store/receipt_fields.h"

struct arena;

enum { INPUTS_FIRST_BYTES = 256 }; /* what most calls need */

/* It points into itself, so it cannot be copied. */
struct replay_inputs {
	uint32_t kinds; /* one bit for each kind that is present */
	uint16_t size;
	bool replayed;       /* the inputs come from a receipt, and none are added */
	bool assumed;        /* the replay needed an input that is missing */
	char *bytes;         /* `first`, memory of the arena, or a receipt's */
	struct arena *arena; /* set by the owner, for inputs that outgrow `first`; NULL: they overflow */
	char first[INPUTS_FIRST_BYTES];
};

static inline void inputs_begin(struct replay_inputs *inputs)
{
	memset(inputs, 0, offsetof(struct replay_inputs, bytes));
	inputs->bytes = inputs->first;
}

static inline bool inputs_have(const struct replay_inputs *inputs, enum input_kind kind)
{
	return inputs->kinds >> kind & 1;
}

/* For a replay; it borrows the bytes. False leaves no inputs: the receipt has none, or its bytes are malformed. */
bool inputs_load(struct replay_inputs *inputs, struct slice bytes);

uint64_t input_name(struct slice name); /* 28 bits, never 0 */

/* `input` points to the kind's struct, or to one uint64_t. A search that fails leaves it as it was. */
#define INPUTS_NOTE(inputs, kind, input) inputs_note(inputs, kind, input, sizeof(*(input)))
#define INPUTS_NEXT(inputs, kind, input, at) inputs_next(inputs, kind, input, sizeof(*(input)), at)
#define INPUTS_FIRST(inputs, kind, input) INPUTS_NEXT(inputs, kind, input, &(size_t){0})
#define INPUTS_FIND(inputs, kind, input) inputs_find(inputs, kind, input, sizeof(*(input))) /* by its first member */

void inputs_write(struct replay_inputs *inputs, enum input_kind kind, const uint64_t *numbers, size_t count);
bool inputs_next(
	const struct replay_inputs *inputs, enum input_kind kind, void *input, size_t size, size_t *at /* from 0 */);
bool inputs_find(const struct replay_inputs *inputs, enum input_kind kind, void *input, size_t size);

/* Inline, so that the search for the last number unrolls. */
static inline void inputs_note(struct replay_inputs *inputs, enum input_kind kind, const void *input, size_t size)
{
	const uint64_t *numbers = input;
	size_t count = size / sizeof(*numbers);

	while (count && !numbers[count - 1])
		count--;
	inputs_write(inputs, kind, numbers, count);
}

static inline void inputs_mark(struct replay_inputs *inputs, enum input_kind kind)
{
	inputs_write(inputs, kind, NULL, 0);
}

#endif
