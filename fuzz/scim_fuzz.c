/*
 * SCIM's patches. An input is a user, a PatchOp and a list of paths, with a NUL between them. Whatever a patch leaves
 * must print as JSON, and a tree that was read must print the same when it is read again.
 */
#include "route/control/tenancy/scim/attributes.h"

#include "core/buffer.h"

#include <assert.h>
#include <stdint.h>

enum { INPUT_BYTES_MAX = 65536, TEXT_BYTES = 1 << 20, MEMORY_BYTES = 8 << 20 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* NULL data: it is too long. */
static struct slice print(struct scim_reader *reader, const struct attribute *tree)
{
	struct text json = config_text(reader->memory, TEXT_BYTES + BUFFER_PADDING_BYTES);

	text_char(&json, '{');
	attributes_print_members(tree, &json);
	text_char(&json, '}');
	return json.full || json.size > TEXT_BYTES ? SLICE_NONE : text_slice(&json);
}

static void come_back(struct scim_reader *reader, const struct attribute *tree)
{
	const struct slice first = print(reader, tree);
	const struct attribute *again = first.data ? attributes_parse(reader, first) : NULL;
	const struct slice second = again ? print(reader, again) : SLICE_NONE;

	assert(!first.data || json_try_parse(reader->json, first) == 0);
	assert(!second.data || slice_equal(first, second));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct slice rest = slice_of(data, size);
	struct config_memory memory;
	struct scim_reader reader = {.memory = &memory};
	struct attribute *user, *patch;

	if (size > INPUT_BYTES_MAX)
		return 0;
	config_memory_init(&memory, MEMORY_BYTES);
	reader.json = json_parser_open(TEXT_BYTES);
	assert(reader.json);
	user = attributes_parse(&reader, slice_cut(&rest, '\0'));
	patch = user ? attributes_parse(&reader, slice_cut(&rest, '\0')) : NULL;
	if (patch && attributes_patch(&reader, user, patch)) {
		const struct slice wanted = slice_cut(&rest, '\0');

		come_back(&reader, user);
		attributes_choose(user, wanted, rest);
		come_back(&reader, user);
	} else {
		assert(reader.fault || memory.failed);
	}
	json_parser_close(reader.json);
	config_memory_fini(&memory);
	return 0;
}
