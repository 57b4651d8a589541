#include "proto/json/schema_value.h"

#include <xxhash.h>

/* Integers are kept exact, because a double cannot tell large ids apart. */
struct scalar {
	enum json_type type;
	int64_t integer;
	double real;
	struct slice text;
};

struct schema_value {
	struct scalar own;
	struct slice name; /* of a member */
	uint32_t count;
	struct schema_value *parts;
};

static struct scalar scalar_of(const struct json_parser *json, json_ref value)
{
	struct scalar scalar = {.type = json_type(json, value)};

	if (scalar.type == JSON_STRING)
		scalar.text = json_string(json, value);
	else if (json_integer(json, value, &scalar.integer))
		scalar.type = JSON_INTEGER;
	else if (json_number(json, value, &scalar.real))
		scalar.type = JSON_NUMBER;
	return scalar;
}

static bool has_parts(enum json_type type)
{
	return type == JSON_ARRAY || type == JSON_OBJECT;
}

/* A failed allocation marks the memory. */
static void copy_into(
	struct schema_value *copy, struct config_memory *memory, const struct json_parser *json, json_ref value)
{
	copy->own = scalar_of(json, value);
	if (copy->own.text.data)
		copy->own.text.data = config_copy(memory, copy->own.text);
	if (!has_parts(copy->own.type) || !json_count(json, value))
		return;
	copy->parts = config_alloc(memory, json_count(json, value), sizeof(*copy->parts));
	for (json_ref v = json_first(json, value); copy->parts && v != JSON_NONE; v = json_next(json, v)) {
		struct schema_value *part = &copy->parts[copy->count++];

		if (copy->own.type == JSON_OBJECT)
			part->name = slice_of(config_copy(memory, json_key(json, v)), json_key(json, v).size);
		copy_into(part, memory, json, v);
	}
}

const struct schema_value *schema_value_copy(
	struct config_memory *memory, const struct json_parser *json, json_ref value)
{
	struct schema_value *copy = config_alloc(memory, 1, sizeof(*copy));

	if (copy)
		copy_into(copy, memory, json, value);
	return memory->failed ? NULL : copy;
}

static bool parts_equal(
	const struct schema_value *copy, const struct json_parser *json, json_ref value, uint64_t *steps)
{
	json_ref item = json_first(json, value);

	if (copy->count != json_count(json, value))
		return false;
	for (uint32_t i = 0; i < copy->count && *steps <= SCHEMA_STEPS_MAX; i++, item = json_next(json, item)) {
		const struct schema_value *part = &copy->parts[i];
		json_ref other = part->name.data ? json_member(json, value, part->name) : item;

		*steps += 1 + (part->name.data ? copy->count / SCHEMA_STEP_MEMBERS : 0);
		if (other == JSON_NONE)
			return false;
		*steps += schema_number_steps(json, other);
		if (!schema_value_equals(part, (struct schema_operand){json, other, false}, steps))
			return false;
	}
	return true;
}

static struct scalar scalar_of_operand(struct schema_operand operand)
{
	if (operand.is_name)
		return (struct scalar){.type = JSON_STRING, .text = json_key(operand.json, operand.value)};
	return scalar_of(operand.json, operand.value);
}

static bool equals(
	const struct schema_value *copy, const struct scalar *own, struct schema_operand operand, uint64_t *steps)
{
	if (copy->own.type != own->type || copy->own.integer != own->integer || copy->own.real != own->real)
		return false;
	return has_parts(own->type) ? parts_equal(copy, operand.json, operand.value, steps)
				    : slice_equal(copy->own.text, own->text);
}

bool schema_value_equals(const struct schema_value *copy, struct schema_operand operand, uint64_t *steps)
{
	const struct scalar own = scalar_of_operand(operand);

	return equals(copy, &own, operand, steps);
}

bool schema_value_includes(const struct schema_value *array, struct schema_operand operand, uint64_t *steps)
{
	const struct scalar own = scalar_of_operand(operand);
	uint32_t i = 0;

	while (i < array->count && *steps <= SCHEMA_STEPS_MAX && !equals(&array->parts[i], &own, operand, steps))
		i++;
	*steps += i / (4 * SCHEMA_STEP_MEMBERS); /* Most of these comparisons end at the type or the length. */
	return i < array->count;
}

/* ---- uniqueItems ---- */

static uint64_t hash_of(const struct json_parser *json, json_ref value, uint64_t seed, uint64_t *steps)
{
	const struct scalar own = scalar_of(json, value);
	uint64_t words[3] = {own.type, (uint64_t)own.integer}, index = 0;

	*steps += 1 + own.text.size / SCHEMA_STEP_BYTES + schema_number_steps(json, value);
	memcpy(&words[2], &own.real, sizeof(own.real));
	if (own.text.data)
		words[1] = XXH3_64bits(own.text.data, own.text.size);
	for (json_ref v = has_parts(own.type) ? json_first(json, value) : JSON_NONE; v != JSON_NONE;
		v = json_next(json, v)) {
		struct slice name = own.type == JSON_OBJECT ? json_key(json, v) : SLICE_NONE;

		*steps += name.size / SCHEMA_STEP_BYTES;
		words[1] += hash_of(json, v, name.data ? XXH3_64bits(name.data, name.size) : index++, steps);
	}
	return XXH3_64bits_withSeed(words, sizeof(words), seed);
}

/*
 * Items are told apart by a hash of 63 bits, so two that differ may be refused, but two equal ones never pass. The
 * table is on the stack and holds one block of items. Each block is compared with all the items after it.
 */
uint32_t schema_find_repeated_item(const struct json_parser *json, json_ref array, uint64_t *steps)
{
	enum { BLOCK_ITEMS = 2048 };
	const uint32_t count = json_count(json, array), slots = 2 * (count < BLOCK_ITEMS ? count : BLOCK_ITEMS);
	uint64_t table[2 * BLOCK_ITEMS];
	json_ref next_block = json_first(json, array);

	for (uint32_t first = 0; first + 1 < count; first += BLOCK_ITEMS) {
		json_ref item = next_block;

		memset(table, 0, slots * sizeof(*table));
		for (uint32_t i = first; i < count; i++, item = json_next(json, item)) {
			uint64_t hash = hash_of(json, item, 0, steps) | 1;
			uint32_t slot = (uint32_t)(hash >> 32) % slots;

			for (; table[slot] && table[slot] != hash; slot = (slot + 1) % slots)
				++*steps;
			if (table[slot])
				return i;
			if (*steps > SCHEMA_STEPS_MAX)
				return 0;
			if (i < first + BLOCK_ITEMS)
				table[slot] = hash;
			else if (i == first + BLOCK_ITEMS)
				next_block = item;
		}
	}
	return 0;
}
