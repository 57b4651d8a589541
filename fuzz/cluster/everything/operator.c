/*
 * The operator and the load balancer. They change the cluster through the admin API, as the manual says. So that a
 * majority survives, there are always three voters or more, and at most one node is destroyed. A cluster without
 * voters stays so, and keeps its disks and its one seed.
 */

#include "fuzz/cluster/everything/everything.h"
#include "route/cluster/voters.h"

#define CHANGE_NS ((MAJORITY_CHANGE_MS + 1000) * NS_PER_MS)

static uint64_t id_of(const struct machine *machine)
{
	return gossip_member_at(machine_gossip(machine), 0)->is.id;
}

bool operator_sees_unaware(const struct machine *machine)
{
	const struct site *site = site_of(machine);

	return machine->node && machine->disks_lost && site[-1].rolled_back && id_of(machine) == site[-1].id &&
	       world_is_disturbed(machine->world, machine->up_ns + 1);
}

/* ---- the load balancer ---- */

static void on_probed(struct ask *ask)
{
	struct site *site = ask->context;

	site->probed = false;
	if (ask->status != 200 || site != site_of(ask->machine))
		return;
	site->is_ready = true;
	if (ask->machine->world->storming)
		served(SERVED_JOIN);
}

void operator_watch(struct history *history)
{
	struct world *world = history->world;
	uint64_t now_ns = sim_now_ns(world->sim);
	bool calm = now_ns > SPREAD_NS && !world_is_disturbed(world, now_ns - SPREAD_NS);

	for (struct machine *machine = world->machines; machine < world->machines + world->machine_count; machine++) {
		struct site *site = site_of(machine);
		struct ask *probe;

		if (machine->state != MACHINE_UP)
			continue;
		if (calm)
			site->heard_ns = now_ns - SPREAD_NS;
		site->machine = machine;
		if (site->is_ready || site->probed)
			continue;
		site->probed = true;
		probe = ask_http(machine, NULL, "GET", "/readyz", NULL);
		probe->context = site;
		probe->done = on_probed;
	}
}

/* ---- the voters ---- */

/* What the best informed node knows. */
static const struct majority *latest_majority(const struct world *world)
{
	const struct majority *latest = NULL;

	for (const struct machine *one = world->machines; one < world->machines + world->machine_count; one++) {
		const struct majority *majority =
			one->node ? cluster_majority(node_gateway(one->node)->services.cluster) : NULL;

		if (majority && (!latest || majority_decisions(majority) > majority_decisions(latest)))
			latest = majority;
	}
	return latest;
}

static bool votes(const struct machine *machine)
{
	return majority_is_voter(latest_majority(machine->world), id_of(machine));
}

/* Whether three voters remain without one more, beside one that is leaving. */
static bool has_spare_voter(struct history *history)
{
	const struct majority *majority = latest_majority(history->world);
	unsigned count = majority_voters(majority)->count;

	FOR_EACH_SITE (site, history)
		count -= (site->state == SITE_LEAVING || site->state == SITE_LEFT) &&
			 majority_is_voter(majority, site->id);
	return count > MAJORITY_VOTERS_MIN;
}

static bool lacks_living_spare_voter(struct history *history)
{
	const struct majority *majority = latest_majority(history->world);
	unsigned count = majority_voters(majority)->count;

	FOR_EACH_SITE (site, history)
		count -= site->state != SITE_THERE && majority_is_voter(majority, site->id);
	return count <= MAJORITY_VOTERS_MIN;
}

static void begin_change(struct history *history)
{
	history->busy_until_ns = UINT64_MAX;
	history->voter_changes_ns[1] = history->voter_changes_ns[0];
	history->voter_changes_ns[0] = sim_now_ns(history->world->sim) + CHANGE_NS;
}

/* A change whose request has failed may still be made. */
static void end_change(const struct ask *ask)
{
	bool is_open = ask->status == 0 || ask->status == 503;

	history_of(ask->machine)->busy_until_ns = sim_now_ns(ask->machine->world->sim) + (is_open ? CHANGE_NS : 0);
}

static void on_voters_changed(struct ask *ask)
{
	end_change(ask);
	if (ask->status == 200)
		served(SERVED_VOTER_CHANGE);
}

