/*
 * Books the results of a batch that has ended: one receipt for each line, exactly once. The receipts are their own
 * record of that. Each one's reason begins with the batch's id, its own id ends in the hash of its line's custom_id,
 * and the job's row says where in the store they begin. So a booking that was cut off reads back what it had done, in
 * whatever order the provider sends the lines next time.
 *
 * A batch that is given up gets one more receipt for each model, in the same way: for what is left of its reservation.
 */
#include "route/serve/batches/job.h"

#include "route/settings/model_index.h"
#include "route/serve/batches/splitter.h"
#include "route/settings/models.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/param.h>

enum {
	GROUP_RECEIPTS = 128, /* are committed before more are appended, so that the journal keeps room for calls */
	ID_HASH_AT = 8,
	REASON_BYTES = 64 + API_ERROR_NAME_BYTES_MAX + OBJECT_ID_BYTES_MAX,
};

struct booking {
	struct poll *poll;
	uint64_t *booked; /* an open table of the lines' hashes */
	size_t capacity, count;
	int64_t earlier_nusd[JOB_MODELS_MAX]; /* what earlier bookings have booked */
	char job_id[ULID_TEXT_BYTES];
	struct store_query query;
	uint64_t end_cursor;
	unsigned next_file;
	uint64_t file_bytes; /* of the one that is being read */
	struct splitter lines;
	bool skipping; /* the rest of a line that is too long to be read */
	unsigned appended;
	struct booking_ticket {
		struct store_ticket ticket;
		struct poll *poll;
	} tickets[GROUP_RECEIPTS];
	struct receipt receipt;
};

void booking_free(struct booking *booking)
{
	if (booking)
		free(booking->booked);
}

/* Where the hash is, or would be. */
static size_t place_of(const struct booking *booking, uint64_t hash)
{
	size_t at = hash % booking->capacity;

	assert(booking->count < booking->capacity);
	while (booking->booked[at] && booking->booked[at] != hash)
		at = (at + 1) % booking->capacity;
	return at;
}

/* False: it was there. A provider that sends twice as many results as it got requests is not paid for more. */
static bool mark_booked(struct booking *booking, uint64_t hash)
{
	size_t at = place_of(booking, hash);

	if (booking->booked[at] || booking->count + 1 == booking->capacity)
		return false;
	booking->booked[at] = hash;
	booking->count++;
	return true;
}

/* The batch's id, or the job's if the provider never named one. */
static struct slice name_of(const struct booking *booking)
{
	struct slice batch_id = booking->poll->job->record.batch_id;

	return batch_id.size ? batch_id : slice_of(booking->job_id, sizeof(booking->job_id));
}

/* A search may find the batch after it was given up under the job's id. */
static struct slice present_name(const struct booking *booking, struct slice name)
{
	return slice_equal(name, slice_of(booking->job_id, sizeof(booking->job_id))) ? name_of(booking) : name;
}

/* ---- one line ---- */

static struct slice optional(struct slice text)
{
	return text.size ? text : SLICE_NONE;
}

/* A job records one name. Where it has several models, a line went to its model's deployment at the batch's credential.
 */
static struct slice upstream_model_of(const struct poll *poll, struct slice id)
{
	const struct deployment_option *option = poll->transfer.option;
	const struct model_settings *model = model_index_find(poll->call.request->snapshot->model_index, id);
	const struct job_record *record = &poll->job->record;

	if (record->upstream_model.size && record->model_count == 1)
		return record->upstream_model;
	for (unsigned i = 0; option && model && i < model->deployment_count; i++)
		if (model->deployments[i].provider == option->deployment->provider &&
			(!option->credential || credential_serves(option->credential, model, &model->deployments[i])))
			return slice_of_string(model->deployments[i].upstream_model);
	return SLICE_NONE;
}

static void fill_receipt(struct poll *poll, uint64_t hash, unsigned model, struct receipt *receipt)
{
	const struct job_record *record = &poll->job->record;
	const struct request *request = poll->call.request;
	const struct deployment_option *option = poll->transfer.option;

	memset(receipt, 0, offsetof(struct receipt, candidates));
	receipt->request_id = request->id;
	memcpy(receipt->request_id.bytes + ID_HASH_AT, &hash, sizeof(hash));
	receipt->wall_ns = request->received_wall_ns;
	receipt->node = request->worker->services->node;
	receipt->region = optional(slice_of_string(request->settings->region));
	receipt->workspace = record->workspace;
	receipt->team = optional(slice_of_string(request->key->team));
	receipt->key_id = record->key_id;
	receipt->user = optional(record->user);
	receipt->personal_key_id = optional(record->personal_key_id);
	receipt->tag_count = call_tags(&poll->call, receipt->tags);
	receipt->api = API_BATCH;
	receipt->strategy = receipt->bucket = SLICE("direct");
	receipt->requested_model = receipt->model = record->models[model].id;
	receipt->upstream_model = upstream_model_of(poll, receipt->model);
	if (option) {
		receipt->provider = slice_of_string(option->provider->name);
		receipt->credential =
			option->credential ? optional(slice_of_string(option->credential->name)) : SLICE_NONE;
	} else {
		receipt->credential = record->credential;
		receipt->provider = slice_cut(&receipt->credential, '/');
		receipt->credential = optional(receipt->credential);
	}
}

