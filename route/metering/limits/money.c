/* Money between shards besides a request's own: more for a longer answer or another model. */
#include "route/metering/limits/book.h"

#include "core/kconfig.h"
#include "route/metering/escrow/escrow.h"
#include "route/metering/limits/hold.h"

#include <assert.h>
#include <sys/param.h>

enum { OFFERS_TAKEN = 3 }; /* Another account may offer still less, and other nodes' calls may come first. */

/* ---- less than what is wanted ---- */

/* Lowers the amounts to so many of the tokens. The price is a difference of rounded ones, so it may be 1 too low. */
static void keep_tokens(struct limit_extension *extension, uint64_t tokens)
{
	if (tokens < extension->priced_tokens) {
		int64_t nusd = allowance_rest_nusd(
			extension->price_nusd + 1, extension->priced_tokens, extension->priced_tokens - tokens);

		extension->price_nusd = MIN(nusd, extension->price_nusd);
		extension->priced_tokens = tokens;
	}
	extension->nusd = extension->price_nusd;
	extension->balance_nusd = extension->balance_nusd ? extension->nusd : 0;
	extension->allowance_tokens = extension->priced_tokens;
}

static uint64_t tokens_paid_by(const struct limit_extension *extension, int64_t nusd)
{
	return (uint64_t)((unsigned __int128)extension->priced_tokens * (uint64_t)MAX(nusd, 0) /
			  (uint64_t)(extension->price_nusd + 1));
}

/* No call waits for free tokens, so one whose output has no end leaves most of them to the others. */
static uint64_t free_tokens_for(const struct limit_extension *extension)
{
	enum { FREE_PARTS = 4 };
	uint64_t left = extension->allowance ? allowance_left(extension->allowance, extension->moment) : 0;
	uint64_t wanted = extension->priced_tokens;

	return extension->has_token_limit && wanted <= left ? wanted : MIN(wanted, left / FREE_PARTS);
}

static bool waits_for_most(const struct limit_extension *extension, int64_t left_nusd, int64_t idle_nusd)
{
	return !extension->allowance &&
	       budget_waits_for_most(left_nusd, idle_nusd, extension->held_nusd, extension->nusd);
}

static void take_what_is_left(struct limit_extension *extension, bool is_clustered)
{
	const struct limit_subject *subject = extension->subject;
	unsigned count = limit_budget_count(subject, extension->balance_nusd > 0);
	const struct budget_room room = budget_room_of(subject->budgets, count, extension->moment);
	int64_t left_nusd =
		is_clustered && waits_for_most(extension, room.left_nusd, room.idle_nusd) ? 0 : room.left_nusd;
	uint64_t free_tokens;

	extension->priced_tokens = extension->allowance ? extension->allowance_tokens : (uint64_t)extension->price_nusd;
	free_tokens = free_tokens_for(extension);
	if (free_tokens < extension->priced_tokens &&
		left_nusd < allowance_rest_nusd(extension->price_nusd, extension->priced_tokens, free_tokens))
		keep_tokens(extension, free_tokens + tokens_paid_by(extension, left_nusd));
}

/* The cluster could not give what this node took to be left. */
static void take_offer(struct limit_extension *extension)
{
	int64_t spare_nusd = MAX(extension->rights.spare, 0);
	int64_t passing_nusd = extension->refusal.reserved_nusd - extension->refusal.batches_nusd;

	extension->reachable_nusd = MIN(extension->reachable_nusd, add_nusd(spare_nusd, passing_nusd));
	if (extension->refusal.cause == BUDGET_SPENT &&
		waits_for_most(extension, spare_nusd, extension->reachable_nusd))
		spare_nusd = 0;
	keep_tokens(extension, extension->rights.tokens + tokens_paid_by(extension, spare_nusd));
	extension->flexible = ++extension->lowered_count < OFFERS_TAKEN;
}

/* ---- a request that may run alone, in a cluster ---- */

static void set_lone_claims(struct limit_extension *extension)
{
	const struct limit_subject *subject = extension->subject;
	struct lone_claim *lone = extension->lone;

	for (unsigned i = 0; i < subject->budget_count; i++)
		for (enum budget_window window = 0; window < BUDGET_WINDOWS; window++)
			if (subject->budgets[i].limits_nusd[window] >= 0)
				lone->nusd[i][window] = budget_lone_claim_nusd(
					budget_window_idle_nusd(&subject->budgets[i], window, extension->moment),
					extension->held_nusd, extension->nusd);
	extension->rights.lone = lone;
}

