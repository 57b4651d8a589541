/* What a client does with one file or batch that exists: read it, cancel it, delete it, download its content. */
#include "route/serve/batches/call.h"

#include <errno.h>
#include <stdlib.h>

/* ---- finding it ---- */

static int find_row(struct records_work *work)
{
	struct object_call *call = object_call_of_work(work);
	int err = provider_object_find(
		work->store, &call->status.object.owner, call->id, &call->found, &call->found_memory);
	char *job = NULL;
	size_t size;

	if (err)
		return err;
	err = records_get(work->store, RECORDS_JOBS, job_row(&call->found.job, SLICE_NONE).id, &job, &size);
	free(job);
	call->job_is_open = !err;
	return err == -ENOENT ? 0 : err;
}

static enum call_step refuse_unknown(struct object_call *call, enum provider_object_kind kind)
{
	bool is_file = kind == OBJECT_OPENAI_FILE || kind == OBJECT_ANTHROPIC_FILE;
	struct slice message = arena_format(&call->base.request->arena, SLICE("There is no such id."),
		"This workspace has no %s with this id.", is_file ? "file" : "batch");

	return call_fail(&call->base, api_error_of(404, is_file ? SLICE("file_not_found") : SLICE("batch_not_found"),
					      message, kind == call->kind ? SLICE_NONE : SLICE("input_file_id")));
}

enum call_step object_look_up(struct object_call *call, object_step *then)
{
	return object_store(call, find_row, then);
}

enum call_step object_take_found(struct object_call *call, enum provider_object_kind kind)
{
	if (call->work.result == -ENOENT || (call->work.result == 0 && call->found.kind != kind))
		return refuse_unknown(call, kind);
	if (call->work.result < 0)
		return object_fail_store(call);
	call->status.object.job = call->found.job;
	call->transfer.option = credentials_find(call->base.request, call->found.credential);
	if (!call->transfer.option)
		return call_fail(&call->base,
			api_error_of(410, SLICE("credential_gone"),
				SLICE("The credential that this is stored under serves no model any more."),
				SLICE_NONE));
	return CALL_NEXT;
}

enum call_step verb_found(struct object_call *call)
{
	return object_take_found(call, call->kind);
}

static enum call_step refuse_busy(struct object_call *call)
{
	struct api_error error = api_error_of(409, SLICE("batch_not_booked"),
		SLICE("This cannot be deleted until the batch has ended and the gateway has booked its results. Try "
		      "again in a moment."),
		SLICE_NONE);

	error.retry_after_s = 1;
	return call_fail(&call->base, error);
}

/* Results that are deleted before they are booked would be free. */
enum call_step verb_found_idle(struct object_call *call)
{
	enum call_step next = verb_found(call);

	return next == CALL_NEXT && call->job_is_open
		       ? object_tell_job(call, JOB_SEEN_ENDED, &call->found.job, refuse_busy)
		       : next;
}

/* ---- asking its provider ---- */

enum call_step object_serve_object(struct object_call *call, struct slice object)
{
	struct request *request = call->base.request;
	struct text json = arena_text(&request->arena, object.size + call->origin.size + OBJECT_SLACK_BYTES);

	add_object(call, call->status.object.id, object, &json);
	return object_serve_json(call, &json);
}

enum call_step object_serve_json(struct object_call *call, const struct text *json)
{
	struct response *response = &call->base.response;

	response_init(response, call->base.request, 200, MEDIA_JSON);
	response_set_body(response, call->base.request, text_or(json, SLICE_NONE));
	limit_add_headers(&call->base, &response->headers);
	if (call->dropped.size)
		header_add(&response->headers, SLICE("X-Gateway-Dropped: "), text_slice(&call->dropped));
	if (response->headers.full)
		return object_fail_memory(call);
	call->base.outcome = OUTCOME_SERVED;
	return CALL_NEXT;
}

static enum call_step ask_then(struct object_call *call, const char *method, struct slice suffix, object_step *then)
{
	call->then = then;
	object_ask(call, (struct transfer_ask){.method = method, .id = call->id, .suffix = suffix});
	return CALL_WAIT;
}

enum call_step object_serve_status(struct object_call *call)
{
	return object_serve_object(call, call->status.object.object);
}

static enum call_step after_saving(struct object_call *call)
{
	if (call->work.result < 0)
		return object_fail_store(call);
	if (call->status.ended && call->job_is_open)
		return object_tell_job(call, JOB_SEEN_ENDED, &call->found.job, object_serve_status);
	return object_serve_status(call);
}

