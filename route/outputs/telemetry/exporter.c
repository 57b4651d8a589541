#include "route/outputs/telemetry/exporter.h"

#include "core/clock.h"
#include "core/kconfig.h"
#include "core/ulid.h"
#include "core/why.h"
#include "route/outputs/notify/post.h"
#include "route/outputs/telemetry/otlp.h"
#include "tls/client.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

enum {
	BODY_BYTES = OTLP_METRICS_BYTES_MAX, /* untouched pages take no memory */
	BATCH_BYTES = 1 << 20,               /* of spans */
	TEXT_BYTES = OTLP_TEXT_BYTES_MAX + 1,
	HEADERS_BYTES = 3 * TEXT_BYTES,
	RESOURCE_BYTES = 8 * TEXT_BYTES,
	MESSAGE_BYTES_MAX = 256, /* the most that is logged of a receiver's message */
	TRIES_MAX = 4,
};

#define POLL_NS (200 * NS_PER_MS)
#define BUSY_POLL_NS (10 * NS_PER_MS)
#define TIMEOUT_NS (10 * NS_PER_S)
#define FLUSH_NS (2 * NS_PER_S)

struct export_target {
	struct letter message;
	struct exporter *exporter;
	struct url_parts url; /* in `endpoint` */
	struct tls_client *issuers;
	uint64_t interval_ns;
	struct text headers, resource; /* header lines and protobuf, in the arrays below */
	char endpoint[TEXT_BYTES], trust[TEXT_BYTES], header_bytes[HEADERS_BYTES], resource_bytes[RESOURCE_BYTES];
};

enum signal { SIGNAL_NONE, SIGNAL_TRACES, SIGNAL_METRICS, SIGNALS };

struct exporter {
	struct telemetry *telemetry;
	struct shard *shard;                        /* the courier's */
	struct export_target *target, *next_target; /* next_target waits for the current request to end */
	atomic_bool had_endpoint;                   /* in any configuration so far */
	struct timer timer;
	uint64_t metrics_sent_ns, flush_until_ns; /* flush_until_ns 0: not flushing */
	uint64_t haste_ns;                        /* by how much the next look at the queues comes before POLL_NS */
	bool last_metrics_due;
	bool spans_are_next;                       /* Spans follow metrics, however short the metrics' interval is. */
	bool failing[SIGNALS], rejecting[SIGNALS]; /* already logged */
	unsigned next_shard;
	char instance[ULID_TEXT_BYTES];
	/* The request that is being sent, or waits for its next try. */
	enum signal signal;
	unsigned span_count, tries;
	bool posting, more_spans;
	struct post post;
	char head[HEADERS_BYTES + 2 * TEXT_BYTES], body[];
};

static const char *const paths[SIGNALS] = {[SIGNAL_TRACES] = "/v1/traces", [SIGNAL_METRICS] = "/v1/metrics"};

/* ---- targets ---- */

static bool copy_text(char to[static TEXT_BYTES], const char *prefix, const char *text)
{
	return snprintf(to, TEXT_BYTES, "%s%s", prefix, text ? text : "") < TEXT_BYTES;
}

static void write_headers(struct text *lines, const struct telemetry_settings *settings)
{
	for (unsigned i = 0; i < settings->otlp_header_count; i++)
		text_format(lines, "%s: %s\r\n", settings->otlp_headers[i].name, settings->otlp_headers[i].value);
}

static bool fill_target(
	struct export_target *target, const struct telemetry_settings *settings, char *why, size_t why_bytes)
{
	const struct tls_client_options options = {.ca = settings->otlp_ca};
	const struct exporter *exporter = target->exporter;

