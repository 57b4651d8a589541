/* Edits in every style of YAML: what they write, that they can be taken back to the byte, and what they refuse. */
#include "tools/tollgate/editor/yaml_patch.h"

#include "core/rand.h"
#include "route/admin/recommendations/change.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { MEMORY_BYTES = 1 << 30 };

struct example {
	const char *before, *path, *value; /* a path that begins with "+" appends */
	const char *after;                 /* or the problem */
};

struct made {
	struct yaml_setting setting;
	char undo[256];
};

static struct config_memory memory;
static struct yaml_patch patch;

static const char *look_up(void *, const char *name)
{
	return strcmp(name, "MODEL") == 0 ? "b" : NULL;
}

static void begin(const char *text)
{
	patch = (struct yaml_patch){slice_of_string(text), &memory, .lookup = look_up};
}

static bool put(struct made *made, const char *path, const char *json)
{
	struct text undo = text_over(made->undo, sizeof(made->undo) - 1);

	*made = (struct made){.setting = {slice_of_string(path + (*path == '+')),
				      yaml_print(&patch, config_parse_verbatim(slice_of_string(json), &memory), false),
				      .append = *path == '+'}};
	return yaml_put(&patch, &made->setting, &undo);
}

static bool take_back(const struct made *made)
{
	return yaml_take_back(&patch, &made->setting, slice_of_string(made->undo));
}

static const struct example examples[] = {
	{"a:\n  b:   1.0   # why\n  c: 2\n", "a b", "0", "a:\n  b:   0   # why\n  c: 2\n"},
	{"a:\n    c: 2 # why\n\n# next\nd: 1\n", "a b", "true", "a:\n    c: 2 # why\n    b: true\n\n# next\nd: 1\n"},
	{"d: é😀", "+a b", "{\"x\":\"y\"}", "d: é😀\na:\n  b:\n    - { x: \"y\" }"},
	{"\xef\xbb\xbf# é\r\nd: 1\r\n...\r\n", "a b", "1", "\xef\xbb\xbf# é\r\nd: 1\r\na:\r\n  b: 1\r\n...\r\n"},
	{"d: |\n  text\n\n# end\n", "a", "1", "d: |\n  text\n\na: 1\n# end\n"},
	{"x: &x 1\nd: *x\n", "a", "1", "x: &x 1\nd: *x\na: 1\n"},
	{"x: &x 1\na: [*x]\n", "+a", "2", "x: &x 1\na: [*x, 2]\n"},
	{"a: # none yet\nd: 1\n", "+a b", "1", "a: { b: [1] } # none yet\nd: 1\n"},
	{"a: ~\n", "+a", "\"x\"", "a: [\"x\"]\n"},
	{"a: []\n", "+a", "\"x\"", "a: [\"x\"]\n"},
	{"a: {}\n", "a b c", "1", "a: {b: { c: 1 }}\n"},
	{"a: [\n  w, # why\n]\n", "+a", "1", "a: [\n  w, 1, # why\n]\n"},
	{"a:\n- w\n# end\nd: 1\n", "+a", "1", "a:\n- w\n- 1\n# end\nd: 1\n"},
	{"a:\n  - v # why\n  - w\nd: 1\n", "a", "[\"w\"]", "a: [\"w\"]\nd: 1\n"},
	{"a: [w]\n", "+a", "\"w\"", "a: [w]\n"},
	{"m:\n  - id: a\n  - id: ${MODEL}\n    k: ${UNSET}\n  - id: c\n", "+m id=b f", "\"a\"",
		"m:\n  - id: a\n  - id: ${MODEL}\n    k: ${UNSET}\n    f:\n      - \"a\"\n  - id: c\n"},
	{"m: [{ id: a }, { id: b }]\n", "m 1 w", "0", "m: [{ id: a }, { id: b, w: 0 }]\n"},
	{"{\n  \"d\": 1\n}\n", "a b", "{\"c\":1}", "{\n  \"d\": 1, \"a\": { \"b\": { \"c\": 1 } }\n}\n"},
	{"d: 1\n", "a", "\"${MODEL} $${MODEL}\\nadmin: \\\"x\\\" # ]\"",
		"d: 1\na: \"$${MODEL} $$${MODEL}\\nadmin: \\\"x\\\" # ]\"\n"},
	{"d: 1\n", "a", "\"null\"", "d: 1\na: \"null\"\n"},
};

static void edits_are_made_and_taken_back(void **)
{
	struct made made;

	for (const struct example *one = examples; one < examples + countof(examples); one++) {
		begin(one->before);
		if (!put(&made, one->path, one->value))
			fail_msg("%s%s in %s", one->path, patch.problem, one->before);
		assert_string_equal(patch.text.data, one->after);
		assert_true(take_back(&made));
		assert_string_equal(patch.text.data, one->before);
	}
}

