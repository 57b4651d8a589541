/* The life of an attempt: its HTTP call, which part reads the answer, and its one report to the sink. */
#include "route/serve/attempt/internal.h"

#include "route/serve/attempt/deployment_request.h"
#include "route/serve/attempt/token.h"
#include "route/serve/attempt/trace.h"
#include "route/serve/attempt/upload.h"
#include "route/serve/upstream/upstream.h"
#include "route/serve/attempt/timeouts.h"

#include <assert.h>
#include <errno.h>

static const struct http_call_handler http_handler;
static void catch_up(struct attempt *attempt);
static void cut_answer(struct attempt *attempt);
static timer_expired look_for_token;

/* ---- the end ---- */

static void disconnect(struct attempt *attempt)
{
	if (!attempt->connection.in_use)
		return;
	attempt->connection.in_use = false;
	http_call_cancel(&attempt->http);
	request_release(attempt->request);
}

static void stop(struct attempt *attempt, enum deployment_outcome outcome)
{
	disconnect(attempt);
	timer_disarm(request_timers(attempt->request), &attempt->first_token_timer);
	if (attempt->token)
		timer_disarm(request_timers(attempt->request), &attempt->token->wait);
	if (attempt->long_answer)
		timer_disarm(request_timers(attempt->request), &attempt->long_answer->timer);
	if (attempt->inflation)
		body_stop_inflation(attempt);
	deployment_leave(attempt, outcome);
	attempt_forget_answer(attempt);
}

static bool has_other_response(const struct attempt *attempt)
{
	for (const struct attempt *other = attempt->payload->attempts; other; other = other->earlier)
		if (other->committed || attempt_is_receiving(other))
			return true;
	return false;
}

static void stop_failed(struct attempt *attempt)
{
	enum deployment_outcome outcome = attempt->unwritten || timeouts_ended_early(attempt)
						  ? DEPLOYMENT_ABANDONED
						  : deployment_outcome_of(attempt);

	if (!attempt->failure.too_large && !has_other_response(attempt))
		attempt->request->held.is_paid = false; /* the next request has to fit again */
	attempt->failure.provider_fault = outcome == DEPLOYMENT_FAULT;
	stop(attempt, attempt->options.repeats && outcome == DEPLOYMENT_FAULT ? DEPLOYMENT_ABANDONED : outcome);
	if (!attempt->unwritten)
		metric_add(&attempt->shard->metrics.failures[attempt->failure.kind], 1);
}

/* To its deployment each request for a long answer is a call of its own. */
static void report_unfinished(struct attempt *attempt)
{
	stop(attempt, DEPLOYMENT_SERVED);
	long_answer_book_request(attempt);
	attempt->state = ATTEMPT_SENDING;
	attempt->connection.pauses = 0;
	attempt->long_answer->state = LONG_ANSWER_WAITS;
	attempt->options.sink->unfinished(attempt);
}

/* What the earlier requests wrote is paid for, so the client gets it. */
static void rescue_answer(struct attempt *attempt)
{
	stop_failed(attempt);
	attempt->long_answer->state = LONG_ANSWER_BROKEN;
	cut_answer(attempt);
}

/* What follows a stream's end marker is read and dropped, so that the connection gets back to its pool. */
static void report_served(struct attempt *attempt)
{
	if (attempt->inflation)
		body_stop_inflation(attempt);
	if (attempt->connection.in_use && attempt->connection.pauses)
		http_call_resume(&attempt->http);
	if (attempt->connection.in_use)
		attempt_hurry(attempt, ATTEMPT_GRACE_NS);
	deployment_leave(attempt, deployment_outcome_of(attempt));
	attempt->options.sink->served(attempt);
}

/* Every callback of a running attempt ends here: flushes its output, and reports its end if it has ended. */
void attempt_report(struct attempt *attempt)
{
	if (attempt->state == ATTEMPT_FAILED && long_answer_is(attempt, LONG_ANSWER_GOES_ON))
		rescue_answer(attempt);
	sink_flush(attempt);
	if (attempt->state == ATTEMPT_SERVED) {
		report_served(attempt);
	} else if (attempt->state == ATTEMPT_FAILED) {
		stop_failed(attempt);
		attempt->options.sink->failed(attempt);
	} else if (attempt->state == ATTEMPT_UNFINISHED) {
		report_unfinished(attempt);
	}
}

void attempt_cancel(struct attempt *attempt, enum deployment_outcome outcome)
{
	assert(attempt_is_running(attempt));
	attempt->state = ATTEMPT_CANCELLED;
	stop(attempt, outcome);
}

/* ---- large work ---- */

