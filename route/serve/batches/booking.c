/*
 * Books the results of a batch that has ended: one receipt for each line, exactly once. The receipts are their own
 * record of that. Each one's reason begins with the batch's id, its own id ends in the hash of its line's custom_id,
 * and the job's row says where in the store they begin. So a booking that was cut off reads back what it had done, in
 * whatever order the provider sends the lines next time.
 */
#include "route/serve/batches/job.h"

#include "route/serve/batches/splitter.h"

#include <stdlib.h>

enum {
	GROUP_RECEIPTS = 128, /* are committed before more are appended, so that the journal keeps room for calls */
	ID_HASH_AT = 8,
	REASON_BYTES = 64 + API_ERROR_NAME_BYTES_MAX + OBJECT_ID_BYTES_MAX,
};

struct booking {
	struct round *round;
	uint64_t *booked; /* an open table of the lines' hashes */
	size_t capacity, count;
	struct store_query query;
	uint64_t end_cursor;
	unsigned next_file;
	struct splitter lines;
	bool skipping; /* the rest of a line that is too long to be read */
	unsigned appended;
	struct booking_ticket {
		struct store_ticket ticket;
		struct round *round;
	} tickets[GROUP_RECEIPTS];
	struct receipt receipt;
};

void booking_free(struct booking *booking)
{
	if (booking)
		free(booking->booked);
}

/* False: it was there. A provider that sends twice as many results as it got requests is not paid for more. */
static bool mark_booked(struct booking *booking, uint64_t hash)
{
	size_t at = hash % booking->capacity;

	while (booking->booked[at] && booking->booked[at] != hash)
		at = (at + 1) % booking->capacity;
	if (booking->booked[at] || booking->count + 1 == booking->capacity)
		return false;
	booking->booked[at] = hash;
	booking->count++;
	return true;
}

/* ---- one line ---- */

static struct slice optional(struct slice text)
{
	return text.size ? text : SLICE_NONE;
}

static void fill_receipt(struct round *round, const struct result *result, unsigned model, struct receipt *receipt)
{
	const struct job_record *record = &round->job->record;
	const struct request *request = round->call.request;
	const struct deployment_option *option = round->errand.option;

	memset(receipt, 0, offsetof(struct receipt, candidates));
	receipt->request_id = request->id;
	memcpy(receipt->request_id.bytes + ID_HASH_AT, &result->hash, sizeof(result->hash));
	receipt->wall_ns = request->received_wall_ns;
	receipt->node = request->worker->services->node;
	receipt->region = optional(slice_of_string(request->settings->region));
	receipt->workspace = record->workspace;
	receipt->team = optional(slice_of_string(request->key->team));
	receipt->key_id = record->key_id;
	receipt->user = optional(record->user);
	receipt->tag_count = call_tags(&round->call, receipt->tags);
	receipt->api = API_BATCH;
	receipt->strategy = receipt->bucket = SLICE("direct");
	receipt->requested_model = receipt->model = record->models[model].id;
	receipt->provider = slice_of_string(option->provider->name);
	receipt->credential = option->credential ? optional(slice_of_string(option->credential->name)) : SLICE_NONE;
}

static void on_durable(struct store_ticket *ticket, int result)
{
	struct round *round = container_of(ticket, struct booking_ticket, ticket)->round;

	round->stopped |= result < 0;
	round_replied(round);
}

static bool append(struct round *round, unsigned model)
{
	struct booking *booking = round->booking;
	struct worker *worker = round->call.request->worker;
	struct call_metrics *metrics = &round->call.shard->metrics;
	struct booking_ticket *ticket = &booking->tickets[booking->appended++];
	const struct limit_subject *subject = round->models[model].subject;
	int64_t nusd = receipt_total_nusd(&booking->receipt);
	uint64_t accounts[LIMIT_BUDGETS_MAX];
	int result;

	*ticket = (struct booking_ticket){{.shard = worker->shard, .done = on_durable}, round};
	booking->receipt.accounts = limit_subject_accounts(subject, accounts);
	if (!store_writable(worker->services->store))
		return false;
	result = store_append(worker->services->store, worker->shard, &booking->receipt, &ticket->ticket);
	if (result < 0)
		return false;
	round->pending += result == 0;
	limit_hold_book(&round->job->holds[model], worker->limits, subject, nusd);
	metric_add(&metrics->requests[API_BATCH][status_class(booking->receipt.status)], 1);
	metric_add(&metrics->cost_nusd, (uint64_t)nusd);
	return true;
}

