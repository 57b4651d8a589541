#include "route/admin/api/receipt_query.h"

#include "core/clock.h"
#include "core/decimal.h"
#include "route/admin/api/report_filter.h"
#include "route/admin/api/rows.h"
#include "route/settings/period.h"

#include <stdckdint.h>
#include <sys/param.h>

enum {
	LIST = 1 << STORE_QUERY_LIST,
	FOLLOW = 1 << STORE_QUERY_FOLLOW,
	HISTOGRAM = 1 << STORE_QUERY_HISTOGRAM,
	BREAKDOWN = 1 << STORE_QUERY_BREAKDOWN,
	LATENCY = 1 << STORE_QUERY_LATENCY,
	GROUPED = BREAKDOWN | LATENCY,
	ALL = LIST | FOLLOW | HISTOGRAM | GROUPED,
};
enum { MESSAGE_BYTES = 1024 };

static bool read_text(struct slice value, void *member)
{
	*(struct slice *)member = value;
	return true;
}

/* A longer id finds the receipt that has its beginning. */
static bool read_external_id(struct slice value, void *member)
{
	return read_text(utf8_cut(value, RECEIPT_EXTERNAL_ID_BYTES_MAX), member);
}

static bool read_status(struct slice value, void *member)
{
	static const char *const classes[] = {"1xx", "2xx", "3xx", "4xx", "5xx", NULL};
	struct receipt_filter *filter = member;
	uint64_t status;

	if (slice_index_in(value, classes) >= 0)
		return read_text(value, &filter->equals[DIMENSION_STATUS_CLASS]);
	if (!parameter_u64(value, &status) || status < 100 || status > 599)
		return false;
	return read_text(slice_after(value, value.size - 3), &filter->equals[DIMENSION_STATUS]); /* no leading zeros */
}

static bool read_flag(struct slice value, void *member)
{
	*(bool *)member = slice_equal(value, SLICE("true"));
	return true;
}

static bool read_number(struct slice value, void *member)
{
	return parameter_u64(value, member);
}

static bool read_usd(struct slice value, void *member)
{
	return decimal_read(value, USD_DIGITS, DECIMAL_PLAIN, member) && *(int64_t *)member >= 0;
}

static bool read_until(struct slice value, void *member)
{
	return period_read_until(value, member);
}

/* Never stores 0, which means that no time was given. */
static bool read_since(struct slice value, void *member)
{
	uint64_t *since_ns = member;
	bool valid = period_read_since(value, since_ns);

	*since_ns = MAX(*since_ns, 1);
	return valid;
}

static bool read_limit(struct slice value, void *member)
{
	uint64_t limit;

	if (!parameter_u64(value, &limit))
		return false;
	*(uint32_t *)member = (uint32_t)MIN(limit, UINT32_MAX);
	return limit > 0;
}

static bool read_step(struct slice value, void *member)
{
	uint64_t seconds;

	return parameter_u64(value, &seconds) && seconds && !ckd_mul((uint64_t *)member, seconds, NS_PER_S);
}

static bool read_format(struct slice value, void *member)
{
	return admin_read_format(value, member);
}

static bool read_dimension(struct slice value, void *member)
{
	*(enum dimension *)member = (enum dimension)slice_index_in(value, dimension_names);
	return true;
}

#define AT(member) .offset = offsetof(struct store_query, member)
#define EQUALS(dimension) ALL, read_text, AT(filter.equals[DIMENSION_##dimension])
#define ONE_OF(...) .names = ((const char *const[]){__VA_ARGS__, NULL})

