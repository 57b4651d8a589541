/* A receipt as JSON, and the reference of that JSON, both from the table in receipt_fields.h. */
#include "store/receipt.h"

#include <assert.h>

#include "core/json_write.h"
#include "store/receipt_reference.h"
#include "store/savings.h"

static const struct slice api_names[] = {
	[API_CHAT_COMPLETIONS] = SLICE_INIT("chat.completions"),
	[API_COMPLETIONS] = SLICE_INIT("completions"),
	[API_EMBEDDINGS] = SLICE_INIT("embeddings"),
	[API_MODERATIONS] = SLICE_INIT("moderations"),
	[API_RESPONSES] = SLICE_INIT("responses"),
	[API_MESSAGES] = SLICE_INIT("messages"),
	[API_IMAGES] = SLICE_INIT("images.generations"),
	[API_TRANSCRIPTIONS] = SLICE_INIT("audio.transcriptions"),
	[API_SPEECH] = SLICE_INIT("audio.speech"),
	[API_COUNT_TOKENS] = SLICE_INIT("messages.count_tokens"),
	[API_ENDPOINT] = SLICE_INIT("endpoint"),
	[API_MCP_TOOL] = SLICE_INIT("mcp.tool"),
	[API_HTTP] = SLICE_INIT("http"),
	[API_IMAGE_EDITS] = SLICE_INIT("images.edits"),
	[API_TRANSLATIONS] = SLICE_INIT("audio.translations"),
	[API_RERANK] = SLICE_INIT("rerank"),
	[API_COMPACT] = SLICE_INIT("responses.compact"),
	[API_INPUT_TOKENS] = SLICE_INIT("responses.input_tokens"),
	[API_REALTIME] = SLICE_INIT("realtime"),
	[API_FILES] = SLICE_INIT("files"),
	[API_BATCHES] = SLICE_INIT("batches"),
	[API_BATCH] = SLICE_INIT("batch"),
	[API_GEMINI] = SLICE_INIT("gemini.generate_content"),
	[API_GEMINI_COUNT] = SLICE_INIT("gemini.count_tokens"),
};

static const struct slice verdict_names[] = {
	[VERDICT_CHOSEN] = SLICE_INIT("chosen"),
	[VERDICT_FAILED] = SLICE_INIT("failed"),
	[VERDICT_DEARER] = SLICE_INIT("dearer"),
	[VERDICT_SLOWER] = SLICE_INIT("slower"),
	[VERDICT_BELOW_QUALITY] = SLICE_INIT("below_quality"),
	[VERDICT_BREAKER_OPEN] = SLICE_INIT("breaker_open"),
	[VERDICT_COOLING] = SLICE_INIT("cooling"),
	[VERDICT_LIMITED] = SLICE_INIT("limited"),
	[VERDICT_OVER_BUDGET] = SLICE_INIT("over_budget"),
	[VERDICT_PRICE_UNKNOWN] = SLICE_INIT("price_unknown"),
	[VERDICT_DISABLED] = SLICE_INIT("disabled"),
	[VERDICT_EXCLUDED] = SLICE_INIT("excluded"),
	[VERDICT_NOT_ALLOWED] = SLICE_INIT("not_allowed"),
	[VERDICT_NO_CAPABILITY] = SLICE_INIT("no_capability"),
	[VERDICT_TOO_SMALL_CONTEXT] = SLICE_INIT("too_small_context"),
	[VERDICT_NO_CREDENTIAL] = SLICE_INIT("no_credential"),
	[VERDICT_RESIDENCY] = SLICE_INIT("residency"),
};

static const struct slice cost_source_names[COST_SOURCES] = {
	[COST_SOURCE_CONFIGURED] = SLICE_INIT("configured"),
	[COST_SOURCE_CATALOG] = SLICE_INIT("catalog"),
	[COST_SOURCE_PROVIDER] = SLICE_INIT("provider"),
};

static const struct slice payer_names[] = {SLICE_INIT("gateway"), SLICE_INIT("caller")};

static_assert(sizeof(api_names) / sizeof(*api_names) == API_COUNT, "each api has a name");
static_assert(sizeof(verdict_names) / sizeof(*verdict_names) == VERDICT_COUNT, "each verdict has a name");

struct slice receipt_api_name(enum api api)
{
	assert(api < API_COUNT);
	return api_names[api];
}

