/* See lease_cache.h. */
#include "route/metering/quota/lease_cache.h"

#include <errno.h>

/* A key is busy from so many calls in two periods on. Below that, its headers and refusals are exact. */
enum { BUSY_CALLS = 32, LEASES_PER_STOCK = 2 };

#define PERIOD_NS (QUOTA_LEASE_NS / 2)

void quota_stocks_init(struct quota_stocks *stocks, const struct quota_stock_hooks *hooks, unsigned shard_count)
{
	stocks->hooks = hooks;
	stocks->shard_count = shard_count;
	list_init(&stocks->leases);
	list_init(&stocks->singles);
}

void quota_stocks_fini(struct quota_stocks *stocks)
{
	struct list *link;

	while ((link = list_take_first(&stocks->leases)) || (link = list_take_first(&stocks->singles)))
		free(container_of(link, struct quota_lease, link));
	spares_fini(&stocks->spares);
}

/* ---- a lease's messages ---- */

static void post(struct quota_lease *lease)
{
	lease->away = true;
	lease->stocks->hooks->post(lease);
}

bool quota_lease_serve(struct quota_lease *lease, struct quota_node *node)
{
	if (!lease->order.loan) {
		quota_node_ask(node, &lease->order);
		return false;
	}
	quota_node_report(lease->order.loan, &lease->report, lease->last);
	return true;
}

/* For a stock, or else for the ticket alone. */
static struct quota_lease *order(struct quota_stocks *stocks, struct quota_ticket *ticket, struct quota_stock *stock)
{
	struct quota_lease *lease = spares_take(&stocks->spares, sizeof(*lease));

	if (!lease)
		return NULL;
	*lease = (struct quota_lease){.stocks = stocks,
		.stock = stock,
		.waiter = stock ? NULL : ticket,
		.single = !stock,
		.order.ask = {.tokens = ticket->tokens,
			.lease_requests = stock ? stock->calls + stock->calls_before : 0,
			.holders = LEASES_PER_STOCK * stocks->shard_count}};
	stocks->hooks->describe(ticket, &lease->order.ask);
	list_append(stock ? &stocks->leases : &stocks->singles, &lease->link);
	post(lease);
	return lease;
}

static void report(struct quota_lease *lease)
{
	struct quota_use use = {.excess_tokens = lease->excess_tokens};
	bool last = !lease->stock && !lease->in_flight;

	if (!lease->stock)
		use.unused = lease->left;
	if (lease->away || (!last && memcmp(&use, &lease->report, sizeof(use)) == 0))
		return;
	lease->report = use;
	lease->last = last;
	post(lease);
}

static void end(struct quota_lease *lease)
{
	struct quota_stock *stock = lease->stock;

	if (stock->current == lease)
		stock->current = stock->next;
	stock->next = NULL;
	lease->stock = NULL;
}

void quota_stocks_tick(struct quota_stocks *stocks, uint64_t now_ns)
{
	for (struct list *link = stocks->leases.next; link != &stocks->leases; link = link->next) {
		struct quota_lease *lease = container_of(link, struct quota_lease, link);

		if (lease->stock && lease->decided && now_ns >= lease->order.until_ns)
			end(lease);
		report(lease);
	}
}

/* ---- stocks ---- */

/* NULL: its set is taken by keys that were called lately. */
static struct quota_stock *stock_of(struct quota_stocks *stocks, uint64_t id, uint64_t now_ns)
{
	struct quota_stock *set = stocks->table[(id >> 32) % QUOTA_STOCK_SETS];

	for (unsigned i = 0; i < QUOTA_STOCK_WAYS; i++)
		if (set[i].id == id)
			return &set[i];
	for (unsigned i = 0; i < QUOTA_STOCK_WAYS; i++) {
		if (!set[i].current && now_ns >= set[i].period_end_ns) {
			set[i] = (struct quota_stock){.id = id};
			return &set[i];
		}
	}
	return NULL;
}

static void count_call(struct quota_stock *stock, uint64_t now_ns)
{
	if (now_ns >= stock->period_end_ns) {
		stock->calls_before = now_ns < stock->period_end_ns + PERIOD_NS ? stock->calls : 0;
		stock->calls = 0;
		stock->period_end_ns = now_ns + PERIOD_NS;
	}
	stock->calls++;
}

static bool is_busy(const struct quota_stock *stock)
{
	return stock->calls + stock->calls_before >= BUSY_CALLS;
}

static bool serves(const struct quota_lease *lease, uint64_t tokens, uint64_t now_ns)
{
	return lease && lease->decided && now_ns < lease->order.until_ns && lease->left.requests &&
	       lease->left.tokens >= tokens && (lease->left.slots || !lease->order.granted.slots);
}

static bool is_half_over(const struct quota_lease *lease, uint64_t now_ns)
{
	const struct quota_amount *granted = &lease->order.granted, *left = &lease->left;

	return lease->decided &&
	       (now_ns + PERIOD_NS / 2 >= lease->order.until_ns || 2 * left->requests < granted->requests ||
		       2 * left->tokens < granted->tokens || 2 * left->slots < granted->slots);
}