/* work() runs on the offload thread. then() follows on the shard, unless the client has left. */
struct job {
	struct attempt *attempt;
	void (*work)(struct attempt *attempt, struct reading *reading);
	void (*then)(struct job *job);
	struct reading reading; /* a job that writes a request uses only `result` */
};

static struct job *new_job(struct attempt *attempt)
{
	struct job *job = arena_alloc(&attempt->request->arena, sizeof(*job));

	if (job)
		job->attempt = attempt;
	return job;
}

static void run_job(void *user)
{
	struct job *job = user;

	job->work(job->attempt, &job->reading);
}

static void finish_job(void *user)
{
	struct job *job = user;
	struct payload *payload = job->attempt->payload;

	if (attempt_is_running(job->attempt)) {
		job->then(job);
		attempt_report(job->attempt);
	}
	payload_close_parser(payload);
	for (struct attempt *other = payload->attempts; other && !payload->request->offloaded; other = other->earlier)
		catch_up(other);
}

/* Offloads the job, and pauses the call's attempts meanwhile. False: the shard must do the work. */
static bool offload(struct job *job, void (*work)(struct attempt *, struct reading *), void (*then)(struct job *))
{
	if (!job || !payload_offload(job->attempt->payload, run_job, finish_job, job))
		return false;
	job->work = work;
	job->then = then;
	for (struct attempt *other = job->attempt->payload->attempts; other; other = other->earlier)
		attempt_pause(other, PAUSE_OFFLOAD);
	return true;
}

/* ---- the start ---- */

void attempt_init(struct attempt *attempt, struct attempt_shard *shard, struct payload *payload,
	const struct candidate *candidate, const struct attempt_options *options)
{
	assert(!options->continues || (options->recoverable && options->continues->recovery.possible));
	memset(attempt, 0, offsetof(struct attempt, failure));
	attempt->shard = shard;
	attempt->request = payload->request;
	attempt->payload = payload;
	attempt->candidate = candidate;
	attempt->options = *options;
	attempt->stream.awaits_reason = false;
	attempt->http =
		(struct http_call){}; /* The estimate for a crash asks how far it has come, before it is sent. */
	timer_init(&attempt->first_token_timer, timeouts_first_token_expired);
}

static bool send_written(struct attempt *attempt, int err)
{
	if (err) {
		send_fail(attempt, err);
		attempt->unwritten = !vectors_kept_bytes(attempt);
		return false;
	}
	if (!attempt->payload->vectors_size)
		holding_unreserve(&attempt->request->held);
	timeouts_await_first_token(attempt);
	attempt->connection.in_use = true;
	request_hold(attempt->request);
	metric_add(&attempt->shard->metrics.attempts, 1);
	http_call_start(attempt->request->worker->client, &attempt->http);
	return true;
}

/*
 * An attempt that breaks off, is outrun or loses its client is charged by an estimate of its prompt at once, and cannot
 * wait for the offload thread. So an estimate that would hold the shard too long is made now, in case it is needed.
 */
static void write_large_request(struct attempt *attempt, struct reading *reading)
{
	if (!payload_is_light(attempt->payload))
		attempt_estimate_prompt(attempt);
	reading->result = send_write_request(attempt);
}

static void send_large_request(struct job *job)
{
	send_written(job->attempt, job->reading.result);
}

/* Whether the request consists of slices of the client's body, which no signature of AWS has to hash. */
static bool is_only_edited(const struct attempt *attempt)
{
	const struct candidate *candidate = attempt->candidate;

	if (candidate->model->defaults.written || candidate->provider->unknown_fields == UNKNOWN_FIELDS_DROP)
		return false; /* These copy the body and parse it again. */
	return payload_is_chat(attempt->payload) && !payload_must_translate(attempt->payload, candidate) &&
	       candidate->dialect->chat != &chat_gemini && candidate->dialect != &dialect_bedrock_invoke &&
	       !attempt->options.continues && !(candidate->credential && candidate->credential->access_key_id);
}

static __attribute__((noinline)) bool send_large_body(struct attempt *attempt)
{
	struct payload *payload = attempt->payload;

	if (!(payload_stays_on_shard(payload) && is_only_edited(attempt)) &&
		offload(new_job(attempt), write_large_request, send_large_request))
		return true;
	if (!send_written(attempt, send_write_request(attempt)))
		return false;
	if (payload->json != attempt->request->worker->json)
		payload_close_parser(payload);
	return true;
}

/* False: the attempt has failed. Otherwise it waits. */
static bool go_without_token(struct attempt *attempt)
{
	attempt->unwritten = !attempt_is_running(attempt) && !vectors_kept_bytes(attempt);
	return attempt_is_running(attempt);
}

