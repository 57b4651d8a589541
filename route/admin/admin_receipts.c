/* Receipts of all workspaces: one, the decision behind one, lists, exports and the live stream. */
#include "route/admin/admin_rows.h"

#include "route/auto/decision.h"

#include <sys/param.h>

enum { RECEIPTS_DEFAULT = 100, RECEIPTS_MAX = 1000 };

static void admin_receipt(struct request *request)
{
	page_ask_receipt(request, (struct store_query){.print = receipt_print}, page_answer_found);
}

static void admin_receipt_explain(struct request *request)
{
	page_ask_receipt(request, (struct store_query){.print = decision_print}, page_answer_found);
}

static void answer_list(struct request *request, const struct store_query *query)
{
	enum { FRAME_BYTES = 64 };
	struct text json = arena_text(&request->arena, query->json_size + FRAME_BYTES);

	text_literal(&json, "{\"data\":");
	text_add(&json, slice_of(query->json, query->json_size));
	if (query->next_cursor) {
		text_literal(&json, ",\"next_cursor\":\"");
		text_u64(&json, query->next_cursor);
		text_literal(&json, "\"}");
	} else {
		text_literal(&json, ",\"next_cursor\":null}");
	}
	request_answer_json(request, &json);
}

static bool parse_fallback(struct slice value, enum store_query_fallback *fallback)
{
	*fallback = slice_equal(value, SLICE("true")) ? STORE_FALLBACK_USED : STORE_FALLBACK_UNUSED;
	return *fallback == STORE_FALLBACK_USED || slice_equal(value, SLICE("false"));
}

static bool is_cache_status(struct slice value)
{
	return slice_equal(value, SLICE("hit")) || slice_equal(value, SLICE("semantic")) ||
	       slice_equal(value, SLICE("shared")) || slice_equal(value, SLICE("miss")) ||
	       slice_equal(value, SLICE("bypass"));
}

static bool set_parameter(struct store_query *query, struct slice name, struct slice value)
{
	uint64_t number;

	if (slice_equal(name, SLICE("key"))) {
		query->key_id = value;
		return true;
	}
	if (slice_equal(name, SLICE("model"))) {
		query->model = value;
		return true;
	}
	if (slice_equal(name, SLICE("user"))) {
		query->user = value;
		return true;
	}
	if (slice_equal(name, SLICE("format")))
		return query->kind == STORE_QUERY_LIST && admin_read_format(value, &query->format);
	if (slice_equal(name, SLICE("workspace"))) {
		query->workspace = value;
		return true;
	}
	if (slice_equal(name, SLICE("cache"))) {
		query->cache = value;
		return is_cache_status(value);
	}
	if (slice_equal(name, SLICE("fallback")))
		return parse_fallback(value, &query->fallback);
	if (slice_equal(name, SLICE("since")))
		return parameter_time(value, &query->since_ns);
	if (slice_equal(name, SLICE("until")))
		return parameter_time(value, &query->until_ns);
	if (!parameter_u64(value, &number))
		return false;
	if (slice_equal(name, SLICE("cursor"))) {
		query->cursor = number;
		return true;
	}
	if (slice_equal(name, SLICE("limit"))) {
		query->limit = (uint32_t)(number < UINT32_MAX ? number : UINT32_MAX);
		return number > 0;
	}
	if (slice_equal(name, SLICE("status"))) {
		query->status = (uint16_t)number;
		return number >= 100 && number <= 599;
	}
	return false;
}

/* False: the request was refused. */
static bool read_query(struct request *request, struct store_query *query)
{
	struct slice rest = request->http->head.query, value, name;

	while (request_next_parameter(request, &rest, &name, &value)) {
		if (set_parameter(query, name, value))
			continue;
		request_refuse_invalid(request, SLICE("invalid_query"),
			SLICE("Filters are key, model, workspace, user, status, fallback (true or false), cache (hit, "
			      "semantic, shared, miss or bypass), since, until (RFC 3339 or Unix seconds), limit "
			      "and cursor. A list also takes format (json, jsonl or csv)."),
			name);
		return false;
	}
	return true;
}

static void admin_receipts(struct request *request)
{
	struct store_query query = {.kind = STORE_QUERY_LIST};

	if (!read_query(request, &query))
		return;
	if (query.format != STORE_FORMAT_JSON) {
		admin_send_rows(request, &query, query.limit ? query.limit : ROWS_ALL);
		return;
	}
	query.limit = query.limit ? MIN(query.limit, RECEIPTS_MAX) : RECEIPTS_DEFAULT;
	page_ask_store(request, &query, answer_list);
}

static void admin_receipts_stream(struct request *request)
{
	struct store_query query = {.kind = STORE_QUERY_FOLLOW, .format = STORE_FORMAT_EVENTS};
	struct slice last_id = request_header(request, SLICE("last-event-id"));

	if (!read_query(request, &query))
		return;
	if (last_id.size && !parameter_u64(last_id, &query.cursor))
		request_refuse_invalid(request, SLICE("invalid_query"),
			SLICE("Last-Event-ID has to be the id of an event of this stream."), SLICE("Last-Event-ID"));
	else
		admin_send_rows(request, &query, query.limit ? query.limit : ROWS_ALL);
}

const struct route admin_receipts_routes[] = {
	{ADMIN_ROUTE(HTTP_GET, "/admin/receipts", ACTION_VIEW, admin_receipts)},
	{ADMIN_ROUTE(HTTP_GET, "/admin/receipts/stream", ACTION_VIEW_RECEIPTS, admin_receipts_stream)},
	{ADMIN_ROUTE(HTTP_GET, "/admin/receipts/*/explain", ACTION_VIEW, admin_receipt_explain)},
	{ADMIN_ROUTE(HTTP_GET, "/admin/receipts/**", ACTION_VIEW, admin_receipt)},
	{0},
};
