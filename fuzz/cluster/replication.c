/* P3 on bare cores, which allow longer storms and more nodes than whole gateways. A book of writes is the oracle. */

#include "fuzz/cluster/workload.h"
#include "proto/gossip/tests/network.h"
#include "core/pack.h"

enum { IDS = 12, ROUNDS = 150, WRITES_MAX = ROUNDS * 4, HALF = SIM_ALWAYS / 2 };

struct write {
	uint64_t origin, seq;
	uint8_t class, id;
	bool seen; /* another node has seen the write */
};

/* A record's value begins with the number of its write. */
struct book {
	struct write writes[WRITES_MAX];
	size_t count;
	unsigned lost_disks;
};

static uint64_t number_of(const struct gossip_record *record)
{
	struct unpacker value = unpacker_over(record->value);

	return unpack_varint(&value);
}

static void on_changed(struct core *core, const struct gossip_record *record)
{
	struct book *book = core->network->context;
	struct write *write = &book->writes[number_of(record)];

	if (write->seen || write->seq != record->seq)
		return;
	for (const struct write *other = book->writes; other < book->writes + book->count; other++)
		if (other->seen && other->origin == write->origin && other->seq == write->seq)
			broken(core->network->sim, "P3 one write for each seq", "%" PRIu64 " was used twice",
				write->seq);
	write->seen = true;
}

static bool is_dated_ahead(const struct core *core, const struct gossip_record *name)
{
	const struct gossip_record *own = gossip_get(core->gossip, name->class, name->id, core->identity.id);

	return own && own->hlc >> 16 > gossip_time_ms(core->gossip) + 60000;
}

/* A wrong date must not spread to records other than the one that got it. */
static uint64_t write_dated(struct core *core, struct gossip_record record)
{
	bool was_ahead = is_dated_ahead(core, &record);
	uint64_t seq = core_write(core, record);

	if (!was_ahead && is_dated_ahead(core, &record))
		broken(core->network->sim, "P3 bounded clock", "node %u follows a clock that was wrong", core->index);
	return seq;
}

static void write_some(struct core *core)
{
	struct sim *sim = core->network->sim;
	struct book *book = core->network->context;

	for (uint64_t left = sim_between(sim, 1, WRITES_MAX / ROUNDS); left; left--) {
		uint8_t bytes[2000] = {0};
		struct packer value = PACKER(bytes);
		struct write *write = &book->writes[book->count];
		struct gossip_record record = {.id = slice_of(&write->id, 1), .urgent = sim_chance(sim, HALF / 4)};

		pack_varint(&value, book->count++);
		if (sim_chance(sim, HALF / 8))
			value.at = value.start + sim_between(sim, packed_bytes(&value), sizeof(bytes));
		record.value = packed(&value);
		record.class = write->class = CLASS_DURABLE;
		if (core->newer && sim_chance(sim, HALF / 2))
			record.class = write->class = CLASS_NEWER;
		write->id = (uint8_t)sim_between(sim, 0, IDS - 1);
		write->origin = core->identity.id;
		write->seq = write_dated(core, record);
	}
}

/* A node whose head has passed a durable record that is still current must hold it. */
static void check_heads(const struct network *network, const struct core *origin)
{
	for (const struct core *core = network->cores; core < network->cores + network->count; core++) {
		uint64_t have = core->gossip ? head_of(core->gossip, origin->identity.id).have : 0;

		if (!gossip_durable(origin->gossip, have))
			broken(network->sim, "P3 durable before visible", "node %u is ahead of the origin",
				core->index);
		for (uint8_t id = 0; have && id < IDS; id++) {
			const struct gossip_record *own =
				gossip_get(origin->gossip, CLASS_DURABLE, slice_of(&id, 1), origin->identity.id);
			const struct gossip_record *held =
				gossip_get(core->gossip, CLASS_DURABLE, slice_of(&id, 1), origin->identity.id);

			if (own && own->seq <= have && !(held && slice_equal(held->value, own->value)))
				broken(network->sim, "P3 a head has no gap",
					"node %u is at %" PRIu64 " of node %u and lacks %" PRIu64, core->index, have,
					origin->index, own->seq);
		}
	}
}

