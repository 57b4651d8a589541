/*
 * Fuzzes the bodies that stream to a provider: uploaded forms, the lines of a batch's file, and Anthropic's list of
 * requests. A body is accepted or refused alike whole and in pieces. An accepted one is also read
 * whole, by the readers of forms and of JSON, and the provider must have got the same parts and the same requests.
 *
 * An input: a byte of choices, a byte that seeds the pieces, then the body. A form's boundary is "b".
 */

#include "fuzz/fixture.h"
#include "route/serve/batches/intake.h"

enum { CHOICE_KIND = 3, CHOICE_BUSY_LINES = 4, CHOICE_SLOW_PROVIDER = 8 };
enum { SENT_BYTES_MAX = 8 * FIXTURE_INPUT_BYTES_MAX };

#define BOUNDARY "b"

const char fixture_yaml[] = "keys: [{ name: k, secret: k }]\n";

static const struct model_settings models[] = {{.id = "first"}, {.id = "second"}};
static const struct deployment_settings deployment;
static const struct deployment_option options[] = {
	{.model = &models[0], .deployment = &deployment}, {.model = &models[1], .deployment = &deployment}};

static struct {
	unsigned choices;
	struct object_call call;
	struct text *sent; /* to the provider */
	struct iovec line_body;
	bool paused, behind, complete;
	enum call_step next; /* CALL_WAIT: it goes on */
} run;

/* ---- twins of the server, the call's driver and the provider ---- */

void http_pause_body(struct http_request *)
{
	run.paused = true;
}

void http_resume_body(struct http_request *)
{
	run.paused = false;
}

void http_restart_body_timeout(struct http_request *)
{
}

bool request_check_media_type(const struct request *, bool, struct api_error *)
{
	return true;
}

bool body_hold(struct call *, size_t)
{
	return true;
}

void call_interrupt(struct call *, enum call_step way_out)
{
	run.next = way_out;
}

/* The fixture has no guardrails. */
bool labels_check_custom_id(struct intake *)
{
	return true;
}

bool labels_check_file_name(struct intake *, struct slice *)
{
	return true;
}

void object_wake(struct object_call *call)
{
	run.next = intake_pump(call);
}

void object_replied(struct object_call *call)
{
	call->pending--;
	request_release(call->base.request);
	object_wake(call);
}

void object_ask(struct object_call *call, struct transfer_ask)
{
	assert(!call->asked_provider);
	call->asked_provider = call->transfer.running = true;
}

const struct deployment_option *credentials_choose(const struct request *, const struct dialect *, struct slice, bool)
{
	return options;
}

const struct api_error own_credential_unserved = {.status = 401};

bool transfer_write(struct transfer *transfer, struct slice bytes)
{
	assert(transfer->running && !run.complete);
	text_add(run.sent, bytes);
	return true;
}

bool transfer_end_body(struct transfer *transfer)
{
	return run.complete = transfer->running;
}

bool transfer_is_behind(struct transfer *)
{
	return run.behind = (run.choices & CHOICE_SLOW_PROVIDER) && !run.behind;
}

NOT_REACHED(request_time_owner)
NOT_REACHED(transfer_error)
NOT_REACHED(batch_status_read)
NOT_REACHED(create_encode)
NOT_REACHED(object_store)
NOT_REACHED(object_new_query)
NOT_REACHED(object_await_query)
NOT_REACHED(object_query_announce)
NOT_REACHED(object_fail_store)
NOT_REACHED(object_serve_object)
NOT_REACHED(provider_object_add)

/* ---- the twin of a line's model call: it takes the worker's view, and passes a request for one of two models ---- */

static const struct deployment_option *option_of(const struct json_parser *json, json_ref body)
{
	for (unsigned i = 0; i < countof(models); i++)
		if (slice_equal(chat_member_text(json, body, SLICE("model")), slice_of_string(models[i].id)))
			return &options[i];
	return NULL;
}