	target->headers = text_over(target->header_bytes, HEADERS_BYTES);
	write_headers(&target->headers, settings);
	target->resource = text_over(target->resource_bytes, RESOURCE_BYTES);
	otlp_write_resource(&target->resource, settings, exporter->telemetry->node,
		slice_of(exporter->instance, sizeof(exporter->instance)));
	assert(!target->headers.full && !target->resource.full); /* the settings bound both */
	if (!copy_text(target->endpoint, "", settings->otlp_endpoint) ||
		!copy_text(target->trust, "otlp ", settings->otlp_ca))
		return fail_why(false, why, why_bytes, "telemetry.otlp_endpoint or otlp_ca is longer than 2 KiB");
	target->interval_ns = settings->otlp_interval_ns;
	if (!url_split(slice_of_string(target->endpoint), &target->url) || !target->url.https)
		return true;
	snprintf(why, why_bytes, "telemetry.otlp_endpoint needs CONFIG_TLS, which is not in this build");
	return CONFIG(TLS) && tls_client_make(&target->issuers, &options, why, why_bytes) == 0;
}

struct export_target *export_target_make(
	struct exporter *exporter, const struct telemetry_settings *settings, char *why, size_t why_bytes)
{
	struct export_target *target = calloc(1, sizeof(*target));

	snprintf(why, why_bytes, "out of memory");
	if (!target)
		return NULL;
	target->exporter = exporter;
	if (fill_target(target, settings, why, why_bytes))
		return target;
	export_target_free(target);
	return NULL;
}

void export_target_free(struct export_target *target)
{
	if (!target)
		return;
	if (CONFIG(TLS))
		tls_client_give(&target->issuers);
	explicit_bzero(target->header_bytes, sizeof(target->header_bytes));
	free(target);
}

/* ---- the next request ---- */

/*
 * The shards take turns, so that a busy one does not starve the others. Spans go five times a second, and up to 100
 * times while many wait. A shard queues 4,096, and drops further ones.
 */
static void add_spans(struct exporter *exporter, struct otlp_request *request)
{
	const struct telemetry *telemetry = exporter->telemetry;

	for (unsigned i = 0; i < telemetry->shard_count && request->body.size < BATCH_BYTES; i++) {
		struct span_queue *queue = &telemetry->spans[exporter->next_shard++ % telemetry->shard_count];

		for (const struct span *span; request->body.size < BATCH_BYTES && (span = span_queue_peek(queue));) {
			otlp_add_span(request, span);
			span_queue_pop(queue);
			exporter->span_count++;
		}
	}
	exporter->more_spans = request->body.size >= BATCH_BYTES;
	/* A busy shard fills its queue in 50 ms. The pause grows back slowly, since a batch's remainder may be small.
	 */
	if (exporter->span_count >= SPAN_QUEUE_SLOTS / 8)
		exporter->haste_ns = POLL_NS - BUSY_POLL_NS;
	else
		exporter->haste_ns -= MIN(exporter->haste_ns, BUSY_POLL_NS);
}

static bool metrics_are_due(const struct exporter *exporter)
{
	uint64_t interval_ns = exporter->target->interval_ns;

	if (exporter->flush_until_ns)
		return interval_ns && exporter->last_metrics_due;
	return interval_ns && !exporter->spans_are_next &&
	       shard_now_ns(exporter->shard) >= exporter->metrics_sent_ns + interval_ns;
}

static enum signal write_body(struct exporter *exporter)
{
	const struct telemetry *telemetry = exporter->telemetry;
	struct otlp_request request = {.body = text_over(exporter->body, BODY_BYTES)};
	enum signal signal = metrics_are_due(exporter) ? SIGNAL_METRICS : SIGNAL_TRACES;

	exporter->span_count = exporter->tries = 0;
	exporter->spans_are_next = signal == SIGNAL_METRICS;
	otlp_begin(&request, text_slice(&exporter->target->resource));
	if (signal == SIGNAL_METRICS) {
		otlp_add_metrics(
			&request, telemetry->series, telemetry->started_wall_ns, shard_wall_ns(exporter->shard));
		exporter->last_metrics_due = false;
		exporter->metrics_sent_ns = shard_now_ns(exporter->shard);
	} else {
		add_spans(exporter, &request);
	}
	otlp_end(&request);
	assert(!request.body.full);
	exporter->post.body = text_slice(&request.body);
	return signal == SIGNAL_TRACES && !exporter->span_count ? SIGNAL_NONE : signal;
}