static bool send_request(struct attempt *attempt)
{
	const struct credential_settings *credential = attempt->candidate->credential;
	struct request *request = attempt->request;

	attempt->started_ns = request_now_ns(request);
	attempt->whole.ended_ns = 0;
	attempt->connection.has_content = false;
	attempt->http = (struct http_call){.handler = &http_handler,
		.origin = shard_snapshot_origin(request->shard_snapshot, attempt->candidate->deployment->provider,
			attempt->candidate->credential),
		.billed = true,
		.budgeted = attempt->candidate->most_nusd > 0,
		.fresh = attempt->earlier && attempt->earlier->http.may_be_stale,
		.timeouts = timeouts_of(attempt),
		.limits = {UPSTREAM_RESPONSE_HEAD_BYTES_MAX, HTTP_HEADERS_MAX,
			UINT64_MAX}, /* collect.c bounds a whole body */
		.head = &attempt->head,
		.user = attempt};
	if (!attempt->http.origin)
		return send_written(attempt, -ENOMEM);
	if (credential && credential->slot && !token_take(attempt, look_for_token))
		return go_without_token(attempt);
	attempt->left_out = deployment_refused_options(attempt);
	if (attempt->left_out & OPTION_HIGH_CAP && attempt->options.sure_cap_tokens)
		attempt->options.output_cap_tokens =
			attempt->options.drops_refused_cap ? 0 : attempt->options.sure_cap_tokens;
	if (attempt->payload->body.size >= OFFLOAD_BYTES)
		return send_large_body(attempt);
	return send_written(attempt, send_write_request(attempt));
}

static void look_for_token(struct timer *timer)
{
	struct attempt *attempt = container_of(timer, struct attempt_token, wait)->attempt;

	if (request_postpones(attempt->request, timer))
		return;
	send_request(attempt);
	attempt_report(attempt);
}

bool attempt_start(struct attempt *attempt)
{
	assert(attempt->state == ATTEMPT_NEW && attempt->deployment_call.deployment);
	attempt->whole.begun_ns = request_now_ns(attempt->request);
	if (request_is_traced(attempt->request))
		trace_add_attempt(attempt);
	attempt->state = ATTEMPT_SENDING;
	attempt->earlier = attempt->payload->attempts;
	attempt->payload->attempts = attempt;
	if (send_request(attempt))
		return true;
	deployment_leave(attempt, DEPLOYMENT_ABANDONED);
	return false;
}

void attempt_withdraw(struct attempt *attempt)
{
	assert(attempt->unwritten && attempt->payload->attempts == attempt);
	attempt->payload->attempts = attempt->earlier;
	if (attempt->request->trace)
		trace_remove_attempt(attempt);
}

/* For a batch of embeddings or for a long answer. No client reads these failures of a long answer. */
static void send_further_request(struct attempt *attempt)
{
	enum receipt_verdict verdict;

	if (attempt_own_time_left_ns(attempt) == 0) {
		attempt_fail(attempt, FAILURE_TOTAL_TIMEOUT,
			SLICE("The provider took too long for all the texts of the request. Send fewer."));
		return;
	}
	verdict = attempt_admit(attempt);
	if (verdict == VERDICT_CHOSEN) {
		send_request(attempt);
		return;
	}
	attempt_fail(attempt, FAILURE_RATE_LIMITED,
		SLICE("The provider's limit is reached before all texts of the request were sent. Send fewer."));
	attempt->failure.skipped = verdict;
}

/* To its deployment each batch of embeddings is a call of its own. */
static void send_next_batch(struct attempt *attempt)
{
	assert(attempt->state == ATTEMPT_COLLECTING && attempt->vectors);
	stop(attempt, DEPLOYMENT_SERVED);
	attempt->state = ATTEMPT_SENDING;
	send_further_request(attempt);
}

void attempt_pause(struct attempt *attempt, enum attempt_pause why)
{
	if (!attempt_is_running(attempt) || !attempt->connection.in_use)
		return;
	if (!attempt->connection.pauses)
		http_call_pause(&attempt->http);
	attempt->connection.pauses |= why;
}

void attempt_resume(struct attempt *attempt, enum attempt_pause why)
{
	if (!attempt_is_running(attempt) || !(attempt->connection.pauses & why))
		return;
	attempt->connection.pauses &= ~(unsigned)why;
	if (attempt->connection.room)
		attempt_leave_room(attempt);
	if (!attempt->connection.pauses)
		http_call_resume(&attempt->http);
}

/* ---- the answer ---- */

