/*
 * A provider was asked for a batch, and its response never arrived, or never reached the store. The batch may exist all
 * the same, so the provider's list is searched for one that fits and that nobody here has claimed.
 *
 * An OpenAI batch names its input file, which proves whose it is. Anthropic's shows only its time and its size until it
 * has ended, and then its custom_ids. It is billed if it alone has the job's, but never shown, since anybody may choose
 * the same ones.
 */
#include "route/serve/batches/job.h"

#include "core/clock.h"
#include "route/serve/batches/splitter.h"
#include "route/settings/text.h"

#include <errno.h>

enum { PAGES_MAX = 30 };

#define CLOCK_SKEW_NS (10 * NS_PER_S)
#define APPEAR_NS (60 * NS_PER_S)       /* a batch that is not listed by then does not exist */
#define CREATED_MAX_NS (180 * NS_PER_S) /* none is created later than this after it was asked for */
#define CLAIM_WAIT_NS (2 * NS_PER_S)    /* calls that are creating one of the finds claim it meanwhile */

struct find {
	struct find *next;
	struct provider_object object;
	bool ended;
};

struct batch_search {
	unsigned page_count;
	struct find *finds; /* from the oldest; those that are still to be judged */
	const struct provider_object *match;
	/* Of the first find's results. */
	struct splitter lines;
	uint64_t line_count, hash_sum;
};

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
	if (record->kind == OBJECT_OPENAI_BATCH)
		return slice_equal(chat_member_text(json, batch, SLICE("input_file_id")), record->input_file_id);
	return batch_count_requests(json, batch) == record->line_count &&
	       created_ns(json, batch) <= ulid_wall_ns(&record->id) + CREATED_MAX_NS;
}

static bool note_find(struct round *round, json_ref batch)
{
	struct request *request = round->call.request;
	const struct json_parser *json = request->worker->json;
	struct find *find = arena_alloc(&request->arena, sizeof(*find));
	struct provider_object object = round->news.object;

	if (!find)
		return false;
	object.place = round->job->record.id;
	object.credential = errand_credential(&round->errand);
	object.id = arena_copy(&request->arena, chat_member_text(json, batch, SLICE("id")));
	object.object =
		arena_copy(&request->arena, object.kind == OBJECT_OPENAI_BATCH ? json_raw(json, batch) : SLICE(""));
	*find = (struct find){.next = round->search->finds, .object = object, .ended = batch_has_ended(json, batch)};
	round->search->finds = find;
	return provider_object_id_is_plain(object.id) && object.object.data;
}

/* ---- claiming ---- */

static int claim(struct records_work *work)
{
	const struct round *round = round_of_work(work);
	const struct record row = job_row(&round->job->record.id, round->row);
	int known = provider_object_is_known(work->store, round->search->match->id);

	return known ? -EEXIST : provider_object_add(work, round->search->match, &row);
}

static void end_hurried(struct round *round)
{
	round->job->hurried = true;
	round_end(round);
}

static void conclude(struct round *round)
{
	struct job_record record = round->job->record;

	if (round->search->match) {
		record.batch_id = round->search->match->id;
		round_store_record(round, &record, claim, end_hurried);
	} else if (round->call.request->received_wall_ns > ulid_wall_ns(&record.id) + APPEAR_NS) {
		round_drop_job(round);
	} else {
		round_end(round);
	}
}

/* ---- judging ---- */

static void read_next_find(struct round *round);

static void sum_lines(struct round *round)
{
	struct batch_search *search = round->search;
	struct slice line;

	while (splitter_next_line(&search->lines, !round->errand.running, &line) == SPLIT_ITEM) {
		struct slice custom_id = result_read_id(round, line);

		search->line_count += custom_id.data != NULL;
		search->hash_sum += custom_id.data ? job_line_hash(&round->job->record, custom_id) : 0;
	}
}

static void on_results(struct errand *errand, struct slice piece)
{
	struct round *round = container_of(errand, struct round, errand);
	struct splitter *lines = &round->search->lines;

	if (splitter_rest(lines).size > errand->request->settings->http.max_body_bytes ||
		!splitter_add(lines, &errand->request->arena, piece))
		round_fail(round, "a result is too large");
	else
		sum_lines(round);
}

/* In a cluster, the client may have sent the same batch again, to a node that bills it too. */
static void judge_find(struct round *round)
{
	struct batch_search *search = round->search;
	const struct provider_object *found = &search->finds->object;
	bool matches;

	sum_lines(round);
	matches = search->hash_sum == round->job->record.hash_sum;
	if (!errand_succeeded(&round->errand) || search->line_count != round->job->record.line_count) {
		round_fail(round, round->errand.cause);
	} else if (matches && (search->match || round->call.request->worker->services->cluster)) {
		round_give_up(
			round, found->id, "its creation was not confirmed, and this batch may be somebody else's");
	} else {
		search->match = matches ? found : search->match;
		search->finds = search->finds->next;
		read_next_find(round);
	}
}

static void read_next_find(struct round *round)
{
	struct batch_search *search = round->search;

	if (!search->finds) {
		conclude(round);
		return;
	}
	search->line_count = search->hash_sum = 0;
	round->errand.data = on_results;
	round_ask(round,
		(struct errand_ask){
			.kind = OBJECT_ANTHROPIC_BATCH, .id = search->finds->object.id, .suffix = SLICE("/results")},
		judge_find);
}

static void judge_finds(struct round *round)
{
	const struct find *find = round->search->finds;

	if (round->job->record.kind == OBJECT_OPENAI_BATCH) {
		round->search->match = find ? &find->object : NULL;
		conclude(round);
		return;
	}
	while (find && find->ended)
		find = find->next;
	if (find)
		round_end(round);
	else
		read_next_find(round);
}

static int drop_claimed(struct records_work *work)
{
	for (struct find **link = &round_of_work(work)->search->finds; *link;) {
		int known = provider_object_is_known(work->store, (*link)->object.id);

		if (known < 0)
			return known;
		if (known)
			*link = (*link)->next;
		else
			link = &(*link)->next;
	}
	return 0;
}

static void on_waited(struct timer *timer)
{
	round_store(container_of(timer, struct round, timer), drop_claimed, judge_finds);
}

/* ---- listing ---- */

static void take_page(struct round *round);

static void ask_page(struct round *round, struct slice after)
{
	enum provider_object_kind kind = round->job->record.kind;
	char memory[64 + OBJECT_ID_BYTES_MAX];
	struct text query = text_over(memory, sizeof(memory));

	text_literal(&query, "?limit=100");
	if (after.size)
		text_string(&query, kind == OBJECT_OPENAI_BATCH ? "&after=" : "&after_id=");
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
		if (provider_object_id_is_plain(last) && ++round->search->page_count < PAGES_MAX)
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
