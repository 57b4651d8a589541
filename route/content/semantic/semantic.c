/* Jobs, as the offload threads run them: see semantic.h. */
#include "route/content/semantic/internal.h"

#include "core/kconfig.h"
#include "core/seeded_hash.h"
#include "core/why.h"

#include <errno.h>
#include <stdlib.h>

enum { ENCODINGS_MAX = 4 }; /* per search: its question, and three entries */

/* The table is mapped whether or not it is used, since a key may turn the semantic cache on at any time. */
static int open_table(struct semantic *semantic, const char *path, char *why, size_t why_bytes)
{
	int err = embedder_open(&semantic->embedder, path);

	if (!err || !path)
		return 0;
	return fail_why(err, why, why_bytes, "cache.semantic.table_file %s: %s", path,
		err == -EINVAL ? "it is not an embedder table of this version" : strerror(-err));
}

static int open_encoder(struct semantic *semantic, const struct semantic_options *options, char *why, size_t why_bytes)
{
	const char *path = options->encoder_file;
	struct encoder *encoder;

	if (path && strcmp(path, "none") == 0) {
		semantic->encoding.problem = "encoder_file is none";
		return 0;
	}
	semantic->log = CONFIG(SENTENCE_ENCODER) ? options->log : NULL;
	semantic->encoding.problem = encoder_open(&encoder, path);
	if (encoder)
		return encoding_open(
			&semantic->encoding, encoder, options->spawner, options->ring_without, why, why_bytes);
	if (!path)
		return 0;
	return fail_why(
		-EINVAL, why, why_bytes, "cache.semantic.encoder_file %s: %s", path, semantic->encoding.problem);
}

int semantic_open(struct semantic **opened, const struct semantic_options *options, char *why, size_t why_bytes)
{
	const struct offload *offload = options->offload;
	struct semantic *semantic = calloc(1, sizeof(*semantic) + offload->count * sizeof(semantic->threads[0]));
	int err;

	*opened = semantic;
	if (semantic)
		semantic->lexicon = lexicon_open();
	if (!semantic || !semantic->lexicon)
		return fail_why(-ENOMEM, why, why_bytes, "out of memory");
	semantic->offload = offload;
	semantic->thread_count = offload->count;
	for (unsigned i = 0; i < offload->count; i++)
		encoding_queue_init(&semantic->threads[i].queue, &semantic->encoding, &offload->threads[i]);
	err = open_table(semantic, options->table_file, why, why_bytes);
	return err ? err : open_encoder(semantic, options, why, why_bytes);
}

void semantic_stop(struct semantic *semantic)
{
	if (semantic)
		shard_end(&semantic->encoding.thread);
}

void semantic_close(struct semantic *semantic)
{
	if (!semantic)
		return;
	for (unsigned i = 0; i < semantic->thread_count; i++) {
		for (struct semantic_workspace *at = semantic->threads[i].workspaces, *next; at; at = next) {
			next = at->next;
			semantic_index_clear(&at->index);
			free(at);
		}
	}
	encoding_close(&semantic->encoding);
	lexicon_close(semantic->lexicon);
	embedder_close(semantic->embedder);
	free(semantic);
}

bool semantic_has_embedder(const struct semantic *semantic)
{
	return semantic->embedder != NULL;
}

static bool is_by_encoder(const struct semantic *semantic, bool of_provider)
{
	return !of_provider && !atomic_load(&semantic->encoding.problem);
}

float semantic_default_threshold(const struct semantic *semantic, bool of_provider)
{
	return is_by_encoder(semantic, of_provider) ? SEMANTIC_ENCODER_THRESHOLD : SEMANTIC_THRESHOLD;
}

/* Not at the start, because most gateways have no use for the encoder. */
static void log_encoder_problem_once(struct semantic *semantic)
{
	const char *problem = atomic_load(&semantic->encoding.problem);
	struct log *log = problem && atomic_load(&semantic->log) ? atomic_exchange(&semantic->log, NULL) : NULL;
	struct log_writer *writer = log ? log_writer_open(log) : NULL;

	if (writer)
		log_event(writer, LOG_WARN, "the semantic cache works without its sentence encoder",
			LOG_TEXT("reason", slice_of_string(problem)));
}

static unsigned thread_of(const struct semantic_job *job)
{
	return (unsigned)(seeded_hash(1, job->workspace) % job->semantic->thread_count);
}

static struct semantic_workspace *find_or_make_workspace(struct semantic_thread *thread, struct slice id)
{
	struct semantic_workspace **link = &thread->buckets[seeded_hash(2, id) % SEMANTIC_BUCKETS];