static void choose_reader(struct attempt *attempt)
{
	struct payload *payload = attempt->payload;

	if (payload_wants_binary(payload)) {
		attempt->state = ATTEMPT_STREAMING;
		binary_begin(attempt);
	} else if (!payload->stream) {
		return;
	} else if (http_has_media_type(&attempt->head, upstream_stream_type(attempt->candidate->dialect))) {
		attempt->state = ATTEMPT_STREAMING;
		timeouts_take_head(attempt);
		events_begin(attempt);
	} else if (payload_is_media(payload) && !attempt->request->head_sent) {
		/* Some models for media ignore the wish for a stream: the call is a unary one from here on. */
		payload->stream = false;
		timer_disarm(request_timers(attempt->request), &attempt->first_token_timer);
		choose_reader(attempt);
	} else {
		attempt_fail(attempt, FAILURE_BAD_ANSWER,
			SLICE("The provider did not respond to a streaming request with a stream."));
	}
}

static void take_success(struct attempt *attempt)
{
	const struct http_head *head = &attempt->head;

	attempt->request->held.is_paid = true;
	choose_reader(attempt);
	if (head->has_length && head->content_length >= OFFLOAD_BYTES && attempt->state == ATTEMPT_COLLECTING &&
		head->content_length <= payload_response_bytes_max(attempt->payload))
		attempt_await_room(attempt, head->content_length);
}

static void take_head(struct attempt *attempt)
{
	assert(attempt->state == ATTEMPT_SENDING);
	attempt->state = ATTEMPT_COLLECTING;
	deployment_read_head(attempt);
	provider_head_read(attempt);
	if (body_begin(attempt) && attempt->head.status / 100 == 2)
		take_success(attempt);
	attempt_report(attempt);
}

void attempt_upload_grew(struct attempt *attempt)
{
	if (!attempt_is_running(attempt))
		return;
	if (attempt->connection.in_use) /* else it waits for a token */
		http_call_push(&attempt->http);
	if (upload_is_open(attempt->payload->upload))
		return;
	timeouts_await_first_token(attempt); /* a field after the recording may ask for a stream */
	if (!(attempt->connection.pauses & PAUSE_UPLOAD))
		return;
	attempt_resume(attempt, PAUSE_UPLOAD);
	take_head(attempt);
}

static void on_head(struct http_call *http)
{
	struct attempt *attempt = http->user;

	if (attempt->connection.pauses & PAUSE_OFFLOAD)
		attempt->postponed.head = true;
	else if (attempt->head.status / 100 == 2 && upload_is_open(attempt->payload->upload))
		attempt_pause(attempt, PAUSE_UPLOAD);
	else
		take_head(attempt);
}

static void take_first_content(struct attempt *attempt)
{
	struct deployment_call *call = &attempt->deployment_call;

	timeouts_take_content(attempt);
	if (call->deployment)
		deployment_note_answer(call->deployment);
	if ((call->probe || call->passes) && attempt_is_running(attempt))
		deployment_request_take_content(call, attempt->request->worker);
}

static void on_data(struct http_call *http, struct slice data, struct buffer *buffer)
{
	struct attempt *attempt = http->user;

	if (!attempt_is_receiving(attempt))
		return;
	body_data(attempt, data, buffer);
	if (!attempt->connection.has_content && attempt->committed)
		take_first_content(attempt);
	attempt_report(attempt);
}

static void serve_large_answer(struct job *job)
{
	collect_serve(job->attempt, &job->reading);
}

/* `large` is the job that owns `reading` if the writing is to be offloaded too, and otherwise NULL. */
static void take_reading(struct attempt *attempt, struct reading *reading, struct job *large)
{
	if (!collect_commit(attempt, reading)) {
		if (attempt_is_running(attempt))
			send_next_batch(attempt);
	} else if (!offload(large, collect_write, serve_large_answer)) {
		collect_write(attempt, reading);
		collect_serve(attempt, reading);
	}
}

/* A response of the Responses API repeats its request's instructions and tools. */
static void take_large_reading(struct job *job)
{
	const struct chat *chat = job->attempt->payload->chat;
	size_t bytes = collect_bytes(job->attempt) + (chat ? chat->echo.size : 0);

	take_reading(job->attempt, &job->reading, bytes >= OFFLOAD_BYTES ? job : NULL);
}

/* Serves a long answer as far as it came. No request is under way. */
static void cut_answer(struct attempt *attempt)
{
	struct job *job;

	attempt_count_unfinished_usage(attempt);
	attempt->unwritten = false;
	attempt->head.status = 200;
	attempt->state = attempt->payload->stream ? ATTEMPT_STREAMING : ATTEMPT_COLLECTING;
	if (attempt->payload->stream) {
		events_cut(attempt);
	} else if ((job = new_job(attempt))) {
		collect_read_kept(attempt, &job->reading);
		take_large_reading(job);
	} else {
		attempt_fail_memory(attempt);
	}
}

