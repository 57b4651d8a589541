/* Moves a streamed body along, as fast as the checks of its lines and the provider take it. See intake.h. */
#include "route/serve/batches/intake.h"
#include "route/serve/request/own_credential.h"

#include <inttypes.h>
#include <sys/param.h>

enum { SNIFF_BYTES = 1 << 20 };

static void on_line_done(struct line *line)
{
	object_replied(container_of(line, struct intake, line)->call);
}

static bool refuse_size(struct object_call *call)
{
	struct request *request = call->base.request;
	struct slice message = arena_format(&request->arena, SLICE("The body is too large."),
		"The body is larger than the %" PRIu64 " bytes of http.max_file_bytes.",
		request->settings->http.max_file_bytes);

	call->base.error = api_error_of(413, SLICE("body_too_large"), message, SLICE_NONE);
	return false;
}

/* A request's arena also has to hold what is made of a line, so a longer one does not get its room in advance. */
static size_t line_bytes_max(const struct request *request)
{
	const struct http_head *head = &request->http->head;
	uint64_t bytes = MIN(request->settings->http.max_body_bytes, REQUEST_ARENA_BYTES_MAX / 5);

	return head->has_length ? MIN(bytes, head->content_length) : bytes;
}

bool intake_open(struct object_call *call)
{
	struct request *request = call->base.request;
	const struct http_head *head = &request->http->head;
	struct intake *intake = arena_zalloc(&request->arena, sizeof(*intake));
	bool is_form = call->kind != OBJECT_ANTHROPIC_BATCH;

	if (!intake)
		return api_error_refuse_memory(&call->base.error);
	if (!request_check_media_type(request, is_form, &call->base.error))
		return false;
	if (head->has_length && head->content_length > request->settings->http.max_file_bytes)
		return refuse_size(call);
	if (is_form)
		multipart_boundary(request_header(request, SLICE("content-type")), &intake->form.boundary);
	intake->call = call;
	intake->content.item_bytes_max = line_bytes_max(request);
	intake->mode = !is_form ? INTAKE_LINES : call->kind == OBJECT_ANTHROPIC_FILE ? INTAKE_PLAIN : INTAKE_UNDECIDED;
	intake->line = (struct line){.dialect = object_dialect(call->kind), .api = API_MESSAGES, .done = on_line_done};
	call->record.seed = rand_u64(&request->worker->shard->rand);
	call->intake = intake;
	return true;
}

/* ---- what arrives ---- */

static bool take(struct intake *intake, struct slice piece)
{
	struct object_call *call = intake->call;
	struct request *request = call->base.request;
	uint64_t before = intake->received_bytes;

	/* It gives way like any slow upload, and does so again if a pause or a new window has let it go on. */
	call->base.body.arriving_since_ns = request->received_ns;
	request->http->patient = !request->settings->http.fixed_body_timeout_ns;
	intake->received_bytes += piece.size;
	if (intake->received_bytes > request->settings->http.max_file_bytes)
		return refuse_size(call);
	if (before / TRANSFER_WINDOW_BYTES != intake->received_bytes / TRANSFER_WINDOW_BYTES)
		http_restart_body_timeout(request->http);
	if (intake->form.boundary.data) {
		if (!form_add(intake, piece) || (intake->ended && !form_end(intake)))
			return false;
	} else if (!splitter_add(&intake->content, &request->arena, piece)) {
		return api_error_refuse_memory(&call->base.error);
	}
	return body_hold(&call->base, intake->content.text.capacity + intake->content.waiting.capacity +
					      intake->written.capacity + call->transfer.upload.filling.capacity +
					      call->transfer.upload.sending.capacity);
}

void intake_add(struct object_call *call, struct slice piece, bool last)
{
	call->intake->ended = last;
	if (!take(call->intake, piece)) {
		call_interrupt(&call->base, CALL_REFUSE);
	} else if (call->base.step != CALL_ATTEMPT || call->pending) {
		http_pause_body(call->base.request->http);
	} else {
		object_wake(call);
	}
}

/* ---- what leaves ---- */

static enum call_step choose_provider(struct object_call *call)
{
	struct request *request = call->base.request;
	struct slice name = request_header(request, SLICE("x-gateway-provider"));

	call->transfer.option = credentials_choose(request, object_dialect(call->kind), name, false);
	if (call->transfer.option)
		return CALL_NEXT;
	if (credentials_choose(request, object_dialect(call->kind), name, true))
		return call_refuse(&call->base, own_credential_unserved);
	if (name.size)
		return object_refuse(call, SLICE("unknown_provider"),
			SLICE("X-Gateway-Provider has to name a provider that stores files of this API, and that serves "
			      "a model which this virtual key may use."),
			SLICE("X-Gateway-Provider"));
	return object_refuse(call, SLICE("unsupported_feature"),
		SLICE("No provider that this virtual key may use stores files of this API."), SLICE_NONE);
}

enum call_step intake_connect(struct intake *intake)
{
	struct object_call *call = intake->call;
	const struct http_head *head = &call->base.request->http->head;
	bool is_form = intake->form.boundary.data != NULL;
	const size_t plain_bytes = head->content_length - intake->form.sent_head_bytes + intake->form.head.size;
	const struct transfer_ask ask = {.method = "POST",
		.content_type = is_form ? http_header(head, SLICE("content-type")) : MEDIA_JSON,
		.streamed_bytes = intake->mode == INTAKE_PLAIN && head->has_length ? plain_bytes : UPSTREAM_CHUNKED};

