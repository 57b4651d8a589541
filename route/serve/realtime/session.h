/*
 * A realtime session joins a client's socket to a provider's. Each response and each transcription is a part: an inner
 * request with a call, a reservation and a receipt of its own.
 *
 * A response that the client asks for is admitted before the provider hears of it. But the provider also begins
 * responses and transcriptions by itself, and those are admitted afterwards. So the session's own call reserves one
 * response ahead. If such a part is refused, the session cancels it, pays for it, and ends. A crash loses that
 * reservation only while such a part may be running.
 */
#ifndef ROUTE_SERVE_REALTIME_SESSION_H
#define ROUTE_SERVE_REALTIME_SESSION_H

#include "route/routing/deployments/call.h"
#include "route/routing/deployments/plan.h"
#include "route/serve/call/named_objects.h"
#include "route/serve/upstream/upstream.h"
#include "route/serve/websocket/client.h"

enum { PARTS_MAX = 64 }; /* then the client is not read; the provider may begin as many more */

/* An event that only has to be checked is a part too, without limits or a receipt. */
enum { REALTIME_OUTPUT_TOKENS = 4096 }; /* assumed of a model that does not say */

enum part_kind { PART_EVENT, PART_RESPONSE, PART_TRANSCRIPTION };
enum part_state { PART_ASKING, PART_ADMITTED, PART_UNPAID, PART_SETTLING };

/* What a client's event does to the provider's buffer of audio. */
struct audio_change {
	size_t added_bytes; /* in base64 */
	bool clears;
};

/*
 * Asking, then admitted and settling, or else unpaid. part.c frees it when its inner request ends, or an unpaid one
 * when it is over.
 */
struct part {
	struct list link;
	struct arena arena;       /* the part lies in it */
	struct text event_memory; /* of a client's large event, which is not copied */
	struct realtime_session *session;
	enum part_kind kind;
	enum part_state state;
	const struct model_settings *model; /* of the session's snapshot; NULL: unknown */
	struct slice event_id;              /* of the client's event; NULL data: it has none */
	struct slice id;                    /* of the provider's response or item; NULL data: it has not begun */
	struct audio_change input_audio;    /* by the client's event */
	struct usage most;                  /* what is reserved */
	struct usage usage;                 /* an estimate, until the provider reports */
	uint64_t text_bytes, audio_bytes;   /* of a response's deltas */
	uint64_t first_delta_ns;
	bool over;                  /* nothing more will come of it */
	bool session_limits_output; /* as the session's state was when it began */
	bool cut;                   /* the provider was gone before it reported */
	struct slice finish_reason;
	struct http_inner inner;
	unsigned status;
	struct text refusal;
	/* Set by its call. */
	struct call *call;
	struct slice forward;                     /* the client's event as the provider gets it */
	struct slice forward_id;                  /* the `event_id` there, of a response */
	const struct model_settings *transcriber; /* that the event names; NULL: none */
};

/* A provider's event that is parsed on the offload thread. Its text stays in the reader, which waits. */
struct large_provider_event {
	struct offload_job job;
	struct json_parser *json; /* NULL: none is being parsed */
	struct slice text;
	int result;
};

/* Large memory that the offload thread has made ready for the frame of a client's event. */
struct frame_room {
	struct text frame;  /* NULL data: there is none */
	struct slice event; /* what `frame` holds; an edited event is another text, and only uses the memory */
	uint32_t mask;
};

struct provider_socket {
	struct large_provider_event large;
	const struct candidate *candidate;
	const struct candidate *asked; /* the last one that failed after it was called; NULL: none */
	struct deployment_call deployment_call;
	struct upstream_call upstream;
	struct http_upload upload;
	struct frame_room room;
	struct websocket_reader reader;
	struct slice held_event; /* goes to the client once `waits_for` has decided */
	struct part *waits_for;  /* NULL: the provider's events are read */
	char key[WEBSOCKET_KEY_BYTES];
	bool open, close_sent;
};

