/* A node as a borrower: it asks homes, reports what became of its loans, and decides alone when it is cut off. */
#include "route/metering/cluster_limits/announce.h"

#include <stdlib.h>
#include <sys/param.h>

#define USABLE_NS (QUOTA_LEASE_NS - 100 * NS_PER_MS) /* the rest is for drifting clocks and long turns of shards */
#define REPORT_RESEND_NS (250 * NS_PER_MS)
#define RENEW_NS (QUOTA_SILENCE_NS / 4)

/* What this node has used of one meter, for a home that counts. */
struct own_meter {
	struct quota_node *node;
	uint64_t id;
	struct limit_meter used;
	struct limit_meter *share; /* what it admitted while cut off; NULL: nothing */
	bool named;                /* the meter was restored with its name */
	uint64_t term, term_slots; /* the latest home's term, and its part of used.concurrency */
	uint64_t last_loan;        /* node->last_loan when that term began here */
	struct timer idle_timer;
};

struct quota_loan {
	struct quota_node *node;
	uint64_t id, home, term;   /* home 0: nobody was asked; term 0: nobody granted */
	struct quota_order *order; /* NULL once the loan is decided */
	struct quota_ask ask;
	uint64_t asked_ns, deadline_ns; /* the deadline of the order, then of the last report */
	struct quota_amount granted;
	struct quota_use use;
	struct limit_time debited;
	uint64_t version, noted_version; /* the last report sent, and the last one acknowledged */
	bool extended, of_share, ended;
	struct timer timer;
};

static void begin(struct quota_node *node, struct quota_order *order, uint64_t deadline_ns, bool extended);

/* ---- this node's own meters ---- */

static void free_meter(void *value)
{
	free(((struct own_meter *)value)->share);
	free(value);
}

static void forget_meter(struct timer *timer)
{
	struct own_meter *meter = container_of(timer, struct own_meter, idle_timer);
	uint64_t id = meter->id;

	trie_remove(&meter->node->own_meters, QUOTA_KEY(id));
}

/* Finds this node's meter with that id, or creates and restores it. NULL: out of memory. */
static struct own_meter *meter_of(struct quota_node *node, uint64_t id, struct slice name)
{
	struct own_meter *meter = trie_get(&node->own_meters, QUOTA_KEY(id));
	bool is_new = !meter;

	if (is_new) {
		meter = calloc(1, sizeof(*meter));
		if (!meter || !trie_put(&node->own_meters, QUOTA_KEY(id), meter, free_meter))
			return NULL;
		meter->node = node;
		meter->id = id;
		quota_meter_init(&meter->used);
		timer_init(&meter->idle_timer, forget_meter);
	}
	if (is_new || (name.size && !meter->named)) {
		node->host.restore(node->host.context, id, name, &meter->used);
		meter->named = name.size > 0;
	}
	timer_arm(&node->timers, &meter->idle_timer, node->time.now_ns + QUOTA_IDLE_NS);
	return meter;
}

static struct own_meter *meter_at(const struct quota_loan *loan, unsigned index)
{
	return meter_of(loan->node, loan->ask.scopes[index].id, loan->ask.scopes[index].name);
}

static void enter_term(struct own_meter *meter, uint64_t term)
{
	if (meter->term == term)
		return;
	meter->term = term;
	meter->term_slots = 0;
	meter->last_loan = meter->node->last_loan;
}

void quota_on_count(struct quota_node *node, uint64_t from, uint64_t id, struct unpacker *in)
{
	uint64_t term = unpack_u64(in);
	struct slice name = unpack_string(in);
	struct own_meter *meter = in->bad ? NULL : meter_of(node, id, name);
	struct home_meter *former = trie_get(&node->home_meters, QUOTA_KEY(id));
	uint8_t memory[QUOTA_MESSAGE_BYTES];
	struct packer out = PACKER(memory);

	/* A home needs no copy of its own announcement, and may yet correct it. */
	if (!meter || (former && former->heard && former->heard->term != term && !announce_inherit(former)))
		return;
	enter_term(meter, term);
	pack_u64(&out, id);
	pack_u64(&out, term);
	pack_fixed(&out, meter->used.concurrency - MIN(meter->term_slots, meter->used.concurrency), 4);
	quota_put_meter(&out, &meter->used, &node->time);
	if (former && from != node->id)
		quota_put_total(&out, &former->total, &node->time);
	quota_send(node, from, QUOTA_COUNTED, &out);
}

