#include "store/charges.h"

/* What a charge shares with a receipt: these are the attempt's own, and those are a part of the receipt's. */
#define OWN(DO)                                                                                                        \
	DO(provider)                                                                                                   \
	DO(model) DO(upstream_model) DO(credential) DO(accounts) DO(cost_source) DO(hosted) DO(cost_incomplete)
#define PARTS(DO)                                                                                                      \
	DO(prompt_tokens)                                                                                              \
	DO(completion_tokens)                                                                                          \
	DO(cached_tokens) DO(cache_write_tokens) DO(free_tokens) DO(provider_cost_nusd) DO(platform_fee_nusd)

unsigned charges_list(const struct receipt *receipt, struct receipt_charge list[static RECEIPT_CHARGES_MAX + 1])
{
#define TAKE(member) .member = receipt->member,
	struct receipt_charge rest = {OWN(TAKE) PARTS(TAKE)};
	struct unpacker u = unpacker_over(receipt->earlier_charges.size ? receipt->earlier_charges : SLICE(""));
	unsigned count = 0;

	for (; count < RECEIPT_CHARGES_MAX && unpack_has_more(&u) && receipt_unpack_charge(&u, &list[count]); count++) {
/* A record may hold any numbers, so the difference wraps. */
#define SUBTRACT(member) rest.member = (typeof(rest.member))((uint64_t)rest.member - (uint64_t)list[count].member);
		PARTS(SUBTRACT)
	}
	list[count] = rest;
	return count + 1;
}

unsigned charges_list_shown(const struct receipt *receipt, struct receipt_charge list[static RECEIPT_CHARGES_MAX + 1])
{
#define IS_ZERO(member) !last->member &&
	unsigned count = charges_list(receipt, list);
	const struct receipt_charge *last = &list[count - 1];

	if (count > 1 && PARTS(IS_ZERO) slice_equal(last->provider, last[-1].provider) &&
		slice_equal(last->model, last[-1].model) && slice_equal(last->credential, last[-1].credential))
		count--;
	return count > 1 ? count : 0;
}

int charges_split(const struct receipt *receipt, charge_visit *visit, void *context)
{
	struct receipt_charge list[RECEIPT_CHARGES_MAX + 1];
	const unsigned count = charges_list(receipt, list);
	int rc = 0;

	for (unsigned i = 0; rc == 0 && i < count; i++) {
		struct receipt part = *receipt;

#define PUT(member) part.member = list[i].member;
		OWN(PUT) PARTS(PUT) part.earlier_charges = SLICE_NONE;
		if (i + 1 < count)
			part.cache_savings_nusd = part.cache_cost_nusd = part.routing_savings_nusd =
				part.routing_cost_nusd = part.prompt_cache_savings_nusd = part.miss_nusd = 0;
		rc = visit(context, &part, i + 1 == count);
	}
	return rc;
}

unsigned charges_earlier_count(const struct receipt *receipt)
{
	struct receipt_charge list[RECEIPT_CHARGES_MAX + 1];

	return charges_list(receipt, list) - 1;
}

static bool lacks_price(const struct receipt_charge *charge)
{
	return charge->cost_incomplete && charge->cost_source == COST_SOURCE_NONE && !charge->provider_cost_nusd;
}

bool charge_is_unpriced(const struct receipt_charge *charge)
{
	return lacks_price(charge) && (charge->prompt_tokens || charge->completion_tokens);
}

/* Images and speech have no tokens. The running totals lack the count for older records, so all sums leave those out.
 */
unsigned charges_unpriced_count(const struct receipt *receipt)
{
	struct receipt_charge list[RECEIPT_CHARGES_MAX + 1];
	unsigned count, unpriced_count = 0;

	if (!receipt->cost_incomplete || receipt->paid_by_caller || (receipt->version && receipt->version < 14))
		return 0;
	count = charges_list(receipt, list);
	for (unsigned i = 0; i < count; i++)
		unpriced_count += charge_is_unpriced(&list[i]);
	return count == 1 && receipt->status == 200 ? lacks_price(list) : unpriced_count;
}
