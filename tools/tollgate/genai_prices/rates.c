/* The rates of genai-prices as one `price` of the catalog: see reader.h. */
#include "tools/tollgate/genai_prices/reader.h"

#include <stdio.h>

enum { MILLION = 1000000, RATE_MAX = MILLION /* in the data's units; the catalog takes no more */ };
enum { BING_USD_PER_1000_SEARCHES = 14 };

struct unit {
	const char *key;
	int64_t per;      /* the data's rate is for this many tokens, characters, searches or seconds */
	const char *name; /* NULL: only some calls incur it, and the gateway does not count it */
	unsigned divisor; /* to the catalog's unit, which then has nine decimals; 0: the same unit, with six */
	bool tiered;      /* the catalog has another rate for long prompts */
	int rate_max;     /* in the data's unit, where the catalog takes less than RATE_MAX */
};

/* If two adjacent rows have the same name, the first that a price has is used. */
static const struct unit units[] = {
	{"input_mtok", MILLION, "input", .tiered = true},
	{"cache_read_mtok", MILLION, "cached_input", .tiered = true},
	{"cache_write_5m_mtok", MILLION, "cache_write", .tiered = true},
	{"cache_write_mtok", MILLION, "cache_write", .tiered = true},
	{"cache_write_1h_mtok", MILLION, "cache_write_1h", .tiered = true},
	{"cache_write_12h_mtok", MILLION, "cache_write_12h", .tiered = true},
	{"output_mtok", MILLION, "output", .tiered = true},
	{"output_reasoning_mtok", MILLION, .name = "reasoning"},
	{"input_audio_mtok", MILLION, .name = "audio_input"},
	{"cache_audio_read_mtok", MILLION, .name = "cached_audio_input"},
	{"output_audio_mtok", MILLION, .name = "audio_output"},
	{"input_image_mtok", MILLION, .name = "image_input"},
	{"cache_image_read_mtok", MILLION, .name = "cached_image_input"},
	{"output_image_mtok", MILLION, .name = "image_output"},
	{"input_mchars", MILLION, .name = "per_million_chars", .rate_max = 1000},
	{"web_searches_kcount", 1000, "web_search", .divisor = 1000},
	{"input_audio_hours", 3600, "per_minute", .divisor = 60, .rate_max = 60000},
	{"audio_hours", 3600, "per_minute", .divisor = 60, .rate_max = 60000},
	{"storage_searches_kcount", .per = 1000},
	{"input_video_mtok", .per = MILLION},
};

enum { UNIT_COUNT = countof(units) };

static const struct unit *unit_of(struct slice key)
{
	for (const struct unit *unit = units; unit < units + UNIT_COUNT; unit++)
		if (slice_equal(key, slice_of_string(unit->key)))
			return unit;
	return NULL;
}

void genai_check_units(struct genai_reader *reader, json_ref defined)
{
	const struct json_parser *json = reader->json;

	for (json_ref one = json_first(json, defined); one != JSON_NONE; one = json_next(json, one)) {
		json_ref key = genai_member(reader, one, "price_key"), per = genai_member(reader, one, "per");
		const struct unit *unit;
		char expected[32];
		int64_t count;

		snprintf(reader->place, sizeof(reader->place), "units.%.*s", (int)json_key(json, one).size,
			json_key(json, one).data);
		unit = genai_expect(reader, key, JSON_STRING, "price_key") ? unit_of(json_string(json, key)) : NULL;
		if (!unit || !genai_read_count(reader, per, "per", &count) || count == unit->per)
			continue;
		snprintf(expected, sizeof(expected), "%lld", (long long)unit->per);
		genai_refuse(reader, per, "per", expected);
	}
}

static bool check_amount(struct genai_reader *reader, json_ref value, const char *what, int max)
{
	char expected[48];
	double amount;

	if (value != JSON_NONE && json_number(reader->json, value, &amount) && amount >= 0 && amount <= max)
		return true;
	snprintf(expected, sizeof(expected), "a number from 0 to %d", max);
	return genai_refuse(reader, value, what, expected);
}

static bool check_rate(struct genai_reader *reader, json_ref rate)
{
	const struct json_parser *json = reader->json;
	const struct unit *unit = unit_of(json_key(json, rate));
	const int max = unit && unit->rate_max ? unit->rate_max : RATE_MAX;
	json_ref tiers = genai_member(reader, rate, "tiers");
	char key[64];
	int64_t start;

	snprintf(key, sizeof(key), "%.*s", (int)json_key(json, rate).size, json_key(json, rate).data);
	if (json_type(json, rate) != JSON_OBJECT)
		return json_type(json, rate) == JSON_NULL || check_amount(reader, rate, key, max);
	if (!check_amount(reader, genai_member(reader, rate, "base"), "base", max) ||
		!genai_expect(reader, tiers, JSON_ARRAY, "tiers"))
		return false;
	for (json_ref tier = json_first(json, tiers); tier != JSON_NONE; tier = json_next(json, tier))
		if (!genai_read_count(reader, genai_member(reader, tier, "start"), "a tier's start", &start) ||
			!check_amount(reader, genai_member(reader, tier, "price"), "a tier's price", max))
			return false;
	return true;
}

bool genai_check_rates(struct genai_reader *reader, json_ref rates)
{
	if (!genai_expect(reader, rates, JSON_OBJECT, "prices"))
		return false;
	for (json_ref rate = json_first(reader->json, rates); rate != JSON_NONE; rate = json_next(reader->json, rate))
		if (!check_rate(reader, rate))
			return false;
	return true;
}

double genai_input_usd(const struct genai_reader *reader, json_ref rates)
{
	json_ref rate = genai_member(reader, rates, "input_mtok"), base = genai_member(reader, rate, "base");
	double usd;

	return rate != JSON_NONE && json_number(reader->json, base != JSON_NONE ? base : rate, &usd) ? usd : 0;
}

