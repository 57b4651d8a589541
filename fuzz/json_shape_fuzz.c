/*
 * Fuzzes the shapes of documents (libFuzzer's entry point). The input is two lines. The last strings and integers of
 * the first become holes, and if the second has that shape, the JSON view must read it in the same way.
 */
#include "core/buffer.h"
#include "proto/json/tests/shape_check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { DOCUMENT_MAX_BYTES = 1 << 16 };

static char *padded_copy(struct slice bytes)
{
	char *copy = malloc(bytes.size + BUFFER_PADDING_BYTES);

	assert(copy);
	if (bytes.size)
		memcpy(copy, bytes.data, bytes.size);
	memset(copy + bytes.size, '"', BUFFER_PADDING_BYTES); /* readable, and must mean nothing */
	return copy;
}

static void check(struct json_parser *first, struct json_parser *second, struct slice document)
{
	json_ref values[JSON_SHAPE_VALUES_MAX] = {JSON_NONE, JSON_NONE, JSON_NONE};
	json_ref count = shape_check_count(first, 0);
	unsigned found = 0;

	for (json_ref value = 1; value < count; value++)
		if (json_is(first, value, JSON_STRING) || json_is(first, value, JSON_INTEGER))
			values[found++ % JSON_SHAPE_VALUES_MAX] = value;
	(void)shape_check(first, values, second, document);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct slice other = slice_of(data, size), model;
	struct json_parser *first, *second;
	char *model_copy, *other_copy;
	struct json_error error;

	if (!size || size > DOCUMENT_MAX_BYTES)
		return 0;
	model = slice_cut(&other, '\n');
	model_copy = padded_copy(model);
	other_copy = padded_copy(other);
	first = json_parser_open(DOCUMENT_MAX_BYTES);
	second = json_parser_open(DOCUMENT_MAX_BYTES);
	assert(first && second);
	if (json_parse(first, slice_of(model_copy, model.size), &error) == 0)
		check(first, second, slice_of(other_copy, other.size));
	json_parser_close(first);
	json_parser_close(second);
	free(model_copy);
	free(other_copy);
	return 0;
}
