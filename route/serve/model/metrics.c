/* What is counted of a call, and the metrics of requests, attempts and calls as Prometheus text. */
#include "route/serve/model/internal.h"

#include "core/metrics_print.h"
#include "route/serve/model/guard.h"
#include "route/outputs/telemetry/telemetry.h"

static void count_by_model(const struct call *call, struct model_series *series)
{
	const struct request *request = call->request;
	const struct candidate *candidate = call->attempts.latest->candidate;
	const struct series_key key = {
		candidate->model->id, candidate->provider->name, candidate->provider->kind->name, call->payload.api};
	struct series_figures *figures = model_series_find(series, request->worker->shard->index, &key);
	enum series_outcome outcome = request->status < 400 ? SERIES_OK : SERIES_ERROR;

	if (request->status == STATUS_CLIENT_GONE)
		outcome = SERIES_GONE;
	series_record(
		&figures->duration_ns[outcome], duration_bounds_ns, request_now_ns(request) - request->received_ns);
	if (call->stream.first_content_ns)
		series_record(&figures->first_token_ns, first_token_bounds_ns,
			call->stream.first_content_ns - request->received_ns);
	series_count_usage(figures, &call->bill.total.usage, call->bill.total.cost.total_nusd);
}

void call_count_usage(const struct call *call)
{
	const struct charge *total = &call->bill.total;
	struct call_metrics *metrics = &call->shard->metrics;
	const struct telemetry *telemetry = call->shard->worker.services->telemetry;

	if (telemetry && call->attempts.latest)
		count_by_model(call, telemetry->series);
	metric_add(&metrics->tokens[TOKENS_PROMPT], total->usage.prompt_tokens);
	metric_add(&metrics->tokens[TOKENS_COMPLETION], total->usage.completion_tokens);
	metric_add(&metrics->tokens[TOKENS_CACHED], total->usage.cached_tokens);
	metric_add(&metrics->tokens[TOKENS_REASONING], total->usage.reasoning_tokens);
	metric_add(&metrics->cost_nusd, (uint64_t)total->cost.total_nusd);
}

static void count_attempts(const struct call *call)
{
	struct call_metrics *metrics = &call->shard->metrics;

	histogram_record(&metrics->overhead_ns, call->overhead_ns);
	if (call->stream.first_content_ns)
		histogram_record(&metrics->first_token_ns, call->stream.first_content_ns - call->request->received_ns);
	if (call->attempts.count > 1)
		metric_add(&metrics->retries, 1);
	call_count_usage(call);
}

static void count_guardrails(const struct guard *guard, struct call_metrics *metrics)
{
	for (const struct found_kind *kind = guard->kinds; kind; kind = kind->next)
		metric_add(&metrics->guardrail_values, kind->count);
	if (guard->refusal.status == 422)
		metric_add(&metrics->guardrail_blocks, 1);
}

void call_count_and_log(const struct call *call)
{
	const struct request *request = call->request;
	struct call_metrics *metrics = &call->shard->metrics;

	metric_add(&metrics->requests[request->route->subject][status_class(request->status)], 1);
	histogram_record(&metrics->latency_ns, request_now_ns(request) - request->received_ns);
	if (call->attempts.latest)
		count_attempts(call);
	if (call->guard)
		count_guardrails(&call->guard->guard, metrics);
	call_report(call);
}

/* ---- over all shards ---- */

static const char *class_label(unsigned index)
{
	static const char *const names[STATUS_CLASSES] = {"gone", "1xx", "2xx", "3xx", "4xx", "5xx"};

	return names[index];
}

static const char *token_label(unsigned index)
{
	static const char *const names[TOKEN_KINDS] = {"prompt", "completion", "cached", "reasoning"};

	return names[index];
}

static const char *failure_label(unsigned index)
{
	return failure_kind_name(index);
}

#define ROW(name, type, help, member) "tollgate_" name, type, help, .offset = offsetof(struct call_shard, member)

