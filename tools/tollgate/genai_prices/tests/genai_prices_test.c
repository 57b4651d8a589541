/* The converter of genai-prices' data. route/metering/money/tests/price_catalog_test.c compares its real output with
 * the package. */
#include "route/providers/catalog/model_catalog.h"
#include "route/providers/kinds/provider_kind.h"
#include "tools/tollgate/genai_prices/genai_prices.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define OPENAI(models) "[{'id':'openai','models':[" models "]}]"
#define MODEL(members) OPENAI("{'id':'m','match':{'equals':'m'}," members "}")
#define MATCH(rule) OPENAI("{'id':'m-1','prices':{},'match':" rule "}")
#define BESIDE_GOOD(members)                                                                                           \
	OPENAI("{'id':'m','match':{'equals':'m'}," members "},{'id':'n','match':{'equals':'n'},'prices':{}}")
#define SCHEDULED                                                                                                      \
	MODEL("'prices':[{'prices':{'input_mtok':9}},{'constraint':{'start_date':'2026-01-01'},'prices':{'input_mtok'" \
	      ":1,'output_mtok':2}},"                                                                                  \
	      "{'constraint':{'start_date':'2026-09-01'},'prices':{'input_mtok':3,'output_mtok':4}}],"                 \
	      "'price_variants':[{'when':{'service_tier':'flex'},'prices':{'input_mtok':{'base':0.5,'tiers':[{'start'" \
	      ":9,'price':0.75}]}}}]")

static char yaml[8192], unused[2048];
static struct genai_conversion conversion;

/* `quoted` has ' for ". */
static bool convert(const char *quoted)
{
	struct json_parser *parser = json_parser_open(4096);
	struct json_error error;
	char data[4096] = "";
	bool good;

	for (size_t i = 0; quoted[i]; i++)
		data[i] = quoted[i] == '\'' ? '"' : quoted[i];
	conversion = (struct genai_conversion){.source = "test",
		.day = "2026-06-01",
		.yaml = text_over(yaml, sizeof(yaml) - 1),
		.unused = text_over(unused, sizeof(unused) - 1)};
	good = json_parse(parser, slice_of_string(data), &error) == 0 && genai_convert(parser, &conversion);
	yaml[conversion.yaml.size] = unused[conversion.unused.size] = '\0';
	json_parser_close(parser);
	return good;
}

static void assert_has(const char *text, const char *part)
{
	if (!strstr(text, part))
		fail_msg("expected\n%s\nin\n%s", part, text);
}

