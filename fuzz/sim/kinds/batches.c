/*
 * Files and batches of OpenAI's API. Clients upload a file, create one batch from it, poll and download its results.
 * Each line is a call in the book, behind its upload, and gets its attempt when the provider creates the batch. From
 * then on it has to be booked exactly once, whether or not a client has heard of the batch.
 *
 * The provider has no state but the book: a file is the attempt of its upload, and a batch that of its creation.
 */
#include "fuzz/sim/kinds/kind.h"

#include <inttypes.h>

#include "fuzz/sim/bill.h"
#include "fuzz/sim/invariants.h"
#include "fuzz/sim/kinds/batch_formats.h"
#include "fuzz/sim/look.h"
#include "fuzz/sim/provider.h"
#include "fuzz/sim/tongue.h"

enum { LINE_OUTPUT_TOKENS = 200, LINE_TEXT_BYTES_MAX = 200 };
enum { MANY_LINES = 140 }; /* more than the gateway books in one commit */

static struct call *call_numbered(const struct scenario *s, uint32_t id)
{
	return book_call(&s->book, id);
}

static struct call *line_of(const struct scenario *s, const struct call *upload, unsigned index)
{
	return call_numbered(s, upload->id + 1 + index);
}

/* The provider's file, batch or result. NULL: it has none for this call. */
static const struct attempt *object_of(const struct scenario *s, const struct call *call)
{
	const struct attempt *attempt = book_attempt(&s->book, call->id, 1);

	return attempt && attempt->stored ? attempt : NULL;
}

static unsigned count_served(const struct scenario *s, const struct call *upload)
{
	unsigned count = 0;

	for (unsigned i = 0; i < upload->line_count; i++)
		count += object_of(s, line_of(s, upload, i))->status == 200;
	return count;
}

static void print_result(struct bytes *lines, const struct attempt *result)
{
	batch_print_result(lines, result, model_terms[MODEL_BATCH].upstream[0]);
}

/* ---- The client ---- */

static struct call *add_upload(struct scenario *s)
{
	uint32_t id = book_call_add(&s->book, CALL_UPLOAD)->id;
	unsigned count = chance(s, ONE_IN_16 / 2) ? MANY_LINES : (unsigned)pick(s, 1, 6);

	for (unsigned i = 0; i < count; i++) {
		struct call *line = book_call_add(&s->book, CALL_BATCH_LINE);

		line->parent = id;
		line->outcome = OUTCOME_ACCEPTED;
		line->text_bytes = pick(s, 40, LINE_TEXT_BYTES_MAX);
	}
	call_numbered(s, id)->line_count = count;
	return call_numbered(s, id);
}

static struct call *add_about(struct scenario *s, enum sim_call_kind kind, uint32_t parent)
{
	struct call *call = book_call_add(&s->book, kind);

	call->parent = parent;
	return call;
}

/* Goes on with a recent file or batch whose id a client has, or begins anew. */
static struct call *add_call(struct scenario *s)
{
	for (size_t i = s->book.call_count; i-- > 0;) {
		struct call *call = &s->book.calls[i];

		if (call->outcome != OUTCOME_WHOLE || call->status != 200 || call->followed)
			continue;
		if (call->kind == CALL_UPLOAD) {
			call->followed = true;
			return add_about(s, CALL_BATCH, call->id);
		}
		if (call->kind == CALL_BATCH && chance(s, ONE_IN_4)) {
			call->followed = call->progress == PROGRESS_COMPLETED;
			return add_about(s, call->followed ? CALL_BATCH_RESULTS : CALL_BATCH_POLL, call->id);
		}
	}
	return add_upload(s);
}

static void write_form(const struct scenario *s, const struct call *upload, struct bytes *form)
{
	batch_open_form(form, upload->id);
	for (unsigned i = 0; i < upload->line_count; i++) {
		batch_open_line(form, line_of(s, upload, i)->id, model_terms[MODEL_BATCH].id, LINE_OUTPUT_TOKENS);
		kind_print_text(form, line_of(s, upload, i));
		bytes_add(form, SLICE(BATCH_LINE_END));
	}
	bytes_add(form, SLICE(BATCH_FORM_END));
}

