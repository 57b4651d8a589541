/* Where a call of Gemini's API gets its normal form, and where its vectors get Google's. */
#include "route/serve/attempt/payload.h"

#include "proto/json/arena.h"
#include "proto/llm/gemini/client.h"
#include "route/serve/attempt/failure.h"
#include "route/serve/request/parameters.h"
#include "route/serve/request/respond.h"
#include "route/serve/request/route.h"

#include <errno.h>

enum { FRAME_BYTES = 1024, GROWTHS_MAX = 5 };

bool payload_asks_for_array(const struct payload *payload)
{
	for (struct slice rest = payload->request->http->head.query; rest.size;)
		if (slice_equal(slice_cut(&rest, '&'), SLICE("alt=sse")))
			return false;
	return gemini_method_of(payload->request->route->path) == GEMINI_STREAM;
}

/* The normal form is about as large as the request, unless packed thoughts need many escapes. */
static int write_normal(struct payload *payload, const struct gemini_call *asked)
{
	struct arena *arena = &payload->request->arena;
	size_t capacity = payload->body.size + payload->body.size / 16 + asked->model.size + FRAME_BYTES;

	for (unsigned tries = 0; tries < GROWTHS_MAX; tries++, capacity *= 2) {
		struct text body = arena_text(arena, capacity + BUFFER_PADDING_BYTES);
		int err;

		if (body.full)
			break;
		body.capacity = capacity;
		err = gemini_write_normal(payload->json, asked, arena, &body, &payload->problem);
		if (err)
			return err;
		if (body.full)
			continue;
		memset(body.data + body.size, 0, BUFFER_PADDING_BYTES);
		payload->body = text_slice(&body);
		return 0;
	}
	return -ENOMEM;
}

bool payload_normalize(struct payload *payload, struct api_error *refusal)
{
	struct request *request = payload->request;
	const struct gemini_call asked = {request_unescape(request, request->argument),
		gemini_method_of(request->route->path), &payload->token_mark};
	int err;

	if (!payload_parse(payload, refusal))
		return false;
	err = write_normal(payload, &asked);
	if (!err && payload->token_mark.data) {
		payload->token_mark = arena_copy(&request->arena, payload->token_mark);
		err = payload->token_mark.data ? 0 : -ENOMEM;
	}
	if (err)
		*refusal = err == -EINVAL ? api_error_invalid(&payload->problem) : api_error_no_memory();
	return !err;
}

bool payload_reshape_vectors(struct payload *payload, struct response *response, struct api_error *error)
{
	struct request *request = payload->request;
	struct text body = arena_text(&request->arena, iovec_bytes(response->body, response->body_count) + FRAME_BYTES);
	int err = json_parse_pieces(payload->json, &request->arena, response->body, response->body_count);

	if (!err)
		err = gemini_write_vectors(
			payload->json, gemini_method_of(request->route->path), &request->arena, &body);
	if (!err)
		response_set_body(response, request, text_or(&body, SLICE_NONE));
	if (!err && !response->headers.full)
		return true;
	*error = failure_error(&(struct failure){.kind = err == -EPROTO ? FAILURE_BAD_ANSWER : FAILURE_NO_MEMORY});
	return false;
}
