/*
 * Rates and percentiles, from the receipts of the calls that ended within the window. At most SAMPLES_MAX are read, so
 * watching costs the same under any load: on a busy gateway the window shrinks to the time that they span.
 */
#include "tools/tollgate/top/frame.h"

#include <math.h>
#include <stdlib.h>

enum { SAMPLES_MAX = 2000, CALL_S_MAX = 600 /* few calls take longer */ };

#define PAGE "/admin/receipts?limit=1000"
#define WINDOW_S_MIN 0.001

struct sample {
	const char *model, *key_id;
	double latency_ms, ttft_ms, tokens, usd; /* NAN: none */
	bool failed;
};

struct samples {
	struct sample list[SAMPLES_MAX];
	unsigned count, seen;
	double first_start_s, last_start_s;
};

/* A tool or HTTP call has no model, and is listed under its endpoint. */
static struct slice model_of(const struct client *client, json_ref receipt)
{
	static const char *const paths[] = {"execution.model", "routing.requested_model", "endpoint"};
	size_t i = 0;

	while (i + 1 < countof(paths) && client_find(client, receipt, paths[i]) == JSON_NONE)
		i++;
	return client_text(client, receipt, paths[i]);
}

static void add_sample(struct samples *samples, struct frame *frame, const struct client *client, json_ref receipt)
{
	double start_s = frame_time_s(client, receipt, "timestamp");
	double latency_ms = frame_number(client, receipt, "execution.latency_ms");
	bool served = client_find(client, receipt, "execution.model") != JSON_NONE ||
		      client_find(client, receipt, "execution.provider") != JSON_NONE;

	samples->seen++;
	samples->first_start_s = fmin(samples->first_start_s, start_s);
	samples->last_start_s = fmax(samples->last_start_s, start_s);
	if (start_s + fmax(latency_ms, 0) / 1000 < frame->now_s - frame->window_s)
		return;
	samples->list[samples->count++] = (struct sample){
		.model = config_copy(&frame->memory, model_of(client, receipt)),
		.key_id = config_copy(&frame->memory, client_text(client, receipt, "key_id")),
		.latency_ms = served ? latency_ms : NAN,
		.ttft_ms = frame_number(client, receipt, "execution.ttft_ms"),
		.tokens = frame_number(client, receipt, "execution.tokens.total"),
		.usd = frame_number(client, receipt, "cost.total_usd"),
		.failed = frame_number(client, receipt, "status") >= 400,
	};
}

/* Calls that still run are missing from the samples' span, so under load the store's own count gives the rate. */
static void shrink_window(struct frame *frame, const struct samples *samples)
{
	double span_s = fmax(samples->last_start_s - samples->first_start_s, WINDOW_S_MIN);

	frame->sampled = span_s < frame->window_s;
	if (frame->sampled && frame->receipts_per_s * frame->window_s > samples->count)
		frame->window_s = samples->count / frame->receipts_per_s;
	else if (frame->sampled)
		frame->window_s = span_s;
}

static bool read_samples(struct samples *samples, struct frame *frame, struct client *client)
{
	char cursor[CLIENT_CURSOR_BYTES] = "", since[CLIENT_TIME_BYTES];
	const struct client_filter filters[] = {{"since", since}, {0}};

	snprintf(since, sizeof(since), "%.0f", frame->now_s - frame->window_s - CALL_S_MAX);
	samples->first_start_s = INFINITY;
	samples->last_start_s = frame->now_s;
	do {
		if (!client_get_page(client, PAGE, filters, cursor))
			return false;
		for (json_ref one = client_first_row(client); one != JSON_NONE && samples->seen < SAMPLES_MAX;
			one = json_next(client->parser, one))
			add_sample(samples, frame, client, one);
	} while (*cursor && samples->seen < SAMPLES_MAX);
	if (*cursor)
		shrink_window(frame, samples);
	return !frame->memory.failed;
}

