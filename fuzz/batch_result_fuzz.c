/*
 * Fuzzes what a provider says of a batch, and the rows in which the gateway stores it. A result that failed costs
 * nothing, and one that was served is never free unless it says so. A file or batch that is taken has plain ids, and
 * comes back from its rows as it went in, to its owner alone. A job's row that is read is written and read alike.
 *
 * An input: a byte that chooses one of the four readers, a byte that chooses a kind or an API, then the reader's bytes.
 */
#include "fuzz/fixture.h"
#include "route/serve/batches/job.h"

#include <errno.h>

enum { ROWS_MAX = 2 * (1 + BATCH_FILES_MAX), RESERVED_NUSD = 1000 };

const char fixture_yaml[] =
	"providers: [{ name: a, kind: openai, base_url: 'http://127.0.0.1:1/v1', credentials: [{ api_key: k }] }]\n"
	"models: [{ id: m, provider: a, price: { input: 1, output: 2 } }]\n"
	"keys: [{ name: k, secret: k }]\n";

/* ---- a twin of the store: the rows of one table, in the order of their ids ---- */

static struct {
	struct arena *arena;
	struct record rows[ROWS_MAX];
	unsigned count;
} table;

static unsigned place_of(struct slice id)
{
	unsigned at = 0;

	while (at < table.count && slice_compare(table.rows[at].id, id) < 0)
		at++;
	return at;
}

static bool has_row(unsigned at, struct slice id)
{
	return at < table.count && slice_equal(table.rows[at].id, id);
}

int records_write_now(struct records_work *, const struct record *records, unsigned count)
{
	for (const struct record *record = records; record < records + count; record++) {
		unsigned at = place_of(record->id);

		if (has_row(at, record->id))
			memmove(&table.rows[at], &table.rows[at + 1], (--table.count - at) * sizeof(*record));
		if (!record->value.data)
			continue;
		assert(table.count < ROWS_MAX && record->id.size <= RECORD_ID_BYTES_MAX);
		memmove(&table.rows[at + 1], &table.rows[at], (table.count++ - at) * sizeof(*record));
		table.rows[at] = (struct record){
			.id = arena_copy(table.arena, record->id), .value = arena_copy(table.arena, record->value)};
	}
	return 0;
}

int records_get(const struct store *, enum record_table, struct slice id, char **value, size_t *size)
{
	unsigned at = place_of(id);

	*value = has_row(at, id) ? copy_of(table.rows[at].value) : NULL;
	*size = *value ? table.rows[at].value.size : 0;
	return *value ? 0 : -ENOENT;
}

int records_read(
	const struct store *, enum record_table, struct slice from, bool backwards, records_tell *tell, void *context)
{
	unsigned at = place_of(from);

	at -= backwards && !has_row(at, from);
	while (at < table.count && tell(context, table.rows[at].id, table.rows[at].value))
		at = backwards ? at - 1 : at + 1;
	return 0;
}

NOT_REACHED(records_read_sealed)
NOT_REACHED(records_work_start)
NOT_REACHED(records_write_start)

/* ---- results ---- */

static const struct deployment_option *only_option(const struct request *request)
{
	return request->snapshot->deployments->options;
}

static void read_result(struct request *request, unsigned choice, struct slice line)
{
	static const enum api apis[] = {
		API_CHAT_COMPLETIONS, API_RESPONSES, API_EMBEDDINGS, API_COMPLETIONS, API_MODERATIONS, API_MESSAGES};
	static struct poll poll;
	enum api api = apis[choice % countof(apis)];
	struct job job = {.record = {.kind = api == API_MESSAGES ? OBJECT_ANTHROPIC_BATCH : OBJECT_OPENAI_BATCH,
				  .api = api,
				  .models[0].reserved_nusd = RESERVED_NUSD}};
	const struct json_parser *json = fixture_parse(request, 0, line);
	struct slice id = json ? chat_member_text(json, 0, SLICE("custom_id")) : SLICE_NONE;
	struct receipt receipt = {0};
	struct result result;

	poll = (struct poll){.call.request = request, .job = &job, .transfer.option = only_option(request)};
	poll.models[0].settings = request->settings->models;
	result = result_read(&poll, arena_copy_padded(&request->arena, line), &request->arena);
	assert(result.unreadable == !id.data && (!id.data || result.hash == job_line_hash(&job.record, id)));
	result_charge(&poll, &result, 0, &request->arena, &receipt);
	assert(receipt.status >= 200 && receipt.status < 600 && receipt.provider_cost_nusd >= 0);
	if (receipt.status >= 300)
		assert(!receipt.provider_cost_nusd && receipt.error.code.size);
	else if (!result.response.data)
		assert(receipt.provider_cost_nusd == RESERVED_NUSD && receipt.cost_incomplete);
	else if (receipt.completion_tokens)
		assert(receipt.provider_cost_nusd > 0);
}

/* ---- files and batches ---- */

bool transfer_parse(const struct transfer *transfer)
{
	struct json_parser *json = transfer->request->worker->json;
	struct json_error error;

	return json_parse(json, text_slice(&transfer->body), &error) == 0 && json_is(json, 0, JSON_OBJECT);
}