	for (; *link; link = &(*link)->next_in_bucket)
		if (slice_equal(slice_of_string((*link)->id), id))
			return *link;
	*link = calloc(1, sizeof(**link) + id.size + 1);
	if (!*link)
		return NULL;
	memcpy((*link)->id, id.data, id.size);
	encoding_line_init(&(*link)->line, &(*link)->index);
	(*link)->next = thread->workspaces;
	atomic_store(&thread->workspaces, *link);
	return *link;
}

static void trim(
	struct semantic_thread *thread, struct semantic_workspace *workspace, size_t count_max, uint64_t now_ns)
{
	semantic_index_trim(&workspace->index, count_max, now_ns);
	thread->bytes += workspace->index.bytes - metric_get(&workspace->figures[SEMANTIC_BYTES]);
	metric_set(&workspace->figures[SEMANTIC_BYTES], workspace->index.bytes);
	metric_set(&workspace->figures[SEMANTIC_ENTRIES], workspace->index.count);
}

/* Each job expires entries of one more workspace, so idle ones shrink too. Over the limit, the largest is trimmed. */
static void sweep(struct semantic_thread *thread, const struct semantic_job *job)
{
	thread->swept = thread->swept && thread->swept->next ? thread->swept->next : atomic_load(&thread->workspaces);
	trim(thread, thread->swept, job->entries_max, job->now_ns);
	while (thread->bytes > job->bytes_max / job->semantic->thread_count) {
		struct semantic_workspace *largest = thread->workspaces;

		for (struct semantic_workspace *at = largest; at; at = at->next)
			largest = at->index.bytes > largest->index.bytes ? at : largest;
		trim(thread, largest, largest->index.count * 15 / 16, job->now_ns);
	}
}

static void verify(struct semantic_job *job, struct semantic_workspace *workspace, const struct semantic_search *search)
{
	job->false_hit = !vetoes_answers_agree(&search->vetoes, job->answers[0], job->answers[1]);
	metric_add(&workspace->figures[SEMANTIC_FALSE_HITS], job->false_hit);
	metric_add(&workspace->figures[SEMANTIC_VERIFIED], 1);
	if (!job->false_hit)
		return;
	semantic_index_forget(&workspace->index, search, &job->match.answer);
	semantic_index_learn(&workspace->index, &job->question, job->match.similarity);
}

static void find(struct semantic_job *job, const struct semantic_index *index, const struct semantic_search *search)
{
	job->found = semantic_index_find(index, search, &job->match);
	job->unencoded = job->match.unencoded;
	job->waiter.position = job->match.position;
}

static void list_nearest(
	struct semantic_job *job, const struct semantic_index *index, const struct semantic_search *search)
{
	job->found = semantic_index_nearest(index, search, job->nearest);
	for (unsigned i = 0; i < job->found && !job->unencoded; i++) {
		job->unencoded = job->nearest[i].unencoded;
		job->waiter.position = job->nearest[i].position;
	}
}

/* When out of memory, an entry or a lesson is skipped, which is safe for a cache. */
static void perform(
	struct semantic_job *job, struct semantic_workspace *workspace, const struct semantic_search *search)
{
	struct encoding_queue *queue = &job->semantic->threads[thread_of(job)].queue;
	struct semantic_index *index = &workspace->index;

	switch (job->verb) {
	case SEMANTIC_FIND:
		metric_add(&workspace->figures[SEMANTIC_LOOKUPS], !job->encodings);
		find(job, index, search);
		break;
	case SEMANTIC_FIND_ANOTHER:
		if (!job->encodings)
			semantic_index_forget(index, search, &job->match.answer);
		find(job, index, search);
		break;
	case SEMANTIC_ADD:
		if (semantic_index_add(index, search, &job->match.answer) && job->encode_ahead && search->by_encoder &&
			!job->question.encoded.values)
			encoding_do_ahead(queue, &workspace->line, index->end - 1);
		break;
	case SEMANTIC_VERIFY:
		verify(job, workspace, search);
		break;
	case SEMANTIC_NEAREST:
		list_nearest(job, index, search);
		break;
	}
}

static bool embed(struct semantic_job *job, struct semantic_workspace *workspace, const struct terms *terms)
{
	if (job->question.vector.values)
		return true;
	if (!job->question.embedder_id && job->semantic->embedder)
		return embedder_embed_terms(job->semantic->embedder, terms, &job->question.vector, job->memory);
	metric_add(&workspace->figures[SEMANTIC_EMBEDDING_FAILURES], 1);
	return false;
}

static struct semantic_search search_of(const struct semantic_job *job, const struct terms *terms)
{
	const struct semantic *semantic = job->semantic;
	bool of_provider = job->question.embedder_id != 0, by_encoder = is_by_encoder(semantic, of_provider);
	struct vetoes vetoes = {semantic->lexicon, semantic->embedder, .contextual = of_provider || by_encoder,
		.english_only = by_encoder};
	float threshold = job->threshold < 0 ? semantic_default_threshold(semantic, of_provider) : job->threshold;

