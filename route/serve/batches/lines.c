/*
 * The lines of a batch on their way to the provider. Each request passes model/line.h. What stands around it is written
 * anew, so the provider cannot read anything there that the gateway has not. See intake.h.
 */
#include "route/serve/batches/intake.h"

#include "core/pack.h"
#include "route/metering/money/price_names.h"
#include "route/serve/call/guard_policy.h"
#include "route/serve/model/billing/side_calls.h"

#include <stdlib.h>
#include <sys/param.h>

enum { OPENAI_LINES_MAX = 50000, ANTHROPIC_LINES_MAX = 100000, FRAME_BYTES = 128, DROPPED_BYTES_MAX = 256 };
enum { ADVISORS_BYTES_MAX = 4096 }; /* several dozen models; any further one is priced when it is booked */

static bool is_file(const struct intake *intake)
{
	return intake->call->kind == OBJECT_OPENAI_FILE;
}

/* ---- errors ---- */

static struct slice copy(struct arena *arena, struct slice text)
{
	return text.data ? arena_copy(arena, text) : SLICE_NONE;
}

/* The error may lie in the line's own memory. */
static enum call_step fail_line(struct intake *intake, const struct api_error *error)
{
	struct object_call *call = intake->call;
	struct arena *arena = &call->base.request->arena;
	struct text message = arena_text(arena, FRAME_BYTES + error->message.size);

	text_string(&message, is_file(intake) ? "Line " : "requests.");
	text_u64(&message, is_file(intake) ? intake->line_number : intake->line_number - 1);
	text_append(&message, ": ", error->message);
	if (message.full)
		return object_fail_memory(call);
	return call_fail(&call->base, (struct api_error){.status = error->status,
					      .type = copy(arena, error->type),
					      .code = copy(arena, error->code),
					      .message = text_slice(&message),
					      .param = copy(arena, error->param),
					      .kind = copy(arena, error->kind),
					      .members = copy(arena, error->members),
					      .retry_after_s = error->retry_after_s,
					      .final = error->final,
					      .scope_name = copy(arena, error->scope_name),
					      .resets_at_ns = error->resets_at_ns,
					      .scope = error->scope});
}

static enum call_step refuse_line(struct intake *intake, struct slice message, struct slice param)
{
	const struct api_error error = api_error_of(400, SLICE("invalid_batch_line"), message, param);

	return fail_line(intake, &error);
}

/* ---- one line ---- */

/* Writes what precedes the request. False: out of memory. */
static bool open_envelope(struct intake *intake, const struct envelope *envelope)
{
	struct text *written = &intake->written;

	if (!arena_text_reserve(&intake->call->base.request->arena, written,
		    FRAME_BYTES + envelope->custom_id.size + envelope->url.size))
		return false;
	text_string(written, is_file(intake) || !intake->call->record.line_count ? "{" : ",{");
	text_append(written, "\"custom_id\":", envelope->custom_id);
	if (is_file(intake))
		text_append(written, ",\"method\":\"POST\",\"url\":", envelope->url);
	text_string(written, is_file(intake) ? ",\"body\":" : ",\"params\":");
	return true;
}

static enum call_step await_line(struct object_call *call)
{
	call->pending++;
	request_hold(call->base.request);
	return CALL_WAIT;
}

static enum call_step check_line(struct intake *intake)
{
	const struct envelope *envelope = &intake->envelope;
	struct object_call *call = intake->call;

	if (envelope->lacks_memory)
		return object_fail_memory(call);
	if (envelope->problem.data)
		return refuse_line(intake, envelope->problem, envelope->param);
	if (is_file(intake) && call->record.line_count && envelope->api != intake->line.api)
		return refuse_line(intake, SLICE("All lines of a file need the same 'url'."), SLICE("url"));
	if (!labels_check_custom_id(intake))
		return fail_line(intake, &call->base.error);
	if (is_file(intake))
		intake->line.api = envelope->api;
	intake->line.betas = call->transfer.anthropic_beta;
	if (!open_envelope(intake, envelope) || !line_start(&intake->line, &call->base, envelope->body))
		return object_fail_memory(call);
	intake->stage = LINE_CHECKING;
	return intake->line.busy ? await_line(call) : CALL_NEXT;
}

