/* The step of the semantic cache. Both questions have the same terms, so any table gives them one vector. */
#include "route/serve/model/tests/steps_test.h"

#include "route/serve/model/cache/semantic.h"
#include "route/content/semantic/tests/small_table.h"

#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#define SEMANTIC "cache: { cache_enabled: true, semantic: { enabled: true, verify_percent: 0 } }"
#define QUESTION(text) "{\"model\":\"solo\",\"messages\":[{\"role\":\"user\",\"content\":\"" text "\"}]}"

static void deliver(void)
{
	for (unsigned i = 0; i < 8; i++)
		owner_replies();
}

static void ask(const char *body)
{
	chat("free", body);
	storage_replies(-EIO);
	assert_waits(CALL_SEMANTIC);
}

static void open_with_entry(void)
{
	static struct cache_versions versions = {.reindex_begun = true};
	struct services *services = calls.worker.services;
	char path[32], why[256];
	struct semantic_options options = {.offload = &services->offload, .table_file = path, .encoder_file = "none"};
	struct embedder *table = small_table();
	int fd = memfd_create("table", 0);

	assert_int_equal(write(fd, table, SMALL_TABLE_BYTES), SMALL_TABLE_BYTES);
	snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	assert_int_equal(semantic_open(&services->semantic, &options, why, sizeof(why)), 0);
	close(fd);
	free(table);
	services->cache_versions = &versions;
	for (unsigned i = 0; i < services->shard_count; i++)
		services->workers[i] = &calls.worker;
	ask(QUESTION("Name the planets"));
	deliver();
	serve(0);
}

static void close_semantic(void)
{
	fixture_settle();
	semantic_close(calls.worker.services->semantic);
}

SPEC(a_hit_passes_the_limits)
{
	open_with_entry();
	ask(QUESTION("name planets!"));
	deliver();
	assert_went(CALL_SEMANTIC, CALL_PRICE);
	assert_answer(200, "Hello");
	close_semantic();
}

SPEC(a_client_may_leave_during_the_search_and_the_fetch)
{
	open_with_entry();
	ask(QUESTION("name planets!"));
	leave_at(CALL_SEMANTIC);
	calls.worker.services->cache_versions->purges++;
	ask(QUESTION("name planets!"));
	deliver();
	assert_non_null(storage.sealed);
	leave_at(CALL_SEMANTIC);
	close_semantic();
}

SPEC(a_view_that_cannot_be_restored_is_a_refusal)
{
	struct json_parser *too_small = json_parser_open(1);

	open_with_entry();
	ask(QUESTION("Name the moons"));
	current_call()->payload.json = too_small;
	deliver();
	assert_refused(CALL_SEMANTIC, 503, "memory");
	close_semantic();
	json_parser_close(too_small);
}

int semantic_tests(void)
{
	const struct CMUnitTest tests[] = {
		TEST_WITH(a_hit_passes_the_limits, SEMANTIC),
		TEST_WITH(a_client_may_leave_during_the_search_and_the_fetch, SEMANTIC),
		TEST_WITH(a_view_that_cannot_be_restored_is_a_refusal, SEMANTIC),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
