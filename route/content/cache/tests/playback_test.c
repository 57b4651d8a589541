/* The survey of a growing stream. End-to-end tests and the fuzz target cover the playback itself. */
#include "route/content/cache/playback.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

static void a_mark_is_found_on_each_side_of_a_survey_and_across_it(void **state)
{
	static char events[2 * PLAYBACK_SURVEY_BYTES];
	const struct slice sign = SLICE("\"url_citation\"");

	(void)state;
	for (size_t at = PLAYBACK_SURVEY_BYTES - 2 * sign.size; at <= PLAYBACK_SURVEY_BYTES; at++) {
		struct cache_entry entry = {
			.api = API_CHAT_COMPLETIONS, .streamed = true, .answer = {events, sizeof(events)}};

		memset(events, ' ', sizeof(events));
		assert_true(playback_is_faithful(&entry, true, API_MESSAGES, true));
		memcpy(events + at, sign.data, sign.size);
		playback_survey(&entry.survey, slice_of(events, PLAYBACK_SURVEY_BYTES));
		assert_false(playback_is_faithful(&entry, true, API_MESSAGES, true));
		playback_survey(&entry.survey, entry.answer);
		memset(events, ' ', sizeof(events)); /* the survey alone knows it now */
		assert_false(playback_is_faithful(&entry, true, API_MESSAGES, true));
		assert_true(playback_is_faithful(&entry, true, API_CHAT_COMPLETIONS, true));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_mark_is_found_on_each_side_of_a_survey_and_across_it)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