static void restock(
	struct quota_stocks *stocks, struct quota_stock *stock, struct quota_ticket *ticket, uint64_t now_ns)
{
	if (stock->next || !is_busy(stock) || now_ns < stock->ask_after_ns)
		return;
	if (!stock->current)
		stock->current = order(stocks, ticket, stock);
	else if (is_half_over(stock->current, now_ns))
		stock->next = order(stocks, ticket, stock);
}

static void take(struct quota_lease *lease, struct quota_ticket *ticket)
{
	lease->left.requests--;
	lease->left.tokens -= ticket->tokens;
	lease->left.slots -= lease->order.granted.slots != 0;
	lease->in_flight++;
	ticket->lease = lease;
}

static struct limit_view view_after(struct limit_view view, uint64_t used)
{
	view.remaining -= used < view.remaining ? used : view.remaining;
	return view;
}

static bool take_from_stock(struct quota_stock *stock, struct quota_ticket *ticket, uint64_t now_ns)
{
	struct quota_lease *lease = stock->current;
	const struct quota_order *loan;

	if (!serves(lease, ticket->tokens, now_ns)) {
		if (!serves(stock->next, ticket->tokens, now_ns))
			return false;
		end(lease);
		report(lease);
		lease = stock->current;
	}
	take(lease, ticket);
	loan = &lease->order;
	ticket->answer.admitted = true;
	ticket->answer.requests = view_after(loan->answer.requests, loan->granted.requests - lease->left.requests);
	ticket->answer.tokens = view_after(loan->answer.tokens, loan->granted.tokens - lease->left.tokens);
	return true;
}

int quota_ticket_start(struct quota_stocks *stocks, struct quota_ticket *ticket, uint64_t now_ns)
{
	struct quota_stock *stock = stock_of(stocks, ticket->stock_id, now_ns);

	ticket->lease = NULL;
	if (stock) {
		count_call(stock, now_ns);
		restock(stocks, stock, ticket, now_ns);
		if (take_from_stock(stock, ticket, now_ns))
			return 1;
		if (now_ns < stock->refuse_until_ns && ticket->tokens >= stock->refused_tokens) {
			ticket->answer = stock->refusal;
			return 1;
		}
	}
	return order(stocks, ticket, NULL) ? 0 : -ENOMEM;
}

void quota_ticket_settle(struct quota_ticket *ticket, uint64_t used_tokens, bool undone)
{
	struct quota_lease *lease = ticket->lease;

	ticket->lease = NULL;
	if (undone)
		used_tokens = 0;
	if (used_tokens < ticket->tokens)
		lease->left.tokens += ticket->tokens - used_tokens;
	else
		lease->excess_tokens += used_tokens - ticket->tokens;
	lease->left.requests += undone;
	lease->left.slots += lease->order.granted.slots != 0;
	lease->in_flight--;
	if (lease->single)
		report(lease);
}

/* ---- replies ---- */

/* So that a flood of refused calls does not become a flood of messages. A slot may come free at any moment. */
static void remember_refusal(struct quota_stocks *stocks, const struct quota_ticket *ticket, uint64_t now_ns)
{
	struct quota_stock *stock = stock_of(stocks, ticket->stock_id, now_ns);
	const struct limit_kind_row *kind = &limit_kinds[ticket->answer.kind];
	uint64_t until_ns = now_ns + (kind->span == LIMIT_AT_ONCE ? NS_PER_MS : QUOTA_TICK_NS);

	if (!stock || !is_busy(stock))
		return;
	stock->refusal = ticket->answer;
	stock->refused_tokens = kind->counts == LIMIT_TOKENS ? ticket->tokens : 0;
	stock->refuse_until_ns = ticket->answer.fits_ns < until_ns ? ticket->answer.fits_ns : until_ns;
}

static void receive_decision(struct quota_lease *lease, uint64_t now_ns)
{
	lease->decided = true;
	lease->left = lease->order.granted;
	lease->last = !lease->order.loan;
	if (lease->single) {
		lease->waiter->answer = lease->order.answer;
		if (lease->order.loan)
			take(lease, lease->waiter);
		else
			remember_refusal(lease->stocks, lease->waiter, now_ns);
	} else if (!lease->order.loan) {
		lease->stock->ask_after_ns = now_ns + PERIOD_NS / 2;
		end(lease);
	}
}

void quota_lease_returned(struct quota_lease *lease, uint64_t now_ns)
{
	struct quota_stocks *stocks = lease->stocks;
	struct quota_ticket *waiter = lease->waiter;

	if (!lease->decided)
		receive_decision(lease, now_ns);
	lease->away = false;
	lease->waiter = NULL;
	if (lease->last) {
		list_remove(&lease->link);
		spares_give(&stocks->spares, lease);
	}
	if (waiter)
		stocks->hooks->decided(waiter);
}
