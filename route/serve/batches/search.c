/*
 * A provider was asked for a batch, and its response never arrived, or never reached the store. The batch may exist all
 * the same, so the provider's list is searched for one that fits and that nobody here has claimed.
 *
 * An OpenAI batch names its input file, which proves whose it is. Anthropic's shows only its time and its size. So it
 * is billed, but never shown: on a shared credential it could be somebody else's.
 */
#include "route/serve/batches/job.h"

#include "core/clock.h"
#include "route/settings/text.h"

#include <errno.h>

enum { FINDS_MAX = 32, PAGES_MAX = 30 };

#define CLOCK_SKEW_NS (10 * NS_PER_S)
#define APPEAR_NS (60 * NS_PER_S)       /* a batch that is not listed by then does not exist */
#define CREATED_MAX_NS (180 * NS_PER_S) /* none is created later than this after it was asked for */
#define CLAIM_WAIT_NS (2 * NS_PER_S)    /* calls that are creating one of the finds claim it meanwhile */

struct batch_search {
	unsigned page_count, find_count;
	struct asset finds[FINDS_MAX]; /* a ring; the list runs from the newest, so it keeps the oldest */
	const struct asset *unclaimed;
};

static uint64_t count_requests(const struct json_parser *json, json_ref batch)
{
	json_ref counts = json_member(json, batch, SLICE("request_counts"));
	uint64_t sum = 0;
	int64_t count;

	for (json_ref m = json_is(json, counts, JSON_OBJECT) ? json_first(json, counts) : JSON_NONE; m != JSON_NONE;
		m = json_next(json, m))
		if (json_is(json, m, JSON_INTEGER) && json_integer(json, m, &count))
			sum += (uint64_t)count;
	return sum;
}

/* 0: it does not say. */
static uint64_t created_ns(const struct json_parser *json, json_ref batch)
{
	json_ref created = json_member(json, batch, SLICE("created_at"));
	uint64_t wall_ns;
	int64_t seconds;

	if (json_is(json, created, JSON_INTEGER) && json_integer(json, created, &seconds))
		return (uint64_t)seconds * NS_PER_S;
	return json_is(json, created, JSON_STRING) && read_time(json_string(json, created), &wall_ns) ? wall_ns : 0;
}

static bool fits(const struct job_record *record, const struct json_parser *json, json_ref batch)
{
	if (record->kind == ASSET_OPENAI_BATCH)
		return slice_equal(chat_member_text(json, batch, SLICE("input_file_id")), record->input_file_id);
	return count_requests(json, batch) == record->line_count &&
	       created_ns(json, batch) <= ulid_wall_ns(&record->id) + CREATED_MAX_NS;
}

static bool note_find(struct round *round, json_ref batch)
{
	struct request *request = round->call.request;
	const struct json_parser *json = request->worker->json;
	struct asset *find = &round->search->finds[round->search->find_count++ % FINDS_MAX];

	*find = round->news.asset;
	find->place = round->job->record.id;
	find->credential = errand_credential(&round->errand);
	find->id = arena_copy(&request->arena, chat_member_text(json, batch, SLICE("id")));
	find->object =
		arena_copy(&request->arena, find->kind == ASSET_OPENAI_BATCH ? json_raw(json, batch) : SLICE(""));
	return asset_id_is_plain(find->id) && find->object.data;
}

/* ---- claiming ---- */

static int find_unclaimed(struct records_work *work)
{
	struct batch_search *search = round_of_work(work)->search;

	for (unsigned i = 1; i <= search->find_count && i <= FINDS_MAX && !search->unclaimed; i++) {
		const struct asset *find = &search->finds[(search->find_count - i) % FINDS_MAX];
		int known = asset_is_known(work->store, find->id);

		if (known < 0)
			return known;
		search->unclaimed = known ? NULL : find;
	}
	return 0;
}

static int claim(struct records_work *work)
{
	const struct round *round = round_of_work(work);
	const struct record row = job_row(&round->job->record.id, round->row);
	int known = asset_is_known(work->store, round->search->unclaimed->id);

	return known ? -EEXIST : asset_add(work, round->search->unclaimed, &row);
}

static void end_hurried(struct round *round)
{
	round->job->hurried = true;
	round_end(round);
}

static void conclude(struct round *round)
{
	struct job_record record = round->job->record;

	if (round->search->unclaimed) {
		record.batch_id = round->search->unclaimed->id;
		round_store_record(round, &record, claim, end_hurried);
	} else if (round->call.request->received_wall_ns > ulid_wall_ns(&record.id) + APPEAR_NS) {
		round_drop_job(round);
	} else {
		round_end(round);
	}
}

static void on_waited(struct timer *timer)
{
	round_store(container_of(timer, struct round, timer), find_unclaimed, conclude);
}

/* ---- listing ---- */

static void take_page(struct round *round);

static void ask_page(struct round *round, struct slice after)
{
	enum asset_kind kind = round->job->record.kind;
	char memory[64 + ASSET_ID_BYTES_MAX];
	struct text query = text_over(memory, sizeof(memory));

	text_literal(&query, "?limit=100");
	if (after.size)
		text_string(&query, kind == ASSET_OPENAI_BATCH ? "&after=" : "&after_id=");
	text_add(&query, after);
	round_ask(round, (struct errand_ask){.kind = kind, .suffix = text_slice(&query)}, take_page);
}

static void take_page(struct round *round)
{
	const struct job_record *record = &round->job->record;
	struct request *request = round->call.request;
	const struct json_parser *json = request->worker->json;
	json_ref list = errand_parse(&round->errand) ? json_member(json, 0, SLICE("data")) : JSON_NONE, batch;
	struct slice last = SLICE_NONE;
	bool sound = json_is(json, list, JSON_ARRAY);

	for (batch = sound ? json_first(json, list) : JSON_NONE; sound && batch != JSON_NONE;
		batch = json_next(json, batch)) {
		if (created_ns(json, batch) + CLOCK_SKEW_NS < ulid_wall_ns(&record->id))
			break;
		last = chat_member_text(json, batch, SLICE("id"));
		sound = !fits(record, json, batch) || note_find(round, batch);
	}
	if (!sound) {
		round_fail(round, round->errand.cause);
	} else if (batch == JSON_NONE && json_is(json, json_member(json, 0, SLICE("has_more")), JSON_TRUE)) {
		if (asset_id_is_plain(last) && ++round->search->page_count < PAGES_MAX)
			ask_page(round, last);
		else
			round_fail(round, "the provider's list of batches is too long to be searched");
	} else {
		timer_init(&round->timer, on_waited);
		timer_arm(request_timers(request), &round->timer, request_now_ns(request) + CLAIM_WAIT_NS);
	}
}

void search_start(struct round *round)
{
	round->search = arena_zalloc(&round->call.request->arena, sizeof(*round->search));
	if (round->search)
		ask_page(round, SLICE_NONE);
	else
		round_end(round);
}
