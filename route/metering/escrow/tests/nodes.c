/* See nodes.h. */
#include "route/metering/escrow/tests/nodes.h"

struct network *network;
struct node nodes[NODES_MAX];
struct escrow_id account;
bool has_majority, seeds_are_silent;
unsigned seed_count;
const uint64_t wait_ns = 300 * NS_PER_MS;

uint64_t monotonic_ns(void *)
{
	return sim_now_ns(network->sim);
}

void wake(void *node)
{
	((struct node *)node)->due_ns = 0;
}

bool find_meter(void *context, const struct escrow_id *id, struct escrow_meter *meter)
{
	struct node *node = context;

	*meter = (struct escrow_meter){&node->share, &node->used, &node->reserved, &node->lost,
		id && id->first_day == account.first_day ? node->forgiven : 0, 0, NULL};
	return !id || id->name == account.name;
}

static void on_alert(void *node, const struct escrow_alert *alert)
{
	((struct node *)node)->alerts += alert->mark == BUDGET_NEAR;
}

static unsigned list_seeds(void *, uint64_t ids[static GOSSIP_SEEDS_MAX])
{
	for (unsigned i = 0; i < seed_count; i++)
		ids[i] = seeds_are_silent ? 0 : network->cores[i].identity.id;
	return seed_count;
}

static void on_message(struct core *to, uint64_t from, uint8_t type, struct slice body)
{
	for (struct node *node = nodes; node < nodes + network->count; node++)
		if (node->core->identity.id == from && node->last_message == type)
			core_isolate(node->core, 3600 * NS_PER_S);
	if (type >= MAJORITY_FIRST_MESSAGE)
		majority_receive(nodes[to->index].majority, from, type, body);
	else
		escrow_receive(nodes[to->index].escrow, from, type, body);
}

void run_ms(unsigned duration_ms)
{
	for (unsigned ms = 0; ms < duration_ms; ms += 2) {
		for (struct node *node = nodes; node < nodes + network->count; node++) {
			if (node->escrow &&
				(node->due_ns <= monotonic_ns(NULL) || node->synced != node->core->synced_count)) {
				node->synced = node->core->synced_count;
				if (node->majority)
					majority_run(node->majority);
				node->due_ns = escrow_run(node->escrow);
				core_wake(node->core);
			}
		}
		network_run(network, 2 * NS_PER_MS);
	}
}

struct escrow_id this_week(void)
{
	return (struct escrow_id){
		.kind = ESCROW_WEEKLY, .first_day = budget_first_day(BUDGET_WEEKLY, escrow_today(nodes[0].escrow))};
}

/* The first node is the home. Nodes are dealt to the regions in turn, which are 80 ms apart. */
void open_cluster(unsigned count, unsigned regions, enum cluster_budget mode)
{
	network = network_open(1, count, regions);
	network->message = on_message;
	network_start(network);
	account = (struct escrow_id){.kind = ESCROW_BALANCE};
	for (unsigned i = 0; i < count; i++) {
		const struct majority_host voting = {
			.context = &nodes[i], .now_ns = monotonic_ns, .seeds = list_seeds, .changed = wake};
		struct majority *majority = has_majority ? majority_open(network->cores[i].gossip, &voting) : NULL;
		const struct escrow_host host = {
			&nodes[i], monotonic_ns, wake, on_alert, majority, {.context = &nodes[i], .find = find_meter}};
		const struct escrow_settings settings = {.mode = mode,
			.epsilon_percent = 20,
			.max_nodes = count,
			.wait_ns = wait_ns,
			.seeds = {network->cores[0].identity.id},
			.seed_count = 1};

		nodes[i] = (struct node){.core = &network->cores[i], .majority = majority};
		nodes[i].escrow = escrow_open(nodes[i].core->gossip, &host);
		assert_non_null(nodes[i].escrow);
		escrow_configure(nodes[i].escrow, &settings);
		escrow_set_phase(nodes[i].escrow, ESCROW_SERVING);
		escrow_home(nodes[i].escrow, WORKSPACE);
	}
	do
		run_ms(5000);
	while (network_disagreement(network));
	if (mode != CLUSTER_BUDGET_STRICT) /* a balance is always strict */
		account = this_week();
}

int open_nodes(void **)
{
	open_cluster(3, 1, CLUSTER_BUDGET_STRICT);
	return 0;
}

int close_nodes(void **)
{
	for (unsigned i = 0; i < network->count; i++) {
		if (nodes[i].escrow)
			escrow_close(nodes[i].escrow);
		if (nodes[i].majority)
			majority_close(nodes[i].majority);
	}
	network_close(network);
	has_majority = seeds_are_silent = false;
	return 0;
}

static void on_verdict(struct escrow_request *request)
{
	struct call *call = container_of(request, struct call, request);

	call->ended = true;
	if (request->verdict != ESCROW_GRANTED)
		return;
	call->node->used += call->claim.amount;
	escrow_end_promise(&call->claim.terms.meter, call->claim.amount);
}

void start(struct call *call, struct node *node, int64_t amount, int64_t limit)
{
	*call = (struct call){.node = node,
		.claim = {.terms = {.id = account,
				  .workspace = WORKSPACE,
				  .limit = limit,
				  .scope_id = account.first_day ? "key" : NULL,
				  .alert_percent = 80},
			.amount = amount},
		.request = {.done = on_verdict, .claims = &call->claim, .count = 1}};
	call->request.deadline_ns = monotonic_ns(NULL) + wait_ns;
	find_meter(node, NULL, &call->claim.terms.meter);
	escrow_request_start(node->escrow, &call->request);
}

bool is_granted(const struct call *call)
{
	while (!call->ended)
		run_ms(2);
	return call->request.verdict == ESCROW_GRANTED;
}

bool spends(struct node *node, int64_t amount, int64_t limit)
{
	struct call call;

	start(&call, node, amount, limit);
	return is_granted(&call);
}

int64_t held_by(const struct node *node)
{
	return escrow_sums(node->escrow).held_nusd;
}

void lose(struct node *node)
{
	escrow_close(node->escrow);
	node->escrow = NULL;
	core_crash(node->core, 0);
	run_ms(30000);
}

/* Returns what was at risk. */
int64_t forfeit(struct node *asked, const struct node *lost)
{
	struct escrow_rehome rehome = {
		.to = asked->core->identity.id, .lost = lost->core->identity.id, .forfeit = true};

	assert_true(escrow_may_rehome(asked->escrow, &rehome));
	for (unsigned ticks = 0; !escrow_rehome(asked->escrow, &rehome); ticks++) {
		assert_true(ticks < 100);
		run_ms(100);
	}
	run_ms(2000);
	return rehome.at_risk_nusd;
}
