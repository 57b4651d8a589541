/* The jobs of a shard: where they come from, and when each has its next poll. See job.h. */
#include "route/serve/batches/job.h"

#include "core/clock.h"
#include "core/kconfig.h"
#include "core/share.h"
#include "route/cluster/lifecycle.h"
#include "route/serve/batches/batches.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

enum { POLLS_MAX = 16, WORKSPACE_BYTES_MAX = 256 };

#define WAIT_FIRST_NS (500 * NS_PER_MS)
#define WAIT_MAX_NS (15 * NS_PER_S)

static struct shard *shard_of(const struct job *job)
{
	return job->shard->calls->worker.shard;
}

/* A shard with inherited sockets starts paused, and its node waits for the polls that only hold. */
static void plan_poll(struct job *job, uint64_t after_ns)
{
	bool is_awaited = job->lacks_user && job->shard->held && !job->shard->stopped;

	if (!job->poll && !job->creating && (!job->shard->paused || is_awaited))
		timer_arm(&shard_of(job)->timers, &job->timer, shard_now_ns(shard_of(job)) + after_ns);
}

static void on_due(struct timer *timer)
{
	struct job *job = container_of(timer, struct job, timer);
	bool has_turn = !job->shard->paused && job->shard->poll_count < POLLS_MAX;

	assert(!job->poll && !job->creating);
	if (job->hurried)
		job->news_ns = shard_now_ns(shard_of(job));
	job->hurried = false;
	if ((has_turn || job->lacks_user) && poll_start(job, !has_turn))
		job->shard->poll_count++;
	else
		plan_poll(job, WAIT_FIRST_NS);
}

void job_note_held(struct job *job)
{
	struct job_shard *jobs = job->shard;

	if (job->lacks_user && --jobs->lacking_count == 0 && jobs->held)
		jobs->held(jobs->held_context);
	job->lacks_user = false;
}

static void release_holds(struct job *job)
{
	for (unsigned i = 0; i < job->record.model_count; i++)
		limit_hold_release(&job->holds[i], !job->shard->stopped || job->shard->keeps_money);
}

static void end_job(struct job *job)
{
	job->ended = true;
	if (job->poll) {
		poll_end(job->poll);
		return;
	}
	release_holds(job);
	timer_disarm(&shard_of(job)->timers, &job->timer);
	list_remove(&job->link);
	free(job->memory);
	free(job);
}

void job_poll_ended(struct job *job)
{
	assert(job->poll && job->shard->poll_count > 0);
	job->poll = NULL;
	job->shard->poll_count--;
	job->wait_ns = MIN(job->wait_ns + job->wait_ns / 2, WAIT_MAX_NS);
	if (job->ended)
		end_job(job);
	else
		plan_poll(job, job->hurried ? 0 : job->wait_ns);
}

bool job_set_row(struct job *job, struct slice row)
{
	char *memory = malloc(row.size);
	struct job_record record;

	if (!memory || !job_record_decode(slice_of(memcpy(memory, row.data, row.size), row.size), &record)) {
		free(memory);
		return false;
	}
	assert(!job->memory || record.model_count == job->record.model_count);
	free(job->memory);
	job->memory = memory;
	job->record = record;
	return true;
}

/* NULL: out of memory. */
static struct job *add_job(struct job_shard *jobs, struct slice row, unsigned model_count)
{
	struct job *job = calloc(1, sizeof(*job) + model_count * sizeof(job->holds[0]));

	if (!job)
		return NULL;
	job->shard = jobs;
	job->wait_ns = WAIT_FIRST_NS;
	job->news_ns = shard_now_ns(shard_of(job));
	timer_init(&job->timer, on_due);
	list_append(&jobs->jobs, &job->link);
	if (job_set_row(job, row) && poll_hold(job))
		return job;
	end_job(job);
	return NULL;
}

/* ---- messages ---- */

static struct job *find_job(struct job_shard *jobs, const struct ulid *id)
{
	list_for_each_reverse (job, &jobs->jobs, struct job, link)
		if (memcmp(&job->record.id, id, sizeof(*id)) == 0)
			return job;
	return NULL;
}

static bool is_crowded(const struct job_shard *jobs, const struct job_record *record)
{
	unsigned of_workspace = 0, of_team = 0;

	list_for_each (job, &jobs->jobs, struct job, link) {
		if (!slice_equal(job->record.workspace, record->workspace))
			continue;
		of_workspace++;
		of_team += slice_equal(job->record.team, record->team);
	}
	return of_team >= share_of(WORKSPACE_JOBS_MAX, of_workspace, of_team);
}

static struct job *create_job(struct job_shard *jobs, struct job_message *message)
{
	struct job_record record;
	struct job *job;

	if (!job_record_decode(message->row, &record))
		return NULL;
	message->crowded = is_crowded(jobs, &record);
	job = message->crowded ? NULL : add_job(jobs, message->row, record.model_count);
	if (job)
		job->creating = true;
	return job;
}

static bool take_event(struct job_shard *jobs, struct job_message *message)
{
	struct job *job = find_job(jobs, &message->id);

	if (message->event == JOB_CREATING) {
		job = create_job(jobs, message);
	} else if (job && message->event == JOB_REFUSED) {
		assert(job->creating && !job->poll);
		end_job(job);
	} else if (job && message->event == JOB_REFUSED_WITH_ROW) {
		assert(job->creating && !job->poll);
		release_holds(job);
		job->creating = false;
		job->is_refused = true;
		plan_poll(job, job->wait_ns);
	} else if (job && message->event == JOB_SENT) {
		assert(job->creating);
		job_set_row(job, message->row); /* without memory, it searches for its batch */
		job->creating = false;
		plan_poll(job, job->wait_ns);
	} else if (job) {
		job->hurried = true;
		plan_poll(job, 0);
	}
	return job != NULL;
}

