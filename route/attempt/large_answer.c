/*
 * A provider's whole answer that is large is parsed on another thread; its attempt keeps its state meanwhile. It is
 * translated there too, after the attempt is served: nothing cancels or changes the attempt from then on.
 */
#include "route/attempt/internal.h"

#include "route/attempt/large_json.h"

#include <errno.h>

struct large_answer {
	struct attempt *attempt;
	struct large_json *json;
	large_json_ready *parsed;
	/* Of its translation. */
	void (*wake)(struct attempt *attempt);
	struct chat_answer chat;
	struct chat_frame frame;
	size_t capacity; /* for the next try; 0: nothing is deferred */
	struct text body;
	int error;
};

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

static void on_parsed(void *user, struct large_json *json)
{
	struct large_answer *answer = user;
	struct payload *payload = answer->attempt->payload;

	answer->json = json;
	if (attempt_is_running(answer->attempt)) /* else the one that outran it may be in translation */
		payload->large_answer = answer;
	answer->parsed(answer->attempt, json);
	if (payload->large_answer == answer && !answer->capacity)
		payload->large_answer = NULL;
}

bool large_answer_start(struct attempt *attempt, large_json_ready *ready)
{
	const struct settings *settings = attempt->request->settings;
	uint32_t values_max = (uint32_t)(settings->http.max_body_bytes / BYTES_PER_VALUE);
	struct large_answer *answer;

	if (attempt->collected.body.size < LARGE_JSON_BYTES || attempt->payload->stream ||
		attempt->payload->media.plain)
		return false;
	if (values_max < settings->http.max_json_values)
		values_max = settings->http.max_json_values;
	answer = arena_alloc(&attempt->request->arena, sizeof(*answer));
	if (!answer || !keep_headers(attempt))
		return false;
	*answer = (struct large_answer){.attempt = attempt, .parsed = ready};
	return large_json_start(attempt->request, attempt->collected.body, values_max, on_parsed, answer);
}

bool large_answer_defer(
	struct attempt *attempt, const struct chat_answer *chat, const struct chat_frame *frame, size_t capacity)
{
	struct large_answer *answer = attempt->payload->large_answer;

	if (!answer || !large_json_hold(answer->json))
		return false;
	if (!attempt->vectors)
		answer->chat = *chat;
	answer->frame = *frame;
	answer->capacity = capacity;
	answer->body.full = true;
	return true;
}

/* On the offload thread. Writers of answers take no memory. */
static void translate(void *user, struct json_parser *view)
{
	struct large_answer *answer = user;
	struct attempt *attempt = answer->attempt;

	attempt->payload->json = view;
	if (attempt->vectors)
		answer->error = vectors_write_answer(attempt, &answer->frame, &answer->body);
	else
		answer->error =
			attempt->request->dialect->chat->write_answer(&answer->chat, &answer->frame, &answer->body);
	attempt->payload->json = attempt->request->worker->json;
}

static void on_translated(void *user, struct large_json *json)
{
	struct large_answer *answer = user;

	(void)json;
	answer->wake(answer->attempt);
}

/* Each try has twice the room, until the arena's bound ends them. */
int large_answer_write(struct attempt *attempt, void (*wake)(struct attempt *attempt))
{
	struct large_answer *answer = attempt->payload->large_answer;

	if (!answer || !answer->capacity)
		return 0;
	if (!answer->error && answer->body.full) {
		answer->body = arena_text(&attempt->request->arena, answer->capacity);
		answer->capacity *= 2;
		answer->wake = wake;
		if (!answer->body.full) {
			large_json_use(answer->json, translate, on_translated);
			return -EINPROGRESS;
		}
		answer->error = -ENOMEM;
	}
	large_json_drop(answer->json);
	attempt->payload->large_answer = NULL;
	attempt->pieces[0] = iovec_of(text_slice(&answer->body));
	attempt->answer.piece_count = 1;
	return answer->error;
}
