/*
 * Budgets: what a key, a team and a workspace may spend in a day, week (from Monday) and month. Before a call its
 * price is reserved in all accounts at once, or in none; afterwards what it came to takes the reservation's place,
 * so that calls that run at the same time never overspend together. Pure; of a process only one shard, the scope's
 * owner, touches its accounts. Amounts are atomic because retired processes share them (route/metering/limits/accounts.h).
 *
 * A request belongs to the day in which it was received, as its receipt does, so that what was spent is the sum of the
 * receipts of a window, whenever it is asked.
 *
 * This header has the accounts, admission and settlement. See also budget_recovery.h, budget_alerts.h, budget_report.h
 * and the map in route/metering/README.md.
 */
#ifndef ROUTE_METERING_MONEY_BUDGET_H
#define ROUTE_METERING_MONEY_BUDGET_H

#include "core/clock.h"
#include "route/metering/money/scopes.h"
#include "route/metering/money/share.h"
#include "route/settings/settings.h"
#include "store/reservations.h"

#include <stdatomic.h>

/* More than any call costs; sums of many stay within 64 bits. */
#define BUDGET_REQUEST_MAX_NUSD (INT64_C(10000) * 1000000000)

struct budget_account {
	_Atomic uint32_t period; /* number of the day, week or month */
	_Atomic uint8_t told;    /* enum budget_mark: reached before */
	_Atomic int64_t used_nusd, reserved_nusd;
	_Atomic int64_t lost_nusd; /* unaccounted: perhaps billed for calls that were cut off, and in no receipt */
};

enum budget_mark { BUDGET_NEAR = 1, BUDGET_FULL = 2 };
enum { BUDGET_MARKS = 2 }; /* mark number i is 1 << i */

/* Two of each window: around midnight requests of both days are under way. */
struct budget_accounts { /* zeroed: nothing was spent */
	struct budget_account of[BUDGET_WINDOWS][2];
	/* What the latest month's account says, for all shards to read. */
	_Atomic uint32_t month;
	_Atomic int64_t month_used_nusd;
	/* What resets and releases have forgiven in one period of each window (route/metering/limits/reset.h). */
	_Atomic int64_t forgiven_nusd[BUDGET_WINDOWS];
	_Atomic uint16_t forgiven_period[BUDGET_WINDOWS];
};

struct budget_calendar; /* calendar.h */
typedef _Atomic(const struct budget_calendar *) budget_calendar_slot; /* holds NULL for UTC */

/* For the alerts about a user's budget: the team and the user's name, as the latest call had them. Either may be "". */
struct budget_caller {
	char team[64 + 1], name[63];
};

struct latest_caller {
	atomic_bool busy; /* core/latest.h */
	struct budget_caller caller;
};

/* What a call that runs alone has reserved beyond nearly all of each account, which leaves it out: room.h. */
struct lone_excess {
	bool is_kept;
	uint32_t moment;
	int64_t others_nusd; /* the most that another call can hold meanwhile */
	int64_t nusd[BUDGET_WINDOWS], limits_nusd[BUDGET_WINDOWS];
};

struct budget_meter {
	struct budget_accounts *accounts;
	struct reservation *_Atomic kept;      /* what is reserved, where a death does not lose it; NULL: nowhere */
	_Atomic int64_t stored_nusd[2];        /* by the day's parity: what a death does not lose (budget_spare()) */
	const char *id;                        /* of its scope; empty for a workspace */
	struct budget_meter *_Atomic bounds;   /* the next in the list of its scope's bounds by model, which only grows */
	const char *match;                     /* the models that it counts; NULL: all */
	const budget_calendar_slot *calendar;  /* NULL: UTC */
	const struct escrow_share *shares;     /* in the order of accounts->of; NULL: there is no cluster */
	int64_t notified_nusd[BUDGET_WINDOWS]; /* the limits of which the cluster was told last */
	int64_t next_alert_nusd[BUDGET_WINDOWS][BUDGET_MARKS]; /* from this limit on, a told mark is news; 0: unknown */
	_Atomic int64_t idle_nusd[BUDGET_WINDOWS];             /* as in struct escrow_meter */
	/* The part of what is forgiven that was unaccounted. The accounts' fixed form has no room for it. */
	_Atomic int64_t released_nusd[BUDGET_WINDOWS];
	_Atomic uint16_t released_period[BUDGET_WINDOWS];
	_Atomic int64_t joined_nusd[BUDGET_WINDOWS]; /* the part that was reset or carried under a user's other ids */
	atomic_bool is_first; /* receipts name its account, to tell them from earlier calls' (limits/recount.h) */
	struct lone_excess lone;      /* on the owner shard */
	int64_t held_nusd, told_nusd; /* on the owner shard: the sum of its holds, and what the cluster was told of it */
	/* For route/metering/limits: the list of the meters that may have unaccounted money. */
	atomic_bool watched;
	enum budget_place place;
	struct budget_meter *next_watched;
	struct latest_caller *_Atomic caller; /* of a user who has had a budget; else NULL */
	/* The last call that had too little left here, and that another model served: route/serve/call/other_model.h */
	_Atomic uint64_t fallback_name; /* 0: there was none */
	_Atomic int64_t fallback_unspent_nusd;
};

