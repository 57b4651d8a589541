/* Once a stream is committed, its request is of no more use. What the rest of the stream needs of it is kept here. */
#include "route/serve/attempt/internal.h"

#include "proto/llm/openai/call_pieces.h"

/* A second try on a fresh connection leaves the time of the first one's send. */
static bool is_surely_sent(const struct http_call *http)
{
	return http->sent_ns && !http->retried;
}

bool attempt_needs_request(const struct attempt *attempt)
{
	return attempt->recovery.possible || long_answer_is_possible(attempt) || !is_surely_sent(&attempt->http);
}

/* Changes that the response must undo lie there, and so may the reason why an earlier attempt was not written. */
static bool needs_temporary_memory(const struct attempt *attempt)
{
	for (const struct attempt *other = attempt->payload->attempts; other; other = other->earlier)
		if (other->unwritten)
			return true;
	return attempt->changes != NULL;
}

/* Replaces the chat by what the response repeats of it. False: out of memory. */
static bool reduce_chat(struct attempt *attempt)
{
	struct arena *arena = &attempt->request->arena;
	const struct chat *whole = attempt->payload->chat;
	struct chat *rest = NULL;

	if (whole && (whole->echo.size || whole->compacts)) {
		rest = arena_alloc(arena, sizeof(*rest));
		if (!rest)
			return false;
		*rest = (struct chat){.echo = arena_copy(arena, whole->echo), .compacts = whole->compacts};
		if (!rest->echo.data)
			return false;
	}
	attempt->payload->chat = rest;
	attempt->payload->chat_current = false;
	return true;
}

static bool list_tool_names(struct attempt *attempt)
{
	struct chat_reader *reader = &attempt->stream.reader;

	if (!reader->tool_names.data)
		reader->tool_names = call_pieces_list_names(reader->tools, reader->arena);
	return reader->tool_names.data != NULL;
}

static bool keep_call_ids(struct attempt *attempt)
{
	struct slice *used = &attempt->stream.reader.ids.used;
	struct slice copy = used->size ? arena_copy(&attempt->request->arena, *used) : SLICE("");

	if (copy.data)
		attempt->payload->used_call_ids = *used = copy;
	return copy.data != NULL;
}

/* The stream may end without usage. Some providers count the prompt in their first event, which needs no estimate. */
static void keep_prompt_tokens(struct attempt *attempt)
{
	if (attempt->usage.present && !attempt->notes.prompt_estimate)
		attempt->notes.prompt_estimate = attempt->usage.prompt_tokens;
	attempt_estimate_prompt(attempt);
}

bool attempt_forget_request(struct attempt *attempt)
{
	struct payload *payload = attempt->payload;

	assert(attempt->state == ATTEMPT_STREAMING && attempt->committed && !attempt_needs_request(attempt));
	if (!list_tool_names(attempt) || !keep_call_ids(attempt))
		return false;
	keep_prompt_tokens(attempt);
	if (!needs_temporary_memory(attempt) && reduce_chat(attempt)) {
		request_make_temporary(attempt->request, payload->body.data);
		request_make_temporary(attempt->request, attempt->body[0].iov_base);
		request_free_temporary(attempt->request);
	}
	if (payload->json != attempt->request->worker->json) /* a wait after offloaded work has left it open */
		payload_close_parser(payload);
	payload->body.data = NULL;
	payload->tools = attempt->stream.reader.tools = SLICE_NONE;
	return true;
}