const struct receipt_parameter receipt_parameters[] = {
	{"key", "string", "A key's id.", EQUALS(KEY)},
	{"workspace", "string", "A workspace's id.", EQUALS(WORKSPACE)},
	{"team", "string", "A team's id.", EQUALS(TEAM)},
	{"user", "string", "An end user.", EQUALS(USER)},
	{"run", "string", "A run's name.", EQUALS(RUN)},
	{"external_id", "string", "An application's own id of a call.", ALL, read_external_id, AT(filter.external_id)},
	{"project", "string", "A project's id.", EQUALS(PROJECT)},
	{"endpoint", "string", "An endpoint, as PROJECT/SLUG.", EQUALS(ENDPOINT)},
	{"model", "string", "The model that served or was tried last, by any of its names.", EQUALS(MODEL)},
	{"provider", "string", "That model's provider.", EQUALS(PROVIDER)},
	{"credential", "string", "Its credential, as NAME or PROVIDER/NAME.", EQUALS(CREDENTIAL)},
	{"requested_model", "string", "The model that the request asked for, by any of its names.",
		EQUALS(REQUESTED_MODEL)},
	{"api", "string", "The API that was called, such as chat.completions.", EQUALS(API)},
	{"tag", "string", "A tag, as NAME=VALUE.", EQUALS(TAG)},
	{"cache", "string", "What the cache did.", EQUALS(CACHE),
		ONE_OF("hit", "semantic", "shared", "miss", "bypass")},
	{"fallback", "string", "Whether a fallback served, or an attempt followed a failed one.", EQUALS(FALLBACK),
		ONE_OF("true", "false")},
	{"status", "string", "An HTTP status, or a class such as 5xx.", ALL, read_status, AT(filter)},
	{"error_code", "string", "Why the call failed, such as budget_exceeded.", EQUALS(ERROR_CODE)},
	{"guardrail", "string", "A kind of data that was found, such as email, or blocked: and a kind or a rule.",
		EQUALS(GUARDRAIL)},
	{"agent", "string", "A client's name, such as claude-cli.", EQUALS(AGENT)},
	{"address", "string", "A client's address, as receipts write it.", EQUALS(ADDRESS)},
	{"personal_key", "string", "A personal key's id.", EQUALS(PERSONAL_KEY)},
	{"prompt_cache_miss", "string", "Why the provider's prompt cache was missed, such as expired.", EQUALS(MISS)},
	{"min_latency_ms", "integer", "The minimum latency, in whole milliseconds.", ALL, read_number,
		AT(filter.min_latency_ms)},
	{"min_cost_usd", "string", "The minimum total cost, as a decimal such as 0.05.", ALL, read_usd,
		AT(filter.min_cost_nusd)},
	{"since", "string", "The first time: RFC 3339, Unix seconds, a day, a month, today or yesterday.", ALL,
		read_since, AT(filter.since_ns)},
	{"until", "string",
		"The end, which is excluded: RFC 3339, Unix seconds or a day. A month, today or yesterday is included.",
		ALL, read_until, AT(filter.until_ns)},
	{"limit", "integer", "The row limit, at least 1.", LIST | FOLLOW | GROUPED, read_limit, AT(limit)},
	{"cursor", "string", "Where the last page ended.", LIST | FOLLOW, read_number, AT(cursor)},
	{"format", "string", "The response's format.", LIST, read_format, AT(format), ONE_OF("json", "jsonl", "csv")},
	{"format", "string", "The response's format.", BREAKDOWN, read_format, AT(format), ONE_OF("json", "csv")},
	{"step_seconds", "integer", "The width of a bucket, at least 1.", HISTOGRAM, read_step, AT(step_ns)},
	{"by", "string", "The first dimension.", GROUPED, read_dimension, AT(by), .names = dimension_names},
	{"then", "string", "The second dimension.", GROUPED, read_dimension, AT(then), .names = dimension_names},
	{"time_zone", "string", "The zone of days, hours and minutes, such as Europe/Berlin.", GROUPED, read_text,
		AT(time_zone)},
	{"buckets", "string", "Whether to list the buckets behind the percentiles.", LATENCY, read_flag,
		AT(with_buckets), ONE_OF("true", "false")},
	{0},
};

static const struct receipt_parameter *find_parameter(enum store_query_kind kind, struct slice name)
{
	for (const struct receipt_parameter *row = receipt_parameters; row->name; row++)
		if (row->kinds >> kind & 1 && slice_equal(name, slice_of_string(row->name)))
			return row;
	return NULL;
}

static void refuse_name(struct request *request, enum store_query_kind kind, struct slice name)
{
	struct text message = arena_text(&request->arena, MESSAGE_BYTES);

	for (const struct receipt_parameter *row = receipt_parameters; row->name; row++) {
		if (!(row->kinds >> kind & 1))
			continue;
		text_string(&message, message.size ? ", " : "This parameter is unknown. The parameters are ");
		text_string(&message, row->name);
	}
	text_char(&message, '.');
	request_refuse_invalid(request, SLICE("invalid_query"), text_slice(&message), name);
}

static void refuse_value(struct request *request, const struct receipt_parameter *row)
{
	struct text message = arena_text(&request->arena, MESSAGE_BYTES);

	text_format(&message, "The value of '%s' is not valid. Expected: %s", row->name,
		row->names ? "one of " : row->meaning);
	for (const char *const *name = row->names; name && *name; name++)
		text_format(&message, "%s%s", *name, name[1] ? ", " : ".");
	request_refuse_invalid(request, SLICE("invalid_query"), text_slice(&message), slice_of_string(row->name));
}

static bool read_value(const struct receipt_parameter *row, struct slice value, struct store_query *query)
{
	return (!row->names || slice_index_in(value, row->names) >= 0) && row->read(value, (char *)query + row->offset);
}

bool receipt_query_read(struct request *request, struct store_query *query)
{
	struct slice rest = request->http->head.query, name, value;

	while (request_next_parameter(request, &rest, &name, &value)) {
		const struct receipt_parameter *row = find_parameter(query->kind, name);

		if (row && read_value(row, value, query))
			continue;
		if (row)
			refuse_value(request, row);
		else
			refuse_name(request, query->kind, name);
		return false;
	}
	return report_filter_resolve(request, &query->filter);
}

bool latency_query_read(struct request *request, struct store_query *query)
{
	*query = (struct store_query){
		.kind = STORE_QUERY_LATENCY, .by = DIMENSION_MODEL, .then = DIMENSION_NONE, .limit = GROUPS_DEFAULT};
	return receipt_query_read(request, query);
}
