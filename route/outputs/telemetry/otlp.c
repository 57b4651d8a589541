#include "route/outputs/telemetry/otlp.h"

#include "core/version.h"
#include "route/outputs/telemetry/protobuf.h"

/* Field numbers of opentelemetry/proto, v1. The messages around spans and around metrics have the same ones. */
enum { REQUEST_RESOURCES = 1, RESOURCES_RESOURCE = 1, RESOURCES_SCOPES = 2, RESOURCE_ATTRIBUTES = 1 };
enum { SCOPES_SCOPE = 1, SCOPES_ITEMS = 2, SCOPE_NAME = 1, SCOPE_VERSION = 2 };
enum { PAIR_KEY = 1, PAIR_VALUE = 2, ARRAY_VALUES = 1 };
enum { ANY_STRING = 1, ANY_BOOL = 2, ANY_INT = 3, ANY_DOUBLE = 4, ANY_ARRAY = 5 };
enum { SPAN_TRACE_ID = 1, SPAN_ID = 2, SPAN_PARENT_ID = 4, SPAN_NAME = 5, SPAN_KIND = 6, SPAN_START = 7, SPAN_END = 8 };
enum { SPAN_ATTRIBUTES = 9, SPAN_RESULT = 15, RESULT_CODE = 3 };
enum { METRIC_NAME = 1, METRIC_UNIT = 3, METRIC_SUM = 7, METRIC_HISTOGRAM = 9 };
enum { DATA_POINTS = 1, DATA_TEMPORALITY = 2, DATA_MONOTONIC = 3 };
enum { POINT_START = 2, POINT_TIME = 3, NUMBER_DOUBLE = 4, NUMBER_ATTRIBUTES = 7 };
enum { BUCKETS_COUNT = 4, BUCKETS_SUM = 5, BUCKETS_COUNTS = 6, BUCKETS_BOUNDS = 7, BUCKETS_ATTRIBUTES = 9 };
enum { RESPONSE_PARTIAL_SUCCESS = 1, PARTIAL_REJECTED = 1, PARTIAL_MESSAGE = 2 };
/* Values of the enumerations in opentelemetry/proto. */
enum { KIND_SERVER = 2, KIND_CLIENT = 3, CODE_ERROR = 2, CUMULATIVE = 2 };

#define BILLION 1e9

/* ---- attributes ---- */

struct pair {
	size_t whole, value;
};

static struct pair begin_pair(struct text *out, unsigned field, const char *key)
{
	size_t whole = pb_begin(out, field);

	if (field == RESOURCE_ATTRIBUTES) /* All other keys are our own, and need no check of their UTF-8. */
		pb_string(out, PAIR_KEY, slice_of_string(key));
	else
		pb_bytes(out, PAIR_KEY, key, strlen(key));
	return (struct pair){whole, pb_begin(out, PAIR_VALUE)};
}

static void end_pair(struct text *out, struct pair pair)
{
	pb_end(out, pair.value);
	pb_end(out, pair.whole);
}

static void add_text(struct text *out, unsigned field, const char *key, struct slice value)
{
	struct pair pair = begin_pair(out, field, key);

	pb_string(out, ANY_STRING, value);
	end_pair(out, pair);
}

static void add_operation(struct text *out, unsigned field, const char *operation, const char *provider_kind)
{
	add_text(out, field, "gen_ai.operation.name", slice_of_string(operation));
	add_text(out, field, "gen_ai.provider.name", slice_of_string(provider_kind));
}

static bool names_attribute(const struct telemetry_settings *settings, const char *key)
{
	for (unsigned i = 0; i < settings->resource_attribute_count; i++)
		if (strcmp(settings->resource_attributes[i].name, key) == 0)
			return true;
	return false;
}

void otlp_write_resource(
	struct text *out, const struct telemetry_settings *settings, struct slice node, struct slice instance)
{
	const struct {
		const char *key;
		struct slice value;
	} own[] = {{"service.version", slice_of_string(tollgate_version)}, {"service.instance.id", instance},
		{"host.name", node}};

	add_text(out, RESOURCE_ATTRIBUTES, "service.name", slice_of_string(settings->service_name));
	for (size_t i = 0; i < countof(own); i++)
		if (!names_attribute(settings, own[i].key))
			add_text(out, RESOURCE_ATTRIBUTES, own[i].key, own[i].value);
	for (unsigned i = 0; i < settings->resource_attribute_count; i++) {
		const struct named_value *attribute = &settings->resource_attributes[i];

		if (strcmp(attribute->name, "service.name") != 0)
			add_text(out, RESOURCE_ATTRIBUTES, attribute->name, slice_of_string(attribute->value));
	}
}

