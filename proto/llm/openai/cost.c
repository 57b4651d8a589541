/* What a call cost, where its provider says so. The digits are read as they stand, never through a double. */
#include "proto/llm/openai/openai.h"

#include <ctype.h>

enum { PUSD_PER_NUSD = 1000, PUSD_DIGITS_OF_USD = 12, PUSD_DIGITS_OF_TICK = 2, EXPONENT_MAX = 100000000 };

/* No single call costs more than 1,000 USD. */
#define CREDIBLE_PUSD_MAX INT64_C(1000000000000000)

/* Reads what follows a number's "e". */
static int64_t read_exponent(struct slice text)
{
	int64_t exponent = 0;

	for (size_t i = 0; i < text.size && exponent < EXPONENT_MAX; i++)
		if (isdigit((unsigned char)text.data[i]))
			exponent = exponent * 10 + (text.data[i] - '0');
	return text.size && text.data[0] == '-' ? -exponent : exponent;
}

static size_t count_digits(struct slice text, size_t from)
{
	size_t end = from;

	while (end < text.size && isdigit((unsigned char)text.data[end]))
		end++;
	return end - from;
}

/*
 * A valid JSON number times 10^shift, rounded to the nearest, which drops the noise of a printed double
 * (4.1400000000000003e-05). Returns -1 for one that is negative or beyond CREDIBLE_PUSD_MAX.
 */
static int64_t read_pusd(struct slice number, int shift)
{
	bool negative = number.data[0] == '-';
	size_t at = negative, whole = count_digits(number, at), end = at + whole;
	int64_t left, pusd = 0; /* left: the digits that are still to come before the result's point */

	if (end < number.size && number.data[end] == '.')
		end += 1 + count_digits(number, end + 1);
	left = (int64_t)whole + shift + (end < number.size ? read_exponent(slice_after(number, end + 1)) : 0);
	for (; at < end && left >= 0 && pusd <= CREDIBLE_PUSD_MAX; at++) {
		int digit = number.data[at] - '0';

		if (number.data[at] != '.')
			pusd = left-- ? pusd * 10 + digit : pusd + (digit >= 5);
	}
	for (; left > 0 && pusd && pusd <= CREDIBLE_PUSD_MAX; left--)
		pusd *= 10;
	return pusd > CREDIBLE_PUSD_MAX || (negative && pusd) ? -1 : pusd;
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
		pusd = read_pusd(json_raw(p, ticks), PUSD_DIGITS_OF_TICK);
	else if (is_number(p, usd))
		pusd = read_pusd(json_raw(p, usd), PUSD_DIGITS_OF_USD);
	else
		return;
	/* A host that bills by itself may leave the member at 0, as Azure does for Grok. A router's 0 means free. */
	if (pusd == 0 && !json_is(p, byok, JSON_FALSE))
		return;
	usage->cost = pusd < 0 ? USAGE_COST_ABSURD : USAGE_COST_REPORTED;
	usage->reported_nusd = pusd < 0 ? 0 : (pusd + PUSD_PER_NUSD - 1) / PUSD_PER_NUSD;
}
