#include "route/serve/model/conversations/background.h"

#include "core/clock.h"
#include "core/share_tally.h"
#include "route/content/stored/background.h"
#include "route/content/stored/conversation.h"
#include "route/content/stored/idempotency.h"
#include "route/serve/model/billing/unfinished.h"
#include "route/serve/model/response/response.h"

#include <errno.h>

#define LOOK_NS NS_PER_S
#define REFUSAL_WAIT_NS (3 * NS_PER_S) /* for a provider that has neither refused nor begun */

/* No connection bounds these calls. The counts are per shard. */
enum { CALLS_MAX = 1024, TEAM_CALLS_MAX = 256 };
/* The row is read every second, so it repeats a request's instructions and tools only if they are small. */
enum { ECHO_BYTES_MAX = 64 * 1024, OBJECT_FRAME_BYTES = 1024, WATCH_BYTES_MAX = 4 * 1024 * 1024 };

enum phase {
	STORING_START,
	STORING_REPLAY, /* for an Idempotency-Key */
	RUNNING,
	READING_ROW,
	STORING_END,
	ENDED
};

/* What its last row has. Each is tried if the store can never take the one before. */
enum ending { WHOLE_TURN, RESPONSE_ALONE, FAILURE };

/* Its phases run in the order above. It lies in the arena of its call's request. */
struct background {
	struct model_call *call;
	struct list link; /* in shard->backgrounds, until the call has its receipt */
	enum phase phase;
	enum ending ending;
	bool detached; /* The request has no client, and the call owns its first hold. */
	bool pinned;   /* The client has left a stream. */
	bool cancelled;
	bool row_runs;               /* Its row says that it runs. If that outlasts the call, it holds the request. */
	struct http_request *client; /* of a detached call: pinned until it is answered, then NULL */
	struct slice client_headers;
	struct timer timer;
	/* A reply may come while the request is offloaded, so `watch` has memory of its own for each operation. */
	struct stored_content watch;
	struct arena watch_arena;
	struct stored_content end;
	struct slice object;           /* the response as it is while it runs */
	struct slice running_row, row; /* the second is the one to store at the end */
};

static struct slice id_of(const struct model_call *call)
{
	struct slice quoted = call->payload.conversation->background_id;

	return slice_of(quoted.data + 1, quoted.size - 2);
}

/* The row is on this node. */
static struct stored_content local_stored(struct request *request)
{
	struct stored_content stored = {.scope = request_stored_scope(request)};

	stored.scope.cluster = NULL;
	stored.scope.adopt = NULL;
	return stored;
}

bool background_is_cancelled(const struct model_call *call)
{
	return call->background && call->background->cancelled;
}

/* ---- while it runs ---- */

static bool open_watch(struct background *background)
{
	struct request *request = background->call->request;

	arena_init(&background->watch_arena, &request->worker->shard->arenas, WATCH_BYTES_MAX);
	background->watch = local_stored(request);
	background->watch.scope.arena = &background->watch_arena;
	if (stored_name(&background->watch, SEALED_RESPONSE, id_of(background->call)))
		return true;
	arena_fini(&background->watch_arena);
	return false;
}

static void wake_in(struct background *background, uint64_t wait_ns)
{
	const struct request *request = background->call->request;

	timer_arm(request_timers(request), &background->timer, request_now_ns(request) + wait_ns);
}

/* False: the client has left. */
static bool tell_client(struct background *background, unsigned status, struct slice headers, struct slice body)
{
	struct http_request *client = background->client;
	bool listens = !client->gone;

	background->client = NULL;
	if (listens)
		http_respond(client, status, headers, body);
	http_unpin(client);
	return listens;
}

static bool tell_id(struct background *background)
{
	return tell_client(background, 200, background->client_headers, background->object);
}

/* Nobody can fetch a response whose id nobody got. */
void background_accept(struct model_call *call)
{
	struct background *background = call->background;

	if (!background->client)
		return;
	background->cancelled = !tell_id(background);
	wake_in(background, background->cancelled || call->shard->aborting ? 0 : LOOK_NS);
}

