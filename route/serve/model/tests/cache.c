/* The steps of the response cache. The test itself plays the equal call, with a flight of its own. */
#include "route/serve/model/tests/steps_test.h"

#include "route/serve/model/cache/cache.h"
#include "core/pack.h"

#define CACHED "cache: { cache_enabled: true }"
#define TEXTS(list) "{\"model\":\"solo\",\"input\":[" list "]}"

static struct cache_versions versions;
static struct flight other;

static void ignore(void *)
{
}

static void deliver(void)
{
	for (unsigned i = 0; i < 4; i++)
		owner_replies();
}

/* One shard owns all keys. */
static void ask(const char *path, const char *body)
{
	struct services *services = calls.worker.services;

	services->cache_versions = &versions;
	for (unsigned i = 0; i < services->shard_count; i++)
		services->workers[i] = &calls.worker;
	post(path, "free", "", body);
}

static void miss(void)
{
	assert_waits(CALL_CACHE_FIND);
	storage_replies(-EIO);
	deliver();
}

static void other_joins(void)
{
	static struct stored_scope scope = {.hold = ignore, .release = ignore};

	scope.shard = calls.worker.shard;
	other = (struct flight){.scope = &scope,
		.key = current_call()->cache->key,
		.owner = scope.shard,
		.table = &models.cache->flights,
		.changed = ignore,
		.followers_changed = ignore};
	flight_join(&other);
	deliver();
}

static struct cache_entry entry_of(bool streamed, const char *answer)
{
	return (struct cache_entry){.api = API_CHAT_COMPLETIONS,
		.streamed = streamed,
		.expires_ns = UINT64_MAX,
		.stored_ns = clock_wall_ns(),
		.model = SLICE("solo"),
		.provider = SLICE("a"),
		.answer = slice_of_string(answer)};
}

static void follow_stream(void)
{
	ask(CHAT_PATH, STREAM("solo"));
	other_joins();
	miss();
	other.update.entry = entry_of(true, OPENING WORDS("Hello"));
	flight_publish(&other);
	deliver();
	assert_contains(client.body, "Hello");
}

SPEC(memory_serves_although_the_store_fails)
{
	ask(CHAT_PATH, CHAT("solo"));
	miss();
	provider_answers(0, 200, ANSWER("Hello"));
	assert_answer(200, "Hello");
	storage_replies(-EIO);
	ask(CHAT_PATH, CHAT("solo"));
	assert_answer(200, "Hello");
	assert_contains(client.headers, "X-Gateway-Cache: hit");
}

SPEC(a_stalled_store_is_a_miss)
{
	ask(CHAT_PATH, CHAT("solo"));
	advance_ms(2001);
	deliver();
	assert_waits(CALL_AWAIT);
	storage_replies(-EIO);
	assert_int_equal(models.cache->storage.overdue_reads, 0);
	serve(0);
}

static unsigned unwritten_count(void)
{
	unsigned count = 0;

	for (unsigned i = 0; i < CACHE_VERSIONS; i++)
		count += versions.unwritten[i];
	return count;
}

SPEC(a_certain_miss_does_not_wait_for_the_store)
{
	storage.lacks_cached = true;
	ask(CHAT_PATH, CHAT("solo"));
	assert_null(storage.sealed);
	assert_waits(CALL_AWAIT); /* nor for a message to its own shard, which owns the key */
	provider_answers(0, 200, ANSWER("Hello"));
	assert_answer(200, "Hello");
	assert_int_equal(unwritten_count(), 1);
	storage_replies(-EIO);
	assert_int_equal(unwritten_count(), 0);
}

#ifdef CONFIG_HYPERSCAN
/* The padding gives the masked copy a block of its own, which is freed with the body. */
SPEC(a_stream_without_its_body_is_unmasked_and_stored)
{
	char body[ARENA_BLOCK_BYTES + 256];

	snprintf(body, sizeof(body), CHAT_WITH("claude", ",\"stream\":true,\"user\":\"ann@example.org\",\"seed\":1%*s"),
		ARENA_BLOCK_BYTES, "");
	storage.lacks_cached = true;
	ask(CHAT_PATH, body);
	deliver();
	provider_streams(0, CLAUDE_OPENING CLAUDE_WORDS("Hello <EMA"));
	advance_ms(1001);
	assert_null(current_call()->payload.body.data);
	provider_sends(0, CLAUDE_WORDS("IL_1>") CLAUDE_CLOSING);
	provider_ends(0);
	assert_answer(200, "ann@example.org");
	storage_replies(-EIO);
	ask(CHAT_PATH, body);
	deliver();
	assert_answer(200, "ann@example.org");
	assert_contains(client.headers, "X-Gateway-Cache: hit");
	assert_contains(client.headers, "seed"); /* the name of the dropped field */
}
#endif