void otlp_begin(struct otlp_request *request, struct slice resource)
{
	struct text *out = &request->body;
	size_t begun;

	request->resource = pb_begin(out, REQUEST_RESOURCES);
	pb_bytes(out, RESOURCES_RESOURCE, resource.data, resource.size);
	request->scope = pb_begin(out, RESOURCES_SCOPES);
	begun = pb_begin(out, SCOPES_SCOPE);
	pb_string(out, SCOPE_NAME, SLICE("tollgate"));
	pb_string(out, SCOPE_VERSION, slice_of_string(tollgate_version));
	pb_end(out, begun);
}

void otlp_end(struct otlp_request *request)
{
	pb_end(&request->body, request->scope);
	pb_end(&request->body, request->resource);
}

struct otlp_rejection otlp_read_response(struct slice body)
{
	struct slice partial = pb_find(body, RESPONSE_PARTIAL_SUCCESS).bytes;

	return (struct otlp_rejection){
		pb_find(partial, PARTIAL_REJECTED).varint, pb_find(partial, PARTIAL_MESSAGE).bytes};
}

/* ---- spans ---- */

static const char *const text_names[SPAN_TEXTS] = {
	[SPAN_ERROR] = "error.type",
	[SPAN_REQUEST_ID] = "tollgate.request_id",
	[SPAN_ROUTE] = "http.route",
	[SPAN_WORKSPACE] = "tollgate.workspace",
	[SPAN_TEAM] = "tollgate.team",
	[SPAN_KEY] = "tollgate.key_id",
	[SPAN_CACHE] = "tollgate.cache",
	[SPAN_PROVIDER] = "tollgate.provider",
	[SPAN_MODEL] = "gen_ai.response.model",
	[SPAN_REQUEST_MODEL] = "gen_ai.request.model",
	[SPAN_HOST] = "server.address",
	[SPAN_FINISH_REASON] = "gen_ai.response.finish_reasons",
	[SPAN_RESPONSE_ID] = "gen_ai.response.id",
	[SPAN_PATH] = "url.path",
	[SPAN_SCHEME] = "url.scheme",
	[SPAN_USER] = "user.id",
	[SPAN_RUN] = "tollgate.run",
	[SPAN_EXTERNAL_ID] = "tollgate.external_id",
	[SPAN_TAGS] = "tollgate.tags",
};

/* The conventions renamed the cache write tokens, and queries may use either name. */
static const struct number_name {
	enum span_number number;
	const char *name;
	bool billionths; /* The value is in billionths of the exported unit. */
} number_names[] = {
	{SPAN_STATUS, "http.response.status_code", false},
	{SPAN_PORT, "server.port", false},
	{SPAN_MAX_TOKENS, "gen_ai.request.max_tokens", false},
	{SPAN_INPUT_TOKENS, "gen_ai.usage.input_tokens", false},
	{SPAN_OUTPUT_TOKENS, "gen_ai.usage.output_tokens", false},
	{SPAN_CACHE_READ_TOKENS, "gen_ai.usage.cache_read.input_tokens", false},
	{SPAN_CACHE_WRITE_TOKENS, "gen_ai.usage.cache_write.input_tokens", false},
	{SPAN_CACHE_WRITE_TOKENS, "gen_ai.usage.cache_creation.input_tokens", false},
	{SPAN_REASONING_TOKENS, "gen_ai.usage.reasoning.output_tokens", false},
	{SPAN_FIRST_CHUNK_NS, "gen_ai.response.time_to_first_chunk", true},
	{SPAN_OVERHEAD_NS, "tollgate.overhead", true},
	{SPAN_COST_NUSD, "tollgate.cost.usd", true},
	{SPAN_ATTEMPT_NUSD, "gen_ai.usage.cost", true},
};

static void add_span_text(struct text *out, enum span_text which, struct slice value)
{
	struct pair pair = begin_pair(out, SPAN_ATTRIBUTES, text_names[which]);

	if (which == SPAN_FINISH_REASON) {
		size_t array = pb_begin(out, ANY_ARRAY), item = pb_begin(out, ARRAY_VALUES);

		pb_string(out, ANY_STRING, value);
		pb_end(out, item);
		pb_end(out, array);
	} else {
		pb_string(out, ANY_STRING, value);
	}
	end_pair(out, pair);
}

