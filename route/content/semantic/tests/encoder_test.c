/* The encoder against its reference, and with damaged files. An argument names other cases: see encoder_cases.py. */
#include "route/content/semantic/encoder.h"

#include "core/rand.h"
#include "core/seeded_hash.h"

#include <limits.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>
#include <zlib.h>
#include <cmocka.h>

#define COSINE_MIN 0.99f

static const char *cases_path = "route/content/semantic/tests/encoder_cases.txt";
static char model_path[PATH_MAX];

static void skip_if(const char *reason)
{
	if (!reason)
		return;
	print_message("skipped: %s\n", reason);
	skip();
}

static size_t take_hex(char **line, void *bytes)
{
	const char *digits = strsep(line, "\t");
	size_t count = strlen(digits) / 2;

	for (size_t i = 0; i < count; i++)
		((uint8_t *)bytes)[i] = (uint8_t)strtoul((char[]){digits[2 * i], digits[2 * i + 1], 0}, NULL, 16);
	return count;
}

/* Returns the cosine with the reference, or 1 if the case has no vector. */
static float check_case(struct encoder *encoder, const struct wordpiece *wordpiece, char *line)
{
	int8_t expected[ENCODER_DIMENSIONS], memory[ENCODER_DIMENSIONS];
	struct slice text = {line, 0};
	int32_t tokens[WORDPIECE_TOKENS_MAX];
	struct vector got, reference;
	unsigned count;

	text.size = take_hex(&line, line);
	reference = vector_over(expected, (uint32_t)take_hex(&line, expected));
	count = wordpiece_tokenize(wordpiece, text, tokens);
	for (unsigned i = 0; i < count; i++)
		if (tokens[i] != strtol(line, &line, 10))
			fail_msg("token %u of '%.*s' is %d", i, (int)text.size, text.data, tokens[i]);
	assert_string_equal(line, "\n");
	if (!reference.dimensions)
		return 1;
	assert_true(encoder_embed(encoder, text, NULL, &got, memory));
	return vector_cosine(&got, &reference);
}

static void tokens_and_vectors_are_those_of_the_reference(void **)
{
	static struct encoder_file file;
	static char line[16384];
	struct encoder *encoder;
	FILE *model, *cases;
	unsigned count = 0;
	float least = 1;

	skip_if(bert_obstacle());
	skip_if(access(model_path, F_OK) < 0 ? "there is no encoder.model; `make setup` fetches it" : NULL);
	assert_null(encoder_open(&encoder, model_path));
	assert_null(encoder_load(encoder));
	assert_non_null(model = fopen(model_path, "r"));
	assert_non_null(cases = fopen(cases_path, "r"));
	assert_int_equal(fread(&file, sizeof(file), 1, model), 1);
	for (; fgets(line, sizeof(line), cases); count++) {
		float cosine = check_case(encoder, &file.wordpiece, line);

		least = cosine < least ? cosine : least;
	}
	print_message("%u texts; the least cosine with the reference is %.5f\n", count, least);
	assert_true(count > 0 && least >= COSINE_MIN);
	fclose(model);
	fclose(cases);
	encoder_close(encoder);
}

static void tokens_are_in_range_whatever_the_tables_hold(void **)
{
	static struct wordpiece wordpiece;
	int32_t tokens[WORDPIECE_TOKENS_MAX];
	char text[2048];
	struct rand rand;

	rand_seed(&rand, 1);
	for (unsigned i = 0; i < WORDPIECE_RULES; i++) {
		wordpiece.rules[i].first = i;
		for (size_t j = 0; j < sizeof(wordpiece.rules[i].text); j++)
			wordpiece.rules[i].text[j] = "aaa \1\x80"[rand_below(&rand, 6)];
	}
	for (unsigned round = 0; round < 100; round++) {
		uint64_t hash = seeded_hash(1, SLICE("a"));
		unsigned count;

		wordpiece.slots[hash % WORDPIECE_SLOTS] =
			hash - hash % WORDPIECE_SLOTS + rand_below(&rand, WORDPIECE_SLOTS);
		for (size_t i = 0; i < sizeof(text); i++)
			text[i] = (char)rand_u64(&rand);
		count = wordpiece_tokenize(&wordpiece, slice_of(text, rand_below(&rand, sizeof(text))), tokens);
		assert_in_range(count, 2, WORDPIECE_TOKENS_MAX);
		for (unsigned i = 0; i < count; i++)
			assert_in_range(tokens[i], 0, WORDPIECE_PIECES - 1);
	}
}

