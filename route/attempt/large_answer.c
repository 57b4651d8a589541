/* A provider's whole answer that is large is parsed on another thread; its attempt keeps its state meanwhile. */
#include "route/attempt/attempt.h"
#include "route/attempt/large_json.h"

/* Embeddings are the richest answers: "-12," for each dimension of a quantised vector. */
enum { BYTES_PER_VALUE = 4 };

/* They lie in the connection's memory, which serves other calls meanwhile. */
static bool keep_headers(struct attempt *attempt)
{
	for (unsigned i = 0; i < attempt->head.header_count; i++) {
		struct http_header *header = &attempt->head.headers[i];
		struct http_header copy = {arena_copy(&attempt->request->arena, header->name),
			arena_copy(&attempt->request->arena, header->value)};

		if (!copy.name.data || !copy.value.data)
			return false;
		*header = copy;
	}
	return true;
}

bool large_answer_start(struct attempt *attempt, large_json_ready *ready)
{
	const struct settings *settings = attempt->request->settings;
	uint32_t values_max = (uint32_t)(settings->http.max_body_bytes / BYTES_PER_VALUE);

	if (attempt->collected.body.size < LARGE_JSON_BYTES || attempt->payload->stream ||
		attempt->payload->media.plain)
		return false;
	if (values_max < settings->http.max_json_values)
		values_max = settings->http.max_json_values;
	return keep_headers(attempt) &&
	       large_json_start(attempt->request, attempt->collected.body, values_max, ready, attempt);
}
