/* The totals of a process that ends: they go to the next homes by messages, or to the next process as bytes. */
#include "route/metering/limits/merge.h"
#include "route/metering/cluster_limits/announce.h"

#include <stdlib.h>
#include <sys/param.h>

enum { SAVED_METER_BYTES = 2048 }; /* holds every slot */

static bool take_meter(struct quota_node *node, uint64_t id, struct unpacker *in, const struct limit_time *written)
{
	uint64_t workspace = unpack_u64(in);
	struct home_meter *meter;
	struct limit_meter total;

	quota_take_total(in, &total, written);
	meter = in->bad ? NULL : home_meter_of(node, id, workspace);
	return meter && announce_hear(meter, &total, unpack_rest(in));
}

/* ---- to the next homes ---- */

static void take_next(struct quota_node *node, struct quota_transfer *transfer)
{
	struct quota_transfers *all = &node->transfers;
	const struct trie_entry *next = all->begun ? trie_after(&node->home_meters, QUOTA_KEY(all->last_meter))
						   : trie_first(&node->home_meters);

	all->begun = true;
	all->walked = !next;
	if (!next)
		return;
	all->last_meter = ((const struct home_meter *)next->value)->id;
	*transfer = (struct quota_transfer){.meter = all->last_meter, .open = true};
}

/*
 * Sends a meter's total to its next home. The transfer waits while this node is still the home. False: there is nothing
 * to send, or nobody to take it.
 */
static bool send_total(struct quota_node *node, struct quota_transfer *transfer)
{
	struct home_meter *meter = trie_get(&node->home_meters, QUOTA_KEY(transfer->meter));
	uint8_t memory[QUOTA_MESSAGE_BYTES];
	struct packer out = PACKER(memory);
	uint32_t generation;
	uint64_t home;

	if (!meter || !announce_inherit(meter) || !limit_meter_advance(&meter->total, &node->time))
		return false;
	home = node->host.home_of(node->host.context, meter->workspace, &generation);
	if (!home || home == node->id)
		return true;
	if (!quota_is_live(node, home))
		return false;
	home_meter_put(&out, meter);
	quota_send(node, home, QUOTA_TRANSFER, &out);
	transfer->resend_ns = node->time.now_ns + QUOTA_RESEND_NS;
	return true;
}

bool quota_node_transfer(struct quota_node *node)
{
	struct quota_transfers *all = &node->transfers;
	bool waits = false;

	quota_read_time(node);
	for (struct quota_transfer *transfer = all->slots; transfer < all->slots + QUOTA_TRANSFERS; transfer++) {
		if (!transfer->open && !all->walked)
			take_next(node, transfer);
		if (transfer->open && node->time.now_ns >= transfer->resend_ns)
			transfer->open = send_total(node, transfer);
		waits |= transfer->open;
	}
	return all->walked && !waits;
}

/*
 * Takes a meter's total from another node, and confirms it. A node that is stopping too stays silent, so the sender
 * turns to the home after it.
 */
void quota_on_transfer(struct quota_node *node, uint64_t from, uint64_t id, struct unpacker *in)
{
	uint8_t memory[QUOTA_MESSAGE_BYTES];
	struct packer out = PACKER(memory);

	if (node->transfers.begun || !take_meter(node, id, in, &node->time))
		return;
	pack_u64(&out, id);
	pack_slice(&out, unpack_rest(in)); /* an announcement's mark */
	quota_send(node, from, QUOTA_TRANSFERRED, &out);
}

void quota_on_transferred(struct quota_node *node, uint64_t from, uint64_t id, struct unpacker *in)
{
	if (unpack_has_more(in)) {
		announce_on_reply(node, from, id, in);
		return;
	}
	for (unsigned i = 0; i < QUOTA_TRANSFERS; i++)
		if (node->transfers.slots[i].meter == id)
			node->transfers.slots[i].open = false;
}

/* ---- to the next process: the monotonic time, then each meter as a string ---- */

char *quota_node_save(struct quota_node *node, size_t *bytes)
{
	const struct trie *meters = &node->home_meters;
	size_t capacity = (meters->count + 1) * (SAVED_METER_BYTES + PACK_VARINT_BYTES_MAX);
	struct packer all = packer_over(malloc(capacity), capacity);

	if (!all.start)
		return NULL;
	quota_read_time(node);
	pack_u64(&all, node->time.now_ns);
	trie_for_each (at, meters) {
		struct home_meter *meter = at->value;
		uint8_t memory[SAVED_METER_BYTES];
		struct packer out = PACKER(memory);

		if (!announce_inherit(meter) || !limit_meter_advance(&meter->total, &node->time))
			continue;
		home_meter_put(&out, meter);
		pack_string(&all, packed(&out));
	}
	*bytes = packed_bytes(&all);
	return all.start;
}

/*
 * Loads the meters that an earlier process has saved. If memory runs out, a meter is rebuilt from the members' counts,
 * as after a crash.
 */
void quota_node_load(struct quota_node *node, struct slice saved)
{
	struct unpacker all = unpacker_over(saved);
	struct limit_time written;

	quota_read_time(node);
	written = (struct limit_time){unpack_u64(&all), node->time.wall_ns};
	written.now_ns = MIN(written.now_ns, node->time.now_ns);
	while (unpack_has_more(&all) && !all.bad) {
		struct unpacker in = unpacker_over(unpack_string(&all));

		take_meter(node, unpack_u64(&in), &in, &written);
	}
}
