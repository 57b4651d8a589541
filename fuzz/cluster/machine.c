/* One machine of the cluster: its configuration, and the starts and stops of its gateway. */
#include <assert.h>
#include <sys/mman.h>

#include "core/kconfig.h"
#include "fuzz/cluster/world.h"
#include "route/cluster/internal.h"
#include "route/cluster/lifecycle.h"
#include "route/cluster/origin.h"
#include "route/metering/limits/accounts.h"
#include "store/disk_sim.h"

#define OLD_KEY "\"b2xkIG9sZCBvbGQgb2xkIG9sZCBvbGQgb2xkIG9sZCA=\""
#define NEW_KEY "\"bmV3IG5ldyBuZXcgbmV3IG5ldyBuZXcgbmV3IG5ldyA=\""
#define LOOK_NS (10 * NS_PER_MS)
#define DRAIN_NS (15 * NS_PER_S)

static void complain(void *context, unsigned line, unsigned column, const char *message)
{
	broken(context, "the configuration is valid", "line %u, column %u: %s", line, column, message);
}

static void note_warning(void *context, unsigned line, unsigned column, const char *)
{
	sim_note(context, NULL, "warning", line, column);
}

static struct settings *settings_of(struct machine *machine)
{
	static const char *const rings[] = {OLD_KEY, OLD_KEY "," NEW_KEY, NEW_KEY "," OLD_KEY, NEW_KEY};
	const struct world *world = machine->world;
	struct bytes yaml = {0};
	struct settings *settings;

	bytes_print(&yaml,
		"listen: [{ address: 0.0.0.0:%d }]\n"
		"admin: { master_key: " WORLD_MASTER_KEY " }\n"
		"data_dir: /data\ndurability: %s\nshards: %u\nregion: r%u\nlog: { access: false }\n",
		HTTP_PORT, world->durability, world->shard_count, machine->region);
	/* An encoder beside the program would get a thread, and so change every history. */
	if (CONFIG(SENTENCE_ENCODER))
		bytes_add(&yaml, SLICE("cache: { semantic: { encoder_file: none } }\n"));
	bytes_print(&yaml, "cluster: { enabled: %s, node: %s, home: n0, join: [",
		world->begins_alone ? "false" : "true", machine->name);
	for (unsigned i = 0, listed = 0; i < world->seed_count; i++)
		if (!(world->unlisted[machine->index] >> i & 1))
			bytes_print(&yaml, "%s\"10.0.1.%u:%d\"", listed++ ? ", " : "", i + 1, GOSSIP_PORT);
	bytes_print(&yaml, "], keys: [%s]%s }\n", rings[machine->ring_step],
		world->cluster_yaml ? world->cluster_yaml : "");
	bytes_print(&yaml,
		"providers: [{ name: p, kind: openai, base_url: \"http://10.0.2.1:%d/v1\","
		" credentials: [{ name: c, api_key: up }]%s }]\n"
		"models: [{ id: " WORLD_MODEL ", provider: p, price: { input: %d, output: %d }%s%s }%s]\n",
		HTTP_PORT, world->paces_output ? "" : ", output_tokens_per_second: 1000000", INPUT_TOKEN_NUSD / 1000,
		OUTPUT_TOKEN_NUSD / 1000, world->hosted ? ", hosted: true" : "",
		world->model_yaml ? world->model_yaml : "", world->more_models ? world->more_models : "");
	if (!world->estimates)
		bytes_add(&yaml, SLICE("reservations: worst_case\n"));
	if (world->configure)
		world->configure(machine, &yaml);
	settings = settings_parse(bytes_slice(&yaml), complain, note_warning, world->sim);
	bytes_free(&yaml);
	return settings;
}

static void on_shard_started(void *context)
{
	((struct machine *)context)->shards_started++;
}

static const struct gateway_sockets *open_sockets(struct machine *machine)
{
	unsigned shards = machine->world->shard_count;

	assert(shards <= MACHINE_SHARDS_MAX);
	for (unsigned i = 0; i < shards; i++)
		machine->listeners[i] =
			(struct gateway_socket){.fd = sim_process_listen(machine->process, HTTP_PORT), .shard = i};
	machine->listeners[shards] = (struct gateway_socket){
		.fd = sim_process_listen(machine->process, SIM_UNIX_PORT), .listener = SOCKET_CLIENT_RELAY};
	machine->sockets = (struct gateway_sockets){
		.all = machine->listeners, .count = shards + 1, .client_relay.sun_family = AF_UNIX};
	return &machine->sockets;
}