SPEC(a_read_waits_behind_the_write_of_another_shard)
{
	storage.lacks_cached = true;
	memset(versions.unwritten, 1, sizeof(versions.unwritten));
	ask(CHAT_PATH, CHAT("solo"));
	memset(versions.unwritten, 0, sizeof(versions.unwritten));
	leave_at(CALL_CACHE_FIND);
}

static void reach_second_look(void)
{
	ask(CHAT_PATH, CHAT("solo"));
	versions.purges++;
	miss();
	assert_waits(CALL_LEAD);
}

static void vault_has_bytes(struct slice bytes)
{
	current_call()->cache->read->items->found =
		(struct vault_found){.bytes = memcpy(malloc(bytes.size), bytes.data, bytes.size), .size = bytes.size};
	storage_replies(0);
}

static void vault_has(const char *answer)
{
	const struct cache_entry entry = entry_of(false, answer);

	vault_has_bytes(cache_entry_encode(&entry, &client.request->arena));
}

SPEC(an_entry_from_the_future_is_void_unless_clocks_differ_a_little)
{
	struct cache_entry entry = entry_of(false, ANSWER("Hello"));

	ask(CHAT_PATH, CHAT("solo"));
	entry.stored_ns = client.request->received_wall_ns + 30 * NS_PER_S;
	vault_has_bytes(cache_entry_encode(&entry, &client.request->arena));
	assert_answer(200, "Hello");
	versions.purges++;
	ask(CHAT_PATH, CHAT("solo"));
	entry.stored_ns += 60 * NS_PER_S;
	vault_has_bytes(cache_entry_encode(&entry, &client.request->arena));
	deliver();
	assert_waits(CALL_AWAIT);
	serve(0);
}

/* Its version, API, form and finish; its times and eight more numbers; its seven texts; its answer. */
SPEC(an_entry_of_the_first_version_still_hits)
{
	const struct slice answer = SLICE("\0\0\0\0\0\0\0\0"
					  "\0\0\4solo\1a\0\0\0" ANSWER("Hello"));
	char bytes[1024];
	struct packer p = PACKER(bytes);

	ask(CHAT_PATH, CHAT("solo"));
	pack_bytes(&p, (uint8_t[]){1, API_CHAT_COMPLETIONS, false, CHAT_FINISH_STOP}, 4);
	pack_varint(&p, client.request->received_wall_ns);
	pack_varint(&p, UINT64_MAX);
	pack_slice(&p, answer);
	vault_has_bytes(packed(&p));
	assert_answer(200, "Hello");
}

static void leave_while_reading(const struct cache_copy *copy)
{
	struct slice answer = current_call()->cache->entry.answer;

	assert_contains(client.body, "Hello");
	assert_ptr_equal(answer.data + answer.size, copy->value.data + copy->value.size);
	assert_int_equal(copy->table->bytes, copy->value.size);
	leave_at(CALL_PLAY);
	assert_int_equal(copy->reader_count, 1);
}

/* The test is the first reader. The second finds the entry in the vault, the third in the shard's memory. */
SPEC(readers_of_a_large_entry_share_one_copy)
{
	static char events[4 * CACHE_SHARED_BYTES_MIN];
	struct cache_in_use *in_use = &models.cache->storage.in_use;
	struct text text = text_over(events, sizeof(events) - 1);
	struct cache_copy *earlier;
	struct cache_entry entry;
	struct slice bytes;

	text_literal(&text, OPENING WORDS("Hello"));
	while (text.size < 3 * CACHE_SHARED_BYTES_MIN)
		text_literal(&text, ": a comment, which is not played\n\n");
	entry = entry_of(true, events);
	ask(CHAT_PATH, STREAM("solo"));
	bytes = cache_entry_encode(&entry, &client.request->arena);
	earlier = cache_copy_hold(in_use, &current_call()->cache->key, bytes, NULL);
	vault_has_bytes(bytes);
	leave_while_reading(earlier);
	ask(CHAT_PATH, STREAM("solo"));
	leave_while_reading(earlier);
	cache_copy_release(earlier);
	assert_int_equal(in_use->bytes, 0);
}

SPEC(a_client_may_leave_at_each_wait)
{
	ask(CHAT_PATH, CHAT("solo"));
	leave_at(CALL_CACHE_FIND);
	ask(CHAT_PATH, CHAT("solo"));
	other_joins();
	storage_replies(-EIO);
	owner_replies(); /* The join is passed on to the leader. */
	leave_at(CALL_COALESCE);
	flight_leave(&other);
	deliver();
	reach_second_look();
	leave_at(CALL_LEAD);
	follow_stream();
	leave_at(CALL_PLAY);
	assert_int_equal(other.follower_count, 0);
}

