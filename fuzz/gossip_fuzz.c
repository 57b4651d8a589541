/*
 * Fuzzes the cluster protocol behind its seal, as a member with the ring key could. The input is a row of steps, each a
 * byte and a string. Whatever the node was told, its hashes match its records.
 */
#include "fuzz/input.h"
#include "proto/gossip/state.h"

enum {
	STEP_DATAGRAM = 0x80,
	STEP_FRAME,
	STEP_LOAD,
	STEP_WRITE,
	STEP_WAIT,
	STEPS_MAX = 64
}; /* below: a message's type */

struct side {
	struct gossip *gossip;
	struct side *other;
	const uint64_t *now_ns;
	struct packer inbox;
	uint8_t bytes[32 << 10];
};

static const struct gossip_address address = {.ip = {1}};

static uint64_t read_clock(void *context)
{
	return *((struct side *)context)->now_ns;
}

static void on_send(void *context, const struct gossip_address *, struct slice datagram)
{
	struct side *other = ((struct side *)context)->other;

	pack_string(&other->inbox, datagram);
}

static void on_frame(void *context, const struct gossip_member *to, struct slice frame)
{
	assert(context && !to->self && frame.size <= GOSSIP_FRAME_BYTES_MAX);
}

static void on_save(void *context, struct slice key, struct slice value)
{
	assert(context && key.size && !value.data == !value.size);
}

static void on_sync(void *)
{
}

static struct gossip *open_node(struct side *side, uint64_t id)
{
	struct gossip_options options = {.self = {.id = id, .instance = id, .boot = 1, .schema = GOSSIP_SCHEMA},
		.host = {.context = side,
			.monotonic_ns = read_clock,
			.wall_ns = read_clock,
			.send = on_send,
			.send_frame = on_frame,
			.save = on_save,
			.sync = on_sync}};
	struct gossip *gossip = gossip_open(&options);

	assert(gossip);
	gossip_set_keys(gossip, &(struct gossip_key){{0}}, 1);
	gossip_set_seeds(gossip, &address, 1);
	for (uint8_t kind = 0; kind <= GOSSIP_SOFT; kind++)
		gossip_register(gossip, &(struct gossip_class){.class = kind + 1, .kind = kind});
	return gossip;
}

static void turn(struct side *side)
{
	struct unpacker inbox = unpacker_over(packed(&side->inbox));

	while (unpack_has_more(&inbox) && !side->inbox.full)
		gossip_receive(side->gossip, &address, unpack_string(&inbox));
	side->inbox = PACKER(side->bytes);
	gossip_synced(side->gossip);
	gossip_run(side->gossip);
}

static void check_logs(const struct gossip *gossip)
{
	for (size_t i = 0; i < gossip->log_count; i++) {
		const struct gossip_log *log = gossip->logs[i];
		uint64_t hash = 0;

		for (size_t at = 0; at < log->count && log->entries[at].seq <= gossip_log_top(log); at++) {
			assert(!at || log->entries[at - 1].seq <= log->entries[at].seq);
			if (log->entries[at].row)
				hash ^= gossip_record_hash(&log->entries[at].row->record);
		}
		assert(hash == log->head.hash);
	}
}

static void take_step(struct side *node, uint8_t step, struct slice bytes)
{
	struct gossip *sender = node->other->gossip;
	struct gossip_peer *to = gossip_peer(sender, 1);
	char *copy = copy_of(bytes);

	if (step < STEP_DATAGRAM && to && bytes.size <= gossip_message_bytes_max(sender))
		gossip_post(sender, to, step, bytes);
	else if (step == STEP_DATAGRAM)
		gossip_receive(node->gossip, &address, slice_of(copy, bytes.size));
	else if (step == STEP_FRAME)
		gossip_receive_frame(node->gossip, slice_of(copy, bytes.size));
	else if (step == STEP_WRITE && bytes.size >= 2)
		gossip_write(node->gossip,
			&(struct gossip_record){.class = (uint8_t)copy[0] % 3 + 1,
				.urgent = copy[0] & 4,
				.id = slice_of(copy + 1, 1),
				.value = slice_after(bytes, 2)},
			NULL);
	free(copy);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct unpacker input = unpacker_over(slice_of(data, size));
	uint64_t now_ns = NS_PER_DAY;
	struct side node = {.now_ns = &now_ns}, peer = {.now_ns = &now_ns, .other = &node};

	node.other = &peer;
	node.gossip = open_node(&node, 1);
	peer.gossip = open_node(&peer, 2);
	while (unpack_has_more(&input) && !input.bad && (uint8_t)unpack_rest(&input).data[0] == STEP_LOAD) {
		struct slice key;

		unpack_slice(&input, 1);
		key = unpack_string(&input);
		gossip_load(node.gossip, key, unpack_string(&input));
	}
	gossip_start(node.gossip);
	gossip_start(peer.gossip);
	for (int steps = 0; steps < STEPS_MAX; steps++) {
		uint8_t step = steps < 2 ? STEP_WAIT : unpack_u8(&input);
		struct slice bytes = steps < 2 ? SLICE("") : unpack_string(&input);

		if (input.bad)
			break;
		take_step(&node, step, bytes);
		now_ns += step == STEP_WAIT ? NS_PER_S << bytes.size % 20 : 100 * NS_PER_MS;
		turn(&peer);
		turn(&node);
	}
	check_logs(node.gossip);
	check_logs(peer.gossip);
	gossip_close(node.gossip);
	gossip_close(peer.gossip);
	return 0;
}
