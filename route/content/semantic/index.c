/*
 * A queue of entries beside an array of their sign bits: see index.h.
 *
 * A question whose entry has expired or was evicted never hits, but stays until a lookup or a purge removes it. Beyond
 * about cache.max_bytes in all, the oldest are evicted. Stored questions work with the table and with the encoder, so
 * either may be used after a restart.
 */
#include "route/content/semantic/index.h"

#include "core/seeded_hash.h"

#include <stdlib.h>

enum { CAPACITY_MIN = 16, CANDIDATES_MAX = 16 };

/* Of 3,298 equal pairs with an encoder's cosine from 0.85, one has a lower cosine than this by the table. */
#define CANDIDATE_COSINE 0.5f
#define NEIGHBOURHOOD_COSINE 0.9f
#define LESSON_MARGIN 0.01f

struct semantic_entry {
	struct question question;
	struct semantic_answer answer;
	float threshold; /* lessons only */
	int8_t bytes[];  /* the vector, then the texts */
};

/* Highest score first; the newest wins a tie. */
struct ranking {
	unsigned count;
	struct ranked {
		size_t at;
		float score;
	} list[CANDIDATES_MAX + 1];
};

static void rank(struct ranking *ranking, size_t at, float score)
{
	unsigned place = ranking->count;

	for (; place && ranking->list[place - 1].score <= score; place--)
		ranking->list[place] = ranking->list[place - 1];
	ranking->list[place] = (struct ranked){at, score};
	ranking->count += ranking->count < CANDIDATES_MAX;
}

static float least_cosine(const struct semantic_search *search)
{
	return search->by_encoder && search->threshold > CANDIDATE_COSINE ? CANDIDATE_COSINE : search->threshold;
}

/*
 * A hash of all that must be equal gives the tag and masks the signs. Equal masks cancel, and others put an entry about
 * 128 bits away. So 100,000 questions that differ in an order number alone are no candidates for each other.
 */
static struct signs_query query_of(const struct semantic_search *search)
{
	const struct question *question = search->question;
	struct signs signs = vector_signs(&question->vector);
	uint64_t mask = seeded_hash(question->embedder_id, slice_of(question->context, SEMANTIC_KEY_BYTES));

	mask = seeded_hash(mask, slice_of(&search->terms->literals, sizeof(search->terms->literals)));
	for (unsigned i = 0; i < SIGN_WORDS; i++)
		signs.words[i] ^= seeded_hash(mask, slice_of(&i, sizeof(i)));
	return (struct signs_query){signs, (uint8_t)mask, signs_distance_max(least_cosine(search)) + 1};
}

static bool next_near(const struct semantic_index *index, const struct signs_query *query, size_t *at)
{
	*at = signs_find(index->signs, index->tags, *at, index->end, query);
	return *at < index->end;
}

static size_t entry_bytes(const struct question *question)
{
	return sizeof(struct semantic_entry) + question->vector.dimensions + question->text.size +
	       question->key_id.size + question->model.size;
}

static int8_t *move_text(struct slice *text, int8_t *to)
{
	if (text->size)
		memcpy(to, text->data, text->size);
	text->data = (const char *)to;
	return to + text->size;
}

static struct semantic_entry *make_entry(const struct question *question)
{
	struct semantic_entry *entry = malloc(entry_bytes(question));
	size_t dimensions = question->vector.dimensions;
	int8_t *at;

	if (!entry)
		return NULL;
	*entry = (struct semantic_entry){.question = *question};
	entry->question.encoded = (struct vector){0};
	entry->question.vector.values = memcpy(entry->bytes, question->vector.values, dimensions);
	at = move_text(&entry->question.text, entry->bytes + dimensions);
	at = move_text(&entry->question.key_id, at);
	move_text(&entry->question.model, at);
	return entry;
}

static void drop(struct semantic_index *index, size_t at)
{
	struct semantic_entry *entry = index->entries[at];

	if (!entry)
		return;
	index->count--;
	index->bytes -= entry_bytes(&entry->question) + entry->question.encoded.dimensions;
	free((void *)(uintptr_t)entry->question.encoded.values);
	free(entry);
	index->entries[at] = NULL;
}

