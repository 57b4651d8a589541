/*
 * The memory of budgets, balances and allowances. All processes of a hand-over map one region, and find an account in
 * it by a hash of its name. So the streams of a retired process reserve and settle in the accounts that its successor
 * decides by. Only the serving process adds accounts, in the thread that binds limits; none is ever removed.
 */
#ifndef ROUTE_METERING_LIMITS_ACCOUNTS_H
#define ROUTE_METERING_LIMITS_ACCOUNTS_H

#include "route/metering/money/share.h"

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

enum { LIMIT_ACCOUNTS_MAX = 1 << 20, LIMIT_ACCOUNT_BYTES = 240 };

enum account_kind { ACCOUNT_BUDGET, ACCOUNT_BALANCE, ACCOUNT_ALLOWANCE };

enum account_state {
	ACCOUNT_NEW,     /* zeroed */
	ACCOUNT_STALE,   /* its reservations hold, but the store may know of more spend */
	ACCOUNT_CURRENT, /* the predecessor counted in it until now */
};

struct limit_accounts {
	struct account_region *region; /* NULL: every account is this process's own */
	uint8_t *in_use;               /* a bit for each account of the region */
	struct own_account *own;
	bool with_shares;       /* in a cluster */
	atomic_bool inheriting; /* between a hand-over and this process's first call */
	atomic_bool retired;
	atomic_bool overflowed; /* an account found no room in the region */
};

size_t limit_accounts_region_bytes(void); /* zeroed, it is empty; only pages in use take memory */

/* Makes zeroed `accounts` use the region. Without this call they are private to the process. False: out of memory. */
bool limit_accounts_share(struct limit_accounts *accounts, void *region, bool inheriting);
void limit_accounts_fini(struct limit_accounts *accounts);

/*
 * Finds or creates an account, and returns its LIMIT_ACCOUNT_BYTES, valid until limit_accounts_fini(). Call it once per
 * name and kind. NULL: out of memory.
 */
void *limit_accounts_take(
	struct limit_accounts *accounts, enum account_kind kind, uint64_t name, enum account_state *state);

/* Returns an account's memory in the shared region, or NULL if it is not there. Any thread. */
void *limit_accounts_find(const struct limit_accounts *accounts, enum account_kind kind, uint64_t name);

/*
 * These return the name and the shares of the account at `memory`. In a cluster, an account has a share for each of its
 * windows and periods.
 */
uint64_t limit_accounts_name(const void *memory);
struct escrow_share *limit_accounts_shares(const struct limit_accounts *accounts, void *memory);

/* A retired process asks the serving one for rights. It asks repeatedly, since a want's slot may be taken. */
struct account_want {
	struct escrow_id id;
	uint64_t workspace;
	int64_t limit, amount;
};
void limit_accounts_want(struct limit_accounts *accounts, const struct account_want *want);
void limit_accounts_serve_wants(
	struct limit_accounts *accounts, void (*serve)(void *context, const struct account_want *want), void *context);

/* Tells the successor which accounts are current. */
void limit_accounts_hand_over(struct limit_accounts *accounts);

#endif