/* Only a refusal tells of other nodes' batches and latest spend. False: it leaves the claim as it was. */
static bool lower_lone_claim(struct limit_extension *extension)
{
	const struct budget_refusal *refusal = &extension->refusal;
	struct lone_claim *lone = extension->lone;
	int64_t nusd = budget_lone_claim_nusd(budget_refusal_idle_nusd(refusal), extension->held_nusd, extension->nusd);

	if (refusal->cause != BUDGET_SPENT || extension->lowered_count++ == OFFERS_TAKEN)
		return false;
	for (unsigned i = 0; i < extension->subject->budget_count; i++)
		if (extension->subject->budgets[i].meter == refusal->meter && nusd < lone->nusd[i][refusal->window]) {
			lone->nusd[i][refusal->window] = nusd;
			return true;
		}
	return false;
}

/* ---- more money for a request ---- */

static struct limit_shard *extension_owner(const struct limit_extension *extension)
{
	return limit_owner(extension->shard, extension->subject->owner);
}

static void reserve(struct limit_extension *extension)
{
	const struct limit_subject *subject = extension->subject;
	const struct budget_scope *balance = &subject->budgets[subject->budget_count];
	unsigned balances = extension->balance_nusd > 0 && subject->has_balance;
	struct budget_refusal *refusal = &extension->refusal;

	if (extension->lone) {
		extension->granted = budget_claim_alone(subject->budgets, subject->budget_count, extension->moment,
			extension->held_nusd, extension->nusd, refusal);
		return;
	}
	if (extension->allowance && balances)
		extension->balance_nusd = extension->nusd;
	extension->granted =
		budget_fits(subject->budgets, subject->budget_count, extension->moment, extension->nusd, refusal) &&
		budget_fits(balance, balances, extension->moment, extension->balance_nusd, refusal);
	if (!extension->granted)
		return;
	extension->granted =
		budget_claim(subject->budgets, subject->budget_count, extension->moment, extension->nusd, refusal);
	if (!extension->granted)
		return;
	extension->granted = budget_claim(balance, balances, extension->moment, extension->balance_nusd, refusal);
	if (!extension->granted)
		budget_settle(subject->budgets, subject->budget_count, extension->moment, extension->nusd, 0);
	else if (extension->allowance)
		allowance_reserve(extension->allowance, extension->moment, extension->allowance_tokens);
}

static void shrink(struct limit_extension *extension)
{
	const struct limit_subject *subject = extension->subject;

	assert(extension->granted); /* only a reservation is given back, and only once */
	extension->granted = false;
	budget_settle(subject->budgets, subject->budget_count, extension->moment, extension->nusd, 0);
	if (subject->has_balance)
		budget_settle(&subject->budgets[subject->budget_count], 1, extension->moment, extension->balance_nusd, 0);
	if (extension->allowance)
		allowance_settle(extension->allowance, extension->moment, extension->allowance_tokens, 0);
}

static void on_extension_reply(struct letter *message)
{
	struct limit_extension *extension = container_of(message, struct limit_extension, message);

	extension->decided(extension);
}

static void reply_extension(struct limit_extension *extension)
{
	shard_send(extension->shard->shard, &extension->message, on_extension_reply, extension_owner(extension)->shard);
}

static void use_rights(struct limit_extension *extension)
{
	extension->granted = extension->rights.granted;
	if (!extension->granted)
		return;
	extension->nusd = extension->rights.nusd;
	extension->allowance_tokens = extension->rights.tokens;
	reserve(extension);
	limit_rights_end(&extension->rights);
}

/* 1: rights.granted says; 0: rights.done() follows. */
static int take_rights(struct limit_extension *extension)
{
	struct limit_rights *rights = &extension->rights;

	rights->nusd = extension->nusd;
	rights->balance_nusd = extension->subject->has_balance ? extension->balance_nusd : 0;
	rights->allowance = extension->allowance;
	rights->tokens = extension->allowance ? extension->allowance_tokens : 0;
	rights->lease = 0;
	rights->refusal = &extension->refusal;
	return limit_rights_take(rights);
}

