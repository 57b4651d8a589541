/* One round of a job, under the current configuration. It runs as a request that no client has sent. See job.h. */
#include "route/serve/batches/job.h"

#include "core/clock.h"
#include "route/metering/limits/user.h"

#include <sys/param.h>

#define GIVE_UP_NS (7 * NS_PER_DAY)

static struct round *round_of(struct call *call)
{
	return container_of(call, struct round, call);
}

/* ---- waiting, and the end ---- */

static void free_round(struct timer *timer)
{
	struct round *round = container_of(timer, struct round, timer);

	booking_free(round->booking);
	job_round_ended(round->job);
	request_release(round->call.request);
}

void round_end(struct round *round)
{
	struct request *request = round->call.request;

	round->stopped = true;
	errand_cancel(&round->errand);
	timer_disarm(request_timers(request), &round->timer);
	timer_init(&round->timer, free_round);
	if (!round->pending)
		timer_arm(request_timers(request), &round->timer, request_now_ns(request));
}

void round_replied(struct round *round)
{
	round->pending--;
	if (round->stopped)
		round_end(round);
	else if (!round->pending)
		round->then(round);
}

static void say(
	const struct round *round, enum log_level level, const char *message, struct slice batch_id, const char *cause)
{
	const struct job_record *record = &round->job->record;
	struct log_writer *log = round->call.request->worker->log;

	if (log)
		log_event(log, level, message, LOG_TEXT("batch", batch_id), LOG_TEXT("workspace", record->workspace),
			LOG_TEXT("credential", record->credential), LOG_TEXT("cause", slice_of_string(cause)),
			LOG_INT("status", round->errand.status));
}

void round_give_up(struct round *round, struct slice batch_id, const char *cause)
{
	say(round, LOG_ERROR, "a batch is given up, and the rest of its results are not booked", batch_id, cause);
	round_drop_job(round);
}

void round_fail(struct round *round, const char *cause)
{
	struct job *job = round->job;

	errand_cancel(&round->errand);
	if (!round->pending && round->call.request->received_wall_ns > ulid_wall_ns(&job->record.id) + GIVE_UP_NS) {
		round_give_up(round, job->record.batch_id, cause);
		return;
	}
	if (!job->warned)
		say(round, LOG_WARN, "a batch cannot be followed at the moment; its money stays reserved",
			job->record.batch_id, cause);
	job->warned = true;
	round_end(round);
}

static void on_stored(struct records_work *work)
{
	struct round *round = round_of_work(work);

	if (work->result < 0 || (round->row.size && !job_set_row(round->job, round->row)))
		round->stopped = true;
	round->row = SLICE_NONE;
	round_replied(round);
}

void round_store(struct round *round, int (*work)(struct records_work *work), void (*then)(struct round *round))
{
	const struct worker *worker = round->call.request->worker;

	round->then = then;
	round->pending++;
	round->work = (struct records_work){.shard = worker->shard, .work = work, .done = on_stored};
	records_work_start(worker->services->store, &round->work);
}

void round_store_record(struct round *round, const struct job_record *record, int (*work)(struct records_work *work),
	void (*then)(struct round *round))
{
	char *memory = arena_alloc(&round->call.request->arena, job_record_bytes(record));

	if (!memory) {
		round_end(round);
		return;
	}
	round->row = job_record_encode(record, memory);
	round_store(round, work, then);
}

static int remove_row(struct records_work *work)
{
	const struct record row = job_row(&round_of_work(work)->job->record.id, SLICE_NONE);

	return records_write_now(work, &row, 1);
}

static void end_with_job(struct round *round)
{
	round->job->ended = true;
	round_end(round);
}

void round_drop_job(struct round *round)
{
	round_store(round, remove_row, end_with_job);
}

static void on_errand_done(struct errand *errand)
{
	struct round *round = container_of(errand, struct round, errand);

	if (!round->pending)
		round->then(round);
}

void round_ask(struct round *round, struct errand_ask ask, void (*then)(struct round *round))
{
	ask.method = "GET";
	round->then = then;
	round->errand.done = on_errand_done;
	if (!errand_start(&round->errand, &ask))
		round_fail(round, round->errand.cause);
}

/* ---- asking for the batch ---- */

static int save_news(struct records_work *work)
{
	return news_save(work, &round_of_work(work)->news);
}

static void take_batch(struct round *round)
{
	if (!news_read(&round->news, &round->errand) ||
		!slice_equal(round->news.object.id, round->job->record.batch_id))
		round_fail(round, round->errand.cause);
	else
		round_store(round, save_news, round->news.ended ? booking_start : round_end);
}

static void ask_provider(struct round *round)
{
	const struct job_record *record = &round->job->record;

	round->news.object = (struct provider_object){.owner = record->owner, .kind = record->kind, .job = record->id};
	round->errand.option = errand_find_option(round->call.request, record->credential);
	if (!round->errand.option)
		round_fail(round, "no model has its credential any more");
	else if (!record->batch_id.size)
		search_start(round);
	else
		round_ask(round, (struct errand_ask){.kind = record->kind, .id = record->batch_id}, take_batch);
}

/* ---- the money ---- */

