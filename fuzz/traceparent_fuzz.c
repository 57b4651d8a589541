/* Fuzzes the reader of `traceparent`: the ids of a header that it takes are printed as they came. */
#include "fuzz/input.h"
#include "route/outputs/telemetry/trace_context.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *header = copy_of(slice_of((const char *)data, size)), memory[TRACEPARENT_BYTES];
	struct text printed = text_over(memory, sizeof(memory));
	struct trace_context context;

	if (trace_context_parse(slice_of(header, size), &context)) {
		trace_context_print(&context, &printed);
		assert(printed.size == TRACEPARENT_BYTES && memcmp(memory + 2, header + 2, TRACEPARENT_BYTES - 4) == 0);
	}
	free(header);
	return 0;
}
