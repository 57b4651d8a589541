/*
 * The semantic indexes of all workspaces. Each belongs to one offload thread, chosen by the workspace's id, so all
 * shards share it without a lock, and no shard embeds, scans or allocates. Shards send jobs. A search
 * that needs the sentence encoder is put aside meanwhile, so the other jobs do not wait for it.
 */
#ifndef ROUTE_CONTENT_SEMANTIC_SEMANTIC_H
#define ROUTE_CONTENT_SEMANTIC_SEMANTIC_H

#include "core/log.h"
#include "core/text.h"
#include "route/content/semantic/encoding.h"

struct semantic;

#define SEMANTIC_THRESHOLD 0.95f
#define SEMANTIC_ENCODER_THRESHOLD 0.85f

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
	float threshold;               /* negative: the embedder's default */
	uint64_t timeout_ns;           /* how long a search may wait for the encoder */
	bool encode_ahead;             /* for SEMANTIC_ADD */
	size_t entries_max, bytes_max; /* per workspace; for all workspaces together */
	struct slice answers[2];
	struct semantic_match *nearest; /* room for SEMANTIC_NEAREST_MAX */
	/* Results. */
	struct semantic_match match;
	unsigned found;
	bool false_hit;
	bool unencoded; /* The search ended for want of the encoder's vectors. */
	/* Internal. */
	void (*done)(struct offload_job *job);
	uint64_t now_ns;
	unsigned encodings;
	struct encoding_waiter waiter;
	int8_t memory[EMBEDDER_DIMENSIONS];
};

struct semantic_options {
	const struct offload *offload;
	const char *table_file, *encoder_file; /* the settings of these names */
	struct log *log;                       /* may be NULL */
	struct spawner *spawner;
	unsigned ring_without;
};

/* A file that a setting names must be usable; an installed one may be missing. Close *semantic even if this fails. */
int semantic_open(struct semantic **semantic, const struct semantic_options *options, char *why, size_t why_bytes);
void semantic_stop(struct semantic *semantic); /* after the offload threads have stopped, before they are closed */
void semantic_close(struct semantic *semantic);
bool semantic_has_embedder(const struct semantic *semantic);
float semantic_default_threshold(const struct semantic *semantic, bool of_provider);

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
