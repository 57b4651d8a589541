/* How large a response of embeddings will be, which follows from the number of texts and of dimensions. */
#include "route/serve/attempt/payload.h"

#include "proto/llm/chat/embeddings.h"

#include <inttypes.h>
#include <sys/param.h>

/* For a request that names no dimensions. It waits only for the least, since a guess must not delay it. */
enum { LEAST_DIMENSIONS = 256, LIKELY_DIMENSIONS = 3072, MOST_DIMENSIONS = 8192 };
/* A number as base64, in a list, and on an indented line of its own. Some servers send numbers in place of base64. */
enum { BASE64_BYTES = 6, LISTED_BYTES = 10, INDENTED_BYTES = 24, MOST_BYTES = 40 };
enum { CALL_COPIES = 6 }; /* that a call makes at most, when it joins, translates and caches its response */

/* A list of numbers is one text, as tokens. */
static uint64_t count_texts(const struct json_parser *json)
{
	json_ref input = json_member(json, 0, SLICE("input"));

	if (!json_is(json, input, JSON_ARRAY) || json_is(json, json_first(json, input), JSON_INTEGER))
		return 1;
	return json_count(json, input);
}

static bool refuse(struct request *request, struct api_error *refusal)
{
	*refusal = api_error_of(413, SLICE("body_too_large"),
		arena_format(&request->arena, SLICE("The response would be too large."),
			"The response would be larger than the %" PRIu64 " bytes that the gateway's memory limit, or a "
			"higher http.max_body_bytes, allows for embeddings. Send fewer texts.",
			request->settings->http.max_vectors_bytes),
		SLICE("input"));
	return false;
}

bool payload_measure_vectors(struct payload *payload, struct api_error *refusal)
{
	struct request *request = payload->request;
	const struct http_settings *http = &request->settings->http;
	json_ref named = json_member(payload->json, 0, SLICE("dimensions"));
	int64_t dimensions = 0;
	bool is_named = json_is(payload->json, named, JSON_INTEGER) &&
			json_integer(payload->json, named, &dimensions) && dimensions > 0 &&
			dimensions <= MOST_DIMENSIONS;
	bool base64 = embeddings_want_base64(payload->json);
	uint64_t texts = count_texts(payload->json),
		 numbers = texts * (is_named ? (uint64_t)dimensions : LIKELY_DIMENSIONS);
	uint64_t most_bytes = (is_named ? numbers : texts * MOST_DIMENSIONS) * MOST_BYTES;
	struct vectors_size *size;

	if (numbers * INDENTED_BYTES < OFFLOAD_BYTES)
		return true;
	if (is_named && numbers * (base64 ? BASE64_BYTES : LISTED_BYTES) > http->max_vectors_bytes)
		return refuse(request, refusal);
	size = arena_alloc(&request->arena, sizeof(*size));
	if (!size)
		return api_error_refuse_memory(refusal);
	size->max_bytes = MAX(http->max_response_bytes, MIN(most_bytes, http->max_vectors_bytes));
	size->likely_bytes = MIN(numbers * (base64 ? BASE64_BYTES : INDENTED_BYTES), size->max_bytes);
	size->least_bytes = is_named ? size->likely_bytes : size->likely_bytes / (LIKELY_DIMENSIONS / LEAST_DIMENSIONS);
	request->arena.max_bytes = MAX(request->arena.max_bytes, CALL_COPIES * size->max_bytes);
	payload->vectors_size = size;
	return true;
}