static void write_request(struct scenario *s, struct call *call, struct outgoing *request)
{
	switch (call->kind) {
	case CALL_UPLOAD:
		bytes_add(&request->target, SLICE("/v1/files"));
		bytes_add(&request->headers, SLICE(BATCH_FORM_TYPE));
		write_form(s, call, &request->body);
		break;
	case CALL_BATCH:
		bytes_add(&request->target, SLICE("/v1/batches"));
		bytes_add(&request->headers, SLICE("Content-Type: application/json\r\n"));
		batch_print_creation(&request->body, call->parent, call->id);
		break;
	case CALL_BATCH_POLL:
		request->method = "GET";
		bytes_print(&request->target, "/v1/batches/batch_sim-%u", call->parent);
		break;
	default:
		request->method = "GET";
		bytes_print(&request->target, "/v1/files/output-sim-%u/content", call->parent);
	}
}

/* The lines come in any order. */
static void read_results(struct scenario *s, struct call *call, struct slice body)
{
	const struct call *upload = call_numbered(s, call_numbered(s, call->parent)->parent);
	struct bytes line = {0};
	size_t size = 0;

	for (unsigned i = 0; i < upload->line_count; i++) {
		const struct attempt *result = object_of(s, line_of(s, upload, i));

		if (result->status != 200)
			continue;
		line.size = 0;
		print_result(&line, result);
		size += line.size;
		if (!slice_contains(body, bytes_slice(&line)))
			WRONG_BYTES(s, call, "the result of line %u is missing", result->call);
	}
	if (body.size != size)
		WRONG_BYTES(s, call, "the results have %zu bytes, not %zu", body.size, size);
	bytes_free(&line);
}

static void read_object(struct scenario *s, struct call *call, struct slice json)
{
	struct call *subject = call->kind == CALL_BATCH_POLL ? call_numbered(s, call->parent) : call;
	const struct attempt *object = object_of(s, subject);

	if (!object || !look_valid(json) || kind_find_call(s, &kind_batches, look_member(json, "id")) != subject) {
		WRONG_BYTES(s, call, "the object is not the provider's for call %u", subject->id);
		return;
	}
	if (look_string(look_member(json, "output_file_id")).size)
		subject->progress = PROGRESS_COMPLETED;
}

static void read_body(struct scenario *s, struct call *call, struct slice body)
{
	call->decided = call->status == 200;
	if (call->status != 200)
		answer_check_error(s, call, body);
	else if (call->kind == CALL_BATCH_RESULTS)
		read_results(s, call, body);
	else
		read_object(s, call, body);
}

/* A provider's refusal keeps its status. A power failure may take an id with it. */
static bool explains_status(const struct scenario *s, const struct call *call)
{
	if (call->status == 404 && call->kind != CALL_UPLOAD &&
		invariants_power_cut_may_lose(s, call_numbered(s, call->parent)))
		return true;
	return s->terms.misery && (call->status == 404 || call->status == 408 || call->status == 409);
}

static bool explains_break(const struct scenario *s, const struct call *call)
{
	return call->kind == CALL_BATCH_RESULTS && (s->terms.misery || s->was_full);
}

/* ---- The provider ---- */

static bool has_lines(const struct scenario *s, const struct call *upload, struct slice form)
{
	unsigned count = 0;

	while (form.size) {
		struct slice line = slice_cut(&form, '\n'), body;
		const struct call *call;

		if (!slice_starts_with(line, SLICE("{")))
			continue;
		if (count == upload->line_count || !look_valid(line))
			return false;
		call = line_of(s, upload, count++);
		body = look_member(line, "body");
		if (kind_find_call(s, &kind_batches, look_member(line, "custom_id")) != call ||
			!kind_has_text(call, tongue_first_text(body)) ||
			!slice_equal(look_string(look_member(body, "model")),
				slice_of_string(model_terms[MODEL_BATCH].upstream[0])))
			return false;
	}
	return count == upload->line_count;
}

static uint64_t wall_s(const struct scenario *s)
{
	return sim_wall_ns(provider_host(s->providers[0])) / NS_PER_S;
}

