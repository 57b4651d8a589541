/* The messages between the shards that ask and the owner shards that decide: see limits.h. */
#include "route/metering/limits/limits.h"

#include "core/kconfig.h"
#include "route/metering/escrow/escrow.h"
#include "route/metering/limits/bind.h"
#include "route/metering/limits/hold.h"
#include "route/metering/limits/unaccounted.h"
#include "route/metering/limits/user_spend.h"

#include <assert.h>
#include <errno.h>

/* An answer of unknown length is taken for a part of its limit, until some have been seen. */
enum { FIRST_GUESS_PART = 16, LEARN_SHIFT = 3 };

static struct limit_shard *owner_of(const struct limit_request *request)
{
	return limit_owner(request->shard, request->owner);
}

/* Its own, or what is kept for a short while for an address. */
static struct limit_debtor *find_debtor(const struct limit_request *request)
{
	const struct limit_shard *own = request->shard;

	return request->address ? limit_book_address_debtor(own->book, own->shard->index, request->address)
				: &request->subject->debtors[own->shard->index];
}

void limit_request_init(
	struct limit_request *request, struct limit_shard *own, const struct limit_subject *subject, uint64_t address)
{
	limit_request_clear(request);
	request->shard = own;
	request->subject = subject;
	request->address = address;
	request->meter = NULL;
	/* Not by the bits that choose its place at the owner. */
	request->owner = address ? (unsigned)((address >> 32) % own->shard_count) : subject->owner;
	request->debtor = subject->debtors || address ? find_debtor(request) : NULL;
}

static struct limit_addresses *addresses_of(const struct limit_request *request)
{
	return &request->shard->book->addresses[request->owner];
}

/* On the owner shard: what it is held against. `meter` is an address's, which is found when it is decided. */
static const struct limit_scope *scopes_of(
	const struct limit_subject *subject, struct limit_meter *meter, struct limit_scope *own)
{
	if (!meter)
		return subject->scopes;
	*own = subject->scopes[0];
	own->meter = meter;
	return own;
}

static void find_meter(struct limit_request *request, struct limit_shard *owner)
{
	uint64_t quiet_ns = limit_addresses_quiet_ns(&request->subject->scopes[0].limits);

	if (!request->address)
		return;
	request->meter =
		limit_addresses_take(addresses_of(request), request->address, quiet_ns, shard_now_ns(owner->shard));
	if (limit_addresses_is_shared(addresses_of(request), request->meter))
		metric_add(&owner->metrics.addresses_shared, 1);
}

/* ---- the decision ---- */

/* As for limits: of the least that is left a 4 * shards-th may be lent. */
static void bound_lease(const struct limit_subject *subject, unsigned shards, struct limit_ask *ask)
{
	int64_t left = budget_room_of(subject->budgets, subject->budget_count, ask->moment).left_nusd;
	int64_t requests = ask->nusd ? (left - ask->nusd) / (4 * (int64_t)shards) / ask->nusd : INT64_MAX;

	if (requests < (int64_t)ask->lease)
		ask->lease = requests > 0 ? (uint32_t)requests : 0;
}

/* Candidates differ in the bounds of their models. A request keeps the subject of the one that is chosen. */
static const struct limit_subject *hold_against(struct limit_request *request, const struct limit_price *price)
{
	if (price->subject)
		request->subject = price->subject;
	return request->subject;
}

/* The first candidate that every account has room for; the refusal of the first of all, when none has. */
static bool choose_price(struct limit_request *request, struct budget_refusal *refusal, unsigned *chosen)
{
	struct limit_ask *ask = &request->ask;
	struct budget_refusal other;

	for (unsigned i = 0; i < ask->price_count; i++) {
		const struct limit_price *price = &ask->prices[i];
		const struct limit_subject *subject = hold_against(request, price);
		uint64_t free_tokens = price->tokens;
		int64_t nusd = price->nusd;

		if (price->allowance)
			limit_allowance_draw(price->allowance, ask->moment, &free_tokens, &nusd);
		if (!budget_fits(subject->budgets, limit_budget_count(subject, price->hosted), ask->moment, nusd,
			    i ? &other : refusal))
			continue;
		ask->nusd = nusd;
		ask->allowance = price->allowance;
		ask->allowance_tokens = price->allowance ? free_tokens : 0;
		ask->hosted = price->hosted;
		*chosen = i;
		return true;
	}
	return ask->price_count == 0;
}

