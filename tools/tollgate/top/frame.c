#include "tools/tollgate/top/frame.h"

#include "core/clock.h"
#include "route/settings/text.h"

#include <math.h>
#include <stdlib.h>

enum { MEMORY_BYTES_MAX = 256 << 20 };

static const struct table_column traffic_columns[] = {
	[TRAFFIC_NAME] = {"NAME", "name", COLUMN_NAME, 32, 0},
	[TRAFFIC_REQUESTS] = {"CALLS", "requests", COLUMN_NUMBER, 6, 0},
	[TRAFFIC_RATE] = {"CALLS/S", "requests_per_s", COLUMN_NUMBER, 9, 3},
	[TRAFFIC_ERRORS] = {"ERRORS", "errors", COLUMN_NUMBER, 6, 1},
	[TRAFFIC_P50] = {"P50", "p50_ms", COLUMN_NUMBER, 7, 1},
	[TRAFFIC_P95] = {"P95", "p95_ms", COLUMN_NUMBER, 7, 4},
	[TRAFFIC_P99] = {"P99", "p99_ms", COLUMN_NUMBER, 7, 2},
	[TRAFFIC_TTFT] = {"TTFT", "ttft_p50_ms", COLUMN_NUMBER, 7, 2},
	[TRAFFIC_TOKENS] = {"TOKENS/S", "tokens_per_s", COLUMN_NUMBER, 9, 5},
	[TRAFFIC_SPEND] = {"USD/H", "usd_per_hour", COLUMN_NUMBER, 11, 0},
	{0},
};

enum { DEPLOYMENT_BREAKER = 2, DEPLOYMENT_ATTEMPTS = 4, CALL_AGE = 5 };

static const struct table_column deployment_columns[] = {
	{"DEPLOYMENT", "deployment", COLUMN_NAME, 48, 0},
	{"STATE", "state", COLUMN_STATE, 13, 0},
	[DEPLOYMENT_BREAKER] = {"BREAKER", "breaker", COLUMN_STATE, 9, 3},
	{"LIVE", "in_flight", COLUMN_NUMBER, 6, 1},
	[DEPLOYMENT_ATTEMPTS] = {"TRIES", "attempts", COLUMN_NUMBER, 9, 2},
	{"FAILED", "failures", COLUMN_NUMBER, 9, 1},
	{0},
};

static const struct table_column call_columns[] = {
	{"KEY", "key_name", COLUMN_NAME, 16, 0},
	{"MODEL", "model", COLUMN_NAME, 32, 0},
	{"PROVIDER", "provider", COLUMN_NAME, 12, 2},
	{"PHASE", "phase", COLUMN_WHOLE, 9, 1},
	{"TRIES", "attempts", COLUMN_NUMBER, 5, 3},
	[CALL_AGE] = {"AGE MS", "age_ms", COLUMN_NUMBER, 8, 0},
	{"REQUEST", "request_id", COLUMN_WHOLE, 30, 4},
	{0},
};

const struct view views[VIEW_COUNT] = {
	[VIEW_MODELS] = {"models", NULL, traffic_columns, TRAFFIC_REQUESTS},
	[VIEW_DEPLOYMENTS] = {"deployments", "/admin/deployments", deployment_columns, DEPLOYMENT_ATTEMPTS},
	[VIEW_KEYS] = {"keys", NULL, traffic_columns, TRAFFIC_SPEND},
	[VIEW_CALLS] = {"calls", "/admin/calls", call_columns, CALL_AGE},
};

const char *frame_text(struct frame *frame, const struct client *client, json_ref object, const char *path)
{
	if (client_find(client, object, path) == JSON_NONE)
		return NULL;
	return config_copy(&frame->memory, client_text(client, object, path));
}

double frame_number(const struct client *client, json_ref object, const char *path)
{
	json_ref value = client_find(client, object, path);
	double number;

	return value != JSON_NONE && json_number(client->parser, value, &number) ? number : NAN;
}

double frame_time_s(const struct client *client, json_ref object, const char *path)
{
	uint64_t wall_ns;

	return read_time(client_text(client, object, path), &wall_ns) ? (double)wall_ns / 1e9 : NAN;
}