static void add_span_number(struct text *out, const struct number_name *which, uint64_t value)
{
	struct pair pair = begin_pair(out, SPAN_ATTRIBUTES, which->name);

	if (which->billionths)
		pb_double(out, ANY_DOUBLE, (double)value / BILLION);
	else
		pb_varint(out, ANY_INT, value);
	end_pair(out, pair);
}

static void add_span_attributes(struct text *out, const struct span *span)
{
	struct pair pair = begin_pair(out, SPAN_ATTRIBUTES, "gen_ai.request.stream");

	pb_varint(out, ANY_BOOL, span->stream);
	end_pair(out, pair);
	if (span->provider_kind)
		add_operation(out, SPAN_ATTRIBUTES, series_operation(span->api), span->provider_kind);
	else
		add_text(out, SPAN_ATTRIBUTES, "http.request.method", SLICE("POST"));
	for (unsigned i = 0; i < SPAN_TEXTS; i++)
		if (span->texts[i].size)
			add_span_text(out, i, span_text(span, i));
	for (size_t i = 0; i < countof(number_names); i++)
		if (span->numbers[number_names[i].number] ||
			(number_names[i].number == SPAN_ATTEMPT_NUSD && span->priced))
			add_span_number(out, &number_names[i], span->numbers[number_names[i].number]);
	if (span->texts[SPAN_RUN].size)
		add_text(out, SPAN_ATTRIBUTES, "gen_ai.conversation.id", span_text(span, SPAN_RUN));
	if (span->messages[SPAN_INPUT].size)
		add_text(out, SPAN_ATTRIBUTES, "gen_ai.input.messages", span->messages[SPAN_INPUT]);
	if (span->messages[SPAN_OUTPUT].size)
		add_text(out, SPAN_ATTRIBUTES, "gen_ai.output.messages", span->messages[SPAN_OUTPUT]);
}

static void add_span_name(struct text *out, const struct span *span)
{
	LOCAL_TEXT(name, SPAN_TEXT_BYTES);

	text_string(&name, span->provider_kind ? series_operation(span->api) : "POST");
	text_char(&name, ' ');
	text_add(&name, span_text(span, span->provider_kind ? SPAN_REQUEST_MODEL : SPAN_ROUTE));
	pb_string(out, SPAN_NAME, text_slice(&name));
}

void otlp_add_span(struct otlp_request *request, const struct span *span)
{
	struct text *out = &request->body;
	size_t begun = pb_begin(out, SCOPES_ITEMS);

	pb_bytes(out, SPAN_TRACE_ID, span->context.trace_id, sizeof(span->context.trace_id));
	pb_bytes(out, SPAN_ID, &span->context.span_id, sizeof(span->context.span_id));
	if (span->parent_id)
		pb_bytes(out, SPAN_PARENT_ID, &span->parent_id, sizeof(span->parent_id));
	add_span_name(out, span);
	pb_varint(out, SPAN_KIND, span->provider_kind ? KIND_CLIENT : KIND_SERVER);
	pb_fixed64(out, SPAN_START, span->start_wall_ns);
	pb_fixed64(out, SPAN_END, span->end_wall_ns);
	add_span_attributes(out, span);
	if (span->failed) {
		size_t result = pb_begin(out, SPAN_RESULT);

		pb_varint(out, RESULT_CODE, CODE_ERROR);
		pb_end(out, result);
	}
	pb_end(out, begun);
}

/* ---- metrics ---- */

struct points {
	struct text *out;
	uint64_t start_wall_ns, wall_ns;
	const struct instrument *instrument;
	const struct series_name *name;
	struct series_figures sum;
};

struct instrument {
	const char *name, *unit;
	const uint64_t *bounds; /* NULL: the instrument is a sum */
	double per_unit;
	void (*add)(const struct points *points);
};

static size_t begin_point(const struct points *p, unsigned attributes)
{
	size_t begun = pb_begin(p->out, DATA_POINTS);

	pb_fixed64(p->out, POINT_START, p->start_wall_ns);
	pb_fixed64(p->out, POINT_TIME, p->wall_ns);
	add_operation(p->out, attributes, p->name->operation, p->name->provider_kind);
	add_text(p->out, attributes, text_names[SPAN_REQUEST_MODEL], slice_of_string(p->name->model));
	add_text(p->out, attributes, text_names[SPAN_PROVIDER], slice_of_string(p->name->provider));
	return begun;
}

