/*
 * The semantic indexes of all workspaces. Each belongs to one offload thread, chosen by the workspace's id, so all
 * shards share it without a lock, and no shard embeds, scans or allocates. Shards send jobs.
 */
#ifndef ROUTE_CONTENT_SEMANTIC_SEMANTIC_H
#define ROUTE_CONTENT_SEMANTIC_SEMANTIC_H

#include "core/offload.h"
#include "core/text.h"
#include "route/content/semantic/index.h"

struct semantic;

enum semantic_figure {
	SEMANTIC_ENTRIES,
	SEMANTIC_BYTES,
	SEMANTIC_LOOKUPS,
	SEMANTIC_EMBEDDING_FAILURES,
	SEMANTIC_VERIFIED,
	SEMANTIC_FALSE_HITS,
	SEMANTIC_FIGURES
};

enum semantic_verb {
	SEMANTIC_FIND,
	SEMANTIC_FIND_ANOTHER, /* the previous match's response has left the cache */
	SEMANTIC_ADD,          /* adds the question with match.answer */
	SEMANTIC_VERIFY,       /* compares `answers`; a false match is forgotten and learned from */
	SEMANTIC_NEAREST,
};

/* The sender keeps the job, and all that it points to, alive until done() runs on the sender's shard. */
struct semantic_job {
	struct offload_job offload;
	struct semantic *semantic;
	enum semantic_verb verb;
	struct slice workspace;
	/* With embedder_id 0 the first job fills in the vector. Otherwise no values means that embedding failed. */
	struct question question;
	float threshold;
	uint64_t now_ns;
	size_t entries_max, bytes_max; /* per workspace; for all workspaces together */
	struct slice answers[2];
	struct semantic_match *nearest; /* room for SEMANTIC_NEAREST_MAX */
	/* Results. */
	struct semantic_match match;
	unsigned found;
	bool false_hit;
	int8_t memory[EMBEDDER_DIMENSIONS];
};

/* Takes ownership of the embedder, which may be NULL. Returns NULL when out of memory. */
struct semantic *semantic_open(const struct offload *offload, const struct embedder *embedder);
void semantic_close(struct semantic *semantic); /* after the offload threads have stopped */
bool semantic_has_embedder(const struct semantic *semantic);

void semantic_start(
	struct semantic_job *job, enum semantic_verb verb, struct shard *shard, void (*done)(struct offload_job *job));

/* Visits each thread in turn. Set the first four members, zero the rest, and keep the struct until done() runs. */
struct semantic_purge {
	struct semantic *semantic;
	struct slice workspace; /* NULL data: any */
	struct semantic_filter filter;
	void (*done)(struct semantic_purge *purge);
	unsigned thread;
	struct offload_job offload;
};
void semantic_purge_start(struct semantic_purge *purge, struct shard *shard);

/* From any thread. NULL data for `workspace` sums all of them. */
void semantic_print_json(const struct semantic *semantic, struct slice workspace, struct text *text);
void semantic_print_metrics(const struct semantic *semantic, struct text *text);

#endif