/* The slices lie in the event's text, or in the parser that read it. */
struct client_event {
	struct slice text, id;
	struct slice type; /* NULL data: the event cannot be read */
	struct audio_change audio;
	bool is_bare; /* audio or a control of it, with plain members alone */
	bool lacks_memory;
};

/* A client's event that is read on the offload thread. The client's next one waits for it. */
struct large_event {
	struct offload_job job;
	struct realtime_session *session;
	struct json_parser *json; /* NULL: none is being read */
	struct text copy;
	struct frame_room room; /* becomes that of struct provider_socket */
	struct client_event event;
};

/* What the session has learnt from events. */
struct session_state {
	uint64_t context_tokens; /* an upper bound on the next response's prompt */
	struct usage context;    /* the last response's input and output, as a prompt */
	uint64_t unreported_text_bytes;
	uint64_t buffered_audio_bytes;    /* in base64, since the last commit */
	bool narrow_input, narrow_output; /* G.711, not PCM */
	bool transcribes;
	bool limits_output; /* to REALTIME_OUTPUT_TOKENS or fewer */
	bool has_new_audio; /* since the last response began */
	const struct model_settings *transcriber, *asked_transcriber;
	struct text placeholders; /* of the client's events: a row of route/content/guardrails/placeholders.h */
	uint32_t number_offset;   /* as in struct guard */
};

struct session_end {
	unsigned code; /* of the Close frame; 0: the session goes on */
	struct slice reason;
	unsigned status; /* of the error event before it; 0: there is none */
	struct slice error_body;
	bool cancels, finished;
	bool cut;           /* a part that was refused is, and the session pays for those */
	struct timer timer; /* the provider has until then to report and close */
};

/*
 * Connecting, open, ending (end.code) and finished. It lies in its request's arena, and pins that request while it is
 * open or ending.
 */
struct realtime_session {
	struct client_socket client;
	const struct model_settings *model;
	struct candidate *candidates;
	unsigned candidate_count, tried_count;
	struct provider_socket provider;
	struct list parts;
	unsigned part_count;
	unsigned uncounted_events;     /* that guardrails have seen since the last one that counted as a request */
	struct part *client_waits_for; /* NULL: the client's events are read */
	struct large_event *large;     /* made for the first one, so that an idle session fits one block of its arena */
	struct session_state state;
	struct session_end end;
	bool spared; /* a crash would not lose its reservation */
};

static inline struct realtime_session *session_of(const struct call *call)
{
	return container_of(client_socket_of(call), struct realtime_session, client);
}

static inline struct realtime_session *session_of_upstream(struct upstream_call *upstream)
{
	return container_of(upstream, struct realtime_session, provider.upstream);
}

static inline struct request *session_request(const struct realtime_session *session)
{
	return session->client.call.request;
}

/* The last candidate that was called, or NULL. One whose token is still awaited does not count. */
static inline const struct candidate *session_candidate(const struct realtime_session *session)
{
	return upstream_is_waiting(&session->provider.upstream) ? session->provider.asked : session->provider.candidate;
}

/* ---- session.c ---- */

/* The first end counts. With `cancels` running responses are stopped, and otherwise waited for. */
void session_end(struct realtime_session *session, unsigned code, struct slice reason, bool cancels);
void session_refuse(struct realtime_session *session, unsigned status, struct slice error_body);
void session_fail(struct realtime_session *session, struct api_error error);

void session_spare(struct realtime_session *session, bool spared); /* see budget_spare() */

/* Every event from outside ends here: it reads on, throttles, and closes what is due. It may free the session. */
void session_advance(struct realtime_session *session);

/* ---- model.c ---- */

/* The model of that name in the call's configuration. NULL: call->error says why the call may not use it. */
const struct model_settings *realtime_find_model(struct call *call, struct slice name);

/* Whether the call goes by `reservations: estimate`. A balance keeps the worst case. */
static inline bool realtime_estimates(const struct call *call, bool is_hosted)
{
	return settings_estimate(call->request->settings) && !is_hosted;
}