void attempt_go_on(struct attempt *attempt, bool paid)
{
	assert(attempt_waits_to_go_on(attempt));
	attempt->long_answer->state = paid ? LONG_ANSWER_GOES_ON : LONG_ANSWER_UNPAID;
	timer_arm(request_timers(attempt->request), &attempt->long_answer->timer, request_now_ns(attempt->request));
}

void attempt_continue_answer(struct timer *timer)
{
	struct long_answer *whole = container_of(timer, struct long_answer, timer);

	if (request_postpones(whole->attempt->request, timer))
		return;
	if (whole->state == LONG_ANSWER_GOES_ON)
		send_further_request(whole->attempt);
	else
		cut_answer(whole->attempt);
	attempt_report(whole->attempt);
}

static size_t estimated_bytes_in_turn(const struct attempt *attempt)
{
	const struct attempt_shard *shard = attempt->shard;

	return shard->estimated.turn_ns == request_now_ns(attempt->request) ? shard->estimated.bytes : 0;
}

static void count_estimate(struct attempt *attempt)
{
	attempt->shard->estimated.bytes = estimated_bytes_in_turn(attempt) + attempt->payload->body.size;
	attempt->shard->estimated.turn_ns = request_now_ns(attempt->request);
}

/*
 * The request's size counts too, since its tokens may have to be estimated. Many responses without usage can arrive in
 * one turn, so their estimates add up.
 */
static void take_whole_answer(struct attempt *attempt)
{
	enum { LONG_PROMPT_BYTES = 8192 };
	bool is_long = attempt->payload->body.size >= LONG_PROMPT_BYTES;
	bool compressed = attempt->inflation && !inflate_small_answer(attempt);
	bool large = compressed || collect_bytes(attempt) + attempt->payload->body.size >= OFFLOAD_BYTES ||
		     (is_long && estimated_bytes_in_turn(attempt) >= OFFLOAD_BYTES);
	struct reading reading;

	if (large && collect_detach(attempt) && offload(new_job(attempt), collect_read, take_large_reading))
		return;
	collect_read(attempt, &reading);
	if (is_long && attempt->notes.prompt_estimate)
		count_estimate(attempt);
	take_reading(attempt, &reading, NULL);
}

static void take_end(struct attempt *attempt)
{
	assert(!attempt->request->offloaded); /* a paused call does not end */
	if (attempt->state == ATTEMPT_SENDING)
		attempt_fail(attempt, FAILURE_BAD_ANSWER,
			SLICE("The provider ended its response before it had the whole request."));
	else
		body_ended(attempt);
	if (attempt_is_running(attempt))
		take_whole_answer(attempt);
	attempt_report(attempt);
}

static void on_end(struct http_call *http)
{
	struct attempt *attempt = http->user;

	attempt->connection.in_use = false;
	if (attempt_is_running(attempt))
		take_end(attempt);
	request_release(attempt->request);
}

static void take_failure(struct attempt *attempt, enum http_failure failure, int error)
{
	if (attempt->stream.awaits_reason)
		provider_error_without_reason(attempt);
	else
		attempt_fail_http(attempt, failure, error);
	attempt_report(attempt);
}

static void on_failed(struct http_call *http, enum http_failure failure, int error, struct slice)
{
	struct attempt *attempt = http->user;

	attempt->connection.in_use = false;
	if (attempt->connection.pauses & PAUSE_OFFLOAD)
		attempt->postponed = (struct attempt_postponed){.failed = true, .failure = failure, .error = error};
	else if (attempt_is_running(attempt))
		take_failure(attempt, failure, error);
	request_release(attempt->request);
}

static void catch_up(struct attempt *attempt)
{
	const struct attempt_postponed postponed = attempt->postponed;

	if (!attempt_is_running(attempt))
		return;
	attempt->postponed = (struct attempt_postponed){0};
	if (postponed.failed) {
		take_failure(attempt, postponed.failure, postponed.error);
		return;
	}
	attempt_resume(attempt, PAUSE_OFFLOAD);
	if (postponed.head)
		take_head(attempt);
}

static void on_room(struct http_call *http)
{
	struct attempt *attempt = http->user;

	upload_resume_client(attempt->payload->upload);
}

static const struct http_call_handler http_handler = {
	.on_head = on_head,
	.on_data = on_data,
	.on_end = on_end,
	.on_room = on_room,
	.on_failed = on_failed,
};