/* Whether the download has ended within this line. */
static bool lacks_end(const struct round *round, struct slice line)
{
	const struct text *all = &round->booking->lines.text;

	return line.data + line.size == all->data + all->size &&
	       line.size <= round->call.request->settings->http.max_body_bytes;
}

/* False: the store takes no receipt. */
static bool book_line(struct round *round, struct slice line)
{
	const struct job_record *record = &round->job->record;
	struct receipt *receipt = &round->booking->receipt;
	char memory[REASON_BYTES];
	struct text reason = text_over(memory, sizeof(memory));
	struct result result;
	struct arena arena;
	bool booked = true;

	arena_init(&arena, round->call.request->arena.pool, REQUEST_ARENA_BYTES_MAX);
	result = result_read(round, line, &arena);
	if (!(result.unreadable && lacks_end(round, line)) && mark_booked(round->booking, result.hash)) {
		unsigned model = job_model_of_line(record, result.hash);

		text_add(&reason, record->batch_id);
		text_string(&reason, result.unreadable ? ": a result that could not be read" : ": ");
		text_add(&reason, result.custom_id);
		fill_receipt(round, &result, model, receipt);
		receipt->reason = text_slice(&reason);
		result_charge(round, &result, model, &arena, receipt);
		booked = append(round, model);
	}
	arena_fini(&arena);
	return booked;
}

/* ---- the results ---- */

static void read_next_file(struct round *round);

static int do_nothing(struct records_work *work)
{
	(void)work;
	return 0;
}

static void book_lines(struct round *round);

/* Any work waits for the receipts before it. */
static void await_commit(struct round *round, void (*then)(struct round *round))
{
	round->booking->appended = 0;
	if (round->errand.running)
		http_call_pause(&round->errand.http);
	round_store(round, do_nothing, then);
}

/* Takes the next line that is to be booked. Of one that is too long, that is its beginning. */
static enum split next_line(struct round *round, struct slice *line)
{
	struct booking *booking = round->booking;
	enum split split;
	bool skipped;

	do {
		skipped = booking->skipping;
		split = splitter_next_line(&booking->lines, !round->errand.running, line);
		booking->skipping = split == SPLIT_MORE &&
				    (skipped || line->size > round->call.request->settings->http.max_body_bytes);
		if (booking->skipping)
			splitter_drop(&booking->lines);
	} while (split == SPLIT_ITEM && (skipped || !line->size));
	return booking->skipping && !skipped ? SPLIT_ITEM : split;
}

static void book_lines(struct round *round)
{
	struct errand *errand = &round->errand;
	enum split split = SPLIT_ITEM;
	struct slice line;

	if (!errand->running && !errand_succeeded(errand)) {
		round_fail(round, errand->cause);
		return;
	}
	while (round->booking->appended < GROUP_RECEIPTS && (split = next_line(round, &line)) == SPLIT_ITEM) {
		if (!book_line(round, line)) {
			round_end(round);
			return;
		}
	}
	if (split != SPLIT_MORE || round->pending)
		await_commit(round, split == SPLIT_END ? read_next_file : book_lines);
	else
		http_call_resume(&errand->http);
}

static void on_results(struct errand *errand, struct slice piece)
{
	struct round *round = container_of(errand, struct round, errand);

	if (!splitter_add(&round->booking->lines, &errand->request->arena, piece))
		round_fail(round, "the gateway is out of memory");
	else if (!round->pending)
		book_lines(round);
}

