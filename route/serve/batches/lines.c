/*
 * The lines of a batch on their way to the provider. Each request passes model/line.h. What stands around it is written
 * anew, so the provider cannot read anything there that the gateway has not. See intake.h.
 */
#include "route/serve/batches/intake.h"

#include "core/array.h"
#include "core/pack.h"
#include "proto/llm/known/tools.h"
#include "route/metering/money/price_names.h"

#include <stdlib.h>
#include <sys/param.h>

enum { OPENAI_LINES_MAX = 50000, ANTHROPIC_LINES_MAX = 100000, CUSTOM_ID_BYTES_MAX = 4096, FRAME_BYTES = 128 };
enum { ADVISORS_BYTES_MAX = 4096 }; /* several dozen models; any further one is priced when it is booked */

static bool is_file(const struct intake *intake)
{
	return intake->call->kind == OBJECT_OPENAI_FILE;
}

bool lines_find_api(struct slice url, enum api *api)
{
	static const struct {
		const char *path;
		enum api api;
	} rows[] = {{"/chat/completions", API_CHAT_COMPLETIONS}, {"/responses", API_RESPONSES},
		{"/embeddings", API_EMBEDDINGS}, {"/completions", API_COMPLETIONS}, {"/moderations", API_MODERATIONS}};

	if (slice_starts_with(url, SLICE("/v1/"))) /* Azure's clients leave it out */
		url = slice_after(url, strlen("/v1"));
	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		*api = rows[i].api;
		if (slice_equal(url, slice_of_string(rows[i].path)))
			return true;
	}
	return false;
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
	text_literal(&message, ": ");
	text_add(&message, error->message);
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
					      .scope = error->scope});
}

static enum call_step refuse_line(struct intake *intake, struct slice message, struct slice param)
{
	const struct api_error error = api_error_of(400, SLICE("invalid_batch_line"), message, param);

	return fail_line(intake, &error);
}

/* ---- one line ---- */

static enum call_step read_url(struct intake *intake, const struct json_parser *json)
{
	enum api api;

	if (!slice_equal(chat_member_text(json, 0, SLICE("method")), SLICE("POST")))
		return refuse_line(intake, SLICE("'method' has to be \"POST\"."), SLICE("method"));
	if (!lines_find_api(chat_member_text(json, 0, SLICE("url")), &api))
		return refuse_line(intake,
			SLICE("'url' has to be /v1/chat/completions, /v1/responses, /v1/embeddings, /v1/completions or "
			      "/v1/moderations."),
			SLICE("url"));
	if (intake->call->record.line_count && api != intake->line.api)
		return refuse_line(intake, SLICE("All lines of a file need the same 'url'."), SLICE("url"));
	intake->line.api = api;
	return CALL_NEXT;
}

/* Writes what precedes the request. False: out of memory. */
static bool open_envelope(struct intake *intake, const struct json_parser *json, struct slice custom_id)
{
	struct text *written = &intake->written;

	written->size = 0;
	if (!arena_text_reserve(&intake->call->base.request->arena, written, FRAME_BYTES + custom_id.size))
		return false;
	text_string(written, is_file(intake) || !intake->call->record.line_count ? "{" : ",{");
	text_literal(written, "\"custom_id\":");
	text_add(written, custom_id);
	if (is_file(intake)) {
		text_literal(written, ",\"method\":\"POST\",\"url\":");
		text_json(written, chat_member_text(json, 0, SLICE("url")));
	}
	text_string(written, is_file(intake) ? ",\"body\":" : ",\"params\":");
	return true;
}

static void note_tool(void *name, const struct json_parser *json, json_ref tool)
{
	if (tool_runner_of(json, tool) == TOOL_ADVISOR)
		*(struct slice *)name = chat_member_text(json, tool, SLICE("model"));
}

/* A request has at most one. It takes the shard's parser. False: out of memory. */
static bool note_advisor(struct intake *intake, struct slice body)
{
	struct request *request = intake->call->base.request;
	struct slice name = SLICE_NONE;
	struct json_error error;

	if (slice_contains(body, SLICE("advisor")) && json_parse(request->worker->json, body, &error) == 0)
		tools_walk(&(struct tool_walk){request->worker->json, note_tool, &name, NULL});
	intake->advisor.size = 0;
	if (!name.size)
		return true;
	if (!arena_text_reserve(&request->arena, &intake->advisor, name.size))
		return false;
	text_add(&intake->advisor, name);
	return true;
}

enum call_step lines_begin_one(struct intake *intake, struct slice line)
{
	struct object_call *call = intake->call;
	struct json_parser *json = call->base.request->worker->json;
	struct slice body_name = is_file(intake) ? SLICE("body") : SLICE("params");
	struct json_error error;
	json_ref custom_id, body;
	struct slice request;