/* `key` and `value` are one more attribute, or NULL. */
static void add_histogram(
	const struct points *p, const struct series_histogram *histogram, const char *key, const char *value)
{
	const uint64_t *bounds = p->instrument->bounds;
	size_t point, list, bound_count = 0;

	if (!series_count(histogram))
		return;
	point = begin_point(p, BUCKETS_ATTRIBUTES);
	if (key)
		add_text(p->out, BUCKETS_ATTRIBUTES, key, slice_of_string(value));
	pb_fixed64(p->out, BUCKETS_COUNT, series_count(histogram));
	pb_double(p->out, BUCKETS_SUM, (double)histogram->sum / p->instrument->per_unit);
	list = pb_begin(p->out, BUCKETS_BOUNDS);
	for (; bounds[bound_count] != UINT64_MAX; bound_count++)
		pb_double(p->out, PB_PACKED, (double)bounds[bound_count] / p->instrument->per_unit);
	pb_end(p->out, list);
	list = pb_begin(p->out, BUCKETS_COUNTS);
	for (size_t i = 0; i <= bound_count; i++)
		pb_fixed64(p->out, PB_PACKED, histogram->buckets[i]);
	pb_end(p->out, list);
	pb_end(p->out, point);
}

static void add_durations(const struct points *p)
{
	add_histogram(p, &p->sum.duration_ns[SERIES_OK], NULL, NULL);
	add_histogram(p, &p->sum.duration_ns[SERIES_ERROR], "error.type", "_OTHER");
	add_histogram(p, &p->sum.duration_ns[SERIES_GONE], "error.type", "client_gone");
}

static void add_first_token(const struct points *p)
{
	add_histogram(p, &p->sum.first_token_ns, NULL, NULL);
}

static void add_tokens(const struct points *p)
{
	add_histogram(p, &p->sum.prompt_tokens, "gen_ai.token.type", "input");
	add_histogram(p, &p->sum.completion_tokens, "gen_ai.token.type", "output");
}

/* A point has its start time, so a series without calls needs none. */
static void add_cost(const struct points *p)
{
	static const struct series_figures unused;
	size_t point;

	if (memcmp(&p->sum, &unused, sizeof(unused)) == 0)
		return;
	point = begin_point(p, NUMBER_ATTRIBUTES);
	pb_double(p->out, NUMBER_DOUBLE, (double)p->sum.cost_nusd / p->instrument->per_unit);
	pb_end(p->out, point);
}

static const struct instrument instruments[] = {
	{"gen_ai.client.operation.duration", "s", duration_bounds_ns, BILLION, add_durations},
	{"gen_ai.client.operation.time_to_first_chunk", "s", first_token_bounds_ns, BILLION, add_first_token},
	{"gen_ai.server.time_to_first_token", "s", first_token_bounds_ns, BILLION, add_first_token},
	{"gen_ai.client.token.usage", "{token}", token_bounds, 1, add_tokens},
	{"tollgate.cost.usd", "{USD}", NULL, BILLION, add_cost},
};

static void add_metric(struct points *p, const struct model_series *series)
{
	size_t before = p->out->size, whole = pb_begin(p->out, SCOPES_ITEMS), data;

	pb_string(p->out, METRIC_NAME, slice_of_string(p->instrument->name));
	pb_string(p->out, METRIC_UNIT, slice_of_string(p->instrument->unit));
	data = pb_begin(p->out, p->instrument->bounds ? METRIC_HISTOGRAM : METRIC_SUM);
	for (unsigned position = 0; (p->name = model_series_next(series, &position, &p->sum));)
		p->instrument->add(p);
	if (p->out->size == data) { /* a metric without points is left out */
		p->out->size = before;
		return;
	}
	pb_varint(p->out, DATA_TEMPORALITY, CUMULATIVE);
	if (!p->instrument->bounds)
		pb_varint(p->out, DATA_MONOTONIC, true);
	pb_end(p->out, data);
	pb_end(p->out, whole);
}

void otlp_add_metrics(
	struct otlp_request *request, const struct model_series *series, uint64_t start_wall_ns, uint64_t wall_ns)
{
	struct points points = {.out = &request->body, .start_wall_ns = start_wall_ns, .wall_ns = wall_ns};

	for (size_t i = 0; i < countof(instruments); i++) {
		points.instrument = &instruments[i];
		add_metric(&points, series);
	}
}
