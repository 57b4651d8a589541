/* Costs at the catalog's rates: against the package that they come from, and against what a budget reserves. */
#include "core/clock.h"
#include "route/metering/money/price.h"
#include "route/metering/money/price_extras.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

static void refuse(void *context, unsigned line, unsigned column, const char *message)
{
	fail_msg("%s: %u:%u: %s", (const char *)context, line, column, message);
}

static struct settings *load_model(const char *provider, const char *model, const char *more)
{
	char yaml[1024];

	snprintf(yaml, sizeof(yaml),
		"admin: { master_key: 0123456789abcdef }\n"
		"providers: [{ name: p, kind: openai_compatible, base_url: 'http://h/v1' }]\n"
		"models: [{ id: m, provider: p, catalog_provider: %s, upstream_model: '%s', %s }]\n",
		provider, model, more);
	return settings_parse(slice_of_string(yaml), refuse, NULL, yaml);
}

static uint32_t next_count(char **line)
{
	return (uint32_t)strtoul(*line, line, 10);
}

static void read_medium(char **line, struct usage_medium *medium)
{
	medium->prompt_tokens = next_count(line);
	medium->cached_tokens = next_count(line);
	medium->completion_tokens = next_count(line);
}

static struct usage read_usage(char **line)
{
	const struct way ways[] = {{0}, {.tier = WAY_TIER_PRIORITY}, {.tier = WAY_TIER_FLEX}, {.tier = WAY_TIER_BATCH},
		{.tier = way_tier_of(SLICE("ultrafast"))}, {.speed = way_speed_of(SLICE("fast"))}};
	struct usage usage = {.way = ways[next_count(line)]};

	usage.prompt_tokens = next_count(line);
	usage.cached_tokens = next_count(line);
	usage.completion_tokens = next_count(line);
	read_medium(line, &usage.audio);
	read_medium(line, &usage.image);
	usage.cache_write_tokens = next_count(line);
	usage.cache_write_1h_tokens = next_count(line);
	usage.reasoning_tokens = next_count(line);
	usage.web_searches = next_count(line);
	usage.audio_ms = next_count(line) * UINT64_C(1000);
	usage.characters = next_count(line);
	return usage;
}

static void assert_bounded(const struct price_settings *price, struct usage usage, uint64_t wall_ns)
{
	struct price_bound bound = {usage.prompt_tokens, usage.completion_tokens, wall_ns, .way = usage.way};

	if (price_has_extras(price))
		bound.extras = (usage.cache_write_1h_tokens ? PRICE_EXTRA_CACHE_1H : 0) |
			       (usage.way.tier == WAY_TIER_PRIORITY ? PRICE_EXTRA_PRIORITY : 0) |
			       (usage.audio.prompt_tokens || usage.audio.completion_tokens ? PRICE_EXTRA_AUDIO : 0);
	usage.audio_ms = usage.characters = usage.web_searches = 0; /* the bound is that of tokens */
	assert_true(price_charge(price, &usage, wall_ns, 20000).total_nusd <= price_bound_nusd(price, &bound, 20000));
}

/* Where the package has no rate for a search it charges nothing, and the gateway a cent. */
static long long unlisted_searches_nusd(const struct price_settings *price, const struct usage *usage)
{
	return price->has_web_search || !price->input_pusd ? 0 : usage->web_searches * 10000000LL;
}

