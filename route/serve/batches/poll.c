/* One poll of a job, under the current configuration. It runs as a request that no client has sent. See job.h. */
#include "route/serve/batches/job.h"

#include "core/clock.h"
#include "core/kconfig.h"
#include "route/metering/limits/user.h"
#include "route/serve/request/disabled_user.h"

#include <assert.h>
#include <sys/param.h>

#define GIVE_UP_NS (7 * NS_PER_DAY)
#define RESULTS_KEPT_NS (30 * NS_PER_DAY) /* by providers */

static struct poll *poll_of(struct call *call)
{
	return container_of(call, struct poll, call);
}

/* ---- waiting, and the end ---- */

static void free_poll(struct timer *timer)
{
	struct poll *poll = container_of(timer, struct poll, timer);

	assert(poll->stopped && !poll->pending && !poll->transfer.running);
	booking_free(poll->booking);
	job_poll_ended(poll->job);
	request_release(poll->call.request);
}

void poll_end(struct poll *poll)
{
	struct request *request = poll->call.request;

	poll->stopped = true;
	transfer_cancel(&poll->transfer);
	timer_disarm(request_timers(request), &poll->timer);
	timer_init(&poll->timer, free_poll);
	if (!poll->pending)
		timer_arm(request_timers(request), &poll->timer, request_now_ns(request));
}

void poll_replied(struct poll *poll)
{
	assert(poll->pending > 0);
	poll->pending--;
	if (poll->stopped)
		poll_end(poll);
	else if (!poll->pending)
		poll->then(poll);
}

static void say(
	const struct poll *poll, enum log_level level, const char *message, struct slice batch_id, const char *cause)
{
	const struct job_record *record = &poll->job->record;
	struct log_writer *log = poll->call.request->worker->log;

	if (log)
		log_event(log, level, message, LOG_TEXT("batch", batch_id), LOG_TEXT("workspace", record->workspace),
			LOG_TEXT("credential", record->credential), LOG_TEXT("cause", slice_of_string(cause)),
			LOG_INT("status", poll->transfer.status));
}

void poll_give_up(struct poll *poll, struct slice batch_id, const char *cause)
{
	say(poll, LOG_ERROR, "a batch is given up, and the rest of its reservation is booked", batch_id, cause);
	booking_give_up(poll);
}

/* A failure that may pass is no reason to book the worst case while the provider has the results. */
static uint64_t patience_ns(const struct poll *poll, const char *cause)
{
	unsigned status = poll->transfer.status;

	return cause == poll->transfer.cause && (!status || status == 429 || status >= 500) ? RESULTS_KEPT_NS
											    : GIVE_UP_NS;
}

void poll_fail(struct poll *poll, const char *cause)
{
	struct job *job = poll->job;
	uint64_t give_up_ns = ulid_wall_ns(&job->record.id) + patience_ns(poll, cause);

	transfer_cancel(&poll->transfer);
	if (!poll->pending && poll->call.request->received_wall_ns > give_up_ns) {
		poll_give_up(poll, job->record.batch_id, cause);
		return;
	}
	if (!job->warned)
		say(poll, LOG_WARN, "a batch cannot be followed at the moment; its money stays reserved",
			job->record.batch_id, cause);
	job->warned = true;
	poll_end(poll);
}

static int remove_row(struct records_work *work)
{
	const struct record row = job_row(&poll_of_work(work)->job->record.id, SLICE_NONE);

	return records_write_now(work, &row, 1);
}

static void on_stored(struct records_work *work)
{
	struct poll *poll = poll_of_work(work);

	if (work->result < 0 || (poll->row.size && !job_set_row(poll->job, poll->row)))
		poll->stopped = true;
	poll->job->ended |= work->work == remove_row && work->result == 0; /* also if the poll was stopped meanwhile */
	poll->row = SLICE_NONE;
	poll_replied(poll);
}

void poll_store(struct poll *poll, int (*work)(struct records_work *work), void (*then)(struct poll *poll))
{
	const struct worker *worker = poll->call.request->worker;

	poll->then = then;
	poll->pending++;
	poll->work = (struct records_work){.shard = worker->shard, .work = work, .done = on_stored};
	records_work_start(worker->services->store, &poll->work);
}