#ifdef __x86_64__
/* Inputs that are whole numbers from -27 to 100 lose nothing in 7 bits, so the product must be exact. */
static void the_product_is_that_of_plain_loops(void **)
{
	enum { ROWS = 8, BLOCKS = 3, COLUMNS = BLOCKS * PRODUCT_BLOCK, COUNT = 3, ONE_HALF = 0x3800 };
	float inputs[COUNT][COLUMNS], outputs[COUNT][ROWS], expected[COUNT][ROWS] = {0}, row_sums[ROWS] = {0};
	float scratch[COUNT * COLUMNS];
	struct product_block matrix[ROWS][BLOCKS];
	struct rand rand;

	skip_if(bert_obstacle());
	rand_seed(&rand, 1);
	for (unsigned column = 0; column < COLUMNS; column++) {
		for (unsigned i = 0; i < COUNT; i++)
			inputs[i][column] = (float)(column < 4 ? column / 2 * 127 : rand_below(&rand, 128)) - 27;
		for (unsigned row = 0; row < ROWS; row++) {
			int weight = row < 2 ? (row ? 127 : -127) : (int)rand_below(&rand, 255) - 127;

			matrix[row][column / PRODUCT_BLOCK].scale = ONE_HALF;
			matrix[row][column / PRODUCT_BLOCK].weights[column % PRODUCT_BLOCK] = (int8_t)weight;
			row_sums[row] += (float)weight / 2;
			for (unsigned i = 0; i < COUNT; i++)
				expected[i][row] += inputs[i][column] * (float)weight / 2;
		}
	}
	product_compute(&(struct product){
		(void *)matrix, row_sums, ROWS, COLUMNS, COUNT, (void *)inputs, (void *)outputs, scratch});
	assert_memory_equal(outputs, expected, sizeof(expected));
}
#endif

/* A model of zeros with the right magic, and no checksum yet. */
struct scratch {
	int fd;
	char path[32];
	struct encoder_file *file;
};

static struct scratch open_scratch(void)
{
	struct scratch scratch = {.fd = memfd_create("model", 0)};

	assert_int_equal(ftruncate(scratch.fd, sizeof(*scratch.file)), 0);
	scratch.file = mmap(NULL, sizeof(*scratch.file), PROT_READ | PROT_WRITE, MAP_SHARED, scratch.fd, 0);
	assert_ptr_not_equal(scratch.file, MAP_FAILED);
	memcpy(scratch.file->magic, ENCODER_MAGIC, sizeof(scratch.file->magic));
	snprintf(scratch.path, sizeof(scratch.path), "/proc/self/fd/%d", scratch.fd);
	return scratch;
}

static void close_scratch(const struct scratch *scratch)
{
	munmap(scratch->file, sizeof(*scratch->file));
	close(scratch->fd);
}

static void damaged_and_foreign_files_are_refused(void **)
{
	struct scratch scratch;
	struct encoder *encoder;

	skip_if(bert_obstacle());
	scratch = open_scratch();
	assert_null(encoder_open(&encoder, scratch.path));
	assert_string_equal(encoder_load(encoder), "the file is damaged: its checksum is wrong");
	assert_int_equal(ftruncate(scratch.fd, 4096), 0);
	assert_string_equal(encoder_load(encoder), "the file is cut short");
	encoder_close(encoder);
	assert_string_equal(encoder_open(&encoder, scratch.path), "the file is damaged: its size is wrong");
	memcpy(scratch.file->magic, "GGUF", 4);
	assert_string_equal(encoder_open(&encoder, scratch.path), "the file is not an encoder model of this version");
	assert_string_equal(encoder_open(&encoder, "."), "the file is not an encoder model of this version");
	assert_string_equal(encoder_open(&encoder, "no such model"), "No such file or directory");
	assert_null(encoder);
	close_scratch(&scratch);
}

/* Zeros, then noise, then NaN everywhere. */
static void nonsense_under_a_right_checksum_gives_no_vector(void **)
{
	struct rand rand;

	skip_if(bert_obstacle());
	rand_seed(&rand, 1);
	for (unsigned round = 0; round < 3; round++) {
		struct scratch scratch = open_scratch();
		size_t bytes = sizeof(*scratch.file) - offsetof(struct encoder_file, wordpiece);
		uint64_t *words = (void *)&scratch.file->wordpiece;
		int8_t memory[ENCODER_DIMENSIONS];
		struct encoder *encoder;
		struct vector vector;

		for (size_t i = 0; round && i < bytes / sizeof(*words); i++)
			words[i] = round == 1 ? rand_u64(&rand) : UINT64_MAX;
		scratch.file->checksum = crc32_z(0, (const Bytef *)words, bytes);
		assert_null(encoder_open(&encoder, scratch.path));
		assert_null(encoder_load(encoder));
		assert_false(encoder_embed(encoder, SLICE("Où est 東京?"), NULL, &vector, memory));
		encoder_close(encoder);
		close_scratch(&scratch);
	}
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(tokens_and_vectors_are_those_of_the_reference),
		cmocka_unit_test(tokens_are_in_range_whatever_the_tables_hold),
#ifdef __x86_64__
		cmocka_unit_test(the_product_is_that_of_plain_loops),
#endif
		cmocka_unit_test(damaged_and_foreign_files_are_refused),
		cmocka_unit_test(nonsense_under_a_right_checksum_gives_no_vector),
	};
	const char *own_folder = strstr(argv[0], "route/content/semantic/tests/");

	snprintf(model_path, sizeof(model_path), "%.*sencoder.model", own_folder ? (int)(own_folder - argv[0]) : 0,
		argv[0]);
	cases_path = argc > 1 ? argv[1] : cases_path;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
