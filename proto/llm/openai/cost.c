/* What a call cost, where its provider says so. The digits are read as they stand, never through a double. */
#include "proto/llm/openai/openai.h"

#include "core/decimal.h"

enum { PUSD_PER_NUSD = 1000, PUSD_DIGITS_OF_USD = 12, PUSD_DIGITS_OF_TICK = 2 };

/* No single call costs more than 1,000 USD. */
#define CREDIBLE_PUSD_MAX INT64_C(1000000000000000)

/* Rounding drops the noise of a printed double (4.1400000000000003e-05). Returns -1 for an amount that is absurd. */
static int64_t credible_pusd(struct slice number, unsigned digits)
{
	int64_t pusd;

	return decimal_read(number, digits, DECIMAL_ROUNDED, &pusd) && pusd >= 0 && pusd <= CREDIBLE_PUSD_MAX ? pusd
													      : -1;
}

static bool is_number(const struct json_parser *p, json_ref value)
{
	return json_is(p, value, JSON_INTEGER) || json_is(p, value, JSON_NUMBER);
}

/* OpenRouter and Vercel give a number. Perplexity gives an object of parts, which may name its currency. */
static json_ref find_usd(const struct json_parser *p, json_ref cost)
{
	json_ref currency;

	if (!json_is(p, cost, JSON_OBJECT))
		return cost;
	currency = json_member(p, cost, SLICE("currency"));
	if (currency != JSON_NONE && !slice_equal_nocase(json_string(p, currency), SLICE("USD")))
		return JSON_NONE;
	return json_member(p, cost, SLICE("total_cost"));
}

void openai_read_cost(const struct json_parser *p, json_ref value, struct usage *usage)
{
	json_ref ticks = json_member(p, value, SLICE("cost_in_usd_ticks")); /* xAI's, of 10^-10 USD */
	json_ref usd = find_usd(p, json_member(p, value, SLICE("cost")));
	json_ref byok = json_member(p, value, SLICE("is_byok"));
	int64_t pusd;

	/* With the customer's own key at the model's host, a router's cost is only its fee. */
	if (json_is(p, byok, JSON_TRUE))
		return;
	if (is_number(p, ticks))
		pusd = credible_pusd(json_raw(p, ticks), PUSD_DIGITS_OF_TICK);
	else if (is_number(p, usd))
		pusd = credible_pusd(json_raw(p, usd), PUSD_DIGITS_OF_USD);
	else
		return;
	/* A host that bills by itself may leave the member at 0, as Azure does for Grok. A router's 0 means free. */
	if (pusd == 0 && !json_is(p, byok, JSON_FALSE))
		return;
	usage->cost = pusd < 0 ? USAGE_COST_ABSURD : USAGE_COST_REPORTED;
	usage->reported_nusd = pusd < 0 ? 0 : (pusd + PUSD_PER_NUSD - 1) / PUSD_PER_NUSD;
}