static const char *serve_upload(struct scenario *s, const struct incoming *request, struct reply *reply)
{
	struct call *upload = kind_find_call(s, &kind_batches, request->body);

	if (!upload || upload->kind != CALL_UPLOAD || !has_lines(s, upload, request->body) ||
		!slice_ends_with(request->body, SLICE(BATCH_FORM_END)))
		return "a file that is not the client's";
	if (upload->attempt_count)
		return "a file that was sent before";
	kind_add_attempt(s, upload, request, reply)->stored = !request->refusal;
	if (!request->refusal)
		batch_print_file(&reply->body, upload->id, request->body.size, wall_s(s));
	return NULL;
}

static void print_batch(const struct scenario *s, const struct call *batch, struct bytes *json)
{
	const struct attempt *object = object_of(s, batch);
	const struct call *upload = call_numbered(s, batch->parent);
	bool ended = sim_now_ns(s->sim) >= object->ends_ns;
	unsigned served = ended ? count_served(s, upload) : 0, failed = ended ? upload->line_count - served : 0;

	batch_print_object(json, &(struct batch_told){batch->id, upload->id, ended ? "completed" : "in_progress",
					 object->created_s, upload->line_count, served, failed});
}

static void run_line(struct scenario *s, struct call *line, const struct incoming *request)
{
	struct attempt *result = kind_add_attempt(s, line, request, NULL);

	result->stored = true;
	result->model = MODEL_BATCH;
	result->status = !chance(s, ONE_IN_8) ? 200 : chance(s, ONE_IN_2) ? 400 : 408;
	if (result->status != 200)
		return;
	result->deltas = 1;
	result->delta_bytes = (unsigned)pick(s, 1, 300);
	result->figures.prompt = (int64_t)pick(s, 1, line->text_bytes / 4);
	result->figures.completion = (int64_t)pick(s, 1, LINE_OUTPUT_TOKENS);
}

/* These statuses leave open whether the batch exists. */
static bool creates_batch(struct scenario *s, unsigned refusal)
{
	return !refusal || ((refusal == 500 || refusal == 502 || refusal == 504) && chance(s, ONE_IN_2));
}

static const char *serve_creation(struct scenario *s, const struct incoming *request, struct reply *reply)
{
	struct slice body = look_valid(request->body) ? request->body : SLICE("{}");
	struct call *batch = kind_find_call(s, &kind_batches, look_member(body, "metadata"));
	const struct call *upload = kind_find_call(s, &kind_batches, look_member(body, "input_file_id"));
	struct attempt *object;

	if (!batch || batch->kind != CALL_BATCH || upload != call_numbered(s, batch->parent))
		return "a batch that is not the client's";
	if (batch->attempt_count)
		return "a batch that was sent before";
	if (object_of(s, upload)->credential != kind_credential(request))
		return "a batch whose file another credential has";
	object = kind_add_attempt(s, batch, request, reply);
	if (!creates_batch(s, request->refusal))
		return NULL;
	object->stored = true;
	object->created_s = wall_s(s);
	object->ends_ns = sim_now_ns(s->sim) + pick(s, 0, chance(s, ONE_IN_4) ? 10 * NS_PER_S : 300 * NS_PER_MS);
	for (unsigned i = 0; i < upload->line_count; i++)
		run_line(s, line_of(s, upload, i), request);
	if (!request->refusal)
		print_batch(s, batch, &reply->body);
	return NULL;
}

/* One page has all of a credential's batches, the newest first. */
static void serve_list(const struct scenario *s, const struct incoming *request, struct reply *reply)
{
	const char *separator = "";

	bytes_add(&reply->body, SLICE("{\"object\":\"list\",\"has_more\":false,\"data\":["));
	for (size_t i = s->book.attempt_count; i-- > 0;) {
		const struct attempt *object = &s->book.attempts[i];
		const struct call *call = call_numbered(s, object->call);

		if (call->kind != CALL_BATCH || !object->stored || object->credential != kind_credential(request))
			continue;
		bytes_print(&reply->body, "%s", separator);
		print_batch(s, call, &reply->body);
		separator = ",";
	}
	bytes_add(&reply->body, SLICE("]}"));
}