static void check_line(char *line)
{
	const char *provider = strsep(&line, " "), *model = strsep(&line, " ");
	struct settings *settings = load_model(provider, model, "");
	const struct price_settings *price = &settings->models[0].price;
	uint64_t wall_ns = next_count(&line) * NS_PER_S;
	struct usage usage = read_usage(&line);
	struct cost cost = price_charge(price, &usage, wall_ns, 0);
	long long expected_nusd = strtoll(line, NULL, 10) + unlisted_searches_nusd(price_at(price, wall_ns), &usage);
	long long missing_nusd = expected_nusd - cost.total_nusd;
	/* The catalog rounds a rate to a pico-USD a token and to a nano-USD a minute. */
	long long rounding_nusd =
		1 + (long long)((usage.prompt_tokens + usage.completion_tokens) / 2000 + usage.audio_ms / 60000);

	assert_true(price->known);
	if (missing_nusd < -rounding_nusd || (missing_nusd > rounding_nusd && !price->incomplete))
		fail_msg("%s/%s: %lld nano-USD, expected %lld", provider, model, (long long)cost.total_nusd,
			expected_nusd);
	assert_true(cost.incomplete || !price->incomplete);
	assert_bounded(price, usage, wall_ns);
	settings_free(settings);
}

static void a_thousand_usages_cost_what_calc_price_says(void **)
{
	FILE *file = fopen("route/metering/money/tests/usages.txt", "r");
	unsigned count = 0;
	char line[1024];

	assert_non_null(file);
	while (fgets(line, sizeof(line), file)) {
		if (line[0] == '#')
			continue;
		check_line(line);
		count++;
	}
	fclose(file);
	assert_int_equal(count, 1000);
}

static const char every_rate[] =
	"price: { input: 1, output: 2, cache_write_1h: 3, audio_input: 4, audio_output: 5, web_search: 0 },"
	"price_variants: [{ service_tier: priority, price: { input: 6, output: 7 } }]";

static void what_has_no_rate_is_incomplete(void **)
{
	static const struct usage usages[] = {
		{.prompt_tokens = 9, .cache_write_tokens = 9, .cache_write_1h_tokens = 9},
		{.prompt_tokens = 9, .audio.prompt_tokens = 9},
		{.prompt_tokens = 9, .web_searches = 1},
		{.prompt_tokens = 9, .way.tier = WAY_TIER_PRIORITY},
	};
	struct settings *plain = load_model("openai", "m", "price: { input: 1, output: 0 }"),
			*full = load_model("openai", "m", every_rate);

	for (size_t i = 0; i < countof(usages); i++) {
		struct cost cost = price_charge(&plain->models[0].price, &usages[i], 0, 0);

		assert_true(cost.incomplete);
		assert_int_equal(cost.total_nusd, 9000 + usages[i].web_searches * 10000000);
		assert_false(price_charge(&full->models[0].price, &usages[i], 0, 0).incomplete);
	}
	assert_true(price_charge(&full->models[0].price, &(struct usage){.unpriced = true}, 0, 0).incomplete);
	settings_free(plain);
	settings_free(full);
}

static void only_a_request_that_asks_for_a_dearer_rate_reserves_it(void **)
{
	static const struct {
		char request[256]; /* with the parser's padding */
		int64_t input, output;
	} rows[] = {
		{"{\"service_tier\":\"auto\",\"audio\":null,\"messages\":[{\"content\":\"1h priority\"}]}", 1, 2},
		{"{\"tools\":[{\"input_schema\":{\"properties\":{\"audio\":{}}},\"cache_control\":{\"ttl\":\"5m\"}}]}",
			1, 2},
		{"{\"system\":[{\"cache_control\":{\"ttl\":\"\\u0031h\"}}]}", 3, 2},
		{"{\"messages\":[{\"content\":[{\"input_audio\":{}}]}]}", 4, 5},
		{"{\"messages\":[{\"content\":[{\"image_url\":{\"url\":\"data:audio/wav;base64,\"}}]}]}", 4, 5},
		{"{\"input\":[{\"content\":[{\"image_url\":\"data:video/mp4;base64,\"}]}]}", 4, 5},
		{"{\"messages\":[{\"content\":[{\"source\":{\"media_type\":\"audio/wav\"}}]}]}", 4, 5},
		{"{\"messages\":[{\"content\":[{\"source\":{\"media_type\":\"image/png\"}}]}]}", 1, 2},
		{"{\"audio\":{\"voice\":\"alloy\"}}", 4, 5},
		{"{\"service_tier\":\"flex\",\"service_tier\":\"priority\"}", 6, 7},
		{"{\"service_tier\":\"ultrafast\"}", 6, 7},
		{"{\"serviceTier\":3}", 6, 7},
		{"{\"generationConfig\":{\"responseModalities\":[\"TEXT\",\"AUDIO\"]}}", 4, 5},
		{"{\"generationConfig\":{\"responseModalities\":[\"TEXT\",\"IMAGE\"]}}", 1, 2},
		{"{\"service_tier\":\"standard_only\",\"service_tier\":null}", 1, 2},
	};
	struct settings *settings = load_model("openai", "m", every_rate);
	struct json_parser *json = json_parser_open(1024);
	struct json_error error;

	for (size_t i = 0; i < countof(rows); i++) {
		struct price_bound bound = {.prompt_tokens = 10, .completion_tokens = 1};

		assert_int_equal(json_parse(json, slice_of_string(rows[i].request), &error), 0);
		bound.extras = price_extras_read(json);
		assert_int_equal(price_bound_nusd(&settings->models[0].price, &bound, 0),
			(10 * rows[i].input + rows[i].output) * 1000);
	}
	json_parser_close(json);
	settings_free(settings);
}

