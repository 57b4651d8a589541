/* No secret is shown and none is lost, however the YAML spells it. Every secret here has "hush" in it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>

#include "core/rand.h"
#include "tools/tollgate/editor/secrets.h"

enum { SEED = 3, MUTATIONS = 20000, TEXT_BYTES = 512 };

static const char *const files[] = {
	"admin:\n  master_key: hush\nregion: shown\n",
	"admin: { master_key: \"hu\\\"hush\" }\nregion: shown",
	"\xef\xbb\xbf# gr\xc3\xbc\xc3\x9f \xf0\x9f\x94\x91\r\nregion: shown\r\nadmin:\r\n  master_key: "
	"'hush''hush'\r\n",
	"admin:\n  master_key: |\n    hush\n    hush\n\nregion: shown\n",
	"admin:\n  master_key: hush\n    hush\nregion: shown\n",
	"region: &a hush\nadmin: { master_key: *a }\ndata_dir: shown\n",
	"admin:\n  master_key: ${NAME:-hush}\nkeys:\n  - secret: ${shown}\n  - secret: ${A}hush${B}\n",
	"providers:\n  - name: shown\n    headers: { x-token: hush }\n    credentials: [{ api_key: hush1 }, { api_kye: "
	"hush2 }, hush3]\n",
	"providers:\n  - { name: shown, credentials: hush }\n  - credentials: { api_key: hush }\n",
	"cluster: { keys: [hush, hush2] }\nkeys: [{ name: shown, secret_sha256: hush }]\n",
	"admin: { master_key: hush, master_key: !!str hush2 }\nregion: shown",
	"# api_key: \"hush-hush\" shown\nregion: a # was sk-hush0123456789abcdef\n# Bearer hush-hush",
	"region: a\n# export OPENAI_API_KEY=hush-hush shown\n#api_key:hush-hush\n# {\"api_key\": \"hush-hush\"}",
	"region: a\n# api_key: ${A:-hush}\n# secret: $hush-hush\n# api_key: ${shown_name}\n# password = hush-hush",
	"region: shown\n# url: https://a.example/?password=hush-hush&query=a",
	"region: | # api_key: hush-hush\n  shown\n",
	"region: shown\ncluster: { keys: [hush, 'hush', \"hush\"] }",
};

static const uint8_t salt[SECRETS_SALT_BYTES] = {1};
static struct config_memory memory;
static struct config_report errors;
static struct shifts shifts;
static const struct editor_secrets secrets = {salt, &memory, &errors, &shifts};

static int reset(void **)
{
	config_memory_fini(&memory);
	config_memory_init(&memory, 1 << 24);
	config_report_init(&errors, &memory);
	return 0;
}

static void hides_and_restores(void **state)
{
	for (size_t i = 0; i < countof(files); i++, reset(state)) {
		struct slice file = slice_of_string(files[i]), shown = secrets_hide(&secrets, file);

		if (!shown.data || strstr(shown.data, "hush") || !strstr(shown.data, "shown"))
			fail_msg("file %zu is shown as: %s", i, shown.data ? shown.data : "nothing");
		if (!strstr(files[i], "!!") && !slice_equal(secrets_restore(&secrets, shown, file), file))
			fail_msg("file %zu does not come back", i);
	}
}

static void a_placeholder_is_filled_only_where_it_stays_secret(void **state)
{
	static const char *const wrong[][2] = {{"region: ", ""}, {"admin:\n  master_key: x", ""}, {"", ": 1"}};
	struct slice file = SLICE("admin:\n  master_key: hush");
	char placeholder[64], text[TEXT_BYTES];

	snprintf(placeholder, sizeof(placeholder), "%s", strchr(secrets_hide(&secrets, file).data, '<'));
	for (size_t i = 0; i < countof(wrong); i++, reset(state)) {
		snprintf(text, sizeof(text), "%s%s%s", wrong[i][0], placeholder, wrong[i][1]);
		assert_null(secrets_restore(&secrets, slice_of_string(text), file).data);
		assert_int_equal(errors.count, 1);
	}
	snprintf(text, sizeof(text), "keys: [{ secret: \"%s\" }]", placeholder);
	assert_string_equal(
		secrets_restore(&secrets, slice_of_string(text), file).data, "keys: [{ secret: \"hush\" }]");
	assert_null(secrets_restore(&secrets, slice_of_string(text), SLICE("admin: { master_key: other }")).data);
}

/* The file's first secret goes between `before` and `after`. NULL: that was refused. */
static const char *moved(const char *file, const char *before, const char *after)
{
	const char *placeholder = strchr(secrets_hide(&secrets, slice_of_string(file)).data, '<');
	char text[TEXT_BYTES];

	snprintf(text, sizeof(text), "%s%.*s>%s", before, (int)strcspn(placeholder, ">"), placeholder, after);
	return secrets_restore(&secrets, slice_of_string(text), slice_of_string(file)).data;
}

