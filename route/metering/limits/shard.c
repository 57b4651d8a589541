/* Leases as a shard holds them: kept until their time is over, then what is left goes back to their owner. */
#include "route/metering/limits/bind.h"

#include <assert.h>

static void on_lease_back_reply(struct letter *message)
{
	container_of(message, struct limit_debtor, message)->returning = false;
}

static void lease_back_at_owner(struct letter *message)
{
	struct limit_debtor *debtor = container_of(message, struct limit_debtor, message);
	struct limit_shard *owner = limit_owner(debtor->shard, debtor->owner);
	struct limit_time time = limit_time_of(owner);

	assert_on_shard(owner->shard);
	limit_give_back(debtor->scopes, debtor->scope_count, &time, &debtor->back);
	for (unsigned i = 0; i < debtor->budget_count; i++)
		budget_settle(&(struct budget_scope){.meter = debtor->budgets[i]}, 1, debtor->back.budget_moment,
			debtor->back.reserved_nusd, 0);
	shard_send(debtor->shard->shard, message, on_lease_back_reply, owner->shard);
}

void limit_lease_give(struct limit_debtor *debtor)
{
	struct limit_shard *own = debtor->shard;
	struct limit_shard *owner = limit_owner(own, debtor->owner);

	assert_on_shard(own->shard);
	list_remove(&debtor->link);
	if (!limit_lease_end(&debtor->lease, &debtor->back))
		return;
	assert(!debtor->returning); /* a lease is asked for only after the previous one was returned */
	debtor->returning = true;
	metric_add(&own->metrics.messages, 1);
	shard_send(owner->shard, &debtor->message, lease_back_at_owner, own->shard);
}

static void leases_expired(struct timer *timer)
{
	struct limit_shard *own = container_of(timer, struct limit_shard, timer);
	struct shard *shard = own->shard;

	while (!list_empty(&own->leases)) {
		struct limit_debtor *debtor = container_of(own->leases.next, struct limit_debtor, link);

		if (debtor->lease.until_ns > shard_now_ns(shard)) {
			timer_arm(&shard->timers, timer, debtor->lease.until_ns);
			return;
		}
		limit_lease_give(debtor);
	}
}

/* ---- what came of them, gathered ---- */

static void on_owed_reply(struct letter *message)
{
	struct limit_debtor *debtor = container_of(message, struct limit_debtor, owed_message);

	assert_on_shard(debtor->shard->shard);
	assert(debtor->telling && debtor->shard->telling > 0);
	debtor->telling = false;
	debtor->shard->telling--;
	debtor->owed = (struct limit_owed){0};
	debtor->shard->hooks->release_table(debtor->table_hold);
}

static void owed_at_owner(struct letter *message)
{
	struct limit_debtor *debtor = container_of(message, struct limit_debtor, owed_message);
	struct limit_shard *owner = limit_owner(debtor->shard, debtor->owed_owner);
	struct limit_return parts[LIMIT_OWED_SECONDS];
	unsigned count = limit_owed_parts(&debtor->owed, parts);

	for (unsigned i = 0; i < count; i++)
		limit_settle_at(owner, debtor->owed_subject, debtor->owed_meter, debtor->address, &parts[i]);
	shard_send(debtor->shard->shard, message, on_owed_reply, owner->shard);
}

static void tell_owner(struct limit_debtor *debtor)
{
	struct limit_shard *own = debtor->shard;

	assert(!debtor->telling && debtor->owed.count > 0); /* its one message is free */
	list_remove(&debtor->owing);
	debtor->telling = true;
	own->telling++;
	metric_add(&own->metrics.messages, 1);
	shard_send(limit_owner(own, debtor->owed_owner)->shard, &debtor->owed_message, owed_at_owner, own->shard);
}

