/*
 * One call of a client to files or batches, and what its files offer each other. Each verb has a beginning, in
 * CALL_ATTEMPT, which its client can break off, and a finish, in CALL_SETTLE, which runs to its end: what a provider
 * has been told to store must get its row.
 */
#ifndef ROUTE_SERVE_BATCHES_CALL_H
#define ROUTE_SERVE_BATCHES_CALL_H

#include "route/serve/batches/job.h"
#include "route/serve/call/named_objects.h"

struct object_call;
typedef enum call_step object_step(struct object_call *call);

/* It lies in its request's arena. Each pending message and a running transfer hold that request. */
struct object_call {
	struct call base;
	enum provider_object_kind kind;
	struct slice id;     /* in the path; empty: none */
	struct slice origin; /* the gateway's, as the client has called it */
	/* What it waits for. */
	object_step *then;
	unsigned pending; /* messages that are under way */
	struct records_work work;
	struct object_query query;
	struct job_message message;
	struct transfer transfer;
	bool begun, asked_provider;
	char refusal_mark[JOB_REFUSAL_MARK_BYTES]; /* its receipt's reason, if its job's row may be left */
	/* What it has found. */
	struct provider_object found;
	char *found_memory;
	bool job_is_open; /* that of `found` */
	struct batch_status status;
	struct provider_object_page page;
	bool page_is_reversed;
	uint64_t downloaded_bytes;
	/* What it brings. */
	struct intake *intake; /* NULL: its body does not stream */
	struct job_record record;
	struct slice row, body;
	struct text dropped;        /* what any of its lines has lost, for X-Gateway-Dropped */
	struct named_objects named; /* by `body` */
	struct reservation_part *parts[JOB_MODELS_MAX];
	unsigned part_count;
};

static inline struct object_call *object_call_of(const struct call *call)
{
	return container_of((struct call *)(uintptr_t)call, struct object_call, base);
}

static inline struct object_call *object_call_of_work(struct records_work *work)
{
	return container_of(work, struct object_call, work);
}

static inline const struct dialect *object_dialect(enum provider_object_kind kind)
{
	return kind < OBJECT_ANTHROPIC_FILE ? &dialect_openai : &dialect_anthropic;
}

static inline enum call_step object_refuse(
	struct object_call *call, struct slice code, struct slice message, struct slice param)
{
	return call_fail(&call->base, api_error_of(400, code, message, param));
}

static inline enum call_step object_refuse_file(struct object_call *call, struct slice message)
{
	return object_refuse(call, SLICE("invalid_input_file"), message, SLICE("input_file_id"));
}

static inline enum call_step object_fail_memory(struct object_call *call)
{
	return call_fail(&call->base, api_error_no_memory());
}

/* ---- waits.c ---- */

/* Runs call->then unless a message is under way. That must bear being run before what it waits for. */
void object_wake(struct object_call *call);
void object_replied(struct object_call *call); /* to a message that holds the request */

/* For a step to return. */
enum call_step object_store(struct object_call *call, int (*work)(struct records_work *work), object_step *then);
enum call_step object_tell_job(
	struct object_call *call, enum job_event event, const struct ulid *id, object_step *then);
enum call_step object_fail_store(struct object_call *call);

/* The first prepares call->query. The second takes what starting it has returned. */
struct object_query *object_new_query(struct object_call *call);
enum call_step object_await_query(struct object_call *call, bool started, object_step *then);

void object_ask(struct object_call *call, struct transfer_ask ask); /* as transfer_start(); its end wakes the call */

/* ---- locate.c ---- */

/* CALL_RECEIVE in a cluster, once the body is there, and again after its wait. CALL_DONE: the call has ended. */
object_step object_locate;

/* ---- verbs.c ---- */

/* Looks for the caller's object with call->id. then() begins with object_take_found(), which sets the transfer's
 * option.
 */
enum call_step object_look_up(struct object_call *call, object_step *then);
enum call_step object_take_found(struct object_call *call, enum provider_object_kind kind); /* CALL_NEXT or CALL_FAIL */

enum call_step object_serve_json(struct object_call *call, const struct text *json);
enum call_step object_serve_object(struct object_call *call, struct slice object); /* padded */
enum call_step object_serve_status(struct object_call *call);                      /* the object of call->status */
object_step verb_found, verb_found_idle, verb_retrieve, verb_cancel, verb_delete, verb_download, verb_downloaded;
void download_drained(struct request *request);

/* ---- list.c ---- */

object_step list_begin, list_finish;

/* Appends a padded object, with the gateway's own results_url. It grows by less than `origin` and this. */
enum { OBJECT_SLACK_BYTES = 64 + OBJECT_ID_BYTES_MAX };
void add_object(const struct object_call *call, struct slice id, struct slice object, struct text *json);

/* ---- file_price.c ---- */

/* Gives call->record, which is a file's draft, the present price of its model. CALL_NEXT or CALL_FAIL. */
enum call_step file_price(struct object_call *call, const struct model_settings *model, bool has_budget);

/* ---- checks.c ---- */

call_step_function check_creation_body; /* CALL_GUARD of OpenAI's creation; sets call->body */

/* These need call->found, and the first its draft in call->record. Each returns CALL_NEXT, or else the way out. */
enum call_step check_input_file(struct object_call *call, const struct model_settings *model /* or NULL */);
enum call_step check_download(struct object_call *call);
object_step check_models; /* whether the key may use all those of call->record */

/* ---- create.c ---- */

object_step create_read, create_finish;
bool create_encode(struct object_call *call);  /* call->record into call->row; false: out of memory */
void create_release(struct object_call *call); /* what it has reserved; may be repeated */

#endif
