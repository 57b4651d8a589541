/* Accounts as the processes of a hand-over find them. */
#include "route/metering/limits/accounts.h"

#include <setjmp.h>
#include <stdarg.h>
#include <sys/mman.h>
/* cmocka wants the above first. */
#include <cmocka.h>

static void *take(struct limit_accounts *accounts, enum account_kind kind, uint64_t name, enum account_state expected)
{
	enum account_state found;
	void *account = limit_accounts_take(accounts, kind, name, &found);

	assert_non_null(account);
	assert_int_equal(found, expected);
	return account;
}

static void test_only_what_the_predecessor_used_is_current(void **)
{
	struct limit_accounts first = {0}, failed = {0}, second = {0};
	size_t bytes = limit_accounts_region_bytes();
	void *region = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
	const uint64_t name = 7, same_bucket = name + (UINT64_C(1) << 32);
	void *budget, *balance, *unused;

	assert_true(region != MAP_FAILED && limit_accounts_share(&first, region, false));
	budget = take(&first, ACCOUNT_BUDGET, name, ACCOUNT_NEW);
	balance = take(&first, ACCOUNT_BALANCE, name, ACCOUNT_NEW);
	limit_accounts_hand_over(&first);
	assert_true(limit_accounts_share(&failed, region, true));
	unused = take(&failed, ACCOUNT_BUDGET, same_bucket, ACCOUNT_NEW);

	limit_accounts_hand_over(&first);
	assert_true(limit_accounts_share(&second, region, true));
	assert_ptr_equal(take(&second, ACCOUNT_BUDGET, name, ACCOUNT_CURRENT), budget);
	assert_ptr_equal(take(&second, ACCOUNT_BUDGET, same_bucket, ACCOUNT_STALE), unused);
	second.inheriting = false; /* calls have been served without the balance */
	assert_ptr_equal(take(&second, ACCOUNT_BALANCE, name, ACCOUNT_STALE), balance);

	first.retired = true; /* it adds nothing to the region */
	take(&first, ACCOUNT_ALLOWANCE, name, ACCOUNT_NEW);
	take(&second, ACCOUNT_ALLOWANCE, name, ACCOUNT_NEW);

	limit_accounts_fini(&first);
	limit_accounts_fini(&failed);
	limit_accounts_fini(&second);
	munmap(region, bytes);
}

static void count_want(void *count, const struct account_want *)
{
	++*(unsigned *)count;
}

static void test_only_a_retired_process_leaves_wants(void **)
{
	struct limit_accounts accounts = {0};
	size_t bytes = limit_accounts_region_bytes();
	void *region = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
	unsigned served = 0;

	assert_true(region != MAP_FAILED && limit_accounts_share(&accounts, region, false));
	for (unsigned retired = 0; retired <= 1; retired++) {
		accounts.retired = retired;
		limit_accounts_want(&accounts, &(struct account_want){.amount = 1});
		limit_accounts_serve_wants(&accounts, count_want, &served);
		assert_int_equal(served, retired);
	}
	limit_accounts_fini(&accounts);
	munmap(region, bytes);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_only_what_the_predecessor_used_is_current),
		cmocka_unit_test(test_only_a_retired_process_leaves_wants)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
