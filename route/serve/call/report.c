/* What the metrics, the trace and the access log report of a call that has ended. */
#include "route/serve/call/shared.h"

#include "route/content/stored/idempotency.h"
#include "route/serve/call/guard.h"
#include "route/serve/call/trace.h"

/* An error after the head of a stream has not passed response_init_error(). */
static struct slice cause_of(const struct call *call)
{
	const struct request *request = call->request;

	if (request->status == STATUS_CLIENT_GONE)
		return SLICE("client_gone");
	if (request->cause.data || call->outcome != OUTCOME_FAILED)
		return request->cause;
	return call->error.code.size ? call->error.code : api_error_type(call->error.status);
}

void trace_init(struct trace *trace, const struct request *request)
{
	enum { WHOLE_PPM = 1000000 };
	struct trace_context *context = &trace->context;

	*trace = (struct trace){.parent_id = 0};
	if (trace_context_parse(request_header(request, SLICE("traceparent")), context)) {
		trace->parent_id = context->span_id;
	} else {
		context->trace_id[0] = trace_new_id(request);
		context->trace_id[1] = trace_new_id(request);
		context->flags =
			context->trace_id[1] % WHOLE_PPM < request->settings->telemetry.trace_ppm ? TRACE_SAMPLED : 0;
	}
	context->span_id = trace_new_id(request);
}

/* Writes as many whole tags as fit, in the format of `X-Gateway-Tags`. */
static void set_tags(struct span *span, const struct receipt *receipt)
{
	char memory[SPAN_ONE_TEXT_BYTES_MAX];
	struct text tags = text_over(memory, sizeof(memory));
	size_t whole_bytes = 0;

	for (unsigned i = 0; i < receipt->tag_count && !tags.full; i++) {
		text_append(&tags, i ? "," : "", receipt->tags[i].name, "=", receipt->tags[i].value);
		whole_bytes = tags.full ? whole_bytes : tags.size;
	}
	span_set_text(span, SPAN_TAGS, slice_of(memory, whole_bytes));
}

void trace_name_caller(struct span *span, const struct request *request, const struct receipt *receipt)
{
	span_set_text(span, SPAN_WORKSPACE, slice_of_string(request->key->workspace));
	span_set_text(span, SPAN_TEAM, slice_of_string(request->key->team));
	span_set_text(span, SPAN_KEY, slice_of_string(request->key->id));
	span_set_text(span, SPAN_RUN, receipt->run);
	span_set_text(span, SPAN_EXTERNAL_ID, receipt->external_id);
	set_tags(span, receipt);
}

static void push_span(const struct call *call, const struct trace *trace)
{
	const struct request *request = call->request;
	struct span_queue *queue = request_spans(request);
	struct span *span = span_queue_reserve(queue);

	if (!span)
		return;
	span->context = trace->context;
	span->parent_id = trace->parent_id;
	span->start_wall_ns = request->received_wall_ns;
	span->end_wall_ns = request->received_wall_ns + (request_now_ns(request) - request->received_ns);
	span->stream = call->receipt.stream;
	span->failed = request->status >= 500;
	span->numbers[SPAN_STATUS] = request->status;
	span->numbers[SPAN_OVERHEAD_NS] = call->overhead_ns;
	span->numbers[SPAN_COST_NUSD] = (uint64_t)call->charge.cost.total_nusd;
	trace_name_caller(span, request, &call->receipt);
	span_set_text(span, SPAN_REQUEST_ID, request_id(request));
	span_set_text(span, SPAN_ROUTE, request->route->path);
	span_set_text(span, SPAN_CACHE, call->receipt.cache_status);
	span_set_text(span, SPAN_ERROR, request->cause);
	span_set_text(span, SPAN_MODEL, call->receipt.winner);
	span_set_text(span, SPAN_REQUEST_MODEL, call->receipt.requested_model);
	span_set_text(span, SPAN_SCHEME, request->http->over_tls ? SLICE("https") : SLICE("http"));
	span_set_text(span, SPAN_PATH, request->http->head.path);
	span_set_text(span, SPAN_USER, call->receipt.user);
	span_queue_push(queue);
}

static void finish_trace(const struct call *call, struct text *trace_id)
{
	struct trace without_attempts, *trace = call->request->trace;

	if (!trace) {
		trace = &without_attempts;
		trace_init(trace, call->request);
	}
	if (trace->context.flags & TRACE_SAMPLED)
		push_span(call, trace);
	text_hex(trace_id, trace->context.trace_id, sizeof(trace->context.trace_id));
}

void call_count_guardrails(const struct call *call)
{
	const struct guard *guard = &call->guard->guard;
	struct call_metrics *metrics = &call->shard->metrics;

	for (const struct found_kind *kind = guard->kinds; kind; kind = kind->next)
		metric_add(&metrics->guardrail_values, kind->count);
	if (guard->refusal.status == 422)
		metric_add(&metrics->guardrail_blocks, 1);
}

/* A call without a key gets no span, just as it gets no receipt. */
void call_done(struct call *call, struct log_field fields[static REQUEST_LOG_FIELDS_MAX], unsigned count)
{
	struct request *request = call->request;
	struct call_metrics *metrics = &call->shard->metrics;
	LOCAL_TEXT(trace_id, 32);

	metric_add(&metrics->requests[request->route->subject][status_class(request->status)], 1);
	histogram_record(&metrics->latency_ns, request_now_ns(request) - request->received_ns);
	metric_add(&metrics->cost_nusd, (uint64_t)call->charge.cost.total_nusd);
	if (call->guard)
		call_count_guardrails(call);
	request->cause = cause_of(call);
	if (request_is_traced(request) && request->key)
		finish_trace(call, &trace_id);
	if (trace_id.size)
		fields[count++] = LOG_TEXT("trace_id", text_slice(&trace_id));
	if (request_is_logged(request))
		request_log(request, fields, count);
	if (call->idempotency)
		idempotency_close(call->idempotency);
}

void call_request_done(struct request *request)
{
	struct log_field fields[REQUEST_LOG_FIELDS_MAX];

	call_done(request_handler(request, HANDLER_CALL), fields, 0);
}