void poll_store_record(struct poll *poll, const struct job_record *record, int (*work)(struct records_work *work),
	void (*then)(struct poll *poll))
{
	char *memory = arena_alloc(&poll->call.request->arena, job_record_bytes(record));

	if (!memory) {
		poll_end(poll);
		return;
	}
	poll->row = job_record_encode(record, memory);
	poll_store(poll, work, then);
}

static void ask_provider(struct poll *poll);

/* The node that keeps an inherited batch holds its money too. */
static void follow_turn(struct poll *poll)
{
	struct job *job = poll->job;
	enum booking_turn turn = poll->question.answer;

	for (unsigned i = 0; turn == BOOKING_ELSEWHERE && i < job->record.model_count; i++)
		limit_hold_set(&job->holds[i], poll->call.request->worker->limits, poll->models[i].subject, 0);
	if (turn == BOOKING_HERE && poll->question.stage == BOOKING_BEGINS)
		booking_start(poll);
	else if (turn == BOOKING_HERE)
		ask_provider(poll);
	else if (turn == BOOKING_DONE)
		poll_store(poll, remove_row, poll_end);
	else
		poll_end(poll);
}

static void on_turn(struct booking_question *question)
{
	poll_replied(container_of(question, struct poll, question));
}

/* A node needs nobody's word to follow its own batch. */
static void ask_cluster(struct poll *poll, enum booking_stage stage)
{
	const struct request *request = poll->call.request;
	struct cluster *cluster = request->worker->services->cluster;

	poll->question = (struct booking_question){.shard = request->worker->shard,
		.done = on_turn,
		.job = poll->job->record.id,
		.key_id = slice_of_string(request->key->id),
		.stage = stage,
		.has_part = poll->job->record.cursor != 0,
		.answer = stage == BOOKING_ENDED ? BOOKING_DONE : BOOKING_HERE};
	if (!CONFIG(CLUSTER) || !cluster ||
		(stage == BOOKING_FOLLOWS && booking_has_tag(&poll->question.job, cluster_self(cluster)->id))) {
		follow_turn(poll);
		return;
	}
	poll->then = follow_turn;
	poll->pending++;
	cluster_ask_who_books(cluster, &poll->question);
}

void poll_book_if_ours(struct poll *poll)
{
	ask_cluster(poll, BOOKING_BEGINS);
}

void poll_drop_job(struct poll *poll)
{
	ask_cluster(poll, BOOKING_ENDED);
}

static void on_transfer_done(struct transfer *transfer)
{
	struct poll *poll = container_of(transfer, struct poll, transfer);

	if (!poll->pending)
		poll->then(poll);
}

void poll_ask(struct poll *poll, struct transfer_ask ask, void (*then)(struct poll *poll))
{
	ask.method = "GET";
	poll->then = then;
	poll->transfer.done = on_transfer_done;
	transfer_start(&poll->transfer, &ask);
}

/* ---- asking for the batch ---- */

static int save_status(struct records_work *work)
{
	return batch_status_save(work, &poll_of_work(work)->status);
}

static void take_batch(struct poll *poll)
{
	if (!batch_status_read(&poll->status, &poll->transfer) ||
		!slice_equal(poll->status.object.id, poll->job->record.batch_id))
		poll_fail(poll, poll->transfer.cause);
	else
		poll_store(poll, save_status, poll->status.ended ? poll_book_if_ours : poll_end);
	if (poll->status.ended) /* a booking that breaks off is soon tried again */
		poll->job->news_ns = request_now_ns(poll->call.request);
}

static bool take_turn(struct poll *poll)
{
	struct job *job = poll->job;
	uint64_t now_ns = request_now_ns(poll->call.request);

	if (!job_is_due(job, now_ns) ||
		now_ns < atomic_load(&poll->transfer.option->of->credential->polls_wait_until_ns))
		return false;
	job->asked_ns = now_ns;
	return true;
}

