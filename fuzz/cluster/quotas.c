/*
 * P5 on the pure parts of route/metering/cluster_limits: up to 5 nodes of up to 64 shards, with more demand than their
 * limit. Without HTTP around them, a seed has time for more than a window, and knows the moment of each admission.
 */
#include "fuzz/cluster/quotas.h"

#include <sys/param.h>

enum { KEY_METER = 1, TEAM_METER };

#define BEGIN_NS (2 * LIMIT_HOUR_NS)
#define PARTITION_NS (20 * NS_PER_S)
#define STALL_NS (3 * NS_PER_S)
#define QUIET_NS (30 * NS_PER_S)

/* A message between nodes or threads, or a call. */
struct event {
	struct quota_ticket ticket;
	struct timer timer;
	struct quota_machine *node;
	void (*happen)(struct event *event);
	struct quota_lease *lease;
	uint64_t from, used_tokens;
	uint64_t stops; /* the node's stops when the event was made */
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

static uint64_t draw(struct quota_world *world, uint64_t bound)
{
	return rand_below(&world->rand, bound);
}

static uint64_t clock_of(const struct quota_machine *node)
{
	return node->world->now_ns + node->world->now_ns / 1000000 * node->drift_ppm + node->offset_ns;
}

static void run_node(struct timer *timer)
{
	struct quota_machine *node = container_of(timer, struct quota_machine, run);
	uint64_t next_ns = quota_node_run(node->core), own_ns = clock_of(node);

	if (next_ns != UINT64_MAX)
		timer_arm(&node->world->timers, timer, node->world->now_ns + (next_ns > own_ns ? next_ns - own_ns : 1));
}

static void on_event(struct timer *timer)
{
	struct event *event = container_of(timer, struct event, timer);

	/* Only a message from another node outlives a process. */
	if (event->node->core && (event->from || event->stops == event->node->stops)) {
		event->happen(event);
		run_node(&event->node->run);
	}
	event->node->world->events--;
	free(event);
}

static struct event *make_event(struct quota_machine *node, void (*happen)(struct event *event), size_t bytes)
{
	struct event *event = must(malloc(sizeof(*event) + bytes));

