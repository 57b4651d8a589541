/* Which policies cover which. */
#include "route/content/guardrails/demands.h"

#include <setjmp.h>
#include <stdarg.h>
#include <cmocka.h>

#define LIST(...)                                                                                                      \
	{                                                                                                              \
		.count = sizeof((char *[]){__VA_ARGS__}) / sizeof(char *), .list = (char *[])                          \
		{                                                                                                      \
			__VA_ARGS__                                                                                    \
		}                                                                                                      \
	}
#define LEVEL(...) (&(const struct guardrails){.active = true, __VA_ARGS__})
#define SEARCH(action, kinds, ...) LEVEL(.pii_detection = 1, .pii_action = action, .pii_types = kinds, __VA_ARGS__)
#define HOOK(...) LEVEL(.hook_count = 1, .hooks = &(struct hook_settings){__VA_ARGS__})

enum { EMAIL = 1 << PII_KIND_EMAIL, PHONE = 1 << PII_KIND_PHONE };

static struct arena_pool pool;
static struct arena arena;

static struct slice encode(const struct guardrails *gateway, const struct guardrails *workspace)
{
	struct guard guard = {0};
	struct slice demands;

	guard_init(&guard, (const struct guardrails *[PII_CUSTOM_SETS_MAX]){gateway, workspace}, 0);
	demands = demands_encode(&guard.policy, &arena);
	assert_non_null(demands.data);
	return demands;
}

static void expect_stricter(const struct guardrails *strict, const struct guardrails *loose)
{
	assert_true(demands_cover(encode(strict, NULL), encode(strict, NULL)));
	assert_true(demands_cover(encode(strict, NULL), encode(loose, NULL)));
	assert_false(demands_cover(encode(loose, NULL), encode(strict, NULL)));
	assert_false(demands_cover(SLICE_NONE, encode(strict, NULL)));
}

static void a_stricter_search_covers_a_looser_one(void **)
{
	struct custom_pattern custom[] = {{.name = "a", .pattern = "a+"}, {.name = "b", .pattern = "b+"}};

	expect_stricter(SEARCH(GUARD_BLOCK, EMAIL), SEARCH(GUARD_REDACT, EMAIL));
	expect_stricter(SEARCH(GUARD_MASK, EMAIL), SEARCH(GUARD_FLAG, EMAIL));
	expect_stricter(SEARCH(GUARD_MASK, EMAIL | PHONE), SEARCH(GUARD_REDACT, PHONE));
	expect_stricter(SEARCH(GUARD_BLOCK, EMAIL, .allowed_values = LIST("a")),
		SEARCH(GUARD_BLOCK, EMAIL, .allowed_values = LIST("b", "a")));
	expect_stricter(SEARCH(GUARD_BLOCK, EMAIL, .custom = custom, .custom_count = 2),
		SEARCH(GUARD_BLOCK, EMAIL, .custom = custom, .custom_count = 1));
}

static void stricter_lists_limits_and_hooks_cover_looser_ones(void **)
{
	expect_stricter(LEVEL(.deny_patterns = LIST("a", "b", "c")), LEVEL(.deny_patterns = LIST("c", "a")));
	expect_stricter(LEVEL(.allowed_tools = LIST("c", "a")), LEVEL(.allowed_tools = LIST("a", "b", "c")));
	expect_stricter(LEVEL(.languages = LIST("en")), LEVEL(.languages = LIST("de", "en")));
	expect_stricter(LEVEL(.max_input_bytes = 10), LEVEL(.max_input_bytes = 11));
	expect_stricter(HOOK(.url = "a"), HOOK(.url = "a", .fails_open = true));
	expect_stricter(HOOK(.url = "a"), HOOK(.url = "b", .when = HOOK_RESPONSE));
	assert_false(demands_cover(encode(HOOK(.url = "a"), NULL), encode(HOOK(.url = "b"), NULL)));
	assert_false(demands_cover(
		encode(LEVEL(.languages = LIST("en")), NULL), encode(LEVEL(.allowed_tools = LIST("en")), NULL)));
}

static void a_demand_counts_at_whichever_level_it_stands(void **)
{
	const struct guardrails *a = LEVEL(.deny_patterns = LIST("a")), *b = LEVEL(.deny_patterns = LIST("b"));

	assert_true(demands_cover(encode(a, b), encode(b, a)));
	assert_false(demands_cover(encode(a, NULL), encode(a, b)));
}

static void the_bytes_show_no_secret_and_cover_nothing_if_they_are_cut(void **)
{
	struct slice demands = encode(HOOK(.url = "https://hook.invalid/secret"), NULL);

	assert_false(slice_contains(demands, SLICE("secret")));
	for (size_t size = 0; size < demands.size; size++)
		assert_false(demands_cover(slice_of(demands.data, size), demands));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_stricter_search_covers_a_looser_one),
		cmocka_unit_test(stricter_lists_limits_and_hooks_cover_looser_ones),
		cmocka_unit_test(a_demand_counts_at_whichever_level_it_stands),
		cmocka_unit_test(the_bytes_show_no_secret_and_cover_nothing_if_they_are_cut),
	};
	int failed;

	arena_init(&arena, &pool, 1 << 20);
	failed = cmocka_run_group_tests(tests, NULL, NULL);
	arena_fini(&arena);
	return failed;
}