/* The parser is closed here too, since freeing a large view takes time. */
static void read_large(struct offload_job *job)
{
	struct intake *intake = container_of(job, struct intake, reading);

	envelope_read(&intake->envelope, intake->reader);
	json_parser_close(intake->reader);
}

static void on_large_read(struct offload_job *job)
{
	object_replied(container_of(job, struct intake, reading)->call);
}

/* The request itself is not lent to the thread, since its body goes on arriving. */
static enum call_step offload_large(struct intake *intake)
{
	struct request *request = intake->call->base.request;
	struct worker *worker = request->worker;

	intake->reader = json_parser_open_like(worker->json);
	if (!intake->reader)
		return object_fail_memory(intake->call);
	intake->stage = LINE_READING;
	intake->reading = (struct offload_job){.run = read_large, .done = on_large_read};
	offload_start_for(&worker->services->offload, &worker->pace, request_time_owner(request), &intake->reading);
	return await_line(intake->call);
}

enum call_step lines_begin_one(struct intake *intake, struct slice line)
{
	struct object_call *call = intake->call;
	const struct request *request = call->base.request;

	intake->line_number++;
	if (!slice_trim(line).size)
		return CALL_NEXT;
	if (call->record.line_count == (is_file(intake) ? OPENAI_LINES_MAX : ANTHROPIC_LINES_MAX))
		return refuse_line(intake,
			SLICE("A batch of OpenAI has at most 50,000 requests, and one of Anthropic 100,000."),
			SLICE_NONE);
	intake->envelope = (struct envelope){.line = line,
		.of_file = is_file(intake),
		.values_max = request->settings->http.max_json_values,
		.record = &call->record};
	if (line.size >= OFFLOAD_BYTES)
		return offload_large(intake);
	envelope_read(&intake->envelope, request->worker->json);
	return check_line(intake);
}

/* False: out of memory. */
static bool keep_advisor_price(struct intake *intake)
{
	struct request *request = intake->call->base.request;
	struct slice name = slice_of(intake->envelope.advisor, intake->envelope.advisor_bytes), bytes;
	const struct price_settings *price;

	if (!name.size || intake->advisors.size > ADVISORS_BYTES_MAX ||
		job_advisor_price(text_slice(&intake->advisors), name).size)
		return true;
	price = price_of_name(request->settings, intake->line.option->deployment, name);
	if (!price)
		return true;
	bytes = job_price_encode(price, request->received_wall_ns, &request->arena);
	return bytes.data && job_add_string(&intake->advisors, name, &request->arena) &&
	       job_add_string(&intake->advisors, bytes, &request->arena);
}

/* False: out of memory. */
static bool keep_prices(struct intake *intake, struct job_model *model)
{
	struct request *request = intake->call->base.request;
	const struct deployment_option *option = intake->line.option;

	if (!model->price.data)
		model->price = job_price_encode(deployment_price(option->model, option->deployment),
			request->received_wall_ns, &request->arena);
	return model->price.data && keep_advisor_price(intake);
}

/* A file that names too many gets the empty name, which no list allows. False: out of memory. */
static bool keep_side_model(struct intake *intake, struct slice name)
{
	struct text *names = &intake->side_models;
	struct unpacker u = unpacker_over(text_slice(names));

	if (intake->side_model_count >= SIDE_MODELS_MAX)
		name = SLICE("");
	while (unpack_has_more(&u))
		if (slice_equal(unpack_string(&u), name))
			return true;
	intake->side_model_count++;
	return job_add_string(names, name, &intake->call->base.request->arena);
}

/* False: out of memory. */
static bool keep_checks(struct intake *intake)
{
	const struct side_models *models = intake->line.side_models;

	intake->call->record.checks.names_unowned |= intake->line.names_unowned;
	for (unsigned i = 0; models && i < models->count; i++)
		if (!keep_side_model(intake, models->list[i].name))
			return false;
	return true;
}

