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
bool client_stream_send(struct model_call *call, struct slice bytes);        /* false: the client reads slowly */
void client_stream_keep_alive(struct model_call *call);                      /* opens it, and sends the first at once */
void client_stream_pause(struct model_call *call);        /* no keep-alive is sent until it is opened again */
void client_stream_before_error(struct model_call *call); /* sends the head if call->base.error must be an event */
void client_stream_stop_timers(struct model_call *call);

/* interaction.c: the last change to what a client of Google's Interactions API gets. */
bool interaction_send_events(struct model_call *call, struct slice events, bool may_wait); /* as client_stream_send() */
enum call_step interaction_answer(struct model_call *call); /* step_answer(), of a call that was served or replayed */
void interaction_reshape_end(struct model_call *call);      /* of a stream: its `last_bytes` */

/* array.c: likewise for a stream of Gemini's API that is one JSON array. */
bool array_send_events(struct model_call *call, struct slice events);
void array_reshape_end(struct model_call *call); /* also a whole stream that is replayed */

static inline bool call_streams_array(const struct model_call *call)
{
	return call->payload.api == API_GEMINI && payload_asks_for_array(&call->payload);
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