/* Every node ends with each durable write that another node saw, or with a later one, unless the disk was lost. */
static void check_nothing_lost(const struct network *network)
{
	const struct book *book = network->context;
	const struct core *end = network->cores + network->count;

	for (size_t i = 0; i < book->count; i++) {
		const struct write *write = &book->writes[i];
		bool kept = false;

		for (const struct core *core = network->cores; core < end; core++)
			kept |= core->identity.id == write->origin && write->seen;
		for (const struct core *core = network->cores; kept && core < end; core++) {
			const struct gossip_record *held =
				gossip_get(core->gossip, write->class, slice_of(&write->id, 1), write->origin);

			if (!held || number_of(held) < i)
				broken(network->sim, "P3 nothing is lost", "node %u lacks write %zu", core->index, i);
		}
	}
}

/* Whatever the faults, a node sends no more than it received and its timers allow, and reads all of a newer version. */
static void check_counters(const struct core *core)
{
	const struct gossip_counters *counters = gossip_counters(core->gossip);
	const struct book *book = core->network->context;
	struct sim *sim = core->network->sim;
	/* A node that has lost its disk returns as a new member, and the others still know the old one. */
	uint64_t members = core->network->count + book->lost_disks;
	uint64_t up_s = 1 + (sim_now_ns(sim) - core->started_ns) / NS_PER_S;
	/* A LAN tick may send to each member, a WAN tick to four, and probes with their helpers are six a second. */
	uint64_t timers_per_s = 5 * members + 2 * 4 + 6;
	uint64_t trains = 8 * core->network->count; /* one WANT may fetch eight datagrams of each log */

	if (counters->datagrams_sent > counters->datagrams_received + up_s * timers_per_s + trains)
		broken(sim, "P9 datagrams", "node %u sent %" PRIu64 " for %" PRIu64 " in %" PRIu64 " s", core->index,
			counters->datagrams_sent, counters->datagrams_received, up_s);
	if (counters->rejected[GOSSIP_REJECT_MALFORMED] || counters->rejected[GOSSIP_REJECT_SEAL])
		broken(sim, "two versions", "node %u could not read a member's packet", core->index);
}

static void partition(struct core *core)
{
	struct network *network = core->network;
	uint64_t until_ns = sim_now_ns(network->sim) + sim_between(network->sim, NS_PER_S, 60 * NS_PER_S);
	uint64_t side = rand_u64(sim_rand(network->sim));
	uint32_t share = sim_chance(network->sim, HALF) ? HALF : SIM_ALWAYS;

	for (unsigned a = 0; a < network->count; a++)
		for (unsigned b = 0; b < network->count; b++)
			if (((side >> a ^ side >> b) & 1) && sim_chance(network->sim, share))
				network->cores[a].cut_until_ns[b] = until_ns;
}

static void crash(struct core *core)
{
	core_crash(core, sim_between(core->network->sim, 0, core->saved_count - core->synced_count));
}

static void lose_disk(struct core *core)
{
	struct book *book = core->network->context;

	if (core->index < 2)
		return;
	book->lost_disks++;
	core_crash(core, 0);
	core_truncate_disk(core, 0);
	core->identity.id++;
}

static void freeze(struct core *core)
{
	core->paused_until_ns = sim_now_ns(core->network->sim) + 5 * NS_PER_S;
}

static void leave(struct core *core)
{
	gossip_leave(core->gossip);
	gossip_run(core->gossip);
	crash(core);
}

static void change_version(struct core *core)
{
	crash(core);
	core->newer = !core->newer;
}