static void ask_provider(struct poll *poll)
{
	const struct job_record *record = &poll->job->record;

	poll->status.object = (struct provider_object){.owner = record->owner, .kind = record->kind, .job = record->id};
	poll->transfer.option = credentials_find(poll->call.request, record->credential);
	if (!poll->transfer.option)
		poll_fail(poll, "no model has its credential any more");
	else if (!take_turn(poll))
		poll_end(poll);
	else if (!record->batch_id.size)
		search_start(poll);
	else
		poll_ask(poll, (struct transfer_ask){.kind = record->kind, .id = record->batch_id}, take_batch);
}

static void ask_provider_if_ours(struct poll *poll)
{
	ask_cluster(poll, BOOKING_FOLLOWS);
}

/* ---- the money ---- */

/* NULL: out of memory. */
static const struct limit_subject *with_held_key(
	struct poll *poll, const struct limit_subject *subject, const struct limit_hold *hold)
{
	struct limit_subject *joined = arena_alloc(&poll->call.request->arena, sizeof(*joined));

	if (joined) {
		*joined = *subject;
		limit_hold_keep_key(hold, joined);
	}
	return joined;
}

/* What is held follows the payer's present budgets. False: out of memory. */
static bool hold_money(struct poll *poll)
{
	struct job *job = poll->job;
	const struct request *request = poll->call.request;
	const struct limit_subject *subject = limits_subject(&poll->call);

	for (unsigned i = 0; subject && i < job->record.model_count; i++) {
		struct poll_model *model = &poll->models[i];
		struct limit_hold *hold = &job->holds[i];

		model->settings = model_index_find(request->snapshot->model_index, job->record.models[i].id);
		model->subject =
			model->settings ? call_subject_for_model(&poll->call, subject, model->settings) : subject;
		if (model->subject)
			model->subject = with_held_key(poll, model->subject, hold);
		if (!model->subject)
			return false;
		limit_hold_set(hold, request->worker->limits, model->subject,
			hold->moment ? hold->nusd : job->record.models[i].reserved_nusd);
	}
	return subject != NULL;
}

static void on_rights(struct limit_extension *extension)
{
	if (extension->granted)
		limit_extension_give_back(extension); /* on the owner shard, so at once */
	poll_replied(container_of(extension, struct poll_model, extension)->poll);
}

/* A hold asks nobody. Asking for the least amount beside it makes this node borrow what it lacks for both. */
static void borrow_rights(struct poll *poll, struct poll_model *model)
{
	const struct request *request = poll->call.request;

	if (!request->worker->limits->clustered || !model->subject->budget_count)
		return;
	model->poll = poll;
	model->extension = (struct limit_extension){.subject = model->subject,
		.shard = request->worker->limits,
		.nusd = 1,
		.moment = call_moment(&poll->call),
		.decided = on_rights};
	poll->pending++;
	if (limit_extension_start(&model->extension) == 1)
		on_rights(&model->extension);
}

/* ---- the start ---- */

static enum call_step find_user(struct call *call)
{
	struct slice user = poll_of(call)->job->record.user;

	return user.size && call->request->workspace ? call_find_user(call, user) : CALL_NEXT;
}

/* A user for whom there is no room any more has no budget, and is still named on the receipts. */
static enum call_step go_on(struct call *call)
{
	struct poll *poll = poll_of(call);

	if (call->step == CALL_REFUSE)
		call->user = NULL;
	poll->then = poll->only_holds ? poll_end : ask_provider_if_ours;
	if (poll->stopped || !hold_money(poll))
		poll->stopped = true;
	for (unsigned i = 0; !poll->stopped && i < poll->job->record.model_count; i++)
		borrow_rights(poll, &poll->models[i]); /* each may have bounds of its own */
	job_note_held(poll->job);
	poll_replied(poll);
	return CALL_DONE;
}

/* Adds the budgets that a key has of its own, and through its tags, to those of the team that pays. */
static bool add_own_budgets(struct request *request, const struct limit_subject *present)
{
	const struct workspace_settings *workspace = request->workspace;
	struct limit_subject *joined = arena_alloc(&request->arena, sizeof(*joined));
	struct limit_subject own = {.per_request_nusd = -1, .bounds_models = present->bounds_models};

	if (!joined)
		return false;
	for (unsigned i = 0; i < present->budget_count; i++)
		if (present->budgets[i].place == BUDGET_KEY)
			own.budgets[own.budget_count++] = present->budgets[i];
	*joined = *request->subject;
	joined->joined = true;
	limit_subject_add(joined, &own);
	for (unsigned t = 0; workspace && t < workspace->tag_budget_count; t++) {
		if (!(joined->own_tags & 1u << t) &&
			key_counts_for_tag(request->key, slice_of_string(workspace->tag_budgets[t].tag))) {
			joined->own_tags |= 1u << t;
			limit_subject_add(joined, &joined->tags[t]);
		}
	}
	request->subject = joined;
	return true;
}

