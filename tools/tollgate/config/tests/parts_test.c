/* However a file is written, its two parts mean what it meant, and fit another file's. */
#include "tools/tollgate/config/parts.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define PLAIN_OWN "\"log\": {\"level\":\"info\"}\n"
#define PLAIN_SHARED "\"models\": [{\"id\":\"info\"}]\n"

static void expect_text(struct slice text, const char *expected)
{
	assert_int_equal(text.size, strlen(expected));
	assert_memory_equal(text.data, expected, text.size);
}

static void a_text_is_split(void **)
{
	static const struct {
		const char *yaml, *own, *shared;
	} cases[] = {
		{"# a\nlog:\n  level: info # b\n\n# c\nmodels:\n- id: x\n# d\n- id: y\nio: auto\n# e",
			"# a\nlog:\n  level: info # b\nio: auto\n", "\n# c\nmodels:\n- id: x\n# d\n- id: y\n# e\n"},
		{"\xef\xbb\xbf---\r\nmodels: []\r\n\"io\": auto\r\n...\r\n", "\"io\": auto\r\n", "models: []\r\n"},
		{"io: auto\n", "io: auto\n", ""},
		{"io: auto\nmodels: &a []\nteams: *a\n", "io: auto\n", "models: &a []\nteams: *a\n"},
		{"log: { level: &a info }\nmodels: [{ id: *a }]\n", PLAIN_OWN, PLAIN_SHARED},
		{"models: [{ id: &a info }]\nlog: { level: *a }\n", PLAIN_OWN, PLAIN_SHARED},
		{"  log: { level: info }\n  models: [{ id: info }]\n", PLAIN_OWN, PLAIN_SHARED},
		{"{\n\"log\": {\"level\": \"info\"},\n\"models\": [{\"id\": \"info\"}]\n}\n", PLAIN_OWN, PLAIN_SHARED},
		{"models: |+\n  a\n\nio: auto\n", "\"io\": \"auto\"\n", "\"models\": \"a\\n\\n\"\n"},
	};

	for (size_t i = 0; i < countof(cases); i++) {
		struct config_parts parts, again;
		struct config_memory memory;

		config_memory_init(&memory, 1 << 20);
		assert_true(parts_split(&parts, slice_of_string(cases[i].yaml), false, &memory));
		expect_text(parts.own, cases[i].own);
		expect_text(parts.shared, cases[i].shared);
		assert_true(parts_split(&again, parts_join(parts.own, parts.shared, &memory), false, &memory));
		expect_text(again.shared, cases[i].shared);
		config_memory_fini(&memory);
	}
}

static void own_sections_keep_their_lines(void **)
{
	struct config_memory memory;
	struct config_parts parts;

	config_memory_init(&memory, 1 << 20);
	assert_true(parts_split(&parts, SLICE("models:\n- id: x\nkeys: []\nio: auto\n"), true, &memory));
	expect_text(parts.own_in_place, "\n\nkeys: []\nio: auto\n");
	assert_false(parts_split(&parts, SLICE("io: [auto"), false, &memory));
	assert_false(parts_split(&parts, SLICE("- io"), false, &memory));
	config_memory_fini(&memory);
}

static void a_shared_text_cannot_reach_own_sections(void **)
{
	static const char *const refused[] = {"proxy: { url: x }\n", "  file: /tmp/log\nmodels: []\n", "log: {}\n",
		"keys: []\n", "models: [\n", "---\nio: epoll\n"};
	struct config_memory memory;
	struct config_parts parts;

	config_memory_init(&memory, 1 << 20);
	assert_true(parts_split(&parts, SLICE("models: []\nlog:\n  level: info\n"), true, &memory));
	expect_text(parts_read_shared(&parts, SLICE("models:\n- id: info\n"), true, &memory), PLAIN_SHARED);
	assert_non_null(parts_read_shared(&parts, SLICE(""), true, &memory).data);
	for (size_t i = 0; i < countof(refused); i++)
		assert_null(parts_read_shared(&parts, slice_of_string(refused[i]), true, &memory).data);
	config_memory_fini(&memory);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_text_is_split),
		cmocka_unit_test(own_sections_keep_their_lines),
		cmocka_unit_test(a_shared_text_cannot_reach_own_sections),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
