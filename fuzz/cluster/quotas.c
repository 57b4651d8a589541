/*
 * P5 on the pure parts of route/quota: up to 5 nodes of up to 64 shards, with more demand than their limit. Without
 * HTTP around them, a seed has time for more than a window, and knows the moment of each admission.
 */
#include "core/rand.h"
#include "core/timer.h"
#include "fuzz/cluster/workload.h"
#include "route/quota/stock.h"

enum { NODES_MAX = 5, SHARDS_MAX = 64, ADMISSIONS_MAX = 1 << 16, TOKENS_MAX = 50, BURST_CALLS = 40, SHARES = 16 };
enum story { STEADY, LOSSY, HOME_MOVES, HOME_RESTARTS, CUT_OFF, STORIES };

#define BEGIN_NS (2 * LIMIT_HOUR_NS)
#define END_NS (BEGIN_NS + 100 * NS_PER_S)
#define QUIET_NS (30 * NS_PER_S)

struct node {
	struct world *world;
	uint64_t id, offset_ns, drift_ppm;
	struct quota_node *core;
	struct timer run;
	uint64_t news_ns; /* when it learns of the home's move */
	struct worker {
		struct node *node;
		struct quota_stocks stocks;
	} * workers;
};

struct world {
	struct rand rand;
	struct timers timers;
	uint64_t now_ns;
	enum story story;
	enum limit_kind kind;
	uint64_t limit, delay_ns, loss_percent, flood_ns, event_ns;
	uint64_t hiccup_ns; /* by which the first grants are late */
	struct cluster_settings settings;
	unsigned node_count, shard_count;
	struct node nodes[NODES_MAX];
	struct timer demand, tick, restart;
	uint64_t in_flight[2], events; /* the first by whether they were cut off */
	struct admission {
		uint64_t at_ns, cost;
		bool cut_off;
	} admissions[ADMISSIONS_MAX];
	uint64_t admitted, hash;
};

/* A message between nodes or threads, or a call. */
struct event {
	struct quota_ticket ticket;
	struct timer timer;
	struct node *node;
	void (*happen)(struct event *event);
	struct quota_lease *lease;
	uint64_t from, used_tokens;
	uint8_t type;
	size_t size;
	char body[];
};

static void *must(void *memory)
{
	if (!memory)
		abort();
	return memory;
}

static uint64_t draw(struct world *world, uint64_t bound)
{
	return rand_below(&world->rand, bound);
}

/* This world has a clock of its own, so broken() gets a simulation without a history. */
static void expect(struct world *world, bool holds, const char *what, uint64_t found, uint64_t bound)
{
	if (!holds)
		broken(sim_open(0, &(struct sim_options){0}), "P5 limits",
			"%s: %" PRIu64 " against %" PRIu64 " (%s, story %u)", what, found, bound,
			limit_kind_name(world->kind), world->story);
}

static uint64_t clock_of(const struct node *node)
{
	return node->world->now_ns + node->world->now_ns / 1000000 * node->drift_ppm + node->offset_ns;
}

static void run_node(struct timer *timer)
{
	struct node *node = container_of(timer, struct node, run);
	uint64_t next_ns = quota_node_run(node->core), own_ns = clock_of(node);

	if (next_ns != UINT64_MAX)
		timer_arm(&node->world->timers, timer, node->world->now_ns + (next_ns > own_ns ? next_ns - own_ns : 1));
}

static void on_event(struct timer *timer)
{
	struct event *event = container_of(timer, struct event, timer);

	event->happen(event);
	event->node->world->events--;
	run_node(&event->node->run);
	free(event);
}

static struct event *make_event(struct node *node, void (*happen)(struct event *event), size_t bytes)
{
	struct event *event = must(malloc(sizeof(*event) + bytes));

	*event = (struct event){.node = node, .happen = happen, .size = bytes};
	timer_init(&event->timer, on_event);
	node->world->events++;
	return event;
}

static struct event *plan(struct event *event, uint64_t after_ns)
{
	timer_arm(&event->node->world->timers, &event->timer, event->node->world->now_ns + after_ns + 1);
	return event;
}

/* ---- the host of a node ---- */

static struct limit_time host_time(void *node)
{
	return (struct limit_time){clock_of(node), 20000 * LIMIT_DAY_NS + clock_of(node)};
}

static const struct cluster_settings *host_settings(void *node)
{
	return &((struct node *)node)->world->settings;
}

