/* A node as the home of workspaces: it grants loans from its meters, and takes back what is unused. */
#include "route/metering/cluster_limits/announce.h"

#include <stdlib.h>
#include <sys/param.h>

enum { LEASE_PART = 4, LEASE_REQUESTS_MIN = 4 };

/* A grant is kept while its borrower sends messages about it, so that a repeated ask gets the same reply. */
struct home_grant {
	struct quota_node *node;
	struct grant_key {
		uint64_t borrower, loan;
	} key;
	struct quota_ask ask; /* without names */
	struct quota_grant reply;
	struct quota_use use;
	struct limit_time debited;
	struct quota_mark marks[QUOTA_SCOPES_MAX]; /* what a majority has to hold before the grant is sent */
	struct list link;
	struct timer timer;
};

/* Returns the meter of one of the grant's scopes, and sets `bound` to its limits. NULL: the grant's term is over. */
static struct home_meter *find_meter(const struct home_grant *grant, unsigned index, struct limit_scope *bound)
{
	const struct quota_scope *scope = &grant->ask.scopes[index];
	struct home_meter *meter = trie_get(&grant->node->home_meters, QUOTA_KEY(scope->id));

	if (!meter || meter->term != grant->reply.term)
		return NULL;
	*bound = (struct limit_scope){&meter->total, scope->limits, scope->place};
	return meter;
}

static void reply(struct home_grant *grant)
{
	uint8_t memory[QUOTA_MESSAGE_BYTES];
	struct packer out = PACKER(memory);

	pack_u64(&out, grant->key.loan);
	quota_code_grant(codec_writing(&out), &grant->reply, grant->node->time.now_ns);
	quota_send(grant->node, grant->key.borrower, QUOTA_GRANT, &out);
}

/*
 * Returns the amount to lease, which may be nothing. All leases of one key together hold at most a quarter of what is
 * left. None reaches into the next day.
 */
static struct quota_amount size_lease(const struct home_grant *grant, const struct limit_scope *scopes)
{
	const struct quota_ask *ask = &grant->ask;
	const struct limit_answer *left = &grant->reply.answer;
	uint64_t parts = (uint64_t)LEASE_PART * grant->node->member_count * ask->holders;
	uint64_t requests = ask->lease_requests, slots = UINT64_MAX;
	bool day_ends = limit_day_left_ns(grant->debited.wall_ns) < QUOTA_LEASE_NS;

	if (left->requests.limit)
		requests = MIN(requests, left->requests.remaining / parts);
	if (left->tokens.limit && ask->tokens)
		requests = MIN(requests, left->tokens.remaining / parts / ask->tokens);
	for (unsigned i = 0; i < ask->scope_count; i++) {
		uint64_t limit = scopes[i].limits.concurrency;

		if (scopes[i].limits.smooth || (scopes[i].limits.rpd && day_ends))
			requests = 0;
		if (limit)
			slots = MIN(slots, (limit - MIN(limit, scopes[i].meter->concurrency)) / parts);
	}
	if (requests < LEASE_REQUESTS_MIN || !slots)
		return (struct quota_amount){0};
	return (struct quota_amount){requests, requests * ask->tokens, slots == UINT64_MAX ? 0 : MIN(slots, requests)};
}

static void debit(struct home_grant *grant, const struct limit_scope *scopes)
{
	const struct quota_ask *ask = &grant->ask;
	struct quota_amount *amount = &grant->reply.amount;
	struct limit_answer *answer = &grant->reply.answer;

	grant->debited = grant->node->time;
	if (ask->lease_requests) {
		limit_look(scopes, ask->scope_count, &grant->debited, answer);
		*amount = size_lease(grant, scopes);
		limit_debit(scopes, ask->scope_count, &grant->debited, amount->requests, amount->tokens, amount->slots);
	} else {
		limit_decide(scopes, ask->scope_count, 1, &grant->debited, &(struct limit_ask){.tokens = ask->tokens},
			answer);
		if (answer->admitted)
			*amount = quota_amount_of_one(ask);
	}
}

static struct home_meter *meter_of(const struct limit_scope *scope)
{
	return container_of(scope->meter, struct home_meter, total);
}

static void debit_sums(const struct home_grant *grant, const struct limit_scope *scopes)
{
	const struct quota_amount *amount = &grant->reply.amount;

	for (unsigned i = 0; i < grant->ask.scope_count; i++) {
		struct limit_scope sum = {meter_of(&scopes[i])->sum, scopes[i].limits, scopes[i].place};

		if (sum.meter)
			limit_debit(&sum, 1, &grant->debited, amount->requests, amount->tokens, 0);
	}
}

/* Debits the grant, unless a count is under way. Returns the meter that it waits for, or NULL. */
static struct home_meter *take_amount(struct home_grant *grant, const struct limit_scope *scopes)
{
	unsigned count = grant->ask.scope_count;

	for (unsigned i = 0; i < count; i++)
		if (home_meter_is_counting(meter_of(&scopes[i])))
			return meter_of(&scopes[i]);
	for (unsigned i = 0; i < count; i++)
		announce_begin(meter_of(&scopes[i]), &scopes[i]);
	debit(grant, scopes);
	debit_sums(grant, scopes);
	for (unsigned i = 0; grant->reply.amount.requests && i < count; i++)
		grant->marks[i] = announce_grant(meter_of(&scopes[i]), &scopes[i], &grant->reply.amount);
	return NULL;
}

/*
 * Sets the grant's verdict, or makes it wait. A grant waits first for the counts of its meters, and after its debit for
 * their announcements.
 */