/* Nobody can fetch a response whose row was deleted or evicted. */
static void on_looked(struct stored_content *stored)
{
	struct background *background = container_of(stored, struct background, watch);

	background->cancelled |= stored->result == -ENOENT ||
				 (stored->result == 0 && background_state_of(stored->found) != BACKGROUND_RUNNING);
	arena_fini(&background->watch_arena);
	if (background->phase == RUNNING)
		wake_in(background, background->cancelled || background->call->shard->aborting ? 0 : LOOK_NS);
	call_wake(&background->call->base, CALL_ANSWER);
}

/* What has come so far is charged, as when a client leaves. */
static void cut(struct model_call *call, struct api_error error)
{
	call->base.error = error;
	call_interrupt(&call->base, CALL_CUT);
}

static struct api_error error_of_stop(void)
{
	return api_error_overloaded(SLICE("draining"), SLICE("The gateway stopped before this response was complete."));
}

static struct api_error error_of_cancellation(void)
{
	return api_error_of(STATUS_CLIENT_GONE, SLICE("cancelled"), SLICE("This response was cancelled."), SLICE_NONE);
}

static void look(struct timer *timer)
{
	struct background *background = container_of(timer, struct background, timer);
	struct model_call *call = background->call;
	const struct attempt *attempt = call->attempts.latest;

	if (request_postpones(call->request, timer) || !call_is_open(&call->base))
		return;
	if (call->shard->aborting)
		cut(call, error_of_stop());
	else if (background->client)
		background_accept(call);
	else if (background->cancelled && !(attempt && unfinished_is_worth_waiting(call, attempt)))
		cut(call, error_of_cancellation());
	else if (!background->cancelled && open_watch(background))
		stored_get(&background->watch, on_looked);
	else
		wake_in(background, LOOK_NS);
}

void background_abort(struct model_shard *shard)
{
	list_for_each (background, &shard->backgrounds, struct background, link)
		wake_in(background, 0);
}

bool background_outlives_client(struct model_call *call)
{
	struct background *background = call->background;

	if (background->phase != RUNNING || call->shard->aborting)
		return false;
	background->pinned = true;
	/* Nobody has its id, unless a repeated request can get it. */
	background->cancelled |= !call->request->head_sent && !call->base.idempotency;
	http_pin(call->request->http);
	call->request->status = 200;
	if (call->attempts.latest)
		attempt_resume(call->attempts.latest, PAUSE_CLIENT);
	return true;
}

/* A cancelled response may have been read on for its usage. Only a client that still reads its stream has got it. */
void background_fill_receipt(struct model_call *call)
{
	const struct background *background = call->background;
	const struct api_error error = error_of_cancellation();

	if (!background->cancelled || !(background->detached || background->pinned))
		return;
	call->request->status = error.status;
	call->base.receipt.status = (uint16_t)error.status;
	call->base.receipt.error = (struct receipt_error){.code = error.code, .message = error.message};
}

/* ---- its start ---- */

static bool has_room(const struct model_call *call)
{
	const struct key_settings *own = call->request->key;
	uint64_t counts[SHARE_LEVELS] = {0};

	list_for_each (background, &call->shard->backgrounds, struct background, link) {
		const struct key_settings *key = background->call->request->key;

		counts[SHARE_ALL]++;
		if (strcmp(key->workspace, own->workspace) != 0)
			continue;
		counts[SHARE_WORKSPACE]++;
		counts[SHARE_TEAM] += slice_equal(slice_of_string(key->team), slice_of_string(own->team));
	}
	return counts[SHARE_TEAM] < TEAM_CALLS_MAX && counts[SHARE_TEAM] < team_share_of(CALLS_MAX, counts);
}

static enum call_step refuse_crowded(struct call *base)
{
	struct api_error error = api_error_of(429, SLICE("too_many_background_responses"),
		SLICE("Too many responses run in the background. Try again when some have ended."),
		SLICE("background"));

	error.retry_after_s = 1;
	return call_refuse(base, error);
}

static enum call_step write_running_row(struct call *base)
{
	struct model_call *call = model_call_of(base);
	struct background *background = call->background;
	const struct responses_object object = {.status = "in_progress"};
	struct arena *arena = &call->request->arena;
	struct chat_frame frame;
	struct text json;