bool line_start(struct line *line, const struct call *batch, struct slice body)
{
	static const struct api_error unknown = {.status = 404, .message = SLICE_INIT("No model has this name.")};
	struct json_error error;

	assert(!line->call && json_parse(batch->request->worker->json, body, &error) == 0);
	run.line_body = iovec_of(body);
	line->call = (struct model_call *)&run; /* any pointer */
	line->option = option_of(batch->request->worker->json, 0);
	line->error = line->option ? NULL : &unknown;
	line->body = &run.line_body;
	line->body_count = 1;
	line->most_nusd = 1;
	line->busy = run.choices & CHOICE_BUSY_LINES;
	return true;
}

void line_end(struct line *line)
{
	assert(!line->busy);
	line->call = NULL;
}

/* ---- what the provider has got ---- */

static bool is_same_but_line_ends(struct slice given, struct slice sent)
{
	for (size_t i = 0; given.size == sent.size && i < given.size; i++)
		if (sent.data[i] != (given.data[i] == '\n' ? ' ' : given.data[i]))
			return false;
	return given.size == sent.size;
}

static void check_request(const struct json_parser *given, json_ref from, const struct json_parser *sent, json_ref to)
{
	const struct job_record *record = &run.call.record;
	bool is_file = run.call.kind == OBJECT_OPENAI_FILE;
	struct slice name = is_file ? SLICE("body") : SLICE("params");
	struct slice id = chat_member_text(sent, to, SLICE("custom_id"));
	json_ref body = json_member(sent, to, name);
	unsigned model = job_model_of_line(record, job_line_hash(record, id));
	enum api api;

	assert(json_count(sent, to) == (is_file ? 4 : 2));
	assert(id.data && slice_equal(id, chat_member_text(given, from, SLICE("custom_id"))));
	assert(is_same_but_line_ends(json_raw(given, json_member(given, from, name)), json_raw(sent, body)));
	assert(slice_equal(record->models[model].id, slice_of_string(option_of(sent, body)->model->id)));
	assert(!is_file || (envelope_find_api(chat_member_text(sent, to, SLICE("url")), &api) && api == record->api));
}

static void check_list(struct request *request, struct slice body, struct slice sent_body)
{
	const struct json_parser *given = fixture_parse(request, 0, body), *sent = fixture_parse(request, 1, sent_body);
	json_ref from, to;

	assert(given && sent && json_count(given, 0) == 1);
	from = json_member(given, 0, SLICE("requests"));
	to = json_member(sent, 0, SLICE("requests"));
	assert(from != JSON_NONE && json_count(given, from) == run.call.record.line_count);
	assert(json_count(sent, to) == run.call.record.line_count);
	to = json_first(sent, to);
	for (from = json_first(given, from); from != JSON_NONE; from = json_next(given, from), to = json_next(sent, to))
		check_request(given, from, sent, to);
}

static void check_lines(struct request *request, struct slice given_lines, struct slice sent_lines)
{
	uint64_t count = 0;

	while (given_lines.size) {
		struct slice line = slice_cut(&given_lines, '\n');
		const struct json_parser *given, *sent;

		line.size -= slice_ends_with(line, SLICE("\r"));
		if (!slice_trim(line).size)
			continue;
		given = fixture_parse(request, 0, line);
		sent = fixture_parse(request, 1, slice_cut(&sent_lines, '\n'));
		assert(given && sent);
		check_request(given, 0, sent, 0);
		count++;
	}
	assert(!sent_lines.size && count == run.call.record.line_count);
}

