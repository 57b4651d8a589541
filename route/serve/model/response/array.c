/*
 * Without `alt=sse`, a stream of Gemini's API is one JSON array. It gets that shape as it leaves, and is cached, stored
 * and screened as events. Its last event always comes in `last_bytes`, so a comma follows each of the others.
 */
#include "route/serve/model/response/response.h"

/* Each event has one line of data. The empty lines of a keep-alive are white space in an array too. */
static struct slice elements_of(struct slice events, struct slice opening, bool closes, struct arena *arena)
{
	struct text out = arena_text(arena, opening.size + events.size + strlen("\n]"));
	size_t comma_at = 0;

	text_add(&out, opening);
	while (events.size) {
		struct slice line = slice_cut(&events, '\n');

		if (slice_starts_with(line, SLICE("data: "))) {
			text_add(&out, slice_after(line, strlen("data: ")));
			comma_at = out.size;
			text_char(&out, ',');
		}
		text_char(&out, '\n');
	}
	if (closes && comma_at && !out.full) { /* Google's older library takes no byte after the array */
		out.size = comma_at;
		text_char(&out, ']');
	}
	return text_or(&out, SLICE_NONE);
}

bool array_send_events(struct model_call *call, struct slice events)
{
	struct request *request = call->request;
	struct slice elements;
	struct arena scratch;
	bool flows;

	arena_init(&scratch, &request->worker->shard->arenas, REQUEST_ARENA_BYTES_MAX);
	scratch.holding = request->arena.holding;
	elements = elements_of(events, SLICE_NONE, false, &scratch);
	call->stream.lost_events |= !elements.data;
	flows = call->stream.lost_events || request_write(request, elements);
	arena_fini(&scratch);
	return flows;
}

/* Without last bytes, step_answer() breaks the stream off. */
void array_reshape_end(struct model_call *call)
{
	struct request *request = call->request;
	struct call *base = &call->base;

	if (base->outcome == OUTCOME_REPLAYED) {
		struct slice events = slice_of(base->response.body->iov_base, base->response.body->iov_len);

		response_init(&base->response, request, 200, MEDIA_JSON);
		text_literal(&base->response.headers, "Idempotent-Replayed: true\r\n");
		response_set_body(&base->response, request, elements_of(events, SLICE("["), true, &request->arena));
	} else if (call->stream.lost_events) {
		base->last_bytes = SLICE_NONE;
	} else {
		base->last_bytes = elements_of(base->last_bytes, SLICE_NONE, true, &request->arena);
	}
}
