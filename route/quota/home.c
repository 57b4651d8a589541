/* A node as the home of workspaces: it counts what the members have used of a meter, and then grants from it. */
#include "route/quota/node_internal.h"

#include <stdlib.h>

enum { LEASE_PART = 4, LEASE_REQUESTS_MIN = 4 };

#define RECOUNT_NS (500 * NS_PER_MS)

struct counted {
	uint64_t member;
	uint64_t slots; /* that it still holds from earlier terms */
	bool answered;
};

struct home_meter {
	struct quota_node *node;
	uint64_t id, workspace, term;
	struct limit_meter meter;
	char *name;
	size_t name_bytes;
	struct counted *counted;
	unsigned counted_count;
	uint64_t patience_ns; /* until then, asks wait for members that have not answered */
	struct list waiting;  /* grants */
	struct timer count_timer, idle_timer;
};

/* It is kept while its borrower speaks of it, so that an ask that comes again gets the same reply. */
struct home_grant {
	struct quota_node *node;
	struct grant_key {
		uint64_t borrower, loan;
	} key;
	struct quota_ask ask; /* without names */
	struct quota_grant reply;
	struct quota_use use;
	struct limit_time debited;
	struct list link;
	struct timer timer;
};

static void decide(struct home_grant *grant);

static uint64_t term_of(const struct quota_node *node, uint64_t workspace)
{
	uint32_t generation = 0;

	if (node->host.home_of(node->host.context, workspace, &generation) != node->id)
		return 0;
	return (node->instance + generation) | UINT64_C(1) << 63;
}

/* ---- counting ---- */

static struct counted *find_counted(const struct home_meter *meter, uint64_t member)
{
	for (unsigned i = 0; i < meter->counted_count; i++)
		if (meter->counted[i].member == member)
			return &meter->counted[i];
	return NULL;
}

static bool is_counting(const struct home_meter *meter)
{
	for (unsigned i = 0; meter->node->time.now_ns < meter->patience_ns && i < meter->counted_count; i++)
		if (!meter->counted[i].answered)
			return true;
	return false;
}

static void wake(struct home_meter *meter)
{
	while (!list_empty(&meter->waiting) && !is_counting(meter))
		decide(container_of(list_take_first(&meter->waiting), struct home_grant, link));
}

static void set_slots(struct home_meter *meter, struct counted *counted, uint64_t slots)
{
	meter->meter.concurrency += slots - counted->slots;
	counted->slots = slots;
}

/* Asks those that have not answered or still hold slots. One that dies unanswered is counted when it returns. */
static void count(struct timer *timer)
{
	struct home_meter *meter = container_of(timer, struct home_meter, count_timer);
	struct quota_node *node = meter->node;
	uint8_t memory[QUOTA_MESSAGE_BYTES];
	struct gossip_writer out = GOSSIP_WRITER(memory);

	if (term_of(node, meter->workspace) != meter->term)
		return;
	gossip_put_fixed(&out, meter->id, 8);
	gossip_put_fixed(&out, meter->term, 8);
	gossip_put_string(&out, slice_of(meter->name, meter->name_bytes));
	for (unsigned i = meter->counted_count; i-- > 0;) {
		struct counted *counted = &meter->counted[i];

		if (!quota_is_live(node, counted->member)) {
			set_slots(meter, counted, 0);
			if (!counted->answered)
				*counted = meter->counted[--meter->counted_count];
		} else if (!counted->answered || counted->slots) {
			quota_send(node, counted->member, QUOTA_COUNT, &out);
			timer_arm(&node->timers, timer,
				node->time.now_ns + (is_counting(meter) ? QUOTA_RESEND_NS : RECOUNT_NS));
		}
	}
	wake(meter);
}

static bool count_new_members(struct home_meter *meter)
{
	struct quota_node *node = meter->node;
	unsigned before = meter->counted_count;
	bool complete = true;

	for (unsigned i = 0; complete && i < node->member_count; i++) {
		struct counted *grown;

		if (find_counted(meter, node->members[i]))
			continue;
		grown = realloc(meter->counted, (meter->counted_count + 1) * sizeof(*grown));
		complete = grown != NULL;
		if (complete) {
			meter->counted = grown;
			grown[meter->counted_count++] = (struct counted){.member = node->members[i]};
		}
	}
	if (meter->counted_count > before) {
		meter->patience_ns = node->time.now_ns + quota_wait_ns(node);
		count(&meter->count_timer);
	}
	return complete;
}

