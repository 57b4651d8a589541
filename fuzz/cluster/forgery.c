/*
 * P8: a history runs twice, once with bad packets behind every good one. Both must have the same hash, which covers
 * every datagram sent, every message and change of a member, and the heads at the end.
 */
#include "fuzz/cluster/workload.h"
#include "proto/gossip/tests/network.h"

enum { NODES = 3, KEPT = 64 };

struct kept {
	const struct core *from;
	size_t size;
	char bytes[GOSSIP_DATAGRAM_BYTES_MAX];
};

struct forger {
	struct rand rand;
	struct kept kept[KEPT];
	size_t count;
};

static void keep(struct core *from, struct core *to, struct slice datagram)
{
	struct forger *forger = to->network->context;
	struct kept *kept = &forger->kept[forger->count < KEPT ? forger->count++ : rand_below(&forger->rand, KEPT)];

	kept->from = from;
	kept->size = datagram.size;
	memcpy(kept->bytes, datagram.data, datagram.size);
}

/* An unchanged packet is a replay, was meant for another node, or is of another ring. */
static void forge(struct core *from, struct core *to, struct slice datagram)
{
	struct forger *forger = to->network->context;

	keep(from, to, datagram);
	for (int how = 0; how < 3; how++) {
		struct kept bad = forger->kept[rand_below(&forger->rand, forger->count)];
		size_t at = rand_below(&forger->rand, bad.size);

		if (how == 1)
			bad.bytes[at] ^= (char)(1 << rand_below(&forger->rand, 8));
		gossip_receive(to->gossip, &bad.from->identity.address, slice_of(bad.bytes, how == 2 ? at : bad.size));
	}
}

static struct network *history(uint64_t seed, uint8_t ring, struct forger *forger,
	void (*delivered)(struct core *, struct core *, struct slice))
{
	struct network *network = network_open(seed, NODES, 1);

	for (int i = 0; i < NODES; i++)
		network->cores[i].keys->bytes[0] = ring;
	network_start(network);
	network_run(network, 3 * NS_PER_S);
	network->context = forger;
	network->delivered = delivered;
	network->loss = SIM_ALWAYS / 10;
	network->jitter_ns = 100 * NS_PER_MS;
	for (uint8_t i = 0; i < 40; i++) {
		struct core *core = &network->cores[sim_between(network->sim, 0, NODES - 1)];

		core_write(core,
			(struct gossip_record){.class = CLASS_DURABLE + i % 3, .urgent = i % 2, .id = slice_of(&i, 1)});
		gossip_send(
			core->gossip, network->cores[i % NODES].identity.id, GOSSIP_HOST_MESSAGE_MIN, SLICE("a loan"));
		network_run(network, 200 * NS_PER_MS);
	}
	for (const struct core *core = network->cores; core < network->cores + NODES; core++)
		for (size_t i = 0; i < gossip_head_count(core->gossip); i++)
			sim_note(network->sim, NULL, "head", core->changes, gossip_head_at(core->gossip, i).hash);
	return network;
}

static uint64_t forgery(uint64_t seed)
{
	struct forger forger = {0};
	const struct network *clean, *forged;

	rand_seed(&forger.rand, seed);
	history(seed, 1, &forger, keep);
	clean = history(seed, 0, NULL, NULL);
	forged = history(seed, 0, &forger, forge);
	if (sim_trace_hash(forged->sim) != sim_trace_hash(clean->sim))
		broken(forged->sim, "P8 security", "bad packets changed the history");
	if (!gossip_counters(forged->cores->gossip)->rejected[GOSSIP_REJECT_REPLAY])
		broken(forged->sim, "P8 security", "no replay was counted");
	return sim_trace_hash(forged->sim);
}
WORKLOAD(forgery);