/* Names beyond the bound are left out. */
static void keep_dropped(struct intake *intake)
{
	struct text *all = &intake->call->dropped;

	for (struct slice rest = intake->line.dropped; rest.size;) {
		struct slice name = slice_cut(&rest, ',');

		if (!all->data)
			*all = arena_text(&intake->call->base.request->arena, DROPPED_BYTES_MAX);
		if (slice_lists(text_slice(all), ',', name) || all->size + name.size >= all->capacity)
			continue;
		text_append(all, all->size ? "," : "", name);
	}
}

static void count_tokens(struct job_tokens *tokens, const struct line *line)
{
	tokens->prompt += line->most.prompt_tokens;
	tokens->output += line->most.completion_tokens;
	tokens->longest_prompt = MAX(tokens->longest_prompt, line->most.prompt_tokens);
	tokens->longest_output = MAX(tokens->longest_output, line->most.completion_tokens);
	tokens->extras |= line->most.extras;
	tokens->has_side_calls |= line->has_side_calls;
}

static enum call_step count_line(struct intake *intake)
{
	struct job_record *record = &intake->call->record;
	struct slice id = slice_of_string(intake->line.option->model->id);
	unsigned model = 0;
	uint64_t entry;

	while (model < record->model_count && !slice_equal(record->models[model].id, id))
		model++;
	if (model == (is_file(intake) ? 1 : JOB_MODELS_MAX))
		return refuse_line(intake, SLICE("A batch of OpenAI has one model, and one of Anthropic at most 16."),
			SLICE("model"));
	if (!arena_text_reserve(&intake->call->base.request->arena, &intake->entries, sizeof(entry)) ||
		!keep_prices(intake, &record->models[model]) || !keep_checks(intake))
		return object_fail_memory(intake->call);
	entry = job_mixed_entry(intake->envelope.hash, model);
	text_add(&intake->entries, slice_of(&entry, sizeof(entry)));
	record->hash_sum += intake->envelope.hash;
	record->model_count = MAX(record->model_count, model + 1);
	record->models[model].id = id;
	record->models[model].reserved_nusd += MAX(intake->line.most_nusd, 0);
	if (intake->line.most_nusd >= 0)
		count_tokens(&record->tokens, &intake->line);
	record->dearest_nusd =
		record->line_count++ ? MAX(record->dearest_nusd, intake->line.most_nusd) : intake->line.most_nusd;
	return CALL_NEXT;
}

static enum call_step accept_line(struct intake *intake)
{
	enum call_step next = intake->line.error ? fail_line(intake, intake->line.error) : count_line(intake);

	if (next != CALL_NEXT)
		return next;
	keep_dropped(intake);
	intake->call->transfer.option = intake->line.option;
	intake->stage = LINE_PASSING;
	intake->passed_pieces = 0;
	intake->passed_bytes = 0;
	return intake_connect(intake) == CALL_NEXT ? CALL_NEXT : CALL_FAIL;
}

/* Adds the next bytes of the request to intake->written. False: out of memory. */
static bool fill_window(struct intake *intake)
{
	const struct line *line = &intake->line;
	struct text *written = &intake->written;

	while (intake->passed_pieces < line->body_count && written->size < TRANSFER_WINDOW_BYTES) {
		const struct iovec *piece = &line->body[intake->passed_pieces];
		struct slice part = slice_after(slice_of(piece->iov_base, piece->iov_len), intake->passed_bytes);

		part.size = MIN(part.size, TRANSFER_WINDOW_BYTES - written->size);
		if (!arena_text_reserve(&intake->call->base.request->arena, written, part.size + strlen("}\n")))
			return false;
		text_add(written, part);
		intake->passed_bytes += part.size;
		if (intake->passed_bytes == piece->iov_len) {
			intake->passed_pieces++;
			intake->passed_bytes = 0;
		}
	}
	return true;
}

