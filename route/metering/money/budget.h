/*
 * Budgets: what a key, a team and a workspace may spend in a UTC day, week (from Monday) and month. Before a call its
 * worst case is reserved in all accounts at once, or in none; afterwards what it came to takes the reservation's place,
 * so that calls that run at the same time never overspend together. Pure; of a process only one shard, the scope's
 * owner, touches its accounts. Amounts are atomic because retired processes share them (route/metering/limits/accounts.h).
 *
 * A request belongs to the day in which it was received, as its receipt does, so that what was spent is the sum of the
 * receipts of a window, whenever it is asked.
 */
#ifndef ROUTE_METERING_MONEY_BUDGET_H
#define ROUTE_METERING_MONEY_BUDGET_H

#include "route/metering/money/share.h"
#include "route/settings/settings.h"
#include "store/reservations.h"

#include <stdatomic.h>

enum budget_place {
	BUDGET_KEY,
	BUDGET_TEAM,
	BUDGET_WORKSPACE,
	BUDGET_ENDPOINT,
	BUDGET_TAG,
	BUDGET_USER,
	BUDGET_BALANCE,
	BUDGET_PLACES
};
enum budget_window { BUDGET_DAILY, BUDGET_WEEKLY, BUDGET_MONTHLY, BUDGET_WINDOWS };

/* More than any call costs; sums of many stay within 64 bits. */
#define BUDGET_REQUEST_MAX_NUSD (INT64_C(10000) * 1000000000)

struct budget_account {
	_Atomic uint32_t period; /* number of the day, week or month */
	_Atomic uint8_t told;    /* enum budget_mark: reached before */
	_Atomic int64_t used_nusd, reserved_nusd;
	_Atomic int64_t lost_nusd; /* reserved when a process died: perhaps spent, and in no receipt */
};

enum budget_mark { BUDGET_NEAR = 1, BUDGET_FULL = 2 };
enum { BUDGET_MARKS = 2 }; /* mark number i is 1 << i */

/* Two of each window: around midnight requests of both days are under way. */
struct budget_accounts { /* zeroed: nothing was spent */
	struct budget_account of[BUDGET_WINDOWS][2];
	/* What the latest month's account says, for all shards to read. */
	_Atomic uint32_t month;
	_Atomic int64_t month_used_nusd;
};

struct budget_meter {
	struct budget_accounts *accounts;
	struct reservation *kept;              /* what is reserved, where a death does not lose it; NULL: nowhere */
	const char *id;                        /* of its scope; empty for a workspace */
	const struct escrow_share *shares;     /* in the order of accounts->of; NULL: there is no cluster */
	int64_t notified_nusd[BUDGET_WINDOWS]; /* the limits of which the cluster was told last */
	int64_t next_alert_nusd[BUDGET_WINDOWS][BUDGET_MARKS]; /* from this limit on, a told mark is news; 0: unknown */
};

/* What a workspace has paid in, and what hosted models have cost it; in no window. */
struct balance_meter {
	_Atomic uint64_t number; /* of the ledger's transaction up to which credit_nusd is the sum */
	_Atomic int64_t credit_nusd, used_nusd, reserved_nusd;
	bool reloading; /* more was asked for; and after that was refused, not before: */
	uint64_t reload_after_ns;
};

/* A scope as one configuration has it: the limits are the configuration's, what was spent outlives it. */
struct budget_scope {
	struct budget_meter *meter;
	int64_t limits_nusd[BUDGET_WINDOWS]; /* -1: none; counted all the same */
	enum budget_place place;
	const char *name;              /* of a user, or a tag's "name=value"; for as long as the meter lives */
	struct balance_meter *balance; /* of BUDGET_BALANCE, instead of a meter and its limits */
};

const char *budget_window_name(enum budget_window window);
const char *budget_scope_name(enum budget_place place); /* in alerts and metrics */
const char *budget_place_name(enum budget_place place); /* as a message names it */

