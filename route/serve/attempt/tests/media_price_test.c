/* Tokens of images and sound are charged at their own rates, also where a provider does not break its usage down. */
#include "route/serve/attempt/media.h"
#include "route/metering/money/price.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* A token of text costs 1 nano-USD. */
static const struct price_settings text_only = {.known = true, .input_pusd = 1000, .output_pusd = 1000};
static const struct price_settings with_media = {.known = true,
	.input_pusd = 1000,
	.output_pusd = 1000,
	.audio = {.input_pusd = 2000, .output_pusd = 3000},
	.image.output_pusd = 4000};
static const struct usage sums = {.present = true, .prompt_tokens = 100, .completion_tokens = 10};

static int64_t cost_nusd(enum api api, const struct price_settings *price, struct usage usage)
{
	struct cost cost;

	media_count_usage(
		&(struct payload){.api = api}, &(struct openai_media){.images = api == API_IMAGES}, price, &usage);
	cost = price_cost(price, &usage, 0);
	assert_false(cost.incomplete);
	return cost.total_nusd;
}

static void the_api_tells_the_medium(void **)
{
	assert_int_equal(cost_nusd(API_TRANSCRIPTIONS, &with_media, sums), 210);
	assert_int_equal(cost_nusd(API_SPEECH, &with_media, sums), 130);
	assert_int_equal(cost_nusd(API_IMAGES, &with_media, sums), 140);
	assert_int_equal(cost_nusd(API_IMAGES, &with_media, (struct usage){0}), 1 + 4 * 1056);
}

static void a_breakdown_and_a_plain_price_hold(void **)
{
	struct usage detailed = sums;

	detailed.image.completion_tokens = 5;
	assert_int_equal(cost_nusd(API_IMAGES, &with_media, detailed), 125);
	assert_int_equal(cost_nusd(API_SPEECH, &text_only, sums), 110);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_api_tells_the_medium),
		cmocka_unit_test(a_breakdown_and_a_plain_price_hold),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