void quota_on_counted(struct quota_node *node, uint64_t from, uint64_t id, struct gossip_reader *in)
{
	struct home_meter *meter = trie_get(&node->home_meters, QUOTA_KEY(id));
	struct counted *counted = meter ? find_counted(meter, from) : NULL;
	uint64_t term = gossip_take_fixed(in, 8), slots = gossip_take_fixed(in, 4);

	if (!counted || in->failed || term != meter->term)
		return;
	if (!counted->answered)
		quota_take_meter(in, &meter->meter, &node->time);
	if (!counted->answered || slots < counted->slots)
		set_slots(meter, counted, slots);
	counted->answered = true;
	wake(meter);
}

/* ---- meters ---- */

static void free_meter(void *value)
{
	struct home_meter *meter = value;

	free(meter->name);
	free(meter->counted);
	free(meter);
}

static void forget_meter(struct timer *timer)
{
	struct home_meter *meter = container_of(timer, struct home_meter, idle_timer);
	uint64_t id = meter->id;

	while (list_take_first(&meter->waiting))
		continue;
	timer_disarm(&meter->node->timers, &meter->count_timer);
	trie_remove(&meter->node->home_meters, QUOTA_KEY(id));
}

static struct home_meter *make_meter(struct quota_node *node, const struct quota_scope *scope)
{
	struct home_meter *meter = calloc(1, sizeof(*meter));
	char *name = malloc(scope->name.size + 1);

	if (!meter || !name) {
		free(meter);
		free(name);
		return NULL;
	}
	meter->node = node;
	meter->id = scope->id;
	memcpy(name, scope->name.data, scope->name.size);
	meter->name = name;
	meter->name_bytes = scope->name.size;
	list_init(&meter->waiting);
	timer_init(&meter->count_timer, count);
	timer_init(&meter->idle_timer, forget_meter);
	return trie_put(&node->home_meters, QUOTA_KEY(scope->id), meter, free_meter) ? meter : NULL;
}

static bool prepare_meter(struct quota_node *node, const struct quota_scope *scope, uint64_t workspace, uint64_t term)
{
	struct home_meter *meter = trie_get(&node->home_meters, QUOTA_KEY(scope->id));

	if (!meter)
		meter = make_meter(node, scope);
	if (!meter)
		return false;
	if (meter->term != term) {
		quota_meter_init(&meter->meter);
		meter->workspace = workspace;
		meter->term = term;
		meter->counted_count = 0;
	}
	timer_arm(&node->timers, &meter->idle_timer, node->time.now_ns + QUOTA_IDLE_NS);
	return count_new_members(meter);
}

/* NULL: the grant's term is over. */
static struct home_meter *find_meter(const struct home_grant *grant, unsigned index, struct limit_scope *bound)
{
	const struct quota_scope *scope = &grant->ask.scopes[index];
	struct home_meter *meter = trie_get(&grant->node->home_meters, QUOTA_KEY(scope->id));

	if (!meter || meter->term != grant->reply.term)
		return NULL;
	*bound = (struct limit_scope){&meter->meter, scope->limits, scope->place};
	return meter;
}

/* ---- grants ---- */

static void reply(const struct home_grant *grant)
{
	uint8_t memory[QUOTA_MESSAGE_BYTES];
	struct gossip_writer out = GOSSIP_WRITER(memory);

	gossip_put_fixed(&out, grant->key.loan, 8);
	quota_put_grant(&out, &grant->reply, grant->node->time.now_ns);
	quota_send(grant->node, grant->key.borrower, QUOTA_GRANT, &out);
}

/* All leases of one key together hold at most a quarter of what is left. None reaches into the next day. */
static struct quota_amount size_lease(const struct home_grant *grant, const struct limit_scope *scopes)
{
	const struct quota_ask *ask = &grant->ask;
	const struct limit_answer *left = &grant->reply.answer;
	uint64_t parts = (uint64_t)LEASE_PART * grant->node->member_count * ask->holders;
	uint64_t requests = ask->lease_requests, slots = UINT64_MAX;
	bool day_ends = limit_day_left_ns(grant->debited.wall_ns) < QUOTA_LEASE_NS;

