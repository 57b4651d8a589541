#include "route/metering/limits/unaccounted.h"

#include "route/metering/limits/bind.h"
#include "route/metering/money/budget_report.h"

/*
 * Lists a meter as one that may have unaccounted money. A bound by model is left out, since its parent holds the same
 * money.
 */
void limit_watch(struct limit_book *book, struct budget_meter *meter)
{
	if (meter->match || atomic_exchange(&meter->watched, true))
		return;
	meter->next_watched = book->watched;
	while (!atomic_compare_exchange_weak(&book->watched, &meter->next_watched, meter))
		;
}

int64_t limit_balance_unaccounted_nusd(const struct limit_book *book, struct balance_meter *balance)
{
	int64_t of_all_nusd = book->cluster ? limit_accounts_shares(&book->accounts, balance)->lost : 0;

	return MAX(balance_unaccounted_nusd(balance), of_all_nusd - balance->released_nusd);
}

/*
 * Sums this node's unaccounted money by the kind of scope. A release does not say which node's money it was. So a node
 * counts its own, up to what the cluster still holds.
 */
void limit_sum_unaccounted(const struct limit_book *book, uint32_t moment, int64_t sums_nusd[static BUDGET_PLACES])
{
	memset(sums_nusd, 0, BUDGET_PLACES * sizeof(*sums_nusd));
	for (const struct budget_meter *meter = book->watched; meter; meter = meter->next_watched) {
		uint32_t month = budget_period_at(meter, BUDGET_MONTHLY, moment);
		int64_t own_nusd = meter->accounts->of[BUDGET_MONTHLY][month & 1].lost_nusd;
		int64_t held_nusd = budget_unaccounted_nusd(meter, BUDGET_MONTHLY, moment);

		sums_nusd[meter->place] = add_nusd(sums_nusd[meter->place], MIN(own_nusd, held_nusd));
	}
	for (const struct limit_entry *entry = book->balances; entry; entry = entry->next_balance) {
		int64_t own_nusd = entry->balance->lost_nusd;
		int64_t held_nusd = own_nusd ? limit_balance_unaccounted_nusd(book, entry->balance) : 0;

		sums_nusd[BUDGET_BALANCE] = add_nusd(sums_nusd[BUDGET_BALANCE], MIN(own_nusd, held_nusd));
	}
}
