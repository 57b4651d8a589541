#include "route/admin/api/rows.h"

#include "core/clock.h"
#include "route/serve/local/history.h"
#include "route/serve/model/shard.h"
#include "route/serve/request/authenticate.h"
#include "route/serve/request/capture.h"
#include "route/serve/request/page_events.h"
#include "store/export/receipt_csv.h"
#include "store/export/spend_row.h"

#include <inttypes.h>

enum { PIECE_ROWS = 500 };

#define POLL_NS (250 * NS_PER_MS)
#define KEEPALIVE_NS (15 * NS_PER_S)

struct sending {
	struct store_query query;
	struct request *request;
	struct timer timer;
	uint64_t rows_left, keepalive_at_ns;
	bool waits_for_client;
};

static const struct {
	struct slice name, media_type;
} formats[] = {
	[STORE_FORMAT_JSON] = {SLICE_INIT("json"), SLICE_INIT("application/json")},
	[STORE_FORMAT_JSONL] = {SLICE_INIT("jsonl"), SLICE_INIT("application/x-ndjson")},
	[STORE_FORMAT_CSV] = {SLICE_INIT("csv"), SLICE_INIT("text/csv; charset=utf-8")},
	[STORE_FORMAT_EVENTS] = {.media_type = SLICE_INIT("text/event-stream; charset=utf-8")},
};

bool admin_read_format(struct slice name, enum store_format *format)
{
	for (*format = 0; *format < STORE_FORMAT_EVENTS; ++*format)
		if (slice_equal(name, formats[*format].name))
			return true;
	return false;
}

static void ask_piece(struct sending *sending)
{
	sending->waits_for_client = false;
	sending->query.limit = sending->rows_left < PIECE_ROWS ? (uint32_t)sending->rows_left : PIECE_ROWS;
	request_hold(sending->request);
	history_query_start(sending->request, &sending->query);
}

static void on_timer(struct timer *timer)
{
	ask_piece(container_of(timer, struct sending, timer));
}

static void write_csv_head(struct request *request, const struct store_query *query)
{
	LOCAL_TEXT(head, 1024);

	if (query->kind == STORE_QUERY_SPEND)
		spend_csv_head(query, &head);
	else
		receipt_csv_head(&head);
	text_literal(&head, "\r\n");
	page_write(request, text_slice(&head));
}

bool admin_stream_begin(struct request *request, struct slice media_type)
{
	struct response response;

	response_init(&response, request, 200, media_type);
	text_literal(&response.headers, "Cache-Control: no-store\r\nX-Accel-Buffering: no\r\n");
	if (response.headers.full)
		return false;
	request_send_head(request, &response);
	return true;
}

static bool send_head(struct request *request, const struct store_query *query)
{
	if (!admin_stream_begin(request, formats[query->format].media_type))
		return false;
	if (query->format == STORE_FORMAT_CSV)
		write_csv_head(request, query);
	return true;
}

/* An id without data keeps the connection alive, and shows the client where to resume. */
static bool write_position(struct sending *sending)
{
	uint64_t now_ns = request_now_ns(sending->request);
	LOCAL_TEXT(event, 32);

	if (now_ns < sending->keepalive_at_ns)
		return true;
	sending->keepalive_at_ns = now_ns + KEEPALIVE_NS;
	text_format(&event, "id: %" PRIu64 "\n\n", sending->query.next_cursor);
	return page_write(sending->request, text_slice(&event));
}

static bool is_complete(const struct sending *sending)
{
	const struct request *request = sending->request;

	if (sending->query.kind == STORE_QUERY_FOLLOW && atomic_load(&request->worker->services->draining))
		return true;
	return !sending->query.next_cursor || !sending->rows_left || request->http->head.method == HTTP_HEAD;
}

static void send_piece(struct sending *sending)
{
	struct request *request = sending->request;
	struct store_query *query = &sending->query;
	bool follows = query->kind == STORE_QUERY_FOLLOW;
	bool has_room = page_write(request, slice_of(query->json, query->json_size));

	if (follows && has_room)
		has_room = write_position(sending);
	sending->rows_left -= query->count;
	query->cursor = query->next_cursor;
	if (is_complete(sending))
		request_end(request);
	else if (!has_room)
		sending->waits_for_client = true;
	else if (follows && query->count < query->limit)
		timer_arm(request_timers(request), &sending->timer, request_now_ns(request) + POLL_NS);
	else
		ask_piece(sending);
}

bool admin_caller_stands(const struct request *request)
{
	const struct snapshot *current = container_of(request->worker, struct call_shard, worker)->revocation.current;

	return request_admin_stands(request, current ? current : request->snapshot);
}

static void take_piece(struct sending *sending)
{
	struct request *request = sending->request;
	bool failed = sending->query.result < 0;

	if (request->head_sent && failed && sending->query.kind == STORE_QUERY_FOLLOW) {
		request_end(request); /* as after a hand-over: the client resumes from its last id */
	} else if (request->head_sent && (failed || !admin_caller_stands(request))) {
		request->cause = failed ? SLICE("store_failed") : SLICE("invalid_api_key");
		request_break(request);
	} else if (failed && sending->query.kind == STORE_QUERY_SPEND) {
		page_refuse_query(request, &sending->query);
	} else if (failed) {
		page_refuse_store(request);
	} else if (request->head_sent || send_head(request, &sending->query)) {
		send_piece(sending);
	} else {
		request_refuse_memory(request);
	}
}

static void on_piece(struct store_query *query)
{
	struct sending *sending = container_of(query, struct sending, query);
	struct store_query piece = *query; /* The reader may reuse the query before this piece is freed. */

	if (!sending->request->gone)
		take_piece(sending);
	store_query_fini(&piece);
	request_release(sending->request);
}

static void on_drained(struct request *request)
{
	struct sending *sending = request_handler(request, HANDLER_ROWS_SENDING);

	if (sending->waits_for_client)
		ask_piece(sending);
}

static void on_freed(struct request *request)
{
	struct sending *sending = request_handler(request, HANDLER_ROWS_SENDING);

	timer_disarm(request_timers(request), &sending->timer);
	if (sending->query.spend_export)
		spend_export_fini(sending->query.spend_export);
}

void admin_send_rows(struct request *request, const struct store_query *query, uint64_t count)
{
	static const struct request_events events = {
		.drained = on_drained, .broken = page_broken, .done = page_done, .freed = on_freed};
	struct sending *sending = page_alloc(request, sizeof(*sending));

	if (!sending)
		return;
	*sending = (struct sending){.query = *query, .request = request, .rows_left = count};
	sending->query.shard = request->worker->shard;
	sending->query.done = on_piece;
	sending->query.filter.bounds = request->admin.bounds;
	sending->query.namer = query->spend_export && query->spend_export->names_teams ? admin_team_namer(request)
										       : page_namer(request);
	timer_init(&sending->timer, on_timer);
	request_set_handler(request, HANDLER_ROWS_SENDING, sending);
	request->events = &events;
	ask_piece(sending);
}