	if (left->requests.limit)
		requests = quota_min(requests, left->requests.remaining / parts);
	if (left->tokens.limit && ask->tokens)
		requests = quota_min(requests, left->tokens.remaining / parts / ask->tokens);
	for (unsigned i = 0; i < ask->scope_count; i++) {
		uint64_t limit = scopes[i].limits.concurrency;

		if (scopes[i].limits.smooth || (scopes[i].limits.rpd && day_ends))
			requests = 0;
		if (limit)
			slots = quota_min(slots, (limit - quota_min(limit, scopes[i].meter->concurrency)) / parts);
	}
	if (requests < LEASE_REQUESTS_MIN || !slots)
		return (struct quota_amount){0};
	return (struct quota_amount){
		requests, requests * ask->tokens, slots == UINT64_MAX ? 0 : quota_min(slots, requests)};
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
	grant->reply.verdict = amount->requests ? QUOTA_GRANTED : QUOTA_REFUSED;
}

static void decide(struct home_grant *grant)
{
	struct limit_scope scopes[QUOTA_SCOPES_MAX] = {0};

	if (!grant->node->member_count || term_of(grant->node, grant->ask.workspace) != grant->reply.term)
		return;
	for (unsigned i = 0; i < grant->ask.scope_count; i++) {
		struct home_meter *meter = find_meter(grant, i, &scopes[i]);

		if (!meter)
			return;
		if (is_counting(meter)) {
			list_append(&meter->waiting, &grant->link);
			reply(grant);
			return;
		}
	}
	debit(grant, scopes);
	reply(grant);
}

static void credit(struct home_grant *grant, const struct quota_use *reported)
{
	struct quota_use change = quota_use_merge(&grant->use, reported, &grant->reply.amount);
	struct limit_scope scope;

	list_remove(&grant->link); /* if it still waits, its borrower has given up */
	for (unsigned i = 0; i < grant->ask.scope_count; i++)
		if (find_meter(grant, i, &scope))
			quota_credit(grant->node, &scope, &grant->debited, &change);
}

static void forget_grant(struct timer *timer)
{
	struct home_grant *grant = container_of(timer, struct home_grant, timer);
	struct grant_key key = grant->key;

	credit(grant, &(struct quota_use){.unused.slots = UINT64_MAX});
	trie_remove(&grant->node->grants, QUOTA_KEY(key));
}

static void keep(struct home_grant *grant)
{
	timer_arm(&grant->node->timers, &grant->timer, grant->node->time.now_ns + QUOTA_SILENCE_NS);
}

static struct home_grant *make_grant(struct quota_node *node, struct grant_key key, struct quota_ask *ask)
{
	uint64_t term = term_of(node, ask->workspace);
	struct home_grant *grant;

	if (!term)
		return NULL;
	for (unsigned i = 0; i < ask->scope_count; i++) {
		if (!prepare_meter(node, &ask->scopes[i], ask->workspace, term))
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

/* A node that is not the home, or has no memory, stays silent. The borrower asks again. */
void quota_on_ask(struct quota_node *node, uint64_t from, uint64_t id, struct gossip_reader *in)
{
	const struct grant_key key = {from, id};
	struct home_grant *grant = trie_get(&node->grants, QUOTA_KEY(key));
	struct quota_ask ask = {0};

	if (grant) {
		keep(grant);
		reply(grant);
		return;
	}
	quota_take_ask(in, &ask);
	grant = in->failed ? NULL : make_grant(node, key, &ask);
	if (grant) {
		keep(grant);
		decide(grant);
	}
}

void quota_on_report(struct quota_node *node, uint64_t from, uint64_t id, struct gossip_reader *in)
{
	const struct grant_key key = {from, id};
	struct home_grant *grant = trie_get(&node->grants, QUOTA_KEY(key));
	uint64_t version = gossip_take_varint(in);
	uint8_t memory[QUOTA_MESSAGE_BYTES];
	struct gossip_writer out = GOSSIP_WRITER(memory);
	struct quota_use use;

	quota_take_use(in, &use);
	if (in->failed)
		return;
	if (grant) {
		keep(grant);
		credit(grant, &use);
	}
	gossip_put_fixed(&out, id, 8);
	gossip_put_varint(&out, version);
	quota_send(node, from, QUOTA_NOTED, &out);
}