static uint64_t host_home_of(void *context, uint64_t workspace, uint32_t *generation)
{
	const struct node *node = context;

	(void)workspace;
	*generation = node->world->story == HOME_MOVES && node->world->now_ns >= node->news_ns;
	return 1 + *generation;
}

static void deliver(struct event *event)
{
	quota_node_receive(event->node->core, event->from, event->type, slice_of(event->body, event->size));
}

static void host_send(void *context, uint64_t to, enum quota_message type, struct slice body)
{
	const struct node *node = context;
	struct world *world = node->world;
	bool cut = world->story == CUT_OFF && world->now_ns - world->event_ns < LIMIT_MINUTE_NS;
	uint64_t late_ns = type == QUOTA_GRANT && world->now_ns < world->flood_ns ? world->hiccup_ns : 0;

	if (cut && node->id % 2 == 0)
		return;
	for (unsigned copies = 1 + (draw(world, 100) < world->loss_percent); copies > 0; copies--) {
		struct event *event;

		if (draw(world, 100) < world->loss_percent)
			continue;
		event = make_event(&world->nodes[to - 1], deliver, body.size);
		event->from = node->id;
		event->type = (uint8_t)type;
		memcpy(event->body, body.data, body.size);
		plan(event, late_ns + world->delay_ns - draw(world, world->delay_ns / 4));
	}
}

static void return_lease(struct event *event)
{
	quota_lease_returned(event->lease, clock_of(event->node));
}

static void host_decided(void *node, struct quota_order *order)
{
	plan(make_event(node, return_lease, 0), 0)->lease = container_of(order, struct quota_lease, order);
}

static void boot(struct node *node)
{
	static const uint64_t ids[NODES_MAX] = {1, 2, 3, 4, 5};
	const struct quota_host host = {node, host_time, host_settings, host_home_of, host_send, NULL, host_decided};

	node->core = must(quota_node_open(&host, node->id, rand_u64(&node->world->rand)));
	quota_node_set_members(node->core, ids, node->world->node_count);
}

static void restart_home(struct timer *timer)
{
	struct node *home = container_of(timer, struct world, restart)->nodes;

	quota_node_close(home->core);
	boot(home);
}

/* ---- shards and calls ---- */

static void serve_lease(struct event *event)
{
	if (quota_lease_serve(event->lease, event->node->core))
		host_decided(event->node, &event->lease->order);
}

static void post(struct quota_lease *lease)
{
	plan(make_event(container_of(lease->stocks, struct worker, stocks)->node, serve_lease, 0), 0)->lease = lease;
}

/* A key with a wide limit, in a team with the limit that is checked. */
static void describe(const struct quota_ticket *ticket, struct quota_ask *ask)
{
	const struct world *world = ((const struct event *)ticket)->node->world;

	ask->scope_count = 2;
	ask->scopes[0] = (struct quota_scope){.id = 1, .name = SLICE(""), .limits.rpm = 1000000};
	ask->scopes[1] = (struct quota_scope){.id = 2, .name = SLICE(""), .place = LIMIT_TEAM};
	limit_set(&ask->scopes[1].limits, world->kind, world->limit);
}

static uint64_t shares_of(const struct world *world)
{
	uint64_t share = world->limit < SHARES ? 1 : world->limit / SHARES;

	return world->settings.limits_cut_off == CLUSTER_SHARE ? world->node_count * share : 0;
}

static void end_call(struct event *call)
{
	if (!call->ticket.lease)
		return;
	call->node->world->in_flight[call->ticket.answer.cut_off]--;
	quota_ticket_settle(&call->ticket, call->used_tokens, false);
}

static void on_decided(struct quota_ticket *ticket)
{
	struct event *call = container_of(ticket, struct event, ticket);
	struct world *world = call->node->world;
	bool cut_off = ticket->answer.cut_off;
	uint64_t bound = cut_off ? shares_of(world) : world->limit;

	plan(call, ticket->lease ? draw(world, 4 * NS_PER_S) : 0);
	if (!ticket->lease)
		return;
	if (world->admitted == ADMISSIONS_MAX)
		abort();
	world->admissions[world->admitted++] =
		(struct admission){world->now_ns, ticket->tokens ? call->used_tokens : 1, cut_off};
	world->hash = world->hash * 1099511628211 + world->now_ns + call->node->id;
	world->in_flight[cut_off]++;
	if (world->kind == LIMIT_CONCURRENCY)
		expect(world, world->in_flight[cut_off] <= bound, "too many at once", world->in_flight[cut_off], bound);
}

