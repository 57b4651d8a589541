/* All of it runs on an index thread, except encode(): see encoding.h. */
#include "route/content/semantic/encoding.h"

#include "core/clock.h"
#include "core/spawner.h"

#include <assert.h>
#include <stdio.h>

/* Work that is done ahead is limited to short texts, and to 50 a second after the first 1,000. */
enum { AHEAD_TEXT_BYTES_MAX = 256, AHEAD_INTERVAL_MS = 20, AHEAD_BURST = 1000 };

int encoding_open(struct encoding_service *service, struct encoder *encoder, struct spawner *spawner,
	unsigned ring_without, char *why, size_t why_bytes)
{
	struct shard_options options = {.name = "encoder",
		.cpu = -1,
		.ring = {.entry_count = 8, .buffer_count = 2, .buffer_bytes = 4096, .without = ring_without}};
	int err = shard_open(&service->thread, &options, why, why_bytes);

	if (err) {
		encoder_close(encoder);
		return err;
	}
	service->encoder = encoder;
	err = spawner_defer(spawner, &service->thread);
	if (err)
		snprintf(why, why_bytes, "cannot start the encoder's thread: %s", strerror(-err));
	return err;
}

void encoding_close(struct encoding_service *service)
{
	if (service->encoder)
		shard_close(&service->thread);
	encoder_close(service->encoder);
}

void encoding_queue_init(struct encoding_queue *queue, struct encoding_service *service, struct shard *shard)
{
	queue->service = service;
	queue->shard = shard;
	list_init(&queue->turns);
}

void encoding_line_init(struct encoding_line *line, struct semantic_index *index)
{
	*line = (struct encoding_line){.index = index};
	list_init(&line->waiters);
	list_init(&line->turn);
}

static struct slice text_of(const struct encoding_task *task)
{
	return slice_of(task->text, task->text_bytes);
}

static void encode(struct offload_job *job)
{
	struct encoding_queue *queue = container_of(job, struct encoding_queue, task.offload);
	struct encoding_service *service = queue->service;
	struct encoding_task *task = &queue->task;

	assert_on_shard(&service->thread);
	if (!atomic_load(&service->problem))
		atomic_store(&service->problem, encoder_load(service->encoder));
	task->succeeded = !atomic_load(&service->problem) &&
			  encoder_embed(service->encoder, text_of(task), task->ahead ? &service->hurry : NULL,
				  &task->vector, task->memory);
	task->gave_way = atomic_exchange(&service->hurry, false) && task->ahead && !task->succeeded;
}

static void on_encoded(struct offload_job *job);

/* The text is copied, since its waiter may leave and its entry may be dropped. */
static void send_text(struct encoding_queue *queue, struct encoding_line *line, struct slice text)
{
	struct encoding_task *task = &queue->task;

	assert(!queue->line && text.size <= sizeof(task->text));
	queue->line = line;
	task->text_bytes = text.size;
	memcpy(task->text, text.data, text.size);
	task->offload = (struct offload_job){.run = encode, .done = on_encoded};
	offload_start(&(struct offload){.threads = &queue->service->thread, .count = 1}, queue->shard, &task->offload);
}

/* When the backlog is full, its oldest entry is left for its first use. */
static void add_to_backlog(struct encoding_queue *queue, struct encoding_line *line, size_t position)
{
	queue->backlog_first += queue->backlog_end - queue->backlog_first == ENCODING_BACKLOG_MAX;
	queue->backlog[queue->backlog_end++ % ENCODING_BACKLOG_MAX] = (struct encoding_entry){line, position};
}

static void send_from_backlog(struct encoding_queue *queue)
{
	while (!queue->line && queue->backlog_first != queue->backlog_end) {
		struct encoding_entry entry = queue->backlog[queue->backlog_first++ % ENCODING_BACKLOG_MAX];
		struct slice text = semantic_index_unencoded_text(entry.line->index, entry.position);

		if (!text.size || text.size > AHEAD_TEXT_BYTES_MAX)
			continue;
		queue->task.ahead = true;
		queue->task.of_question = false;
		queue->task.position = entry.position;
		send_text(queue, entry.line, text);
	}
}