static void on_durable(struct store_ticket *ticket, int result)
{
	struct poll *poll = container_of(ticket, struct booking_ticket, ticket)->poll;

	poll->stopped |= result < 0;
	poll_replied(poll);
}

/* False also if a window has ended since the poll began. The next poll goes on, with receipts of the new window. */
static bool append(struct poll *poll, unsigned model)
{
	struct booking *booking = poll->booking;
	struct worker *worker = poll->call.request->worker;
	struct call_metrics *metrics = &poll->call.shard->metrics;
	struct booking_ticket *ticket = &booking->tickets[booking->appended++];
	const struct limit_subject *subject = poll->models[model].subject;
	int64_t nusd = receipt_total_nusd(&booking->receipt);
	uint64_t accounts[LIMIT_BUDGETS_MAX];
	int result;

	assert(booking->appended <= GROUP_RECEIPTS && model < poll->job->record.model_count);
	assert(nusd >= 0);
	*ticket = (struct booking_ticket){{.shard = worker->shard, .done = on_durable}, poll};
	booking->receipt.accounts = limit_subject_accounts(subject, accounts);
	if (!store_writable(worker->services->store) ||
		!limit_hold_is_at(&poll->job->holds[model], call_moment(&poll->call)))
		return false;
	result = store_append(worker->services->store, worker->shard, &booking->receipt, &ticket->ticket);
	if (result < 0)
		return false;
	poll->pending += result == 0;
	limit_hold_book(&poll->job->holds[model], worker->limits, subject, nusd);
	metric_add(&metrics->requests[API_BATCH][status_class(booking->receipt.status)], 1);
	metric_add(&metrics->cost_nusd, (uint64_t)nusd);
	return true;
}

/* Whether the download has ended within this line. */
static bool lacks_end(const struct poll *poll, struct slice line)
{
	const struct text *all = &poll->booking->lines.text;

	return line.data + line.size == all->data + all->size &&
	       line.size <= poll->call.request->settings->http.max_body_bytes;
}

/* False: the store takes no receipt. */
static bool book_line(struct poll *poll, struct slice line)
{
	const struct job_record *record = &poll->job->record;
	struct receipt *receipt = &poll->booking->receipt;
	LOCAL_TEXT(reason, REASON_BYTES);
	struct result result;
	struct arena arena;
	bool booked = true;

	arena_init(&arena, poll->call.request->arena.pool, REQUEST_ARENA_BYTES_MAX);
	result = result_read(poll, line, &arena);
	if (!(result.unreadable && lacks_end(poll, line)) && mark_booked(poll->booking, result.hash)) {
		unsigned model = job_model_of_line(record, result.hash);

		text_add(&reason, record->batch_id);
		text_string(&reason, result.unreadable ? ": a result that could not be read" : ": ");
		text_add(&reason, result.custom_id);
		fill_receipt(poll, result.hash, model, receipt);
		receipt->reason = text_slice(&reason);
		result_charge(poll, &result, model, &arena, receipt);
		booked = append(poll, model);
	}
	arena_fini(&arena);
	return booked;
}

/* ---- the results ---- */

static void read_next_file(struct poll *poll);

static int do_nothing(struct records_work *)
{
	return 0;
}

/* Any work waits for the receipts before it. */
static void await_commit(struct poll *poll, void (*then)(struct poll *poll))
{
	poll->booking->appended = 0;
	upstream_pause(&poll->transfer.upstream, true);
	poll_store(poll, do_nothing, then);
}

/* Takes the next line that is to be booked. Of one that is too long, that is its beginning. */
static enum split next_line(struct poll *poll, struct slice *line)
{
	struct booking *booking = poll->booking;
	enum split split;
	bool skipped;

	do {
		skipped = booking->skipping;
		split = splitter_next_line(&booking->lines, !poll->transfer.running, line);
		booking->skipping = split == SPLIT_MORE &&
				    (skipped || line->size > poll->call.request->settings->http.max_body_bytes);
		if (booking->skipping)
			splitter_drop(&booking->lines);
	} while (split == SPLIT_ITEM && (skipped || !line->size));
	return booking->skipping && !skipped ? SPLIT_ITEM : split;
}

