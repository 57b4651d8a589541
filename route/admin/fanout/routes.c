/*
 * The routes that answer for all members: what each asks them, and how their answers merge. The members get the
 * client's own parameters, so their handlers judge them. Ours come behind, where they count instead.
 */
#include "route/admin/fanout/internal.h"

#include "store/export/spend_row.h"
#include "store/spend.h"

enum {
	OWN_PARAMETERS_BYTES = 160,
	CSV_HEAD_BYTES = 256,
	PAGE_ROWS_DEFAULT = 100,
	PAGE_ROWS_MAX = 1000,
	BREAKDOWN_ROWS_DEFAULT = 1000,
	BREAKDOWN_ROWS_MAX = 65536,
	ALL_SUM_ROWS = 1000000,
};

static void add_parameter(struct gather *gather, const char *name, uint64_t value)
{
	text_string(&gather->query, name);
	text_u64(&gather->query, value);
}

static void add_until(struct gather *gather, uint64_t wall_ns)
{
	struct text *query = &gather->query;
	size_t point;

	add_parameter(gather, "&until=", wall_ns / NS_PER_S);
	point = query->size;
	text_u64(query, NS_PER_S + wall_ns % NS_PER_S); /* nine digits behind a 1 */
	if (!query->full)
		query->data[point] = '.';
}

static void pass_cursor(struct gather *gather)
{
	if (!gather->cursor.data)
		return;
	text_literal(&gather->query, "&cursor=");
	text_add(&gather->query, gather->cursor);
}

static void limit_page(struct gather *gather, uint64_t usual, uint64_t most)
{
	gather->limit = gather->limit == ROWS_ALL ? usual : MIN(gather->limit, most);
}

/* A plan that chooses no merge leaves the request to this node's handler, which refuses what is wrong with it. */

static void plan_receipt(struct gather *gather)
{
	if (request_id_parse(gather->request->argument, &(struct ulid){0}))
		gather->merge = merge_found;
	gather->eager = true;
}

/* A cursor from before the cluster is this node's alone. */
static void plan_receipts(struct gather *gather)
{
	struct list_cursor *cursor = &gather->last;

	gather->resuming = gather->cursor.data && !slice_equal(gather->cursor, SLICE("0"));
	if (gather->resuming && !list_cursor_read(gather->cursor, cursor))
		return;
	if (gather->resuming && (!gather->until_ns || (cursor->time_us + 1) * NS_PER_US < gather->until_ns))
		add_until(gather, (cursor->time_us + 1) * NS_PER_US);
	if (gather->format == STORE_FORMAT_JSON) {
		limit_page(gather, PAGE_ROWS_DEFAULT, PAGE_ROWS_MAX);
		text_literal(&gather->query, "&format=jsonl");
		gather->lines_asked = gather->limit + cursor->ties + 1;
		add_parameter(gather, "&limit=", gather->lines_asked);
	} else if (gather->resuming) {
		add_parameter(gather, "&limit=", UINT32_MAX);
	}
	cursor->ties = 0; /* they are counted again */
	gather->merge = merge_newest;
}

static void plan_stream(struct gather *gather)
{
	if (events_cursor_read(gather))
		gather->merge = merge_events;
}

/* All members have to choose the same buckets. */
static void plan_histogram(struct gather *gather)
{
	if (!gather->until_ns)
		add_until(gather, gather->request->received_wall_ns);
	pass_cursor(gather);
	gather->by_name = true;
	gather->merge = merge_sums;
}

static void plan_export(struct gather *gather, bool daily)
{
	struct spend_export export = {.daily = daily};
	struct store_query query = {.dimension = COUNTER_WORKSPACE, .spend_export = &export};
	struct text head = arena_text(&gather->request->arena, CSV_HEAD_BYTES);

	counter_dimension_find(gather->by, &query.dimension); /* the members refuse an unknown one */
	spend_csv_head(&query, &head);
	text_literal(&head, "\r\n");
	if (gather->format == STORE_FORMAT_CSV)
		gather->csv_head = text_slice(&head);
	pass_cursor(gather);
	text_literal(&gather->query, "&format=jsonl");
	gather->query.full |= head.full;
	gather->merge = merge_sum_lines;
}

/* The dearest rows of the sum may be cheap on every member, so each gives all of its rows. */
static void plan_spend(struct gather *gather)
{
	if (gather->format != STORE_FORMAT_JSON) {
		plan_export(gather, false);
	} else if (!gather->cursor.data || parameter_u64(gather->cursor, &gather->offset)) {
		limit_page(gather, PAGE_ROWS_DEFAULT, PAGE_ROWS_MAX);
		add_parameter(gather, "&limit=", ALL_SUM_ROWS);
		gather->by_name = slice_equal(gather->by, SLICE("day"));
		gather->merge = merge_sums;
	}
}

static void plan_usage(struct gather *gather)
{
	if (!gather->has_format)
		gather->format = STORE_FORMAT_CSV;
	if (gather->format != STORE_FORMAT_JSON)
		plan_export(gather, true);
}

static void plan_breakdown(struct gather *gather)
{
	limit_page(gather, BREAKDOWN_ROWS_DEFAULT, BREAKDOWN_ROWS_MAX);
	pass_cursor(gather);
	add_parameter(gather, "&format=json&limit=", ALL_SUM_ROWS);
	if (gather->format != STORE_FORMAT_JSONL)
		gather->merge = merge_sums;
}