static void days_and_hours_begin_and_end_to_the_second(void **)
{
	enum { HOUR = 3600, DAY = 24 * HOUR };
	static const uint64_t rows[][2] = {{6 * HOUR - 1, 2}, {6 * HOUR, 1}, {22 * HOUR + 1799, 1},
		{22 * HOUR + 1800, 2}, {2 * DAY - 1, 2}, {2 * DAY, 3}};
	struct settings *settings = load_model("openai", "m",
		"price: { input: 1, output: 0 }, price_variants: [{ hours: 22:30-06:00, price: { input: 2 } },"
		"{ since: 1970-01-03, price: { input: 3 } }]");

	for (size_t i = 0; i < countof(rows); i++)
		assert_int_equal(
			price_at(&settings->models[0].price, rows[i][0] * NS_PER_S)->input_pusd, rows[i][1] * 1000000);
	settings_free(settings);
}

static int64_t charge_nusd(const char *provider, const char *model, struct usage usage)
{
	struct settings *settings = load_model(provider, model, "");
	struct cost cost = price_charge(&settings->models[0].price, &usage, 0, 0);

	settings_free(settings);
	assert_false(cost.incomplete);
	return cost.total_nusd;
}

static void groq_charges_ten_seconds_at_least(void **)
{
	assert_int_equal(charge_nusd("groq", "whisper-large-v3", (struct usage){.audio_ms = 1000}), 308334);
	assert_int_equal(charge_nusd("groq", "whisper-large-v3", (struct usage){.audio_ms = 12000}), 370000);
	assert_int_equal(charge_nusd("groq", "whisper-large-v3", (struct usage){0}), 0);
	assert_int_equal(charge_nusd("openai", "whisper-1", (struct usage){.audio_ms = 1000}), 100000);
}

static void the_latest_mistral_large_costs_what_its_dated_name_does(void **)
{
	const struct usage usage = {.prompt_tokens = 100, .cached_tokens = 10, .completion_tokens = 7};

	assert_int_equal(charge_nusd("mistral", "mistral-large-latest", usage),
		charge_nusd("mistral", "mistral-large-4", usage));
}

static void mantle_has_its_own_names_and_charges_more_for_long_prompts(void **)
{
	const struct usage usage = {.prompt_tokens = 300000, .completion_tokens = 1000};

	assert_int_equal(charge_nusd("bedrock", "openai.gpt-5.4", usage), 1674750000);
	assert_int_equal(charge_nusd("bedrock", "openai.gpt-5.5", usage), 3349500000);
	assert_int_equal(
		charge_nusd("bedrock", "deepseek.v3.1", usage), charge_nusd("bedrock", "deepseek.v3-v1:0", usage));
	assert_int_equal(charge_nusd("bedrock", "moonshotai.kimi-k2-thinking", usage),
		charge_nusd("bedrock", "moonshot.kimi-k2-thinking", usage));
}