static bool is_kept_out_by_unaccounted(const struct budget_refusal *refusal, int64_t nusd)
{
	return nusd > budget_refusal_unspent_nusd(refusal) && nusd <= refusal->limit_nusd - refusal->used_nusd;
}

static void refuse_over_budget(struct limit_request *request, struct limit_shard *owner)
{
	struct limit_answer *answer = &request->answer;

	answer->admitted = false;
	answer->over_budget = true;
	if (request->ask.price_count)
		hold_against(request, &request->ask.prices[0]);
	for (unsigned i = 0; answer->budget.reserved_nusd > 0 && i < request->ask.price_count; i++)
		answer->budget.is_passing |= request->ask.prices[i].nusd <= budget_refusal_unspent_nusd(&answer->budget);
	answer->budget.is_for_unaccounted = is_kept_out_by_unaccounted(&answer->budget, request->ask.nusd);
	if (CONFIG(CLUSTER) && owner->clustered)
		limit_rights_refused(&request->rights, request->subject, &answer->budget, request->ask.nusd);
	else
		owner->hooks->budgets_changed(owner, request->subject, request->ask.moment, &answer->budget);
	answer->lease_requests = 0;
}

/* By budgets and limits at once: refused by one of them, a request leaves no trace in any. */
static void admit(struct limit_request *request, struct limit_shard *owner, unsigned chosen, uint32_t lease)
{
	const struct limit_subject *subject = request->subject;
	struct limit_answer *answer = &request->answer;
	struct limit_time time = limit_time_of(owner);
	struct limit_scope own;
	struct limit_ask ask;
	unsigned count;
	int64_t claimed_nusd, kept_nusd;

	find_meter(request, owner);
	ask = request->ask;
	count = limit_budget_count(subject, ask.hosted);
	ask.lease = ask.hosted ? 0 : lease; /* a balance is never lent */
	if (ask.lease && subject->budget_count)
		bound_lease(subject, owner->shard_count, &ask);
	claimed_nusd = count ? ask.nusd * (1 + (int64_t)ask.lease) : 0;
	if (count && !budget_claim(subject->budgets, count, ask.moment, claimed_nusd, &answer->budget)) {
		refuse_over_budget(request, owner);
		return;
	}
	limit_decide(scopes_of(subject, request->meter, &own), subject->scope_count, owner->shard_count, &time, &ask,
		answer);
	answer->chosen = chosen;
	if (answer->admitted && ask.allowance)
		allowance_reserve(ask.allowance, ask.moment, ask.allowance_tokens);
	if (!count)
		return;
	answer->lease_nusd = answer->admitted ? ask.nusd * (int64_t)answer->lease_requests : 0;
	kept_nusd = answer->admitted ? ask.nusd + answer->lease_nusd : 0;
	if (kept_nusd < claimed_nusd)
		budget_settle(subject->budgets, count, ask.moment, claimed_nusd - kept_nusd, 0);
	assert(kept_nusd <= claimed_nusd); /* the request and its lease get only money that is reserved */
	if (CONFIG(CLUSTER) && subject->unclaimed_user && kept_nusd)
		user_reports_note_spend(owner->book, subject->unclaimed_user);
}

static void on_decision_reply(struct letter *message);

static void reply_decision(struct limit_request *request, struct limit_shard *owner)
{
	shard_send(request->shard->shard, &request->message, on_decision_reply, owner->shard);
}

/* ---- the decision in a cluster: as choose_price(), but a candidate may have to wait for rights ---- */

static int take_rights(struct limit_request *request)
{
	const struct limit_price *price = &request->ask.prices[request->answer.chosen];
	struct limit_rights *rights = &request->rights;

	rights->subject = hold_against(request, price);
	rights->nusd = price->nusd;
	rights->balance_nusd = price->hosted ? price->nusd : 0;
	rights->allowance = price->allowance;
	rights->tokens = price->tokens;
	rights->lease = price->hosted ? 0 : request->ask.lease;
	rights->refusal = &request->answer.budget;
	rights->is_fallback = request->answer.chosen > 0;
	return limit_rights_take(rights);
}

/* Admits a later candidate, and keeps in the answer why the first was refused. */
static void admit_fallback(struct limit_request *request)
{
	const struct budget_refusal refusal = request->answer.budget;

	admit(request, request->rights.owner, request->answer.chosen, request->rights.lease);
	if (request->answer.admitted)
		request->answer.budget = refusal;
}