/* Strips a signal's path, since many receivers' manuals give the URL of one signal. */
static struct slice base_path(struct slice path)
{
	path.size -= slice_ends_with(path, SLICE("/"));
	for (enum signal signal = SIGNAL_TRACES; signal < SIGNALS; signal++)
		if (slice_ends_with(path, slice_of_string(paths[signal])))
			return slice_of(path.data, path.size - strlen(paths[signal]));
	return path;
}

static void write_head(struct exporter *exporter)
{
	const struct export_target *target = exporter->target;
	char memory[2 * TEXT_BYTES];
	struct text head = text_over(exporter->head, sizeof(exporter->head)), url = text_over(memory, sizeof(memory));
	struct slice query = target->url.path, path = slice_cut(&query, '?');

	exporter->post.url = target->url;
	exporter->post.issuers = target->issuers;
	exporter->post.trust = slice_of_string(target->trust);
	text_format(&url, "%.*s%s%s%.*s", SLICE_ARGUMENTS(base_path(path)), paths[exporter->signal],
		query.size ? "?" : "", SLICE_ARGUMENTS(query));
	post_begin_head(&head, "POST", text_slice(&url));
	text_append(&head, "Content-Type: application/x-protobuf\r\n", text_slice(&target->headers));
	post_end_head(&exporter->post, &head);
	assert(!url.full && !head.full);
}

/* ---- sending ---- */

static void wake_in(struct exporter *exporter, uint64_t delay_ns)
{
	timer_arm(&exporter->shard->timers, &exporter->timer, shard_now_ns(exporter->shard) + delay_ns);
}

static void log_change(struct exporter *exporter, bool failed)
{
	const struct post *post = &exporter->post;
	const struct log_field fields[] = {LOG_TEXT("host", post->url.host),
		LOG_TEXT("path", slice_of_string(paths[exporter->signal])),
		post->status ? LOG_INT("status", post->status) : LOG_TEXT("cause", slice_of_string(post->failure))};

	if (post->courier->log && failed != exporter->failing[exporter->signal])
		log_say(post->courier->log, failed ? LOG_WARN : LOG_INFO,
			failed ? "the OTLP export fails" : "the OTLP export works again", fields, countof(fields));
	exporter->failing[exporter->signal] = failed;
}

/* OTLP specifies these statuses. Metrics are cumulative, so the next export makes up for a lost one. */
static bool may_retry(const struct exporter *exporter)
{
	unsigned status = exporter->post.status;

	return exporter->signal == SIGNAL_TRACES && exporter->tries < TRIES_MAX && !exporter->flush_until_ns &&
	       (status == 0 || status == 429 || (status >= 502 && status <= 504));
}

/* About 1, 2 and 4 seconds. The jitter keeps nodes that lost a receiver together from retrying together. */
static uint64_t backoff_ns(struct exporter *exporter)
{
	uint64_t delay_ns = NS_PER_S << (exporter->tries - 1);

	return delay_ns - delay_ns / 4 + rand_below(&exporter->shard->rand, delay_ns / 2);
}

/* How many of the request's spans a 2xx response rejects. OTLP forbids sending those again. */
static uint64_t take_rejection(struct exporter *exporter)
{
	const struct post *post = &exporter->post;
	struct otlp_rejection rejection = otlp_read_response(text_slice(&post->answer));
	bool rejects = rejection.count || rejection.message.size;
	const struct log_field fields[] = {LOG_TEXT("host", post->url.host),
		LOG_TEXT("path", slice_of_string(paths[exporter->signal])), LOG_INT("rejected", rejection.count),
		LOG_TEXT("cause", slice_of(rejection.message.data, MIN(rejection.message.size, MESSAGE_BYTES_MAX)))};

	if (post->courier->log && rejects && !exporter->rejecting[exporter->signal])
		log_say(post->courier->log, LOG_WARN, "the OTLP receiver reports a partial success", fields,
			countof(fields));
	exporter->rejecting[exporter->signal] = rejects;
	return MIN(rejection.count, exporter->span_count);
}

