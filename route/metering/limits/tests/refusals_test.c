#include "route/metering/limits/refusals.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

constexpr unsigned ALL = REFUSAL_SETS * REFUSAL_WAYS;

static unsigned count_of(struct refusals *refusals, char first_letter)
{
	struct kept_refusal refusal;
	unsigned count = 0;

	for (unsigned at = 0; refusals_next(refusals, &at, &refusal);)
		count += refusal.key[0] == first_letter;
	return count;
}

static void a_key_with_many_users_leaves_other_keys_their_refusals(void **)
{
	static struct refusals refusals;
	static const struct budget_meter meters[4 * ALL];
	struct kept_refusal refusal = {};

	for (unsigned i = 0; i < REFUSAL_SETS; i++) {
		snprintf(refusal.key, sizeof(refusal.key), "other %u", i);
		refusal.last_ns++;
		refusals_note(&refusals, &refusal);
	}
	snprintf(refusal.key, sizeof(refusal.key), "crowd");
	for (size_t i = 0; i < countof(meters); i++) {
		refusal.meter = &meters[i];
		refusal.last_ns++;
		refusals_note(&refusals, &refusal);
	}
	assert_int_equal(count_of(&refusals, 'o'), REFUSAL_SETS);
	assert_true(count_of(&refusals, 'c') > ALL / 2);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_key_with_many_users_leaves_other_keys_their_refusals)};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