static void debit_own(const struct quota_loan *loan)
{
	for (unsigned i = 0; i < loan->ask.scope_count; i++) {
		const struct quota_scope *scope = &loan->ask.scopes[i];
		struct own_meter *meter = meter_at(loan, i);

		if (!meter)
			continue;
		limit_debit(&(struct limit_scope){&meter->used, scope->limits, scope->place}, 1, &loan->debited,
			loan->granted.requests, loan->granted.tokens, loan->granted.slots);
		if (loan->term)
			enter_term(meter, loan->term);
		if (loan->term && scope->limits.concurrency)
			meter->term_slots += loan->granted.slots;
	}
}

/*
 * Returns this node's equal share of the limits, for use without the home. A share is at least 1, or a small limit
 * would refuse every call.
 */
static struct limit_scope share_of(const struct own_meter *meter, const struct quota_scope *scope)
{
	uint64_t nodes = meter->node->host.settings(meter->node->host.context)->max_nodes;
	struct limit_scope share = {meter->share, scope->limits, scope->place};

	for (enum limit_kind kind = 0; kind < LIMIT_KINDS; kind++) {
		uint64_t limit = limit_setting(&scope->limits, kind);

		*limit_setting_at(&share.limits, kind) = limit < nodes ? limit != 0 : limit / nodes;
	}
	return share;
}

static void credit_own(const struct quota_loan *loan, const struct quota_use *change)
{
	for (unsigned i = 0; i < loan->ask.scope_count; i++) {
		const struct quota_scope *scope = &loan->ask.scopes[i];
		struct own_meter *meter = meter_at(loan, i);
		struct limit_scope bound;

		if (!meter)
			continue;
		bound = (struct limit_scope){&meter->used, scope->limits, scope->place};
		quota_credit(loan->node, &bound, &loan->debited, change);
		if (loan->term == meter->term && scope->limits.concurrency)
			meter->term_slots -= MIN(change->unused.slots, meter->term_slots);
		if (loan->of_share && meter->share) {
			bound = share_of(meter, scope);
			quota_credit(loan->node, &bound, &loan->debited, change);
		}
	}
}

/* ---- reporting ---- */

static void arm(struct quota_loan *loan, uint64_t after_ns)
{
	timer_arm(&loan->node->timers, &loan->timer, loan->node->time.now_ns + after_ns);
}

static void forget_loan(struct quota_loan *loan)
{
	uint64_t id = loan->id;

	timer_disarm(&loan->node->timers, &loan->timer);
	trie_remove(&loan->node->loans, QUOTA_KEY(id));
}

static void send_report(struct quota_loan *loan)
{
	uint8_t memory[QUOTA_MESSAGE_BYTES];
	struct packer out = PACKER(memory);

	pack_u64(&out, loan->id);
	pack_varint(&out, loan->version);
	quota_code_use(codec_writing(&out), &loan->use);
	quota_send(loan->node, loan->home, QUOTA_REPORT, &out);
	arm(loan, quota_is_live(loan->node, loan->home) ? REPORT_RESEND_NS : RENEW_NS);
}

/*
 * Forgets a loan that has ended, or plans its renewal. Runs when the home is up to date. A loan with tokens or slots
 * still out is renewed, or the home would forget it.
 */
static void rest(struct quota_loan *loan)
{
	if (loan->ended)
		forget_loan(loan);
	else if (loan->home && (loan->granted.tokens || loan->granted.slots))
		arm(loan, RENEW_NS);
	else
		timer_disarm(&loan->node->timers, &loan->timer);
}

static void report(struct quota_loan *loan, bool changed, bool last)
{
	loan->ended = last;
	loan->deadline_ns = loan->node->time.now_ns + QUOTA_SILENCE_NS;
	if (changed && loan->home) {
		loan->version++;
		send_report(loan);
	} else if (last && loan->noted_version == loan->version) {
		forget_loan(loan);
	}
}

