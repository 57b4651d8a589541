/* Where ECMA-262 and RE2 differ, the first holds. */
#include "proto/json/regex.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#define LOOKAHEAD "lookahead is not supported"

static struct regex *compile(const char *pattern, struct text *why)
{
	static char memory[128];

	*why = text_over(memory, sizeof(memory));
	return regex_compile(slice_of_string(pattern), why);
}

static void matches_as_javascript_does(void **)
{
	static const struct {
		const char *pattern, *text;
		bool matches;
	} rows[] = {
		{"^abc$", "abc\012", false},
		{"b", "abc", true},
		{"^.$", "\342\200\250", false},
		{"^.$", "\015", false},
		{"^.$", "\360\237\220\262", true},
		{"^\\ud83d\\udc32\\u{1F432}\\u00e9\\x41$", "\360\237\220\262\360\237\220\262\303\251A", true},
		{"^\\d\\w$", "\331\243\303\251", false},
		{"^\\s[\\s-][^\\S]$", "\302\240-\357\273\277", true},
		{"[\\S]", "\343\200\200\013", false},
		{"^\\cJ[\\b]\\/$", "\012\010/", true},
		{"[]", "a", false},
		{"^[^]$", "\012", true},
		{"^[[:alpha:]]$", "a]", true},
		{"^\\p{Letter}\\p{sc=Greek}\\P{Nd}$", "\303\251\316\261x", true},
		{"^(?<a>x)(?P<b>y)(?i:z)$", "xyZ", true},
		{"^a{,2}b{2}$", "a{,2}bb", true},
		{"^\\p{L}{1,100}$", "\303\206r\303\270", true},
		{"", "", true},
		{"^(?=.{1,3}$)a+$", "aaa", true},
		{"^(?=.{1,3}$)a+$", "aaaa", false},
		{"^(?=.*\\d)(?!.*[)|])(?=b|a\\))(a|b).+", "b1", true},
		{"^(?=.*\\d)(?!.*[)|])(?=b|a\\))(a|b).+", "b1|", false},
		{"^(?=.*\\d)(?!.*[)|])(?=b|a\\))(a|b).+", "a1b", false},
		{"^(?=a|b)", "cb", false},
		{"^(?!)", "", false},
		/* zod's hostname() */
		{"^(?=.{1,253}\\.?$)[a-zA-Z0-9](?:[a-zA-Z0-9-]{0,61}[a-zA-Z0-9])?"
		 "(?:\\.[a-zA-Z0-9](?:[-0-9a-zA-Z]{0,61}[0-9a-zA-Z])?)*\\.?$",
			"example.com", true},
	};

	for (size_t i = 0; i < countof(rows); i++) {
		struct text why;
		struct regex *regex = compile(rows[i].pattern, &why);
		bool failed = false;

		if (!regex || regex_search(regex, slice_of_string(rows[i].text), &failed) != rows[i].matches)
			fail_msg("%s on %s: %.*s", rows[i].pattern, rows[i].text, (int)why.size, why.data);
		regex_free(regex);
	}
}

static void names_what_it_refuses(void **)
{
	static const char *const rows[][2] = {
		{"(?=a)", LOOKAHEAD},
		{"^(?=a)a|b", LOOKAHEAD},
		{"^(?=a)?b", LOOKAHEAD},
		{"^a(?=b)", LOOKAHEAD},
		{"^(?=(?!a))", LOOKAHEAD},
		{"^(?=a\\", LOOKAHEAD},
		{"^(?=a)(?=a)(?=a)(?=a)(?=a)(?=a)(?=a)(?=a)(?=a)", LOOKAHEAD},
		{"(?<!a)b", "lookbehind is not supported"},
		{"(a)\\1", "backreferences are not supported"},
		{"(?<a>a)\\k<a>", "backreferences are not supported"},
		{"a\\Z", "\\Z is not an escape of ECMA-262"},
		{"a\\", "it ends with a backslash"},
		{"\\u12", "an escape does not name a character"},
		{"(?s)a", "of the flags of a group, only i is supported"},
		{"a)", "a ) closes no group"},
		{"(a", "missing )"},
		{"[a", "missing ]"},
		{"\\p{Emoji}", "invalid character class range"},
		{"a{1001}", "a repetition must count upwards, and to at most 1000 with those around it"},
	};

	for (size_t i = 0; i < countof(rows); i++) {
		struct text why;

		if (compile(rows[i][0], &why) || !slice_equal(text_slice(&why), slice_of_string(rows[i][1])))
			fail_msg("%s: %.*s", rows[i][0], (int)why.size, why.data);
	}
}

static void a_repetition_is_wide_unless_its_start_is_fixed(void **)
{
	static const struct {
		const char *pattern;
		bool wide;
	} rows[] = {{"^a{2}.{1,900}$", false}, {".{1,900}$", true}, {"^.*a.{900}", true}, {"^a{1,2}.{900}", true},
		{"^(a{1,30}){1,30}", true}, {"^a|.{900}", true}};

	for (size_t i = 0; i < countof(rows); i++) {
		struct text why;
		struct regex *regex = compile(rows[i].pattern, &why);

		assert_non_null(regex);
		if ((regex_width(regex) >= 900) != rows[i].wide)
			fail_msg("%s has the width %u", rows[i].pattern, regex_width(regex));
		regex_free(regex);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(matches_as_javascript_does),
		cmocka_unit_test(names_what_it_refuses),
		cmocka_unit_test(a_repetition_is_wide_unless_its_start_is_fixed)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