static void data_becomes_rows(void **)
{
	static const char *const rows[][2] = {
		{MODEL("'context_window':8,'prices':{'input_mtok':0.1234567,'output_mtok':1e1,'cache_read_mtok':null}"),
			"{ names: \"m\", context_window: 8, price: { input: 0.123457, output: 10 } }\n"},
		{"{'units':{},'providers':" MODEL(
			 "'prices':{'web_searches_kcount':10,'audio_hours':6,'input_audio_hours':0.6}") "}",
			"price: { input: 0, web_search: 0.01, per_minute: 0.01 }"},
		{SCHEDULED,
			"price: { input: 1, output: 2 }, price_variants: [{ since: 2026-09-01, price: { input: 3, "
			"output: 4 } }, "
			"{ service_tier: flex, price: { input: 0.5, output: 2, above: { tokens: 9, input: 0.75 } } }, "
			"{ service_tier: flex, since: 2026-09-01, price: { input: 0.5, output: 4, above"},
		{MODEL("'prices':[{'prices':{'input_mtok':1}},"
		       "{'constraint':{'start_time':'23:30:00+01:00','end_time':'06:00:00Z'},'prices':{'input_mtok':2}}"
		       "]"),
			"price: { input: 1 }, price_variants: [{ hours: 22:30-06:00, price: { input: 2 } }] }"},
		{MODEL("'prices':{'input_mtok':1,'cache_write_mtok':1.25},'price_variants':["
		       "{'when':{'service_tier':'fast'},'prices':{'input_mtok':2}},"
		       "{'when':{'service_tier':'priority'},'prices':{'input_mtok':2}},"
		       "{'when':{'inference_geo':'eu','service_tier':'warp'},'prices':{'input_mtok':3}}]"),
			"price: { input: 1, cache_write: 1.25, cache_write_12h: 2.5 }, price_variants: ["
			"{ service_tier: priority, price: { input: 2, cache_write: 1.25, cache_write_12h: 5 } }, "
			"{ service_tier: warp, inference_geo: eu, price: { input: 3, cache_write: 1.25, cache_write_12h: 7.5 } }]"},
		{"[{'id':'anthropic','models':[{'id':'m','match':{'equals':'m'},'prices':{'input_mtok':1,"
		 "'web_searches_kcount':10},'price_variants':[{'when':{'speed':'fast'},'prices':{'input_mtok':2}}]}]}]",
			"price_variants: [{ speed: fast, price: { input: 2, web_search: 0.01 } }, "
			"{ inference_geo: us, price: { input: 1.1, web_search: 0.01 } }, "
			"{ speed: fast, inference_geo: us, price: { input: 2.2, web_search: 0.01 } }]"},
		{MATCH("{'or':[{'starts_with':'m'},{'ends_with':'b'},{'contains':'c'}]}"), "\"m-1 m* *b *c*\""},
		{MATCH("{'or':[{'regex':'^a\\\\.[-@]\\\\d{2}$'},{'regex':'b.'}]}"), "\"a.[-@][0-9][0-9] *b?*\""},
		{"[{'id':'azure','models':[],'fallback_model_providers':['absent','x']},{'id':'x','models':[{'id':'m','"
		 "match':{'equals':'m'},"
		 "'prices':{'input_mtok':2},'price_variants':[{'when':{'processing':'batch'},'prices':{'input_mtok':1}}"
		 "]}]}]",
			"\"azure\"\n  models:\n  - { names: \"m\", price: { input: 2 } }\n"},
	};

	for (size_t i = 0; i < countof(rows); i++) {
		if (!convert(rows[i][0]))
			fail_msg("row %zu: %s", i, conversion.error);
		assert_has(yaml, rows[i][1]);
	}
}

static void what_the_catalog_cannot_express_is_told(void **)
{
	static const char *const rows[][3] = {
		{MODEL("'prices':{'input_mtok':1,'new_kcount':2}"), "new_kcount is not counted",
			"input: 1, incomplete: true"},
		{MODEL("'prices':{'input_mtok':{'base':1,'tiers':[{'start':20,'price':3},{'start':10,'price':2}]}}"),
			"above 20 tokens is left out", "incomplete: true, above: { tokens: 10, input: 2 }"},
		{MODEL("'prices':{},'price_variants':[{'when':{'speed':'a, b'},'prices':{'input_mtok':9}}]"),
			"{\"speed\":\"a, b\"} are left out: openai/m\n", "price: { input: 0 } }"},
		{MODEL("'prices':{},'price_variants':[{'when':{\r\n  'a': 1},'prices':{'input_mtok':9}}]"),
			"the rates for { \"a\": 1} are", "price: { input: 0 } }"},
		{BESIDE_GOOD("'prices':[{'constraint':{'weekday':1},'prices':{}}]"), "weekday is unknown",
			"models:\n  - { names: \"n\""},
		{MATCH("{'or':[{'regex':'^(a|b)$'},{'regex':'^a+'},{'equals':'a "
		       "b'},{'equals':'${A}'},{'glob':'*'},{'equals':'c'}]}"),
			"no pattern can express {\"regex\":\"^(a|b)$\"}", "names: \"c\""},
	};

	for (size_t i = 0; i < countof(rows); i++) {
		assert_true(convert(rows[i][0]));
		assert_has(unused, rows[i][1]);
		assert_has(yaml, rows[i][2]);
	}
}