/* A collector's Retry-After is followed for up to 120 s. */
static void on_posted(struct post *post)
{
	struct exporter *exporter = container_of(post, struct exporter, post);
	struct telemetry *telemetry = exporter->telemetry;
	bool failed = post->status / 100 != 2;
	uint64_t asked_ns = failed ? post->retry_after_s * NS_PER_S : 0, lost;

	exporter->posting = false;
	metric_add(&telemetry->exports_failed, failed);
	log_change(exporter, failed);
	if (may_retry(exporter)) {
		uint64_t own_ns = backoff_ns(exporter);

		wake_in(exporter, MAX(own_ns, asked_ns));
		return;
	}
	lost = failed ? exporter->span_count : take_rejection(exporter);
	metric_add(&telemetry->spans_undelivered, lost);
	metric_add(&telemetry->spans_exported, exporter->span_count - lost);
	exporter->signal = SIGNAL_NONE;
	wake_in(exporter,
		MAX(asked_ns, exporter->spans_are_next || exporter->more_spans ? 0 : POLL_NS - exporter->haste_ns));
}

/* False: there is nothing to send. */
static bool send_next(struct exporter *exporter)
{
	if (exporter->next_target) {
		export_target_free(exporter->target);
		exporter->target = exporter->next_target;
		exporter->next_target = NULL;
	}
	if (!exporter->target || !exporter->target->endpoint[0])
		return false;
	if (exporter->signal == SIGNAL_NONE)
		exporter->signal = write_body(exporter);
	if (exporter->signal == SIGNAL_NONE)
		return false;
	write_head(exporter);
	exporter->tries++;
	exporter->post.answer = text_over(exporter->post.answer.data, exporter->post.answer.capacity);
	exporter->posting = true;
	if (!post_start(&exporter->post))
		on_posted(&exporter->post);
	return true;
}

static void on_timer(struct timer *timer)
{
	struct exporter *exporter = container_of(timer, struct exporter, timer);

	if (exporter->posting || exporter->flush_until_ns)
		return;
	if (!send_next(exporter) && exporter->target->endpoint[0])
		wake_in(exporter, POLL_NS - exporter->haste_ns);
}

bool exporter_flush(struct exporter *exporter)
{
	uint64_t now_ns = shard_now_ns(exporter->shard);

	if (!exporter->flush_until_ns) {
		exporter->flush_until_ns = now_ns + FLUSH_NS;
		exporter->last_metrics_due = true;
	}
	if (exporter->posting && now_ns >= exporter->flush_until_ns)
		post_cancel(&exporter->post);
	timer_disarm(&exporter->shard->timers, &exporter->timer);
	if (exporter->posting)
		return false;
	return now_ns >= exporter->flush_until_ns || !send_next(exporter);
}

static void on_target(struct letter *message)
{
	struct export_target *target = container_of(message, struct export_target, message);
	struct exporter *exporter = target->exporter;

	assert_on_shard(exporter->shard);
	export_target_free(exporter->next_target);
	exporter->next_target = target;
	on_timer(&exporter->timer);
}

void exporter_configure(struct exporter *exporter, struct export_target *target)
{
	if (!target->endpoint[0] && !atomic_load(&exporter->had_endpoint)) {
		export_target_free(target); /* a letter would start the courier for nothing */
		return;
	}
	atomic_store(&exporter->had_endpoint, true);
	shard_send(exporter->shard, &target->message, on_target, NULL);
}

struct exporter *exporter_open(struct telemetry *telemetry, struct courier *courier)
{
	struct exporter *exporter = malloc(sizeof(*exporter) + BODY_BYTES);
	struct ulid instance;

	if (!exporter)
		return NULL;
	*exporter = (struct exporter){.telemetry = telemetry,
		.shard = &courier->shard,
		.metrics_sent_ns = clock_monotonic_ns(),
		.post = {.courier = courier, .timeout_ns = TIMEOUT_NS, .keeps_answer = true, .done = on_posted}};
	timer_init(&exporter->timer, on_timer);
	rand_system(&instance, sizeof(instance));
	ulid_print(&instance, exporter->instance);
	return exporter;
}

void exporter_close(struct exporter *exporter)
{
	if (!exporter)
		return;
	export_target_free(exporter->target);
	export_target_free(exporter->next_target);
	explicit_bzero(exporter->head, sizeof(exporter->head));
	free(exporter->post.answer.data);
	free(exporter);
}