/* What a workspace has paid in, and what hosted models have cost it; in no window. */
struct balance_meter {
	_Atomic uint64_t number;     /* of the ledger's transaction up to which paid_nusd is the sum */
	_Atomic int64_t credit_nusd; /* paid_nusd + released_nusd */
	_Atomic int64_t used_nusd, reserved_nusd;
	bool reloading; /* more was asked for; and after that was refused, not before: */
	uint64_t reload_after_ns;
	_Atomic int64_t paid_nusd, lost_nusd, released_nusd, stored_nusd, idle_nusd;
};

/* What counts against its credit for good. */
static inline int64_t balance_gone_nusd(const struct balance_meter *balance)
{
	return add_nusd(balance->used_nusd, balance->lost_nusd);
}

/* A scope as one configuration has it: the limits are the configuration's, what was spent outlives it. */
struct budget_scope {
	struct budget_meter *meter;
	int64_t limits_nusd[BUDGET_WINDOWS]; /* -1: none; counted all the same */
	enum budget_place place;
	const char *name;              /* of a user, or a tag's "name=value"; for as long as the meter lives */
	struct balance_meter *balance; /* of BUDGET_BALANCE, instead of a meter and its limits */
	struct reservation *kept;      /* the balance's, as a meter has one */
	const struct budget_settings *settings; /* for its bounds by model; NULL: it has none */
};

const char *budget_window_name(enum budget_window window);

/*
 * A moment is a quarter of an hour, which is fine enough for every zone's midnight: the day since 1970 (UTC), with the
 * quarter of that day in the top byte. So a day's number is its first moment.
 */
enum { BUDGET_QUARTERS_A_DAY = 96, BUDGET_DAY_BITS = 24 };
#define BUDGET_QUARTER_NS (NS_PER_DAY / BUDGET_QUARTERS_A_DAY)

static inline uint32_t budget_moment(uint64_t wall_ns)
{
	return (uint32_t)(wall_ns / NS_PER_DAY | wall_ns % NS_PER_DAY / BUDGET_QUARTER_NS << BUDGET_DAY_BITS);
}

static inline uint32_t budget_utc_day(uint32_t moment)
{
	return moment & ((1u << BUDGET_DAY_BITS) - 1);
}

static inline uint32_t budget_quarter(uint32_t moment) /* since 1970 */
{
	return budget_utc_day(moment) * BUDGET_QUARTERS_A_DAY + (moment >> BUDGET_DAY_BITS);
}

static inline const struct budget_calendar *budget_calendar_of(const struct budget_meter *meter)
{
	return meter->calendar ? atomic_load_explicit(meter->calendar, memory_order_acquire) : NULL;
}

uint32_t budget_calendar_day(const struct budget_calendar *calendar, enum budget_window window, uint32_t moment);

/* A day, in the meter's zone, of the window that the moment lies in. */
static inline uint32_t budget_day(const struct budget_meter *meter, enum budget_window window, uint32_t moment)
{
	const struct budget_calendar *calendar = budget_calendar_of(meter);

	return calendar ? budget_calendar_day(calendar, window, moment) : budget_utc_day(moment);
}

/* The number of the window that a day (since 1970) lies in, that window's first day, and the next one's. */
uint32_t budget_period(enum budget_window window, uint32_t day);
uint32_t budget_first_day(enum budget_window window, uint32_t day);
uint32_t budget_next_day(enum budget_window window, uint32_t day);

