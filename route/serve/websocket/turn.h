/*
 * What the files of Responses over a WebSocket share. Each `response.create` is a turn, which becomes an inner request
 * to POST /v1/responses. A lane runs its turns in order, and remembers the last one unless the store has it.
 */
#ifndef ROUTE_SERVE_WEBSOCKET_TURN_H
#define ROUTE_SERVE_WEBSOCKET_TURN_H

#include "proto/http/sse.h"
#include "route/serve/websocket/client.h"

enum { LANE_NAME_BYTES_MAX = 256, LANES_MAX = 32, TURNS_RUNNING_MAX = 16, TURNS_MAX = 64 };

enum { TURN_ADMITTED = 204 }; /* the status with which its admission lets a turn pass */

/* A response with all that led to it. The slices lie in `memory`. */
struct lane_history {
	struct text memory;
	struct slice id;        /* empty: there is none */
	struct slice document;  /* as responses_write_kept() writes it */
	struct slice stored_id; /* quoted, of a stored response that came before; empty: none did */
};

struct lane {
	struct lane *next;
	struct slice member; /* ,"stream_id":"NAME"; empty for the default lane */
	struct lane_history history;
	bool busy;
};

struct responses_socket {
	struct client_socket client;
	struct list turns; /* those that have been read, in order */
	struct lane lanes; /* the default lane, and the named ones behind it */
	unsigned lane_count, turn_count, running_count;
	struct turn *reading;            /* the next message waits for it; NULL: none is being read */
	unsigned close_code;             /* with which it closes after its turns; 0: it stays */
	const struct api_error *because; /* the event before that; NULL: none */
};

/* What a message asks for. The slices lie in it, or in the turn. */
struct turn_message {
	struct slice text; /* padded */
	struct slice lane_member, model_json, previous_json;
	struct slice input; /* JSON; after turn_write_body(), with the history in front */
	bool generates, stores;
	char lane_memory[sizeof(",\"stream_id\":\"\"") + LANE_NAME_BYTES_MAX];
};

/* Being read, then queued in its lane, then `started`. turn_end() frees it, from any of these states. */
struct turn {
	struct list link;
	struct arena arena; /* the turn lies in it */
	struct responses_socket *owner;
	struct lane *lane;
	struct text message_memory; /* of a large message, whose text is not copied */
	struct turn_message message;
	struct api_error error; /* status 0: none */
	size_t counted_bytes;   /* of the socket's queued_bytes */
	bool started;
	/* Work that may run on the offload thread, which then has the turn to itself. */
	struct offload_job job;
	struct paced_work postponed; /* the same work, if it is small and the shard has no time */
	void (*work)(struct turn *turn, struct json_parser *json);
	void (*then)(struct turn *turn);
	struct json_parser *own_json;
	/* Its admission, which a costly turn asks for in an inner request of its own. */
	void (*admitted)(struct turn *turn);
	struct limit_answer admission; /* not admitted: it has not been counted */
	/* Its request. */
	const struct lane_history *borrowed; /* until its body is written; NULL: none */
	struct lane_history inherited;       /* a borrowed one that its lane has let go of */
	struct slice earlier;                /* the borrowed document, which is padded; NULL data: it continues none */
	struct slice stored_id;              /* as in struct lane_history */
	struct text items, body;
	struct text kept; /* large memory with the beginning of its history; NULL data: that is written at its end */
	struct http_inner inner;
	/* Its answer. */
	unsigned status;
	bool remembers;
	struct sse_parser events;
	struct text refusal, refusal_members;
};

static inline struct request *turn_socket_request(const struct turn *turn)
{
	return turn->owner->client.call.request;
}

/* ---- responses.c ---- */

void responses_socket_advance(struct responses_socket *owner); /* starts what can start, and closes if that is due */
enum call_work responses_socket_work(const struct call *call); /* none, for it and for an admission */

/* ---- turn.c ---- */

void turn_receive(struct responses_socket *owner, struct slice text);
void turn_start(struct turn *turn); /* may end it */
void turn_end(struct turn *turn);   /* sends its error, if it has one, and frees it */

/* Call before a history is replaced or dropped. If turns have borrowed it, it moves to one of them. */
void turn_inherit_history(struct responses_socket *owner, struct lane_history *history);

/* ---- turn_admission.c ---- */

/* Counts the turn as a request of its key. admitted() follows, or else the turn ends with the refusal. */
void turn_admit(struct turn *turn, void (*admitted)(struct turn *turn));
void turn_admission_begin(struct request *request); /* the inner request has come to the socket's route */
const struct limit_answer *turn_admission_of(struct http_inner *inner); /* for struct client_socket_handler */

/* ---- turn_body.c: these run on any thread, and may set turn->error ---- */

void turn_read_message(struct turn *turn, struct json_parser *json);
void turn_write_body(struct turn *turn, struct json_parser *json);

/* ---- turn_answer.c ---- */

extern const struct http_inner_handler turn_answer_handler; /* also of its admission */
void turn_answer_unasked(struct turn *turn);                /* for `generate: false` */

/* ---- history.c ---- */

/* Replaces the lane's history. Without room the lane has none, and the client will be told to send it all again. */
void lane_history_keep(struct turn *turn, struct slice id_json, struct slice response);
void lane_history_drop(struct responses_socket *owner, struct lane_history *history);
const struct lane_history *lane_history_find(const struct responses_socket *owner, struct slice id_json); /* or NULL */

struct api_error turn_error_too_large(struct turn *turn); /* turn_body.c */

#endif
