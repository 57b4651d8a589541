/*
 * One HTTP request to an MCP project. The gateway answers some methods itself, in CALL_PLAN, and forwards the others to
 * one server, in CALL_AWAIT. Its own methods that reach servers pass the limits too. Only tools/call has a price and a
 * receipt.
 */
#ifndef ROUTE_SERVE_MCP_CALL_H
#define ROUTE_SERVE_MCP_CALL_H

#include "core/clock.h"
#include "route/serve/call/guard.h"
#include "route/serve/mcp/post.h"
#include "route/serve/mcp/shard.h"
#include "route/serve/mcp_servers/exchange.h"
#include "route/serve/mcp_servers/lists.h"

#define MCP_INPUT_WAIT_NS (600 * NS_PER_S) /* for the client's answer to a server's question */
#define MCP_POST_WAIT_NS (2 * NS_PER_S)    /* for another node to take a post */

/* Any server of a project may have each of these, now or after a reload. */
#define MCP_OWN_CAPABILITIES                                                                                           \
	"{\"tools\":{\"listChanged\":true},\"prompts\":{\"listChanged\":true},"                                        \
	"\"resources\":{\"subscribe\":true,\"listChanged\":true},\"completions\":{},\"logging\":{}}"

struct mcp_call;
typedef enum call_step mcp_step(struct mcp_call *call);

/* The client's side. */
struct mcp_client {
	enum mcp_revision revision;
	struct mcp_caller caller;
	bool has_session, is_foreign_page;
	struct timer keepalive;
};

/* The server's side of a forwarded request. */
struct mcp_upstream {
	enum mcp_list_kind kind;
	const struct mcp_server_settings *server; /* NULL: not found yet */
	struct slice own_name, marks;             /* as in struct mcp_found */
	struct mcp_request request;
	struct mcp_ask ask;
	struct mcp_exchange *exchange;      /* the latest */
	const struct mcp_message *response; /* while the exchange reports it */
	bool is_connect;                    /* the tool `connect`, which is free, and which the gateway answers */
	bool is_running, was_reached, has_error, needs_input;
};

/*
 * It lies in its request's arena. While it waits for a server it is listed, and may be detached from its client: it
 * then holds the request itself, until mcp_unlist_call().
 */
struct mcp_call {
	struct call base;
	/* The rest starts zeroed. */
	struct request *request;
	struct mcp_shard *shard;
	const struct project_settings *project;
	struct mcp_client client;
	/* What the client sent. */
	bool is_read, is_valid, has_state; /* is_valid: the protocol allows the message */
	size_t argument_bytes;             /* for guardrails: of the member `arguments`, which comes first; 0: none */
	struct mcp_message message;        /* its references are valid after mcp_view() */
	uint64_t view_generation;          /* of the view when it last held the body; 0: never */
	uint64_t digest;                   /* to which a `requestState` is bound; 0: it has not been made */
	struct slice id;
	struct mcp_request asked;
	struct mcp_error params_error; /* code 0: none */
	struct slice server_state;     /* the member `requestState`, unsealed; guardrails do not see it */
	struct slice guarded_uri;      /* the subject, as guardrails have left it; NULL data: there are none */
	struct slice answer;           /* an object: a response's `result` or `error`, or a retry's `inputResponses` */
	struct slice asker;            /* of a response: the server's session and its id for the question, packed */
	/* What is being done. */
	mcp_step *resume;                    /* follows the wait in CALL_PLAN or CALL_AWAIT */
	mcp_step *admitted;                  /* CALL_AWAIT of a method that is not forwarded */
	struct mcp_own_session *own_session; /* NULL: the call has none */
	struct mcp_lists_wait lists;
	struct mcp_fanout *fanout;
	struct mcp_upstream upstream;
	struct mcp_input *input; /* NULL: no server has asked the client anything */
	struct mcp_address address;
	struct list link;         /* in shard->calls */
	struct turn_hook release; /* of a detached call's hold on its request */
	bool is_detached, is_cancelled;
	bool is_retry; /* it only fetches the next response of the call at `address` */
	int post_result;
	/* What the client gets. */
	struct slice reply;                       /* a JSON-RPC response; empty: only a status */
	bool ends_with_error;                     /* the reply is written from base.error */
	struct slice session_id;                  /* for the response's header */
	struct mcp_error rpc_error;               /* stands for base.error, unless its code is 0 */
	unsigned status;                          /* sent in place of the receipt's; 0: the same */
	void (*hand_over)(struct mcp_call *call); /* answers in place of all this, once the call has ended */
};

static inline struct mcp_call *mcp_call_of(const struct call *call)
{
	return container_of(call, struct mcp_call, base);
}

static inline bool mcp_client_is_legacy(const struct mcp_call *call)
{
	return mcp_is_legacy(call->client.revision);
}

static inline bool mcp_is_tool_call(const struct mcp_call *call)
{
	return call->message.kind == MCP_REQUEST && call->asked.method == MCP_TOOLS_CALL;
}

static inline bool mcp_is_response(const struct mcp_call *call)
{
	return call->message.kind == MCP_RESULT || call->message.kind == MCP_ERROR;
}

static inline struct mcp_seal mcp_seal_for(const struct mcp_call *call, enum mcp_seal_purpose purpose)
{
	return (struct mcp_seal){.keys = &call->shard->keys,
		.master_key = call->request->settings->admin.master_key,
		.key_id = call->request->key->id,
		.project = call->project->id,
		.purpose = purpose,
		.person = slice_of_string(call->request->person ? call->request->person->user : NULL)};
}

