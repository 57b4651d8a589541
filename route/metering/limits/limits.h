/*
 * Limits over all shards. Each workspace has an owner shard, which alone touches the meters of its keys, teams and
 * plan; each client's address has one, and each credential of a provider. A request is admitted there, by a message and
 * its reply, or from a lease that this shard holds (lease.h), without one. On the owner's own shard it is a
 * function call. Nothing here allocates, locks or makes a system call on a request's path: messages lie in their
 * call, or in what a shard keeps for a key.
 *
 * The book keeps what was used, for as long as the process lives; a configuration has a table of what is limited and
 * how. Both are made by the control thread before any shard sees them. The book grows with the keys, teams and
 * workspaces that configurations name, and with a bounded number of end users (user.h).
 */
#ifndef ROUTE_METERING_LIMITS_LIMITS_H
#define ROUTE_METERING_LIMITS_LIMITS_H

#include "core/shard.h"
#include "route/metering/limits/lease.h"
#include "route/metering/limits/rights.h"
#include "route/metering/limits/shard.h"
#include "route/metering/limits/table.h"
#include "route/metering/money/budget_alerts.h"
#include "route/metering/money/budget_recovery.h"
#include "route/metering/money/budget_report.h"
#include "route/metering/money/room.h"
#include "store/ledger.h"

struct limit_book;
struct limit_debtor;
struct store;

/* All that may hold one request, its tags among them. Bounds by model have the places that are left, at least three. */
enum { LIMIT_BUDGETS_MAX = BUDGET_PLACES + TAG_BUDGETS_MAX + 3 };

/* What the requests of a key, of any address, or with one credential are held against. */
struct limit_subject {
	unsigned owner;       /* the shard's index */
	unsigned scope_count; /* this and budget_count 0: nothing is limited */
	unsigned budget_count;
	bool has_budget;          /* some account is limited: what has no bound or no price is refused */
	int64_t per_request_nusd; /* the least of all; -1: none */
	enum budget_place per_request_place;
	uint32_t reserve_output_tokens; /* 0: nobody has set it */
	int64_t unbounded_reserve_nusd; /* the largest of all; 0: nobody has set it */
	uint8_t reserve_unset, reserve_zero; /* a bit for each place with a budget that has not set it, or has 0 */
	const struct key_settings *key;                 /* without an id where keys share the subject */
	const struct workspace_settings *workspace;     /* NULL: unknown */
	struct budget_scope budgets[LIMIT_BUDGETS_MAX]; /* behind those that are counted, the balance */
	bool has_balance;
	const struct limit_balance *balance; /* NULL: has none */
	bool counts_tokens, counts_concurrency;
	uint64_t tokens_least; /* the tightest limit of tokens; 0: none */
	struct limit_scope scopes[LIMIT_PLACES];
	struct limit_debtor *debtors; /* one for each shard; NULL: of addresses, or nothing is limited */
	const char *endpoint;         /* what is called, with limits of its own; NULL: none */
	bool joined;                  /* of more than one key's requests alone: none of it is lent */
	/* The budgets of its workspace's tags, in the settings' order, and which of them hold all its requests. */
	const struct limit_subject *tags;
	uint32_t own_tags;
	bool bounds_models; /* some of its budgets do */
	struct limit_entry *unclaimed_user; /* whose spend a cluster has to be told of (user_spend.h); NULL: none */
};

static inline bool limit_subject_is_limited(const struct limit_subject *subject)
{
	return subject->scope_count || subject->budget_count || subject->has_budget;
}

static inline void limit_note_reserve(
	struct limit_subject *subject, enum budget_place place, const struct budget_settings *budget)
{
	subject->reserve_unset |= (uint8_t)((budget->unbounded_reserve_nusd < 0) << place);
	subject->reserve_zero |= (uint8_t)((budget->unbounded_reserve_nusd == 0) << place);
}

static inline void limit_note_per_request(struct limit_subject *subject, enum budget_place place, int64_t nusd)
{
	if (nusd < 0 || (subject->per_request_nusd >= 0 && subject->per_request_nusd <= nusd))
		return;
	subject->per_request_nusd = nusd;
	subject->per_request_place = place;
}

/* A bit for each place with a budget that refuses a cost without a bound. `default_nusd` is the top-level setting. */
static inline unsigned limit_places_without_reserve(const struct limit_subject *subject, int64_t default_nusd)
{
	return subject->reserve_zero | (default_nusd > 0 ? 0u : subject->reserve_unset);
}