struct slice receipt_verdict_name(enum receipt_verdict verdict)
{
	assert(verdict < VERDICT_COUNT);
	return verdict_names[verdict];
}

struct slice receipt_cost_source_name(enum cost_source source)
{
	assert(source < COST_SOURCES);
	return cost_source_names[source];
}

struct slice receipt_payer_name(bool paid_by_caller)
{
	return payer_names[paid_by_caller];
}

static bool failed(const struct receipt_attempt *attempt)
{
	return attempt->error.data || attempt->status < 200 || attempt->status >= 400;
}

bool receipt_fallback_used(const struct receipt *r)
{
	return r->fallback_served ||
	       (r->attempt_count > 0 && failed(&r->attempts[0]) && (r->attempt_count > 1 || r->status < 400));
}

#define COUNT(array) (sizeof(array) / sizeof(*(array)))

/* Writes one JSON object, and opens and closes the objects inside it as the fields' paths ask. */
struct printer {
	struct text *json;
	struct slice open; /* the path of the innermost open object, such as "execution.tokens." */
	bool has_fields;
	bool flat; /* A path is one key, with underscores for its dots. */
};

static void close_objects_outside(struct printer *p, struct slice path)
{
	while (p->open.size > path.size || memcmp(p->open.data, path.data, p->open.size) != 0) {
		const char *dot = memrchr(p->open.data, '.', p->open.size - 1);

		p->open.size = dot ? (size_t)(dot + 1 - p->open.data) : 0;
		text_char(p->json, '}');
	}
}

/* Returns the text that the value goes to. */
static struct text *print_key(struct printer *p, struct slice path)
{
	struct slice rest;
	const char *dot;

	close_objects_outside(p, path);
	text_add(p->json, p->has_fields ? SLICE(",\"") : SLICE("\""));
	p->has_fields = true;
	rest = slice_after(path, p->open.size);
	while ((dot = memchr(rest.data, '.', rest.size))) {
		text_add(p->json, slice_of(rest.data, (size_t)(dot - rest.data)));
		text_add(p->json, p->flat ? SLICE("_") : SLICE("\":{\""));
		rest = slice_after(path, (size_t)(dot + 1 - path.data));
		if (!p->flat)
			p->open = slice_of(path.data, path.size - rest.size);
	}
	text_add(p->json, rest);
	text_literal(p->json, "\":");
	return p->json;
}

static const struct receipt_format format_text = {.type = "string or null"};

static void print_text(struct printer *p, struct slice path, struct slice text)
{
	text_json_or_null(print_key(p, path), text);
}

static const struct receipt_format format_required_text = {.type = "string"};

static void print_required_text(struct printer *p, struct slice path, struct slice text)
{
	text_json(print_key(p, path), text);
}

static const struct receipt_format format_text_or_absent = {.type = "string or absent"};

static void print_text_or_absent(struct printer *p, struct slice path, struct slice text)
{
	if (text.data)
		print_text(p, path, text);
}

static const struct receipt_format format_id = {.type = "string"};

static void print_id(struct printer *p, struct slice path, struct ulid id)
{
	char digits[ULID_TEXT_BYTES];

	ulid_print(&id, digits);
	text_literal(print_key(p, path), "\"req_");
	text_add(p->json, slice_of(digits, sizeof(digits)));
	text_char(p->json, '"');
}

static const struct receipt_format format_time = {.type = "string"};

static void print_time(struct printer *p, struct slice path, uint64_t wall_ns)
{
	text_char(print_key(p, path), '"');
	text_rfc3339(p->json, wall_ns);
	text_char(p->json, '"');
}

static const struct receipt_format format_api = {.type = "string", .names = api_names, .name_count = API_COUNT};

static void print_api(struct printer *p, struct slice path, enum api api)
{
	print_text(p, path, receipt_api_name(api));
}

static const struct receipt_format format_verdict = {
	.type = "string", .names = verdict_names, .name_count = VERDICT_COUNT};

static void print_verdict(struct printer *p, struct slice path, enum receipt_verdict verdict)
{
	print_text(p, path, receipt_verdict_name(verdict));
}

static const struct receipt_format format_cost_source = {.type = "string or null",
	.names = cost_source_names + COST_SOURCE_CONFIGURED,
	.name_count = COST_SOURCES - COST_SOURCE_CONFIGURED};