struct price {
	json_ref base[UNIT_COUNT], above[UNIT_COUNT]; /* numbers, or JSON_NONE */
	unsigned percent[UNIT_COUNT];                 /* of those numbers */
	int64_t above_tokens;                         /* INT64_MAX: there is no tier */
	bool incomplete;
};

static json_ref first_tier(const struct genai_reader *reader, json_ref rate)
{
	json_ref tiers = genai_member(reader, rate, "tiers");

	return tiers == JSON_NONE ? JSON_NONE : json_first(reader->json, tiers);
}

static int64_t start_of(const struct genai_reader *reader, json_ref tier)
{
	int64_t start = 0;

	json_integer(reader->json, genai_member(reader, tier, "start"), &start);
	return start > 0 ? start : 1;
}

/* The catalog has one tier, so the lowest is taken. */
static void split_tiers(struct genai_reader *reader, struct price *price)
{
	for (unsigned u = 0; u < UNIT_COUNT; u++) {
		json_ref rate = price->base[u];

		if (genai_member(reader, rate, "base") != JSON_NONE)
			price->base[u] = genai_member(reader, rate, "base");
		for (json_ref tier = first_tier(reader, rate); tier != JSON_NONE;
			tier = json_next(reader->json, tier)) {
			if (units[u].tiered && start_of(reader, tier) == price->above_tokens) {
				price->above[u] = genai_member(reader, tier, "price");
				continue;
			}
			price->incomplete = true;
			genai_cannot_use(reader,
				"the tier above %lld tokens is left out, so costs are marked incomplete",
				(long long)start_of(reader, tier));
		}
	}
}

static void take_rate(struct genai_reader *reader, json_ref rate, struct price *price)
{
	struct slice key = json_key(reader->json, rate);
	const struct unit *unit = unit_of(key);

	if (!unit) {
		price->incomplete = true;
		genai_cannot_use(
			reader, "%.*s is not counted, so costs are marked incomplete", (int)key.size, key.data);
		return;
	}
	if (!unit->name || price->base[unit - units] != JSON_NONE)
		return;
	price->base[unit - units] = rate;
	for (json_ref tier = first_tier(reader, rate); tier != JSON_NONE; tier = json_next(reader->json, tier))
		if (unit->tiered && start_of(reader, tier) < price->above_tokens)
			price->above_tokens = start_of(reader, tier);
}

/* Writes each rate with a comma before it. */
static void write_rates(
	const struct genai_reader *reader, const json_ref *rates, const unsigned *percent, struct text *yaml)
{
	const char *written = "";

	for (unsigned u = 0; u < UNIT_COUNT; u++) {
		double usd;

		if (rates[u] == JSON_NONE || strcmp(units[u].name, written) == 0 ||
			!json_number(reader->json, rates[u], &usd))
			continue;
		written = units[u].name;
		usd = usd * percent[u] / 100;
		if (reader->searches_at_bing && strcmp(written, "web_search") == 0 && usd < BING_USD_PER_1000_SEARCHES)
			usd = BING_USD_PER_1000_SEARCHES;
		text_format(yaml, ", %s: ", written);
		text_usd(yaml, units[u].divisor ? (int64_t)(usd * 1e9 / units[u].divisor + 0.5)
						: (int64_t)(usd * 1e6 + 0.5) * 1000);
	}
}

static void add_writes_of_12h(const struct genai_reader *reader, struct price *price)
{
	const size_t input = unit_of(SLICE("input_mtok")) - units, usual = unit_of(SLICE("cache_write_mtok")) - units,
		     longer = unit_of(SLICE("cache_write_12h_mtok")) - units;

	if (!reader->rules.write_12h_percent || price->base[usual] == JSON_NONE || price->base[longer] != JSON_NONE)
		return;
	price->base[longer] = price->base[input];
	price->above[longer] = price->above[input];
	price->percent[longer] = price->percent[input] * reader->rules.write_12h_percent / 100;
}

void genai_write_price(struct genai_reader *reader, const json_ref *layers, unsigned layer_count,
	unsigned tokens_percent, struct text *yaml)
{
	const struct json_parser *json = reader->json;
	struct price price = {.above_tokens = INT64_MAX};
	LOCAL_TEXT(fields, 1024);

	for (unsigned u = 0; u < UNIT_COUNT; u++) {
		price.base[u] = price.above[u] = JSON_NONE;
		price.percent[u] = units[u].divisor ? 100 : tokens_percent;
	}
	for (unsigned i = 0; i < layer_count; i++)
		for (json_ref rate = json_first(json, layers[i]); rate != JSON_NONE; rate = json_next(json, rate))
			if (json_type(json, rate) != JSON_NULL)
				take_rate(reader, rate, &price);
	split_tiers(reader, &price);
	add_writes_of_12h(reader, &price);
	if (price.base[0] == JSON_NONE)
		text_literal(&fields, ", input: 0");
	write_rates(reader, price.base, price.percent, &fields);
	if (reader->rules.min_audio_s && memmem(fields.data, fields.size, "per_minute", strlen("per_minute")))
		text_append(&fields, ", min_audio_s: ", reader->rules.min_audio_s);
	if (price.incomplete)
		text_literal(&fields, ", incomplete: true");
	if (price.above_tokens != INT64_MAX) {
		text_literal(&fields, ", above: { tokens: ");
		text_i64(&fields, price.above_tokens);
		write_rates(reader, price.above, price.percent, &fields);
		text_literal(&fields, " }");
	}
	text_format(yaml, "price: {%.*s }", SLICE_ARGUMENTS(slice_after(text_slice(&fields), 1)));
}