static const char *print_number(struct frame *frame, double number, int decimals)
{
	char text[64];

	snprintf(text, sizeof(text), "%.*f", decimals, number);
	return isfinite(number) ? config_copy(&frame->memory, slice_of_string(text)) : NULL;
}

static int compare_numbers(const void *left, const void *right)
{
	const double *a = left, *b = right;

	return (*a > *b) - (*a < *b);
}

/* Uses the nearest-rank method. */
static double percentile(double *numbers, unsigned count, unsigned percent)
{
	if (!count)
		return NAN;
	qsort(numbers, count, sizeof(*numbers), compare_numbers);
	return numbers[(count * percent + 99) / 100 - 1];
}

static struct row summarize(struct frame *frame, struct slice name, const struct sample *samples, unsigned count)
{
	double latencies[SAMPLES_MAX], ttfts[SAMPLES_MAX], tokens = 0, usd = 0;
	unsigned latency_count = 0, ttft_count = 0, errors = 0;

	for (const struct sample *sample = samples; sample < samples + count; sample++) {
		if (!isnan(sample->latency_ms))
			latencies[latency_count++] = sample->latency_ms;
		if (!isnan(sample->ttft_ms))
			ttfts[ttft_count++] = sample->ttft_ms;
		tokens += fmax(sample->tokens, 0);
		usd += fmax(sample->usd, 0);
		errors += sample->failed;
	}
	return (struct row){{
		[TRAFFIC_NAME] = config_copy(&frame->memory, name),
		[TRAFFIC_REQUESTS] = print_number(frame, count, 0),
		[TRAFFIC_RATE] = print_number(frame, count / frame->window_s, 2),
		[TRAFFIC_ERRORS] = print_number(frame, errors, 0),
		[TRAFFIC_P50] = print_number(frame, percentile(latencies, latency_count, 50), 0),
		[TRAFFIC_P95] = print_number(frame, percentile(latencies, latency_count, 95), 0),
		[TRAFFIC_P99] = print_number(frame, percentile(latencies, latency_count, 99), 0),
		[TRAFFIC_TTFT] = print_number(frame, percentile(ttfts, ttft_count, 50), 0),
		[TRAFFIC_TOKENS] = print_number(frame, tokens / frame->window_s, 1),
		[TRAFFIC_SPEND] = print_number(frame, usd * 3600 / frame->window_s, 4),
	}};
}

static int compare_models(const void *a, const void *b)
{
	return strcmp(((const struct sample *)a)->model, ((const struct sample *)b)->model);
}

static int compare_keys(const void *a, const void *b)
{
	return strcmp(((const struct sample *)a)->key_id, ((const struct sample *)b)->key_id);
}

static void group(struct frame *frame, struct samples *samples, enum view_index view, struct key_names *names)
{
	int (*compare)(const void *, const void *) = view == VIEW_KEYS ? compare_keys : compare_models;
	const struct sample *end = samples->list + samples->count;
	struct rows *rows = &frame->rows[view];

	qsort(samples->list, samples->count, sizeof(struct sample), compare);
	rows->list = config_alloc(&frame->memory, samples->count, sizeof(struct row));
	for (const struct sample *first = samples->list, *next = first; rows->list && first < end; first = next) {
		struct slice name = view == VIEW_KEYS ? key_name(names, slice_of_string(first->key_id))
						      : slice_of_string(first->model);

		while (next < end && compare(first, next) == 0)
			next++;
		rows->list[rows->count++] = summarize(frame, name, first, (unsigned)(next - first));
	}
}

bool traffic_read(struct frame *frame, struct client *client, struct key_names *names)
{
	struct samples *samples = config_alloc(&frame->memory, 1, sizeof(*samples));

	if (!samples)
		return false;
	if (!read_samples(samples, frame, client))
		return false;
	frame->total = summarize(frame, SLICE("total"), samples->list, samples->count);
	group(frame, samples, VIEW_MODELS, names);
	group(frame, samples, VIEW_KEYS, names);
	return true;
}