/* What a request whose cost has no bound reserves besides. 0: it is refused. */
static inline int64_t limit_unbounded_reserve_nusd(const struct limit_subject *subject, int64_t default_nusd)
{
	int64_t set_nusd = subject->unbounded_reserve_nusd > 0 ? subject->unbounded_reserve_nusd : 0;

	if (limit_places_without_reserve(subject, default_nusd))
		return 0;
	return default_nusd > set_nusd && (subject->reserve_unset || !set_nusd) ? default_nusd : set_nusd;
}

/* A workspace's balance, and whose it is. */
struct limit_balance {
	const char *workspace;
	unsigned owner; /* the shard's index */
	struct balance_meter *meter;
	struct reservation *kept;     /* NULL: nowhere */
	struct allowance *allowances; /* of the workspace */
	unsigned allowance_count;
};

struct limit_book *limit_book_open(unsigned shard_count); /* NULL when memory is out */
void limit_book_close(struct limit_book *book);           /* after the last shard */

struct limit_accounts *limit_book_accounts(struct limit_book *book);

/*
 * A retired process settles its calls in the shared accounts, but may have no slot for them (store/reservations.h).
 * So the slots of idle accounts are cleared, or the next start would hold those calls as unaccounted. Call it after the
 * shards have stopped, and before the store closes.
 */
void limit_book_clear_idle_slots(const struct limit_book *book);

/*
 * Calls of an endpoint that has limits or a budget are held against those besides the key's own: what both come to, or
 * false when it has none. The owner is asked for each, in one message. `name` is the endpoint's, and outlives the
 * subject.
 */
bool limit_subject_join(struct limit_subject *joined, const struct limit_subject *key,
	const struct limit_subject *endpoint, const char *name);

/* Adds to a subject what such a one has, and nobody else's requests are held against it from then on. */
void limit_subject_add(struct limit_subject *subject, const struct limit_subject *more);
void limit_subject_add_scope(struct limit_subject *subject, struct limit_scope scope);

/*
 * A request has one number of tokens for all scopes of its subject. So where some `tpm` count cache reads and others do
 * not, the latter move to `uncached`, which has nothing else, and `rest` keeps all other limits and the budgets.
 */
bool limit_subject_is_mixed(const struct limit_subject *subject);
void limit_subject_split(const struct limit_subject *mixed, struct limit_subject *rest, struct limit_subject *uncached);
bool limit_subject_skips_cached(const struct limit_subject *subject); /* it has a `tpm`, and none counts cache reads */

/* The subject with those of its bounds by model whose `match` covers a model. False: they find no room. */
typedef bool limit_covers(const void *context, const char *match);
bool limit_subject_bound(
	struct limit_subject *joined, const struct limit_subject *subject, limit_covers *covers, const void *context);

struct budget_scope limit_model_bound(const struct budget_scope *parent, unsigned index); /* of parent->settings */
bool limit_subjects_differ(const struct limit_subject *a, const struct limit_subject *b); /* in their budgets */

/* For receipt.accounts: names the budgets that the store cannot count by their scope and UTC's days alone. */
struct slice limit_subject_accounts(const struct limit_subject *subject, uint64_t names[static LIMIT_BUDGETS_MAX]);

/* A request on its way past its limits; embedded in its call. */
struct limit_request {
	struct letter message;
	struct list waiting;                 /* link of those that wait for a lease which is on its way */
	const struct limit_subject *subject; /* NULL: not limited */
	struct limit_shard *shard;
	struct limit_debtor *debtor; /* NULL: nothing is lent to it */
	struct limit_meter *meter;   /* of an address, which its owner finds */
	uint64_t address;            /* 0: not an address's */
	unsigned owner;
	struct limit_ask ask;
	struct limit_answer answer;
	struct limit_return back;
	void (*decided)(struct limit_request *request); /* when start() returned 0 */
	void (*settled)(struct limit_request *request); /* when settle() returned 0: the message is back */
	bool asked;                                     /* an answer came, or will: until then it is empty */
	bool admitted;                                  /* and has not been settled */
	bool leased;                                    /* from a lease */
	bool has_left;                                  /* see limit_request_leave() */
	struct limit_rights rights;
};

static inline void limit_request_clear(struct limit_request *request)
{
	request->subject = NULL;
	request->asked = request->admitted = request->leased = request->has_left = false;
}