/* A hook's reply may have line ends, which in JSON are only ever white space. */
static enum call_step pass_window(struct intake *intake)
{
	struct text *written = &intake->written;

	if (!fill_window(intake))
		return object_fail_memory(intake->call);
	for (char *at = written->data; (at = memchr(at, '\n', (size_t)(written->data + written->size - at)));)
		*at = ' ';
	if (intake->passed_pieces == intake->line.body_count) {
		text_string(written, is_file(intake) ? "}\n" : "}");
		line_end(&intake->line);
		intake->stage = LINE_NONE;
	}
	if (!transfer_write(&intake->call->transfer, text_slice(written)))
		return object_fail_memory(intake->call);
	written->size = 0;
	return CALL_NEXT;
}

enum call_step lines_go_on(struct intake *intake)
{
	static enum call_step (*const stages[])(struct intake *) = {
		[LINE_READING] = check_line, [LINE_CHECKING] = accept_line, [LINE_PASSING] = pass_window};

	return stages[intake->stage](intake);
}

/* ---- all of them ---- */

static enum call_step record_checks(struct intake *intake)
{
	struct object_call *call = intake->call;
	const struct guard_policy policy = call_guard_policy(&call->base);
	struct file_checks *checks = &call->record.checks;

	checks->recorded = true;
	checks->side_models = text_slice(&intake->side_models);
	checks->demands = demands_encode(&policy, &call->base.request->arena);
	return checks->demands.data ? CALL_NEXT : object_fail_memory(call);
}

/* A radix sort, since qsort() would hold the shard for 10 ms. `spare` has room for as many. */
static void sort_entries(uint64_t *entries, uint64_t *spare, size_t count)
{
	enum { DIGIT_BITS = 11, DIGITS = 1 << DIGIT_BITS, PASSES = 6 /* even, so that the last one fills `entries` */ };

	for (unsigned pass = 0; pass < PASSES; pass++) {
		const uint64_t *from = pass % 2 ? spare : entries;
		uint64_t *to = pass % 2 ? entries : spare;
		uint32_t starts[DIGITS + 1] = {0};

		for (size_t i = 0; i < count; i++)
			starts[(from[i] >> pass * DIGIT_BITS) % DIGITS + 1]++;
		for (unsigned digit = 1; digit < DIGITS; digit++)
			starts[digit] += starts[digit - 1];
		for (size_t i = 0; i < count; i++)
			to[starts[(from[i] >> pass * DIGIT_BITS) % DIGITS]++] = from[i];
	}
}

/* Results are told apart by their custom_id, so two requests with one would be billed as one. */
enum call_step lines_close(struct intake *intake)
{
	struct object_call *call = intake->call;
	struct job_record *record = &call->record;
	uint64_t *entries = (uint64_t *)(void *)intake->entries.data, *spare;
	struct packer mixed = packer_over(entries, intake->entries.size);

	if (!record->line_count)
		return object_refuse(call, SLICE("invalid_batch_line"), SLICE("The file has no lines."), SLICE("file"));
	spare = arena_alloc(&call->base.request->arena, intake->entries.size);
	if (!spare)
		return object_fail_memory(call);
	sort_entries(entries, spare, record->line_count);
	for (size_t i = 1; i < record->line_count; i++)
		if (entries[i] / JOB_MODELS_MAX == entries[i - 1] / JOB_MODELS_MAX)
			return object_refuse(call, SLICE("duplicate_custom_id"),
				SLICE("Two requests of the batch have the same 'custom_id'."), SLICE("custom_id"));
	for (size_t i = 0; i < record->line_count; i++)
		if (entries[i] % JOB_MODELS_MAX)
			pack_u64(&mixed, entries[i]);
	record->mixed = packed(&mixed);
	record->advisors = text_slice(&intake->advisors);
	record->fee_ppm = call_fee_ppm(&call->base);
	record->upstream_model = slice_of_string(intake->line.option->deployment->upstream_model);
	record->api = intake->line.api;
	record->key_id = slice_of_string(call->base.request->key->id);
	return record_checks(intake);
}
