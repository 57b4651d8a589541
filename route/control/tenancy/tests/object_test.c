/* Objects merge to the same bytes in any order, deletions and revocations last, and unknown fields survive a change. */
#include "core/clock.h"
#include "core/log.h"
#include "core/rand.h"
#include "core/schema.h"
#include "route/control/tenancy/replication/object_row.h"
#include "route/control/tenancy/replication/shared_retention.h"
#include "route/control/tenancy/retention/chosen.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>

#define KEY "\011vk_1"
#define TEAM "\002red"
#define OVERRIDE "\005vk_1"
#define ROW(meta, settings) "{\"meta\":{" meta "},\"settings\":{" settings "}}"
#define SECRETS(now, previous, until)                                                                                  \
	"\"secret_sha256\":\"" now "\",\"previous_sha256\":\"" previous "\",\"previous_until_ns\":" until

enum { SEED = 20, ROUNDS = 2000, NODES = 4 };

static struct object_scratch scratch;

static void change(struct object *object, const char *name, const char *before, const char *after, uint64_t at_s)
{
	const struct row_change row = {.name = name,
		.before = slice_of_string(before),
		.after = slice_of_string(after),
		.now_ns = at_s * NS_PER_S,
		.created_ns = before ? 0 : at_s * NS_PER_S};

	assert_int_equal(object_take_change(object, &row, &scratch), 1);
}

static void create_on_both(struct object sides[static 2], const char *name, const char *row)
{
	sides[0] = sides[1] = (struct object){0};
	change(&sides[0], name, NULL, row, 10);
	assert_int_equal(object_merge(&sides[1], object_bytes(&sides[0])), 1);
}

static void assert_merged(struct object sides[static 2], const char *name, const char *expected)
{
	struct object_row row;

	assert_true(object_merge(&sides[0], object_bytes(&sides[1])) >= 0);
	assert_int_equal(object_to_row(name, object_bytes(&sides[0]), &scratch, &row), 0);
	scratch.output[row.bytes.size] = '\0';
	assert_string_equal(scratch.output, expected);
	object_free(&sides[0]);
	object_free(&sides[1]);
}

static struct object draw_object(struct rand *rand)
{
	static const char *const words[] = {"", "a", "b", "ab", "9", "10"};
	struct object_field fields[5];
	struct object object = {0};
	uint64_t birth = rand_below(rand, 8) == 0;
	size_t count = 0;

	for (size_t i = 1; i < 6; i++) {
		fields[count] = (struct object_field){.name = slice_of_string(words[i]), .stamp = rand_below(rand, 3)};
		fields[count].value = slice_of_string(words[rand_below(rand, 6)]);
		count += rand_below(rand, 2);
	}
	assert_int_equal(object_merge_fields(&object, birth, rand_below(rand, 12) == 0, fields, count), 1);
	return object;
}

static void any_order_gives_the_same(void **)
{
	struct rand rand;

	print_message("seed %d\n", SEED);
	rand_seed(&rand, SEED);
	for (unsigned round = 0; round < ROUNDS; round++) {
		struct object nodes[NODES], direct = {0}, gossiped = {0};

		for (unsigned i = 0; i < NODES; i++) {
			nodes[i] = draw_object(&rand);
			object_merge(&direct, object_bytes(&nodes[i]));
		}
		for (unsigned i = 0; i < NODES; i++)
			object_merge(&nodes[i], object_bytes(&nodes[rand_below(&rand, NODES)]));
		for (unsigned i = NODES; i-- > 0;) {
			object_merge(&gossiped, object_bytes(&nodes[i]));
			assert_int_equal(object_merge(&direct, object_bytes(&nodes[i])), 0);
			object_free(&nodes[i]);
		}
		assert_true(slice_equal(object_bytes(&direct), object_bytes(&gossiped)));
		object_free(&direct);
		object_free(&gossiped);
	}
}

