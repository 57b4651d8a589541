/*
 * The questions of one workspace, each with the cache key of its response. A search scans the sign bits of all entries,
 * computes exact cosines for the nearest few, and applies the vetoes to those. Not thread-safe; uses the heap.
 *
 * With the sentence encoder, the table's vectors only choose the candidates, and the encoder's decide on those that
 * pass the vetoes. The index says when it lacks one. So most misses cost the encoder nothing, and neither does a
 * rebuild.
 */
#ifndef ROUTE_CONTENT_SEMANTIC_INDEX_H
#define ROUTE_CONTENT_SEMANTIC_INDEX_H

#include "core/ulid.h"
#include "route/content/semantic/vetoes.h"

enum { SEMANTIC_KEY_BYTES = 32, SEMANTIC_LESSONS_MAX = 1024, SEMANTIC_NEAREST_MAX = 10 };

struct question {
	uint8_t context[SEMANTIC_KEY_BYTES]; /* a digest of the rest of the request, which must be equal */
	uint64_t embedder_id;                /* vectors of different embedders are not comparable */
	struct slice text;
	struct vector vector;
	struct vector encoded;      /* by the sentence encoder; NULL values: not yet */
	struct slice key_id, model; /* the calling key and the responding model, for purges */
};

struct semantic_answer {
	uint8_t key[SEMANTIC_KEY_BYTES];
	struct ulid request_id; /* the call that stored the response */
	uint64_t expires_ns;
};

struct semantic_search {
	const struct question *question;
	const struct terms *terms; /* the terms of the question's text */
	struct vetoes vetoes;
	float threshold;
	uint64_t now_ns;
	bool by_encoder; /* the threshold applies to the `encoded` vectors */
};

struct semantic_match {
	struct semantic_answer answer;
	float similarity;
	const char *objection; /* "threshold", "learned" or a veto's name; NULL: a match */
	bool unencoded;        /* No verdict yet: the question, or else the entry at `position`, lacks `encoded`. */
	size_t position;
};

/* A zeroed index is empty. */
struct semantic_index {
	/* These arrays hold [first, end) in arrival order. A removed entry is NULL until they are compacted. */
	struct signs *signs;
	uint8_t *tags; /* in the same allocation as `signs` */
	struct semantic_entry **entries;
	size_t first, end, capacity;
	size_t count, bytes;
	struct semantic_entry **lessons; /* a ring of the questions that got a false hit */
	size_t lessons_learned;
};

void semantic_index_clear(struct semantic_index *index);

/* Copies the question to the position end - 1. False: out of memory. */
bool semantic_index_add(
	struct semantic_index *index, const struct semantic_search *search, const struct semantic_answer *answer);

/* Drops the oldest entries while they are expired or too many. */
void semantic_index_trim(struct semantic_index *index, size_t count_max, uint64_t now_ns);

/*
 * The text is empty if the entry has its vector. A position may have lost its entry since it was named. Its text is
 * then empty or another, and the vector is ignored.
 */
struct slice semantic_index_unencoded_text(const struct semantic_index *index, size_t position);
void semantic_index_set_encoded(
	struct semantic_index *index, size_t position, struct slice text, const struct vector *encoded);

/* False with match->unencoded: supply that vector, and search again. */
bool semantic_index_find(
	const struct semantic_index *index, const struct semantic_search *search, struct semantic_match *match);

/* Drops the entries that this search can find and that lead to `answer`. */
void semantic_index_forget(
	struct semantic_index *index, const struct semantic_search *search, const struct semantic_answer *answer);

struct semantic_filter {
	bool (*matches)(const struct semantic_filter *filter, const struct question *question);
};
void semantic_index_purge(struct semantic_index *index, const struct semantic_filter *filter);

/* Records a false hit at this similarity: nearby questions need a higher one from now on. False: out of memory. */
bool semantic_index_learn(struct semantic_index *index, const struct question *question, float similarity);

/* Lists the nearest entries of any context, best first. Computes every cosine, so it is too slow for calls. */
unsigned semantic_index_nearest(const struct semantic_index *index, const struct semantic_search *search,
	struct semantic_match matches[static SEMANTIC_NEAREST_MAX]);

#endif
