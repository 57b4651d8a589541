/* Equal lists share one set, which is compiled once and only on demand. Also tests pattern_text.h. */
#include "core/rand.h"
#include "proto/pii/pattern_text.h"

#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>

enum { SEED = 1, MEMORY_BYTES = 1 << 20 };

static const char *const words[] = {"one", "two", "(a)\\1"};
static struct pattern_problem problem;

static const struct patterns *compiled_elsewhere(const struct patterns *patterns)
{
	patterns_compile_later(patterns, false);
	while (patterns->state == PATTERNS_PENDING)
		sched_yield();
	return patterns;
}

static void test_equal_lists_share_a_set_while_it_is_held(void **)
{
	struct config_memory first, second;
	const struct patterns *set;
	uint64_t serial;

	config_memory_init(&first, MEMORY_BYTES);
	config_memory_init(&second, MEMORY_BYTES);
	set = patterns_compile(words, 2, PATTERNS_PRESENCE, &first, &problem);
	serial = set->serial;
	assert_ptr_equal(patterns_share(words, 2, PATTERNS_PRESENCE, &second, &problem), set);
	config_memory_fini(&first);
	assert_int_equal(patterns_compile(words, 2, PATTERNS_PRESENCE, &second, &problem)->serial, serial);
	assert_int_equal(patterns_share(words, 1, PATTERNS_PRESENCE, &second, &problem)->state, PATTERNS_PENDING);
	assert_int_equal(patterns_share(words, 2, PATTERNS_SPANS, &second, &problem)->state, PATTERNS_PENDING);
	config_memory_fini(&second);
	config_memory_init(&first, MEMORY_BYTES);
	assert_int_equal(patterns_share(words, 2, PATTERNS_PRESENCE, &first, &problem)->state, PATTERNS_PENDING);
	config_memory_fini(&first);
}

static void test_another_thread_compiles_or_tells_why_not(void **)
{
	const struct patterns *good, *wrong;
	struct config_memory memory;

	config_memory_init(&memory, MEMORY_BYTES);
	good = compiled_elsewhere(patterns_share(words, 2, PATTERNS_PRESENCE, &memory, &problem));
	wrong = compiled_elsewhere(patterns_share(words, 3, PATTERNS_PRESENCE, &memory, &problem));
	assert_int_equal(good->state, PATTERNS_READY);
	assert_int_equal(wrong->state, PATTERNS_FAILED);
	assert_null(patterns_compile(words, 3, PATTERNS_PRESENCE, &memory, &problem));
	assert_int_equal(problem.index, 2);
	config_memory_fini(&memory);
}

static void test_weights(void **)
{
	static const struct {
		const char *expression;
		unsigned weight;
	} rows[] = {{"a.*b|c", 13}, {"a.{0,100}b", 1002}, {".{7}", 70}, {"\\S{7,}", 70}, {"\\.{100}", 100},
		{"[^]{9}]{2}", 20}, {"[[:alpha:].]{5}", 5}, {"[а-я]{5}я{2}", 21}, {"((ab){3}.){4}", 64},
		{"\\p{L}{2}", 500}, {"\\x{100}", 3}, {"a{x}", 4}, {"\\pL{4}", 1000}, {"\\Q([\\E.{9}", 92},
		{"(?#([).{9}", 90}, {"(a(.{9}", 91}, {"(.{99999999999999999999}){9}", PATTERN_WEIGHT_MAX + 1}};
	const char *list[PATTERNS_HEAVIEST_MAX + 1];

	for (size_t i = 0; i < countof(rows); i++)
		assert_int_equal(pattern_weight(rows[i].expression), rows[i].weight);
	for (size_t i = 0; i <= PATTERNS_HEAVIEST_MAX; i++)
		list[i] = ".{120}";
	assert_false(pattern_list_is_costly(list, PATTERNS_HEAVIEST_MAX, &problem));
	assert_true(pattern_list_is_costly(list, PATTERNS_HEAVIEST_MAX + 1, &problem));
	assert_int_equal(problem.index, PATTERNS_HEAVIEST_MAX);
}

static void test_boundaries(void **)
{
	static const char *const blind[] = {"\\bécole", "café\\b", "\\b(?:word|пароль)", "[а-я]+\\b", "é+\\B"};
	static const char *const sound[] = {"\\bword\\b", "\\bnaïve\\b", "\\\\bé", "\\b(naïve|x)\\b", "école"};

	for (size_t i = 0; i < countof(blind); i++) {
		assert_true(pattern_has_blind_boundary(blind[i]));
		assert_false(pattern_has_blind_boundary(sound[i]));
	}
}

/* Each lies in memory of its own size, so that a sanitizer sees a read beyond it. */
static void test_any_text_is_weighed(void **)
{
	static const char letters[] = "\\[]^:(){},19.bpx+QE?#\xc3\xa9";
	struct rand rand;

	rand_seed(&rand, SEED);
	for (unsigned round = 0; round < 100000; round++) {
		size_t size = rand_u64(&rand) % 12;
		char *text = calloc(1, size + 1);

		for (size_t i = 0; i < size; i++)
			text[i] = letters[rand_u64(&rand) % (sizeof(letters) - 1)];
		assert_true(pattern_weight(text) <= PATTERN_WEIGHT_MAX + 1);
		assert_true(!pattern_has_blind_boundary(text) || strstr(text, "\\b"));
		free(text);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_equal_lists_share_a_set_while_it_is_held),
		cmocka_unit_test(test_another_thread_compiles_or_tells_why_not), cmocka_unit_test(test_weights),
		cmocka_unit_test(test_boundaries), cmocka_unit_test(test_any_text_is_weighed)};

	printf("seed %d\n", SEED);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
