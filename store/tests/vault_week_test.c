/*
 * A week of 500 agents beside one application, in one workspace with the default quota of a volume of 50 GiB or 10 GiB.
 * Sizes are a hundredth of the real ones, and each stream of calls is thinned out, as is the quota. So the quota turns
 * over as often as the real one, but a key's share holds fewer rows. The database's files are not simulated.
 */
#include "store/disk.h"
#include "store/disk_sim.h"
#include "store/vault/internal.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>

enum { SEED = 7, SHRUNK = 100, THINNED = 10 };
enum { HOUR_S = 3600, DAY_S = 24 * HOUR_S, WORK_S = 8 * HOUR_S, WORK_DAYS = 5, TTL_S = 30 * DAY_S };
enum { AGENT_COUNT = 500, CALLS_A_DAY = 200, AGENT_BYTES = 500000 / SHRUNK };
enum {
	CONVERSATIONS_A_DAY = 1000,
	TURN_BYTES = 50000 / SHRUNK,
	CONVERSATION_COUNT = WORK_DAYS * CONVERSATIONS_A_DAY / THINNED
};

static struct vault *vault;
static uint64_t quota_bytes;
static unsigned warning_count;

static struct conversation {
	unsigned turn_count;
	uint64_t next_s; /* 0: it has not begun */
} conversations[CONVERSATION_COUNT];

static void warn(void *, const char *, const char *)
{
	warning_count++;
}

static struct vault_row row_of(const char *key, const char *id, size_t bytes)
{
	static char text[AGENT_BYTES];

	return (struct vault_row){.name = {SEALED_RESPONSE, slice_of_string(key), slice_of_string(id)},
		.value = slice_of(text, bytes),
		.ttl_s = TTL_S,
		.quotas = {{slice_of_string(key), 0, false}, {SLICE("company"), quota_bytes, true}}};
}

static void call_as_agent(unsigned agent, uint64_t now_s)
{
	char key[32], id[32];
	struct vault_row row;

	snprintf(key, sizeof(key), "agent-%u", agent);
	snprintf(id, sizeof(id), "%u", (unsigned)now_s);
	row = row_of(key, id, AGENT_BYTES);
	assert_int_equal(vault_put(vault, &row, now_s), 0);
}

static void take_turn(unsigned number, uint64_t now_s)
{
	const unsigned turn = conversations[number].turn_count++;
	char id[32], previous_id[32];
	struct vault_found found;
	struct vault_row row;

	snprintf(id, sizeof(id), "%u.%u", number, turn);
	snprintf(previous_id, sizeof(previous_id), "%u.%u", number, turn - 1);
	row = row_of("application", id, TURN_BYTES);
	if (turn) {
		const struct vault_row previous = row_of("application", previous_id, 0);

		if (vault_get(vault, &previous.name, now_s, true, &found) < 0)
			fail_msg("conversation %u has lost turn %u by hour %u", number, turn,
				(unsigned)(now_s / HOUR_S));
		row.link = (struct vault_link){previous.name.id, found.serial, 0, TURN_BYTES};
		vault_found_fini(&found);
	}
	assert_int_equal(vault_put(vault, &row, now_s), 0);
}

/* A person answers within minutes, within hours, or days later. */
static uint64_t draw_pause_s(struct rand *rand)
{
	static const uint32_t longest_s[] = {600, WORK_S, 6 * DAY_S};

	return 1 + rand_below(rand, longest_s[rand_below(rand, 3)]);
}

static void work_a_day(struct rand *rand, unsigned day)
{
	enum { CALLS = AGENT_COUNT * CALLS_A_DAY / THINNED, BEGUN = CONVERSATIONS_A_DAY / THINNED };

	for (unsigned call = 0; call < CALLS; call++) {
		const uint64_t now_s = 1 + (uint64_t)day * DAY_S + call * WORK_S / CALLS;

		call_as_agent((unsigned)rand_below(rand, AGENT_COUNT), now_s);
		if (call % (CALLS / BEGUN) == 0)
			conversations[day * BEGUN + call / (CALLS / BEGUN)].next_s = now_s;
		for (unsigned i = 0; i < CONVERSATION_COUNT; i++) {
			if (!conversations[i].next_s || conversations[i].next_s > now_s ||
				conversations[i].turn_count == 3)
				continue;
			take_turn(i, now_s);
			conversations[i].next_s = now_s + draw_pause_s(rand);
		}
		assert_true(vault_counts(vault).bytes <= quota_bytes);
	}
}

/* The gateway restarts each night. All conversations are continued once more on the next Monday. */
static void play_week(uint64_t volume_bytes)
{
	struct vault_options options = {.data_dir = "/data", .warn = warn};
	struct disk_lock *lock;
	struct sim_disk *disk;
	struct sealed *keys;
	struct kv *receipts;
	struct rand rand;
	char why[256];

	rand_seed(&rand, SEED);
	disk = sim_disk_open(&rand);
	sim_disk_use(disk);
	assert_int_equal(disk_lock(&lock, "/data", true, why, sizeof(why)), 0);
	assert_int_equal(kv_open(&receipts, "/data/db", false, why, sizeof(why)), 0);
	assert_int_equal(sealed_open(&keys, receipts, "/data", NULL, NULL, why, sizeof(why)), 0);
	options.keys = keys;
	quota_bytes = volume_bytes / 2 / SHRUNK / THINNED;
	warning_count = 0;
	memset(conversations, 0, sizeof(conversations));
	for (unsigned day = 0; day < WORK_DAYS; day++) {
		vault = vault_open(&options, (uint64_t)day * DAY_S);
		work_a_day(&rand, day);
		vault_close(vault);
	}
	assert_int_equal(warning_count, WORK_DAYS);
	vault = vault_open(&options, 7 * DAY_S);
	for (unsigned i = 0; i < CONVERSATION_COUNT; i++)
		take_turn(i, 7 * DAY_S);
	vault_close(vault);
	sealed_close(keys);
	sim_disk_close(disk);
}

static void all_conversations_continue_on_50_gib(void **)
{
	play_week(UINT64_C(50) << 30);
}

static void all_conversations_continue_on_10_gib(void **)
{
	play_week(UINT64_C(10) << 30);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(all_conversations_continue_on_50_gib),
		cmocka_unit_test(all_conversations_continue_on_10_gib)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
