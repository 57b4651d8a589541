/* Every unit program links this. With TEST_FILTER in the environment, it runs only the tests whose name has that. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

static __attribute__((constructor)) void select_tests(void)
{
	static char pattern[256];
	const char *part = getenv("TEST_FILTER");

	if (!part || !*part)
		return;
	snprintf(pattern, sizeof(pattern), "*%s*", part);
	cmocka_set_test_filter(pattern);
}
