/* Measures the search for personal data: its precision and recall, and its speed in processor time. */
#include "core/buffer.h"
#include "proto/json/json.h"
#include "proto/pii/stream.h"
#include "proto/pii/tests/samples.h"

#include <err.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <zlib.h>

static const char usage[] =
	"usage: pii own [SEED]      the project's labelled texts\n"
	"       pii presidio FILE   lines of {\"text\", \"spans\": [[begin, end, kind]]}, plain or gzipped\n"
	"       pii files FILE...   prints each value in these files, as kind, value and what stands before it\n"
	"       pii speed FILE      a text of your own\n"
	"       pii worst           the hardest known texts at two sizes\n"
	"Texts with a mistake go to standard error.\n";

enum { TEXT_BYTES_MAX = 1 << 20, LABELS_MAX = 64, PASSES = 5 };

struct bench {
	char buffer[TEXT_BYTES_MAX + BUFFER_PADDING_BYTES];
	struct pii_scanner scanner;
	struct pii_rules rules;
	struct kind_score scores[PII_KIND_CUSTOM];
};

static struct pii_found find(struct bench *bench, struct slice text)
{
	struct pii_found found;

	if (pii_find(&bench->scanner, &bench->rules, (struct pii_text){.bytes = text}, &found) < 0)
		errx(1, "out of memory");
	return found;
}

static void score(struct bench *bench, struct slice text, const struct pii_match *labels, size_t label_count)
{
	struct pii_found found = find(bench, text);

	if (!samples_score(&found, labels, label_count, bench->scores))
		fprintf(stderr, "%zu labelled, %zu found: %.*s\n", label_count, found.count, (int)text.size, text.data);
}

static void print_scores(struct bench *bench)
{
	for (unsigned i = 0; pii_kind_names[i]; i++)
		if (bench->scores[i].labelled || bench->scores[i].found)
			printf("%-12s precision %.3f (%u of %u)  recall %.3f (%u of %u)\n", pii_kind_names[i],
				(double)bench->scores[i].right / bench->scores[i].found, bench->scores[i].right,
				bench->scores[i].found, (double)bench->scores[i].covered / bench->scores[i].labelled,
				bench->scores[i].covered, bench->scores[i].labelled);
}

static void score_own(struct bench *bench, uint64_t seed)
{
	static struct sample samples[SAMPLES_MAX];

	bench->rules.kinds = DEFAULT_KINDS;
	for (size_t i = 0, count = samples_draw(seed, samples); i < count; i++)
		score(bench, slice_of_string(samples[i].text), &samples[i].label, samples[i].label_count);
	print_scores(bench);
}

/* Converts a span's offset from characters to bytes. */
static uint32_t byte_offset(const struct json_parser *json, json_ref value, struct slice text)
{
	int64_t characters;
	size_t at = 0;

	if (!json_integer(json, value, &characters))
		errx(1, "a span's offset is no integer");
	while (characters-- > 0 && at < text.size)
		at += text_utf8_bytes(text.data + at, text.size - at);
	return (uint32_t)at;
}

static void score_line(struct bench *bench, const struct json_parser *json)
{
	static const char *const names[] = {
		"EMAIL_ADDRESS", "PHONE_NUMBER", "US_SSN", "CREDIT_CARD", "API_KEY", "IBAN_CODE", "IP_ADDRESS", NULL};
	json_ref text = json_member(json, 0, SLICE("text")), spans = json_member(json, 0, SLICE("spans"));
	struct pii_match labels[LABELS_MAX];
	size_t count = 0;

	if (text == JSON_NONE || spans == JSON_NONE || json_count(json, spans) > LABELS_MAX)
		errx(1, "a line needs a text, and at most %d spans", LABELS_MAX);
	for (json_ref span = json_first(json, spans); span != JSON_NONE; span = json_next(json, span)) {
		if (json_count(json, span) != 3)
			errx(1, "a span is not [begin, end, kind]");
		for (uint8_t kind = 0; names[kind]; kind++)
			if (slice_equal(json_string(json, span + 3), slice_of_string(names[kind])))
				labels[count++] = (struct pii_match){
					.begin = byte_offset(json, span + 1, json_string(json, text)),
					.end = byte_offset(json, span + 2, json_string(json, text)),
					.kind = kind};
	}
	score(bench, json_string(json, text), labels, count);
}

static void score_presidio(struct bench *bench, const char *path)
{
	struct json_parser *json = json_parser_open(TEXT_BYTES_MAX);
	gzFile file = gzopen(path, "r");
	struct json_error error;

	if (!file || !json)
		err(1, "%s", path);
	for (unsigned line = 1; gzgets(file, bench->buffer, TEXT_BYTES_MAX); line++) {
		if (json_parse(json, slice_of_string(bench->buffer), &error))
			errx(1, "%s:%u: expected JSON", path, line);
		score_line(bench, json);
	}
	gzclose(file);
	json_parser_close(json);
	print_scores(bench);
}