DEFINE_REPLY(on_reply, struct job_message, letter)

static void on_cluster_answered(struct limit_hold_wait *wait, bool is_safe)
{
	struct job_message *message = container_of(wait, struct job_message, wait);

	message->taken = is_safe;
	shard_send(message->from->shard, &message->letter, on_reply, message->to->shard);
}

static void on_message(struct letter *letter)
{
	struct job_message *message = container_of(letter, struct job_message, letter);
	struct job_shard *jobs = call_shard_of(message->to)->jobs;
	const struct job *job;

	assert_on_shard(message->to->shard);
	if (message->event != JOB_AWAITS_CLUSTER) {
		message->taken =
			jobs && (!jobs->stopped || message->event != JOB_CREATING) && take_event(jobs, message);
	} else if (CONFIG(CLUSTER) && jobs && (job = find_job(jobs, &message->id))) {
		message->wait.done = on_cluster_answered;
		limit_holds_await(job->holds, job->record.model_count, message->moment, &message->wait);
		return;
	}
	shard_send(message->from->shard, letter, on_reply, message->to->shard);
}

void job_tell(struct request *request, struct job_message *message)
{
	struct worker *worker = request->worker;

	message->from = worker;
	message->to =
		atomic_load(&worker->services->workers[limit_hold_owner(worker->limits, request->key->workspace)]);
	message->taken = false;
	shard_send(message->to ? message->to->shard : worker->shard, &message->letter,
		message->to ? on_message : on_reply, worker->shard);
}

/* ---- the shard ---- */

struct loading {
	struct job_shard *jobs;
	int err;
};

static bool load_job(void *context, struct slice, struct slice row)
{
	struct loading *loading = context;
	const struct worker *worker = &loading->jobs->calls->worker;
	char workspace[WORKSPACE_BYTES_MAX] = {0};
	struct job_record record;
	struct job *job;

	if (!job_record_decode(row, &record) || record.workspace.size >= sizeof(workspace)) {
		loading->err = -EIO;
		return false;
	}
	memcpy(workspace, record.workspace.data, record.workspace.size);
	if (limit_hold_owner(worker->limits, workspace) != worker->shard->index)
		return true;
	job = add_job(loading->jobs, row, record.model_count);
	if (!job) {
		loading->err = -ENOMEM;
		return false;
	}
	job->lacks_user = record.user.size > 0;
	loading->jobs->lacking_count += job->lacks_user;
	plan_poll(job, 0);
	return true;
}

int jobs_open(struct call_shard *calls, struct shard_snapshot *const *current)
{
	struct services *services = calls->worker.services;
	struct loading loading = {.jobs = malloc(sizeof(*loading.jobs))};
	int err;

	calls->jobs = loading.jobs;
	if (!calls->jobs)
		return -ENOMEM;
	*calls->jobs = (struct job_shard){.calls = calls, .current = current};
	list_init(&calls->jobs->jobs);
	if (!services->store)
		return 0;
	if (objects_exist(services->store))
		atomic_store(&services->has_objects, true);
	err = records_read(services->store, RECORDS_JOBS, SLICE(""), false, load_job, &loading);
	return err ? err : loading.err;
}

void jobs_when_held(struct job_shard *jobs, void (*then)(void *context), void *context)
{
	jobs->held = then;
	jobs->held_context = context;
	list_for_each (job, &jobs->jobs, struct job, link)
		plan_poll(job, 0);
	if (!jobs->lacking_count)
		then(context);
}

void jobs_pause(struct job_shard *jobs)
{
	if (!jobs)
		return;
	jobs->paused = true;
	list_for_each_safe (job, &jobs->jobs, struct job, link) {
		timer_disarm(&shard_of(job)->timers, &job->timer);
		if (job->poll)
			poll_end(job->poll);
	}
}

void jobs_resume(struct job_shard *jobs)
{
	if (!jobs || jobs->stopped)
		return;
	jobs->paused = false;
	list_for_each_safe (job, &jobs->jobs, struct job, link)
		plan_poll(job, 0);
}

void jobs_stop(struct job_shard *jobs)
{
	if (!jobs)
		return;
	jobs->paused = jobs->stopped = true;
	list_for_each_safe (job, &jobs->jobs, struct job, link)
		end_job(job);
}

/* The new process of a hand-over that fails shares its meters with the old one, and has to take its holds out. */
void jobs_drain(struct job_shard *jobs)
{
	struct cluster *cluster = jobs ? jobs->calls->worker.services->cluster : NULL;

	if (!CONFIG(CLUSTER) || !cluster || !(jobs->held || cluster_speaks(cluster))) {
		jobs_stop(jobs);
		return;
	}
	jobs_pause(jobs);
	jobs->stopped = jobs->keeps_money = true;
	list_for_each (job, &jobs->jobs, struct job, link)
		if (!job->is_refused) /* it may have been created since the node agreed to leave */
			cluster_stay(cluster);
}

void jobs_close(struct job_shard *jobs)
{
	if (jobs && jobs->keeps_money)
		list_for_each_safe (job, &jobs->jobs, struct job, link)
			for (unsigned i = 0; i < job->record.model_count; i++)
				limit_hold_leave(&job->holds[i]);
	jobs_stop(jobs);
	free(jobs);
}