static inline enum call_step mcp_wait(struct mcp_call *call, mcp_step *resume)
{
	call->resume = resume;
	return CALL_WAIT;
}

static inline struct api_error mcp_error_node_unanswered(void)
{
	return api_error_overloaded(SLICE("node_unanswered"), SLICE("The node that runs this call does not respond."));
}

/* ---- read.c ---- */

call_step_function mcp_accept_head, step_mcp_received, step_mcp_read;
bool mcp_check_origin(struct request *request); /* false: a page of another site has sent it */
void mcp_answer_preflight(struct request *request);

/* These return the thread's view, holding the body, or the members of `asked` as one object. NULL: out of memory. */
const struct json_parser *mcp_view(struct mcp_call *call);
const struct json_parser *mcp_view_members(struct mcp_call *call);
const struct json_parser *mcp_view_params(struct mcp_call *call, json_ref *params); /* as guardrails have left them */

/* Replaces the members of `asked`: those of the view but `name`, in any case, and then `with`. False: out of memory. */
bool mcp_replace_member(struct mcp_call *call, struct slice name, struct slice with);

struct slice mcp_endpoint_name(struct mcp_call *call); /* PROJECT/TOOL; NULL data: out of memory */

/* ---- methods.c ---- */

call_step_function step_mcp_plan;
enum call_step mcp_check_method(struct mcp_call *call);
bool mcp_is_forwarded(const struct mcp_call *call);
bool mcp_passes_content(const struct mcp_call *call); /* whether a server may get any of the message's bytes */
enum call_step mcp_await_lists(struct mcp_call *call, enum mcp_list_kind kind, struct slice name, mcp_step *then);

/* For a handler to return. `then` finds the outcome in post_result and reply. */
enum call_step mcp_await_post(struct mcp_call *call, struct mcp_envelope envelope, uint64_t wait_ns, mcp_step *then);

/* ---- session.c ---- */

enum call_step mcp_open_session(struct mcp_call *call, struct slice session_id);
mcp_step mcp_initialize, mcp_set_level, mcp_end_session;
void mcp_ignore_message(void *owner, const struct mcp_message *message); /* for an exchange's handler */
void mcp_cancel_fanout(struct mcp_call *call);
void mcp_take_note(struct mcp_shard *shard, const struct mcp_envelope *envelope);
uint8_t mcp_log_level(const struct mcp_call *call); /* the lowest that the client gets; 0: none */
bool mcp_is_wanted_log(const struct mcp_call *call, const struct mcp_message *message);
void pack_server_session(struct packer *p, const struct mcp_server_session *session);
void unpack_server_session(const struct mcp_call *call, struct unpacker *u, struct mcp_server_session *session);

/* Sends a message into a server's session. Returns as mcp_server_post(), or -ENOENT if the server is gone. */
int mcp_send_to_session(struct mcp_call *call, const struct mcp_server_session *session, struct slice message);
enum call_step mcp_refuse_unsent(struct mcp_call *call, int err); /* for -ENOMEM and -EDQUOT */

/* ---- own_session.c ---- */

mcp_step mcp_open_own_session; /* leads to mcp_start_exchange() */
void mcp_close_own_session(struct mcp_call *call);

/* ---- target.c, forward.c ---- */

mcp_step mcp_find_target;
call_step_function step_mcp_price, step_mcp_forward, step_mcp_settle;
enum call_step mcp_start_exchange(struct mcp_call *call);
void mcp_stop_exchange(struct mcp_call *call);
struct api_error mcp_server_error(
	struct mcp_call *call, const struct mcp_server_settings *server, enum mcp_failure failure, const char *why);

static inline unsigned mcp_server_index(const struct mcp_call *call)
{
	return (unsigned)(call->upstream.server - call->project->servers);
}

/* These end the wait in CALL_AWAIT. */
void mcp_resume(struct mcp_call *call, mcp_step *step);
void mcp_break(struct mcp_call *call, struct api_error error);

/* ---- guard.c ---- */

call_step_function step_mcp_guard, step_mcp_guard_answer;

/* ---- deliver.c ---- */

void mcp_address_of(const struct mcp_call *call, struct slice id, struct mcp_address *address);
void mcp_list_call(struct mcp_call *call);
bool mcp_detach(struct mcp_call *call); /* lets it go on without its client; false: its key has too many such */
void mcp_unlist_call(struct mcp_call *call);

/* ---- reply.c ---- */

/* For a step to return. `status` goes into the receipt and the log. */
enum call_step mcp_refuse(struct mcp_call *call, unsigned status, struct mcp_error error);
enum call_step mcp_refuse_params(struct mcp_call *call, const char *message);
enum call_step mcp_reply(struct mcp_call *call, struct slice members);
enum call_step mcp_greet(struct mcp_call *call, struct slice members);       /* adds the servers' instructions */
enum call_step mcp_reply_with(struct mcp_call *call, struct slice response); /* NULL data: out of memory */
mcp_step mcp_accept;                                                         /* 202 */

void mcp_start_keepalive(struct mcp_call *call);
void mcp_stop_keepalive(struct mcp_call *call);
bool mcp_send_event(struct mcp_call *call, struct slice message);  /* false: the client cannot get it */
void mcp_send_early(struct mcp_call *call, struct slice response); /* the call goes on without its client */
void mcp_end_with_error(struct call *base);
call_step_function step_mcp_answer;

#endif