static void decide(struct home_grant *grant)
{
	struct limit_scope scopes[QUOTA_SCOPES_MAX] = {0};
	struct home_meter *awaited;

	if (!grant->node->member_count || quota_term_of(grant->node, grant->ask.workspace) != grant->reply.term)
		return;
	for (unsigned i = 0; i < grant->ask.scope_count; i++)
		if (!find_meter(grant, i, &scopes[i]))
			return;
	awaited = grant->reply.amount.requests ? NULL : take_amount(grant, scopes);
	for (unsigned i = 0; !awaited && i < grant->ask.scope_count; i++)
		if (!announce_is_held(meter_of(&scopes[i]), grant->marks[i]))
			awaited = meter_of(&scopes[i]);
	if (awaited)
		list_append(&awaited->waiting, &grant->link);
	else
		grant->reply.verdict = grant->reply.amount.requests ? QUOTA_GRANTED : QUOTA_REFUSED;
}

void quota_decide_waiting(struct home_meter *meter)
{
	struct list waiting;

	if (home_meter_is_counting(meter))
		return;
	list_init(&waiting);
	list_append_all(&waiting, &meter->waiting);
	list_take_each (grant, &waiting, struct home_grant, link) {
		decide(grant);
		if (grant->reply.verdict != QUOTA_COUNTING)
			reply(grant);
	}
}

static void credit(struct home_grant *grant, const struct quota_use *reported)
{
	struct quota_use change = quota_use_merge(&grant->use, reported, &grant->reply.amount);
	struct limit_scope scope;

	list_remove(&grant->link); /* if the grant is still waiting, its borrower has given up */
	for (unsigned i = 0; i < grant->ask.scope_count; i++) {
		struct home_meter *meter = find_meter(grant, i, &scope);

		if (!meter)
			continue;
		quota_credit(grant->node, &scope, &grant->debited, &change);
		announce_return(meter, &scope, &grant->debited, &change.unused);
		scope.meter = meter->sum;
		if (scope.meter)
			quota_credit(grant->node, &scope, &grant->debited, &change);
	}
}

static void forget_grant(struct timer *timer)
{
	struct home_grant *grant = container_of(timer, struct home_grant, timer);
	struct grant_key key = grant->key;

	credit(grant, &(struct quota_use){.unused.slots = UINT64_MAX});
	timer_disarm(&grant->node->timers, timer);
	trie_remove(&grant->node->grants, QUOTA_KEY(key));
}

static void keep(struct home_grant *grant)
{
	timer_arm(&grant->node->timers, &grant->timer, grant->node->time.now_ns + QUOTA_SILENCE_NS);
}

static struct home_grant *make_grant(struct quota_node *node, struct grant_key key, struct quota_ask *ask)
{
	uint64_t term = quota_term_of(node, ask->workspace);
	struct home_grant *grant;

	if (!term)
		return NULL;
	for (unsigned i = 0; i < ask->scope_count; i++) {
		if (!home_meter_prepare(node, &ask->scopes[i], ask->workspace, term))
			return NULL;
		ask->scopes[i].name = SLICE_NONE;
	}
	grant = malloc(sizeof(*grant));
	if (!grant)
		return NULL;
	*grant = (struct home_grant){
		.node = node, .key = key, .ask = *ask, .reply = {.verdict = QUOTA_COUNTING, .term = term}};
	list_init(&grant->link);
	timer_init(&grant->timer, forget_grant);
	return trie_put(&node->grants, QUOTA_KEY(key), grant, free) ? grant : NULL;
}

/* Whether the grant's term ended while it waited for the count, so that nothing would ever decide it. */
static bool is_stranded(const struct home_grant *grant)
{
	return grant->reply.verdict == QUOTA_COUNTING &&
	       quota_term_of(grant->node, grant->ask.workspace) != grant->reply.term;
}

/*
 * Answers a borrower's ask, which may be a repeat. A node that is not the home, or has no memory, stays silent. The
 * borrower asks again.
 */
void quota_on_ask(struct quota_node *node, uint64_t from, uint64_t id, struct unpacker *in)
{
	const struct grant_key key = {from, id};
	struct home_grant *grant = trie_get(&node->grants, QUOTA_KEY(key));
	struct quota_ask ask = {0};

	if (grant && is_stranded(grant)) {
		forget_grant(&grant->timer);
	} else if (grant) {
		keep(grant);
		if (!list_empty(&grant->link)) { /* an announcement may have been lost */
			list_remove(&grant->link);
			decide(grant);
		}
		reply(grant);
		return;
	}
	quota_code_ask(codec_reading(in), &ask);
	grant = in->bad ? NULL : make_grant(node, key, &ask);
	if (grant) {
		keep(grant);
		decide(grant);
		reply(grant);
	}
}

void quota_on_report(struct quota_node *node, uint64_t from, uint64_t id, struct unpacker *in)
{
	const struct grant_key key = {from, id};
	struct home_grant *grant = trie_get(&node->grants, QUOTA_KEY(key));
	uint64_t version = unpack_varint(in);
	uint8_t memory[QUOTA_MESSAGE_BYTES];
	struct packer out = PACKER(memory);
	struct quota_use use = {0};

	quota_code_use(codec_reading(in), &use);
	if (in->bad)
		return;
	if (grant) {
		keep(grant);
		credit(grant, &use);
	}
	pack_u64(&out, id);
	pack_varint(&out, version);
	quota_send(node, from, QUOTA_NOTED, &out);
}