/* The number of the window that a day (since 1970, UTC) lies in, and that window's first day. */
uint32_t budget_period(enum budget_window window, uint32_t day);
uint32_t budget_first_day(enum budget_window window, uint32_t day);

/* Whether only a clock that was wrong can have begun that period. It reads the clock. */
bool budget_is_future(enum budget_window window, uint32_t period);

enum budget_cause { BUDGET_SPENT, BUDGET_OUT_OF_REACH, BUDGET_HOMELESS }; /* the last two in a cluster only */

/* Which account has no room, and what is in it. */
struct budget_refusal {
	enum budget_place place;
	enum budget_window window;
	int64_t limit_nusd, used_nusd, reserved_nusd, lost_nusd;
	const struct budget_meter *meter; /* NULL: of a balance */
	const char *name;                 /* its scope's */
	enum budget_cause cause;
};

/* Whether so much more fits into every account; else *refusal. Changes nothing. */
bool budget_fits(
	const struct budget_scope *scopes, unsigned count, uint32_t day, int64_t nusd, struct budget_refusal *refusal);

/* The least that is left in any of them; INT64_MAX: nothing is limited. */
int64_t budget_left(const struct budget_scope *scopes, unsigned count, uint32_t day);

/* Reserves in any case. False: an account is now over its limit. */
bool budget_reserve(const struct budget_scope *scopes, unsigned count, uint32_t day, int64_t nusd);

/* Reserves what budget_fits() allowed. False, with nothing reserved: another process has taken the room since. */
bool budget_claim(
	const struct budget_scope *scopes, unsigned count, uint32_t day, int64_t nusd, struct budget_refusal *refusal);

/* Takes a reservation back, or a part of it, and books what was spent. */
void budget_settle(
	const struct budget_scope *scopes, unsigned count, uint32_t day, int64_t reserved_nusd, int64_t used_nusd);

/*
 * Which marks (enum budget_mark) were reached since it was last asked: so many percent, and all of it, or that a call
 * was refused for want of room. Each is told once in a window, and again under a higher limit.
 */
unsigned budget_reached(const struct budget_scope *scope, enum budget_window window, uint32_t day, uint32_t percent,
	bool refused, const struct budget_account **account);

/*
 * Which part of the tightest monthly budget is spent, in percent, rounded down; what is reserved does not count. -1: no
 * month is limited. For every shard, not the accounts' own alone.
 */
int64_t budget_month_percent(const struct budget_scope *scopes, unsigned count, uint32_t day);

/* What the receipts of a cluster's other nodes add to an account, some seconds late. Any thread. */
int64_t budget_used_elsewhere_nusd(const struct budget_meter *meter, enum budget_window window, uint32_t period);

/* What is spent in the window of `day`, on all nodes. Any thread. */
int64_t budget_spent_nusd(const struct budget_meter *meter, enum budget_window window, uint32_t day);

/*
 * Raises an account that is in use to what its receipts come to. Some of those may be of calls that have not settled
 * yet, so what is reserved is left out. False: nothing was missing. Any thread.
 */
bool budget_catch_up(struct budget_meter *meter, enum budget_window window, uint32_t day, int64_t receipts_nusd);

/* At least so much was spent before the start, in the window of `day`. */
void budget_bring_back(struct budget_meter *meter, enum budget_window window, uint32_t day, int64_t used_nusd);

/*
 * Keeps what is reserved from now on there as well, and counts what an earlier process left there as lost, in the
 * windows that it belongs to. Returns how much of it is in the month of `day`.
 */
int64_t budget_keep(struct budget_meter *meter, struct reservation *kept, uint32_t day);

/* Over both periods of the daily accounts; 0 when nothing is under way. */
int64_t budget_meter_reserved(const struct budget_meter *meter);

/* A later sum takes the place of an earlier one, in whatever order and from whatever thread they come. */
void balance_credit(struct balance_meter *balance, uint64_t number, int64_t credit_nusd);

/* Whether a budget of these settings limits a window. */
bool budget_limits(const struct budget_settings *budget);

#endif