/* A YAML library or a formatter sees no reason to quote a placeholder as its secret was quoted. */
static void a_secret_keeps_its_value_in_other_quotes(void **state)
{
	static const char *const spellings[] = {"a: \"hush #1\"", "a: 'hush''1'", "a: \"hush\\\\1\"", "a: 'hush: \\n'"};

	for (size_t i = 0; i < countof(spellings); i++, reset(state)) {
		assert_string_equal(moved(spellings[i], "a: ", ""), spellings[i]);
		assert_string_equal(moved(spellings[i], "a: '", "'"), spellings[i]);
		assert_string_equal(moved(spellings[i], "a: \"", "\""), spellings[i]);
	}
}

static void a_secret_that_would_change_or_show_is_refused(void **state)
{
	static const char *const cases[][3] = {
		{"a: hush", "region: a\n# api_key: ", ""},
		{"a: hush-hush", "region: a\n# - ", ""},
		{"a: 'Authorization: Basic hush'", "region: a\n# otlp_header: '", "'"},
		{"a: hush-hush,hush", "region: a\n# api_key: ", ""},
		{"a: hush,hush", "a: [", "]"},
		{"a: hush\\t", "a: \"", "\""},
		{"a: >-\n  hush", "a: \"", "\""},
	};

	for (size_t i = 0; i < countof(cases); i++, reset(state)) {
		assert_null(moved(cases[i][0], cases[i][1], cases[i][2]));
		assert_int_equal(errors.count, 1);
	}
	assert_string_equal(moved("a: 'hush-hush'", "{} # api_key: '", "'"), "{} # api_key: 'hush-hush'");
	assert_string_equal(moved("{} # api_key: 'hush-hush'", "a: '", "'"), "a: 'hush-hush'");
}

static void a_mutated_file_comes_back_or_is_refused(void **state)
{
	static const char marks[] = " \n\r\t#:-,[]{}\"'&*|>?\\$\xc3";
	unsigned restored = 0;
	struct rand rand;

	rand_seed(&rand, SEED);
	for (unsigned i = 0; i < MUTATIONS; i++, reset(state)) {
		char text[TEXT_BYTES];
		int size = snprintf(text, sizeof(text), "%s", files[i % countof(files)]);
		struct slice file = slice_of(text, (size_t)size), shown, back;

		for (uint64_t left = 1 + rand_below(&rand, 3); left; left--)
			text[rand_below(&rand, file.size)] = marks[rand_below(&rand, sizeof(marks) - 1)];
		shown = secrets_hide(&secrets, file);
		back = shown.data ? secrets_restore(&secrets, shown, file) : SLICE_NONE;
		if (back.data && !slice_equal(back, file))
			fail_msg("%s\ncame back as\n%s", text, back.data);
		restored += back.data != NULL;
	}
	assert_true(restored > MUTATIONS / 10);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(hides_and_restores, reset),
		cmocka_unit_test_setup(a_placeholder_is_filled_only_where_it_stays_secret, reset),
		cmocka_unit_test_setup(a_secret_keeps_its_value_in_other_quotes, reset),
		cmocka_unit_test_setup(a_secret_that_would_change_or_show_is_refused, reset),
		cmocka_unit_test_setup(a_mutated_file_comes_back_or_is_refused, reset),
	};

	printf("seed %d\n", SEED);
	return cmocka_run_group_tests(tests, NULL, reset);
}