static int save_file_size(struct records_work *work)
{
	const struct poll *poll = poll_of_work(work);

	return batch_status_save_size(
		work, &poll->status.files[poll->booking->next_file - 1], poll->booking->file_bytes);
}

static void end_file(struct poll *poll)
{
	if (poll->status.file_count)
		poll_store(poll, save_file_size, read_next_file);
	else
		read_next_file(poll);
}

static void book_lines(struct poll *poll)
{
	struct transfer *transfer = &poll->transfer;
	enum split split = SPLIT_ITEM;
	struct slice line;

	if (!transfer->running && !transfer_succeeded(transfer)) {
		poll_fail(poll, transfer->cause);
		return;
	}
	while (poll->booking->appended < GROUP_RECEIPTS && (split = next_line(poll, &line)) == SPLIT_ITEM) {
		if (!book_line(poll, line)) {
			poll_end(poll);
			return;
		}
	}
	if (split != SPLIT_MORE || poll->pending)
		await_commit(poll, split == SPLIT_END ? end_file : book_lines);
	else
		upstream_pause(&transfer->upstream, false);
}

static void on_results(struct transfer *transfer, struct slice piece)
{
	struct poll *poll = container_of(transfer, struct poll, transfer);

	poll->booking->file_bytes += piece.size;
	if (!splitter_add(&poll->booking->lines, &transfer->request->arena, piece))
		poll_fail(poll, "the gateway is out of memory");
	else if (!poll->pending)
		book_lines(poll);
}

static void read_next_file(struct poll *poll)
{
	const struct batch_status *status = &poll->status;
	unsigned file = poll->booking->next_file++;
	struct transfer_ask ask = {.kind = status->object.kind, .id = status->object.id, .suffix = SLICE("/results")};

	/* The first file has all that was served. */
	if ((file || !status->has_results) && poll->booking->count < status->result_count) {
		poll_fail(poll, "the provider has sent fewer results than it counts");
		return;
	}
	if (file == (ask.kind == OBJECT_OPENAI_BATCH ? status->file_count : 1)) {
		poll_drop_job(poll);
		return;
	}
	if (ask.kind == OBJECT_OPENAI_BATCH)
		ask = (struct transfer_ask){
			.kind = OBJECT_OPENAI_FILE, .id = status->files[file].id, .suffix = SLICE("/content")};
	poll->booking->file_bytes = 0;
	poll->transfer.data = on_results;
	poll_ask(poll, ask, book_lines);
}

/* ---- a batch that is given up ---- */

/* It stands in for a line's hash. A client cannot give a line the same one, since it does not know the seed. */
static uint64_t rest_hash(const struct job_record *record, unsigned model)
{
	return (job_line_hash(record, slice_of(&record->id, sizeof(record->id))) | JOB_MODELS_MAX) ^ model;
}

/*
 * Books what is left of the reservation, with 502 and `cost.incomplete`. That is 0 for a key without a budget. False:
 * the store takes no receipt.
 */
static bool book_rest_of_model(struct poll *poll, unsigned model)
{
	enum { WHOLE_PPM = 1000000 };
	const struct job_record *record = &poll->job->record;
	struct booking *booking = poll->booking;
	struct receipt *receipt = &booking->receipt;
	int64_t rest_nusd = MAX(record->models[model].reserved_nusd - booking->earlier_nusd[model], 0);
	LOCAL_TEXT(reason, REASON_BYTES);

	if (!mark_booked(booking, rest_hash(record, model)))
		return true;
	text_append(&reason, name_of(booking), ": the batch was given up");
	fill_receipt(poll, rest_hash(record, model), model, receipt);
	receipt->reason = text_slice(&reason);
	receipt->winner = receipt->model;
	receipt->status = 502;
	receipt->error = (struct receipt_error){.code = SLICE("upstream_error"),
		.message =
			SLICE("The results of this batch could not be had. The cost is the rest of its reservation.")};
	receipt->provider_cost_nusd = (int64_t)((__int128)rest_nusd * WHOLE_PPM / (WHOLE_PPM + record->fee_ppm));
	receipt->platform_fee_nusd = rest_nusd - receipt->provider_cost_nusd;
	receipt->cost_incomplete = true;
	cost_items_add(&receipt->items, COST_RESERVED, 1, (uint64_t)receipt->provider_cost_nusd);
	return append(poll, model);
}

/* The first model's receipt is written first, and tells a later booking that the results are paid for. */
static bool was_given_up(const struct booking *booking)
{
	return booking->booked[place_of(booking, rest_hash(&booking->poll->job->record, 0))] != 0;
}

