/* Jobs, as the offload threads run them: see semantic.h. */
#include "route/content/semantic/internal.h"

#include "core/seeded_hash.h"

#include <stdlib.h>

struct semantic *semantic_open(const struct offload *offload, const struct embedder *embedder)
{
	struct semantic *semantic = calloc(1, sizeof(*semantic) + offload->count * sizeof(semantic->threads[0]));
	struct lexicon *lexicon = semantic ? lexicon_open() : NULL;

	if (!lexicon) {
		free(semantic);
		embedder_close(embedder);
		return NULL;
	}
	*semantic = (struct semantic){
		.offload = offload, .embedder = embedder, .lexicon = lexicon, .thread_count = offload->count};
	return semantic;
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
	lexicon_close(semantic->lexicon);
	embedder_close(semantic->embedder);
	free(semantic);
}

bool semantic_has_embedder(const struct semantic *semantic)
{
	return semantic->embedder != NULL;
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

/* When out of memory, an entry or a lesson is skipped, which is safe for a cache. */
static void perform(
	struct semantic_job *job, struct semantic_workspace *workspace, const struct semantic_search *search)
{
	struct semantic_index *index = &workspace->index;

	switch (job->verb) {
	case SEMANTIC_FIND:
		metric_add(&workspace->figures[SEMANTIC_LOOKUPS], 1);
		job->found = semantic_index_find(index, search, &job->match);
		break;
	case SEMANTIC_FIND_ANOTHER:
		semantic_index_forget(index, search, &job->match.answer);
		job->found = semantic_index_find(index, search, &job->match);
		break;
	case SEMANTIC_ADD:
		semantic_index_add(index, search, &job->match.answer);
		break;
	case SEMANTIC_VERIFY:
		verify(job, workspace, search);
		break;
	case SEMANTIC_NEAREST:
		job->found = semantic_index_nearest(index, search, job->nearest);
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

static void run(struct offload_job *offload)
{
	struct semantic_job *job = container_of(offload, struct semantic_job, offload);
	struct semantic *semantic = job->semantic;
	struct semantic_thread *thread = &semantic->threads[thread_of(job)];
	struct semantic_workspace *workspace = find_or_make_workspace(thread, job->workspace);
	struct vetoes vetoes = {semantic->lexicon, semantic->embedder, .contextual = job->question.embedder_id != 0};
	struct terms terms;

	job->found = 0;
	if (!workspace)
		return;
	if (terms_read(&terms, semantic->lexicon, job->question.text) && embed(job, workspace, &terms))
		perform(job, workspace,
			&(struct semantic_search){&job->question, &terms, vetoes, job->threshold, job->now_ns});
	trim(thread, workspace, job->entries_max, job->now_ns);
	sweep(thread, job);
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
	job->offload = (struct offload_job){.run = run, .done = done};
	start_on(job->semantic, thread_of(job), shard, &job->offload);
}

static void purge_thread(struct offload_job *job)
{
	struct semantic_purge *purge = container_of(job, struct semantic_purge, offload);
	struct semantic_thread *thread = &purge->semantic->threads[purge->thread];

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