/* A file for which any part names the purpose "batch" must have passed as lines. */
static void check_form(struct request *request, struct slice body, struct slice sent_body)
{
	bool has_lines = run.call.intake->mode == INTAKE_LINES, is_batch = false;
	struct multipart_part from, to;
	struct multipart given, sent;
	unsigned file_count = 0;
	int more;

	multipart_init(&given, SLICE(BOUNDARY), body);
	multipart_init(&sent, SLICE(BOUNDARY), sent_body);
	while ((more = multipart_next(&given, &from)) == 1) {
		bool is_file = slice_equal(from.name, SLICE("file"));

		assert(multipart_next(&sent, &to) == 1 && slice_equal(from.name, to.name));
		file_count += is_file;
		is_batch |= slice_equal(from.name, SLICE("purpose")) && slice_equal(from.content, SLICE("batch"));
		if (is_file && has_lines)
			check_lines(request, from.content, to.content);
		else
			assert(slice_equal(from.content, to.content));
	}
	assert(more == 0 || given.count > MULTIPART_PARTS_MAX); /* a stream counts each side of the file by itself */
	assert(more || (multipart_next(&sent, &to) == 0 && file_count == 1));
	assert(more || has_lines == (is_batch && run.call.kind == OBJECT_OPENAI_FILE));
	assert(has_lines || slice_equal(body, sent_body));
}

/* ---- a run ---- */

/* Whatever holds the client back must end without it. */
static void give(struct slice bytes, bool last)
{
	struct line *line = &run.call.intake->line;
	char *piece = copy_of(bytes);

	intake_add(&run.call, slice_of(piece, bytes.size), last);
	free(piece);
	while (run.next == CALL_WAIT && run.paused) {
		assert(line->busy || run.behind);
		if (line->busy) {
			line->busy = false;
			line->done(line);
		} else {
			object_wake(&run.call);
		}
	}
}

static void finish(struct request *request, struct slice body)
{
	if (run.call.kind == OBJECT_ANTHROPIC_BATCH) {
		text_literal(run.sent, "]}");
		check_list(request, body, text_slice(run.sent));
	} else {
		assert(upload_finish(&run.call) == CALL_WAIT && run.complete);
		check_form(request, body, text_slice(run.sent));
	}
}

/* Leaves `sent` empty if the body is refused: which of several faults is met first depends on the pieces. */
static void upload(unsigned choices, struct slice body, struct cuts cuts, struct text *sent)
{
	static const enum provider_object_kind kinds[] = {
		OBJECT_OPENAI_FILE, OBJECT_OPENAI_FILE, OBJECT_ANTHROPIC_FILE, OBJECT_ANTHROPIC_BATCH};
	struct http_header type = {SLICE("content-type"), SLICE("multipart/form-data; boundary=" BOUNDARY)};
	struct request *request;

	fixture_reset();
	request = fixture_open_request(0);
	request->worker->pace.until_ns = UINT64_MAX; /* so that no line waits for its turn */
	request->http->head = (struct http_head){.headers = &type, .header_count = 1};
	memset(&run, 0, sizeof(run));
	run.choices = choices;
	run.sent = sent;
	run.next = CALL_WAIT;
	run.call.kind = kinds[choices & CHOICE_KIND];
	run.call.base.request = request;
	run.call.base.step = CALL_ATTEMPT;
	assert(intake_open(&run.call));
	for (size_t at = 0, size; at < body.size && run.next == CALL_WAIT; at += size) {
		size = cuts_next(&cuts, body.size - at);
		give(slice_of(body.data + at, size), false);
	}
	if (run.next == CALL_WAIT)
		give(SLICE(""), true);
	assert(run.next != CALL_WAIT && !sent->full);
	if (run.next == CALL_NEXT) {
		assert(run.call.intake->ended);
		finish(request, body);
	} else {
		assert(run.call.base.error.status / 100 == 4 && !run.complete);
		sent->size = 0;
	}
	fixture_close_request(request);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static char memory[2][SENT_BYTES_MAX];
	struct text whole = text_over(memory[0], SENT_BYTES_MAX), pieces = text_over(memory[1], SENT_BYTES_MAX);
	struct input input = {data, data + size};
	uint8_t choices = input_byte(&input), seed = input_byte(&input);

	if (size > FIXTURE_INPUT_BYTES_MAX)
		return 0;
	upload(choices, input_rest(&input), cuts_none(), &whole);
	upload(choices, input_rest(&input), cuts_drawn(seed), &pieces);
	expect_same(&whole, &pieces);
	return 0;
}
