#include "route/serve/attempt/trace.h"

#include "route/providers/dialects/aws_region.h"
#include "route/serve/request/held.h"

struct traced_attempt {
	const struct attempt *attempt;
	struct traced_attempt *earlier;
	struct trace_context context;
	char traceparent[TRACEPARENT_BYTES];
	struct slice response_model, response_id; /* in the request's arena */
	int64_t cost_nusd;
};

void trace_add_attempt(const struct attempt *attempt)
{
	struct request *request = attempt->request;
	struct traced_attempt *traced;
	struct text header;

	if (request->gone) /* a call of the gateway's own, whose spans nobody would push */
		return;
	if (!request->trace && (request->trace = arena_alloc(&request->arena, sizeof(*request->trace))))
		trace_init(request->trace, request);
	traced = request->trace ? arena_alloc(&request->arena, sizeof(*traced)) : NULL;
	if (!traced)
		return;
	*traced = (struct traced_attempt){
		.attempt = attempt, .earlier = request->trace->attempts, .context = request->trace->context};
	traced->context.span_id = trace_new_id(request);
	header = text_over(traced->traceparent, sizeof(traced->traceparent));
	trace_context_print(&traced->context, &header);
	request->trace->attempts = traced;
}

void trace_remove_attempt(const struct attempt *attempt)
{
	const struct traced_attempt *latest = attempt->request->trace->attempts;

	if (latest && latest->attempt == attempt)
		attempt->request->trace->attempts = latest->earlier;
}

/* NULL: the attempt has no span. */
static struct traced_attempt *find_traced(const struct attempt *attempt)
{
	struct traced_attempt *traced = attempt->request->trace->attempts;

	while (traced && traced->attempt != attempt)
		traced = traced->earlier;
	return traced;
}

static void keep_first(struct arena *arena, struct slice *kept, struct slice text)
{
	if (!kept->size && text.size && text.size <= SPAN_ONE_TEXT_BYTES_MAX)
		*kept = arena_copy(arena, text);
}

void trace_note_response(const struct attempt *attempt, struct slice model, struct slice id)
{
	struct traced_attempt *traced = find_traced(attempt);

	if (!traced)
		return;
	keep_first(&attempt->request->arena, &traced->response_model, model);
	keep_first(&attempt->request->arena, &traced->response_id, id);
}

void trace_note_cost(const struct attempt *attempt, int64_t nusd)
{
	struct traced_attempt *traced = find_traced(attempt);

	if (traced)
		traced->cost_nusd += nusd;
}

void trace_set_headers(const struct attempt *attempt, struct upstream_request *upstream)
{
	const struct traced_attempt *traced = find_traced(attempt);

	if (traced)
		upstream->traceparent = slice_of(traced->traceparent, sizeof(traced->traceparent));
	if (!attempt->request->trace->parent_id)
		upstream->tracestate = SLICE_NONE;
}

static void describe_outcome(const struct attempt *attempt, struct span *span)
{
	const struct usage usage = attempt_whole_usage(attempt);

	span->failed = attempt->state == ATTEMPT_FAILED;
	if (span->failed) {
		span_set_text(span, SPAN_ERROR, slice_of_string(failure_kind_name(attempt->failure.kind)));
		span->numbers[SPAN_STATUS] = attempt_reached_provider(attempt) ? attempt->failure.status : 0;
	} else if (attempt->state == ATTEMPT_SERVED) {
		span_set_text(span, SPAN_FINISH_REASON, slice_of(attempt->finish_reason, attempt->finish_reason_size));
		span->numbers[SPAN_STATUS] = attempt->head.status;
	} else {
		span_set_text(span, SPAN_ERROR, SLICE("cancelled"));
	}
	if (span->stream && attempt->committed)
		span->numbers[SPAN_FIRST_CHUNK_NS] = attempt->committed_ns - attempt->whole.begun_ns;
	span->numbers[SPAN_INPUT_TOKENS] = usage.prompt_tokens;
	span->numbers[SPAN_OUTPUT_TOKENS] = usage.completion_tokens;
	span->numbers[SPAN_CACHE_READ_TOKENS] = usage.cached_tokens;
	span->numbers[SPAN_CACHE_WRITE_TOKENS] = usage.cache_write_tokens;
	span->numbers[SPAN_REASONING_TOKENS] = usage.reasoning_tokens;
}

/* The client's limit or the gateway's cap, whichever is lower. 0: there is none. */
static uint64_t max_tokens(const struct attempt *attempt)
{
	uint64_t asked = attempt->payload->counts.output_tokens, cap = attempt->options.output_cap_tokens;

	return asked && (!cap || asked < cap) ? asked : cap;
}

static void describe(const struct attempt *attempt, struct span *span)
{
	const struct request *request = attempt->request;
	const struct candidate *candidate = attempt->candidate;
	LOCAL_TEXT(host, RESOLVE_NAME_MAX);

	span->start_wall_ns = request->received_wall_ns + (attempt->whole.begun_ns - request->received_ns);
	span->end_wall_ns = span->start_wall_ns + (attempt->whole.ended_ns - attempt->whole.begun_ns);
	span->provider_kind = provider_telemetry_name(candidate->provider);
	span->api = attempt->payload->api;
	span->stream = attempt->payload->stream;
	describe_outcome(attempt, span);
	span->numbers[SPAN_MAX_TOKENS] = max_tokens(attempt);
	span->priced = candidate->model->price.known && !attempt->payload->own_credential.data;
	span->numbers[SPAN_PORT] = candidate->provider->port;
	aws_region_add_host(candidate->provider, candidate->credential, &host);
	span_set_text(span, SPAN_HOST, text_slice(&host));
	span_set_text(span, SPAN_PROVIDER, slice_of_string(candidate->provider->name));
	span_set_text(span, SPAN_REQUEST_MODEL, slice_of_string(candidate->deployment->upstream_model));
}

void trace_push_attempts(const struct attempt *last, const struct receipt *receipt)
{
	const struct request *request = last->request;
	const struct trace *trace = request->trace;
	struct span_queue *queue = request_spans(request);

	if (!(trace->context.flags & TRACE_SAMPLED))
		return;
	for (const struct traced_attempt *traced = trace->attempts; traced; traced = traced->earlier) {
		struct span *span = span_queue_reserve(queue);

		if (!span)
			continue;
		span->context = traced->context;
		span->parent_id = trace->context.span_id;
		trace_name_caller(span, request, receipt);
		describe(traced->attempt, span);
		span_set_text(span, SPAN_MODEL, traced->response_model);
		span_set_text(span, SPAN_RESPONSE_ID, traced->response_id);
		span->numbers[SPAN_ATTEMPT_NUSD] = (uint64_t)traced->cost_nusd;
		span->owner = workspace_held_owner(request->worker->services, request->key->workspace).id % SPAN_OWNERS;
		span_add_messages(
			queue, span, SPAN_OUTPUT, traced->attempt == last ? trace->messages[SPAN_OUTPUT] : SLICE_NONE);
		span_add_messages(queue, span, SPAN_INPUT, trace->messages[SPAN_INPUT]);
		span_queue_push(queue);
	}
}