static void what_cannot_be_done_safely_is_refused(void **)
{
	static const struct example refused[] = {
		{"a: ${WEIGHT:-1}\n", "a", "0", "variable"},
		{"x: &x [w]\na: *x\n", "+a", "1", "anchor"},
		{"a: &x { b: 1 }\nd: *x\n", "a b", "0", "anchor"},
		{"a: w\n", "+a", "1", "as expected"},
		{"m: [{ id: a }, { id: a }]\n", "m id=a w", "0", "as expected"},
		{"d: 1\n", "m 3 w", "0", "as expected"},
		{"a: [\n", "a", "0", "not valid YAML"},
	};
	struct made made;

	for (const struct example *one = refused; one < refused + countof(refused); one++) {
		begin(one->before);
		assert_false(put(&made, one->path, one->value));
		assert_non_null(strstr(patch.problem, one->after));
	}
}

static void later_edits_stay_or_refuse_the_undo(void **)
{
	static const struct {
		const char *edited, *undone; /* NULL: it is refused */
	} cases[] = {
		{"# new\nd: 2\na:\n  b:\n    - { x: 1 }\ne: 1\n", "# new\nd: 2\ne: 1\n"},
		{"d: 1\na:\n  b:\n    - x: 1.0\n    - x: 2\n", "d: 1\na:\n  b:\n    - x: 2\n"},
		{"d: 1\na: { b: [{ x: 1 }], c: 1 }\n", "d: 1\na: { c: 1 }\n"},
		{"d: 1\na:\n  b:\n    - { x: 1, y: 2 }\n", NULL},
		{"d: 1\n", NULL},
	};
	struct made made;

	begin("d: 1\n");
	assert_true(put(&made, "+a b", "{\"x\":1}"));
	for (size_t i = 0; i < countof(cases); i++) {
		begin(cases[i].edited);
		assert_int_equal(take_back(&made), cases[i].undone != NULL);
		if (cases[i].undone)
			assert_string_equal(patch.text.data, cases[i].undone);
		else
			assert_string_equal(patch.problem, CHANGE_SINCE_APPLIED);
	}
}

/* Each example's text gets three more edits, which are taken back in every order. */
static void edits_do_not_disturb_each_other(void **)
{
	static const char *const paths[] = {"+n l", "+n l", "n s"}, *const values[] = {"1", "{\"k\":2}", "\"v\""};
	static const char *const orders[] = {"012", "021", "102", "120", "201", "210"};
	struct made made[3];

	for (size_t i = 0; i < countof(examples) * countof(orders); i++) {
		const char *before = examples[i / countof(orders)].before, *order = orders[i % countof(orders)];

		begin(before);
		for (unsigned k = 0; k < 3; k++)
			assert_true(put(&made[k], paths[k], values[k]));
		for (unsigned k = 0; k < 3; k++)
			assert_true(take_back(&made[order[k] - '0']));
		assert_true(change_values_equal(
			yaml_read(&patch, true), config_parse_verbatim(slice_of_string(before), &memory)));
		if (strcmp(order, "210") == 0)
			assert_string_equal(patch.text.data, before);
	}
}

/* Whatever a text is like, an edit is refused, or it can be taken back to the byte. */
static void damaged_texts_are_refused_or_restored(void **)
{
	static const char bytes[] = " \n\r\t#:-,?[]{}&*|>'\"ab1";
	const char *given = getenv("SEED");
	unsigned long long seed = given ? strtoull(given, NULL, 10) : 1;
	struct rand rand;
	struct made made;
	char text[256];

	print_message("seed %llu\n", seed);
	rand_seed(&rand, seed);
	for (unsigned round = 0; round < 20000; round++) {
		const struct example *one = &examples[rand_below(&rand, countof(examples))];
		size_t size = (size_t)snprintf(text, sizeof(text), "%s", one->before);

		for (uint64_t left = 1 + rand_below(&rand, 3); left; left--) {
			size_t at = rand_below(&rand, ++size);

			memmove(text + at + 1, text + at, size - at);
			text[at] = bytes[rand_below(&rand, sizeof(bytes) - 1)];
		}
		begin(text);
		if (put(&made, one->path, one->value) && (!take_back(&made) || strcmp(patch.text.data, text) != 0))
			fail_msg("%s in <%s> leaves <%s>", one->path, text, patch.text.data);
		begin(text);
		if (yaml_remove(&patch, slice_of_string(one->path + (*one->path == '+'))) && !yaml_read(&patch, false))
			fail_msg("removing %s of <%s> leaves <%s>", one->path, text, patch.text.data);
		config_memory_fini(&memory);
		config_memory_init(&memory, MEMORY_BYTES);
	}
}

