/* What was spent, by key, team, workspace and so on: summed over days (spend), day by day (usage), or in a
 * month (statement). */
#include "route/admin/api/rows.h"

#include "core/clock.h"
#include "route/admin/api/report_filter.h"
#include "route/control/tenancy/tenant_index.h"
#include "route/settings/period.h"
#include "store/spend.h"

#include <sys/param.h>

enum { ROWS_DEFAULT = 100, ROWS_MAX = 1000, TAG_BYTES_MAX = 140 /* as much as a receipt keeps */ };

/* Of a month, it takes the first day or the last. */
static bool read_day(struct slice value, bool is_last, uint32_t *day)
{
	struct period period;
	uint64_t wall_ns;

	if (is_last && period_read(value, &period))
		wall_ns = period.end_ns - 1;
	else if (!period_read_since(value, &wall_ns))
		return false;
	*day = (uint32_t)(wall_ns / NS_PER_DAY);
	return true;
}

static struct slice *filter_named(struct store_query *query, struct slice name)
{
	static const enum dimension offered[] = {DIMENSION_TEAM, DIMENSION_KEY, DIMENSION_USER};

	for (size_t i = 0; i < sizeof(offered) / sizeof(offered[0]); i++)
		if (slice_equal(name, slice_of_string(dimension_names[offered[i]])))
			return &query->filter.equals[offered[i]];
	return NULL;
}

static bool set_parameter(struct store_query *query, struct slice name, struct slice value)
{
	struct slice *filter = filter_named(query, name);
	uint64_t number;

	if (filter) {
		*filter = value;
		return value.size > 0;
	}
	if (slice_equal(name, SLICE("by")))
		return counter_dimension_find(value, &query->dimension);
	if (slice_equal(name, SLICE("format")))
		return admin_read_format(value, &query->format);
	if (slice_equal(name, SLICE("from")) || slice_equal(name, SLICE("since")))
		return read_day(value, false, &query->from_day);
	if (slice_equal(name, SLICE("to")) || slice_equal(name, SLICE("until")))
		return read_day(value, true, &query->to_day);
	if (!parameter_u64(value, &number))
		return false;
	if (slice_equal(name, SLICE("cursor"))) {
		query->cursor = number;
		return true;
	}
	if (!slice_equal(name, SLICE("limit")) || number == 0)
		return false;
	query->limit = (uint32_t)MIN(number, UINT32_MAX);
	return true;
}

static void refuse_parameter(struct request *request, struct slice name)
{
	request_refuse_invalid(request, SLICE("invalid_query"),
		SLICE("Parameters are by (key, team, workspace, user, run, project, endpoint, model, provider, tag, error_code or day), "
		      "from and to (a day, a month, yesterday, RFC 3339 or Unix seconds; days are UTC, both included), team, key, user, "
		      "format (csv, jsonl, or json for spend), limit, and with json cursor. "
		      "/admin/spend/breakdown has more groups and filters, such as credential and requested_model."),
		name);
}

/* Returns the parameter that is wrong; NULL data: none is. */
static struct slice read_sum(
	struct request *request, struct slice rest, enum store_format format, struct store_query *query)
{
	struct slice name, value;

	*query = (struct store_query){
		.kind = STORE_QUERY_SPEND, .format = format, .dimension = COUNTER_WORKSPACE, .to_day = UINT32_MAX};
	while (request_next_parameter(request, &rest, &name, &value))
		if (!set_parameter(query, name, value))
			return name.data ? name : SLICE("");
	return report_filter_add_ids(request, &query->filter) ? SLICE_NONE : SLICE("user");
}

/* False: the request was refused. */
static bool read_query(struct request *request, enum store_format format, struct store_query *query)
{
	struct slice wrong = read_sum(request, request->http->head.query, format, query);

	if (wrong.data)
		refuse_parameter(request, wrong);
	return !wrong.data;
}

static void export_rows(struct request *request, struct store_query *query, bool daily)
{
	query->spend_export = arena_zalloc(&request->arena, sizeof(*query->spend_export));
	if (!query->spend_export) {
		request_refuse_memory(request);
	} else if (query->cursor) {
		refuse_parameter(request, SLICE("cursor"));
	} else {
		query->spend_export->daily = daily && query->dimension != COUNTER_DAY;
		admin_send_rows(request, query, query->limit ? query->limit : ROWS_ALL);
	}
}

static void admin_spend(struct request *request)
{
	struct store_query query;

	if (!read_query(request, STORE_FORMAT_JSON, &query))
		return;
	if (query.format != STORE_FORMAT_JSON) {
		export_rows(request, &query, false);
		return;
	}
	query.limit = query.limit ? MIN(query.limit, request->internal ? UINT32_MAX : ROWS_MAX) : ROWS_DEFAULT;
	if ((request->admin.bounds || spend_needs_receipts(&query)) &&
		!(query.spend_export = arena_zalloc(&request->arena, sizeof(*query.spend_export))))
		request_refuse_memory(request);
	else
		page_ask_store(request, &query, page_answer_found);
}