static void start_call(struct world *world, struct worker *worker)
{
	struct event *call = make_event(worker->node, end_call, 0);
	int result;

	call->ticket.stock_id = 1;
	call->ticket.tokens = world->kind == LIMIT_TPM ? 1 + draw(world, TOKENS_MAX) : 0;
	call->used_tokens = call->ticket.tokens - draw(world, call->ticket.tokens / 2 + 1);
	result = quota_ticket_start(&worker->stocks, &call->ticket, clock_of(worker->node));
	if (result < 0)
		abort();
	if (result == 1)
		on_decided(&call->ticket);
}

static struct worker *busiest_worker(struct world *world)
{
	return world->nodes[world->node_count - 1].workers;
}

/* Calls come in bursts. A home that restarts has none, since it would forget its own. */
static void on_demand(struct timer *timer)
{
	struct world *world = container_of(timer, struct world, demand);
	unsigned first = world->story == HOME_RESTARTS;

	for (uint64_t count = draw(world, BURST_CALLS / 2); count > 0; count--) {
		struct node *node = &world->nodes[first + draw(world, world->node_count - first)];

		start_call(world,
			draw(world, 2) ? busiest_worker(world) : &node->workers[draw(world, world->shard_count)]);
	}
	/* More of them when the first slots come free, where a count that ends early would show. */
	if (world->now_ns - BEGIN_NS - LIMIT_MINUTE_NS < 4 * NS_PER_S)
		timer_arm(&world->timers, timer, world->now_ns + 10 * NS_PER_MS);
	else if (world->now_ns < END_NS)
		timer_arm(&world->timers, timer, world->now_ns + 1 + draw(world, 200 * NS_PER_MS));
}

static void on_tick(struct timer *timer)
{
	struct world *world = container_of(timer, struct world, tick);

	for (struct node *node = world->nodes; node < world->nodes + world->node_count; node++)
		for (unsigned i = 0; i < world->shard_count; i++)
			quota_stocks_tick(&node->workers[i].stocks, clock_of(node));
	timer_arm(&world->timers, timer, world->now_ns + QUOTA_TICK_NS);
}

/* ---- the bounds ---- */

static void check_upper_bound(struct world *world, bool cut_off, uint64_t bound)
{
	const struct admission *first = world->admissions, *end = first + world->admitted;
	uint64_t window_ns = world->kind == LIMIT_RPD ? LIMIT_DAY_NS : limit_kinds[world->kind].window_ns, sum = 0;

	for (const struct admission *last = first; last < end; last++) {
		sum += last->cut_off == cut_off ? last->cost : 0;
		for (; first->at_ns + window_ns <= last->at_ns; first++)
			sum -= first->cut_off == cut_off ? first->cost : 0;
		expect(world, sum <= bound, cut_off ? "too much while cut off" : "too much in a window", sum, bound);
	}
}

static uint64_t admitted_between(const struct world *world, uint64_t from_ns, uint64_t to_ns)
{
	uint64_t sum = 0;

	for (const struct admission *at = world->admissions; at < world->admissions + world->admitted; at++)
		sum += at->at_ns >= from_ns && at->at_ns < to_ns ? at->cost : 0;
	return sum;
}

/* The bound is for demand that waits. Here it has gaps and travels, for which the interval is longer. */
static void check_lower_bound(struct world *world)
{
	uint64_t interval_ns = 64 * NS_PER_S + 2 * world->delay_ns, sum;
	uint64_t bound = world->limit - world->limit / 4 - (world->kind == LIMIT_TPM ? TOKENS_MAX - 1 : 0);

	if (limit_kinds[world->kind].window_ns != LIMIT_MINUTE_NS) {
		sum = admitted_between(world, 0, UINT64_MAX);
		expect(world, sum >= world->limit, "too little in all", sum, world->limit);
		return;
	}
	for (uint64_t from_ns = world->flood_ns; from_ns + interval_ns < END_NS; from_ns += NS_PER_S / 2) {
		sum = admitted_between(world, from_ns, from_ns + interval_ns);
		expect(world, sum >= bound, "too little in a window", sum, bound);
	}
}

static void check(struct world *world)
{
	expect(world, !world->events, "calls or messages are left", world->events, 0);
	if (world->kind == LIMIT_CONCURRENCY) {
		uint64_t late = admitted_between(world, END_NS - QUIET_NS, END_NS);

		expect(world, late >= world->limit, "slots were lost", late, world->limit);
		return;
	}
	check_upper_bound(world, false, world->limit);
	check_upper_bound(world, true, shares_of(world));
	if (world->story == STEADY)
		check_lower_bound(world);
}