/* The call does not reserve again, so it asks for the price at the most expensive of the candidates. */
enum call_step realtime_set_price(struct call *call, const struct model_settings *model, const struct usage *most,
	const struct candidate *candidates, unsigned candidate_count);
void realtime_charge(struct call *call, const struct model_settings *model, const struct part *part);
void realtime_keep_interim(struct call *call, const struct model_settings *model, const struct part *part);
void realtime_fill_receipt(struct call *call, const struct model_settings *model, const struct candidate *candidate);
struct usage realtime_response_most(const struct model_settings *model, uint64_t prompt_tokens);
call_step_function realtime_check_policy; /* with the refusal of a guard, if one has started */

/* The model's name at the session's provider; NULL data: that provider does not serve it. */
struct slice realtime_upstream_name(const struct realtime_session *session, const struct model_settings *model);

/* ---- connect.c ---- */

call_step_function session_plan, session_connect, session_admit_again;
void session_cancel_connect(struct call *call);

/* ---- provider.c ---- */

void provider_socket_open(struct realtime_session *session);
void provider_socket_received(struct upstream_call *upstream, struct slice bytes);
void provider_socket_sent(struct upstream_call *upstream);
void provider_socket_read_on(struct realtime_session *session);
void provider_socket_send(struct realtime_session *session, struct slice payload);
bool provider_socket_is_behind(const struct realtime_session *session);
void provider_socket_free_room(struct realtime_session *session);
void provider_socket_close(struct realtime_session *session, unsigned code); /* sends Close, and reads on */
void provider_socket_drop(struct realtime_session *session);
void provider_socket_free(struct realtime_session *session);

/* ---- client_events.c, provider_events.c ---- */

void session_take_client_event(struct client_socket *client, struct slice text);
void session_count_audio(struct realtime_session *session, struct audio_change change); /* as it is sent */
/* Whether a member of the event in the view is its type, an id, a position or audio. Guardrails see all others. */
bool realtime_member_is_plain(const struct json_parser *json, json_ref member);
void session_send_error_body(
	struct realtime_session *session, unsigned status, struct slice body, struct slice event_id);
void session_take_provider_event(struct realtime_session *session, struct slice text);
void session_lose_provider(struct realtime_session *session, struct slice message); /* drops it, and fails with 502 */

/* ---- part.c ---- */

/* `event` is the client's, and `id` is the provider's; one has NULL data. NULL: the session ends for lack of room. */
struct part *part_start(struct realtime_session *session, enum part_kind kind, struct slice event, struct slice id);
struct part *part_find(
	const struct realtime_session *session, enum part_kind kind, struct slice id); /* a running one */
bool part_is_running(const struct part *part);
void part_cancel(struct part *part);
void part_settle(struct part *part); /* by its usage; may free it */

/* ---- part_call.c, guard.c, edit.c ---- */

void part_call_begin(struct request *request, struct part *part);

struct part_call {
	struct call base;
	struct part *part;                  /* NULL once its request is done */
	const struct model_settings *model; /* as it is configured now */
	struct named_objects named;
	/* The event, as guard.c has taken it apart. */
	struct slice plain, request; /* the members that guardrails do not see, and the document that they do */
	size_t recalled_count;       /* the placeholders that earlier events have made */
	struct slice object_name;    /* static; NULL data: the event has no session, response or item */
	bool has_rest;               /* the last member of `request` holds the event's other members */
	bool began;                  /* at the provider */
	uint64_t expected_tokens;
};

static inline struct part_call *part_call_of(const struct call *call)
{
	return container_of((struct call *)(uintptr_t)call, struct part_call, base);
}

/* In this order. Each may replace part->forward, and the second leaves the event in the view. */
call_step_function part_guard_event, part_edit_event;
bool realtime_limits_output(const struct json_parser *json, json_ref object); /* to REALTIME_OUTPUT_TOKENS or fewer */
json_ref realtime_transcription(const struct json_parser *json, json_ref session); /* its object, or JSON_NONE */

#endif
