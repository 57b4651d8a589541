/* Stores the first text of each pair in an index, looks up the second, and counts the hits by their labels. */
#include "bench/pairs/speed.h"
#include "core/buffer.h"
#include "proto/json/json.h"
#include "route/content/semantic/semantic.h"

#include <err.h>
#include <stdio.h>
#include <stdlib.h>

#define USAGE                                                                                                          \
	"usage: pairs curve|each|speed FILE [--table]\n"                                                               \
	"FILE has lines of {\"a\": TEXT, \"b\": TEXT, \"same\": 0|1}, or with a \"score\" (from 4: the same).\n"       \
	"Arrays \"a_vector\" and \"b_vector\" take the place of the built-in embedder.\n"                              \
	"That is the sentence encoder, or with --table the static table.\n"                                            \
	"  curve  hits and false hits by threshold, with and without the vetoes\n"                                     \
	"  each   label, similarity, the veto that objects and both texts, separated by tabs\n"                        \
	"  speed  processor time of a lookup by the table\n"

enum { LINE_BYTES_MAX = 256 * 1024, TEXTS_MAX = 200000, SAME_SCORE = 4, THRESHOLDS = 8 };
enum mode { CURVE, EACH, SPEED, MODES };

static const char *const mode_names[MODES] = {"curve", "each", "speed"};
static const float thresholds[THRESHOLDS] = {0.8f, 0.85f, 0.88f, 0.9f, 0.93f, 0.95f, 0.97f, 0.99f};

struct side {
	struct question question;
	struct terms terms;
	int8_t memory[VECTOR_DIMENSIONS_MAX], encoded[ENCODER_DIMENSIONS];
};

struct run {
	enum mode mode;
	const char *path;
	unsigned line_number;
	char line[LINE_BYTES_MAX + BUFFER_PADDING_BYTES];
	struct json_parser *json;
	struct vetoes vetoes;
	struct encoder *encoder; /* NULL: the table decides */
	bool by_encoder;         /* for the current line */
	struct side a, b;
	unsigned pairs[2], hits[THRESHOLDS][2], unguarded[THRESHOLDS][2]; /* by label */
	char *texts[TEXTS_MAX];
	size_t text_count;
};

static void expect(const struct run *run, bool holds, const char *what)
{
	if (!holds)
		errx(1, "%s:%u: expected %s", run->path, run->line_number, what);
}

static bool read_vector(const struct run *run, json_ref array, struct side *side)
{
	float numbers[VECTOR_DIMENSIONS_MAX];
	uint32_t count = 0;
	double number = 0;

	expect(run, json_type(run->json, array) == JSON_ARRAY, "an array as a vector");
	for (json_ref at = json_first(run->json, array); at != JSON_NONE; at = json_next(run->json, at)) {
		expect(run, count < VECTOR_DIMENSIONS_MAX && json_number(run->json, at, &number), "up to 4096 numbers");
		numbers[count++] = (float)number;
	}
	return count && vector_make(&side->question.vector, side->memory, numbers, count);
}

/* Returns false if the gateway would not look this text up. */
static bool read_side(struct run *run, struct side *side, struct slice name, struct slice vector_name)
{
	json_ref text = json_member(run->json, 0, name), vector = json_member(run->json, 0, vector_name);
	struct question *question = &side->question;

	expect(run, text != JSON_NONE && json_type(run->json, text) == JSON_STRING, "the strings a and b");
	question->text = json_string(run->json, text);
	if (!terms_read(&side->terms, run->vetoes.lexicon, question->text))
		return false;
	if (run->mode == SPEED && run->text_count < TEXTS_MAX)
		run->texts[run->text_count++] = strndup(question->text.data, question->text.size);
	run->by_encoder = run->encoder && vector == JSON_NONE;
	run->vetoes.contextual = run->encoder || vector != JSON_NONE;
	run->vetoes.english_only = run->by_encoder;
	question->encoded = (struct vector){0};
	if (vector != JSON_NONE)
		return read_vector(run, vector, side);
	if (run->encoder && !encoder_embed(run->encoder, question->text, NULL, &question->encoded, side->encoded))
		return false;
	return embedder_embed_terms(run->vetoes.embedder, &side->terms, &question->vector, side->memory);
}

static bool read_label(const struct run *run)
{
	json_ref same = json_member(run->json, 0, SLICE("same"));
	json_ref label = same != JSON_NONE ? same : json_member(run->json, 0, SLICE("score"));
	double number = 0;

	expect(run, label != JSON_NONE && json_number(run->json, label, &number), "the number same or score");
	return number >= (same != JSON_NONE ? 1 : SAME_SCORE);
}

