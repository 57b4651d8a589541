/* A decision as a record: what a release stored is still read, and nothing is lost in today's format. */
#include "route/admin/recommendations/rules.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct recommendation read_back;
static char memory[RECOMMENDATION_BYTES_MAX];

static void a_record_of_version_1_is_read(void **)
{
	/* The version, kind, status and target; the time; then the estimate and four baselines; then five texts. */
	static const char record[] = "\x01\x05\x01\x01"
				     "\x00\x80\x94\xcb\xef\xa5\x0c\x19"
				     "\x80\xc0\xc6\xb8\x98\x04\x02\x04\x06\x08"
				     "search team monthly 2027-03-01\0Title\0Words\0\"limit_usd\":300\0"
				     "{\"budget\":{\"monthly_usd\":409.21}}\0";
	struct text json = text_over(memory, sizeof(memory) - 1);

	assert_true(recommendation_decode(slice_of(record, sizeof(record) - 1), &read_back));
	assert_int_equal(read_back.before[3], 4);
	recommendation_print(&read_back, false, &json);
	memory[json.size] = '\0';
	assert_string_equal(memory,
		"{\"id\":\"rec_b6080817479e00fd\",\"kind\":\"budget_runs_out\",\"type\":\"reliability\","
		"\"category\":\"reliability\",\"subject\":\"search team monthly 2027-03-01\",\"title\":\"Title\","
		"\"description\":\"Words\",\"estimate\":{\"metric\":\"spend_admitted_usd\",\"value\":72},"
		"\"evidence\":{\"limit_usd\":300},\"quality\":null,\"action\":{\"method\":\"PATCH\","
		"\"path\":\"/admin/teams/search\",\"body\":{\"budget\":{\"monthly_usd\":409.21}}},\"change\":null,"
		"\"status\":\"applied\",\"decided_at\":\"2027-03-14T04:53:20.000000Z\",\"outcome\":null}");
	for (size_t size = 0; size < sizeof(record) - 1; size++)
		assert_false(recommendation_decode(slice_of(record, size), &read_back));
}

static void a_record_keeps_everything(void **)
{
	static struct recommendation draft;

	recommendation_begin(&draft, RECOMMEND_CHEAPER_MODEL, SLICE("small large"));
	recommendation_target(&draft, TARGET_MODEL, "large");
	recommendation_append(&draft, "fallback", "\"%s\"", "small");
	WRITE(draft.change.undo, "2: ~");
	draft.trial = draft.unconfirmed = draft.change.in_file = true;
	draft.before[7] = -7;
	assert_true(recommendation_decode(slice_of(memory, recommendation_encode(&draft, memory)), &read_back));
	assert_memory_equal(&read_back, &draft, sizeof(draft));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_record_of_version_1_is_read),
		cmocka_unit_test(a_record_keeps_everything),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