static void mistakes_are_named_with_their_place(void **)
{
	static const char *const rows[][2] = {
		{"{'openai':{}}", "the data is {\"openai\":{}} (expected a list of providers"},
		{"[]", "has no price at a provider of the catalog"},
		{"[3]", "providers[0]: id is missing (expected a string)"},
		{"[{'id':'a'}]", "a: models is missing (expected a list)"},
		{OPENAI("{'id':1}"), "openai.models[0]: id is 1"},
		{OPENAI("{'id':'m','prices':{}}"), "openai/m: match is missing"},
		{BESIDE_GOOD("'name':'M'"), "openai/m: prices is missing"},
		{BESIDE_GOOD("'prices':[]"), "expected at least one price"},
		{BESIDE_GOOD("'prices':{'input_mtok':'1'}"), "openai/m: input_mtok is \"1\" (expected a number"},
		{BESIDE_GOOD("'prices':{'input_mtok':1e7}"), "input_mtok is 1e7"},
		{BESIDE_GOOD("'prices':{'input_mchars':1001}"), "is 1001 (expected a number from 0 to 1000)"},
		{BESIDE_GOOD("'prices':{'input_mtok':{'base':1,'tiers':[{'start':-1,'price':1}]}}"),
			"a tier's start is -1"},
		{BESIDE_GOOD("'prices':{},'context_window':1.5"), "context_window is 1.5"},
		{BESIDE_GOOD("'prices':[{'constraint':{'start_date':'2026-02-30'},'prices':{}}]"),
			"start_date is \"2026-02-30\""},
		{BESIDE_GOOD("'prices':[{'constraint':{'start_time':'01:00:00Z'},'prices':{}}]"),
			"end_time is missing"},
		{"{'units':{'u':{'per':1000,'price_key':'input_mtok'}},'providers':" MODEL("'prices':{}") "}",
			"units.u: per is 1000 (expected 1000000)"},
	};

	for (size_t i = 0; i < countof(rows); i++) {
		assert_false(convert(rows[i][0]));
		assert_has(conversion.error, rows[i][1]);
	}
}

static void any_change_of_one_byte_is_refused_or_gives_yaml(void **)
{
	static const char bytes[] = "0-e'{}[]:,\\ $#";

	for (size_t at = 0; at < strlen(SCHEDULED); at++) {
		for (const char *byte = bytes; *byte; byte++) {
			char data[] = SCHEDULED;
			struct config_memory memory;
			struct config_report errors;

			data[at] = *byte;
			if (!convert(data))
				continue;
			config_memory_init(&memory, 1 << 20);
			config_report_init(&errors, &memory);
			if (!catalog_parse(slice_of_string(yaml), &memory, &errors) || errors.count)
				fail_msg("%s\nbecame\n%s", data, yaml);
			config_memory_fini(&memory);
		}
	}
}

/* A section whose number is taken, or follows a gap, would not be written. */
static void each_kind_with_a_source_gets_its_section(void **)
{
	for (const struct provider_kind *kind = provider_kinds; kind->name; kind++) {
		char data[256], head[64];

		assert_int_equal(kind->genai_prices.section > 0, kind->genai_prices.id != NULL);
		if (!kind->genai_prices.id)
			continue;
		snprintf(data, sizeof(data),
			"[{'id':'%s','models':[{'id':'gemini','match':{'equals':'gemini'},'prices':{}}]}]",
			kind->genai_prices.id);
		snprintf(head, sizeof(head), "- name: \"%s\"\n", kind->name);
		assert_true(convert(data));
		assert_has(yaml, head);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(data_becomes_rows),
		cmocka_unit_test(each_kind_with_a_source_gets_its_section),
		cmocka_unit_test(what_the_catalog_cannot_express_is_told),
		cmocka_unit_test(mistakes_are_named_with_their_place),
		cmocka_unit_test(any_change_of_one_byte_is_refused_or_gives_yaml),
	};

	return cmocka_run_group_tests_name("genai_prices", tests, NULL, NULL);
}