/* Few of its pages are touched, and they end with the history. */
static void *map_accounts(void)
{
	void *region = mmap(NULL, limit_accounts_region_bytes(), PROT_READ | PROT_WRITE,
		MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);

	assert(region != MAP_FAILED);
	madvise(region, limit_accounts_region_bytes(), MADV_NOHUGEPAGE);
	return region;
}

static void start(struct machine *machine)
{
	struct node_options options = {.name = machine->name,
		.secret = "the secret of all simulated machines",
		.shard_count = machine->world->shard_count,
		.journal_bytes = 256 << 10,
		.ring = {.entry_count = 256, .buffer_count = 128, .buffer_bytes = 2048},
		.arena_blocks_kept = 8,
		.log_fd = -1,
		.accounts = machine->world->maps_accounts ? map_accounts() : NULL,
		.exchanges_config = machine->world->exchanges_config,
		.shard_started = on_shard_started,
		.context = machine};
	char why[256] = "";
	int rc;

	machine->state = MACHINE_STARTING;
	if (!machine->starts++)
		machine->first_start_ns = sim_now_ns(machine->world->sim);
	machine->shards_started = 0;
	machine->process = sim_process_start(machine->host);
	sim_process_set_user(machine->process, machine);
	sim_process_enter(machine->process);
	options.settings = settings_of(machine);
	options.sockets = machine->world->relays ? open_sockets(machine) : NULL;
	rc = node_open(&machine->node, &options, why, sizeof(why));
	for (unsigned i = 0; rc == 0 && i < options.shard_count; i++)
		rc = node_start_shard(machine->node, i, -1, why, sizeof(why));
	sim_process_leave();
	if (rc < 0)
		broken(machine->world->sim, "a node starts", "%s: %s", machine->name, why);
}

static void look_at_start(struct machine *machine)
{
	char why[256];

	if (machine->shards_started < machine->world->shard_count)
		return;
	for (unsigned i = 0; i < machine->shards_started; i++)
		if (node_start_result(machine->node, i, why, sizeof(why)) < 0)
			broken(machine->world->sim, "a node starts", "%s: %s", machine->name, why);
	machine->state = MACHINE_UP;
	machine->up_ns = sim_now_ns(machine->world->sim);
}

/* Most machines are back at once, and some only after the others have declared them dead. */
static void went_down(struct machine *machine)
{
	struct sim *sim = machine->world->sim;
	bool slow = machine->world->storming && sim_chance(sim, SIM_ALWAYS / 4);

	world_note_outage(machine->world, 0);
	machine->state = MACHINE_DOWN;
	machine->process = NULL;
	machine->node = NULL;
	machine->dies_after_send = false;
	sim_event_cancel(sim, &machine->look);
	machine_start_after(machine, sim_between(sim, 0, (slow ? 20 : 1) * NS_PER_S));
}

static void look_at_drain(struct machine *machine)
{
	struct world *world = machine->world;
	bool drained;

	sim_process_enter(machine->process);
	drained = gateway_drained(node_gateway(machine->node));
	if (drained) {
		if (world->ending)
			world->ending(machine, false);
		sim_disk_stop_after(machine->disk, UINT64_MAX, false);
		node_stop(machine->node);
		node_close(machine->node);
	} else if (sim_now_ns(world->sim) >= machine->drain_ends_ns) {
		machine->drain_ends_ns = UINT64_MAX;
		gateway_abort(node_gateway(machine->node));
	}
	sim_process_leave();
	if (!drained)
		return;
	if (sim_process_rings(machine->process) || sim_process_shards(machine->process))
		broken(world->sim, "a node closes what it opened", "%s left a ring or a thread", machine->name);
	sim_process_kill(machine->process);
	went_down(machine);
}

static void on_look(struct sim_event *event)
{
	struct machine *machine = container_of(event, struct machine, look);

	if (machine->state == MACHINE_STARTING)
		look_at_start(machine);
	else if (machine->state == MACHINE_DRAINING)
		look_at_drain(machine);
	else if (!machine->gone)
		start(machine);
	if (machine->state == MACHINE_STARTING || machine->state == MACHINE_DRAINING)
		sim_after(machine->world->sim, event, LOOK_NS);
}

static void on_crash(struct sim_event *event)
{
	machine_crash(container_of(event, struct machine, crash), true);
}

