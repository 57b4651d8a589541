/* The accounts of route/metering/money as the escrow knows them. Private to route/metering/limits. */
#ifndef ROUTE_METERING_LIMITS_TERMS_H
#define ROUTE_METERING_LIMITS_TERMS_H

#include "route/metering/limits/bind.h"
#include "route/metering/limits/cluster.h"

enum { LIMIT_CLAIMS_MAX = LIMIT_BUDGETS_MAX * BUDGET_WINDOWS };

/* Sets terms->id and terms->meter for an account's window on `day`. `memory` is from limit_accounts_take(). */
static inline void limit_terms_find(
	const struct limit_book *book, void *memory, enum escrow_kind kind, uint32_t day, struct escrow_terms *terms)
{
	struct escrow_share *shares = limit_accounts_shares(&book->accounts, memory);
	enum budget_window window = kind < ESCROW_BALANCE ? (enum budget_window)kind : BUDGET_MONTHLY;
	unsigned slot;

	terms->id = (struct escrow_id){limit_accounts_name(memory), 0, kind};
	if (kind == ESCROW_BALANCE) {
		struct balance_meter *balance = memory;

		terms->meter = (struct escrow_meter){shares, &balance->used_nusd, &balance->reserved_nusd,
			&balance->lost_nusd, 0, 0, &balance->idle_nusd};
		return;
	}
	slot = budget_period(window, day) & 1;
	terms->id.first_day = budget_first_day(window, day);
	if (kind == ESCROW_ALLOWANCE) {
		static const _Atomic int64_t none;
		struct allowance_meter *meter = memory;

		terms->meter =
			(struct escrow_meter){&shares[slot], (_Atomic int64_t *)&meter->accounts[slot].used_tokens,
				(_Atomic int64_t *)&meter->accounts[slot].reserved_tokens, &none, 0, 0, NULL};
	} else {
		struct budget_account *account = &((struct budget_accounts *)memory)->of[window][slot];

		terms->meter = (struct escrow_meter){&shares[2 * window + slot], &account->used_nusd,
			&account->reserved_nusd, &account->lost_nusd,
			budget_forgiven_nusd(memory, window, budget_period(window, day)), 0, NULL};
	}
}

/* Fills in the terms for a budget's window, and raises terms->limit, unless it is -1, by what was forgiven. */
static inline void limit_terms_of_budget(const struct limit_book *book, const struct budget_meter *meter,
	enum budget_window window, uint32_t moment, struct escrow_terms *terms)
{
	limit_terms_find(book, meter->accounts, (enum escrow_kind)window, budget_day(meter, window, moment), terms);
	terms->meter.idle = (_Atomic int64_t *)&meter->idle_nusd[window];
	terms->scope_id = meter->id;
	terms->caller = &meter->caller;
	terms->calendar = meter->calendar;
	terms->meter.released = budget_released_nusd(meter, window, budget_period(window, terms->id.first_day));
	if (terms->limit < 0)
		return;
	if (terms->meter.forgiven < -terms->limit) /* Carried spend may exceed the limit. */
		terms->meter.forgiven = -terms->limit;
	terms->limit = add_nusd(terms->limit, terms->meter.forgiven);
}

static inline int64_t limit_terms_elsewhere(const struct escrow_terms *terms)
{
	return terms->meter.share->first_day == terms->id.first_day ? terms->meter.share->elsewhere : 0;
}

static inline int64_t limit_terms_lost(const struct escrow_terms *terms)
{
	return terms->meter.share->first_day == terms->id.first_day ? terms->meter.share->lost : 0;
}

static inline int64_t limit_allowance_tokens(const struct allowance *allowance)
{
	return allowance->tokens_a_month < INT64_MAX ? (int64_t)allowance->tokens_a_month : INT64_MAX;
}

/* rights.c: fills in the claims of the current stage, all but their workspace, and returns their number. */
unsigned limit_rights_claims(const struct limit_rights *rights, struct escrow_claim claims[static LIMIT_CLAIMS_MAX]);
void limit_rights_answered(struct letter *message);

/* cluster.c. False: out of memory. */
void limit_rights_borrow(struct letter *message); /* on the cluster's thread */
unsigned limit_rights_named_claims(               /* with their workspace */
	const struct limit_rights *rights, struct escrow_claim claims[static LIMIT_CLAIMS_MAX]);
bool limit_notify_budget(const struct limit_binding *binding, const struct budget_scope *scope, bool is_new);
void limit_notify_spend(const struct limit_binding *binding, const struct budget_meter *meter, enum budget_place place,
	uint32_t moment);
/* Tells the escrow what the meter has taken in these windows (a bit for each), but no limits. False: out of memory. */
bool limit_report_spend(const struct limit_binding *binding, struct budget_meter *meter, unsigned windows);
void limit_show_spend(struct limit_book *book, const struct budget_meter *meter); /* on the cluster's thread */
bool limit_notify_zone(const struct limit_binding *binding);
bool limit_notify_workspace(const struct limit_binding *binding);

#endif
