/* For the test and the fuzzer of shapes: what a shape accepts, the view reads in the same way. */
#ifndef PROTO_JSON_TESTS_SHAPE_CHECK_H
#define PROTO_JSON_TESTS_SHAPE_CHECK_H

#include "proto/json/shape.h"

#include <assert.h>
#include <stdlib.h>

static inline json_ref shape_check_count(const struct json_parser *p, json_ref value)
{
	json_ref count = 1;

	if (json_is(p, value, JSON_OBJECT) || json_is(p, value, JSON_ARRAY))
		for (json_ref inner = json_first(p, value); inner != JSON_NONE; inner = json_next(p, inner))
			count += shape_check_count(p, inner);
	return count;
}

static inline void shape_check_hole(
	const struct json_parser *p, json_ref value, const struct json_filling *filling, unsigned number)
{
	char *memory = malloc(json_document(p).size);
	int64_t integer;

	assert(memory);
	if (json_type(p, value) == JSON_STRING)
		assert(slice_equal(json_string(p, value), json_filling_string(filling, number, memory)));
	else
		assert(json_integer(p, value, &integer) && (uint64_t)integer == json_filling_number(filling, number));
	free(memory);
}

static inline void shape_check_views(const struct json_parser *first, const struct json_parser *second,
	const json_ref values[JSON_SHAPE_VALUES_MAX], const struct json_shape *shape,
	const struct json_filling *filling)
{
	json_ref count = shape_check_count(first, 0);

	assert(shape_check_count(second, 0) == count);
	for (json_ref value = 0; value < count; value++) {
		size_t offset = (size_t)(json_raw(first, value).data - json_document(first).data);
		bool same = json_type(first, value) < JSON_ARRAY;

		assert(json_type(first, value) == json_type(second, value));
		assert(json_raw(second, value).data ==
			json_document(second).data + json_shape_offset(shape, filling, offset));
		for (unsigned i = 0; i < JSON_SHAPE_VALUES_MAX; i++) {
			if (values[i] == value)
				shape_check_hole(second, value, filling, i);
			same &= values[i] != value;
		}
		assert(!same || slice_equal(json_raw(first, value), json_raw(second, value)));
	}
}

/* Whether `document` has the shape of the one in `first`. It is padded, and `second` is a spare parser. */
static inline bool shape_check(struct json_parser *first, const json_ref values[JSON_SHAPE_VALUES_MAX],
	struct json_parser *second, struct slice document)
{
	struct json_shape shape = {.bytes = NULL};
	struct json_filling filling;
	struct json_error error;
	struct arena_pool pool;
	struct arena arena;
	bool matches;

	arena_pool_init(&pool, 0);
	arena_init(&arena, &pool, ARENA_BLOCK_BYTES);
	matches = json_shape_take(&shape, first, values, &arena) && json_shape_match(&shape, document, &filling);
	if (matches) {
		assert(json_parse(second, document, &error) == 0);
		shape_check_views(first, second, values, &shape, &filling);
	}
	arena_fini(&arena);
	arena_pool_fini(&pool);
	return matches;
}

#endif