static void count_hits(struct run *run, bool same, float similarity)
{
	struct semantic_search search = {&run->a.question, &run->a.terms, run->vetoes, 0, 0, run->by_encoder};
	struct semantic_match match = {.answer.expires_ns = UINT64_MAX};
	struct semantic_index index = {0};

	if (!semantic_index_add(&index, &search, &match.answer))
		errx(1, "out of memory");
	for (unsigned i = 0; i < THRESHOLDS; i++) {
		search.question = &run->b.question;
		search.terms = &run->b.terms;
		search.threshold = thresholds[i];
		run->hits[i][same] += semantic_index_find(&index, &search, &match);
		run->unguarded[i][same] += similarity >= thresholds[i];
	}
	semantic_index_clear(&index);
}

static void print_pair(const struct run *run, bool same, float similarity)
{
	const char *objection = vetoes_objection(&run->vetoes, &run->a.terms, &run->b.terms);
	struct slice a = json_raw(run->json, json_member(run->json, 0, SLICE("a")));
	struct slice b = json_raw(run->json, json_member(run->json, 0, SLICE("b")));

	printf("%d\t%.6f\t%s\t%.*s\t%.*s\n", same, similarity, objection ? objection : "-", (int)a.size, a.data,
		(int)b.size, b.data);
}

static void take_line(struct run *run)
{
	struct json_error error;
	float similarity;
	bool same;

	run->line_number++;
	expect(run, json_parse(run->json, slice_of_string(run->line), &error) == 0, "JSON of less than 256 KiB");
	same = read_label(run);
	run->pairs[same]++;
	if (!read_side(run, &run->a, SLICE("a"), SLICE("a_vector")) ||
		!read_side(run, &run->b, SLICE("b"), SLICE("b_vector")))
		return;
	similarity = run->by_encoder ? vector_cosine(&run->a.question.encoded, &run->b.question.encoded)
				     : vector_cosine(&run->a.question.vector, &run->b.question.vector);
	if (run->mode == CURVE)
		count_hits(run, same, similarity);
	if (run->mode == EACH)
		print_pair(run, same, similarity);
}

static void print_hits(const struct run *run, const unsigned hits[static 2])
{
	unsigned all = hits[false] + hits[true];

	printf(" %.1f %% | %u of %u (%.1f %%) |", hits[true] ? 100.0 * hits[true] / run->pairs[true] : 0, hits[false],
		all, all ? 100.0 * hits[false] / all : 0);
}

static void print_curve(const struct run *run)
{
	printf("%u pairs, %u labelled the same\n\n", run->line_number, run->pairs[true]);
	puts("| Threshold | Same pairs hit | Hits labelled different | Without vetoes: hit | Labelled different |");
	puts("|---|---|---|---|---|");
	for (unsigned i = 0; i < THRESHOLDS; i++) {
		printf("| %.2f |", thresholds[i]);
		print_hits(run, run->hits[i]);
		print_hits(run, run->unguarded[i]);
		putchar('\n');
	}
}

static void measure(struct run *run)
{
	FILE *file = fopen(run->path, "r");

	while (file && fgets(run->line, LINE_BYTES_MAX, file))
		take_line(run);
	if (!file || ferror(file))
		err(1, "%s", run->path);
	fclose(file);
	expect(run, run->mode == SPEED ? run->text_count : run->line_number, "a pair");
	if (run->mode == CURVE)
		print_curve(run);
	if (run->mode == SPEED)
		speed_print(&run->vetoes, run->texts, run->text_count);
	while (run->text_count)
		free(run->texts[--run->text_count]);
}

static void load_encoder(struct run *run)
{
	const char *problem = encoder_open(&run->encoder, NULL);

	problem = problem ? problem : encoder_load(run->encoder);
	if (problem)
		errx(1, "the encoder: %s (`make setup` fetches it, and --table does without)", problem);
}

int main(int argc, char **argv)
{
	static struct run run;
	struct lexicon *lexicon;
	bool by_table = argc == 4 && strcmp(argv[3], "--table") == 0;
	int error;

	while (argc > 1 && run.mode < MODES && strcmp(argv[1], mode_names[run.mode]) != 0)
		run.mode++;
	if (argc != 3 + by_table || run.mode == MODES) {
		fputs(USAGE, stderr);
		return 2;
	}
	error = embedder_open(&run.vetoes.embedder, NULL);
	if (error)
		errx(1, "embedder.table: %s (`make setup` fetches it)", strerror(-error));
	if (!by_table && run.mode != SPEED)
		load_encoder(&run);
	run.path = argv[2];
	run.vetoes.lexicon = lexicon = lexicon_open();
	run.json = json_parser_open(LINE_BYTES_MAX);
	if (!lexicon || !run.json)
		errx(1, "out of memory");
	measure(&run);
	json_parser_close(run.json);
	encoder_close(run.encoder);
	lexicon_close(lexicon);
	embedder_close(run.vetoes.embedder);
	return 0;
}
