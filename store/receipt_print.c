/* A receipt as JSON, and the reference of that JSON, both from the table in receipt_fields.h. */
#include "store/receipt.h"

#include <arpa/inet.h>
#include <assert.h>

#include "core/json_write.h"
#include "store/receipt_reference.h"
#include "store/charges.h"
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

static const struct slice cost_kind_names[COST_KINDS] = {
	[COST_INPUT] = SLICE_INIT("input"),
	[COST_CACHE_READ] = SLICE_INIT("cache_read"),
	[COST_CACHE_WRITE] = SLICE_INIT("cache_write"),
	[COST_CACHE_WRITE_1H] = SLICE_INIT("cache_write_1h"),
	[COST_CACHE_WRITE_12H] = SLICE_INIT("cache_write_12h"),
	[COST_OUTPUT] = SLICE_INIT("output"),
	[COST_REASONING] = SLICE_INIT("reasoning"),
	[COST_AUDIO_INPUT] = SLICE_INIT("audio_input"),
	[COST_AUDIO_CACHE_READ] = SLICE_INIT("audio_cache_read"),
	[COST_AUDIO_OUTPUT] = SLICE_INIT("audio_output"),
	[COST_IMAGE_INPUT] = SLICE_INIT("image_input"),
	[COST_IMAGE_CACHE_READ] = SLICE_INIT("image_cache_read"),
	[COST_IMAGE_OUTPUT] = SLICE_INIT("image_output"),
	[COST_CHARACTERS] = SLICE_INIT("characters"),
	[COST_IMAGES] = SLICE_INIT("images"),
	[COST_WEB_SEARCHES] = SLICE_INIT("web_searches"),
	[COST_SEARCHES] = SLICE_INIT("searches"),
	[COST_CALLS] = SLICE_INIT("calls"),
	[COST_AUDIO_MINUTES] = SLICE_INIT("audio_minutes"),
	[COST_GPU_HOURS] = SLICE_INIT("gpu_hours"),
	[COST_REPORTED] = SLICE_INIT("reported"),
	[COST_RESERVED] = SLICE_INIT("reserved"),
	[COST_FREE_TOKENS] = SLICE_INIT("free_tokens"),
	[COST_CAPPED] = SLICE_INIT("capped"),
	[COST_OTHER] = SLICE_INIT("other"),
};

static const struct slice cause_names[CAUSE_COUNT] = {
	[CAUSE_REFUSED] = SLICE_INIT("refused"),
	[CAUSE_RESET] = SLICE_INIT("reset"),
	[CAUSE_UNREACHABLE] = SLICE_INIT("unreachable"),
};