	intake->line_number++;
	if (!slice_trim(line).size)
		return CALL_NEXT;
	if (call->record.line_count == (is_file(intake) ? OPENAI_LINES_MAX : ANTHROPIC_LINES_MAX))
		return refuse_line(intake,
			SLICE("A batch of OpenAI has at most 50,000 requests, and one of Anthropic 100,000."),
			SLICE_NONE);
	if (json_parse_bounded(json, line, call->base.request->settings->http.max_json_values, &error) < 0)
		return refuse_line(intake, SLICE("This is not JSON, or it has too many values."), SLICE_NONE);
	custom_id = json_member(json, 0, SLICE("custom_id"));
	body = json_member(json, 0, body_name);
	if (!json_is(json, custom_id, JSON_STRING) || json_raw(json, custom_id).size > CUSTOM_ID_BYTES_MAX)
		return refuse_line(
			intake, SLICE("'custom_id' has to be a string of at most 4 kB."), SLICE("custom_id"));
	if (!json_is(json, body, JSON_OBJECT))
		return refuse_line(intake, SLICE("This field has to be an object: the request."), body_name);
	if (is_file(intake) && read_url(intake, json) != CALL_NEXT)
		return CALL_FAIL;
	request = json_raw(json, body);
	intake->hash = job_line_hash(&call->record, json_string(json, custom_id));
	if (!open_envelope(intake, json, json_raw(json, custom_id)) || !note_advisor(intake, request) ||
		!line_start(&intake->line, &call->base, request))
		return object_fail_memory(call);
	if (!intake->line.busy)
		return lines_end_one(intake);
	call->pending++;
	request_hold(call->base.request);
	return CALL_WAIT;
}

/* False: out of memory. */
static bool keep_advisor_price(struct intake *intake)
{
	struct request *request = intake->call->base.request;
	struct slice name = text_slice(&intake->advisor), bytes;
	const struct price_settings *price;

	if (!name.size || intake->advisors.size > ADVISORS_BYTES_MAX ||
		job_advisor_price(text_slice(&intake->advisors), name).size)
		return true;
	price = price_of_name(request->settings, intake->line.option->deployment, name);
	if (!price)
		return true;
	bytes = job_price_encode(price, request->received_wall_ns, &request->arena);
	return bytes.data && job_add_advisor(&intake->advisors, name, bytes, &request->arena);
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
		!keep_prices(intake, &record->models[model]))
		return object_fail_memory(intake->call);
	entry = job_mixed_entry(intake->hash, model);
	text_add(&intake->entries, slice_of(&entry, sizeof(entry)));
	record->hash_sum += intake->hash;
	record->model_count = MAX(record->model_count, model + 1);
	record->models[model].id = id;
	record->models[model].reserved_nusd += MAX(intake->line.most_nusd, 0);
	if (intake->line.most_nusd >= 0)
		count_tokens(&record->tokens, &intake->line);
	record->dearest_nusd =
		record->line_count++ ? MAX(record->dearest_nusd, intake->line.most_nusd) : intake->line.most_nusd;
	return CALL_NEXT;
}

/* A hook's reply may have line ends, which in JSON are only ever white space. */
static enum call_step pass_line(struct intake *intake)
{
	struct object_call *call = intake->call;
	const struct line *line = &intake->line;
	struct text *written = &intake->written;

	call->transfer.option = line->option;
	if (intake_connect(intake) != CALL_NEXT)
		return CALL_FAIL;
	if (!arena_text_reserve(&call->base.request->arena, written, iovec_bytes(line->body, line->body_count) + 2))
		return object_fail_memory(call);
	text_add_pieces(written, line->body, line->body_count);
	for (char *at = written->data; (at = memchr(at, '\n', (size_t)(written->data + written->size - at)));)
		*at = ' ';
	text_string(written, is_file(intake) ? "}\n" : "}");
	return transfer_write(&call->transfer, text_slice(written)) ? CALL_NEXT : object_fail_memory(call);
}

enum call_step lines_end_one(struct intake *intake)
{
	enum call_step next = intake->line.error ? fail_line(intake, intake->line.error) : count_line(intake);

	if (next == CALL_NEXT)
		next = pass_line(intake);
	line_end(&intake->line);
	return next;
}

/* ---- all of them ---- */

/* Results are told apart by their custom_id, so two requests with one would be billed as one. */
enum call_step lines_close(struct intake *intake)
{
	struct object_call *call = intake->call;
	struct job_record *record = &call->record;
	uint64_t *entries = (uint64_t *)(void *)intake->entries.data;
	struct packer mixed = packer_over(entries, intake->entries.size);

	if (!record->line_count)
		return object_refuse(call, SLICE("invalid_batch_line"), SLICE("The file has no lines."), SLICE("file"));
	qsort(entries, record->line_count, sizeof(*entries), array_compare_u64);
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
	return CALL_NEXT;
}