/* Goes on from a candidate's verdict. False: another one waits. */
static bool use_rights(struct limit_request *request)
{
	struct limit_rights *rights = &request->rights;
	struct limit_ask *ask = &request->ask;

	while (!rights->granted) {
		if (++request->answer.chosen == ask->price_count) {
			request->answer.chosen = 0;
			refuse_over_budget(request, rights->owner);
			return true;
		}
		if (take_rights(request) == 0)
			return false;
	}
	ask->nusd = rights->nusd;
	ask->allowance = rights->allowance;
	ask->allowance_tokens = rights->tokens;
	ask->hosted = ask->prices[request->answer.chosen].hosted;
	if (request->answer.chosen)
		admit_fallback(request);
	else
		admit(request, rights->owner, 0, rights->lease);
	limit_rights_end(rights);
	return true;
}

static void on_rights(struct limit_rights *rights)
{
	struct limit_request *request = container_of(rights, struct limit_request, rights);

	if (use_rights(request))
		reply_decision(request, rights->owner);
}

/* False: it waits for another node, and is then answered by a message, also on the owner's own shard. */
static bool decide(struct limit_request *request, struct limit_shard *owner)
{
	unsigned chosen = 0;

	assert_on_shard(owner->shard);
	limit_holds_follow(owner, request->ask.moment);
	if (CONFIG(CLUSTER) && owner->clustered && request->ask.price_count) {
		limit_rights_init(&request->rights, owner, request->subject, request->ask.moment, on_rights);
		return take_rights(request) && use_rights(request);
	}
	if (choose_price(request, &request->answer.budget, &chosen))
		admit(request, owner, chosen, request->ask.lease);
	else
		refuse_over_budget(request, owner);
	return true;
}

/* ---- asking ---- */

void limit_count_over_budget(const struct limit_request *request)
{
	const struct budget_refusal *refusal = &request->answer.budget;

	if (refusal->cause != BUDGET_SPENT)
		metric_add(&request->shard->metrics.unreachable, 1);
	else if (refusal->place == BUDGET_BALANCE)
		metric_add(&request->shard->metrics.balance_refusals, 1);
	else
		metric_add(&request->shard->metrics.budget_refusals[refusal->place][refusal->window], 1);
}

static void note(struct limit_request *request)
{
	request->admitted = request->answer.admitted;
	if (request->admitted || (request->answer.over_budget && request->ask.may_wait_for_money))
		return;
	if (request->answer.over_budget)
		limit_count_over_budget(request);
	else if (request->answer.place == LIMIT_CREDENTIAL)
		metric_add(&request->shard->metrics.credentials_limited, 1);
	else if (!request->ask.may_wait)
		metric_add(&request->shard->metrics.refusals[request->answer.kind], 1);
}

static void wake(struct limit_debtor *debtor);

static void on_decision_reply(struct letter *message)
{
	struct limit_request *request = container_of(message, struct limit_request, message);
	struct limit_debtor *debtor = request->ask.lease ? request->debtor : NULL;

	assert_on_shard(request->shard->shard);
	if (debtor)
		limit_lease_keep(request);
	note(request);
	request->decided(request);
	if (debtor)
		wake(debtor);
}

static void ask_at_owner(struct letter *message)
{
	struct limit_request *request = container_of(message, struct limit_request, message);
	struct limit_shard *owner = owner_of(request);

	if (decide(request, owner))
		reply_decision(request, owner);
}

/* A balance is never lent, nor what more than the key has a part in. */
static bool is_lent(const struct limit_request *request)
{
	return request->debtor && !request->subject->counts_concurrency && !request->ask.hosted &&
	       !request->subject->joined;
}

static bool take_from_lease(struct limit_request *request)
{
	struct limit_debtor *debtor = request->debtor;
	struct shard *shard = request->shard->shard;

	request->ask.lease = 0;
	if (!is_lent(request))
		return false;
	if (debtor->subject != request->subject && limit_lease_holds(&debtor->lease))
		limit_lease_give(debtor); /* another configuration's, which may count other things */
	if (limit_lease_take(&debtor->lease, shard_now_ns(shard), &request->ask, &request->answer)) {
		request->meter = request->address ? debtor->scopes[0].meter : NULL;
		return true;
	}
	if (!debtor->lease.requests && limit_lease_holds(&debtor->lease))
		limit_lease_give(debtor);
	request->ask.lease = limit_lease_wish(&debtor->lease, shard_now_ns(shard));
	if (debtor->returning)
		request->ask.lease = 0;
	if (request->ask.lease) {
		debtor->lease.asked = true;
		debtor->waiting_max = request->ask.lease;
		debtor->asked_subject = request->subject;
	}
	return false;
}