static const struct slice miss_names[MISS_COUNT] = {
	[MISS_MODEL_CHANGED] = SLICE_INIT("model_changed"),
	[MISS_CREDENTIAL_CHANGED] = SLICE_INIT("credential_changed"),
	[MISS_TOOLS_CHANGED] = SLICE_INIT("tools_changed"),
	[MISS_SYSTEM_CHANGED] = SLICE_INIT("system_changed"),
	[MISS_MESSAGES_CHANGED] = SLICE_INIT("messages_changed"),
	[MISS_PARAMETERS_CHANGED] = SLICE_INIT("parameters_changed"),
	[MISS_EXPIRED] = SLICE_INIT("expired"),
	[MISS_UNKNOWN] = SLICE_INIT("unknown"),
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

struct slice receipt_cause_name(enum receipt_cause cause)
{
	assert(cause < CAUSE_COUNT);
	return cause_names[cause];
}

struct slice receipt_miss_name(enum receipt_miss miss)
{
	assert(miss < MISS_COUNT);
	return miss_names[miss];
}

void receipt_print_address(struct slice address, struct text *text)
{
	char v6[INET6_ADDRSTRLEN];

	if (address.size == sizeof(struct in6_addr) && inet_ntop(AF_INET6, address.data, v6, sizeof(v6)))
		text_string(text, v6);
	for (size_t i = 0; address.size == sizeof(struct in_addr) && i < address.size; i++) {
		if (i)
			text_char(text, '.');
		text_u64(text, (uint8_t)address.data[i]);
	}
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

/* `parents` is a path up to its last dot. Leaves the text within the quotes of the key that follows. */
static void enter_objects(struct printer *p, struct slice parents)
{
	struct slice rest;

	close_objects_outside(p, parents);
	text_add(p->json, p->has_fields ? SLICE(",\"") : SLICE("\""));
	p->has_fields = true;
	for (rest = slice_after(parents, p->open.size); rest.size;) {
		text_add(p->json, slice_cut(&rest, '.'));
		text_add(p->json, p->flat ? SLICE("_") : SLICE("\":{\""));
	}
	if (!p->flat)
		p->open = parents;
}

/* Paths are literals, so the compiler takes them apart once these functions are inlined. A sink prints each receipt. */
#define INLINED __attribute__((always_inline)) static inline

/* Returns the text that the value goes to. */
INLINED struct text *print_key(struct printer *p, struct slice path)
{
	const char *dot = strrchr(path.data, '.');
	struct slice parents = slice_of(path.data, dot ? (size_t)(dot + 1 - path.data) : 0);

	if (p->has_fields && p->open.size == parents.size && memcmp(p->open.data, parents.data, parents.size) == 0)
		text_literal(p->json, ",\"");
	else
		enter_objects(p, parents);
	text_add(p->json, slice_after(path, parents.size));
	text_literal(p->json, "\":");
	return p->json;
}

/* Prints null unless the value is known, and returns whether it is. */
INLINED bool is_known(struct printer *p, struct slice path, bool known)
{
	if (!known)
		text_literal(print_key(p, path), "null");
	return known;
}

/* Defines format_NAME, and begins print_NAME(). */
#define FORMAT(name, json_type, parameter)                                                                             \
	static const struct receipt_format format_##name = {.type = (json_type)};                                      \
	INLINED void print_##name(struct printer *p, struct slice path, parameter)

FORMAT(text, "string or null", struct slice text)
{
	text_json_or_null(print_key(p, path), text);
}

FORMAT(required_text, "string", struct slice text)
{
	text_json(print_key(p, path), text);
}

FORMAT(text_or_absent, "string or absent", struct slice text)
{
	if (text.data)
		print_text(p, path, text);
}

FORMAT(id, "string", struct ulid id)
{
	char digits[ULID_TEXT_BYTES];

	ulid_print(&id, digits);
	text_literal(print_key(p, path), "\"req_");
	text_add(p->json, slice_of(digits, sizeof(digits)));
	text_char(p->json, '"');
}

FORMAT(time, "string", uint64_t wall_ns)
{
	text_char(print_key(p, path), '"');
	text_rfc3339(p->json, wall_ns);
	text_char(p->json, '"');
}

/* Defines the format of an enum from NAME_names[]. With `first` 1, the value 0 is null. */
#define DEFINE_NAMES(name, first)                                                                                      \
	static const struct receipt_format format_##name = {.type = (first) ? "string or null" : "string",             \
		.names = name##_names + (first),                                                                       \
		.name_count = COUNT(name##_names) - (first)};                                                          \
	INLINED void print_##name(struct printer *p, struct slice path, unsigned value)                                \
	{                                                                                                              \
		assert(value < COUNT(name##_names));                                                                   \
		print_text(p, path, name##_names[value]);                                                              \
	}

DEFINE_NAMES(api, 0)
DEFINE_NAMES(verdict, 0)
DEFINE_NAMES(payer, 0)
DEFINE_NAMES(cost_kind, 0)
DEFINE_NAMES(cost_source, 1)
DEFINE_NAMES(cause, 1)
DEFINE_NAMES(miss, 1)

FORMAT(boolean, "boolean", bool value)
{
	text_add(print_key(p, path), value ? SLICE("true") : SLICE("false"));
}

FORMAT(integer, "integer", uint64_t value)
{
	text_u64(print_key(p, path), value);
}

FORMAT(integer_or_null, "integer or null", uint64_t value)
{
	if (is_known(p, path, value))
		print_integer(p, path, value);
}

FORMAT(count_or_absent, "integer or absent", uint64_t value)
{
	if (value)
		print_integer(p, path, value);
}

FORMAT(ms, "integer", uint64_t time_ns)
{
	print_integer(p, path, time_ns / 1000000);
}

FORMAT(ms_or_null, "integer or null", uint64_t time_ns)
{
	if (is_known(p, path, time_ns))
		print_ms(p, path, time_ns);
}

FORMAT(fractional_ms, "number", uint64_t time_ns)
{
	text_milli(print_key(p, path), time_ns / 1000);
}

FORMAT(usd, "number", int64_t nusd)
{
	text_usd(print_key(p, path), nusd);
}

FORMAT(list_usd, "number or null", const struct receipt *r)
{
	if (is_known(p, path, r->paid_by_caller))
		print_usd(p, path, r->list_nusd);
}

FORMAT(score, "number or null", const struct receipt *r)
{
	if (is_known(p, path, r->has_score))
		text_milli(print_key(p, path), r->score_milli);
}

FORMAT(ppm_or_null, "number or null", uint32_t ppm)
{
	if (is_known(p, path, ppm))
		text_usd(print_key(p, path), (int64_t)ppm * 1000); /* which prints billionths */
}

FORMAT(miss_usd, "number or null", const struct receipt *r)
{
	if (is_known(p, path, !r->predates_items))
		print_usd(p, path, r->miss_nusd);
}

FORMAT(cache_write, "integer or null", const struct receipt *r)
{
	if (is_known(p, path, !r->predates_items))
		print_integer(p, path, r->cache_write_tokens);
}

FORMAT(start, "integer or null", uint32_t start)
{
	if (is_known(p, path, start))
		print_integer(p, path, start - 1);
}

FORMAT(address, "string or null", struct slice address)
{
	char memory[INET6_ADDRSTRLEN];
	struct text text = text_over(memory, sizeof(memory));

	receipt_print_address(address, &text);
	print_text(p, path, text.size ? text_slice(&text) : SLICE_NONE);
}

FORMAT(quantity, "number", const struct cost_item *item)
{
	if (cost_terms[item->kind].in_parts)
		text_format(print_key(p, path), "%.12g", (double)item->quantity / (double)cost_terms[item->kind].per);
	else
		print_integer(p, path, item->quantity);
}

FORMAT(rate, "number or null", const struct cost_item *item)
{
	if (is_known(p, path, cost_terms[item->kind].per))
		print_usd(p, path, (int64_t)item->rate_nusd);
}

FORMAT(counts, "object of integers", struct slice pairs)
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

FORMAT(strings, "array of strings", struct slice packed_strings)
{
	text_char(print_key(p, path), '[');
	for (struct unpacker u = unpacker_over(packed_strings); unpack_has_more(&u);)
		json_put_text(p->json, NULL, unpack_string(&u));
	text_char(p->json, ']');
}

FORMAT(tags, "object of strings", const struct receipt *r)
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
DEFINE_OBJECT(charge, struct receipt_charge, RECEIPT_CHARGE_FIELDS)
DEFINE_OBJECT(line, struct cost_line, RECEIPT_LINE_FIELDS)
DEFINE_OBJECT(check, struct hook_report, RECEIPT_CHECK_FIELDS)
DEFINE_OBJECT(wait_object, struct receipt_wait, RECEIPT_WAIT_FIELDS)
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

static const struct receipt_format format_wait = {
	.type = "object or absent", .items = wait_object_reference, .item_count = COUNT(wait_object_reference)};

static void print_wait(struct printer *p, struct slice path, const struct receipt_wait *wait)
{
	if (wait->scope.data)
		print_wait_object(wait, print_key(p, path), false);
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

static const struct receipt_format format_charges = {
	.type = "array or absent", .items = charge_reference, .item_count = COUNT(charge_reference)};

static void print_charges(struct printer *p, struct slice path, const struct receipt *r)
{
	struct receipt_charge list[RECEIPT_CHARGES_MAX + 1];
	const unsigned count = r->earlier_charges.size ? charges_list_shown(r, list) : 0;

	if (!count)
		return;
	text_char(print_key(p, path), '[');
	for (unsigned i = 0; i < count; i++)
		print_charge(&list[i], json_put(p->json, NULL), false);
	text_char(p->json, ']');
}

static const struct receipt_format format_items = {
	.type = "array or null", .items = line_reference, .item_count = COUNT(line_reference)};

static void print_items(struct printer *p, struct slice path, const struct receipt *r)
{
	struct cost_line lines[COST_ITEMS_MAX + 1];
	unsigned count = cost_items_lines(&r->items, r->paid_by_caller ? r->list_nusd : r->provider_cost_nusd, lines);

	if (!is_known(p, path, !r->predates_items))
		return;
	text_char(print_key(p, path), '[');
	for (unsigned i = 0; i < count; i++)
		print_line(&lines[i], json_put(p->json, NULL), false);
	text_char(p->json, ']');
}

static const struct receipt_format format_checks = {
	.type = "array or null", .items = check_reference, .item_count = COUNT(check_reference)};

static void print_checks(struct printer *p, struct slice path, const struct receipt *r)
{
	struct hook_report report;

	if (!is_known(p, path, !r->predates_items))
		return;
	text_char(print_key(p, path), '[');
	for (struct unpacker u = unpacker_over(r->checks); hook_report_unpack(&u, &report);)
		print_check(&report, json_put(p->json, NULL), false);
	text_char(p->json, ']');
}

DEFINE_OBJECT(receipt, struct receipt, RECEIPT_FIELDS)

const struct receipt_format receipt_fields = {
	.type = "object", .items = receipt_reference, .item_count = COUNT(receipt_reference)};

void receipt_print(const struct receipt *receipt, struct text *json)
{
	print_receipt(receipt, json, false);
}

void receipt_print_for_holder(const struct receipt *receipt, struct text *json)
{
	struct receipt shown = *receipt;

	shown.address = SLICE_NONE;
	receipt_print(&shown, json);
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
		text_string(markdown, strstr(parent->format->type, "array") ? "[]." : ".");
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
