/* See items.h. */
#include "fuzz/sim/items.h"

#include "fuzz/sim/look.h"
#include "store/export/feed.h"

#include <math.h>
#include <stdlib.h>

#define WRONG(s, ...) scenario_break((s), "items add up to the cost", __VA_ARGS__)

struct sums {
	int64_t nusd;
	double tokens, off_nusd; /* how far the amounts are from their quantities at their rates */
	bool has_reported;
};

static double number_at(struct slice object, const char *name)
{
	return strtod(look_member(object, name).data, NULL);
}

/* False: the item is none that a call of the simulation may have. */
static bool add_item(struct slice item, struct sums *sums)
{
	static const char *const by_the_piece[] = {
		"images", "web_searches", "searches", "calls", "audio_minutes", "gpu_hours", NULL};
	static const char *const lowering[] = {"free_tokens", "capped", NULL};
	static const char *const whole[] = {"reported", "reserved", NULL};
	struct slice kind = look_string(look_member(item, "kind")), usd = look_member(item, "usd");
	bool is_negative = slice_starts_with(usd, SLICE("-")), is_piece = slice_is_among(kind, by_the_piece);
	double quantity = number_at(item, "quantity");
	int64_t nusd, rate_nusd;

	if (!look_nusd(slice_after(usd, is_negative), &nusd) || quantity <= 0)
		return false;
	sums->nusd += is_negative ? -nusd : nusd;
	sums->has_reported |= slice_is_among(kind, whole);
	if (!look_nusd(look_member(item, "rate_usd"), &rate_nusd))
		return slice_is_among(kind, lowering) ? is_negative || !nusd
						      : !is_negative && slice_is_among(kind, whole);
	sums->off_nusd += fabs(quantity * (double)rate_nusd / (is_piece ? 1 : 1e6) - (double)nusd);
	sums->tokens += is_piece || slice_equal(kind, SLICE("characters")) ? 0 : quantity;
	return !is_negative;
}

void items_check(struct scenario *s, const struct call *call, const struct receipt *receipt)
{
	static char memory[FEED_LINE_BYTES_MAX];
	struct text json = text_over(memory, sizeof(memory));
	double tokens = (double)(receipt->prompt_tokens + receipt->completion_tokens);
	struct slice items, item;
	struct sums sums = {0};
	unsigned count = 0;
	bool good = true;

	receipt_print(receipt, &json);
	items = look_member(look_member(text_slice(&json), "cost"), "items");
	while ((item = look_item(items, count)).data) {
		good &= add_item(item, &sums);
		count++;
	}
	if (!good || sums.nusd != (receipt->paid_by_caller ? receipt->list_nusd : receipt->provider_cost_nusd))
		WRONG(s, "call %u costs %lld nano-USD: %.*s", call->id, (long long)receipt->provider_cost_nusd,
			SLICE_ARGUMENTS(items));
	if (sums.off_nusd > count + receipt->attempt_count + 1) /* each item is rounded, and each attempt */
		WRONG(s, "call %u has amounts that do not follow from their rates: %.*s", call->id,
			SLICE_ARGUMENTS(items));
	if (sums.tokens > 0 && !sums.has_reported && sums.tokens != tokens)
		WRONG(s, "call %u has %.0f tokens: %.*s", call->id, tokens, SLICE_ARGUMENTS(items));
}