	if (payload_view(&call->payload) < 0)
		return call_refuse_memory(base);
	(void)payload_chat(&call->payload); /* reads what the response repeats */
	payload_frame(&call->payload, &frame);
	if (frame.echo.size > ECHO_BYTES_MAX)
		frame.echo = SLICE_NONE;
	frame.model_json = arena_quote(arena, call->model_name);
	json = arena_text(
		arena, frame.echo.size + frame.model_json.size + 6 * frame.previous_id.size + OBJECT_FRAME_BYTES);
	responses_open_object(&json, &frame, &object);
	responses_close_object(&json, &frame, &object);
	if (json.full || !frame.model_json.data)
		return call_refuse_memory(base);
	background->object = text_slice(&json);
	background->running_row =
		background_running_row(arena, background->object, call->request->worker->services->started_wall_ns);
	return background->running_row.data ? CALL_NEXT : call_refuse_memory(base);
}

static void on_started(struct stored_content *stored)
{
	struct background *background = container_of(stored, struct background, watch);

	arena_fini(&background->watch_arena);
	if (!call_wake(&background->call->base, CALL_BACKGROUND))
		call_wake(&background->call->base, CALL_ANSWER);
}

static enum call_step store_running_row(struct call *base)
{
	struct background *background = model_call_of(base)->background;

	if (!open_watch(background))
		return call_refuse_memory(base);
	stored_put(&background->watch, background->running_row, stored_responses_ttl_s(base->request->workspace),
		on_started);
	return CALL_WAIT;
}

static __attribute__((noinline)) enum call_step begin(struct model_call *call)
{
	struct background *background;

	if (!has_room(call))
		return refuse_crowded(&call->base);
	background = arena_alloc(&call->request->arena, sizeof(*background));
	if (!background)
		return call_refuse_memory(&call->base);
	*background = (struct background){.call = call, .end = local_stored(call->request)};
	timer_init(&background->timer, look);
	list_init(&background->link);
	list_append(&call->shard->backgrounds, &background->link);
	call->background = background;
	return call_offload(&call->base, call->payload.body.size, write_running_row, store_running_row);
}

/* A call that waited after an attempt has begun to run in the background already. */
enum call_step step_background(struct call *base)
{
	struct model_call *call = model_call_of(base);

	return call->payload.conversation && call->payload.conversation->background && !call->background ? begin(call)
													 : CALL_NEXT;
}

static bool copy_slice(struct arena *arena, struct slice *bytes)
{
	*bytes = bytes->size ? arena_copy(arena, *bytes) : SLICE("");
	return bytes->data != NULL;
}

/* Attempts, the trace and the log read the head. The body is a copy already. NULL: out of memory. */
static struct http_request *copy_head(struct request *request)
{
	struct arena *arena = &request->arena;
	const struct http_head *head = &request->http->head;
	struct http_request *copy = arena_alloc(arena, sizeof(*copy) + head->header_count * sizeof(*head->headers));
	bool copied;

	if (!copy)
		return NULL;
	*copy = (struct http_request){.head = *head, .peer = request->http->peer, .over_tls = request->http->over_tls};
	copy->head.headers = (struct http_header *)(copy + 1);
	copied = copy_slice(arena, &copy->head.method_name) && copy_slice(arena, &copy->head.target) &&
		 copy_slice(arena, &copy->head.path) && copy_slice(arena, &copy->head.query);
	for (unsigned i = 0; copied && i < head->header_count; i++) {
		copy->head.headers[i] = head->headers[i];
		copied = copy_slice(arena, &copy->head.headers[i].name) &&
			 copy_slice(arena, &copy->head.headers[i].value);
	}
	return copied ? copy : NULL;
}

/* From here on the request is an internal one. Its client waits for the id, or for a provider's refusal. */
static bool detach(struct model_call *call)
{
	struct request *request = call->request;
	struct http_request *http = request->http, *copy = copy_head(request);
	struct response response;

	response_init(&response, request, 200, MEDIA_JSON);
	limit_add_headers(&call->base, &response.headers);
	if (!copy || response.headers.full)
		return false;
	if (request->client == &http->peer)
		request->client = &copy->peer;
	request->http = copy;
	request->deployment = SLICE_NONE;
	request->gone = request->internal = call->background->detached = true;
	http->user = NULL;
	http_forget_holding(http);
	http_pin(http);
	call->background->client = http;
	call->background->client_headers = text_slice(&response.headers);
	return true;
}

/*
 * A repeated request gets the id of this response, and not its result. A request with an Idempotency-Key gets the
 * status `in_progress` at once.
 */