static void ask_owner(struct limit_request *request)
{
	struct limit_shard *own = request->shard;

	metric_add(&own->metrics.messages, 1);
	shard_send(owner_of(request)->shard, &request->message, ask_at_owner, own->shard);
}

/* A lease is on its way, which was asked for before this request could be: it is there sooner than an answer would be.
 */
static bool wait_for_lease(struct limit_request *request)
{
	struct limit_debtor *debtor = request->debtor;

	if (!is_lent(request) || !debtor->lease.asked || request->ask.lease || debtor->waiting_max == 0 ||
		debtor->asked_subject != request->subject)
		return false;
	debtor->waiting_max--;
	list_append(&debtor->waiting, &request->waiting);
	return true;
}

/* The lease is there: what it has no room for asks by itself. */
static void wake(struct limit_debtor *debtor)
{
	struct list *first;

	debtor->waiting_max = 0; /* nobody joins them from here on */
	while ((first = list_take_first(&debtor->waiting))) {
		struct limit_request *request = container_of(first, struct limit_request, waiting);

		request->leased = take_from_lease(request);
		if (!request->leased) {
			ask_owner(request);
			continue;
		}
		metric_add(&request->shard->metrics.leased, 1);
		note(request);
		request->decided(request);
	}
}

/*
 * A busy shard reads its sockets before its mailbox, so a client's request can overtake the settlement of its last one.
 * A request that is refused for concurrency therefore asks again behind the letters that wait.
 */
static bool may_have_overtaken(const struct limit_request *request)
{
	const struct limit_answer *answer = &request->answer;

	return !answer->admitted && !answer->over_budget && answer->kind == LIMIT_CONCURRENCY &&
	       atomic_load(&request->shard->shard->mailbox.posted);
}

int limit_request_start(struct limit_request *request, const struct limit_ask *ask)
{
	struct limit_shard *own = request->shard, *owner = owner_of(request);

	request->ask = *ask;
	request->ask.lease = 0;
	request->answer = (struct limit_answer){.admitted = false};
	if (!owner)
		return -EAGAIN;
	request->asked = true;
	if (owner == own) {
		if (!decide(request, owner))
			return 0;
		if (may_have_overtaken(request)) {
			ask_owner(request);
			return 0;
		}
		note(request);
		return 1;
	}
	request->leased = take_from_lease(request);
	if (request->leased) {
		metric_add(&own->metrics.leased, 1);
		note(request);
		return 1;
	}
	if (!wait_for_lease(request))
		ask_owner(request);
	return 0;
}

/* ---- the settlement ---- */

static void settle_money(
	struct limit_shard *owner, const struct limit_subject *subject, const struct limit_return *back)
{
	const struct budget_scope *balance = &subject->budgets[subject->budget_count];

	assert(!back->allowance || back->free_used_tokens <= back->free_reserved_tokens);
	for (unsigned i = 0; back->lost_nusd && i < subject->budget_count; i++) {
		budget_lose(&subject->budgets[i], back->budget_moment, back->lost_nusd);
		limit_watch(owner->book, subject->budgets[i].meter);
	}
	if (back->balance_lost_nusd && subject->has_balance)
		budget_lose(balance, back->budget_moment, back->balance_lost_nusd);
	budget_settle(subject->budgets, subject->budget_count, back->budget_moment, back->reserved_nusd, back->used_nusd);
	if (back->hosted && subject->has_balance)
		budget_settle(balance, 1, back->budget_moment, back->balance_reserved_nusd, back->balance_used_nusd);
	if (back->allowance)
		allowance_settle(back->allowance, back->budget_moment, back->free_reserved_tokens, back->free_used_tokens);
	if ((back->used_nusd || back->balance_used_nusd) && !owner->clustered)
		owner->hooks->budgets_changed(owner, subject, back->budget_moment, NULL);
	if (CONFIG(CLUSTER) && subject->unclaimed_user)
		user_reports_note_spend(owner->book, subject->unclaimed_user);
}