static void malformed_ones_are_refused(void **)
{
	const struct slice cases[] = {SLICE_NONE, SLICE("\0"), SLICE("\0\0\1a\0\5x"), SLICE("\0\0\0\0\0"),
		SLICE("\0\0\1b\0\0\1a\0\0"), SLICE("\0\0\1a\0\0\1a\0\0")};
	struct object object = {0};

	for (size_t i = 0; i < countof(cases); i++)
		assert_int_equal(object_merge(&object, cases[i]), -EBADMSG);
	assert_null(object.data);
}

static void a_slow_clock_still_overwrites_what_it_saw(void **)
{
	struct object sides[2];

	create_on_both(sides, KEY, ROW("", "\"name\":\"a\""));
	change(&sides[0], KEY, ROW("", "\"name\":\"a\""), ROW("", "\"name\":\"b\""), 500);
	object_merge(&sides[1], object_bytes(&sides[0]));
	change(&sides[1], KEY, ROW("", "\"name\":\"b\""), ROW("", "\"name\":\"c\""), 20);
	assert_merged(sides, KEY, ROW("", "\"name\":\"c\""));
}

static void the_earliest_revocation_stays(void **)
{
	struct object sides[2];

	create_on_both(sides, KEY, ROW("\"revoked_ns\":0", ""));
	change(&sides[0], KEY, ROW("", ""), ROW("\"revoked_ns\":99", ""), 20);
	change(&sides[1], KEY, ROW("", ""), ROW("\"revoked_ns\":100", ""), 30);
	assert_merged(sides, KEY, ROW("\"revoked_ns\":99", ""));

	create_on_both(sides, OVERRIDE, "{\"disabled\":true}");
	change(&sides[0], OVERRIDE, "{}", "{\"revoked_ns\":99}", 20);
	change(&sides[1], OVERRIDE, "{}", "{\"disabled\":false}", 30);
	assert_merged(sides, OVERRIDE, "{\"revoked_ns\":99}");
}

static void a_later_rotation_brings_no_secret_back(void **)
{
	const char *first = ROW(SECRETS("0", "", "0"), ""), *second = ROW(SECRETS("1", "0", "0"), "");
	struct object sides[2];

	for (unsigned twice = 0; twice < 2; twice++) {
		create_on_both(sides, KEY, first);
		change(&sides[0], KEY, first, second, 20);
		if (twice)
			change(&sides[0], KEY, second, ROW(SECRETS("2", "1", "70"), ""), 21);
		change(&sides[1], KEY, first, ROW(SECRETS("x", "0", "900"), ""), 30);
		assert_merged(sides, KEY, twice ? ROW(SECRETS("2", "1", "70"), "") : ROW(SECRETS("x", "0", "0"), ""));
	}
}

static void a_clock_far_ahead_holds_up_no_later_change(void **)
{
	const char *rows[] = {ROW(SECRETS("0", "", "0"), "\"name\":\"a\""),
		ROW(SECRETS("1", "0", "0"), "\"name\":\"b\""), ROW(SECRETS("2", "1", "0"), "\"name\":\"c\"")};
	struct object sides[2];

	for (uint64_t ahead_s = 100; ahead_s < INT64_MAX / NS_PER_S; ahead_s *= 2) {
		create_on_both(sides, KEY, rows[0]);
		change(&sides[0], KEY, rows[0], rows[1], ahead_s);
		object_merge(&sides[1], object_bytes(&sides[0]));
		change(&sides[1], KEY, rows[1], rows[2], 20);
		assert_merged(sides, KEY, rows[2]);
	}
}

static void a_deletion_beats_an_update_but_not_a_new_one(void **)
{
	struct object sides[2];

	for (unsigned again = 0; again < 2; again++) {
		create_on_both(sides, TEAM, ROW("", ""));
		change(&sides[0], TEAM, ROW("", ""), NULL, 20);
		if (again)
			change(&sides[0], TEAM, NULL, ROW("", "\"id\":\"red\""), 5);
		change(&sides[1], TEAM, ROW("", ""), ROW("", "\"limits\":{\"rpm\":1}"), 30);
		assert_merged(sides, TEAM, again ? ROW("", "\"id\":\"red\"") : "");
	}
}