static void azure_charges_bings_rate_for_a_search_except_with_claude(void **)
{
	const struct usage usage = {.web_searches = 1};

	assert_int_equal(charge_nusd("azure", "gpt-5.4", usage), 14000000);
	assert_int_equal(charge_nusd("azure", "gpt-6.2-sol", usage), 14000000);
	assert_int_equal(charge_nusd("azure", "claude-opus-5-5", usage), 10000000);
	assert_int_equal(charge_nusd("openai", "gpt-5.4", usage), 10000000);
}

static void bedrock_charges_more_in_govcloud_and_for_nova_abroad(void **)
{
	const struct usage usage = {.prompt_tokens = 100000, .completion_tokens = 1000};

	assert_int_equal(charge_nusd("bedrock", "us-gov.anthropic.claude-opus-5-5", usage), 504000000);
	assert_int_equal(charge_nusd("bedrock", "us.anthropic.claude-opus-5-5", usage), 462000000);
	assert_int_equal(charge_nusd("bedrock", "us-gov.anthropic.claude-sonnet-4-5-20250929-v1:0", usage), 378000000);
	assert_int_equal(charge_nusd("bedrock", "us-gov.openai.gpt-oss-120b-1:0", usage), 18720000);
	assert_int_equal(charge_nusd("bedrock", "eu.amazon.nova-pro-v1:0", usage), 109200000);
	assert_int_equal(charge_nusd("bedrock", "us.amazon.nova-pro-v1:0", usage), 83200000);
	assert_int_equal(charge_nusd("bedrock", "global.openai.gpt-5.4", usage), 265000000);
}

static void nova_writes_its_cache_for_nothing_in_every_region(void **)
{
	const struct usage usage = {.prompt_tokens = 100000, .cache_write_tokens = 100000};
	const char *const models[] = {"us.amazon.nova-pro-v1:0", "eu.amazon.nova-pro-v1:0", "ca.amazon.nova-lite-v1:0",
		"apac.amazon.nova-micro-v1:0", "jp.amazon.nova-2-lite-v1:0"};

	for (size_t i = 0; i < countof(models); i++)
		assert_int_equal(charge_nusd("bedrock", models[i], usage), 0);
}

static void flex_costs_what_a_batch_does_at_the_three_clouds(void **)
{
	const struct usage usage = {
		.prompt_tokens = 100000, .cached_tokens = 50000, .completion_tokens = 1000, .way.tier = WAY_TIER_FLEX};
	struct settings *groq = load_model("groq", "openai/gpt-oss-120b", "");

	assert_int_equal(charge_nusd("azure", "gpt-5.4", usage), 76250000);
	assert_int_equal(charge_nusd("bedrock", "us.amazon.nova-pro-v1:0", usage), 26600000);
	assert_int_equal(charge_nusd("vertex", "gemini-3.5-flash", usage), 45750000);
	/* This model has no discount on cached tokens. */
	assert_int_equal(charge_nusd("gemini", "gemini-3.1-pro-preview", usage), 66000000);
	assert_false(groq->models[0].price.flex_as_batch);
	settings_free(groq);
}

static void flex_keeps_its_ratio_to_a_written_price(void **)
{
	static const struct {
		const char *provider, *variants;
		int64_t nusd;
	} rows[] = {
		{"openai", "", 100000000},
		{"azure", "", 100000000},
		{"azure", "{ service_tier: flex, price: { input: 1.5, output: 9 } }", 150000000},
		{"azure", "{ since: 2099-01-01, price: { input: 3, output: 9 } }", 200000000},
	};
	const struct usage usage = {.prompt_tokens = 100000, .way.tier = WAY_TIER_FLEX};

	for (size_t i = 0; i < countof(rows); i++) {
		struct settings *settings;
		char price[256];

		snprintf(price, sizeof(price), "price: { input: 2, output: 12 }, price_variants: [%s]",
			rows[i].variants);
		settings = load_model(rows[i].provider, "gpt-5.4", price);
		assert_int_equal(price_charge(&settings->models[0].price, &usage, 0, 0).total_nusd, rows[i].nusd);
		settings_free(settings);
	}
}

