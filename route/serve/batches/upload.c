/* An uploaded form. It is read strictly, and all but a batch's lines and a hidden name reaches the provider as it came.
 * See intake.h. */
#include "route/serve/batches/intake.h"

#include "route/cluster/cluster.h"

#include <sys/param.h>

enum { FIELDS_BYTES_MAX = 8192 }; /* before the file, and behind it */

static bool refuse(struct intake *intake, struct slice message, struct slice param)
{
	intake->call->base.error = api_error_of(400, SLICE("invalid_form"), message, param);
	return false;
}

static bool refuse_malformed(struct intake *intake)
{
	return refuse(intake,
		SLICE("The form has to have one part named 'file', at most 8 kB of other fields on either side of it, "
		      "at most one 'purpose', and its closing boundary."),
		SLICE("file"));
}

static bool append(struct intake *intake, struct text *text, struct slice bytes)
{
	if (!arena_text_reserve(&intake->call->base.request->arena, text, bytes.size + 1))
		return api_error_refuse_memory(&intake->call->base.error);
	text_add(text, bytes);
	return true;
}

/* False: it is a second purpose, or its name has an escape, which the provider might read as "file". */
static bool take_field(const struct multipart_part *part, struct slice *purpose)
{
	if (slice_contains(part->name, SLICE("\\")))
		return false;
	if (!slice_equal(part->name, SLICE("purpose")))
		return true;
	if (purpose->data)
		return false;
	*purpose = part->content;
	return true;
}

/* Sets *content_at where the file's content begins. False: that has not come yet, or the form is malformed. */
static bool read_head(struct upload_form *form, size_t *content_at)
{
	struct slice purpose = SLICE_NONE;
	struct multipart reader, ahead;
	struct multipart_part part;

	multipart_init(&reader, form->boundary, text_slice(&form->head));
	for (;;) {
		ahead = reader;
		if (multipart_next_head(&ahead, &part) != 1)
			return false;
		if (slice_equal(part.name, SLICE("file")))
			break;
		if (multipart_next(&reader, &part) != 1 || !take_field(&part, &purpose))
			return false;
	}
	form->purpose = purpose;
	form->file_head_at = reader.at;
	*content_at = ahead.at;
	return true;
}

/* Leaves in *piece what follows the head. */
static bool add_head(struct intake *intake, struct slice *piece)
{
	struct upload_form *form = &intake->form;
	size_t before = form->head.size, content_at;

	if (!append(intake, &form->head, slice_of(piece->data, MIN(piece->size, FIELDS_BYTES_MAX - before))))
		return false;
	if (!read_head(form, &content_at)) {
		piece->size = 0;
		return form->head.size < FIELDS_BYTES_MAX || refuse_malformed(intake);
	}
	*piece = slice_after(*piece, content_at - before);
	form->head.size = content_at;
	form->part = FORM_CONTENT;
	multipart_content_init(&form->content, form->boundary);
	form->unmatched = slice_after(slice_of(form->content.delimiter, form->content.size), strlen("\r\n"));
	return true;
}

/* Where the boundary stands right behind the head, some readers see an empty file and then another part. */
static bool begins_with_boundary(struct upload_form *form, struct slice piece)
{
	piece.size = MIN(piece.size, form->unmatched.size);
	form->unmatched =
		slice_starts_with(form->unmatched, piece) ? slice_after(form->unmatched, piece.size) : SLICE_NONE;
	return form->unmatched.data && !form->unmatched.size;
}

bool form_add(struct intake *intake, struct slice piece)
{
	struct upload_form *form = &intake->form;
	struct slice content;

	if (form->part == FORM_HEAD && piece.size && !add_head(intake, &piece))
		return false;
	if (begins_with_boundary(form, piece))
		return refuse_malformed(intake);
	while (piece.size && form->part == FORM_CONTENT) {
		enum multipart_content_result result = multipart_content_next(&form->content, &piece, &content);

		if (result == MULTIPART_CONTENT_PIECE &&
			!splitter_add(&intake->content, &intake->call->base.request->arena, content))
			return api_error_refuse_memory(&intake->call->base.error);
		if (result != MULTIPART_CONTENT_END)
			continue;
		form->part = FORM_TAIL;
		if (!append(intake, &form->tail, slice_of(form->content.delimiter, form->content.size)))
			return false;
	}
	if (form->tail.size + piece.size > FIELDS_BYTES_MAX)
		return refuse_malformed(intake);
	return !piece.size || append(intake, &form->tail, piece);
}