static void read_next_file(struct round *round)
{
	const struct news *news = &round->news;
	unsigned file = round->booking->next_file++;
	struct errand_ask ask = {.kind = news->object.kind, .id = news->object.id, .suffix = SLICE("/results")};

	/* The first file has all that was served. */
	if ((file || !news->has_results) && round->booking->count < news->result_count) {
		round_fail(round, "the provider has sent fewer results than it counts");
		return;
	}
	if (file == (ask.kind == OBJECT_OPENAI_BATCH ? news->file_count : 1)) {
		round_drop_job(round);
		return;
	}
	if (ask.kind == OBJECT_OPENAI_BATCH)
		ask = (struct errand_ask){
			.kind = OBJECT_OPENAI_FILE, .id = news->files[file].id, .suffix = SLICE("/content")};
	round->errand.data = on_results;
	round_ask(round, ask, book_lines);
}

/* ---- what was booked before ---- */

/* Prints "BATCH_ID:" and the bytes of the line's hash. */
static void print_line(const struct receipt *receipt, struct text *text)
{
	struct slice reason = receipt->reason;

	text_add(text, slice_cut(&reason, ':'));
	text_char(text, ':');
	text_add(text, slice_of(receipt->request_id.bytes + ID_HASH_AT, sizeof(uint64_t)));
}

static void on_followed(struct store_query *query)
{
	struct booking *booking = container_of(query, struct booking, query);
	struct round *round = booking->round;
	struct slice rest = slice_of(query->json, query->result == 0 ? query->json_size : 0);

	while (rest.size) {
		struct slice batch_id = slice_cut(&rest, ':');
		uint64_t hash;

		memcpy(&hash, rest.data, sizeof(hash));
		rest = slice_after(rest, sizeof(hash) + strlen("\n"));
		if (slice_equal(batch_id, round->job->record.batch_id))
			mark_booked(booking, hash);
	}
	round->stopped |= query->result < 0;
	store_query_fini(query);
	round_replied(round);
}

/* The cursor 0 finds the present. */
static void follow(struct round *round, uint64_t cursor, void (*then)(struct round *round))
{
	const struct worker *worker = round->call.request->worker;
	struct store_query *query = &round->booking->query;

	*query = (struct store_query){.shard = worker->shard,
		.done = on_followed,
		.kind = STORE_QUERY_FOLLOW,
		.cursor = cursor,
		.limit = STORE_LIST_MAX,
		.format = STORE_FORMAT_JSONL,
		.print = print_line};
	query->filter.equals[DIMENSION_KEY] = round->job->record.key_id;
	query->filter.equals[DIMENSION_API] = receipt_api_name(API_BATCH);
	round->then = then;
	round->pending++;
	store_query_start(worker->services->store, query);
}

static void read_back(struct round *round)
{
	uint64_t cursor = round->booking->query.next_cursor;

	if (cursor < round->booking->end_cursor)
		follow(round, cursor, read_back);
	else
		read_next_file(round);
}

static int save_row(struct records_work *work)
{
	const struct round *round = round_of_work(work);
	const struct record row = job_row(&round->job->record.id, round->row);

	return records_write_now(work, &row, 1);
}

static void take_present(struct round *round)
{
	struct job_record record = round->job->record;

	round->booking->end_cursor = round->booking->query.next_cursor;
	if (record.cursor) {
		follow(round, record.cursor, read_back);
		return;
	}
	record.cursor = round->booking->end_cursor;
	round_store_record(round, &record, save_row, read_next_file);
}

/* It follows a work, so the present lies behind every receipt of an earlier booking. */
void booking_start(struct round *round)
{
	struct booking *booking = arena_zalloc(&round->call.request->arena, sizeof(*booking));

	job_count_lines(&round->job->record, round->line_counts);
	round->booking = booking;
	if (booking) {
		booking->round = round;
		booking->capacity = 2 * round->job->record.line_count + 1;
		booking->booked = calloc(booking->capacity, sizeof(*booking->booked));
	}
	if (booking && booking->booked)
		follow(round, 0, take_present);
	else
		round_end(round);
}