static int save_status(struct records_work *work)
{
	return batch_status_save(work, &object_call_of_work(work)->status);
}

static enum call_step take_object(struct object_call *call)
{
	if (call->transfer.running)
		return CALL_WAIT;
	if (!batch_status_read(&call->status, &call->transfer) || !slice_equal(call->status.object.id, call->id))
		return call_fail(&call->base, transfer_error(&call->transfer));
	return object_store(call, save_status, after_saving);
}

enum call_step verb_retrieve(struct object_call *call)
{
	return ask_then(call, "GET", SLICE_NONE, take_object);
}

enum call_step verb_cancel(struct object_call *call)
{
	return ask_then(call, "POST", SLICE("/cancel"), take_object);
}

static int delete_row(struct records_work *work)
{
	const struct provider_object *found = &object_call_of_work(work)->found;

	return provider_object_update(work, &(struct provider_object){.owner = found->owner, .id = found->id});
}

static enum call_step after_deleting(struct object_call *call)
{
	if (call->work.result < 0)
		return object_fail_store(call);
	if (!transfer_parse(&call->transfer))
		return call_fail(&call->base, transfer_error(&call->transfer));
	return object_serve_json(call, &call->transfer.body);
}

/* What the provider does not know any more leaves the lists too. */
static enum call_step take_deletion(struct object_call *call)
{
	if (call->transfer.running)
		return CALL_WAIT;
	if (!transfer_succeeded(&call->transfer) && call->transfer.status != 404)
		return call_fail(&call->base, transfer_error(&call->transfer));
	return object_store(call, delete_row, after_deleting);
}

enum call_step verb_delete(struct object_call *call)
{
	return ask_then(call, "DELETE", SLICE_NONE, take_deletion);
}

/* ---- its content ---- */

/* The content is a client's own, so no browser is to show it as a page of the gateway. False: out of memory. */
static bool begin_download(struct object_call *call)
{
	const struct http_head *head = &call->transfer.upstream.head;
	struct slice type = http_header(head, SLICE("content-type"));
	struct response *response = &call->base.response;
	struct request *request = call->base.request;

	if (request->head_sent)
		return true;
	response_init(response, request, 200, type.size ? type : SLICE("application/octet-stream"));
	text_literal(&response->headers, "Content-Disposition: attachment\r\nX-Content-Type-Options: nosniff\r\n");
	limit_add_headers(&call->base, &response->headers);
	if (response->headers.full)
		return false;
	if (head->has_length && head->content_length) /* a length of 0 would end it before its receipt */
		request_send_sized_head(request, response, head->content_length);
	else
		request_send_head(request, response);
	return true;
}

/* The last piece of a body whose length is known ends the response, so it waits for the receipt, memory permitting. */
static void on_content(struct transfer *transfer, struct slice piece)
{
	struct object_call *call = container_of(transfer, struct object_call, transfer);
	const struct http_head *head = &transfer->upstream.head;

	call->downloaded_bytes += piece.size;
	if (head->has_length && call->downloaded_bytes == head->content_length)
		call->base.last_bytes = arena_copy(&transfer->request->arena, piece);
	if (!begin_download(call))
		call_interrupt(&call->base, call_refuse_memory(&call->base));
	else if (!call->base.last_bytes.data && !request_write(transfer->request, piece))
		upstream_pause(&transfer->upstream, true);
}

void download_drained(struct request *request)
{
	struct object_call *call = request_handler(request, HANDLER_OBJECT_CALL);

	upstream_pause(&call->transfer.upstream, false);
}

static enum call_step take_content_end(struct object_call *call)
{
	if (call->transfer.running)
		return CALL_WAIT;
	if (!transfer_succeeded(&call->transfer))
		return call_fail(&call->base, transfer_error(&call->transfer));
	return begin_download(call) ? CALL_NEXT : object_fail_memory(call);
}

enum call_step verb_download(struct object_call *call)
{
	enum call_step next = verb_found(call);

	if (next == CALL_NEXT)
		next = check_download(call);
	if (next != CALL_NEXT)
		return next;
	call->transfer.data = on_content;
	return ask_then(call, "GET", call->kind == OBJECT_ANTHROPIC_BATCH ? SLICE("/results") : SLICE("/content"),
		take_content_end);
}

enum call_step verb_downloaded(struct object_call *call)
{
	call->base.outcome = OUTCOME_SERVED;
	return CALL_NEXT;
}
