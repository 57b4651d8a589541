/* A slot: a reader never gets a mixture of two tokens, and a failure leaves the token alone. */
#include "route/provider_auth/slot.h"

#include "core/clock.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
/* cmocka wants the above first. */
#include <cmocka.h>

enum { WRITES = 5000 };

static size_t bytes_of(uint64_t generation)
{
	return 1 + generation * 997 % 4000;
}

static char letter_of(uint64_t generation)
{
	return (char)('a' + generation % 26);
}

static void write_generation(struct token_slot *slot, uint64_t generation)
{
	char text[4001] = "";

	memset(text, letter_of(generation), bytes_of(generation));
	token_slot_write(
		slot, &(struct token){.parts = {[TOKEN_AWS_ID] = text, [TOKEN_AWS_SESSION] = text}}, UINT64_MAX);
}

static void *write_all(void *slot)
{
	for (uint64_t generation = 2; generation <= WRITES; generation++)
		write_generation(slot, generation);
	return NULL;
}

static uint64_t check_read(struct token_slot *slot, struct arena_pool *pool)
{
	const struct credential_settings credential = {.slot = slot, .region = "here"}, *copy;
	uint64_t generation;
	struct arena arena;

	arena_init(&arena, pool, 1 << 30);
	copy = token_slot_read(&credential, &arena, &generation);
	assert_true(copy && !copy->api_key && !copy->secret_access_key && copy->region == credential.region);
	assert_int_equal(strspn(copy->access_key_id, (char[]){letter_of(generation), 0}), bytes_of(generation));
	assert_int_equal(strlen(copy->access_key_id), bytes_of(generation));
	assert_string_equal(copy->access_key_id, copy->session_token);
	arena_fini(&arena);
	return generation;
}

static void test_reading_beside_the_keeper(void **)
{
	struct token_slot *slot = calloc(1, sizeof(*slot));
	struct arena_pool pool;
	pthread_t renewal_thread;

	arena_pool_init(&pool, 8);
	write_generation(slot, 1);
	assert_int_equal(pthread_create(&renewal_thread, NULL, write_all, slot), 0);
	while (check_read(slot, &pool) < WRITES)
		continue;
	pthread_join(renewal_thread, NULL);
	arena_pool_fini(&pool);
	free(slot);
}

static void test_failure_and_expiry(void **)
{
	struct token_slot *slot = calloc(1, sizeof(*slot));
	const struct token token = {.parts = {"key"}};

	pthread_mutex_init(&slot->why_lock, NULL);
	assert_false(token_slot_is_valid(slot, 1) || token_slot_is_down(slot, 1));
	assert_true(token_slot_write(slot, &token, 10));
	assert_true(token_slot_fail(slot, "why", true));
	assert_false(token_slot_fail(slot, "why", true));
	assert_true(token_slot_is_valid(slot, 9) && !token_slot_is_down(slot, 9));
	assert_true(token_slot_is_down(slot, 10));
	assert_false(token_slot_write(slot, &token, 20)); /* the same token, which now lasts longer */
	assert_true(token_slot_is_valid(slot, 19) && !token_slot_is_down(slot, 20));
	free(slot);
}

static void test_time_of_renewal(void **)
{
	assert_int_equal(token_renew_after_ns(3600 * NS_PER_S), 3300 * NS_PER_S);
	assert_int_equal(token_renew_after_ns(400 * NS_PER_S), 200 * NS_PER_S);
	assert_int_equal(token_renew_after_ns(5 * NS_PER_S), 2500 * NS_PER_MS);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_reading_beside_the_keeper),
		cmocka_unit_test(test_failure_and_expiry), cmocka_unit_test(test_time_of_renewal)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