/* `address` says whose (an id of route/control/access/lockout.h) when the subject is that of addresses, else it is 0. */
void limit_request_init(struct limit_request *request, struct limit_shard *shard, const struct limit_subject *subject,
	uint64_t address);

/* request->ask says what for; its lease is decided here. 1: request->answer is there. 0: decided() follows. -EAGAIN:
 * the owner shard has not started yet. */
[[nodiscard]] int limit_request_start(struct limit_request *request, const struct limit_ask *ask);
void limit_count_over_budget(const struct limit_request *request); /* see ask.may_wait_for_money */

/*
 * What an admitted request came to: the tokens and the money used, or, when nothing was done, that it never was. 1:
 * done; 0: the message is under way, and settled() follows.
 */
struct limit_use {
	uint64_t tokens, cached_tokens; /* the second are a part of the first */
	int64_t nusd;
	bool undone, hosted;  /* hosted: the balance pays */
	bool is_exact;        /* its budgets keep `unaccounted_nusd`, as a balance always does */
	uint64_t free_tokens; /* that were drawn from ask.allowance */
	int64_t unaccounted_nusd; /* of the reservation: the provider may have billed it besides */
};
int limit_request_settle(struct limit_request *request, const struct limit_use *use);

/*
 * Takes an admitted request out of its limits of concurrency, before it is settled. `notice` becomes the message, so it
 * must live until settled() if this returns 0. 1: done.
 */
int limit_request_leave(
	struct limit_request *request, struct limit_request *notice, void (*settled)(struct limit_request *notice));

/* Lets an extension exceed the budgets in which its request is alone (route/metering/money/room.h). */
struct lone_claim {
	/* The owner's, in a cluster: what it claims of each account's leases. Nearly all proves that it is alone. */
	int64_t nusd[LIMIT_BUDGETS_MAX][BUDGET_WINDOWS];
};

/* More money for a request that was admitted and has not been settled. Embedded in its call, one at a time. */
struct limit_extension {
	struct letter message;
	const struct limit_subject *subject;
	struct limit_shard *shard;
	int64_t nusd, balance_nusd; /* of its budgets; of the balance */
	int64_t held_nusd;          /* what the request has reserved so far; set with `flexible` or `lone` */
	uint32_t moment;
	bool granted;
	struct budget_refusal refusal;     /* why not, unless it is flexible */
	const struct allowance *allowance; /* of so many tokens what is left is free; NULL: nothing is */
	uint64_t allowance_tokens;         /* of which so many were granted */
	int64_t price_nusd;                /* `nusd` with its free part */
	/* Less than all is welcome too: what is left, which pays for as large a part of the tokens. */
	bool flexible;
	bool has_token_limit;       /* the request's own; it then gets all free tokens that it wants, if they fit */
	struct lone_claim *lone;    /* NULL: it may not run alone. Never with `flexible`, a balance or free tokens */
	bool takes_what_is_near;    /* less is also welcome where the rest stays out of reach; `refusal` then says so */
	uint8_t lowered_count;      /* the owner's: how often the cluster has offered less */
	int64_t reachable_nusd;     /* such an offer lowers it to what the request could hold if it were alone */
	uint64_t priced_tokens;          /* the owner's: what price_nusd pays for; nano-USD if nothing is free */
	void (*decided)(struct limit_extension *extension);  /* when start() returned 0 */
	void (*returned)(struct limit_extension *extension); /* when give_back() returned 0 */
	struct limit_rights rights;
};

/* What a subject's workspace has free of a model in a month; NULL: nothing. */
const struct allowance *limit_allowance_of(const struct limit_subject *subject, const struct model_settings *model);

/* All but message and granted is set; the amounts come back as granted. 1: ->granted says; 0: decided() follows. What is granted belongs to the request's
 * reservation from then on, or is given back. */
[[nodiscard]] int limit_extension_start(struct limit_extension *extension);
int limit_extension_give_back(struct limit_extension *extension); /* 1: done; 0: returned() follows */

/*
 * How many tokens an answer has whose request does not say how many it may: the running mean of such answers to this
 * subject on this shard, and before the first one a part of the limit, at most `reserve`.
 */
uint64_t limit_guess_output(const struct limit_request *request, uint64_t reserve);
void limit_learn_output(struct limit_request *request, uint64_t tokens);

#endif