static void print_cost_source(struct printer *p, struct slice path, enum cost_source source)
{
	print_text(p, path, receipt_cost_source_name(source));
}

static const struct receipt_format format_payer = {
	.type = "string", .names = payer_names, .name_count = COUNT(payer_names)};

static void print_payer(struct printer *p, struct slice path, bool paid_by_caller)
{
	print_text(p, path, receipt_payer_name(paid_by_caller));
}

static const struct receipt_format format_boolean = {.type = "boolean"};

static void print_boolean(struct printer *p, struct slice path, bool value)
{
	text_add(print_key(p, path), value ? SLICE("true") : SLICE("false"));
}

static const struct receipt_format format_integer = {.type = "integer"};

static void print_integer(struct printer *p, struct slice path, uint64_t value)
{
	text_u64(print_key(p, path), value);
}

static const struct receipt_format format_integer_or_null = {.type = "integer or null"};

static void print_integer_or_null(struct printer *p, struct slice path, uint64_t value)
{
	if (value)
		print_integer(p, path, value);
	else
		text_literal(print_key(p, path), "null");
}

static const struct receipt_format format_ms = {.type = "integer"};

static void print_ms(struct printer *p, struct slice path, uint64_t time_ns)
{
	print_integer(p, path, time_ns / 1000000);
}

static const struct receipt_format format_ms_or_null = {.type = "integer or null"};

static void print_ms_or_null(struct printer *p, struct slice path, uint64_t time_ns)
{
	if (time_ns)
		print_ms(p, path, time_ns);
	else
		text_literal(print_key(p, path), "null");
}

static const struct receipt_format format_fractional_ms = {.type = "number"};

static void print_fractional_ms(struct printer *p, struct slice path, uint64_t time_ns)
{
	text_milli(print_key(p, path), time_ns / 1000);
}

static const struct receipt_format format_usd = {.type = "number"};

static void print_usd(struct printer *p, struct slice path, int64_t nusd)
{
	text_usd(print_key(p, path), nusd);
}

static const struct receipt_format format_list_usd = {.type = "number or null"};

static void print_list_usd(struct printer *p, struct slice path, const struct receipt *r)
{
	if (r->paid_by_caller)
		print_usd(p, path, r->list_nusd);
	else
		text_literal(print_key(p, path), "null");
}

static const struct receipt_format format_score = {.type = "number or null"};

static void print_score(struct printer *p, struct slice path, const struct receipt *r)
{
	if (r->has_score)
		text_milli(print_key(p, path), r->score_milli);
	else
		text_literal(print_key(p, path), "null");
}

static const struct receipt_format format_ppm_or_null = {.type = "number or null"};

static void print_ppm_or_null(struct printer *p, struct slice path, uint32_t ppm)
{
	if (ppm)
		text_usd(print_key(p, path), (int64_t)ppm * 1000); /* which prints billionths */
	else
		text_literal(print_key(p, path), "null");
}

static const struct receipt_format format_counts = {.type = "object of integers"};

static void print_counts(struct printer *p, struct slice path, struct slice pairs)
{
	text_char(print_key(p, path), '{');
	while (pairs.size) {
		struct slice digits = slice_cut(&pairs, ',');
		uint64_t count = 0;

		text_json(p->json, slice_cut(&digits, '='));
		for (size_t i = 0; i < digits.size; i++)
			count = count * 10 + (uint64_t)(digits.data[i] - '0');
		text_char(p->json, ':');
		text_u64(p->json, count);
		text_string(p->json, pairs.size ? "," : "");
	}
	text_char(p->json, '}');
}

static const struct receipt_format format_tags = {.type = "object of strings"};

static void print_tags(struct printer *p, struct slice path, const struct receipt *r)
{
	text_char(print_key(p, path), '{');
	for (unsigned i = 0; i < r->tag_count; i++)
		text_json_or_null(json_put_key(p->json, r->tags[i].name), r->tags[i].value);
	text_char(p->json, '}');
}

#define DESCRIBE(value, position, path, format, meaning) [position] = {path, meaning, &format_##format},
#define DESCRIBE_FIELD(since, coding, ...) DESCRIBE(__VA_ARGS__)
#define PRINT(value, position, path, format, meaning)                                                                  \
	case position:                                                                                                 \
		print_##format(&p, SLICE(path), value);                                                                \
		break;
#define PRINT_FIELD(since, coding, ...) PRINT(__VA_ARGS__)
#define SKIP(...)