static bool compact(struct semantic_index *index)
{
	size_t capacity = index->count + index->count / 2 + CAPACITY_MIN, end = 0;
	struct signs *signs = malloc(capacity * (sizeof(*signs) + sizeof(*index->tags)));
	struct semantic_entry **entries = malloc(capacity * sizeof(*entries));
	uint8_t *tags;

	if (!signs || !entries) {
		free(signs);
		free(entries);
		return false;
	}
	tags = (uint8_t *)(signs + capacity);
	for (size_t at = index->first; at < index->end; at++) {
		if (!index->entries[at])
			continue;
		signs[end] = index->signs[at];
		tags[end] = index->tags[at];
		entries[end++] = index->entries[at];
	}
	free(index->signs);
	free(index->entries);
	index->signs = signs;
	index->tags = tags;
	index->entries = entries;
	index->first = 0;
	index->end = end;
	index->capacity = capacity;
	return true;
}

bool semantic_index_add(
	struct semantic_index *index, const struct semantic_search *search, const struct semantic_answer *answer)
{
	struct signs_query query = query_of(search);
	struct semantic_entry *entry;

	if (index->end == index->capacity && !compact(index))
		return false;
	entry = make_entry(search->question);
	if (!entry)
		return false;
	entry->answer = *answer;
	index->signs[index->end] = query.signs;
	index->tags[index->end] = query.tag;
	index->entries[index->end++] = entry;
	index->count++;
	index->bytes += entry_bytes(search->question);
	if (search->question->encoded.values)
		semantic_index_set_encoded(index, index->end - 1, search->question->text, &search->question->encoded);
	return true;
}

static struct question *question_at(const struct semantic_index *index, size_t position)
{
	return position >= index->first && position < index->end && index->entries[position]
		       ? &index->entries[position]->question
		       : NULL;
}

struct slice semantic_index_unencoded_text(const struct semantic_index *index, size_t position)
{
	const struct question *question = question_at(index, position);

	return question && !question->encoded.values ? question->text : SLICE("");
}

void semantic_index_set_encoded(
	struct semantic_index *index, size_t position, struct slice text, const struct vector *encoded)
{
	struct question *question = question_at(index, position);
	bool wanted = question && !question->encoded.values && slice_equal(question->text, text);
	int8_t *values = wanted ? malloc(encoded->dimensions) : NULL;

	if (!values)
		return;
	question->encoded = vector_over(memcpy(values, encoded->values, encoded->dimensions), encoded->dimensions);
	index->bytes += encoded->dimensions;
}

static bool is_live(const struct semantic_entry *entry, uint64_t now_ns)
{
	return entry && entry->answer.expires_ns > now_ns;
}

void semantic_index_trim(struct semantic_index *index, size_t count_max, uint64_t now_ns)
{
	while (index->count > count_max || (index->count && !is_live(index->entries[index->first], now_ns)))
		drop(index, index->first++);
	if (index->count)
		return;
	free(index->signs);
	free(index->entries);
	*index = (struct semantic_index){.lessons = index->lessons, .lessons_learned = index->lessons_learned};
}

void semantic_index_clear(struct semantic_index *index)
{
	semantic_index_trim(index, 0, 0);
	for (size_t i = 0; index->lessons && i < SEMANTIC_LESSONS_MAX; i++)
		free(index->lessons[i]);
	free(index->lessons);
	*index = (struct semantic_index){0};
}

static bool same_context(const struct question *a, const struct question *b)
{
	return a->embedder_id == b->embedder_id && memcmp(a->context, b->context, SEMANTIC_KEY_BYTES) == 0;
}

bool semantic_index_learn(struct semantic_index *index, const struct question *question, float similarity)
{
	size_t at = index->lessons_learned % SEMANTIC_LESSONS_MAX;
	struct question without_text = *question;
	struct semantic_entry *lesson;

	without_text.text.size = 0;
	if (!index->lessons)
		index->lessons = calloc(SEMANTIC_LESSONS_MAX, sizeof(*index->lessons));
	lesson = index->lessons ? make_entry(&without_text) : NULL;
	if (!lesson)
		return false;
	lesson->threshold = similarity + LESSON_MARGIN;
	free(index->lessons[at]);
	index->lessons[at] = lesson;
	index->lessons_learned++;
	return true;
}