/*
 * A lost node's leases stay out of reach until the window ends. Where they are the smaller part of what is left, the
 * budget is low with or without them, and a retry would only get another 503.
 */
static bool is_budget_low(const struct limit_extension *extension)
{
	const struct budget_refusal *refusal = &extension->refusal;
	int64_t left_nusd = budget_refusal_unspent_nusd(refusal) - refusal->reserved_nusd;

	return refusal->cause == BUDGET_SPENT ||
	       (extension->rights.verdict == ESCROW_ELSEWHERE && extension->rights.spare > left_nusd / 2);
}

/* Goes on from the cluster's verdict. False: it waits for another verdict. */
static bool conclude(struct limit_extension *extension)
{
	while (!extension->rights.granted && extension->lone && lower_lone_claim(extension))
		if (take_rights(extension) == 0)
			return false;
	while (!extension->rights.granted && extension->flexible && extension->priced_tokens) {
		if (is_budget_low(extension))
			extension->refusal.cause = BUDGET_SPENT;
		else if (!extension->takes_what_is_near || !extension->rights.stays_out_of_reach)
			break;
		take_offer(extension);
		if (extension->priced_tokens && take_rights(extension) == 0)
			return false;
	}
	use_rights(extension);
	return true;
}

static void on_rights(struct limit_rights *rights)
{
	struct limit_extension *extension = container_of(rights, struct limit_extension, rights);

	if (conclude(extension))
		reply_extension(extension);
}

/* False: it waits for another node, and is then answered by a message. */
static bool extend(struct limit_extension *extension)
{
	struct limit_shard *owner = extension_owner(extension);

	assert_on_shard(owner->shard);
	limit_holds_follow(owner, extension->moment);
	extension->lowered_count = 0;
	if (extension->flexible) {
		take_what_is_left(extension, owner->clustered);
		extension->granted = false;
		if (!extension->priced_tokens)
			return true;
	}
	if (CONFIG(CLUSTER) && owner->clustered) {
		limit_rights_init(&extension->rights, owner, extension->subject, extension->moment, on_rights);
		if (extension->lone)
			set_lone_claims(extension);
		return take_rights(extension) && conclude(extension);
	}
	if (extension->allowance)
		limit_allowance_draw(
			extension->allowance, extension->moment, &extension->allowance_tokens, &extension->nusd);
	reserve(extension);
	return true;
}

static void extend_at_owner(struct letter *message)
{
	struct limit_extension *extension = container_of(message, struct limit_extension, message);

	if (extend(extension))
		reply_extension(extension);
}

static void on_extension_back_reply(struct letter *message)
{
	struct limit_extension *extension = container_of(message, struct limit_extension, message);

	assert_on_shard(extension->shard->shard);
	extension->returned(extension);
}

static void shrink_at_owner(struct letter *message)
{
	struct limit_extension *extension = container_of(message, struct limit_extension, message);

	assert_on_shard(extension_owner(extension)->shard);
	shrink(extension);
	shard_send(extension->shard->shard, message, on_extension_back_reply, extension_owner(extension)->shard);
}

/* 1: done here; 0: `open` does it on the owner shard. */
static int run_at_owner(struct limit_extension *extension, void (*open)(struct letter *message))
{
	struct limit_shard *own = extension->shard, *owner = extension_owner(extension);

	if (owner == own)
		return 1;
	metric_add(&own->metrics.messages, 1);
	shard_send(owner->shard, &extension->message, open, own->shard);
	return 0;
}

int limit_extension_start(struct limit_extension *extension)
{
	/* These are differences of prices, which a request can push to their ceiling. */
	extension->price_nusd = extension->nusd = MAX(extension->nusd, 0);
	extension->balance_nusd = MAX(extension->balance_nusd, 0);
	if (run_at_owner(extension, extend_at_owner) == 0)
		return 0;
	return extend(extension);
}

int limit_extension_give_back(struct limit_extension *extension)
{
	if (run_at_owner(extension, shrink_at_owner) == 0)
		return 0;
	shrink(extension);
	return 1;
}