void machine_open(struct world *world, unsigned index)
{
	struct machine *machine = &world->machines[index];
	char address[24];

	*machine = (struct machine){.world = world,
		.index = index,
		.region = index % world->region_count,
		.look.run = on_look,
		.crash.run = on_crash};
	snprintf(machine->name, sizeof(machine->name), "n%u", index);
	snprintf(address, sizeof(address), "10.0.1.%u", index + 1);
	machine->host = sim_host_add(world->sim, machine->name, address);
	machine->disk = sim_disk_open(sim_rand(world->sim));
	if (world->faults & FAULT_DRIFT)
		sim_host_drift(machine->host, (int64_t)sim_between(world->sim, 0, 48000) - 24000);
	else if (world->faults & FAULT_CLOCK)
		sim_host_drift(machine->host, (int64_t)sim_between(world->sim, 0, 400) - 200);
	if ((world->faults & FAULT_CLOCK) && sim_chance(world->sim, SIM_ALWAYS / 2))
		sim_step_wall(machine->host, (int64_t)(sim_between(world->sim, 0, 240 * NS_PER_S) - 120 * NS_PER_S));
}

void machine_start_after(struct machine *machine, uint64_t delay_ns)
{
	if (machine->state == MACHINE_DOWN && !machine->gone)
		sim_after(machine->world->sim, &machine->look, delay_ns);
}

void machine_crash(struct machine *machine, bool power)
{
	if (!machine->process)
		return;
	if (machine->world->ending)
		machine->world->ending(machine, true);
	machine->crashes++;
	sim_process_kill(machine->process);
	if (power) {
		machine->forgot_ns = sim_now_ns(machine->world->sim);
		sim_disk_cut_power(machine->disk);
	} else {
		sim_disk_process_died(machine->disk);
	}
	went_down(machine);
}

void machine_replace_disk(struct machine *machine, struct sim_disk *disk)
{
	machine_crash(machine, false);
	machine->disks_lost++;
	machine->forgot_ns = sim_now_ns(machine->world->sim);
	sim_disk_close(machine->disk);
	machine->disk = disk;
}

void machine_lose_disk(struct machine *machine)
{
	machine_crash(machine, false);
	machine_replace_disk(machine, sim_disk_open(sim_rand(machine->world->sim)));
}

void machine_drain(struct machine *machine)
{
	struct sim *sim = machine->world->sim;

	if (machine->state != MACHINE_UP)
		return;
	sim_note(sim, machine->host, "drain", machine->gone, 0);
	machine->state = MACHINE_DRAINING;
	machine->drain_ends_ns = sim_now_ns(sim) + DRAIN_NS;
	sim_process_enter(machine->process);
	gateway_drain(node_gateway(machine->node));
	sim_process_leave();
	sim_after(sim, &machine->look, LOOK_NS);
}

void machine_restart_if_it_must(struct machine *machine)
{
	const struct cluster *cluster = machine->node ? node_gateway(machine->node)->services.cluster : NULL;

	if (cluster && cluster_must_restart(cluster))
		machine_drain(machine);
}

void machine_leave(struct machine *machine)
{
	machine->gone = true;
	sim_process_enter(machine->process);
	cluster_leave(node_gateway(machine->node)->services.cluster);
	sim_process_leave();
	machine_drain(machine);
}

/* Acts as a newer version: writes an unknown class of each kind, and sends an unknown message to all. */
void machine_act_newer(struct machine *machine)
{
	struct cluster *cluster = node_gateway(machine->node)->services.cluster;
	struct gossip_record record = {.urgent = true, .lifetime_ms = 1000, .id = SLICE("new"), .value = SLICE("new")};
	uint64_t instance;

	if (!cluster_speaks(cluster))
		return;
	instance = gossip_member_at(cluster->gossip, 0)->is.instance;
	sim_process_enter(machine->process);
	for (int kind = GOSSIP_DURABLE; kind <= GOSSIP_SOFT; kind++) {
		record.class = (uint8_t)(UINT8_MAX - kind);
		if (machine->newer_instance != instance)
			gossip_register(cluster->gossip, &(struct gossip_class){.class = record.class, .kind = kind});
		if (gossip_write(cluster->gossip, &record, NULL) < 0)
			broken(machine->world->sim, "a record is written", "not by %s", machine->name);
	}
	machine->newer_instance = instance;
	for (size_t i = 1; i < gossip_member_count(cluster->gossip); i++)
		gossip_send(cluster->gossip, gossip_member_at(cluster->gossip, i)->is.id, UINT8_MAX, record.value);
	sim_process_leave();
}

void machine_reload(struct machine *machine)
{
	char why[256];

	if (machine->state != MACHINE_UP)
		return;
	sim_note(machine->world->sim, machine->host, "reload", machine->ring_step, 0);
	sim_process_enter(machine->process);
	if (node_reload(machine->node, settings_of(machine), why, sizeof(why)) < 0)
		broken(machine->world->sim, "a node reloads", "%s: %s", machine->name, why);
	sim_process_leave();
}

const struct gossip *machine_gossip(const struct machine *machine)
{
	return node_gateway(machine->node)->services.cluster->gossip;
}
