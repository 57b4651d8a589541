/*
 * Equality of values as JSON Schema defines it, for `const`, `enum` and `uniqueItems`: 1 equals 1.0, and the order of
 * an object's members does not count. The comparisons add their work to *steps, and the caller bounds it.
 */
#ifndef PROTO_JSON_SCHEMA_VALUE_H
#define PROTO_JSON_SCHEMA_VALUE_H

#include "core/config_memory.h"
#include "proto/json/json.h"

/* A step is about 30 ns of work: one value against one node, or so many bytes or members in a plain loop. */
enum { SCHEMA_STEPS_MAX = 1000000, SCHEMA_STEP_BYTES = 256, SCHEMA_STEP_MEMBERS = 16 };

/* The steps that it takes to read a value's digits, of which a fraction may have any number. */
static inline uint64_t schema_number_steps(const struct json_parser *json, json_ref value)
{
	enum { STEP_DIGITS = 32 };

	return json_type(json, value) == JSON_NUMBER ? json_raw(json, value).size / STEP_DIGITS : 0;
}

struct schema_value;

/* A copy that outlives the view. NULL: out of memory. */
const struct schema_value *schema_value_copy(
	struct config_memory *memory, const struct json_parser *json, json_ref value);

/* A value of a view, or the name of that member. */
struct schema_operand {
	const struct json_parser *json;
	json_ref value;
	bool is_name;
};

bool schema_value_equals(const struct schema_value *copy, struct schema_operand operand, uint64_t *steps);
bool schema_value_includes(const struct schema_value *array, struct schema_operand operand, uint64_t *steps);

/* The index of an item that equals an earlier one, or 0. It gives up once the steps pass their bound. */
uint32_t schema_find_repeated_item(const struct json_parser *json, json_ref array, uint64_t *steps);

#endif