/* ---- a seed ---- */

static void choose(struct world *world)
{
	static const enum limit_kind kinds[] = {
		LIMIT_RPM, LIMIT_RPM, LIMIT_RPM, LIMIT_TPM, LIMIT_TPM, LIMIT_RPH, LIMIT_RPD, LIMIT_CONCURRENCY};

	world->story = (enum story)draw(world, STORIES);
	world->kind = kinds[draw(world, sizeof(kinds) / sizeof(kinds[0]))];
	world->limit = 7 + draw(world, world->kind == LIMIT_CONCURRENCY || !draw(world, 4) ? 100 : 1500);
	world->limit *= world->kind == LIMIT_TPM ? TOKENS_MAX / 3 : 1;
	world->node_count = 2 + (unsigned)draw(world, NODES_MAX - 1);
	world->shard_count = 1 + (unsigned)draw(world, draw(world, 8) ? 2 : SHARDS_MAX);
	world->delay_ns = NS_PER_MS + draw(world, draw(world, 2) ? 400 * NS_PER_MS : NS_PER_MS);
	world->loss_percent = world->story == STEADY ? 0 : draw(world, world->story == LOSSY ? 60 : 20);
	world->hiccup_ns = world->story == STEADY ? 0 : draw(world, QUOTA_LEASE_NS);
	world->flood_ns =
		BEGIN_NS + world->hiccup_ns + QUOTA_LEASE_NS / 2 + 4 * world->delay_ns + draw(world, NS_PER_S);
	world->event_ns = world->flood_ns + draw(world, draw(world, 2) ? 5 * NS_PER_S : 70 * NS_PER_S);
	world->settings = (struct cluster_settings){.max_nodes = SHARES,
		.lease_wait_ms = world->story == CUT_OFF ? 300 : 2000,
		.limits_cut_off = draw(world, 2) ? CLUSTER_SHARE : CLUSTER_DENY};
}

static void open_node(struct world *world, unsigned index)
{
	static const struct quota_stock_hooks hooks = {.describe = describe, .post = post, .decided = on_decided};
	struct node *node = &world->nodes[index];

	*node = (struct node){.world = world, .id = index + 1, .offset_ns = draw(world, 240 * NS_PER_S)};
	node->drift_ppm = draw(world, 400);
	node->news_ns = world->event_ns + (index ? draw(world, 2 * world->delay_ns) : 0);
	node->workers = must(calloc(world->shard_count, sizeof(*node->workers)));
	for (unsigned i = 0; i < world->shard_count; i++) {
		node->workers[i].node = node;
		quota_stocks_init(&node->workers[i].stocks, &hooks, world->shard_count);
	}
	timer_init(&node->run, run_node);
	boot(node);
}

static void close_node(struct world *world, struct node *node)
{
	for (unsigned i = 0; i < world->shard_count; i++) {
		struct quota_stocks *stocks = &node->workers[i].stocks;

		expect(world, list_empty(&stocks->leases) && list_empty(&stocks->singles), "a lease is left", 1, 0);
		quota_stocks_fini(stocks);
	}
	free(node->workers);
	quota_node_close(node->core);
}

/* A first burst fetches a lease, which the flood finds at about the end of its life. */
static uint64_t quotas(uint64_t seed)
{
	struct world *world = must(calloc(1, sizeof(*world)));
	uint64_t hash;

	rand_seed(&world->rand, seed);
	world->now_ns = BEGIN_NS;
	timers_init(&world->timers, BEGIN_NS);
	choose(world);
	for (unsigned i = 0; i < world->node_count; i++)
		open_node(world, i);
	timer_init(&world->demand, on_demand);
	timer_init(&world->tick, on_tick);
	timer_init(&world->restart, restart_home);
	timer_arm(&world->timers, &world->demand, world->flood_ns);
	if (world->story == HOME_RESTARTS)
		timer_arm(&world->timers, &world->restart, world->event_ns);
	for (unsigned i = 0; i < BURST_CALLS; i++)
		start_call(world, busiest_worker(world));
	on_tick(&world->tick);
	while ((world->now_ns = timers_next_ns(&world->timers)) < END_NS + QUIET_NS)
		timers_run(&world->timers, world->now_ns);
	check(world);
	for (unsigned i = 0; i < world->node_count; i++)
		close_node(world, &world->nodes[i]);
	hash = world->hash;
	free(world);
	return hash;
}
WORKLOAD(quotas);