static void check_stored(const struct provider_object *object)
{
	const struct object_owner other = object_owner_of(SLICE("other"), SLICE(""));
	struct provider_object found;
	char *memory;

	assert(provider_object_find(NULL, &other, object->id, &found, &memory) == -ENOENT);
	assert(provider_object_find(NULL, &object->owner, object->id, &found, &memory) == 0);
	assert(found.kind == object->kind && found.expires_s == object->expires_s);
	assert(slice_equal(found.id, object->id) && slice_equal(found.credential, object->credential));
	assert(slice_equal(found.purpose, object->purpose) && slice_equal(found.object, object->object));
	free(memory);
}

static unsigned count_listed(const struct provider_object *object, bool oldest_first)
{
	struct provider_object_page page = {
		.owner = object->owner, .kind = object->kind, .oldest_first = oldest_first, .limit = ROWS_MAX};
	int err = provider_object_list(NULL, &page);

	free(page.bytes);
	assert(!err || err == -EIO);
	return page.count;
}

static void check_named(struct request *request, const struct provider_object *object)
{
	const struct json_parser *json = fixture_parse(request, 0, object->object);

	assert(json && slice_equal(chat_member_text(json, 0, SLICE("id")), object->id));
	assert(object->id.size && strcspn(object->id.data, "/?#%.\"\\\r\n ") == object->id.size);
}

static void read_status(struct request *request, unsigned choice, struct slice body)
{
	struct batch_status status = {
		.object = {.owner = object_owner_of(SLICE("default"), SLICE("")),
			.kind = choice % PROVIDER_OBJECT_KINDS,
			.place = ulid_make(&request->worker->shard->rand, request->received_wall_ns)}};
	struct transfer transfer = {.request = request, .option = only_option(request)};
	struct provider_object *object = &status.object;
	struct records_work work = {.store = NULL};

	transfer.body = arena_text(&request->arena, body.size + BUFFER_PADDING_BYTES);
	text_add(&transfer.body, body);
	if (!batch_status_read(&status, &transfer))
		return;
	check_named(request, object);
	for (unsigned i = 0; i < status.file_count; i++)
		check_named(request, &status.files[i]);
	assert(provider_object_add(&work, object, NULL) == 0 && batch_status_save(&work, &status) == 0);
	check_stored(object);
	assert(count_listed(object, true) == 1 && count_listed(object, false) == 1);
	object->object = SLICE_NONE;
	assert(provider_object_update(&work, object) == 0 && count_listed(object, true) == 0);
	assert(provider_object_is_known(NULL, object->id) == 1);
}

/* The bytes take the place of an object's row. */
static void read_object_row(struct request *request, unsigned choice, struct slice row)
{
	struct provider_object object = {.place = ulid_make(&request->worker->shard->rand, request->received_wall_ns),
		.kind = choice % PROVIDER_OBJECT_KINDS,
		.id = SLICE("id"),
		.object = SLICE("{}")};
	struct records_work work = {.store = NULL};
	char *memory;
	int err;

	assert(provider_object_add(&work, &object, NULL) == 0);
	table.rows[0].value = row;
	count_listed(&object, true);
	err = provider_object_find(NULL, &(struct object_owner){{0}}, SLICE("id"), &object, &memory);
	assert(!err || err == -EIO || err == -ENOENT);
	table.count = 0;
	if (!err) {
		assert(provider_object_add(&work, &object, NULL) == 0);
		check_stored(&object);
	}
	free(memory);
}

/* ---- jobs ---- */

static struct slice encode(struct request *request, const struct job_record *record)
{
	return job_record_encode(record, arena_alloc(&request->arena, job_record_bytes(record)));
}

static void read_job_row(struct request *request, unsigned choice, struct slice row)
{
	struct job_record first, second;
	uint32_t by_model[JOB_MODELS_MAX], sum = 0;

	if (!job_record_decode(row, &first))
		return;
	assert(job_record_decode(encode(request, &first), &second));
	assert(slice_equal(encode(request, &first), encode(request, &second)));
	assert(second.line_count == first.line_count && second.cursor == first.cursor && second.seed == first.seed);
	assert(second.hash_sum == first.hash_sum && second.dearest_nusd == first.dearest_nusd);
	for (unsigned i = 0; i < first.model_count; i++)
		assert(slice_equal(second.models[i].id, first.models[i].id) &&
			second.models[i].reserved_nusd == first.models[i].reserved_nusd);
	assert(job_model_of_line(&first, first.hash_sum + choice) < first.model_count);
	job_count_lines(&first, by_model);
	for (unsigned i = 0; i < JOB_MODELS_MAX; i++)
		sum += by_model[i];
	assert(sum == first.line_count);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static void (*const readers[])(struct request *, unsigned, struct slice) = {
		read_result, read_status, read_object_row, read_job_row};
	struct input input = {data, data + size};
	uint8_t reader = input_byte(&input), choice = input_byte(&input);
	struct request *request;

	if (size > FIXTURE_INPUT_BYTES_MAX)
		return 0;
	fixture_reset();
	request = fixture_open_request(0);
	table.arena = &request->arena;
	table.count = 0;
	readers[reader % countof(readers)](request, choice, input_rest(&input));
	fixture_close_request(request);
	return 0;
}