static void change_voter(struct machine *machine)
{
	struct history *history = history_of(machine);
	struct machine *asked = clients_pick(history);
	char body[64];

	if (!asked || history->world->seed_count == 1 || sim_now_ns(history->world->sim) < history->busy_until_ns ||
		(votes(machine) && !has_spare_voter(history)))
		return;
	snprintf(body, sizeof(body), "{\"%s\":\"%016" PRIx64 "\"}", votes(machine) ? "remove" : "add", id_of(machine));
	history->removed_needed_voter |= votes(machine) && lacks_living_spare_voter(history);
	begin_change(history);
	ask_http(asked, WORLD_MASTER_KEY, "POST", "/admin/cluster/voters", body)->done = on_voters_changed;
}

/* ---- nodes that go ---- */

static void on_leaving(struct ask *ask)
{
	struct machine *machine = ask->machine;

	end_change(ask);
	/* Unless it refuses, the node gives up its vote, and does not get it back if it is started again. */
	history_of(machine)->removed_needed_voter |= ask->status != 409 && history_of(machine)->leaver_is_needed;
	site_of(machine)->asked_to_leave &= ask->status == 200;
	if (ask->status != 200 || machine->state != MACHINE_UP || machine->up_ns > ask->sent_ns)
		return;
	history_of(machine)->may_leave = false;
	site_of(machine)->state = SITE_LEAVING;
	site_of(machine)->id = id_of(machine);
	machine_leave(machine);
}

static void leave(struct machine *machine)
{
	struct history *history = history_of(machine);

	if (!history->may_leave || sim_now_ns(history->world->sim) < history->busy_until_ns ||
		(machine->index == 0 && machine->world->seed_count == 1) || machine == history->doomed ||
		(votes(machine) && !has_spare_voter(history)))
		return;
	history->leaver_is_needed = votes(machine) && lacks_living_spare_voter(history);
	begin_change(history);
	site_of(machine)->asked_to_leave = true;
	ask_http(machine, WORLD_MASTER_KEY, "POST", "/admin/cluster/leave", "{}")->done = on_leaving;
}

/* A node is started again if it crashes while it leaves, or stays a member for a batch that came at the last moment. */
void operator_note_ending(struct machine *machine, bool crash)
{
	struct history *history = history_of(machine);
	struct site *site = site_of(machine);
	uint64_t now_ns = sim_now_ns(machine->world->sim);
	bool has_left = !crash && site->state == SITE_LEAVING &&
			gossip_member_at(machine_gossip(machine), 0)->state == GOSSIP_LEFT;

	FOR_EACH_ORDER (order, history) {
		if (order->site != site)
			continue;
		order->cut_by_stop |= !crash && !order->interrupted && !order->done_ns && order->first->ended;
		order->interrupted |= !order->done_ns;
		order->open_at_crash |= crash && !order->done_ns && judge_may_be_open(order, now_ns);
		order->precedes_crash |= crash && order->arrived_ns;
		order->cut_creation |=
			crash && order->step == SERVED_BATCH && !order->latest->ended && !order->arrived_ns;
	}
	clients_overreach_soon(history);
	site->asked_to_leave = false;
	if (site->state != SITE_LEAVING)
		return;
	site->state = has_left ? SITE_LEFT : SITE_THERE;
	site->left_in_a_storm = has_left && world_is_disturbed(machine->world, now_ns - SPREAD_NS);
	machine->gone = has_left;
	if (has_left)
		served(SERVED_LEAVE);
}

/* Without an image, half of the machines return with an empty disk. */
static void on_destruction(struct sim_event *event)
{
	struct history *history = container_of(event, struct history, destruction);
	struct machine *machine = history->doomed;
	struct site *site = site_of(machine);

	if (site->state != SITE_THERE)
		return;
	site->state = SITE_DESTROYED;
	site->had_crashed = machine->crashes > 0;
	site->power_cut_ns = machine->forgot_ns;
	site->destroyed_ns = sim_now_ns(history->world->sim);
	if (accidents_replace_disk(machine))
		return;
	machine->gone = sim_chance(history->world->sim, ONE_IN_2);
	machine_lose_disk(machine);
	if (machine->gone)
		sim_event_cancel(history->world->sim, &machine->look);
}

void operator_destroy_after(struct machine *machine, uint64_t delay_ns)
{
	struct history *history = history_of(machine);

	history->may_destroy = false;
	history->doomed = machine;
	site_of(machine)->id = id_of(machine);
	history->destruction.run = on_destruction;
	sim_after(history->world->sim, &history->destruction, delay_ns);
}

/* A machine often fails in steps: first its network, and then the rest. It is still asked for something in between. */
void operator_destroy(struct machine *machine)
{
	struct history *history = history_of(machine);
	struct sim *sim = history->world->sim;

	if (history->accident.image ? machine->world->faults && sim_chance(sim, ONE_IN_4) : !sim_chance(sim, ONE_IN_4))
		world_isolate(machine, 8 * NS_PER_S);
	clients_deposit(machine);
	operator_destroy_after(machine, sim_between(sim, 0, 8 * NS_PER_S));
}

