/* Made-up text for the agent's traffic. All of it is written as the inside of a JSON string, with its escapes. */
#ifndef BENCH_AGENT_WORDS_H
#define BENCH_AGENT_WORDS_H

#include "core/rand.h"
#include "core/text.h"

enum words_style { WORDS_PROSE, WORDS_CODE, WORDS_TEST_OUTPUT, WORDS_COMMITS };

/*
 * Copies `pattern`, and draws text for each of these: %w a word, %s several words, %n a name, %p a path, %d a number,
 * %h eight hexadecimal digits, %a one of three authors.
 */
void words_fill(struct text *out, struct rand *rand, const char *pattern);

/* Whole lines, until at least `bytes` are written. */
void words_lines(struct text *out, struct rand *rand, enum words_style style, size_t bytes);

#endif
