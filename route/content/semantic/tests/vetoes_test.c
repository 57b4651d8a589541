/* Which veto objects to what. The traps of bench/pairs need the real table, so they are end-to-end tests. */
#include "route/content/semantic/vetoes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>

#define ANY "any veto"

static void expect(const struct vetoes *vetoes, const char *a, const char *b, const char *expected)
{
	struct terms terms[2];

	assert_true(terms_read(&terms[0], vetoes->lexicon, slice_of_string(a)));
	assert_true(terms_read(&terms[1], vetoes->lexicon, slice_of_string(b)));
	for (unsigned i = 0; i < 2; i++) {
		const char *objection = vetoes_objection(vetoes, &terms[i], &terms[!i]);

		if (strcmp(expected, ANY) == 0 ? !objection : strcmp(objection ? objection : "", expected) != 0)
			fail_msg("%s | %s: %s, expected '%s'", a, b, objection ? objection : "none", expected);
	}
}

static void each_veto_objects_by_its_name(void **state)
{
	static const char *const cases[][3] = {
		{"How do I reset my router?", "how to reset a router", ""},
		{"What is the difference between tea and black coffee?",
			"What's the difference between black coffee and tea", ""},
		{"What is the difference between 5 and 3?", "What is the difference between 3 and 5?", "number"},
		{"What is love?", "Was ist die Liebe?", "language"},
		{"Find 'it's a cat'", "Find 'it's the cat'", "quote"},
		{"What does ever mean?", "What does really mean?", "quote"},
		{"Open https://a.test/X", "Open https://a.test/x", "url"},
		{"if x:\n  f\n  g", "if x:\n  f\ng", "code"},
		{"打开灯", "关闭灯", "code"},
		{"Round .5", "Round 5", "number"},
		{"Send 5 MB", "Send 5 Mb", "unit"},
		{"It is safe", "It isn’t safe", "negation"},
		{"What is the cake mix", "What is the cake ohne mix", "negation"},
		{"What is a shard?", "What does a shard do?", "question"},
		{"What is my PIN?", "What is a PIN?", "antonym"},
		{"No, quiero pagar", "No quiero pagar", "code"},
		{"Wie tief ist der See?", "Wie tief ist die See?", "antonym"},
		{"Où commence le tour ?", "Où commence la tour ?", "antonym"},
		{"¿Por qué es listo?", "¿Por qué está listo?", "antonym"},
		{"Please greet <EMAIL_1> and [REDACTED_PHONE].", "greet <EMAIL_1> and [REDACTED_PHONE]", ""},
		{"Greet <EMAIL_1>", "Greet <EMAIL_2>", "number"},
		{"Is a <B_1", "Is <B_1", "code"},
		{"Mount the disk", "Unmount the disk", "antonym"},
		{"Copy to disk", "Copy from disk", "direction"},
		{"Explain plan B", "Explain plan", "name"},
		{"dogs chase cats", "cats chase dogs", "order"},
		{"Llama a mi hermano", "Llama a mi hermana", "word"},
		{"Explain chronic pain", "Explain pain", "word"},
	};

	for (size_t i = 0; i < countof(cases); i++) {
		expect(&(struct vetoes){.lexicon = *state}, cases[i][0], cases[i][1], cases[i][2]);
		expect(&(struct vetoes){.lexicon = *state, .contextual = true}, cases[i][0], cases[i][1],
			*cases[i][2] ? ANY : "");
	}
}

static void no_text_is_read_in_part(void **state)
{
	char text[TERMS_TEXT_BYTES_MAX + 1];
	struct terms terms;

	memset(text, 'x', sizeof(text));
	assert_true(terms_read(&terms, *state, slice_of(text, TERMS_TEXT_BYTES_MAX)));
	assert_false(terms_read(&terms, *state, slice_of(text, sizeof(text))));
	for (size_t i = 0; i < sizeof(text); i += 2)
		text[i] = ' ';
	assert_false(terms_read(&terms, *state, slice_of(text, TERMS_TEXT_BYTES_MAX)));
	assert_false(terms_read(&terms, *state, SLICE("Really?")));
}

static void short_answers_must_share_their_facts(void **state)
{
	const struct vetoes vetoes = {.lexicon = *state};
	struct slice answer = SLICE("The train to Rome leaves at 9.");

	assert_true(vetoes_answers_agree(&vetoes, answer, SLICE("At 9 the train to Rome leaves.")));
	assert_false(vetoes_answers_agree(&vetoes, answer, SLICE("The train to Rome leaves at 8.")));
	assert_false(vetoes_answers_agree(&vetoes, answer, SLICE("The train to Bern leaves at 9.")));
	assert_false(vetoes_answers_agree(&vetoes, answer, SLICE("No train to Rome leaves at 9.")));
	assert_false(vetoes_answers_agree(&vetoes, answer, SLICE("Cats have 9 lives.")));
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
		cmocka_unit_test(each_veto_objects_by_its_name),
		cmocka_unit_test(no_text_is_read_in_part),
		cmocka_unit_test(short_answers_must_share_their_facts),
	};

	return cmocka_run_group_tests(tests, set_up, tear_down);
}