/* NULL: out of memory. */
static const struct limit_subject *with_held_key(
	struct round *round, const struct limit_subject *subject, const struct limit_hold *hold)
{
	struct limit_subject *joined = arena_alloc(&round->call.request->arena, sizeof(*joined));

	if (joined) {
		*joined = *subject;
		limit_hold_keep_key(hold, joined);
	}
	return joined;
}

/* What is held follows the key's present budgets, and the present day. False: out of memory. */
static bool hold_money(struct round *round)
{
	struct job *job = round->job;
	const struct request *request = round->call.request;
	const struct limit_subject *subject = limits_subject(&round->call);

	for (unsigned i = 0; subject && i < job->record.model_count; i++) {
		struct round_model *model = &round->models[i];
		struct limit_hold *hold = &job->holds[i];

		model->settings = model_index_find(request->snapshot->model_index, job->record.models[i].id);
		model->subject =
			model->settings ? call_subject_for_model(&round->call, subject, model->settings) : subject;
		if (model->subject)
			model->subject = with_held_key(round, model->subject, hold);
		if (!model->subject)
			return false;
		limit_hold_set(hold, model->subject, request->received_wall_ns,
			hold->moment ? hold->nusd : job->record.models[i].reserved_nusd);
	}
	return subject != NULL;
}

static void on_rights(struct limit_extension *extension)
{
	if (extension->granted)
		limit_extension_give_back(extension); /* on the owner shard, so at once */
	round_replied(container_of(extension, struct round, extension));
}

/* A hold asks nobody. Asking for the least amount beside it makes this node borrow what it lacks for both. */
static void borrow_rights(struct round *round)
{
	const struct request *request = round->call.request;

	round->extension = (struct limit_extension){.subject = round->models[0].subject,
		.shard = request->worker->limits,
		.nusd = 1,
		.moment = call_moment(&round->call),
		.decided = on_rights};
	round->pending++;
	if (limit_extension_start(&round->extension) == 1)
		on_rights(&round->extension);
}

/* ---- the start ---- */

static enum call_step find_user(struct call *call)
{
	struct slice user = round_of(call)->job->record.user;

	return user.size && call->request->workspace ? call_find_user(call, user) : CALL_NEXT;
}

/* A user for whom there is no room any more has no budget, and is still named on the receipts. */
static enum call_step go_on(struct call *call)
{
	struct round *round = round_of(call);

	if (call->step == CALL_REFUSE)
		call->user = NULL;
	round->then = ask_provider;
	if (round->stopped || !hold_money(round))
		round->stopped = true;
	else if (call->request->worker->limits->clustered && round->models[0].subject->budget_count)
		borrow_rights(round);
	round_replied(round);
	return CALL_DONE;
}

/* A key that has left the configuration still pays, through its team and its workspace. */
static const struct key_settings *find_key(struct request *request, const struct job_record *record)
{
	const struct key_settings *key = key_find_by_id(request->snapshot->keys, record->key_id);
	struct key_settings *gone;

	if (key && slice_equal(slice_of_string(key->workspace), record->workspace))
		return key;
	gone = arena_zalloc(&request->arena, sizeof(*gone));
	if (!gone)
		return NULL;
	memcpy(gone->id, record->key_id.data, MIN(record->key_id.size, sizeof(gone->id) - 1));
	gone->workspace = (char *)(uintptr_t)arena_copy(&request->arena, record->workspace).data;
	gone->team = record->team.size ? (char *)(uintptr_t)arena_copy(&request->arena, record->team).data : NULL;
	return gone->workspace ? gone : NULL;
}

static struct round *make_round(struct job *job)
{
	static const struct call_step_row steps[CALL_DONE] = {
		[CALL_USER] = {find_user, step_user_found, TO(REFUSE)},
		[CALL_ATTEMPT] = {go_on, NULL, TO(DONE)},
		[CALL_REFUSE] = {go_on, NULL, TO(DONE)},
	};
	static const struct call_kind kind = {.steps = steps};
	struct request *request = request_open_background(&job->shard->calls->worker, *job->shard->current);
	struct round *round = request ? arena_zalloc(&request->arena, sizeof(*round)) : NULL;
	const struct key_settings *key = round ? find_key(request, &job->record) : NULL;
	struct slice tags = key ? arena_copy(&request->arena, job->record.tags) : SLICE_NONE;

	if (!tags.data) {
		if (request)
			request_release(request);
		return NULL;
	}
	request_set_key(request, key);
	call_init(&round->call, &kind, request);
	round->call.tags_header = tags;
	round->job = job;
	round->errand.request = request;
	return round;
}

bool round_start(struct job *job)
{
	job->round = make_round(job);
	if (!job->round)
		return false;
	job->round->pending = 1;
	call_start(&job->round->call, CALL_USER);
	return true;
}

/* A user who has not called since the start gets their part with the first round. */
bool round_hold(struct job *job)
{
	struct round *round = make_round(job);
	struct request *request;
	struct slice user;
	bool held;

	if (!round)
		return false;
	request = round->call.request;
	user = arena_copy(&request->arena, job->record.user);
	held = !user.size || !request->workspace ||
	       !limit_user_find(request->worker->limits->book, request->workspace->id, user.data) ||
	       call_bind_user(&round->call, user) == 0;
	held = held && hold_money(round);
	request_release(request);
	return held;
}
