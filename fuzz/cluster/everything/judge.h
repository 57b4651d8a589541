/*
 * What the judge's files share. The checks themselves are declared in everything.h.
 * fuzz/cluster/README.md lists the properties, and each allowance with its reason.
 */
#ifndef FUZZ_CLUSTER_EVERYTHING_JUDGE_H
#define FUZZ_CLUSTER_EVERYTHING_JUDGE_H

#include "fuzz/cluster/everything/everything.h"

#define P7 "P7 what is left can be had"

#define SLACK_NUSD (BUDGET_NUSD / 200) /* a prompt's reservation, and what nodes keep of their leases */

enum { PROMPT_BYTES_MAX = 400 };
enum month { JANUARY, FEBRUARY, MONTHS };

static inline uint64_t now_ns(const struct history *history)
{
	return sim_now_ns(history->world->sim);
}

/* judge_bounds.c */
bool order_may_be_lost_by_power_cut(const struct order *order);
bool order_is_exact(const struct order *order);
bool order_has_spread(const struct order *order);
int64_t order_most_booked_nusd(const struct order *order);
int64_t order_worst_case_nusd(const struct order *order);
int64_t order_most_reserved_nusd(const struct order *order);
bool order_may_keep_reservation(const struct order *order);
int64_t order_most_held_nusd(const struct order *order);
bool order_is_paid_by(const struct order *order, enum payer payer);
int64_t history_most_written_off_nusd(struct history *history, enum payer payer);
bool site_may_be_missing(const struct site *site);
int64_t history_paid_in_nusd(struct history *history);
bool order_counts_in(const struct order *order, enum month month);
int64_t order_least_estimate_nusd(const struct order *order);
int64_t order_covered_nusd(const struct order *order);
int64_t order_binding_nusd(const struct order *order);

/* judge_reading.c */
int64_t judge_read_amount(const struct ask *ask, struct slice object, const char *name);
int64_t judge_read_balance(struct machine *machine, const char *name);

#endif