static void send_next(struct encoding_queue *queue)
{
	struct encoding_task *task = &queue->task;
	struct encoding_waiter *waiter;
	struct encoding_line *line;

	if (list_empty(&queue->turns))
		send_from_backlog(queue);
	if (queue->line || list_empty(&queue->turns))
		return;
	line = container_of(queue->turns.next, struct encoding_line, turn);
	queue->waiter = waiter = container_of(line->waiters.next, struct encoding_waiter, link);
	task->ahead = false;
	task->of_question = !waiter->question->encoded.values;
	task->position = waiter->position;
	atomic_store(&queue->service->hurry, true); /* The encoder may have a text of another queue. */
	send_text(queue, line,
		task->of_question ? waiter->question->text
				  : semantic_index_unencoded_text(line->index, waiter->position));
}

static void on_encoded(struct offload_job *job)
{
	struct encoding_queue *queue = container_of(job, struct encoding_queue, task.offload);
	const struct encoding_task *task = &queue->task;
	struct encoding_waiter *waiter = queue->waiter;
	struct encoding_line *line = queue->line;

	assert_on_shard(queue->shard);
	queue->line = NULL;
	queue->waiter = NULL;
	if (line->count) {
		list_remove(&line->turn);
		list_append(&queue->turns, &line->turn);
	}
	if (task->gave_way)
		add_to_backlog(queue, line, task->position);
	if (task->succeeded && !task->of_question)
		semantic_index_set_encoded(line->index, task->position, text_of(task), &task->vector);
	if (task->succeeded && task->of_question && waiter)
		waiter->question->encoded =
			vector_over(memcpy(waiter->memory, task->memory, sizeof(task->memory)), ENCODER_DIMENSIONS);
	if (waiter)
		waiter->progress(waiter);
	send_next(queue);
}

static void on_deadline(struct timer *timer)
{
	struct encoding_waiter *waiter = container_of(timer, struct encoding_waiter, deadline);

	encoding_leave(waiter);
	waiter->given_up(waiter);
}

bool encoding_join(struct encoding_queue *queue, struct encoding_line *line, struct encoding_waiter *waiter)
{
	if (line->count == ENCODING_WAITERS_MAX)
		return false;
	if (line->count++ == 0)
		list_append(&queue->turns, &line->turn);
	list_append(&line->waiters, &waiter->link);
	waiter->queue = queue;
	waiter->line = line;
	timer_init(&waiter->deadline, on_deadline);
	timer_arm(&queue->shard->timers, &waiter->deadline, waiter->deadline_ns);
	atomic_store(&queue->service->hurry, true);
	send_next(queue);
	return true;
}

void encoding_leave(struct encoding_waiter *waiter)
{
	if (!waiter->line)
		return;
	if (waiter->queue->waiter == waiter)
		waiter->queue->waiter = NULL;
	timer_disarm(&waiter->queue->shard->timers, &waiter->deadline);
	list_remove(&waiter->link);
	if (--waiter->line->count == 0)
		list_remove(&waiter->line->turn);
	waiter->line = NULL;
}

void encoding_do_ahead(struct encoding_queue *queue, struct encoding_line *line, size_t position)
{
	uint64_t now_ns = shard_now_ns(queue->shard), interval_ns = AHEAD_INTERVAL_MS * NS_PER_MS;
	uint64_t due_ns = queue->ahead_due_ns > now_ns ? queue->ahead_due_ns : now_ns;
	struct slice text = semantic_index_unencoded_text(line->index, position);

	if (text.size > AHEAD_TEXT_BYTES_MAX || due_ns - now_ns > AHEAD_BURST * interval_ns)
		return;
	queue->ahead_due_ns = due_ns + interval_ns;
	add_to_backlog(queue, line, position);
	send_next(queue);
}