static void owed_for_long(struct timer *timer)
{
	struct limit_shard *own = container_of(timer, struct limit_shard, owed_timer);
	struct shard *shard = own->shard;

	while (!list_empty(&own->owing)) {
		struct limit_debtor *debtor = container_of(own->owing.next, struct limit_debtor, owing);

		if (debtor->owed_since_ns + LIMIT_LEASE_NS > shard_now_ns(shard)) {
			timer_arm(&shard->timers, timer, debtor->owed_since_ns + LIMIT_LEASE_NS);
			return;
		}
		tell_owner(debtor);
	}
}

/* Only the current table can be held until the owner shard has been told. */
static bool is_current(const struct limit_shard *own, const struct limit_subject *subject)
{
	return own->table && limit_table_has(own->table, subject);
}

static void begin_owing(struct limit_debtor *debtor, const struct limit_request *request)
{
	struct limit_shard *own = request->shard;

	debtor->owed_subject = request->subject;
	debtor->owed_meter = request->meter;
	debtor->owed_owner = request->owner;
	debtor->owed_since_ns = shard_now_ns(own->shard);
	debtor->table_hold = own->hooks->hold_table(own);
	list_append(&own->owing, &debtor->owing);
	if (!timer_armed(&own->owed_timer))
		timer_arm(&own->shard->timers, &own->owed_timer, debtor->owed_since_ns + LIMIT_LEASE_NS);
}

bool limit_owe(struct limit_request *request)
{
	struct limit_debtor *debtor = request->debtor;
	bool first = debtor->owed.count == 0;

	if (debtor->telling || debtor->address != request->address)
		return false;
	if (first && !is_current(request->shard, request->subject))
		return false;
	if (!first && (debtor->owed_subject != request->subject || debtor->owed_meter != request->meter))
		return false;
	if (!limit_owed_add(&debtor->owed, &request->back))
		return false;
	if (first)
		begin_owing(debtor, request);
	return true;
}

void limit_shard_open(
	struct limit_shard *own, struct shard *shard, struct limit_book *book, const struct limit_hooks *hooks)
{
	*own = (struct limit_shard){
		.shard = shard, .book = book, .peers = book->shards, .shard_count = book->shard_count, .hooks = hooks};
	own->clustered = book->cluster != NULL;
	list_init(&own->leases);
	list_init(&own->owing);
	list_init(&own->holds);
	timer_init(&own->timer, leases_expired);
	timer_init(&own->owed_timer, owed_for_long);
	atomic_store(&own->peers[shard->index], own);
}

bool limit_shard_idle(const struct limit_shard *own)
{
	return list_empty(&own->leases) && list_empty(&own->owing) && !own->telling;
}

void limit_shard_close(struct limit_shard *own)
{
	atomic_store(&own->peers[own->shard->index], NULL);
}

/* ---- a lease ---- */

void limit_lease_keep(struct limit_request *request)
{
	struct limit_debtor *debtor = request->debtor;
	struct limit_shard *own = request->shard;
	struct shard *shard = request->shard->shard;

	limit_lease_receive(&debtor->lease, &request->ask, &request->answer);
	if (!request->answer.lease_requests)
		return;
	if (!debtor->shard) /* set once: the owner reads it while a message about an earlier lease is out */
		debtor->shard = own;
	debtor->subject = request->subject;
	debtor->owner = request->owner;
	debtor->scope_count = request->subject->scope_count;
	assert(debtor->scope_count <= LIMIT_LEASED_SCOPES);
	memcpy(debtor->scopes, request->subject->scopes, sizeof(debtor->scopes));
	if (request->address)
		debtor->scopes[0].meter = request->meter; /* which keeps its place for longer than a lease lasts */
	debtor->budget_count = request->subject->budget_count;
	for (unsigned i = 0; i < debtor->budget_count; i++)
		debtor->budgets[i] = request->subject->budgets[i].meter;
	list_remove(&debtor->link); /* where a lease that was used up still waits for its time */
	list_append(&own->leases, &debtor->link);
	if (!timer_armed(&own->timer))
		timer_arm(&shard->timers, &own->timer, debtor->lease.until_ns);
}