/*
 * The team and the workspace that have admitted the batch pay for it, also if its key has left them or the
 * configuration. False: out of memory.
 */
static bool set_payer(struct request *request, const struct job_record *record)
{
	const struct key_settings *key = key_find_by_id(request->snapshot->keys, record->key_id);
	struct key_settings *payer;

	if (key && !slice_equal(slice_of_string(key->workspace), record->workspace))
		key = NULL;
	if (key && slice_equal(slice_of_string(key->team), record->team)) {
		request_set_key(request, key);
		return true;
	}
	payer = arena_alloc(&request->arena, sizeof(*payer));
	if (!payer)
		return false;
	*payer = key ? *key : (struct key_settings){0};
	payer->id[0] = '\0'; /* so that it gets the team's budgets, and not those that are bound to the id */
	payer->workspace = (char *)(uintptr_t)arena_copy(&request->arena, record->workspace).data;
	payer->team = record->team.size ? (char *)(uintptr_t)arena_copy(&request->arena, record->team).data : NULL;
	payer->team_rules = tenant_index_item(request->snapshot->keys, TENANT_TEAM, record->team);
	if (payer->team_rules && !slice_equal(record->workspace, slice_of_string(payer->team_rules->workspace)))
		payer->team_rules = NULL; /* it has only taken the id of a deleted one */
	if (!payer->workspace || (record->team.size && !payer->team))
		return false;
	request_set_key(request, payer);
	memcpy(payer->id, record->key_id.data, MIN(record->key_id.size, sizeof(payer->id) - 1));
	return !key || add_own_budgets(request, limit_subject_of(request->snapshot->limits, key));
}

static struct poll *make_poll(struct job *job)
{
	static const struct call_step_row steps[CALL_DONE] = {
		[CALL_USER] = {find_user, step_user_found, TO(REFUSE)},
		[CALL_ATTEMPT] = {go_on, NULL, TO(DONE)},
		[CALL_REFUSE] = {go_on, NULL, TO(DONE)},
	};
	static const struct call_kind kind = {.steps = steps};
	struct request *request = request_open_background(&job->shard->calls->worker, *job->shard->current);
	struct poll *poll = request ? arena_zalloc(&request->arena, sizeof(*poll)) : NULL;
	struct slice tags =
		poll && set_payer(request, &job->record) ? arena_copy(&request->arena, job->record.tags) : SLICE_NONE;

	if (!tags.data) {
		if (request)
			request_release(request);
		return NULL;
	}
	call_init(&poll->call, HANDLER_CALL, &kind, request);
	poll->call.tags_header = tags;
	poll->job = job;
	poll->transfer.request = request;
	return poll;
}

bool poll_start(struct job *job, bool only_holds)
{
	job->poll = make_poll(job);
	if (!job->poll)
		return false;
	if (job->is_refused) {
		poll_store(job->poll, remove_row, poll_end);
		return true;
	}
	job->poll->only_holds = only_holds;
	job->poll->pending = 1;
	call_start(&job->poll->call, CALL_USER);
	return true;
}

/* A user who has not called since the start gets their part with the first poll. */
bool poll_hold(struct job *job)
{
	struct poll *poll = make_poll(job);
	struct request *request;
	char memory[PERSON_NAME_BYTES];
	struct slice user;
	bool held;

	if (!poll)
		return false;
	request = poll->call.request;
	user = arena_copy(&request->arena, job->record.user);
	held = !user.size || !request->workspace ||
	       !limit_user_find(request->worker->limits->book, request->workspace->id,
		       request_resolve_user(request, user.data, memory)) ||
	       call_bind_user(&poll->call, user) == 0;
	held = held && hold_money(poll);
	request_release(request);
	return held;
}
