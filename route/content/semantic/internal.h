/* What semantic.c keeps and report.c prints. */
#ifndef ROUTE_CONTENT_SEMANTIC_INTERNAL_H
#define ROUTE_CONTENT_SEMANTIC_INTERNAL_H

#include "core/metrics.h"
#include "route/content/semantic/semantic.h"

enum { SEMANTIC_BUCKETS = 256 };

/* Lives until semantic_close(). Any thread may read `next`, `figures` and `id`. */
struct semantic_workspace {
	struct semantic_workspace *next, *next_in_bucket;
	metric figures[SEMANTIC_FIGURES];
	struct semantic_index index;
	struct encoding_line line;
	char id[];
};

/* The workspaces of one offload thread. */
struct semantic_thread {
	_Atomic(struct semantic_workspace *) workspaces;
	struct semantic_workspace *buckets[SEMANTIC_BUCKETS], *swept;
	size_t bytes;
	struct encoding_queue queue;
};

struct semantic {
	const struct offload *offload;
	const struct embedder *embedder;
	struct lexicon *lexicon;
	struct encoding_service encoding;
	_Atomic(struct log *) log; /* NULL: the encoder's problem is not to be logged, or has been */
	unsigned thread_count;
	struct semantic_thread threads[];
};

#endif
