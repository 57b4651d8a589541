#include "store/export/figures.h"

#include <stdckdint.h>
#include <stddef.h>

enum { USD_DIGITS = 9 };

#define AT(member) offsetof(struct figure_sums, member)
#define PART(part, name, column) [FIGURE_SAVINGS_PARTS + (part)] = {name, true, AT(counter.savings.nusd[part]), column}

const struct figure_traits figure_traits[FIGURE_COUNT] = {
	[FIGURE_REQUESTS] = {"requests", false, AT(counter.receipts), NULL},
	[FIGURE_PROMPT_TOKENS] = {"prompt_tokens", false, AT(counter.prompt_tokens), "execution_tokens_prompt"},
	[FIGURE_COMPLETION_TOKENS] = {"completion_tokens", false, AT(counter.completion_tokens),
		"execution_tokens_completion"},
	[FIGURE_SPEND] = {"spend_usd", true, AT(counter.spend_nusd), "cost_total_usd"},
	PART(SAVINGS_CACHE, "cache_savings_usd", "cache_savings_usd"),
	PART(SAVINGS_CACHE_COST, "cache_cost_usd", "cost_cache_cost_usd"),
	PART(SAVINGS_ROUTING, "routing_savings_usd", "cost_routing_savings_usd"),
	PART(SAVINGS_ROUTING_COST, "routing_cost_usd", "cost_routing_cost_usd"),
	PART(SAVINGS_PROMPT_CACHE, "prompt_cache_savings_usd", "cost_prompt_cache_savings_usd"),
	[FIGURE_SAVINGS] = {"savings_usd", true, 0, NULL},
	[FIGURE_ERRORS] = {"errors", false, AT(errors), NULL},
	[FIGURE_DELETED] = {"deleted", false, AT(deleted), NULL},
	[FIGURE_CACHED_TOKENS] = {"cached_tokens", false, AT(cached_tokens), "execution_tokens_cached"},
	[FIGURE_CACHE_WRITE_TOKENS] = {"cache_write_tokens", false, AT(cache_write_tokens),
		"execution_tokens_cache_write"},
	[FIGURE_MISS] = {"prompt_cache_miss_usd", true, AT(miss_nusd), "prompt_cache_miss_usd"},
	[FIGURE_UNPRICED] = {"unpriced_calls", false, AT(counter.unpriced_calls), "cost_unpriced_calls"},
};

int64_t *figure_in(struct figure_sums *sums, enum figure figure)
{
	return (void *)((char *)sums + figure_traits[figure].offset);
}

static int64_t value_of(const struct figure_sums *sums, enum figure figure)
{
	return figure == FIGURE_SAVINGS
		       ? savings_total_nusd(&sums->counter.savings)
		       : *(const int64_t *)(const void *)((const char *)sums + figure_traits[figure].offset);
}

/* Parses the digits directly, since a double loses nano-USD above 9 million USD. */
static bool read_scaled(struct slice text, size_t scale, int64_t *value)
{
	bool negative = slice_starts_with(text, SLICE("-"));
	struct slice fraction = slice_after(text, negative), whole = slice_cut(&fraction, '.');

	if (!fraction.data)
		fraction = SLICE("");
	*value = 0;
	for (size_t i = 0; i < whole.size + scale; i++) {
		struct slice rest = i < whole.size ? slice_after(whole, i) : slice_after(fraction, i - whole.size);
		int digit = rest.size ? rest.data[0] - '0' : 0;

		if (digit < 0 || digit > 9 || ckd_mul(value, *value, 10) ||
			ckd_add(value, *value, negative ? -digit : digit))
			return false;
	}
	return fraction.size <= scale;
}

bool figures_read(struct figure_sums *sums, uint32_t *set, struct slice name, struct slice number)
{
	for (enum figure figure = 0; figure < FIGURE_COUNT; figure++) {
		if (!slice_equal(name, slice_of_string(figure_traits[figure].name)))
			continue;
		*set |= 1u << figure;
		return figure == FIGURE_SAVINGS ||
		       read_scaled(number, figure_traits[figure].is_usd ? USD_DIGITS : 0, figure_in(sums, figure));
	}
	return true;
}

void figures_add(struct figure_sums *sum, const struct figure_sums *more)
{
	for (enum figure figure = 0; figure < FIGURE_COUNT; figure++)
		if (figure != FIGURE_SAVINGS)
			*figure_in(sum, figure) = add_nusd(value_of(sum, figure), value_of(more, figure));
}

void figures_negate(struct figure_sums *sums)
{
	for (enum figure figure = 0; figure < FIGURE_COUNT; figure++)
		if (figure != FIGURE_SAVINGS)
			*figure_in(sums, figure) = (int64_t)(0 - (uint64_t)value_of(sums, figure));
}

void figures_print(const struct figure_sums *sums, uint32_t set, bool csv, struct text *text)
{
	if (!csv)
		set = (set & ~FIGURES_OF_UNPRICED) |
		      (set >> FIGURE_SPEND & 1 && sums->counter.unpriced_calls ? FIGURES_OF_UNPRICED : 0);
	for (; set; set &= set - 1) {
		enum figure figure = (enum figure)__builtin_ctz(set);

		if (!csv)
			text_append(text, "\"", figure_traits[figure].name, "\":");
		(figure_traits[figure].is_usd ? text_usd : text_i64)(text, value_of(sums, figure));
		text_string(text, set & (set - 1) ? "," : "");
	}
}

void figures_print_csv_head(uint32_t set, struct text *csv)
{
	for (; set; set &= set - 1)
		text_append(csv, figure_traits[__builtin_ctz(set)].name, set & (set - 1) ? "," : "");
}