static void search_whole(struct bench *bench, struct slice text)
{
	find(bench, text);
}

/* Searches the text as a stream, in pieces of a token's size. */
static void search_stream(struct bench *bench, struct slice text)
{
	struct pii_stream stream = {0};
	struct pii_release release;
	struct arena_pool pool;
	struct arena arena;

	arena_pool_init(&pool, 0);
	arena_init(&arena, &pool, SIZE_MAX);
	for (size_t at = 0; at + 4 <= text.size; at += 4)
		if (pii_stream_add(&stream, &arena, &bench->scanner, &bench->rules, slice_of(text.data + at, 4), false,
			    &release) < 0)
			errx(1, "out of memory");
	arena_fini(&arena);
	arena_pool_fini(&pool);
}

/* Returns the time per byte of the fastest pass. */
static double ns_per_byte(struct bench *bench, void (*search)(struct bench *bench, struct slice text), size_t size)
{
	double least = 0;

	for (int pass = 0; pass < PASSES; pass++) {
		struct timespec from, to;
		double ns;

		clock_gettime(CLOCK_THREAD_CPUTIME_ID, &from);
		search(bench, slice_of(bench->buffer, size));
		clock_gettime(CLOCK_THREAD_CPUTIME_ID, &to);
		ns = (double)(to.tv_sec - from.tv_sec) * 1e9 + (double)(to.tv_nsec - from.tv_nsec);
		least = pass && least < ns ? least : ns;
	}
	return least / (double)size;
}

static size_t read_beginning(struct bench *bench, const char *path)
{
	FILE *file = fopen(path, "r");
	size_t size;

	if (!file)
		err(1, "%s", path);
	size = fread(bench->buffer, 1, TEXT_BYTES_MAX, file);
	fclose(file);
	return size;
}

static void print_on_one_line(const char *from, const char *to)
{
	for (; from < to; from++)
		putchar((unsigned char)*from < ' ' ? ' ' : *from);
}

static void print_values(struct bench *bench, const char *path)
{
	enum { BEFORE_BYTES = 40 };
	struct pii_found found;

	bench->rules.kinds = DEFAULT_KINDS;
	found = find(bench, slice_of(bench->buffer, read_beginning(bench, path)));
	for (const struct pii_match *match = found.matches; match < found.matches + found.count; match++) {
		const char *value = bench->buffer + match->begin;

		printf("%s\t", pii_kind_names[match->kind]);
		print_on_one_line(value, bench->buffer + match->end);
		putchar('\t');
		print_on_one_line(match->begin > BEFORE_BYTES ? value - BEFORE_BYTES : bench->buffer, value);
		putchar('\n');
	}
}

static void time_file(struct bench *bench, const char *path)
{
	size_t size = read_beginning(bench, path);

	printf("%zu bytes, %zu matches\n", size, find(bench, slice_of(bench->buffer, size)).count);
	printf("all kinds: %.2f GB/s\n", 1 / ns_per_byte(bench, search_whole, size));
	bench->rules.kinds = DEFAULT_KINDS;
	printf("default kinds: %.2f GB/s, as a stream %.0f MB/s\n", 1 / ns_per_byte(bench, search_whole, size),
		1000 / ns_per_byte(bench, search_stream, size));
}

static void time_worst(struct bench *bench)
{
	puts("ns a byte: whole 32 KiB, 256 KiB; stream 32 KiB, 256 KiB");
	for (const char *const *unit = hard_units; *unit; unit++) {
		samples_repeat(*unit, bench->buffer, TEXT_BYTES_MAX);
		printf("%7.1f %7.1f %7.1f %7.1f  %s\n", ns_per_byte(bench, search_whole, 32 << 10),
			ns_per_byte(bench, search_whole, 256 << 10), ns_per_byte(bench, search_stream, 32 << 10),
			ns_per_byte(bench, search_stream, 256 << 10), *unit);
	}
}

static int run(struct bench *bench, int argc, char **argv)
{
	if (!pii_prepare())
		errx(1, "Hyperscan does not work on this machine");
	if (argc >= 2 && strcmp(argv[1], "own") == 0) {
		score_own(bench, argc > 2 ? strtoull(argv[2], NULL, 10) : 1);
	} else if (argc == 3 && strcmp(argv[1], "presidio") == 0) {
		score_presidio(bench, argv[2]);
	} else if (argc >= 3 && strcmp(argv[1], "files") == 0) {
		for (int i = 2; i < argc; i++)
			print_values(bench, argv[i]);
	} else if (argc == 3 && strcmp(argv[1], "speed") == 0) {
		time_file(bench, argv[2]);
	} else if (argc == 2 && strcmp(argv[1], "worst") == 0) {
		time_worst(bench);
	} else {
		fputs(usage, stderr);
		return 2;
	}
	pii_scanner_fini(&bench->scanner);
	return 0;
}

int main(int argc, char **argv)
{
	static struct bench bench;

	bench.rules.kinds = PII_BUILT_IN;
	return run(&bench, argc, argv);
}
