/* Compiled lists of random globs, against glob_match() on each of them. */
#include "core/glob.h"
#include "core/glob_list.h"
#include "core/rand.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { SEED = 11, LISTS = 200, TEXTS = 100, GLOBS_MAX = 80, GLOB_BYTES = 256 };

/* These share high and low nibbles. The last, a zero byte, occurs only in texts. */
static const char letters[] = "abq\xe1?*";

static void make_glob(struct rand *rand, char *glob)
{
	size_t size = 1 + rand_below(rand, rand_below(rand, 4) ? 20 : GLOB_BYTES);

	for (size_t i = 0; i < size; i++)
		glob[i] = letters[rand_below(rand, sizeof(letters) - 1)];
	glob[size] = '\0';
}

/* A short exact name or prefix, so that many are equal or begin with one another. */
static void make_stem(struct rand *rand, char *glob)
{
	for (size_t count = 1 + rand_below(rand, 5); count; count--)
		*glob++ = letters[rand_below(rand, strcspn(letters, "?"))];
	glob[0] = rand_below(rand, 3) ? '\0' : '*';
	glob[1] = '\0';
}

/* A text that the glob matches, of which one byte may then be changed. */
static struct slice make_text(struct rand *rand, const char *glob, char *text)
{
	size_t size = 0;

	for (; *glob; glob++)
		for (size_t count = *glob == '*' ? rand_below(rand, 3) : 1; count; count--)
			text[size++] = *(strchr("*?", *glob) ? &letters[rand_below(rand, sizeof(letters))] : glob);
	if (size && rand_below(rand, 2))
		text[rand_below(rand, size)] = letters[rand_below(rand, sizeof(letters))];
	return slice_of(text, size);
}

static bool matches_plainly(const struct strings *globs, struct slice text, size_t literal_bytes)
{
	for (unsigned i = 0; i < globs->count; i++)
		if (strcspn(globs->list[i], "*?") >= literal_bytes && glob_match(globs->list[i], text))
			return true;
	return false;
}

static void test_a_list_matches_what_one_of_its_globs_does(void **)
{
	char globs[GLOBS_MAX][GLOB_BYTES + 1], *pointers[GLOBS_MAX], bytes[2 * GLOB_BYTES];
	unsigned compiled_verdicts[2] = {0};
	struct rand rand;

	rand_seed(&rand, SEED);
	for (unsigned round = 0; round < LISTS; round++) {
		struct strings list = {.count = 1 + (unsigned)rand_below(&rand, GLOBS_MAX), .list = pointers};
		struct config_memory memory;

		for (unsigned i = 0; i < list.count; i++) {
			pointers[i] = globs[i];
			(round % 2 ? make_stem : make_glob)(&rand, globs[i]);
		}
		config_memory_init(&memory, SIZE_MAX);
		list.compiled = glob_list_compile(&list, &memory);
		for (unsigned i = 0; i < TEXTS; i++) {
			struct slice text = make_text(&rand, globs[rand_below(&rand, list.count)], bytes);
			size_t literal_bytes = text.size < 2 ? 0 : rand_below(&rand, 3);
			bool expected = matches_plainly(&list, text, literal_bytes);

			if (glob_list_match(&list, text, literal_bytes) != expected)
				fail_msg("seed %d, list %u, text %u", SEED, round, i);
			compiled_verdicts[expected] += list.compiled != NULL;
		}
		config_memory_fini(&memory);
	}
	assert_true(compiled_verdicts[false] > LISTS * TEXTS / 10 && compiled_verdicts[true] > LISTS * TEXTS / 10);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_a_list_matches_what_one_of_its_globs_does)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