void quota_node_report(struct quota_loan *loan, const struct quota_use *use, bool last)
{
	struct quota_use change = quota_use_merge(&loan->use, use, &loan->granted);
	bool changed = change.unused.requests || change.unused.tokens || change.unused.slots || change.excess_tokens;

	quota_read_time(loan->node);
	if (changed)
		credit_own(loan, &change);
	report(loan, changed, last);
}

void quota_on_noted(struct quota_node *node, uint64_t from, uint64_t id, struct unpacker *in)
{
	struct quota_loan *loan = trie_get(&node->loans, QUOTA_KEY(id));
	uint64_t version = unpack_varint(in);

	if (!loan || loan->order || in->bad || from != loan->home || version != loan->version)
		return;
	loan->noted_version = version;
	rest(loan);
}

/* Gives back whatever the home has granted or will. Returns the order, which is undecided. */
static struct quota_order *cancel(struct quota_loan *loan)
{
	struct quota_order *order = loan->order;

	loan->order = NULL;
	loan->use.unused = (struct quota_amount){UINT64_MAX, UINT64_MAX, UINT64_MAX};
	report(loan, true, true);
	return order;
}

/* ---- deciding ---- */

static void admit(struct quota_loan *loan, struct quota_amount granted)
{
	struct quota_order *order = loan->order;
	struct quota_node *node = loan->node;

	loan->order = NULL;
	loan->granted = order->granted = granted;
	loan->debited = node->time;
	order->loan = loan;
	debit_own(loan);
	rest(loan);
	node->host.decided(node->host.context, order);
}

static struct limit_answer denial(const struct quota_node *node, const struct quota_ask *ask)
{
	struct limit_answer answer = {.cut_off = true,
		.place = ask->scopes[0].place,
		.debited_ns = node->time.now_ns,
		.fits_ns = node->time.now_ns + NS_PER_S};

	while (answer.kind + 1 < LIMIT_KINDS && !limit_setting(&ask->scopes[0].limits, answer.kind))
		answer.kind++;
	return answer;
}

static void decide_by_share(struct quota_loan *loan, struct limit_answer *answer)
{
	struct limit_scope scopes[QUOTA_SCOPES_MAX] = {0};
	const struct limit_time *time = &loan->node->time;

	for (unsigned i = 0; i < loan->ask.scope_count; i++) {
		struct own_meter *meter = meter_at(loan, i);

		if (meter && !meter->share && (meter->share = malloc(sizeof(*meter->share))))
			quota_meter_init(meter->share);
		if (!meter || !meter->share)
			return;
		scopes[i] = share_of(meter, &loan->ask.scopes[i]);
	}
	limit_decide(scopes, loan->ask.scope_count, 1, time, &(struct limit_ask){.tokens = loan->ask.tokens}, answer);
	answer->cut_off = loan->of_share = true;
	answer->fits_ns = MIN(answer->fits_ns, time->now_ns + QUOTA_SILENCE_NS); /* the home may be back by then */
}

/* Decides without the home, and gives no lease. Credentials always pass, since a provider enforces their limits. */
static void decide_alone(struct quota_loan *loan)
{
	struct quota_node *node = loan->node;
	struct limit_answer *answer = &loan->order->answer;
	enum cluster_cut_off mode = node->host.settings(node->host.context)->limits_cut_off;

	if (loan->ask.lease_requests)
		mode = CLUSTER_DENY;
	else if (loan->ask.scopes[0].place == LIMIT_CREDENTIAL)
		mode = CLUSTER_OPEN;
	*answer = denial(node, &loan->ask);
	answer->admitted = mode == CLUSTER_OPEN;
	if (mode == CLUSTER_SHARE)
		decide_by_share(loan, answer);
	if (answer->admitted)
		admit(loan, quota_amount_of_one(&loan->ask));
	else
		node->host.decided(node->host.context, cancel(loan));
}

static void begin_again(struct quota_loan *loan)
{
	struct quota_node *node = loan->node;
	uint64_t deadline_ns = loan->deadline_ns;
	bool extended = loan->extended;

	begin(node, cancel(loan), deadline_ns, extended);
}