static bool keep_replay(struct model_call *call)
{
	const struct iovec object = iovec_of(call->background->object);

	idempotency_write_row(call->base.idempotency, &object, 1, false);
	call->background->phase = STORING_REPLAY;
	return idempotency_keep(call->base.idempotency, call_stored_waker(&call->base));
}

enum call_step step_background_stored(struct call *base)
{
	struct model_call *call = model_call_of(base);
	struct background *background = call->background;
	bool client_streams = call->payload.conversation->client_streams;

	if (background->watch.result < 0)
		return call_refuse(base,
			api_error_overloaded(SLICE("store_not_writable"),
				SLICE("The gateway cannot store a response at the moment. Try again in a moment.")));
	if (base->idempotency && !client_streams) {
		if (background->phase == STORING_START && keep_replay(call))
			return CALL_WAIT;
		idempotency_close(base->idempotency);
		base->idempotency = NULL;
	}
	if (!client_streams && !detach(call))
		return call_refuse_memory(base);
	if (background->phase == STORING_REPLAY) /* A repeat gets the id, so the first request does too. */
		tell_id(background);
	background->phase = RUNNING;
	background->row_runs = true;
	wake_in(background, call->shard->aborting ? 0 : background->client ? REFUSAL_WAIT_NS : LOOK_NS);
	return CALL_NEXT;
}

/* ---- an end that the store could not take: it is stored once the store can, or else the next start fails it ---- */

static bool may_succeed_later(const struct stored_content *stored)
{
	return stored->result == -ENOSPC || stored->result == -EIO || stored->result == -ENOMEM;
}

static void on_retried(struct stored_content *stored)
{
	struct background *background = container_of(stored, struct background, watch);
	bool is_refused = background->ending != FAILURE && (stored->result == -E2BIG || stored->result == -EDQUOT);

	arena_fini(&background->watch_arena);
	if (is_refused)
		background->ending = FAILURE;
	if (is_refused || may_succeed_later(stored))
		wake_in(background, LOOK_NS);
	else
		request_release(background->call->request);
}

static void on_read_again(struct stored_content *stored)
{
	static const struct api_error error = {.message = SLICE_INIT("The response could not be stored.")};
	const struct background *background = container_of(stored, struct background, watch);
	const struct request *request = background->call->request;
	struct slice row = SLICE_NONE;

	if (stored->result == 0 && background_state_of(stored->found) == BACKGROUND_RUNNING)
		row = background->ending == FAILURE || !background->row.data
			      ? background_stopped_row(
					stored->scope.arena, request->worker->json, stored->found, &error)
			      : background->row;
	if (row.data)
		stored_replace(stored, row, stored_responses_ttl_s(request->workspace), on_retried);
	else
		on_retried(stored);
}

static void retry_end(struct timer *timer)
{
	struct background *background = container_of(timer, struct background, timer);
	struct request *request = background->call->request;

	if (!atomic_load(&request->worker->services->draining) && open_watch(background))
		stored_get(&background->watch, on_read_again);
	else
		request_release(request);
}

/* ---- its end: the result is stored after the receipt, so whoever sees it finds it billed ---- */

/* Runs from a timer, since it may free the call. */
static void release(struct timer *timer)
{
	struct background *background = container_of(timer, struct background, timer);

	if (background->row_runs) {
		timer_init(timer, retry_end);
		wake_in(background, LOOK_NS);
	}
	if (background->detached)
		request_done(background->call->request);
	else if (background->pinned)
		http_unpin(background->call->request->http);
}

/* The call has ended while its client still waits. After a keep-alive, no error response was prepared. */
static void tell_end(struct background *background)
{
	const struct call *base = &background->call->base;
	const struct response *error = &base->response;

	if (base->request->head_sent || base->outcome == OUTCOME_SERVED || error->headers.full || !error->body_count)
		tell_id(background);
	else
		tell_client(background, base->request->status, text_slice(&error->headers),
			slice_of(error->body->iov_base, error->body->iov_len));
}

static enum call_step answer(struct call *base)
{
	struct background *background = model_call_of(base)->background;

	background->phase = ENDED;
	background->row_runs &= may_succeed_later(&background->end);
	if (background->row_runs)
		request_hold(base->request);
	if (background->client)
		tell_end(background);
	if (background->detached || background->pinned || background->row_runs) {
		timer_init(&background->timer, release);
		wake_in(background, 0);
	}
	return step_answer(base);
}

