#include "route/settings/body_limits.h"

#include <sys/param.h>

#define MIB (UINT64_C(1) << 20)
#define LEAST_BODY_BYTES (32 * MIB)  /* Anthropic takes so much */
#define AMPLE_BODY_BYTES (100 * MIB) /* and Google so much */
#define WORKSPACE_BYTES (128 * MIB)
#define AMPLE_VECTORS_BYTES (1024 * MIB) /* a JSON parser reads less than twice as much */

/* A call joins, inflates and translates a body in its own memory. For a response, it may take half of the process's. */
enum { CALL_BODIES = 5, PROCESS_RESPONSES = 2 * CALL_BODIES };
enum { PROCESS_VECTORS = 3 }; /* a response of embeddings, its parsed form, and all else */

static uint64_t within_defaults(uint64_t bytes)
{
	return MAX(LEAST_BODY_BYTES, MIN(bytes, AMPLE_BODY_BYTES));
}

uint64_t body_limits_receiving_bytes(const struct http_settings *http)
{
	return http->max_receiving_bytes ? http->max_receiving_bytes : BODY_LIMITS_NONE;
}

static uint64_t workspace_part_bytes(const struct http_settings *http, unsigned memory_shift)
{
	uint64_t written_bytes = http->max_receiving_bytes_per_workspace;

	return written_bytes ? written_bytes : WORKSPACE_BYTES >> memory_shift;
}

uint64_t body_limits_workspace_bytes(const struct http_settings *http, unsigned memory_shift)
{
	bool is_limited = http->max_receiving_bytes || http->max_receiving_bytes_per_workspace;

	return is_limited ? workspace_part_bytes(http, memory_shift) : BODY_LIMITS_NONE;
}

void body_limits_derive(struct http_settings *http, unsigned memory_shift, uint64_t memory_bytes)
{
	uint64_t affordable_bytes = memory_bytes ? memory_bytes / PROCESS_RESPONSES : AMPLE_BODY_BYTES;

	if (http->max_body_written) {
		http->max_response_bytes = http->max_body_bytes;
	} else {
		http->max_body_bytes = within_defaults(workspace_part_bytes(http, memory_shift));
		http->max_response_bytes = MAX(http->max_body_bytes, within_defaults(affordable_bytes));
	}
	http->max_vectors_bytes = MAX(http->max_response_bytes,
		memory_bytes ? MIN(memory_bytes / PROCESS_VECTORS, AMPLE_VECTORS_BYTES) : AMPLE_VECTORS_BYTES);
	http->call_memory_bytes = CALL_BODIES * within_defaults(MIN(http->max_response_bytes, affordable_bytes));
}