static inline uint32_t budget_period_at(const struct budget_meter *meter, enum budget_window window, uint32_t moment)
{
	return budget_period(window, budget_day(meter, window, moment));
}

/* Returns the cluster's share of the period's account. NULL: there is no cluster, or it has another period's. */
static inline const struct escrow_share *budget_share_of(
	const struct budget_meter *meter, enum budget_window window, uint32_t period)
{
	const struct escrow_share *share = meter->shares ? &meter->shares[2 * window + (period & 1)] : NULL;

	return share && budget_period(window, share->first_day) == period ? share : NULL;
}

/* Any thread. The period is read twice, so that no other period's amount is taken. */
static inline int64_t budget_forgiven_nusd(
	const struct budget_accounts *accounts, enum budget_window window, uint32_t period)
{
	int64_t nusd = accounts->forgiven_period[window] == period ? accounts->forgiven_nusd[window] : 0;

	return nusd && accounts->forgiven_period[window] == period ? nusd : 0;
}

void budget_forgive(struct budget_accounts *accounts, enum budget_window window, uint32_t period, int64_t nusd);

/* Any thread, as budget_forgiven_nusd(), of which it is a part. */
static inline int64_t budget_released_nusd(const struct budget_meter *meter, enum budget_window window, uint32_t period)
{
	int64_t nusd = meter->released_period[window] == period ? meter->released_nusd[window] : 0;

	return nusd && meter->released_period[window] == period ? nusd : 0;
}

/* Each takes all that was released so far. The caller raises what the budget's accounts have forgiven afterwards. */
void budget_release(struct budget_meter *meter, enum budget_window window, uint32_t period, int64_t nusd);
void balance_release(struct balance_meter *balance, int64_t nusd);

/* The most that the period's account may come to: the limit, and what was forgiven. The window must be limited. */
static inline int64_t budget_ceiling_nusd(const struct budget_scope *scope, enum budget_window window, uint32_t period)
{
	return add_nusd(scope->limits_nusd[window], budget_forgiven_nusd(scope->meter->accounts, window, period));
}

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
	int64_t forgiven_nusd; /* a part of both limit_nusd and used_nusd; released money counts as used */
	int64_t batches_nusd;  /* the part of reserved_nusd that a cluster's batches are known to hold */
	bool is_passing;       /* only reservations keep the call out of this account */
	bool is_for_unaccounted; /* the call would fit but for the unaccounted money */
};

static inline int64_t budget_refusal_unspent_nusd(const struct budget_refusal *refusal)
{
	return refusal->limit_nusd - add_nusd(refusal->used_nusd, refusal->lost_nusd);
}

/* Whether it lasts, and half of the budget is gone. Before that, a refusal only says that a call is large. */
static inline bool budget_refusal_is_alarming(const struct budget_refusal *refusal)
{
	int64_t gone_nusd = add_nusd(refusal->used_nusd, refusal->lost_nusd);

	return !refusal->is_passing && gone_nusd - refusal->forgiven_nusd >= refusal->limit_nusd - gone_nusd;
}

/* Whether so much more fits into every account; else *refusal. Changes nothing. */
bool budget_fits(
	const struct budget_scope *scopes, unsigned count, uint32_t moment, int64_t nusd, struct budget_refusal *refusal);

/* Empties the limited accounts whose window is new. For the owner shard, before another thread reads them. */
void budget_begin_periods(const struct budget_scope *scopes, unsigned count, uint32_t moment);

/* Reserves in any case. False: an account is now over its limit. */
bool budget_reserve(const struct budget_scope *scopes, unsigned count, uint32_t moment, int64_t nusd);

/* Reserves what budget_fits() allowed. False, with nothing reserved: another process has taken the room since. */
[[nodiscard]] bool budget_claim(
	const struct budget_scope *scopes, unsigned count, uint32_t moment, int64_t nusd, struct budget_refusal *refusal);

/* Takes a reservation back, or a part of it, and books what was spent. */
void budget_settle(
	const struct budget_scope *scopes, unsigned count, uint32_t moment, int64_t reserved_nusd, int64_t used_nusd);

struct budget_stream { /* zeroed: nothing is noted */
	struct reservation_stream noted;
	uint32_t places; /* a bit for each scope whose slot has it */
};

/* A later sum takes the place of an earlier one, in whatever order and from whatever thread they come. */
void balance_credit(struct balance_meter *balance, uint64_t number, int64_t credit_nusd);

#endif