/* Each download has the lines in another order. */
static void serve_results(struct scenario *s, const struct call *batch, bool served, struct reply *reply)
{
	const struct call *upload = call_numbered(s, batch->parent);
	unsigned first = (unsigned)pick(s, 0, upload->line_count - 1);

	reply->type = "application/octet-stream";
	for (unsigned i = 0; i < upload->line_count; i++) {
		const struct attempt *result = object_of(s, line_of(s, upload, (first + i) % upload->line_count));

		if ((result->status == 200) == served)
			print_result(&reply->body, result);
	}
}

static const char *serve_reading(struct scenario *s, const struct incoming *request, struct reply *reply)
{
	const struct call *batch = kind_find_call(s, &kind_batches, request->target);
	const struct attempt *object = batch && batch->kind == CALL_BATCH ? object_of(s, batch) : NULL;

	if (!object || object->credential != kind_credential(request))
		return "a request for a batch or a file that this credential does not have";
	if (slice_starts_with(request->target, SLICE("/v1/batches/")))
		print_batch(s, batch, &reply->body);
	else
		serve_results(s, batch, slice_starts_with(request->target, SLICE("/v1/files/output-")), reply);
	return NULL;
}

static const char *serve(struct scenario *s, const struct incoming *request, struct reply *reply)
{
	if (!kind_credential(request))
		return "a request without the provider's credential";
	if (slice_equal(request->method, SLICE("POST")))
		return (slice_equal(request->target, SLICE("/v1/files")) ? serve_upload : serve_creation)(
			s, request, reply);
	if (request->refusal)
		return NULL;
	if (!slice_starts_with(request->target, SLICE("/v1/batches?")))
		return serve_reading(s, request, reply);
	serve_list(s, request, reply);
	return NULL;
}

/* ---- The receipts ---- */

/* A line's receipt has the tags of its batch, and the reason "BATCH_ID: CUSTOM_ID". */
static struct call *find_billed(struct scenario *s, struct call *tagged, const struct receipt *receipt)
{
	struct slice custom_id = receipt->reason, batch_id = slice_cut(&custom_id, ':');
	struct call *line = kind_find_call(s, &kind_batches, custom_id);

	if (receipt->api != API_BATCH)
		return tagged;
	if (kind_find_call(s, &kind_batches, batch_id) == tagged && line && line->kind == CALL_BATCH_LINE &&
		line->parent == tagged->parent && object_of(s, line))
		return line;
	WRONG_RECEIPT(
		s, tagged, "a receipt is for no line of it: %.*s", (int)receipt->reason.size, receipt->reason.data);
	return NULL;
}

static void check_receipt(struct scenario *s, const struct call *call, const struct receipt *receipt)
{
	const struct attempt *result = object_of(s, call);

	if (call->kind != CALL_BATCH_LINE) {
		if (bill_cost_nusd(receipt))
			WRONG_RECEIPT(s, call, "it is free, and costs %" PRId64 " nano-USD", bill_cost_nusd(receipt));
		return;
	}
	if (receipt->status != result->status)
		WRONG_RECEIPT(s, call, "its result has the status %u, its receipt %u", result->status, receipt->status);
	kind_check_tokens(s, call, result, receipt);
}

/* The search for a batch whose creation was not confirmed trusts the clocks to 10 seconds. */
static void check_end(struct scenario *s, const struct call *batch)
{
	const struct call *upload = call_numbered(s, batch->parent);

	if (batch->kind != CALL_BATCH || !object_of(s, batch) || (s->clock_was_stepped && batch->status != 200))
		return;
	for (unsigned i = 0; i < upload->line_count; i++)
		if (!line_of(s, upload, i)->receipt_count)
			answer_wrong(
				s, batch, "a batch is booked", "its line %u has no receipt", line_of(s, upload, i)->id);
}

const struct kind kind_batches = {
	.name = "lines of batches",
	.models = "  - { id: sim/batch, provider: p0, upstream_model: batch-at-0, price: { input: 2, output: 8 } }\n",
	.add_call = add_call,
	.write_request = write_request,
	.read_body = read_body,
	.explains_status = explains_status,
	.explains_break = explains_break,
	.paths = {"/v1/files", "/v1/batches"},
	.serve = serve,
	.find_billed = find_billed,
	.check_receipt = check_receipt,
	.check_end = check_end,
};