static void book_rest(struct poll *poll)
{
	const struct job_record *record = &poll->job->record;
	bool lacks_lines = poll->booking->count < record->line_count || was_given_up(poll->booking);

	for (unsigned model = 0; lacks_lines && model < record->model_count; model++) {
		if (!book_rest_of_model(poll, model)) {
			poll_end(poll);
			return;
		}
	}
	poll_store(poll, do_nothing, poll_drop_job);
}

void booking_give_up(struct poll *poll)
{
	const struct booking *booking = poll->booking;
	bool lacks_only_errors = booking && booking->next_file > 1 && booking->count >= poll->status.result_count;

	poll->given_up = true;
	poll_store(poll, do_nothing, lacks_only_errors ? poll_drop_job : poll_book_if_ours);
}

/* ---- what was booked before ---- */

static void book_missing(struct poll *poll)
{
	if (poll->given_up || was_given_up(poll->booking))
		book_rest(poll);
	else
		read_next_file(poll);
}

/* Prints "BATCH_ID:", and the bytes of the line's hash and of its cost. */
static void print_line(const struct receipt *receipt, struct text *text)
{
	struct slice reason = receipt->reason;
	int64_t nusd = receipt_total_nusd(receipt);

	text_append(text, slice_cut(&reason, ':'), ":");
	text_add(text, slice_of(receipt->request_id.bytes + ID_HASH_AT, sizeof(uint64_t)));
	text_add(text, slice_of(&nusd, sizeof(nusd)));
}

static void on_followed(struct store_query *query)
{
	struct booking *booking = container_of(query, struct booking, query);
	struct poll *poll = booking->poll;
	struct slice rest = slice_of(query->json, query->result == 0 ? query->json_size : 0);

	while (rest.size) {
		struct slice batch_id = present_name(booking, slice_cut(&rest, ':'));
		uint64_t hash;
		int64_t nusd;

		memcpy(&hash, rest.data, sizeof(hash));
		memcpy(&nusd, rest.data + sizeof(hash), sizeof(nusd));
		rest = slice_after(rest, sizeof(hash) + sizeof(nusd) + strlen("\n"));
		if (slice_equal(batch_id, name_of(booking)) && mark_booked(booking, hash))
			booking->earlier_nusd[job_model_of_line(&poll->job->record, hash)] += nusd;
	}
	poll->stopped |= query->result < 0;
	store_query_fini(query);
	poll_replied(poll);
}

/* The cursor 0 finds the present. */
static void follow(struct poll *poll, uint64_t cursor, void (*then)(struct poll *poll))
{
	const struct worker *worker = poll->call.request->worker;
	struct store_query *query = &poll->booking->query;

	*query = (struct store_query){.shard = worker->shard,
		.done = on_followed,
		.kind = STORE_QUERY_FOLLOW,
		.cursor = cursor,
		.limit = STORE_LIST_MAX,
		.format = STORE_FORMAT_JSONL,
		.print = print_line};
	query->filter.equals[DIMENSION_KEY] = poll->job->record.key_id;
	query->filter.equals[DIMENSION_API] = receipt_api_name(API_BATCH);
	poll->then = then;
	poll->pending++;
	store_query_start(worker->services->store, query);
}

static void read_back(struct poll *poll)
{
	uint64_t cursor = poll->booking->query.next_cursor;

	if (cursor < poll->booking->end_cursor)
		follow(poll, cursor, read_back);
	else
		book_missing(poll);
}

static int save_row(struct records_work *work)
{
	const struct poll *poll = poll_of_work(work);
	const struct record row = job_row(&poll->job->record.id, poll->row);

	return records_write_now(work, &row, 1);
}

static void take_present(struct poll *poll)
{
	struct job_record record = poll->job->record;

	poll->booking->end_cursor = poll->booking->query.next_cursor;
	if (record.cursor) {
		follow(poll, record.cursor, read_back);
		return;
	}
	record.cursor = poll->booking->end_cursor;
	poll_store_record(poll, &record, save_row, book_missing);
}

/* It follows a work, so the present lies behind every receipt of an earlier booking. */
void booking_start(struct poll *poll)
{
	struct booking *booking = arena_zalloc(&poll->call.request->arena, sizeof(*booking));

	job_count_lines(&poll->job->record, poll->line_counts);
	booking_free(poll->booking);
	poll->booking = booking;
	if (booking) {
		booking->poll = poll;
		ulid_print(&poll->job->record.id, booking->job_id);
		booking->capacity = 2 * poll->job->record.line_count + 1;
		booking->booked = calloc(booking->capacity, sizeof(*booking->booked));
	}
	if (booking && booking->booked)
		follow(poll, 0, take_present);
	else
		poll_end(poll);
}