static void withhold(struct call *base)
{
	base->outcome = OUTCOME_FAILED;
	base->error = call_error_not_stored(
		SLICE("The request's receipt could not be stored, so the response was withheld."));
	base->kind->end_with_error(base);
}

/* The row takes the place of the running one, so it cannot be linked to an earlier turn. */
static enum call_step write_result(struct call *base)
{
	struct model_call *call = model_call_of(base);
	struct conversation *conversation = call->payload.conversation;

	conversation->link = (struct vault_link){.parent_serial = 0};
	call->background->row =
		conversation_write_event(conversation, base->last_bytes) ? SLICE_NONE : conversation->row;
	return CALL_NEXT;
}

/* Such a row can be fetched like that of a response that has failed, and cannot be continued. */
static enum call_step write_response_alone(struct call *base)
{
	struct model_call *call = model_call_of(base);
	struct arena *arena = &call->request->arena;
	struct slice response = call->payload.conversation->answer;

	arena->max_bytes += 3 * response.size + OFFLOAD_BYTES; /* the whole turn may have failed at the bound */
	call->background->row =
		response.data ? background_unstored_row(arena, call->payload.json, response) : SLICE_NONE;
	return CALL_NEXT;
}

static enum call_step store_row(struct model_call *call)
{
	struct background *background = call->background;

	background->phase = STORING_END;
	stored_replace(&background->end, background->row, stored_responses_ttl_s(call->request->workspace),
		call_stored_waker(&call->base));
	return CALL_WAIT;
}

static enum call_step store_failure(struct model_call *call)
{
	struct background *background = call->background;
	struct call *base = &call->base;
	const struct api_error unstored = call_error_not_stored(SLICE("The response could not be stored."));
	const struct api_error stop = error_of_stop(), *error = &base->error;

	if (base->outcome == OUTCOME_ABANDONED) /* a drain that times out drops the client of a stream */
		error = call->shard->aborting ? &stop : NULL;
	if (base->outcome == OUTCOME_SERVED && base->receipt_lost)
		withhold(base);
	if (base->outcome == OUTCOME_SERVED)
		error = &unstored;
	background->ending = FAILURE;
	background->row = background_stopped_row(
		&call->request->arena, call->request->worker->json, background->running_row, error);
	return background->row.data ? store_row(call) : answer(base);
}

static call_step_function store_result;

/* A client that still reads the stream gets all of it. */
static enum call_step store_less(struct model_call *call)
{
	summary_tell_unstored(call);
	if (call->background->ending != WHOLE_TURN)
		return store_failure(call);
	call->background->ending = RESPONSE_ALONE;
	return call_offload(&call->base, call->base.last_bytes.size, write_response_alone, store_result);
}

static enum call_step store_result(struct call *base)
{
	struct model_call *call = model_call_of(base);

	return call->background->row.data ? store_row(call) : store_less(call);
}

static enum call_step take_stored_end(struct model_call *call)
{
	const struct background *background = call->background;

	if (background->ending == FAILURE || background->end.result == 0 || background->end.result == -ESTALE)
		return answer(&call->base);
	if (!may_succeed_later(&background->end))
		return store_less(call);
	summary_tell_unstored(call);
	return answer(&call->base);
}

static enum call_step read_row(struct model_call *call)
{
	struct background *background = call->background;

	list_remove(&background->link);
	timer_disarm(request_timers(call->request), &background->timer);
	background->phase = READING_ROW;
	if (!stored_name(&background->end, SEALED_RESPONSE, id_of(call)))
		return answer(&call->base);
	stored_get(&background->end, call_stored_waker(&call->base));
	return CALL_WAIT;
}

enum call_step background_end(struct model_call *call)
{
	const struct background *background = call->background;
	const struct stored_content *stored = &background->end;
	struct call *base = &call->base;
	bool served = base->outcome == OUTCOME_SERVED;

	if (background->watch.busy) /* it may be storing the row */
		return CALL_WAIT;
	if (background->phase < READING_ROW)
		return read_row(call);
	if (background->phase == STORING_END)
		return take_stored_end(call);
	if (stored->result < 0 || background_state_of(stored->found) != BACKGROUND_RUNNING)
		return answer(base);
	if (!served || base->receipt_lost)
		return store_failure(call);
	return call_offload(
		base, call->payload.conversation->input.size + base->last_bytes.size, write_result, store_result);
}