bool form_end(struct intake *intake)
{
	struct upload_form *form = &intake->form;
	struct multipart_part part;
	struct multipart reader;
	int more;

	if (form->part != FORM_TAIL)
		return refuse_malformed(intake);
	multipart_init(&reader, form->boundary, slice_after(text_slice(&form->tail), strlen("\r\n")));
	while ((more = multipart_next(&reader, &part)) == 1 && !slice_equal(part.name, SLICE("file")))
		if (!take_field(&part, &form->purpose))
			break;
	if (more != 0)
		return refuse_malformed(intake);
	if (intake->call->kind == OBJECT_OPENAI_FILE && intake->mode != INTAKE_UNDECIDED &&
		(intake->mode == INTAKE_LINES) != slice_equal(form->purpose, SLICE("batch")))
		return refuse(intake,
			SLICE("The first line of a large file tells whether it is a batch's, and 'purpose' says "
			      "otherwise. Send 'purpose' before 'file'."),
			SLICE("purpose"));
	return true;
}

bool form_check_name(struct intake *intake)
{
	enum { FRAME_BYTES = 256 };
	struct upload_form *form = &intake->form;
	struct multipart_part part;
	struct multipart reader;
	struct slice name;
	struct text head;

	if (form->sent_head_bytes)
		return true;
	form->sent_head_bytes = form->head.size;
	multipart_init(&reader, form->boundary, slice_after(text_slice(&form->head), form->file_head_at));
	multipart_next_head(&reader, &part);
	name = part.filename;
	if (!labels_check_file_name(intake, &part.filename))
		return false;
	if (part.filename.data == name.data)
		return true;
	head = arena_text(&intake->call->base.request->arena, form->head.size + part.filename.size + FRAME_BYTES);
	text_add(&head, slice_of(form->head.data, form->file_head_at));
	multipart_write_head(&head, form->boundary, &part, true);
	form->head = head;
	return !head.full || api_error_refuse_memory(&intake->call->base.error);
}

/* ---- the end ---- */

static int add_row(struct records_work *work)
{
	return provider_object_add(work, &object_call_of_work(work)->status.object, NULL);
}

static enum call_step after_adding(struct object_call *call)
{
	return call->work.result < 0 ? object_fail_store(call) : object_serve_object(call, call->status.object.object);
}

static enum call_step store_file(struct object_call *call)
{
	atomic_store(&call->base.request->worker->services->has_objects, true);
	return object_store(call, add_row, after_adding);
}

static enum call_step take_file(struct object_call *call)
{
	struct request *request = call->base.request;

	if (call->transfer.running)
		return CALL_WAIT;
	if (!batch_status_read(&call->status, &call->transfer))
		return call_fail(&call->base, transfer_error(&call->transfer));
	call->status.object.place = request->id;
	if (call->intake->mode == INTAKE_LINES) {
		if (!create_encode(call))
			return object_fail_memory(call);
		call->status.object.lines = call->row;
	}
	if (!request->worker->services->cluster || atomic_load(&request->worker->services->has_objects))
		return store_file(call);
	return object_await_query(call, object_query_announce(object_new_query(call)), store_file);
}

enum call_step upload_finish(struct object_call *call)
{
	const struct cluster *cluster = call->base.request->worker->services->cluster;

	/* The other nodes would not ask this one for the file, and tell its client that there is none. */
	if (CONFIG(CLUSTER) && cluster && cluster_is_unknown(cluster))
		return call_fail(&call->base,
			api_error_overloaded(SLICE("node_unanswered"),
				SLICE("This node was restored, and takes no file until it has reached its cluster.")));
	call->then = take_file;
	if (!transfer_write(&call->transfer, text_slice(&call->intake->form.tail)) ||
		!transfer_end_body(&call->transfer))
		return object_fail_memory(call);
	return CALL_WAIT;
}
