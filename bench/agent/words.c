/* See words.h. */
#include "bench/agent/words.h"

#include <stdio.h>

enum { SHORT_WORDS = 20, PATTERNS_MAX = 10 };

/* The words after the first SHORT_WORDS also make names. */
static const char *const words[] = {"the", "a", "of", "to", "and", "in", "is", "that", "for", "it", "with", "as", "on",
	"be", "this", "not", "or", "by", "from", "when", "file", "path", "line", "test", "build", "change", "error",
	"value", "result", "user", "call", "read", "write", "open", "close", "check", "return", "list", "name", "type",
	"option", "default", "search", "match", "pattern", "directory", "command", "output", "input", "limit", "offset",
	"timeout", "request", "answer", "buffer", "state", "index", "count", "length", "first", "last", "next", "empty",
	"large", "small", "missing", "present", "exact", "existing", "current", "update", "create", "remove", "report"};

static const char *const lines[][PATTERNS_MAX] = {
	[WORDS_PROSE] = {"The %s %s.", "A %s %s.", "- Each %s %s.", "## The %s", "Use %s %s (`%n`).",
		"If %s %s \\\"%w %w\\\".", "Then %s %s — %w %w %w."},
	[WORDS_CODE] = {"const %n = await %n(%n, %d);", "if (%n.%w === \\\"%w\\\") {",
		"throw new Error(\\\"%w %w %w %w\\\\n\\\");", "}", "}", "", "// %s", "return %n[%d] ?? null;",
		"import { %n } from \\\"./%n\\\";", "for (let i = 0; i < %n.length; i++) {"},
	[WORDS_TEST_OUTPUT] = {"  ✓ %s (%d ms)", "%p:%d:%d: %s", "2026-03-17T14:25:36Z INFO %n=%d"},
	[WORDS_COMMITS] = {"commit %h%h%h%h%h\\nAuthor: %a\\n\\n    %s\\n"},
};

static void add_word(struct text *out, struct rand *rand, size_t first)
{
	text_string(out, words[first + rand_below(rand, countof(words) - first)]);
}

static void add_name(struct text *out, struct rand *rand)
{
	add_word(out, rand, SHORT_WORDS);
	text_char(out, '_');
	add_word(out, rand, SHORT_WORDS);
}

static void add_drawn(struct text *out, struct rand *rand, char kind)
{
	static const char *const authors[] = {"Ann <ann@example.org>", "Bo <bo@example.org>", "Cy <cy@example.org>"};
	uint64_t number = rand_u64(rand);

	switch (kind) {
	case 's':
		for (uint64_t left = 3 + number % 6; left > 0; left--) {
			add_word(out, rand, 0);
			text_char(out, ' ');
		}
		/* fall through */
	case 'w':
		add_word(out, rand, 0);
		break;
	case 'n':
		add_name(out, rand);
		break;
	case 'p':
		text_literal(out, "src/");
		add_name(out, rand);
		text_literal(out, ".ts");
		break;
	case 'd':
		text_u64(out, 1 + number % 900);
		break;
	case 'h':
		text_hex(out, &number, 4);
		break;
	default:
		text_string(out, authors[number % countof(authors)]);
	}
}

void words_fill(struct text *out, struct rand *rand, const char *pattern)
{
	for (; *pattern; pattern++) {
		if (*pattern == '%')
			add_drawn(out, rand, *++pattern);
		else
			text_char(out, *pattern);
	}
}

static void add_line_number(struct text *out, struct rand *rand, unsigned line)
{
	char start[32];

	snprintf(start, sizeof(start), "%6u\\t%*s", line, 4 * (int)rand_below(rand, 4), "");
	text_string(out, start);
}

void words_lines(struct text *out, struct rand *rand, enum words_style style, size_t bytes)
{
	size_t end = out->size + bytes, count = 1;

	while (count < PATTERNS_MAX && lines[style][count])
		count++;
	for (unsigned line = 1; out->size < end && !out->full; line++) {
		if (style == WORDS_CODE)
			add_line_number(out, rand, line);
		words_fill(out, rand, lines[style][rand_below(rand, count)]);
		text_literal(out, "\\n");
	}
}