/* Defines NAME_reference[] and print_NAME(). Two fields with one position do not compile. */
#define DEFINE_OBJECT(name, type, FIELDS)                                                                              \
	static const struct reference_row name##_reference[] = {FIELDS(DESCRIBE_FIELD, SKIP, DESCRIBE)};               \
	static void print_##name(const type *r, struct text *json, bool flat)                                          \
	{                                                                                                              \
		struct printer p = {.json = json, .open = SLICE(""), .flat = flat};                                    \
		text_char(json, '{');                                                                                  \
		for (size_t position = 0; position < COUNT(name##_reference); position++) {                            \
			switch (position) {                                                                            \
				FIELDS(PRINT_FIELD, SKIP, PRINT)                                                       \
			}                                                                                              \
		}                                                                                                      \
		close_objects_outside(&p, SLICE(""));                                                                  \
		text_char(json, '}');                                                                                  \
	}

DEFINE_OBJECT(candidate, struct receipt_candidate, RECEIPT_CANDIDATE_FIELDS)
DEFINE_OBJECT(attempt, struct receipt_attempt, RECEIPT_ATTEMPT_FIELDS)
DEFINE_OBJECT(error_object, struct receipt_error, RECEIPT_ERROR_FIELDS)

void receipt_print_error(const struct receipt_error *error, struct text *json)
{
	if (error->code.data)
		print_error_object(error, json, false);
	else
		text_literal(json, "null");
}

static const struct receipt_format format_error = {
	.type = "object or null", .items = error_object_reference, .item_count = COUNT(error_object_reference)};

static void print_error(struct printer *p, struct slice path, const struct receipt_error *error)
{
	receipt_print_error(error, print_key(p, path));
}

static const struct receipt_format format_candidates = {
	.type = "array", .items = candidate_reference, .item_count = COUNT(candidate_reference)};

static void print_candidates(struct printer *p, struct slice path, const struct receipt *r)
{
	text_char(print_key(p, path), '[');
	for (unsigned i = 0; i < r->candidate_count; i++)
		print_candidate(&r->candidates[i], json_put(p->json, NULL), false);
	text_char(p->json, ']');
}

static const struct receipt_format format_attempts = {
	.type = "array", .items = attempt_reference, .item_count = COUNT(attempt_reference)};

static void print_attempts(struct printer *p, struct slice path, const struct receipt *r)
{
	text_char(print_key(p, path), '[');
	for (unsigned i = 0; i < r->attempt_count; i++)
		print_attempt(&r->attempts[i], json_put(p->json, NULL), false);
	text_char(p->json, ']');
}

DEFINE_OBJECT(receipt, struct receipt, RECEIPT_FIELDS)

const struct receipt_format receipt_fields = {
	.type = "object", .items = receipt_reference, .item_count = COUNT(receipt_reference)};

void receipt_print(const struct receipt *receipt, struct text *json)
{
	print_receipt(receipt, json, false);
}

void receipt_print_flat(const struct receipt *receipt, struct text *json)
{
	print_receipt(receipt, json, true);
}

/* `parent` is the array or the object that has the field, or NULL. */
static void describe(struct text *markdown, const struct reference_row *parent, const struct reference_row *row)
{
	const struct receipt_format *format = row->format;

	if (!row->path)
		return;
	text_literal(markdown, "| `");
	if (parent) {
		text_string(markdown, parent->path);
		text_string(markdown, strcmp(parent->format->type, "array") == 0 ? "[]." : ".");
	}
	text_string(markdown, row->path);
	text_literal(markdown, "` | ");
	text_string(markdown, format->type);
	text_literal(markdown, " | ");
	text_string(markdown, row->meaning);
	for (size_t i = 0; i < format->name_count; i++) {
		text_string(markdown, i ? " `" : " One of `");
		text_add(markdown, format->names[i]);
		text_string(markdown, i + 1 < format->name_count ? "`," : "`.");
	}
	text_literal(markdown, " |\n");
	for (size_t i = 0; i < format->item_count; i++)
		describe(markdown, row, &format->items[i]);
}

void receipt_print_reference(struct text *markdown)
{
	text_literal(markdown, "| field | type | meaning |\n|---|---|---|\n");
	for (size_t i = 0; i < COUNT(receipt_reference); i++)
		describe(markdown, NULL, &receipt_reference[i]);
}