static void a_rate_that_is_written_as_zero_costs_nothing(void **)
{
	static const struct {
		const char *rate;
		struct usage usage;
		int64_t nusd; /* of the rest */
	} rows[] = {
		{"per_search: 0", {.completion_tokens = 1, .searches = 1}, 2000},
		{"web_search: 0", {.web_searches = 1}, 0},
		{"cache_write_1h: 0", {.prompt_tokens = 9, .cache_write_tokens = 9, .cache_write_1h_tokens = 9}, 0},
		{"cache_write_12h: 0", {.prompt_tokens = 9, .cache_write_tokens = 9, .cache_write_12h_tokens = 9}, 0},
		{"audio_input: 0", {.prompt_tokens = 9, .audio.prompt_tokens = 8}, 1000},
		{"audio_output: 0", {.completion_tokens = 9, .audio.completion_tokens = 9}, 0},
		{"image_input: 0", {.prompt_tokens = 9, .image.prompt_tokens = 9}, 0},
		{"image_output: 0", {.completion_tokens = 9, .image.completion_tokens = 9}, 0},
		{"audio_input: 3, cached_audio_input: 0",
			{.prompt_tokens = 9, .cached_tokens = 9, .audio = {.prompt_tokens = 9, .cached_tokens = 9}}, 0},
		{"above: { tokens: 5, input: 0 }", {.prompt_tokens = 9}, 0},
		{"above: { tokens: 5, output: 0 }", {.prompt_tokens = 9, .completion_tokens = 9}, 9000},
		{"above: { tokens: 5, cache_write: 0 }", {.prompt_tokens = 9, .cache_write_tokens = 9}, 0},
	};
	const char *const variant = "price: { input: 7, output: 7 }, price_variants: [{ since: 1970-01-02, ";

	for (size_t i = 0; i < 2 * countof(rows); i++) {
		char more[256];
		struct settings *settings;
		struct cost cost;

		snprintf(more, sizeof(more), "%sprice: { input: 1, output: 2, %s }%s", i % 2 ? variant : "",
			rows[i / 2].rate, i % 2 ? " }]" : "");
		settings = load_model("openai", "m", more);
		cost = price_charge_itemized(&settings->models[0].price, &rows[i / 2].usage, 9 * NS_PER_DAY, 0, NULL);
		if (cost.total_nusd != rows[i / 2].nusd || cost.incomplete)
			fail_msg("%s: %lld", more, (long long)cost.total_nusd);
		settings_free(settings);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_thousand_usages_cost_what_calc_price_says),
		cmocka_unit_test(a_rate_that_is_written_as_zero_costs_nothing),
		cmocka_unit_test(what_has_no_rate_is_incomplete),
		cmocka_unit_test(only_a_request_that_asks_for_a_dearer_rate_reserves_it),
		cmocka_unit_test(days_and_hours_begin_and_end_to_the_second),
		cmocka_unit_test(groq_charges_ten_seconds_at_least),
		cmocka_unit_test(the_latest_mistral_large_costs_what_its_dated_name_does),
		cmocka_unit_test(mantle_has_its_own_names_and_charges_more_for_long_prompts),
		cmocka_unit_test(azure_charges_bings_rate_for_a_search_except_with_claude),
		cmocka_unit_test(bedrock_charges_more_in_govcloud_and_for_nova_abroad),
		cmocka_unit_test(nova_writes_its_cache_for_nothing_in_every_region),
		cmocka_unit_test(flex_costs_what_a_batch_does_at_the_three_clouds),
		cmocka_unit_test(flex_keeps_its_ratio_to_a_written_price),
	};

	return cmocka_run_group_tests_name("price_catalog", tests, NULL, NULL);
}