/* The node starts with a clock up to a year off, writes alone, and then has its clock corrected. */
static void misdate(struct core *core)
{
	int64_t error_ns = (int64_t)(sim_between(core->network->sim, 0, 730 * NS_PER_DAY) - 365 * NS_PER_DAY);

	crash(core);
	core->clock_offset_ns += error_ns;
	core_start(core);
	write_some(core);
	network_run(core->network, NS_PER_S);
	core->clock_offset_ns -= error_ns;
}

static void storm(struct network *network, uint64_t faults)
{
	static void (*const menu[])(struct core *) = {
		partition, partition, crash, crash, crash, lose_disk, freeze, leave, change_version, misdate};

	for (int round = 0; round < ROUNDS; round++) {
		struct core *core = &network->cores[sim_between(network->sim, 0, network->count - 1)];
		uint64_t drawn = sim_between(network->sim, 0, 50);

		if (!core->gossip)
			core_start(core);
		check_heads(network, core);
		check_counters(core);
		write_some(core);
		network_run(network, sim_between(network->sim, 0, 800 * NS_PER_MS));
		if (drawn < countof(menu) && (faults >> drawn & 1))
			menu[drawn](core);
	}
}

static void converge(struct network *network, unsigned most_s)
{
	network_start(network);
	for (unsigned waited_s = 1;; waited_s++) {
		const char *found;

		network_run(network, NS_PER_S);
		found = network_disagreement(network);
		if (!found)
			return;
		if (waited_s == most_s)
			broken(network->sim, "P3 convergence", "%s after %u s, among %u nodes", found, most_s,
				network->count);
	}
}

static uint64_t replication(uint64_t seed)
{
	unsigned count = seed % 25 == 0 && GOSSIP_MEMBERS_MAX >= 32 ? 20 : 3 + (unsigned)(seed % 7);
	unsigned regions = seed % 3 ? 1 : 3, most_s = regions > 1 ? 90 : 30;
	struct network *network = network_open(seed, count, regions);
	struct sim *sim = network->sim;
	bool wrong_clocks = seed % 4 == 1;
	struct book book = {0};

	network->context = &book;
	network->changed = on_changed;
	for (struct core *core = network->cores; core < network->cores + count; core++) {
		core->sync_ns = sim_between(sim, NS_PER_MS, 300 * NS_PER_MS);
		core->drift_ppm = (int64_t)sim_between(sim, 0, 400) - 200;
		if (wrong_clocks)
			core->clock_offset_ns = (int64_t)(sim_between(sim, 0, 240 * NS_PER_S) - 120 * NS_PER_S);
	}
	converge(network, most_s);
	/* The seeds of a cluster may be long gone, so a partition has to heal without them. */
	for (unsigned i = 0; i < count; i++)
		gossip_set_seeds(network->cores[i].gossip, NULL, 0);
	network->loss = (uint32_t)sim_between(sim, 0, SIM_ALWAYS * 60 / 100);
	network->duplication = (uint32_t)sim_between(sim, 0, SIM_ALWAYS * 40 / 100);
	network->jitter_ns = sim_between(sim, 0, 400 * NS_PER_MS);
	storm(network, rand_u64(sim_rand(sim)));
	network_heal(network);
	converge(network, most_s);
	check_nothing_lost(network);
	return sim_trace_hash(sim);
}
WORKLOAD(replication);

/* A script: a node is cut off until both sides have declared each other dead, and no seed can bring them together. */
static uint64_t long_partition(uint64_t seed)
{
	struct network *network = network_open(seed, 4, 1);

	converge(network, 30);
	for (unsigned i = 0; i < network->count; i++)
		gossip_set_seeds(network->cores[i].gossip, NULL, 0);
	core_isolate(&network->cores[3], 120 * NS_PER_S);
	network_run(network, 120 * NS_PER_S);
	converge(network, 30);
	return sim_trace_hash(network->sim);
}
WORKLOAD(long_partition, .on_request = true);