	return (struct semantic_search){&job->question, terms, vetoes, threshold, job->now_ns, by_encoder};
}

static void on_reply(struct letter *letter)
{
	struct semantic_job *job = container_of(letter, struct semantic_job, offload.message);

	assert_on_shard(job->offload.shard);
	job->done(&job->offload);
}

static void reply(struct semantic_job *job, struct semantic_workspace *workspace)
{
	encoding_leave(&job->waiter);
	if (job->unencoded) {
		job->found = 0;
		metric_add(&workspace->figures[SEMANTIC_EMBEDDING_FAILURES], 1);
	}
	shard_send(job->offload.shard, &job->offload.message, on_reply, NULL);
}

static bool wait_for_encoder(struct semantic_job *job, struct encoding_queue *queue, struct encoding_line *line)
{
	if (job->encodings++ == ENCODINGS_MAX + (job->verb == SEMANTIC_NEAREST ? SEMANTIC_NEAREST_MAX : 0))
		return false;
	return job->waiter.line || encoding_join(queue, line, &job->waiter);
}

/* A search runs again after each vector that it has waited for, since the index may have changed. */
static void run(struct offload_job *offload)
{
	struct semantic_job *job = container_of(offload, struct semantic_job, offload);
	struct semantic *semantic = job->semantic;
	struct semantic_thread *thread = &semantic->threads[thread_of(job)];
	struct semantic_workspace *workspace;
	struct terms terms = {};
	struct semantic_search search = search_of(job, &terms);

	assert_on_shard(thread->queue.shard);
	workspace = find_or_make_workspace(thread, job->workspace);
	job->found = 0;
	job->unencoded = false;
	if (!job->question.embedder_id)
		log_encoder_problem_once(semantic);
	if (workspace) {
		if (terms_read(&terms, semantic->lexicon, job->question.text) && embed(job, workspace, &terms))
			perform(job, workspace, &search);
		trim(thread, workspace, job->entries_max, job->now_ns);
		sweep(thread, job);
	}
	if (!job->unencoded || !wait_for_encoder(job, &thread->queue, &workspace->line))
		reply(job, workspace);
}

static void on_progress(struct encoding_waiter *waiter)
{
	run(&container_of(waiter, struct semantic_job, waiter)->offload);
}

static void on_given_up(struct encoding_waiter *waiter)
{
	struct semantic_job *job = container_of(waiter, struct semantic_job, waiter);

	reply(job, find_or_make_workspace(&job->semantic->threads[thread_of(job)], job->workspace));
}

static void start_on(const struct semantic *semantic, unsigned thread, struct shard *shard, struct offload_job *job)
{
	offload_start(&(struct offload){.threads = &semantic->offload->threads[thread], .count = 1}, shard, job);
}

void semantic_start(
	struct semantic_job *job, enum semantic_verb verb, struct shard *shard, void (*done)(struct offload_job *job))
{
	job->verb = verb;
	job->now_ns = shard_now_ns(shard);
	job->done = done;
	job->encodings = 0;
	job->waiter.question = &job->question;
	job->waiter.deadline_ns = job->now_ns + job->timeout_ns;
	job->waiter.progress = on_progress;
	job->waiter.given_up = on_given_up;
	job->offload = (struct offload_job){.run = run}; /* reply() sends it back */
	start_on(job->semantic, thread_of(job), shard, &job->offload);
}

static void purge_thread(struct offload_job *job)
{
	struct semantic_purge *purge = container_of(job, struct semantic_purge, offload);
	struct semantic_thread *thread = &purge->semantic->threads[purge->thread];

	assert_on_shard(thread->queue.shard);
	for (struct semantic_workspace *at = thread->workspaces; at; at = at->next) {
		if (purge->workspace.data && !slice_equal(purge->workspace, slice_of_string(at->id)))
			continue;
		semantic_index_purge(&at->index, &purge->filter);
		trim(thread, at, SIZE_MAX, 0);
	}
}

static void on_thread_purged(struct offload_job *job)
{
	struct semantic_purge *purge = container_of(job, struct semantic_purge, offload);

	if (++purge->thread < purge->semantic->thread_count)
		semantic_purge_start(purge, job->shard);
	else
		purge->done(purge);
}

void semantic_purge_start(struct semantic_purge *purge, struct shard *shard)
{
	purge->offload = (struct offload_job){.run = purge_thread, .done = on_thread_purged};
	start_on(purge->semantic, purge->thread, shard, &purge->offload);
}