static void admin_usage(struct request *request)
{
	struct store_query query;

	if (!read_query(request, STORE_FORMAT_CSV, &query))
		return;
	if (query.format == STORE_FORMAT_JSON)
		refuse_parameter(request, SLICE("format"));
	else
		export_rows(request, &query, true);
}

static bool read_month(struct slice value, struct store_query *query)
{
	return value.size == strlen("2026-01") && value.data[4] == '-' && read_day(value, false, &query->from_day) &&
	       read_day(value, true, &query->to_day);
}

static bool set_statement_parameter(struct store_query *query, struct slice name, struct slice value)
{
	const unsigned offered = 1u << COUNTER_TEAM | 1u << COUNTER_TAG | 1u << COUNTER_KEY | 1u << COUNTER_WORKSPACE | 1u << COUNTER_USER;

	if (slice_equal(name, SLICE("month")))
		return read_month(value, query);
	if (slice_equal(name, SLICE("by")))
		return counter_dimension_find(value, &query->dimension) && offered >> query->dimension & 1;
	if (slice_equal(name, SLICE("format")))
		return admin_read_format(value, &query->format) && query->format != STORE_FORMAT_JSON;
	if (slice_equal(name, SLICE("then")))
		return spend_read_then(value, query);
	if (slice_equal(name, SLICE("time_zone"))) {
		query->time_zone = value;
		return value.size > 0;
	}
	query->spend_export->tag = value;
	return slice_equal(name, SLICE("tag")) && value.size && value.size <= TAG_BYTES_MAX;
}

/*
 * Returns the parameter that is wrong or missing; NULL data: none is. Every call has one key and one workspace, so those
 * statements are plain exports. So are those with `then`, whose rows come from receipts.
 */
static struct slice read_statement(
	struct request *request, struct slice rest, struct spend_export *export, struct store_query *query)
{
	struct slice name, value;

	*query = (struct store_query){
		.kind = STORE_QUERY_SPEND, .format = STORE_FORMAT_CSV, .dimension = COUNTER_TEAM, .spend_export = export};
	while (request_next_parameter(request, &rest, &name, &value))
		if (!set_statement_parameter(query, name, value))
			return name;
	if (!query->to_day)
		return SLICE("month");
	if (query->then == DIMENSION_USER && query->dimension == COUNTER_USER)
		return SLICE("then");
	export->is_statement = query->dimension != COUNTER_KEY && query->dimension != COUNTER_WORKSPACE && !spend_is_split(query);
	export->is_of_month = true;
	export->names_teams = query->dimension == COUNTER_TEAM;
	return (query->dimension == COUNTER_TAG) == (query->spend_export->tag.data != NULL) ? SLICE_NONE : SLICE("tag");
}

static void admin_statement(struct request *request)
{
	struct spend_export *export = arena_zalloc(&request->arena, sizeof(*export));
	struct store_query query;
	struct slice wrong = export ? read_statement(request, request->http->head.query, export, &query) : SLICE_NONE;

	if (wrong.data) {
		request_refuse_invalid(request, SLICE("invalid_query"),
			SLICE("Parameters are month (such as 2026-01; it is required), by (team, user, tag, key or workspace), "
			      "with by=tag the tag's name in tag, then (model, requested_model, provider, credential, or user "
			      "unless by is user), time_zone (such as Europe/Berlin), and format (csv or jsonl)."),
			wrong);
		return;
	}
	if (!export || (export->tag.data && !(export->tag = arena_copy(&request->arena, export->tag)).data)) {
		request_refuse_memory(request);
		return;
	}
	admin_send_rows(request, &query, ROWS_ALL);
}

/* A team of another workspace may have taken the id of one that was deleted. */
static struct slice team_name_of(const void *index, struct slice id)
{
	struct slice workspace = slice_cut(&id, '\0');
	const struct team_settings *team = id.size ? tenant_index_item(index, TENANT_TEAM, id) : NULL;

	return team && slice_equal(workspace, slice_of_string(team->workspace)) ? slice_of_string(team->display_name)
										: SLICE_NONE;
}

struct namer admin_team_namer(const struct request *request)
{
	return (struct namer){team_name_of, request->snapshot->keys};
}

bool admin_spend_read(struct request *request, struct slice parameters, struct store_query *query)
{
	struct spend_export *export = query->spend_export;

	if (request->route->handle == admin_statement)
		return !read_statement(request, parameters, export, query).data;
	if (read_sum(request, parameters, STORE_FORMAT_JSON, query).data)
		return false;
	export->daily = request->route->handle == admin_usage && query->dimension != COUNTER_DAY;
	query->spend_export = export;
	return true;
}

const struct route admin_spend_routes[] = {
	{ADMIN_ROUTE(HTTP_GET, "/admin/statement", ACTION_VIEW_SPEND, admin_statement), .bounds = BOUNDS_CALLS},
	{ADMIN_ROUTE(HTTP_GET, "/admin/spend", ACTION_VIEW_SPEND, admin_spend), .bounds = BOUNDS_CALLS},
	{ADMIN_ROUTE(HTTP_GET, "/admin/usage", ACTION_VIEW_SPEND, admin_usage), .bounds = BOUNDS_CALLS},
	{0},
};