	*event = (struct event){.node = node, .happen = happen, .stops = node->stops, .size = bytes};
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
	return &((struct quota_machine *)node)->world->settings;
}

static bool is_partitioned(const struct quota_machine *node)
{
	return node->in_minority && node->world->now_ns - node->world->event_ns < PARTITION_NS;
}

static uint64_t host_home_of(void *context, uint64_t, uint32_t *generation)
{
	const struct quota_machine *node = context;

	*generation = node->world->generation - (node->world->now_ns < node->news_ns);
	if (is_partitioned(node) && node->world->now_ns - node->world->event_ns >= HOME_LEASE_NS)
		return 0;
	return 1 + *generation % 2;
}

static uint64_t host_takeover_age_ns(void *context, uint64_t)
{
	const struct quota_world *world = ((const struct quota_machine *)context)->world;

	return world->takeover_ns ? world->now_ns - world->takeover_ns : UINT64_MAX;
}

static void deliver(struct event *event)
{
	quota_node_receive(event->node->core, event->from, event->type, slice_of(event->body, event->size));
}

/* Around a takeover, the home's last messages are lost, or the successor hears nobody for a while. */
static bool is_unheard(const struct quota_machine *node, uint64_t to)
{
	const struct quota_world *world = node->world;
	uint64_t since_ns = world->now_ns - (world->event_ns - world->unheard_ns);

	if (world->deaf_successor)
		return to == 2 && since_ns < 2 * world->unheard_ns + HOME_LEASE_NS;
	return node->id == 1 && since_ns < world->unheard_ns;
}

static void host_send(void *context, uint64_t to, enum quota_message type, struct slice body)
{
	const struct quota_machine *node = context;
	struct quota_world *world = node->world;
	bool cut = world->story == CUT_OFF && world->now_ns - world->event_ns < LIMIT_MINUTE_NS;
	uint64_t late_ns = type == QUOTA_GRANT && world->now_ns < world->flood_ns ? world->hiccup_ns : 0;

	if ((cut && node->id % 2 == 0) || is_partitioned(node) != is_partitioned(&world->nodes[to - 1]) ||
		is_unheard(node, to) || (type == QUOTA_GRANT && world->now_ns < world->stall_until_ns))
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

/* Restores a meter as a node would from its receipts. */
static void host_restore(void *context, uint64_t id, struct slice, struct limit_meter *meter)
{
	const struct quota_machine *node = context;
	const struct quota_world *world = node->world;
	struct limit_scope scope = {.meter = meter};

	*limit_setting_at(&scope.limits, world->kind) = id == TEAM_METER;
	for (const struct admission *at = world->admissions; at < world->admissions + world->admitted; at++) {
		struct limit_time time = host_time(context);

		time.now_ns -= world->now_ns - at->at_ns;
		if (at->node == node)
			limit_debit(&scope, 1, &time, at->cost, at->cost, 0);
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

static void tell_members(struct quota_world *world)
{
	uint64_t ids[NODES_MAX];
	unsigned count = 0;

	for (unsigned i = 0; i < world->node_count; i++)
		if (world->nodes[i].core)
			ids[count++] = world->nodes[i].id;
	for (unsigned i = 0; i < count; i++)
		quota_node_set_members(world->nodes[ids[i] - 1].core, ids, count);
}

/* ---- shards and calls ---- */

static void serve_lease(struct event *event)
{
	if (quota_lease_serve(event->lease, event->node->core))
		host_decided(event->node, &event->lease->order);
}

static void post(struct quota_lease *lease)
{
	plan(make_event(container_of(lease->cache, struct worker, cache)->node, serve_lease, 0), 0)->lease = lease;
}

/* A key with a wide limit, in a team with the limit that is checked. */
static void describe(const struct quota_ticket *ticket, struct quota_ask *ask)
{
	const struct quota_world *world = ((const struct event *)ticket)->node->world;

	ask->scope_count = 2;
	ask->scopes[0] = (struct quota_scope){.id = KEY_METER, .name = SLICE(""), .limits.rpm = 1000000};
	ask->scopes[1] = (struct quota_scope){.id = TEAM_METER, .name = SLICE(""), .place = LIMIT_TEAM};
	*limit_setting_at(&ask->scopes[1].limits, world->kind) = world->limit;
}

static void end_call(struct event *call)
{
	if (!call->ticket.lease)
		return;
	call->node->in_flight[call->ticket.answer.cut_off]--;
	quota_ticket_settle(&call->ticket, call->used_tokens, false);
}

static void on_decided(struct quota_ticket *ticket)
{
	struct event *call = container_of(ticket, struct event, ticket);
	struct quota_world *world = call->node->world;
	bool cut_off = ticket->answer.cut_off;
	uint64_t bound = quotas_bound_at(world, world->now_ns, cut_off), in_flight = 0, own_ns = clock_of(call->node);
	bool may_refuse =
		world->story == WITHIN_LIMIT ? !ticket->lease && quotas_may_linger(world) : bound != UINT64_MAX;

	quotas_expect(world, ticket->lease || may_refuse, "a call was refused", world->admitted, world->limit);
	quotas_expect(world, !cut_off || world->story >= LOSSY, "a call was cut off", world->admitted, world->limit);
	world->retry_ns = ticket->lease ? 0 : world->now_ns + MAX(ticket->answer.fits_ns, own_ns) - own_ns;
	plan(call, ticket->lease ? draw(world, 4 * NS_PER_S) : 0);
	if (!ticket->lease)
		return;
	if (world->admitted == ADMISSIONS_MAX)
		abort();
	world->admissions[world->admitted++] =
		(struct admission){world->now_ns, ticket->tokens ? call->used_tokens : 1, call->node, cut_off};
	world->hash = world->hash * 1099511628211 + world->now_ns + call->node->id;
	call->node->in_flight[cut_off]++;
	for (unsigned i = 0; i < world->node_count; i++)
		in_flight += world->nodes[i].in_flight[cut_off];
	if (world->kind == LIMIT_CONCURRENCY)
		quotas_expect(world, in_flight <= bound, "too many at once", in_flight, bound);
}

static void start_call(struct quota_world *world, struct worker *worker)
{
	struct event *call = make_event(worker->node, end_call, 0);
	int result;

	call->ticket.entry_id = world->limit;
	call->ticket.tokens = world->kind == LIMIT_TPM ? 1 + draw(world, TOKENS_MAX) : 0;
	call->used_tokens = call->ticket.tokens - draw(world, call->ticket.tokens / 2 + 1);
	result = quota_ticket_start(&worker->cache, &call->ticket, clock_of(worker->node));
	if (result < 0)
		abort();
	if (result == 1)
		on_decided(&call->ticket);
}

static struct worker *busiest_worker(struct quota_world *world)
{
	return world->nodes[world->node_count - 1].workers;
}

static struct worker *pick_worker(struct quota_world *world)
{
	struct quota_machine *node = &world->nodes[world->node_count - 1];

	if (!node->draining && draw(world, 2))
		return busiest_worker(world);
	do
		node = &world->nodes[draw(world, world->node_count)];
	while (node->draining);
	return &node->workers[draw(world, world->shard_count)];
}

/* Calls come in bursts. While Retry-After is far off, only a few try. */
static void on_demand(struct timer *timer)
{
	struct quota_world *world = container_of(timer, struct quota_world, demand);
	bool waits = world->retry_ns > world->now_ns + NS_PER_S / 2;
	uint64_t calls = world->limit / (world->kind == LIMIT_TPM ? TOKENS_MAX / 3 : 1);
	uint64_t count = waits ? 1 : 1 + draw(world, 4 + calls / 16), gap_ns = 1 + draw(world, 200 * NS_PER_MS);

	if (world->story == WITHIN_LIMIT) {
		count = 1;
		gap_ns = 100 * NS_PER_S / calls;
	} else if (world->now_ns < world->stall_until_ns) { /* no later grant tells the voters what came back */
		count = calls;
		gap_ns = world->event_ns - world->now_ns;
	} else if (waits) {
		gap_ns *= 2;
	} else if (world->now_ns - BEGIN_NS - LIMIT_MINUTE_NS < 4 * NS_PER_S) {
		gap_ns /= 2; /* the first slots come free here, which exposes a count that ends early */
	}
	while (count--)
		start_call(world, pick_worker(world));
	if (world->now_ns < world->end_ns)
		timer_arm(&world->timers, timer, world->now_ns + 1 + gap_ns);
	else
		tell_members(world); /* otherwise a node that is down is asked forever */
}

static void on_tick(struct timer *timer)
{
	struct quota_world *world = container_of(timer, struct quota_world, tick);

	for (struct quota_machine *node = world->nodes; node < world->nodes + world->node_count; node++)
		for (unsigned i = 0; node->core && i < world->shard_count; i++)
			quota_lease_cache_tick(&node->workers[i].cache, clock_of(node));
	timer_arm(&world->timers, timer, world->now_ns + QUOTA_TICK_NS);
}

/* ---- starting and stopping nodes ---- */

static void boot(struct quota_machine *node)
{
	static const struct quota_lease_cache_hooks hooks = {.describe = describe, .post = post, .decided = on_decided};
	const struct quota_host host = {node, host_time, host_settings, host_home_of, host_send, host_restore,
		host_decided, host_takeover_age_ns};
	struct quota_world *world = node->world;

	node->workers = must(calloc(world->shard_count, sizeof(*node->workers)));
	for (unsigned i = 0; i < world->shard_count; i++) {
		node->workers[i].node = node;
		quota_lease_cache_init(&node->workers[i].cache, &hooks, world->shard_count);
	}
	node->core = must(quota_node_open(&host, node->id, rand_u64(&world->rand)));
	quota_node_set_voters(node->core, (const uint64_t[NODES_MAX]){1, 2, 3, 4, 5}, world->voter_count);
	node->draining = false;
	world->boots++;
	tell_members(world);
}

static bool holds_leases(const struct quota_machine *node)
{
	for (unsigned i = 0; i < node->world->shard_count; i++)
		if (!list_empty(&node->workers[i].cache.leases) || !list_empty(&node->workers[i].cache.singles))
			return true;
	return false;
}

/* Stops the node and ends its calls. */
static void stop(struct quota_machine *node)
{
	for (struct worker *worker = node->workers; worker < node->workers + node->world->shard_count; worker++) {
		for (struct list *at = worker->cache.singles.next; at != &worker->cache.singles; at = at->next) {
			struct quota_ticket *waiter = container_of(at, struct quota_lease, link)->waiter;

			node->world->events -= waiter != NULL;
			free(waiter);
		}
		quota_lease_cache_fini(&worker->cache);
	}
	free(node->workers);
	timer_disarm(&node->world->timers, &node->run);
	quota_node_close(node->core);
	node->core = NULL;
	node->draining = true;
	node->in_flight[false] = node->in_flight[true] = 0;
	node->stops++;
	if (draw(node->world, 2)) /* otherwise the others still think it is alive */
		tell_members(node->world);
}

/* The old home knows first. */
static void move_home(struct quota_world *world)
{
	for (unsigned i = 0; i < world->node_count; i++)
		world->nodes[i].news_ns =
			i == world->generation % 2 ? 0 : world->now_ns + draw(world, 2 * world->delay_ns);
	world->generation++;
}

/* Returns the time until the renewal's next step. */
static uint64_t renew(struct quota_world *world, struct quota_machine *node)
{
	bool moves = node == world->nodes && (!node->core || !node->draining);

	if (moves)
		move_home(world);
	if (!node->core) {
		boot(node);
		world->renewed++;
		return 2 * world->delay_ns + draw(world, 3 * NS_PER_S);
	}
	node->draining = true;
	if (moves)
		return 2 * world->delay_ns; /* a node waits until all have confirmed its records */
	if (holds_leases(node) || !quota_node_transfer(node->core))
		return QUOTA_TICK_NS;
	stop(node);
	return 2 * world->delay_ns + draw(world, 10 * NS_PER_S);
}

/* No node begins to stop after the end. One that has begun finishes, since it confirms nothing meanwhile. */
static void step_renewal(struct quota_world *world)
{
	struct quota_machine *node = &world->nodes[world->renewed % world->node_count];
	bool has_ended = world->now_ns >= world->end_ns;

	if (!has_ended || (node->core && node->draining))
		timer_arm(&world->timers, &world->change, world->now_ns + renew(world, node));
	if (has_ended)
		tell_members(world);
}

static void restart_home(struct quota_world *world)
{
	size_t bytes;
	char *saved = must(quota_node_save(world->nodes->core, &bytes));

	stop(world->nodes);
	boot(world->nodes);
	if (world->story == HAND_OVER) {
		quota_node_load(world->nodes->core, slice_of(saved, bytes));
		stop(&world->nodes[1]);
	}
	free(saved);
}

/* Requests in flight behind a partition are beyond any home's reach, so those histories have crashes alone. */
static void lose_minority(struct quota_world *world)
{
	bool crashes = world->kind == LIMIT_CONCURRENCY || draw(world, 2);

	for (unsigned i = 0; i < world->node_count; i++) {
		if (i != 0 && !(i == 4 && draw(world, 2)))
			continue;
		world->nodes[i].in_minority = true;
		if (crashes)
			stop(&world->nodes[i]);
	}
}

static void take_over(struct quota_world *world)
{
	if (world->nodes->in_minority) {
		move_home(world);
		world->takeover_ns = world->now_ns;
	} else {
		lose_minority(world);
		timer_arm(&world->timers, &world->change, world->now_ns + HOME_LEASE_NS);
	}
}

static void on_change(struct timer *timer)
{
	struct quota_world *world = container_of(timer, struct quota_world, change);
	bool renews = world->story == RENEWAL || world->story == WITHIN_LIMIT;

	if (world->story == LIMIT_CHANGES)
		world->limit = draw(world, 2) ? world->limit * 2 : world->limit / 2 + 1;
	else if (world->story == HOME_MOVES)
		move_home(world);
	else if (world->story == HOME_CRASHES || world->story == HAND_OVER)
		restart_home(world);
	else if (world->story == TAKEOVER)
		take_over(world);
	else if (renews)
		step_renewal(world);
}

/* ---- a seed ---- */

/* Many shards get leases only with a large limit, which makes a seed slow. */
static void choose_shape(struct quota_world *world)
{
	static const enum limit_kind kinds[] = {
		LIMIT_RPM, LIMIT_RPM, LIMIT_RPM, LIMIT_TPM, LIMIT_TPM, LIMIT_RPH, LIMIT_RPD, LIMIT_CONCURRENCY};

	world->kind = world->story == WITHIN_LIMIT ? LIMIT_RPM : kinds[draw(world, countof(kinds))];
	world->node_count = 2 + (unsigned)draw(world, NODES_MAX - 1);
	world->shard_count = 1 + (unsigned)draw(world, draw(world, 16) ? 2 : SHARDS_MAX);
	world->limit = 7 + draw(world, world->kind == LIMIT_CONCURRENCY || !draw(world, 4) ? 100 : 800);
	if (world->shard_count > 2 && world->kind != LIMIT_CONCURRENCY && draw(world, 2)) {
		world->node_count = 2;
		world->limit += UINT64_C(80) * world->shard_count;
	}
	world->limit *= world->kind == LIMIT_TPM ? TOKENS_MAX / 3 : 1;
	world->first_limit = world->limit;
	if (world->story == TAKEOVER)
		world->node_count = MAX(world->node_count, 3);
	if (world->story == TAKEOVER || (world->node_count >= 3 && world->story != HAND_OVER && draw(world, 2)))
		world->voter_count = world->node_count;
}

static void choose(struct quota_world *world)
{
	static const enum cluster_cut_off modes[] = {CLUSTER_SHARE, CLUSTER_DENY, CLUSTER_OPEN};
	bool slides;

	world->story = (enum story)MIN(draw(world, STORIES + 2), TAKEOVER);
	choose_shape(world);
	slides = limit_kinds[world->kind].window_ns == LIMIT_MINUTE_NS;
	world->delay_ns = NS_PER_MS + draw(world, draw(world, 3) ? NS_PER_MS : 400 * NS_PER_MS);
	world->loss_percent = world->story < LOSSY ? 0 : draw(world, world->story == LOSSY ? 60 : 20);
	world->hiccup_ns = world->story < LOSSY ? 0 : draw(world, QUOTA_LEASE_NS);
	world->flood_ns =
		BEGIN_NS + world->hiccup_ns + QUOTA_LEASE_NS / 2 + 4 * world->delay_ns + draw(world, NS_PER_S);
	world->event_ns = world->flood_ns + draw(world, slides && draw(world, 2) ? 70 * NS_PER_S : 5 * NS_PER_S);
	world->unheard_ns = world->story == TAKEOVER && draw(world, 3) ? draw(world, 3 * NS_PER_S) : 0;
	world->deaf_successor = world->unheard_ns && draw(world, 2);
	if (world->story == TAKEOVER && !slides && !world->unheard_ns && draw(world, 3)) {
		world->stall_until_ns = world->flood_ns + STALL_NS;
		world->event_ns += 2 * STALL_NS;
	}
	world->end_ns = BEGIN_NS + (slides || world->story >= CUT_OFF ? 100 : 45) * NS_PER_S;
	world->settings = (struct cluster_settings){.max_nodes = SHARES,
		.lease_wait_ms = world->story >= CUT_OFF ? 300 + (uint32_t)(2 * world->delay_ns / NS_PER_MS)
							 : 2000 + 200 * world->voter_count,
		.limits_cut_off = modes[draw(world, 3)]};
}

static void open_node(struct quota_world *world, unsigned index)
{
	struct quota_machine *node = &world->nodes[index];

	*node = (struct quota_machine){.world = world, .id = index + 1, .offset_ns = draw(world, 240 * NS_PER_S)};
	node->drift_ppm = draw(world, 400);
	timer_init(&node->run, run_node);
	boot(node);
}

static void close_node(struct quota_world *world, struct quota_machine *node)
{
	if (!node->core)
		return;
	quotas_expect(world, !holds_leases(node), "a lease is left", 1, 0);
	stop(node);
}

/* Draws until `is_wanted` agrees. NULL takes the first. */
static struct quota_world *draw_world(uint64_t seed, bool (*is_wanted)(const struct quota_world *world))
{
	struct rand rand;

	rand_seed(&rand, seed);
	for (;;) {
		struct quota_world *world = must(calloc(1, sizeof(*world)));

		world->rand = rand;
		choose(world);
		if (!is_wanted || is_wanted(world))
			return world;
		rand = world->rand;
		free(world);
	}
}

/* A first burst fetches a lease, which is about to expire when the flood begins. */
static uint64_t run_story(struct quota_world *world)
{
	uint64_t hash;

	world->now_ns = BEGIN_NS;
	timers_init(&world->timers, BEGIN_NS);
	for (unsigned i = 0; i < world->node_count; i++)
		open_node(world, i);
	timer_init(&world->demand, on_demand);
	timer_init(&world->tick, on_tick);
	timer_init(&world->change, on_change);
	timer_arm(&world->timers, &world->demand, world->flood_ns);
	timer_arm(&world->timers, &world->change, world->event_ns);
	for (unsigned i = 0; world->story != WITHIN_LIMIT && i < BURST_CALLS; i++)
		start_call(world, busiest_worker(world));
	on_tick(&world->tick);
	while ((world->now_ns = timers_next_ns(&world->timers)) < world->end_ns + QUIET_NS)
		timers_run(&world->timers, world->now_ns);
	quotas_check(world);
	for (unsigned i = 0; i < world->node_count; i++)
		close_node(world, &world->nodes[i]);
	hash = world->hash;
	free(world);
	return hash;
}

static uint64_t quotas(uint64_t seed)
{
	return run_story(draw_world(seed, NULL));
}
WORKLOAD(quotas);

static bool is_hard_takeover(const struct quota_world *world)
{
	return world->unheard_ns > NS_PER_S || world->stall_until_ns;
}

/* Only the takeovers in which the old home's last messages are lost, or its successor hears nobody at first. */
static uint64_t quota_takeovers(uint64_t seed)
{
	return run_story(draw_world(seed, is_hard_takeover));
}
WORKLOAD(quota_takeovers, .on_request = true);
