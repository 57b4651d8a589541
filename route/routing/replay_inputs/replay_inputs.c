#include "route/routing/replay_inputs/replay_inputs.h"

#include "core/arena.h"
#include "core/pack.h"

#include <assert.h>
#include <sys/param.h>
#include <xxhash.h>

enum {
	KINDS_MAX = 32,
	NUMBERS_MAX = 25,
	HEAD_BYTES_MAX = 2,
	NUMBER_BYTES_MAX = 10,
	INPUT_BYTES_MAX = HEAD_BYTES_MAX + NUMBERS_MAX * NUMBER_BYTES_MAX,
	/* A plan can have thousands of these inputs. They must leave room for the inputs after the plan. */
	PLENTIFUL =
		1 << INPUT_CHAIN | 1 << INPUT_PROVIDER_HINT | 1 << INPUT_HEALTH | 1 << INPUT_LOAD | 1 << INPUT_LATENCY,
	PLENTIFUL_END = RECEIPT_FACTS_BYTES_MAX - 3 * INPUT_BYTES_MAX,
	END = RECEIPT_FACTS_BYTES_MAX - INPUT_BYTES_MAX - 1,
};

static_assert((int)INPUT_KINDS <= (int)KINDS_MAX, "a kind has five bits");
static_assert(sizeof(struct input_charge) <= NUMBERS_MAX * sizeof(uint64_t), "the largest fact fits");

uint64_t input_name(struct slice name)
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

static bool leave_first(struct replay_inputs *inputs)
{
	bool temporary;
	char *bytes;

	if (!inputs->arena)
		return false;
	temporary = arena_use_temporary(inputs->arena, false);
	bytes = arena_alloc(inputs->arena, RECEIPT_FACTS_BYTES_MAX);
	arena_use_temporary(inputs->arena, temporary);
	if (bytes)
		inputs->bytes = memcpy(bytes, inputs->first, inputs->size);
	return bytes != NULL;
}

static inline void append(struct replay_inputs *inputs, enum input_kind kind, const uint64_t *numbers, size_t count)
{
	char *bytes = inputs->bytes, *at = put(bytes + inputs->size, count * KINDS_MAX + kind);

	for (size_t i = 0; i < count; i++)
		at = put(at, numbers[i]);
	inputs->size = (uint16_t)(at - bytes);
	inputs->kinds |= 1u << kind;
}

/* Not inlined, so that the usual case saves no registers. */
static __attribute__((noinline)) void append_beyond_first(
	struct replay_inputs *inputs, enum input_kind kind, const uint64_t *numbers, size_t count)
{
	size_t end = PLENTIFUL >> kind & 1 ? PLENTIFUL_END : END;

	if (inputs->bytes == inputs->first ? leave_first(inputs) : inputs->size <= end)
		append(inputs, kind, numbers, count);
	else if (!inputs_have(inputs, INPUT_OVERFLOW))
		append(inputs, INPUT_OVERFLOW, NULL, 0);
}

void inputs_write(struct replay_inputs *inputs, enum input_kind kind, const uint64_t *numbers, size_t count)
{
	if (inputs->replayed)
		return;
	/* One byte always stays free, for INPUT_OVERFLOW. */
	if (inputs->size + HEAD_BYTES_MAX + count * NUMBER_BYTES_MAX < INPUTS_FIRST_BYTES)
		append(inputs, kind, numbers, count);
	else
		append_beyond_first(inputs, kind, numbers, count);
}

/* Returns its kind. */
static unsigned check_input(struct unpacker *in)
{
	uint64_t head = unpack_varint(in), count = head / KINDS_MAX;

	in->bad |= count > NUMBERS_MAX;
	for (unsigned i = 0; i < count && !in->bad; i++)
		unpack_varint(in);
	return head % KINDS_MAX;
}

/* Where the inputs of one kind lie. A replay writes no inputs, so `first` has one of these for each kind. */
struct span {
	uint16_t start, end;
};

static_assert(KINDS_MAX * sizeof(struct span) <= INPUTS_FIRST_BYTES, "each kind has a place");

static struct span span_of(const struct replay_inputs *inputs, unsigned kind)
{
	struct span span = {0, inputs->size};

	if (inputs->replayed)
		memcpy(&span, inputs->first + kind * sizeof(span), sizeof(span));
	return span;
}

bool inputs_load(struct replay_inputs *inputs, struct slice bytes)
{
	uint32_t kinds = 0;
	struct unpacker in;

	inputs_begin(inputs);
	inputs->replayed = true;
	if (!bytes.data || bytes.size > RECEIPT_FACTS_BYTES_MAX)
		return false;
	in = unpacker_over(bytes);
	while (in.at < in.end && !in.bad) {
		const uint16_t start = (uint16_t)(in.at - bytes.data);
		const unsigned kind = check_input(&in);
		const struct span span = {
			kinds >> kind & 1 ? span_of(inputs, kind).start : start, (uint16_t)(in.at - bytes.data)};

		memcpy(inputs->first + kind * sizeof(span), &span, sizeof(span));
		kinds |= 1u << kind;
	}
	if (in.bad)
		return false;
	inputs->bytes = (char *)(uintptr_t)bytes.data; /* nothing is written in a replay */
	inputs->size = (uint16_t)bytes.size;
	inputs->kinds = kinds;
	inputs->assumed = inputs_have(inputs, INPUT_OVERFLOW);
	return true;
}

bool inputs_next(const struct replay_inputs *inputs, enum input_kind kind, void *input, size_t size, size_t *at)
{
	const struct span span = inputs_have(inputs, kind) ? span_of(inputs, kind) : (struct span){0};
	struct unpacker in = {.at = inputs->bytes + MAX(*at, (size_t)span.start), .end = inputs->bytes + span.end};
	uint64_t *numbers = input;

	while (in.at < in.end) {
		const uint64_t head = unpack_varint(&in), count = head / KINDS_MAX;
		const size_t wanted = head % KINDS_MAX == kind ? size / sizeof(*numbers) : 0;

		for (size_t i = 0; i < MAX(count, wanted); i++) {
			const uint64_t number = i < count ? unpack_varint(&in) : 0;

			if (i < wanted)
				numbers[i] = number;
		}
		if (head % KINDS_MAX == kind) {
			*at = (size_t)(in.at - inputs->bytes);
			return true;
		}
	}
	return false;
}

bool inputs_find(const struct replay_inputs *inputs, enum input_kind kind, void *input, size_t size)
{
	uint64_t numbers[NUMBERS_MAX];

	for (size_t at = 0; inputs_next(inputs, kind, numbers, size, &at);) {
		if (numbers[0] != *(const uint64_t *)input)
			continue;
		memcpy(input, numbers, size);
		return true;
	}
	return false;
}