static void destroy(struct machine *machine)
{
	struct history *history = history_of(machine);

	if (!history->may_destroy)
		return;
	if (history->cashier->state == MACHINE_UP && sim_chance(history->world->sim, ONE_IN_2))
		machine = history->cashier;
	operator_destroy(machine);
}

static void on_moved(struct ask *ask)
{
	if (ask->status == 200)
		served(SERVED_MOVE);
}

static void move_workspace(struct machine *machine)
{
	bool shop = sim_chance(machine->world->sim, ONE_IN_2);
	const char *body = shop ? "{\"workspace\":\"shop\"}" : "{\"workspace\":\"default\"}";

	if (shop)
		history_of(machine)->cashier = machine;
	ask_http(machine, WORLD_MASTER_KEY, "POST", "/admin/cluster/rehome", body)->done = on_moved;
}

void operator_act(struct history *history)
{
	static void (*const menu[])(struct machine *machine) = {
		change_voter, change_voter, leave, leave, destroy, destroy, move_workspace};
	struct machine *machine = clients_pick(history);

	if (machine)
		menu[sim_between(history->world->sim, 0, countof(menu) - 1)](machine);
}

/* The command is refused while the node still seems alive. */
static void forfeit_at(struct machine *machine, const struct site *site)
{
	struct world *world = machine->world;
	struct ask *ask = NULL;
	char body[64];

	snprintf(body, sizeof(body), "{\"lost\":\"%016" PRIx64 "\",\"forfeit\":true}", site->id);
	for (int second = 0; second < 300; second++) {
		ask = ask_wait(ask_http(machine, WORLD_MASTER_KEY, "POST", "/admin/cluster/rehome", body));
		if (ask->status == 200) {
			served(SERVED_FORFEIT);
			return;
		}
		world_run(world, NS_PER_S);
	}
	broken(world->sim, "a node that is gone can be given up", "%s answered %u %.*s", machine->name, ask->status,
		(int)ask->body.size, ask->body.data);
}

/* A rolled-back node keeps its id until it has noticed, and for good if it had told of no call since the snapshot. */
static void forfeit(struct history *history, struct site *site)
{
	site->forfeited = true;
	if (!site->rolled_back || site->machine->state != MACHINE_UP || id_of(site->machine) != site->id)
		forfeit_at(clients_pick(history), site);
}

bool operator_sees_alarm(struct machine *machine, struct slice code)
{
	const struct ask *status = ask_wait(ask_http(machine, WORLD_MASTER_KEY, "GET", "/admin/cluster", NULL));

	return slice_contains(look_member(bytes_slice(&status->body), "problems"), code);
}

static bool is_lost(const struct site *site)
{
	return site->state == SITE_DESTROYED || site->left_in_a_storm;
}

static unsigned count_lost(struct history *history)
{
	unsigned lost = 0;

	FOR_EACH_SITE (site, history)
		lost += is_lost(site);
	return lost;
}

/* A voter that leaves in a storm may be gone before it is voted out. With a second loss, the majority may be too. */
bool operator_may_lack_majority(struct history *history)
{
	return count_lost(history) > 1;
}

/* An owner that leaves while it is cut off hands nothing over, and without voters nobody replaces it. */
bool operator_is_told_of_lost_owner(struct history *history)
{
	return history->world->seed_count == 1 && count_lost(history) &&
	       operator_sees_alarm(clients_pick(history), SLICE("home_dead"));
}

/* A forfeit forces its node out only if the majority is known to be gone by then. Later, the alarm says what to do. */
static void restore_majority(struct history *history)
{
	struct machine *machine = clients_pick(history);
	char body[64];

	world_run(history->world, SPREAD_NS);
	FOR_EACH_SITE (site, history) {
		if (!is_lost(site))
			continue;
		if (!operator_sees_alarm(machine, SLICE("majority_lost")))
			return;
		snprintf(body, sizeof(body), "{\"remove\":\"%016" PRIx64 "\",\"force\":true}", site->id);
		ask_wait(ask_http(machine, WORLD_MASTER_KEY, "POST", "/admin/cluster/voters", body));
	}
}

void operator_give_up_the_gone(struct history *history)
{
	FOR_EACH_SITE (site, history)
		if (is_lost(site) && (!site->forfeited || site->rolled_back))
			forfeit(history, site);
	if (operator_may_lack_majority(history))
		restore_majority(history);
	world_converge(history->world);
}