static void ask(struct quota_loan *loan)
{
	struct quota_node *node = loan->node;
	uint32_t generation;
	uint64_t home = node->host.home_of(node->host.context, loan->ask.workspace, &generation);
	uint8_t memory[QUOTA_MESSAGE_BYTES];
	struct packer out = PACKER(memory);

	if (home && loan->home && loan->home != home) { /* the new home gets its own time to answer */
		quota_node_ask(node, cancel(loan));
		return;
	}
	if (node->time.now_ns > loan->deadline_ns || !quota_is_live(node, home ? home : node->id)) {
		decide_alone(loan);
		return;
	}
	if (loan->home && loan->home != home) {
		begin_again(loan);
		return;
	}
	arm(loan, MIN(home ? QUOTA_RESEND_NS : QUOTA_RESEND_NS / 10, loan->deadline_ns + 1 - node->time.now_ns));
	if (!home)
		return;
	loan->home = home;
	pack_u64(&out, loan->id);
	quota_code_ask(codec_writing(&out), &loan->ask);
	quota_send(node, home, QUOTA_ASK, &out);
}

static void on_timer(struct timer *timer)
{
	struct quota_loan *loan = container_of(timer, struct quota_loan, timer);

	if (loan->order)
		ask(loan);
	else if (loan->ended && loan->node->time.now_ns >= loan->deadline_ns)
		forget_loan(loan);
	else
		send_report(loan);
}

static void begin(struct quota_node *node, struct quota_order *order, uint64_t deadline_ns, bool extended)
{
	struct quota_loan *loan = malloc(sizeof(*loan));
	uint64_t id = ++node->last_loan;

	if (!loan || !trie_put(&node->loans, QUOTA_KEY(id), loan, free)) {
		order->answer = denial(node, &order->ask);
		node->host.decided(node->host.context, order);
		return;
	}
	*loan = (struct quota_loan){.node = node,
		.id = id,
		.order = order,
		.ask = order->ask,
		.asked_ns = node->time.now_ns,
		.deadline_ns = deadline_ns,
		.extended = extended};
	timer_init(&loan->timer, on_timer);
	ask(loan);
}

void quota_node_ask(struct quota_node *node, struct quota_order *order)
{
	quota_read_time(node);
	order->loan = NULL;
	order->granted = (struct quota_amount){0};
	/* No call waits for a lease, so it may take as long as it is of any use. */
	begin(node, order, node->time.now_ns + (order->ask.lease_requests ? USABLE_NS : quota_wait_ns(node)), false);
}

/* Whether another home has counted one of its meters while the grant was on its way, and so knows nothing of it. */
static bool was_overtaken(const struct quota_loan *loan, uint64_t term)
{
	for (unsigned i = 0; i < loan->ask.scope_count; i++) {
		const struct own_meter *meter = meter_at(loan, i);

		if (meter && meter->term != term && loan->id <= meter->last_loan)
			return true;
	}
	return false;
}

void quota_on_grant(struct quota_node *node, uint64_t from, uint64_t id, struct unpacker *in)
{
	struct quota_loan *loan = trie_get(&node->loans, QUOTA_KEY(id));
	struct quota_order *order = loan ? loan->order : NULL;
	struct quota_grant grant = {.answer.debited_ns = node->time.now_ns};

	quota_code_grant(codec_reading(in), &grant, node->time.now_ns);
	grant.answer.admitted = grant.verdict == QUOTA_GRANTED;
	if (!order || in->bad || from != loan->home)
		return;
	order->answer = grant.answer;
	order->until_ns = loan->asked_ns + USABLE_NS;
	if (grant.verdict == QUOTA_COUNTING) {
		loan->deadline_ns += loan->extended ? 0 : quota_wait_ns(node) + QUOTA_RESEND_NS;
		loan->extended = true;
	} else if (grant.verdict == QUOTA_REFUSED) {
		loan->order = NULL;
		forget_loan(loan);
		node->host.decided(node->host.context, order);
	} else if (node->time.now_ns >= order->until_ns || was_overtaken(loan, grant.term)) {
		begin_again(loan);
	} else {
		loan->term = grant.term;
		admit(loan, grant.amount);
	}
}