static void unknown_fields_survive(void **)
{
	struct object_field newer[] = {{SLICE("slimits"), 1, SLICE("{\"rpm\":1,\"rpy\":2}")},
		{SLICE("scolour"), 1, SLICE("\"red\"")}, {SLICE("mborn"), 1, SLICE("3")},
		{SLICE("z"), 1, SLICE("\xff")}};
	struct object sides[2];

	create_on_both(sides, KEY, ROW("", ""));
	assert_int_equal(object_merge_fields(&sides[0], 0, false, newer, 4), 1);
	change(&sides[0], KEY, ROW("", "\"limits\":{\"rpm\":1}"), ROW("", "\"limits\":{\"rpm\":7,\"tpm\":null}"), 20);
	for (size_t i = 0; i < 4; i++)
		assert_true(slice_equal(object_field(object_bytes(&sides[0]), newer[i].name).value,
			slice_equal(newer[i].name, SLICE("slimits")) ? SLICE("{\"rpm\":7,\"rpy\":2}")
								     : newer[i].value));
	assert_merged(sides, KEY, ROW("\"born\":3", "\"colour\":\"red\",\"limits\":{\"rpm\":7,\"rpy\":2}"));
}

/* edit_meta() names each member, so a new one needs a stamp there. */
static void all_of_meta_is_replicated(void **)
{
	for (unsigned i = 0; i < tenant_meta_schema.count; i++) {
		const char *name = tenant_meta_schema.fields[i].name;
		struct object sides[2];
		char row[256];

		if (tenant_meta_schema.fields[i].former) /* no row is written with it */
			continue;
		snprintf(row, sizeof(row), ROW("%s\"%s\":1", ""),
			strcmp(name, "secret_sha256") == 0 ? "" : "\"secret_sha256\":1,", name);
		create_on_both(sides, KEY, row);
		assert_merged(sides, KEY, row);
	}
}

static void a_retention_that_does_not_fit_is_logged_once(void **)
{
	static char filler[OBJECT_BYTES_MAX - 16];
	static struct tenant_index tenants;
	static struct settings_ref config = {.tenants = &tenants};
	static struct tenancy tenancy = {.config = &config};
	struct object_field field = {.name = SLICE("other"), .value = slice_of(filler, sizeof(filler))};
	struct batch_item item = {0};
	FILE *file = tmpfile();
	struct log *log;

	assert_non_null(file);
	assert_int_equal(log_open(&log, LOG_WARN, LOG_JSON, fileno(file)), 0);
	tenancy.log = log_writer_open(log);
	assert_int_equal(object_merge_fields(&item.object, 0, false, &field, 1), 1);
	assert_true(trie_put(&tenancy.retention.workspaces, SLICE("late"), NULL, NULL));
	assert_true(
		chosen_retention_put(&tenancy.tables, SLICE("late"), (struct chosen_retention){.receipts_days = 400}));
	for (unsigned round = 0; round < 2; round++)
		assert_int_equal(shared_retention_exchange(&tenancy, &item), 0);
	assert_int_equal(log_flush(log), 1);

	trie_fini(&tenancy.tables.retentions);
	trie_fini(&tenancy.retention.workspaces);
	object_free(&item.object);
	log_close(log);
	assert_int_equal(fclose(file), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(any_order_gives_the_same),
		cmocka_unit_test(malformed_ones_are_refused),
		cmocka_unit_test(a_slow_clock_still_overwrites_what_it_saw),
		cmocka_unit_test(the_earliest_revocation_stays),
		cmocka_unit_test(a_later_rotation_brings_no_secret_back),
		cmocka_unit_test(a_clock_far_ahead_holds_up_no_later_change),
		cmocka_unit_test(a_deletion_beats_an_update_but_not_a_new_one),
		cmocka_unit_test(unknown_fields_survive),
		cmocka_unit_test(all_of_meta_is_replicated),
		cmocka_unit_test(a_retention_that_does_not_fit_is_logged_once),
	};
	int failed;

	scratch.json = json_parser_open(sizeof(scratch.input));
	failed = cmocka_run_group_tests(tests, NULL, NULL);
	json_parser_close(scratch.json);
	return failed;
}