SPEC(a_leader_finds_what_was_stored_since_its_miss)
{
	reach_second_look();
	vault_has(ANSWER("Hello"));
	assert_answer(200, "Hello");
	assert_int_equal(upstream_count, 0);
}

SPEC(an_entry_that_cannot_be_told_is_dropped)
{
	ask(CHAT_PATH, CHAT("solo"));
	vault_has("[]");
	assert_int_equal(client.status, 502);
	ask(CHAT_PATH, CHAT("solo"));
	assert_waits(CALL_CACHE_FIND);
}

SPEC(a_leader_without_a_client_serves_its_follower)
{
	for (unsigned found = 0; found < 2; found++) {
		versions.purges++;
		reach_second_look();
		other_joins();
		client_close();
		if (found) {
			vault_has(ANSWER("Hello"));
		} else {
			storage_replies(-EIO);
			provider_answers(0, 200, ANSWER("Hello"));
		}
		assert_int_equal(storage.receipt.status, 499);
		assert_int_equal(storage.receipt.provider_cost_nusd, found ? 0 : 20000);
		flight_poll(&other, 0);
		deliver();
		assert_int_equal(other.update.state, FLIGHT_DONE);
		flight_leave(&other);
	}
}

SPEC(a_slow_follower_takes_no_more_until_it_has_drained)
{
	follow_stream();
	client.slow = true;
	other.update.entry = entry_of(true, OPENING WORDS("Hello") WORDS("my"));
	flight_publish(&other);
	deliver();
	other.update = (struct flight_update){
		FLIGHT_DONE, entry_of(true, OPENING WORDS("Hello") WORDS("my") WORDS("friend") CLOSING)};
	flight_leave(&other);
	deliver();
	assert_lacks(client.body, "friend");
	client.slow = false;
	client.request->events->drained(client.request);
	deliver();
	assert_answer(200, "friend");
}

SPEC(a_follower_whose_time_is_over_calls_nobody)
{
	ask(CHAT_PATH, CHAT("solo"));
	other_joins();
	miss();
	advance_ms(2 * 3600 * 1000); /* as long as a last candidate may take */
	flight_leave(&other);
	deliver();
	assert_int_equal(client.status, 504);
}

SPEC(a_batch_that_cannot_be_completed_fails)
{
	ask("/v1/embeddings", TEXTS("\"a\""));
	miss();
	provider_answers(0, 200, "{\"data\":[{\"embedding\":[1]}]}");
	ask("/v1/embeddings", TEXTS("\"a\",\"b\",\"c\""));
	miss();
	provider_answers(0, 200, "{\"data\":[{\"index\":0,\"embedding\":[2]},{\"index\":0,\"embedding\":[3]}]}");
	assert_went(CALL_CACHE_STORE, CALL_FAIL);
	assert_int_equal(client.status, 502);
	ask("/v1/embeddings", TEXTS("\"a\",\"b\""));
	client.request->arena.max_bytes = 0;
	miss();
	assert_refused(CALL_CACHE_FIND, 503, "memory");
}

int cache_tests(void)
{
	const struct CMUnitTest tests[] = {
		TEST_WITH(memory_serves_although_the_store_fails, CACHED),
		TEST_WITH(a_stalled_store_is_a_miss, CACHED),
		TEST_WITH(a_certain_miss_does_not_wait_for_the_store, CACHED),
#ifdef CONFIG_HYPERSCAN
		TEST_WITH(a_stream_without_its_body_is_unmasked_and_stored,
			CACHED "\nguardrails: { pii_detection_enabled: true, pii_action: mask }"),
#endif
		TEST_WITH(a_read_waits_behind_the_write_of_another_shard, CACHED),
		TEST_WITH(readers_of_a_large_entry_share_one_copy, CACHED),
		TEST_WITH(a_client_may_leave_at_each_wait, CACHED),
		TEST_WITH(a_leader_finds_what_was_stored_since_its_miss, CACHED),
		TEST_WITH(an_entry_from_the_future_is_void_unless_clocks_differ_a_little, CACHED),
		TEST_WITH(an_entry_of_the_first_version_still_hits, CACHED),
		TEST_WITH(an_entry_that_cannot_be_told_is_dropped, CACHED),
		TEST_WITH(a_leader_without_a_client_serves_its_follower, CACHED),
		TEST_WITH(a_slow_follower_takes_no_more_until_it_has_drained, CACHED),
		TEST_WITH(a_follower_whose_time_is_over_calls_nobody, CACHED),
		TEST_WITH(a_batch_that_cannot_be_completed_fails, CACHED),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
