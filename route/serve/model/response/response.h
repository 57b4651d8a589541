/* What a model call sends its client besides the provider's content: headers, a stream's head and the summary. */
#ifndef ROUTE_SERVE_MODEL_RESPONSE_RESPONSE_H
#define ROUTE_SERVE_MODEL_RESPONSE_RESPONSE_H

#include "route/serve/model/state/queries.h"

/* headers.c */
void headers_add(const struct model_call *call, struct text *headers);
void headers_add_model(const struct model_call *call, struct text *headers); /* omits the headers of limits */
void headers_add_cost(const struct model_call *call, struct text *headers);

/* client_stream.c */
void client_stream_open(struct model_call *call);                            /* may be repeated */
bool client_stream_commit(struct model_call *call, struct attempt *attempt); /* false: out of memory */
void client_stream_keep_alive(struct model_call *call);                      /* opens it, and sends the first at once */
void client_stream_pause(struct model_call *call);        /* no keep-alive is sent until it is opened again */
void client_stream_before_error(struct model_call *call); /* sends the head if call->base.error must be an event */
void client_stream_stop_timers(struct model_call *call);

/* A stream's way out is a chain of filters, and a call has only those that it needs. */
struct stream_filter {
	bool (*write)(struct model_call *call, struct slice bytes); /* sends them on, from the place after its own */
	void (*fail)(struct model_call *call); /* edits call->base.last_bytes, an error event; may be NULL */
};

static inline void client_stream_filter(
	struct model_call *call, enum stream_place place, const struct stream_filter *filter)
{
	call->stream.filters[place] = filter;
	call->stream.places |= (uint8_t)(1 << place);
}

bool client_stream_send(
	struct model_call *call, enum stream_place from, struct slice bytes); /* false: the client reads slowly */
void client_stream_fail(struct model_call *call); /* passes the error event in `last_bytes` through all filters */

/* reshape.c: the last change to what a client of Google's Interactions API, or of Gemini's arrays, gets. */
extern const struct stream_filter reshape_filter;
enum call_step reshape_answer(struct model_call *call); /* step_answer(), of a call that was served or replayed */

static inline bool call_streams_array(const struct model_call *call)
{
	return call->payload.api == API_GEMINI && payload_asks_for_array(&call->payload);
}

static inline bool call_is_reshaped(const struct model_call *call)
{
	return call_is_interaction(call) || call_streams_array(call);
}

/* summary.c. A stream's summary is a comment before its last event, or a member of that event where comments are
 * refused. */
void summary_print(const struct model_call *call, const struct attempt *attempt, struct text *json);
/* Writes what precedes the summary's JSON. Returns the rest of the `last` event, for summary_close(). */
struct slice summary_open(const struct dialect *client, struct slice last, struct text *end);
void summary_close(const struct dialect *client, struct slice rest, struct text *end);

/* Either thread. The response is paid for, so its client gets it all the same, and learns that it was not stored. */
void summary_tell_unstored(struct model_call *call);

#endif
