/*
 * P8: a history with restarts runs without and with bad packets after every good one. Both must have the same hash,
 * which covers every datagram sent, every message and change of a member, and the heads at the end. A packet from
 * before a restart of its sender or receiver may be answered, so with those replays only the state must be the same.
 */
#include "core/seeded_hash.h"
#include "fuzz/cluster/workload.h"
#include "proto/gossip/tests/network.h"

enum { NODES = 3, KEPT = 64, WRITES = 36 };

struct datagram_copy {
	unsigned from, to;
	uint32_t boots; /* the sum of both nodes' boots */
	size_t size;
	char bytes[GOSSIP_DATAGRAM_BYTES_MAX];
};

struct forger {
	struct rand rand;
	bool across_restarts;
	bool replays; /* a node has counted a replay */
	struct datagram_copy kept[KEPT];
	size_t count;
};

static uint32_t boot_in(struct slice datagram)
{
	enum { BOOT_OFFSET = 12 };

	return (uint8_t)datagram.data[BOOT_OFFSET];
}

static void keep(struct core *from, struct core *to, struct slice datagram)
{
	struct forger *forger = to->network->context;
	struct datagram_copy *kept =
		&forger->kept[forger->count < KEPT ? forger->count++ : rand_below(&forger->rand, KEPT)];

	kept->from = from->index;
	kept->to = to->index;
	kept->boots = boot_in(datagram) + to->identity.boot;
	kept->size = datagram.size;
	memcpy(kept->bytes, datagram.data, datagram.size);
}

/* An unchanged packet is a replay, was meant for another node, or is of another ring. */
static void forge(struct core *from, struct core *to, struct slice datagram)
{
	struct forger *forger = to->network->context;
	const struct core *cores = to->network->cores;

	keep(from, to, datagram);
	for (int how = 0; how < 3; how++) {
		struct datagram_copy bad = forger->kept[rand_below(&forger->rand, forger->count)];
		size_t at = rand_below(&forger->rand, bad.size);
		bool restarted = bad.boots != cores[bad.from].identity.boot + cores[bad.to].identity.boot;

		if (how == 0 && restarted && !forger->across_restarts)
			continue;
		if (how == 1)
			bad.bytes[at] ^= (char)(1 << rand_below(&forger->rand, 8));
		gossip_receive(
			to->gossip, &cores[bad.from].identity.address, slice_of(bad.bytes, how == 2 ? at : bad.size));
	}
	forger->replays |= gossip_counters(to->gossip)->rejected[GOSSIP_REJECT_REPLAY] != 0;
}

static struct network *history(uint64_t seed, uint8_t ring, struct forger *forger,
	void (*delivered)(struct core *, struct core *, struct slice))
{
	struct network *network = network_open(seed, NODES, 1);
	struct rand script;

	rand_seed(&script, ~seed);
	for (int i = 0; i < NODES; i++)
		network->cores[i].keys->bytes[0] = ring;
	network_start(network);
	network_run(network, 3 * NS_PER_S);
	network->context = forger;
	network->delivered = delivered;
	network->loss = SIM_ALWAYS / 10;
	network->jitter_ns = 100 * NS_PER_MS;
	for (uint8_t i = 0; i < WRITES; i++) {
		struct core *core = &network->cores[rand_below(&script, NODES)];

		core_write(core, (struct gossip_record){.class = CLASS_DURABLE + i % 3,
					 .urgent = i % 2,
					 .id = slice_of(&(uint8_t){i % 2}, 1),
					 .value = slice_of(&i, 1)});
		gossip_send(
			core->gossip, network->cores[i % NODES].identity.id, GOSSIP_HOST_MESSAGE_MIN, SLICE("a loan"));
		network_run(network, 200 * NS_PER_MS);
		/* The power fails after a durable write, so the node loses only others' records. */
		if (i % 12 == 9) {
			core_crash(core, 0);
			core_start(core);
		}
	}
	network_heal(network);
	network_run(network, NS_PER_S);
	for (int waited_s = 1; waited_s < 30 && network_disagreement(network); waited_s++)
		network_run(network, NS_PER_S);
	for (const struct core *core = network->cores; core < network->cores + NODES; core++)
		for (size_t i = 0; i < gossip_head_count(core->gossip); i++)
			sim_note(network->sim, NULL, "head", core->changes, gossip_head_at(core->gossip, i).hash);
	return network;
}

static void add_record(void *sum, const struct gossip_record *record)
{
	*(uint64_t *)sum += seeded_hash(seeded_hash(record->origin, record->id), record->value);
}

/* Hashes each node's records, members and alarms. */
static uint64_t state_hash(const struct network *network)
{
	uint64_t sum = 0;

	for (const struct core *core = network->cores; core < network->cores + NODES; core++) {
		const struct gossip_counters *counters = gossip_counters(core->gossip);

		gossip_walk(core->gossip, CLASS_DURABLE, 0, SIZE_MAX, add_record, &sum);
		for (size_t i = 0; i < gossip_member_count(core->gossip); i++) {
			const struct gossip_member *member = gossip_member_at(core->gossip, i);

			sum += gossip_is_live(member) ? member->is.id * member->is.boot : 0;
		}
		sum = seeded_hash(sum + core->deaths, slice_of(counters->alarms, sizeof(counters->alarms)));
	}
	return sum;
}

static uint64_t forgery(uint64_t seed)
{
	struct forger forger = {0}, replayer = {.across_restarts = true};
	const struct network *clean, *forged, *replayed;

	rand_seed(&forger.rand, seed);
	rand_seed(&replayer.rand, seed);
	history(seed, 1, &forger, keep);
	clean = history(seed, 0, NULL, NULL);
	forged = history(seed, 0, &forger, forge);
	replayed = history(seed, 0, &replayer, forge);
	if (sim_trace_hash(forged->sim) != sim_trace_hash(clean->sim))
		broken(forged->sim, "P8 security", "bad packets changed the history");
	if (state_hash(replayed) != state_hash(clean))
		broken(replayed->sim, "P8 security", "replays across a restart changed the state");
	if (!forger.replays)
		broken(forged->sim, "P8 security", "no replay was counted");
	return sim_trace_hash(forged->sim) + sim_trace_hash(replayed->sim);
}
WORKLOAD(forgery);