void limit_settle_at(struct limit_shard *owner, const struct limit_subject *subject, struct limit_meter *meter,
	uint64_t address, const struct limit_return *back)
{
	const struct limit_addresses *addresses = address ? &owner->book->addresses[owner->shard->index] : NULL;
	struct limit_time time = limit_time_of(owner);
	struct limit_scope own;

	assert_on_shard(owner->shard);
	if (address && !limit_addresses_has(addresses, meter, address))
		return; /* it was quiet for so long that its place is another's, and its count forgotten */
	limit_give_back(scopes_of(subject, meter, &own), subject->scope_count, &time, back);
	settle_money(owner, subject, back);
}

static void on_settlement_reply(struct letter *message)
{
	struct limit_request *request = container_of(message, struct limit_request, message);

	request->settled(request);
}

static void settle_at_owner(struct letter *message)
{
	struct limit_request *request = container_of(message, struct limit_request, message);
	struct limit_shard *owner = owner_of(request);

	limit_settle_at(owner, request->subject, request->meter, request->address, &request->back);
	shard_send(request->shard->shard, message, on_settlement_reply, owner->shard);
}

static struct limit_return return_of(const struct limit_request *request, const struct limit_use *use)
{
	const struct limit_subject *subject = request->subject;
	uint64_t reserved = subject->counts_tokens ? request->ask.tokens : 0;
	uint64_t used = subject->counts_tokens && !use->undone ? use->tokens : 0;

	return (struct limit_return){.debited_ns = request->answer.debited_ns,
		.day = request->answer.day,
		.requests = use->undone,
		.tokens = reserved > used ? reserved - used : 0,
		.excess_tokens = used > reserved ? used - reserved : 0,
		.ended = subject->counts_concurrency && !request->has_left,
		.reserved_nusd = limit_budget_count(subject, request->ask.hosted) ? request->ask.nusd : 0,
		.used_nusd = subject->budget_count && !use->undone ? use->nusd : 0,
		.budget_moment = request->ask.moment,
		.hosted = request->ask.hosted,
		.balance_reserved_nusd = limit_ask_balance_nusd(&request->ask),
		.balance_used_nusd = use->hosted && !use->undone ? use->nusd : 0,
		.lost_nusd = use->is_exact ? use->unaccounted_nusd : 0,
		.balance_lost_nusd = use->hosted ? use->unaccounted_nusd : 0,
		.allowance = request->ask.allowance,
		.free_reserved_tokens = request->ask.allowance ? request->ask.allowance_tokens : 0,
		.free_used_tokens = use->undone ? 0 : use->free_tokens};
}

/* Whether the owner has to hear of it. */
static bool tells_anything(const struct limit_return *back)
{
	return back->requests || back->tokens || back->excess_tokens || back->ended || back->reserved_nusd ||
	       back->used_nusd || back->balance_used_nusd || back->free_reserved_tokens;
}

int limit_request_settle(struct limit_request *request, const struct limit_use *use)
{
	struct limit_shard *owner = owner_of(request), *own = request->shard;

	assert(request->admitted);
	request->admitted = false;
	request->back = return_of(request, use);
	if (!tells_anything(&request->back))
		return 1;
	if (owner == own) {
		limit_settle_at(owner, request->subject, request->meter, request->address, &request->back);
		return 1;
	}
	if (request->leased && limit_owe(request))
		return 1;
	metric_add(&own->metrics.messages, 1);
	shard_send(owner->shard, &request->message, settle_at_owner, own->shard);
	return 0;
}

int limit_request_leave(
	struct limit_request *request, struct limit_request *notice, void (*settled)(struct limit_request *notice))
{
	*notice = *request;
	notice->ask = (struct limit_ask){.moment = request->ask.moment};
	notice->settled = settled;
	request->has_left = true;
	return limit_request_settle(notice, &(struct limit_use){0});
}

/* ---- answers of unknown length ---- */

uint64_t limit_guess_output(const struct limit_request *request, uint64_t reserve)
{
	uint64_t learned = request->debtor ? request->debtor->learned_output : 0,
		 first = request->subject->tokens_least / FIRST_GUESS_PART;

	if (learned)
		return learned;
	return first < reserve ? first : reserve;
}

void limit_learn_output(struct limit_request *request, uint64_t tokens)
{
	uint64_t none = 0, *learned = request->debtor ? &request->debtor->learned_output : &none;

	if (*learned == 0)
		*learned = tokens;
	else
		*learned = ((*learned << LEARN_SHIFT) - *learned + tokens + (1 << LEARN_SHIFT) - 1) >> LEARN_SHIFT;
}