static void entries_are_removed(void **)
{
	static const struct example removals[] = {
		{"a: 1\nb: 2\n", "a", .after = "b: 2\n"},
		{"a: 1\r\nb: 2 # why\r\n# end\r\n", "b", .after = "a: 1\r\n# end\r\n"},
		{"a: 1\n", "b c", .after = "a: 1\n"},
		{"m:\n  - id: a\n    k: 1\nd: 1\n", "m id=a", .after = "m:\nd: 1\n"},
		{"m:\n  - id: a\n    k: 1\n", "m id=a id", .after = "m:\n  - k: 1\n"},
		{"m: [{ id: a }, { id: \"${MODEL}\" }]\n", "m id=b", .after = "m: [{ id: a }]\n"},
		{"m: [a, b]\n", "m 0", .after = "m: [b]\n"},
		{"m: &m [a]\nn: *m\n", "n 0", .after = NULL},
		{"m:\n  - id: a\n  - id: b\n", "m 0 id", .after = NULL}, /* the next item would move into this one */
	};

	for (const struct example *one = removals; one < removals + countof(removals); one++) {
		begin(one->before);
		if (yaml_remove(&patch, slice_of_string(one->path)) != (one->after != NULL))
			fail_msg("removing %s of <%s> leaves <%s>", one->path, one->before, patch.text.data);
		if (one->after)
			assert_string_equal(patch.text.data, one->after);
	}
}

/* Texts are damaged at random, and lose random items. */
static void items_go_together_as_they_do_one_by_one(void **)
{
	static const char *const texts[] = {
		"m:\n  - id: a # é\n  # stays\n  - { id: b }\n\n  - id: c\n    k: |\n      😀\n  - id: d\nn: 1\n",
		"\xef\xbb\xbfm:\r\n- id: a\r\n- id: ${MODEL}\r\n- id: c\r\n- id: d",
		"m: [{ id: a }, { id: b, k: é }, { id: c }, { id: d }]\n",
		"m: [\n  { id: a }, # why\n  { id: b },\n  { id: c },\n  { id: d },\n]\n",
		"x: &x { id: b }\nm: [{ id: a }, *x, &y { id: c }, { id: d }]\n",
	};
	static const char *const choices[] = {"m id=a", "m id=b", "m id=c", "m id=d", "m id=e", "m 0", "m id=c k"};
	static const char bytes[] = " \n#:-,[]{}&*a";
	unsigned together = 0;
	struct rand rand;

	rand_seed(&rand, 1);
	for (unsigned round = 0; round < 5000; round++) {
		struct slice paths[4];
		char text[256];
		size_t size = (size_t)snprintf(text, sizeof(text), "%s", texts[round % countof(texts)]), count;
		const char *result;

		if (rand_below(&rand, 2))
			text[rand_below(&rand, size)] = bytes[rand_below(&rand, sizeof(bytes) - 1)];
		for (size_t i = 0; i < countof(paths); i++)
			paths[i] = slice_of_string(choices[rand_below(&rand, countof(choices))]);
		begin(text);
		count = yaml_remove_items(&patch, paths, countof(paths));
		result = patch.text.data;
		together += count > 0;
		begin(text);
		for (size_t i = 0; i < count; i++)
			assert_true(yaml_remove(&patch, paths[i]));
		if (strcmp(result, patch.text.data) != 0)
			fail_msg("<%s> becomes <%s>, not <%s>", text, result, patch.text.data);
		assert_false(memory.failed);
		config_memory_fini(&memory);
		config_memory_init(&memory, MEMORY_BYTES);
	}
	assert_true(together > 300);
}

/* The comment would become a line of the text of a. */
static void items_do_not_go_together_if_a_block_would_change(void **)
{
	const struct slice paths[] = {SLICE("m id=b"), SLICE("m id=d")};

	begin("m:\n  - id: a\n    k: |\n      t\n  - id: b\n      # about b\n  - id: c\n  - id: d\n");
	assert_int_equal(yaml_remove_items(&patch, paths, countof(paths)), 0);
	assert_false(yaml_remove(&patch, paths[0]));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(edits_are_made_and_taken_back),
		cmocka_unit_test(what_cannot_be_done_safely_is_refused),
		cmocka_unit_test(later_edits_stay_or_refuse_the_undo),
		cmocka_unit_test(edits_do_not_disturb_each_other),
		cmocka_unit_test(entries_are_removed),
		cmocka_unit_test(items_go_together_as_they_do_one_by_one),
		cmocka_unit_test(items_do_not_go_together_if_a_block_would_change),
		cmocka_unit_test(damaged_texts_are_refused_or_restored),
	};
	int failed;

	config_memory_init(&memory, MEMORY_BYTES);
	failed = cmocka_run_group_tests(tests, NULL, NULL);
	config_memory_fini(&memory);
	return failed;
}
