/* What the access log and the trace tell of a call that has ended. */
#include "route/serve/model/internal.h"

#include "core/clock.h"
#include "route/serve/attempt/trace.h"

/* An error behind the head of a stream has not passed response_init_error(). */
static struct slice cause_of(const struct call *call)
{
	const struct request *request = call->request;

	if (request->status == STATUS_CLIENT_GONE)
		return SLICE("client_gone");
	if (request->cause.data || call->outcome != OUTCOME_FAILED)
		return request->cause;
	return call->error.code.size ? call->error.code : api_error_type(call->error.status);
}

/* As `X-Gateway-Tags` has them, and as many as fit whole. */
static void set_tags(struct span *span, const struct receipt *receipt)
{
	char memory[SPAN_ONE_TEXT_BYTES_MAX];
	struct text tags = text_over(memory, sizeof(memory));
	size_t whole_bytes = 0;

	for (unsigned i = 0; i < receipt->tag_count && !tags.full; i++) {
		text_string(&tags, i ? "," : "");
		text_add(&tags, receipt->tags[i].name);
		text_char(&tags, '=');
		text_add(&tags, receipt->tags[i].value);
		whole_bytes = tags.full ? whole_bytes : tags.size;
	}
	span_set_text(span, SPAN_TAGS, slice_of(memory, whole_bytes));
}

static void push_spans(const struct call *call, const struct trace *trace)
{
	const struct request *request = call->request;
	struct span_queue *queue = &request->worker->services->telemetry->spans[request->worker->shard->index];
	struct span *span = span_queue_reserve(queue);

	if (span) {
		span->context = trace->context;
		span->parent_id = trace->parent_id;
		span->start_wall_ns = request->received_wall_ns;
		span->end_wall_ns = request->received_wall_ns + (request_now_ns(request) - request->received_ns);
		span->stream = call->payload.stream;
		span->failed = request->status >= 500;
		span->numbers[SPAN_STATUS] = request->status;
		span->numbers[SPAN_OVERHEAD_NS] = call->overhead_ns;
		span->numbers[SPAN_COST_NUSD] = (uint64_t)call->bill.total.cost.total_nusd;
		span_set_text(span, SPAN_REQUEST_ID, request_id(request));
		span_set_text(span, SPAN_ROUTE, request->route->path);
		span_set_text(span, SPAN_WORKSPACE, slice_of_string(request->key->workspace));
		span_set_text(span, SPAN_KEY, slice_of_string(request->key->id));
		span_set_text(span, SPAN_CACHE, call->receipt.cache_status);
		span_set_text(span, SPAN_ERROR, request->cause);
		span_set_text(span, SPAN_MODEL, call->receipt.winner);
		span_set_text(span, SPAN_REQUEST_MODEL, call->model_name);
		span_set_text(span, SPAN_SCHEME, request->http->over_tls ? SLICE("https") : SLICE("http"));
		span_set_text(span, SPAN_PATH, request->http->head.path);
		span_set_text(span, SPAN_USER, call->receipt.user);
		set_tags(span, &call->receipt);
		span_queue_push(queue);
	}
	trace_push_attempts(trace, queue);
}

static void finish_trace(const struct call *call, struct text *trace_id)
{
	struct trace without_attempts, *trace = call->request->trace;

	if (!trace) {
		trace = &without_attempts;
		trace_init(trace, call->request);
	}
	if (trace->context.flags & TRACE_SAMPLED)
		push_spans(call, trace);
	text_hex(trace_id, trace->context.trace_id, sizeof(trace->context.trace_id));
}

static unsigned list_attempts(const struct call *call, struct log_field *fields)
{
	const struct attempt *latest = call->attempts.latest;
	const struct failure *failure = call->attempts.failure;
	uint64_t provider_ns = latest->whole.ended_ns - call->first_attempt.whole.begun_ns;
	unsigned count = 0;

	fields[count++] = LOG_TEXT("model", slice_of_string(latest->candidate->model->id));
	fields[count++] = LOG_TEXT("provider", slice_of_string(latest->candidate->provider->name));
	fields[count++] = LOG_INT("cost_nusd", call->bill.total.cost.total_nusd);
	fields[count++] = LOG_INT("provider_us", provider_ns / NS_PER_US);
	if (call->stream.first_content_ns)
		fields[count++] =
			LOG_INT("ttft_us", (call->stream.first_content_ns - call->request->received_ns) / NS_PER_US);
	if (call->attempts.count > 1)
		fields[count++] = LOG_INT("attempts", call->attempts.count);
	if (failure)
		fields[count++] = LOG_TEXT("provider_error", failure_name(failure));
	if (failure && failure->status)
		fields[count++] = LOG_INT("provider_status", failure->status);
	return count;
}

/* Without a key nobody gets a span, as nobody gets a receipt. */
void call_report(const struct call *call)
{
	struct request *request = call->request;
	struct log_field fields[REQUEST_LOG_FIELDS_MAX];
	char memory[32];
	struct text trace_id = text_over(memory, sizeof(memory));
	unsigned count;

	request->cause = cause_of(call);
	if (request_is_traced(request) && request->key)
		finish_trace(call, &trace_id);
	if (!request_is_logged(request))
		return;
	count = call->attempts.latest ? list_attempts(call, fields) : 0;
	if (trace_id.size)
		fields[count++] = LOG_TEXT("trace_id", text_slice(&trace_id));
	request_log(request, fields, count);
}