	if (call->asked_provider)
		return CALL_NEXT;
	if (!call->transfer.option && choose_provider(call) != CALL_NEXT)
		return CALL_FAIL;
	object_ask(call, ask);
	if (!transfer_write(&call->transfer, is_form ? text_slice(&intake->form.head) : SLICE("{\"requests\":[")))
		return object_fail_memory(call);
	return CALL_NEXT;
}

/* Some SDKs send `purpose` behind the file. Then a large file is judged by its first line. False: it is too early. */
static bool decide(struct intake *intake)
{
	struct slice content = splitter_rest(&intake->content),
		     first = slice_of(content.data, MIN(content.size, SNIFF_BYTES));
	bool is_batch;

	if (intake->form.purpose.data || intake->ended) {
		is_batch = slice_equal(intake->form.purpose, SLICE("batch"));
	} else if (content.size >= SNIFF_BYTES) {
		content = first;
		is_batch = slice_contains(slice_cut(&content, '\n'), SLICE("\"custom_id\""));
	} else {
		return false;
	}
	intake->mode = is_batch ? INTAKE_LINES : INTAKE_PLAIN;
	return true;
}

static enum call_step await_client(struct intake *intake)
{
	http_resume_body(intake->call->base.request->http);
	return CALL_WAIT;
}

static enum call_step hold_client(struct intake *intake)
{
	http_pause_body(intake->call->base.request->http);
	return CALL_WAIT;
}

static void on_turn(struct paced_work *turn)
{
	object_replied(container_of(turn, struct intake, turn)->call);
}

static enum call_step await_turn(struct intake *intake)
{
	struct request *request = intake->call->base.request;

	intake->call->pending++;
	request_hold(request);
	pace_postpone(&request->worker->pace, request_time_owner(request), &intake->turn, on_turn);
	return hold_client(intake);
}

static enum call_step pass_plain(struct intake *intake)
{
	struct transfer *transfer = &intake->call->transfer;

	if (intake_connect(intake) != CALL_NEXT)
		return CALL_FAIL;
	if (!transfer_write(transfer, splitter_rest(&intake->content)))
		return object_fail_memory(intake->call);
	splitter_drop(&intake->content);
	if (intake->ended)
		return CALL_NEXT;
	return transfer_is_behind(transfer) ? hold_client(intake) : await_client(intake);
}

static enum split next_item(struct intake *intake, struct slice *item)
{
	if (intake->form.boundary.data)
		return splitter_next_line(&intake->content, intake->ended, item);
	return splitter_next_request(&intake->content, intake->ended, item);
}

static enum call_step begin_line(struct intake *intake, enum split *split)
{
	struct object_call *call = intake->call;
	struct slice item;

	if (!splitter_take_back(&intake->content, &call->base.request->arena))
		return object_fail_memory(call);
	*split = next_item(intake, &item);
	if (*split != SPLIT_ITEM)
		item = splitter_rest(&intake->content);
	if (item.size > call->base.request->settings->http.max_body_bytes)
		return call_fail(&call->base, request_error_too_large(call->base.request, "One request of the batch"));
	if (*split != SPLIT_ITEM)
		return CALL_NEXT;
	splitter_lend(&intake->content);
	return lines_begin_one(intake, item);
}

static enum call_step pass_lines(struct intake *intake)
{
	struct object_call *call = intake->call;
	enum call_step next = CALL_NEXT;
	enum split split = SPLIT_ITEM;

	while (next == CALL_NEXT && split == SPLIT_ITEM) {
		if (call->transfer.upload.filling.size >= TRANSFER_WINDOW_BYTES && transfer_is_behind(&call->transfer))
			return hold_client(intake);
		if (!pace_has_time(&call->base.request->worker->pace))
			return await_turn(intake);
		next = intake->stage == LINE_NONE ? begin_line(intake, &split) : lines_go_on(intake);
	}
	if (next != CALL_NEXT)
		return next == CALL_WAIT ? hold_client(intake) : next;
	if (split == SPLIT_BAD)
		return object_refuse(call, SLICE("invalid_json"),
			SLICE("The body has to be {\"requests\": [...]}, with at least one object and no other field."),
			SLICE("requests"));
	if (split == SPLIT_END)
		return lines_close(intake);
	return transfer_is_behind(&call->transfer) ? hold_client(intake) : await_client(intake);
}

enum call_step intake_pump(struct object_call *call)
{
	struct intake *intake = call->intake;

	call->then = intake_pump;
	if (call->asked_provider && !call->transfer.running)
		return call_fail(&call->base, transfer_error(&call->transfer));
	if (intake->form.boundary.data && intake->form.part == FORM_HEAD)
		return await_client(intake);
	if (intake->form.boundary.data && !form_check_name(intake))
		return call_fail(&call->base, call->base.error);
	if (intake->mode == INTAKE_UNDECIDED && !decide(intake))
		return await_client(intake);
	return intake->mode == INTAKE_PLAIN ? pass_plain(intake) : pass_lines(intake);
}
