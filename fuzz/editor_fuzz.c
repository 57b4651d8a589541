/* Fuzzes the hiding of secrets: a file comes back as it was or is refused, and its diff is empty only if none was
 * hidden. */
#include "fuzz/input.h"
#include "tools/tollgate/editor/diff.h"
#include "tools/tollgate/editor/secrets.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const uint8_t salt[SECRETS_SALT_BYTES];
	struct config_memory memory;
	struct config_report errors;
	struct shifts shifts;
	const struct editor_secrets secrets = {salt, &memory, &errors, &shifts};
	struct slice file = size ? slice_of(data, size) : SLICE(""), shown;

	config_memory_init(&memory, 64 << 20);
	config_report_init(&errors, &memory);
	shown = secrets_hide(&secrets, file);
	if (shown.data) {
		struct slice back = secrets_restore(&secrets, shown, file), diff = diff_unified(file, shown, &memory);

		assert(memory.failed || !back.data || slice_equal(back, file));
		assert(memory.failed || !diff.size == slice_equal(shown, file));
	}
	config_memory_fini(&memory);
	return 0;
}