/* Its cursor is an id that begins with the time, so it means the same on every member. */
static void plan_audit(struct gather *gather)
{
	pass_cursor(gather);
	if (gather->format == STORE_FORMAT_JSON)
		limit_page(gather, PAGE_ROWS_DEFAULT, PAGE_ROWS_MAX);
	gather->merge = gather->format == STORE_FORMAT_JSON ? merge_audit : merge_newest;
}

static void plan_purge(struct gather *gather)
{
	pass_cursor(gather);
	gather->merge = merge_sums;
}

static const struct {
	enum http_method method;
	struct slice path; /* as in its route */
	gather_step *plan;
} plans[] = {
	{HTTP_GET, SLICE_INIT("/v1/receipts/**"), plan_receipt},
	{HTTP_GET, SLICE_INIT("/admin/receipts/**"), plan_receipt},
	{HTTP_GET, SLICE_INIT("/admin/receipts/*/explain"), plan_receipt},
	{HTTP_GET, SLICE_INIT("/admin/receipts/*/content"), plan_receipt},
	{HTTP_GET, SLICE_INIT("/admin/receipts"), plan_receipts},
	{HTTP_GET, SLICE_INIT("/admin/receipts/stream"), plan_stream},
	{HTTP_GET, SLICE_INIT("/admin/receipts/histogram"), plan_histogram},
	{HTTP_GET, SLICE_INIT("/admin/spend"), plan_spend},
	{HTTP_GET, SLICE_INIT("/admin/spend/breakdown"), plan_breakdown},
	{HTTP_GET, SLICE_INIT("/admin/usage"), plan_usage},
	{HTTP_GET, SLICE_INIT("/admin/audit"), plan_audit},
	{HTTP_DELETE, SLICE_INIT("/admin/cache"), plan_purge},
};

static gather_step *plan_of(const struct route *route)
{
	for (size_t i = 0; i < sizeof(plans) / sizeof(plans[0]); i++)
		if (plans[i].method == route->method && slice_equal(plans[i].path, route->path))
			return plans[i].plan;
	return NULL;
}

bool gather_find_route(enum http_method method, struct slice path, struct route_match *match)
{
	return (route_find(page_routes, method, path, match) || route_find(admin_routes, method, path, match)) &&
	       plan_of(match->route);
}

/* ---- the client's request ---- */

static void note_parameter(struct gather *gather, struct slice name, struct slice value)
{
	uint64_t number;

	if (slice_equal(name, SLICE("format")))
		gather->has_format = admin_read_format(value, &gather->format);
	else if (slice_equal(name, SLICE("limit")) && parameter_u64(value, &number) && number)
		gather->limit = number;
	else if (slice_equal(name, SLICE("until")) && parameter_time(value, &number))
		gather->until_ns = number;
	else if (slice_equal(name, SLICE("by")))
		gather->by = value;
}

static void read_query(struct gather *gather, bool is_stream)
{
	struct request *request = gather->request;
	struct slice rest = request->http->head.query, last_id = request_header(request, SLICE("last-event-id"));

	gather->query = arena_text(&request->arena, rest.size + last_id.size + OWN_PARAMETERS_BYTES);
	while (rest.size) {
		struct slice parameter = slice_cut(&rest, '&'), value = parameter, name = slice_cut(&value, '=');

		if (slice_equal(name, SLICE("node"))) {
			gather->node = request_unescape(request, value);
		} else if (slice_equal(name, SLICE("cursor")) && value.size) {
			gather->cursor = value;
		} else {
			note_parameter(gather, name, request_unescape(request, value));
			text_char(&gather->query, '&');
			text_add(&gather->query, parameter);
		}
	}
	if (is_stream && last_id.size)
		gather->cursor = last_id;
}

static void ask_one(struct gather *gather)
{
	gather->sources[0].member = cluster_member_by_name(gather->request->worker->services->cluster, gather->node);
	if (!gather->sources[0].member) {
		page_refuse(gather->request, 404, SLICE("node_not_found"),
			SLICE("There is no node of this name. GET /admin/cluster lists them."), SLICE("node"));
		return;
	}
	gather->count = 1;
	gather->merge = merge_alone;
	pass_cursor(gather);
	gather_start(gather);
}

static struct gather *make_gather(struct request *request)
{
	const struct cluster_member *members[CONFIG_CLUSTER_MAX_NODES];
	unsigned count = cluster_members(request->worker->services->cluster, members);
	struct gather *gather = arena_zalloc(&request->arena, sizeof(*gather) + count * sizeof(gather->sources[0]));

	if (!gather)
		return NULL;
	gather->request = request;
	gather->limit = ROWS_ALL;
	for (unsigned i = 0; i < count; i++)
		if (i == 0 || members[i]->state != CLUSTER_LEFT)
			gather->sources[gather->count++] = (struct source){.gather = gather, .member = members[i]};
	return gather;
}

bool gather_takes(struct request *request)
{
	gather_step *plan = plan_of(request->route);
	struct gather *gather;

	if (!plan)
		return false;
	gather = make_gather(request);
	if (!gather) {
		request_refuse_memory(request);
		return true;
	}
	read_query(gather, plan == plan_stream);
	if (gather->node.data) {
		ask_one(gather);
		return true;
	}
	plan(gather);
	if (gather->merge)
		gather_start(gather);
	return gather->merge != NULL;
}