static const struct metrics_row rows[] = {
	{ROW("pages_total", METRICS_COUNTER, "Other requests and early refusals by class of status.",
		 worker.metrics.pages),
		"class", class_label, STATUS_CLASSES},
	{ROW("upstream_failures_total", METRICS_COUNTER, "Attempts that failed, by what failed.",
		 attempts.metrics.failures),
		"kind", failure_label, FAILURE_KINDS},
	{ROW("tokens_total", METRICS_COUNTER, "Tokens used, by kind.", metrics.tokens), "kind", token_label,
		TOKEN_KINDS},
	{ROW("upstream_attempts_total", METRICS_COUNTER, "Calls made to providers.", attempts.metrics.attempts)},
	{ROW("retries_total", METRICS_COUNTER, "Calls that needed more than one attempt.", metrics.retries)},
	{ROW("retries_refused_total", METRICS_COUNTER, "Calls that were not tried again for want of retry budget.",
		metrics.retries_refused)},
	{ROW("hedges_total", METRICS_COUNTER, "Second attempts beside a first one that took long.", metrics.hedges)},
	{ROW("hedges_won_total", METRICS_COUNTER, "Those of them that were faster.", metrics.hedges_won)},
	{ROW("streams_continued_total", METRICS_COUNTER, "Attempts to go on with a stream that broke.",
		metrics.streams_continued)},
	{ROW("streams_total", METRICS_COUNTER, "Calls answered as streams.", metrics.streams)},
	{ROW("stream_events_total", METRICS_COUNTER, "Events forwarded.", attempts.metrics.stream_events)},
	{ROW("shadows_compared_total", METRICS_COUNTER, "Answers compared with a better model's.",
		metrics.shadows_compared)},
	{ROW("shadows_agreed_total", METRICS_COUNTER, "Those that agree by 0.8 or more.", metrics.shadows_agreed)},
	{ROW("shadow_agreement_permille_total", METRICS_COUNTER, "The sum of their agreements, in thousandths.",
		metrics.shadow_agreement_permille)},
	{ROW("shadows_failed_total", METRICS_COUNTER, "Better models' answers that did not come.",
		metrics.shadows_failed)},
	{ROW("shadows_left_out_total", METRICS_COUNTER, "Comparisons that found no room.", metrics.shadows_left_out)},
	{ROW("guardrail_values_total", METRICS_COUNTER, "Personal data and secrets that guardrails found.",
		metrics.guardrail_values)},
	{ROW("guardrail_blocks_total", METRICS_COUNTER, "Calls that a guardrail blocked.", metrics.guardrail_blocks)},
	{ROW("guardrail_hook_failures_total", METRICS_COUNTER, "Questions to hooks that got no valid answer.",
		metrics.guardrail_hook_failures)},
	{ROW("content_lost_total", METRICS_COUNTER,
		"Prompts and answers that a workspace keeps, and that found no room.", content.lost)},
	{ROW("receipts_skipped_total", METRICS_COUNTER, "Refusals beyond the bound, which left no receipt.",
		metrics.receipts_skipped)},
	{ROW("requests_in_flight", METRICS_GAUGE, "Requests that have begun and not ended.", worker.metrics.in_flight)},
	{ROW("connections", METRICS_GAUGE, "Client connections open.", worker.metrics.connections)},
	{ROW("upstream_connections", METRICS_GAUGE, "Connections open to providers.",
		worker.metrics.upstream_connections)},
	{ROW("request_duration_seconds", METRICS_HISTOGRAM, "From a call's head to the end of its answer.",
		metrics.latency_ns)},
	{ROW("overhead_seconds", METRICS_HISTOGRAM, "Time of a call that the gateway itself took.",
		metrics.overhead_ns)},
	{ROW("first_token_seconds", METRICS_HISTOGRAM, "From a stream's head to its first content.",
		metrics.first_token_ns)},
};

static struct metrics_shards running_shards(
	const struct services *services, const void *bases[static SETTINGS_SHARDS_MAX])
{
	unsigned count = 0;

	for (unsigned i = 0; i < services->shard_count; i++) {
		struct worker *worker = atomic_load(&services->workers[i]);

		if (worker)
			bases[count++] = container_of(worker, struct call_shard, worker);
	}
	return (struct metrics_shards){.bases = bases, .count = count};
}

uint64_t call_shards_sum(const struct services *services, size_t offset)
{
	const void *bases[SETTINGS_SHARDS_MAX];

	return metrics_sum(running_shards(services, bases), offset);
}

static void print_requests(struct metrics_shards shards, struct text *text)
{
	metrics_print_head(text, "tollgate_requests_total", METRICS_COUNTER, "Calls by API and class of status.");
	for (unsigned i = 0; i < API_COUNT * STATUS_CLASSES; i++) {
		uint64_t value =
			metrics_sum(shards, offsetof(struct call_shard, metrics.requests) + i * sizeof(metric));

		if (!value)
			continue;
		text_literal(text, "tollgate_requests_total{api=\"");
		text_add(text, receipt_api_name(i / STATUS_CLASSES));
		text_literal(text, "\",class=\"");
		text_string(text, class_label(i % STATUS_CLASSES));
		text_literal(text, "\"} ");
		text_u64(text, value);
		text_char(text, '\n');
	}
}

void call_metrics_print(const struct services *services, struct text *text)
{
	const void *bases[SETTINGS_SHARDS_MAX];
	struct metrics_shards shards = running_shards(services, bases);

	print_requests(shards, text);
	metrics_print_rows(text, shards, rows, sizeof(rows) / sizeof(rows[0]));
	metrics_print_head(text, "tollgate_cost_usd_total", METRICS_COUNTER, "What the calls cost, fee included.");
	text_literal(text, "tollgate_cost_usd_total ");
	text_usd(text, (int64_t)CALL_SHARDS_SUM(services, metrics.cost_nusd));
	text_char(text, '\n');
}