static bool read_status(struct frame *frame, const struct frame *previous, struct client *client)
{
	if (!client_get(client, "/admin/status"))
		return false;
	frame->node = config_copy(&frame->memory, client_text(client, 0, "node"));
	frame->status = config_copy(&frame->memory, client_text(client, 0, "status"));
	frame->uptime_s = frame_number(client, 0, "uptime_s");
	frame->in_flight = frame_number(client, 0, "in_flight") - 1; /* without this request */
	frame->now_s = frame_time_s(client, 0, "started_at") + frame->uptime_s;
	frame->receipts = frame_number(client, 0, "store.receipts");
	frame->read_ns = clock_monotonic_ns();
	if (previous->read_ns)
		frame->receipts_per_s =
			(frame->receipts - previous->receipts) * 1e9 / (double)(frame->read_ns - previous->read_ns);
	return true;
}

static bool read_list(struct frame *frame, struct client *client, enum view_index view)
{
	const struct table_column *columns = views[view].columns;
	struct rows *rows = &frame->rows[view];
	char cursor[CLIENT_CURSOR_BYTES] = "";

	if (!client_get_page(client, views[view].path, NULL, cursor))
		return false;
	rows->list = config_alloc(
		&frame->memory, json_count(client->parser, client_find(client, 0, "data")), sizeof(struct row));
	for (json_ref one = client_first_row(client); rows->list && one != JSON_NONE;
		one = json_next(client->parser, one)) {
		for (unsigned i = 0; columns[i].head; i++)
			rows->list[rows->count].cells[i] = frame_text(frame, client, one, columns[i].path);
		rows->count++;
	}
	if (view == VIEW_CALLS && slice_equal(client_text(client, 0, "has_more"), SLICE("false")))
		frame->in_flight = rows->count; /* the status also counts requests to the admin API */
	return true;
}

bool frame_read(struct frame *frame, const struct frame *previous, struct client *client, struct key_names *names,
	unsigned window_s)
{
	const struct rows *deployments = &frame->rows[VIEW_DEPLOYMENTS];
	bool good;

	*frame = (struct frame){.window_s = window_s};
	config_memory_init(&frame->memory, MEMORY_BYTES_MAX);
	good = read_status(frame, previous, client) && read_list(frame, client, VIEW_DEPLOYMENTS) &&
	       read_list(frame, client, VIEW_CALLS) && traffic_read(frame, client, names);
	for (unsigned i = 0; i < deployments->count; i++)
		frame->breakers_open += words_contain("open half_open", deployments->list[i].cells[DEPLOYMENT_BREAKER]);
	return frame->memory.failed ? client_fail(client, "out of memory") : good;
}

void frame_fini(struct frame *frame)
{
	config_memory_fini(&frame->memory);
}

struct order {
	const struct table_column *columns;
	unsigned sort;
};

static int compare_cells(const char *a, const char *b, enum column_kind kind)
{
	if (!a || !b)
		return !a - !b;
	if (kind != COLUMN_NUMBER)
		return strcmp(a, b);
	return (strtod(a, NULL) < strtod(b, NULL)) - (strtod(a, NULL) > strtod(b, NULL));
}

static int compare_rows(const void *left, const void *right, void *context)
{
	const struct row *a = left, *b = right;
	const struct order *order = context;
	int result = compare_cells(a->cells[order->sort], b->cells[order->sort], order->columns[order->sort].kind);

	return result ? result : compare_cells(a->cells[0], b->cells[0], COLUMN_NAME);
}

static bool matches(const struct row *row, const struct table_column *columns, const char *filter)
{
	for (unsigned i = 0; columns[i].head; i++)
		if (columns[i].kind != COLUMN_NUMBER && strcasestr(row->cells[i] ? row->cells[i] : "", filter))
			return true;
	return false;
}

struct rows frame_select(struct frame *frame, enum view_index view, const char *filter, unsigned sort)
{
	struct order order = {views[view].columns, sort};
	struct rows found = {frame->rows[view].list, 0};

	for (unsigned i = 0; i < frame->rows[view].count; i++) {
		struct row row = found.list[i];

		if (matches(&row, order.columns, filter)) {
			found.list[i] = found.list[found.count];
			found.list[found.count++] = row;
		}
	}
	if (found.count)
		qsort_r(found.list, found.count, sizeof(struct row), compare_rows, &order);
	return found;
}
