/* Tests the index with random vectors. */
#include "route/content/semantic/index.h"

#include "core/rand.h"

#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>

enum { DIMENSIONS = 384, EXPIRES_NS = 100, NONE = -1 };

struct probe {
	struct question question;
	struct terms terms;
	struct semantic_search search;
	struct semantic_answer answer;
	int8_t memory[DIMENSIONS];
};

static float draw(struct rand *rand)
{
	return (float)(rand_below(rand, 101) + rand_below(rand, 101) + rand_below(rand, 101)) - 150;
}

/* About `cosine` away from the vector that `number` seeds. It is valid until the next call. */
static struct probe *near(const struct lexicon *lexicon, int number, float cosine, const char *text)
{
	static struct probe probe;
	float numbers[DIMENSIONS], sine = sqrtf(1 - cosine * cosine);
	struct rand rand;

	rand_seed(&rand, number);
	for (unsigned i = 0; i < DIMENSIONS; i++) {
		numbers[i] = cosine * draw(&rand);
		numbers[i] += sine * draw(&rand);
	}
	probe.question = (struct question){.text = slice_of_string(text)};
	probe.search = (struct semantic_search){&probe.question, &probe.terms, {.lexicon = lexicon}, 0.95f, 0, false};
	probe.answer.expires_ns = EXPIRES_NS;
	memcpy(probe.answer.key, &number, sizeof(number));
	assert_true(vector_make(&probe.question.vector, probe.memory, numbers, DIMENSIONS));
	assert_true(terms_read(&probe.terms, lexicon, probe.question.text));
	return &probe;
}

static void add(struct semantic_index *index, const struct probe *probe)
{
	assert_true(semantic_index_add(index, &probe->search, &probe->answer));
}

static int find(const struct semantic_index *index, const struct probe *probe)
{
	struct semantic_match match;
	int number = NONE;

	if (semantic_index_find(index, &probe->search, &match))
		memcpy(&number, match.answer.key, sizeof(number));
	return number;
}

static void finds_what_is_near_and_evicts_the_oldest(void **state)
{
	struct semantic_index index = {0};

	for (int i = 0; i < 1000; i++) {
		add(&index, near(*state, i, 1, "tea"));
		semantic_index_trim(&index, 600, 0);
	}
	for (int i = 0; i < 1000; i++) {
		assert_int_equal(find(&index, near(*state, i, 0.97f, "tea")), i < 400 ? NONE : i);
		assert_int_equal(find(&index, near(*state, i, 0.91f, "tea")), NONE);
	}
	semantic_index_trim(&index, 600, EXPIRES_NS);
	assert_int_equal(index.count + index.capacity, 0);
}

static void context_embedder_and_age_must_fit(void **state)
{
	struct semantic_index index = {0};

	add(&index, near(*state, 1, 1, "tea"));
	for (unsigned change = 0; change < 3000; change++) {
		struct probe *probe = near(*state, 1, 1, "tea");

		probe->search.threshold = -0.9f; /* so that the signs let everything pass */
		if (change % 2 && change != 3)   /* of so many, some have the same tag */
			memcpy(probe->question.context, &change, sizeof(change));
		probe->question.embedder_id = change % 2 ? 0 : change;
		probe->search.now_ns = change == 3 ? EXPIRES_NS : 0;
		assert_int_equal(find(&index, probe), change ? NONE : 1);
	}
	semantic_index_clear(&index);
}

static void other_order_numbers_do_not_crowd_a_match_out(void **state)
{
	struct semantic_index index = {0};
	char text[32];

	for (int i = 0; i < 200; i++) {
		snprintf(text, sizeof(text), "order %d", i);
		add(&index, near(*state, 1, i == 100 ? 0.97f : 1, text));
	}
	assert_int_equal(find(&index, near(*state, 1, 1, "the order 100")), 1);
	assert_int_equal(find(&index, near(*state, 1, 1, "the order 200")), NONE);
	semantic_index_clear(&index);
}

static void a_lesson_holds_in_its_neighbourhood_alone(void **state)
{
	struct semantic_index index = {0};
	struct probe *probe;

	add(&index, near(*state, 1, 1, "tea"));
	add(&index, near(*state, 2, 1, "tea"));
	assert_true(semantic_index_learn(&index, &near(*state, 1, 0.97f, "tea")->question, 0.97f));
	assert_int_equal(find(&index, near(*state, 1, 0.97f, "tea")), NONE);
	assert_int_equal(find(&index, near(*state, 1, 0.995f, "tea")), 1);
	probe = near(*state, 2, 0.97f, "tea");
	assert_int_equal(find(&index, probe), 2);
	semantic_index_forget(&index, &probe->search, &probe->answer);
	assert_int_equal(find(&index, probe), NONE);
	for (unsigned i = 0; i < SEMANTIC_LESSONS_MAX; i++)
		assert_true(semantic_index_learn(&index, &probe->question, 1));
	assert_int_equal(find(&index, near(*state, 1, 0.97f, "tea")), 1);
	semantic_index_clear(&index);
}

/* The table's vector is `cosine` away from the stored one. */
static struct probe *for_encoder(const struct lexicon *lexicon, float cosine, const char *text)
{
	struct probe *probe = near(lexicon, 1, cosine, text);

	probe->search.by_encoder = true;
	return probe;
}

static void the_encoder_decides_on_what_passes_the_vetoes(void **state)
{
	struct vector stored = vector_over((const int8_t[]){100, 0}, 2),
		      close = vector_over((const int8_t[]){96, 28}, 2);
	struct semantic_index index = {0};
	struct semantic_match match;
	struct probe *probe;

	add(&index, for_encoder(*state, 1, "tea is hot"));
	assert_false(
		semantic_index_find(&index, &for_encoder(*state, 1, "tea is cold")->search, &match) || match.unencoded);
	assert_false(semantic_index_find(&index, &for_encoder(*state, 0.3f, "tea is hot")->search, &match) ||
		     match.unencoded);
	probe = for_encoder(*state, 0.7f, "the tea is hot");
	assert_true(!semantic_index_find(&index, &probe->search, &match) && match.unencoded);
	probe->question.encoded = close;
	semantic_index_set_encoded(&index, match.position, SLICE("a text that was there before"), &stored);
	semantic_index_set_encoded(&index, match.position + 1, SLICE("tea is hot"), &stored);
	assert_true(!semantic_index_find(&index, &probe->search, &match) && match.unencoded);
	semantic_index_set_encoded(
		&index, match.position, semantic_index_unencoded_text(&index, match.position), &stored);
	assert_int_equal(semantic_index_unencoded_text(&index, match.position).size, 0);
	assert_true(semantic_index_find(&index, &probe->search, &match));
	assert_float_equal(match.similarity, 0.96f, 0.001f);
	probe->search.threshold = 0.97f;
	assert_false(semantic_index_find(&index, &probe->search, &match) || match.unencoded);
	semantic_index_forget(&index, &probe->search, &probe->answer);
	assert_int_equal(index.count + index.bytes, 0);
	semantic_index_clear(&index);
}

static int set_up(void **state)
{
	*state = lexicon_open();
	return !*state;
}

static int tear_down(void **state)
{
	lexicon_close(*state);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(finds_what_is_near_and_evicts_the_oldest),
		cmocka_unit_test(context_embedder_and_age_must_fit),
		cmocka_unit_test(other_order_numbers_do_not_crowd_a_match_out),
		cmocka_unit_test(a_lesson_holds_in_its_neighbourhood_alone),
		cmocka_unit_test(the_encoder_decides_on_what_passes_the_vetoes),
	};

	return cmocka_run_group_tests(tests, set_up, tear_down);
}