static bool lesson_forbids(
	const struct semantic_index *index, const struct vector *asked, const struct question *stored, float similarity)
{
	for (size_t i = 0; i < index->lessons_learned && i < SEMANTIC_LESSONS_MAX; i++) {
		const struct semantic_entry *lesson = index->lessons[i];

		if (similarity >= lesson->threshold || !same_context(&lesson->question, stored))
			continue;
		if (vector_cosine(&lesson->question.vector, asked) >= NEIGHBOURHOOD_COSINE ||
			vector_cosine(&lesson->question.vector, &stored->vector) >= NEIGHBOURHOOD_COSINE)
			return true;
	}
	return false;
}

static const char *veto(const struct semantic_search *search, const struct question *stored)
{
	struct terms terms;

	terms_read(&terms, search->vetoes.lexicon, stored->text); /* succeeded when it was added */
	return vetoes_objection(&search->vetoes, search->terms, &terms);
}

static struct semantic_match judge(
	const struct semantic_index *index, const struct semantic_search *search, struct ranked candidate)
{
	const struct semantic_entry *entry = index->entries[candidate.at];
	const struct question *asked = search->question, *stored = &entry->question;
	struct semantic_match match = {entry->answer, candidate.score, "threshold", .position = candidate.at};

	match.unencoded = search->by_encoder && !(asked->encoded.values && stored->encoded.values);
	if (match.unencoded)
		return match;
	if (search->by_encoder)
		match.similarity = vector_cosine(&asked->encoded, &stored->encoded);
	if (match.similarity < search->threshold || candidate.score < least_cosine(search))
		return match;
	match.objection = veto(search, stored);
	if (!match.objection && lesson_forbids(index, &asked->vector, stored, match.similarity))
		match.objection = "learned";
	return match;
}

static void rank_by_signs(
	const struct semantic_index *index, const struct semantic_search *search, struct ranking *near)
{
	struct signs_query query = query_of(search);

	for (size_t at = index->first; next_near(index, &query, &at); at++) {
		const struct semantic_entry *entry = index->entries[at];

		if (is_live(entry, search->now_ns) && same_context(&entry->question, search->question))
			rank(near, at, -(float)signs_distance(&index->signs[at], &query.signs));
		if (near->count == CANDIDATES_MAX)
			query.below = (unsigned)-near->list[CANDIDATES_MAX - 1].score;
	}
}

static void rank_by_cosine(
	struct ranking *best, const struct semantic_index *index, size_t at, const struct question *question)
{
	rank(best, at, vector_cosine(&index->entries[at]->question.vector, &question->vector));
}

bool semantic_index_find(
	const struct semantic_index *index, const struct semantic_search *search, struct semantic_match *match)
{
	struct ranking near = {0}, best = {0};

	rank_by_signs(index, search, &near);
	while (near.count)
		rank_by_cosine(&best, index, near.list[--near.count].at, search->question);
	for (unsigned i = 0; i < best.count && best.list[i].score >= least_cosine(search); i++) {
		*match = judge(index, search, best.list[i]);
		if (!match->objection)
			return true;
		if (match->unencoded && !veto(search, &index->entries[match->position]->question))
			return false;
	}
	match->unencoded = false;
	return false;
}

void semantic_index_forget(
	struct semantic_index *index, const struct semantic_search *search, const struct semantic_answer *answer)
{
	struct signs_query query = query_of(search);

	for (size_t at = index->first; next_near(index, &query, &at); at++)
		if (index->entries[at] && memcmp(index->entries[at]->answer.key, answer->key, SEMANTIC_KEY_BYTES) == 0)
			drop(index, at);
}

void semantic_index_purge(struct semantic_index *index, const struct semantic_filter *filter)
{
	for (size_t at = index->first; at < index->end; at++)
		if (index->entries[at] && filter->matches(filter, &index->entries[at]->question))
			drop(index, at);
}

unsigned semantic_index_nearest(const struct semantic_index *index, const struct semantic_search *search,
	struct semantic_match matches[static SEMANTIC_NEAREST_MAX])
{
	struct ranking best = {0};
	unsigned count = 0;

	for (size_t at = index->first; at < index->end; at++) {
		const struct semantic_entry *entry = index->entries[at];

		if (is_live(entry, search->now_ns) && entry->question.embedder_id == search->question->embedder_id)
			rank_by_cosine(&best, index, at, search->question);
	}
	for (; count < best.count && count < SEMANTIC_NEAREST_MAX; count++) {
		struct semantic_match match = judge(index, search, best.list[count]);
		unsigned place = count;

		for (; place && matches[place - 1].similarity < match.similarity; place--)
			matches[place] = matches[place - 1];
		matches[place] = match;
	}
	return count;
}
