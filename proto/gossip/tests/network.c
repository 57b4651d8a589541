#include "proto/gossip/tests/network.h"

#include <assert.h>
#include <stdlib.h>

#include "core/seeded_hash.h"
#include "proto/gossip/state.h"

#define EPOCH_NS (1767225600 * NS_PER_S)
#define LAN_DELAY_NS (200 * NS_PER_US)

struct saved {
	size_t order, key_bytes, value_bytes;
	char bytes[];
};

struct flight {
	struct sim_event arrival;
	struct list link;
	struct core *from, *to;
	bool frame;
	size_t size;
	char bytes[];
};

static uint64_t now_ns(const struct core *core)
{
	return sim_now_ns(core->network->sim);
}

static uint64_t monotonic_ns(void *context)
{
	const struct core *core = context;

	return now_ns(core) + (uint64_t)((int64_t)now_ns(core) / 1000 * core->drift_ppm / 1000);
}

static uint64_t wall_ns(void *context)
{
	return EPOCH_NS + monotonic_ns(context) + (uint64_t)((const struct core *)context)->clock_offset_ns;
}

static bool put_off(struct core *core, struct sim_event *event)
{
	if (now_ns(core) >= core->paused_until_ns)
		return false;
	sim_after(core->network->sim, event, core->paused_until_ns - now_ns(core));
	return true;
}

void core_wake(struct core *core)
{
	sim_after(core->network->sim, &core->run, 0);
}

static void on_run(struct sim_event *event)
{
	struct core *core = container_of(event, struct core, run);

	if (!put_off(core, event))
		sim_after(core->network->sim, event, gossip_run(core->gossip) - monotonic_ns(core) + 50 * NS_PER_US);
}

static void on_arrival(struct sim_event *event)
{
	struct flight *flight = container_of(event, struct flight, arrival);
	struct slice bytes = slice_of(flight->bytes, flight->size);
	struct core *to = flight->to;

	if (put_off(to, event))
		return;
	if (to->gossip) {
		if (flight->frame)
			gossip_receive_frame(to->gossip, bytes);
		else
			gossip_receive(to->gossip, &flight->from->identity.address, bytes);
		if (!flight->frame && to->network->delivered)
			to->network->delivered(flight->from, to, bytes);
		core_wake(to);
	}
	list_remove(&flight->link);
	free(flight);
}

static void carry(struct core *from, const struct gossip_address *address, struct slice bytes, bool frame)
{
	struct network *network = from->network;
	struct core *to = &network->cores[address->port];
	uint64_t delay_ns = strcmp(from->identity.region, to->identity.region) ? network->wan_delay_ns : LAN_DELAY_NS;
	struct flight *flight;

	/* A stream needs both directions, and survives most of the loss. */
	if (now_ns(from) < from->cut_until_ns[to->index] || (frame && now_ns(from) < to->cut_until_ns[from->index]))
		return;
	if (sim_chance(network->sim, frame ? network->loss / 8 : network->loss))
		return;
	flight = malloc(sizeof(*flight) + bytes.size);
	assert(flight);
	*flight =
		(struct flight){.arrival.run = on_arrival, .from = from, .to = to, .frame = frame, .size = bytes.size};
	memcpy(flight->bytes, bytes.data, bytes.size);
	list_append(&network->in_flight, &flight->link);
	sim_after(network->sim, &flight->arrival, delay_ns + sim_between(network->sim, 0, network->jitter_ns));
}

/* DELTA, HEADS and SOFT run to the end of their bodies, so no version can append a field to them. */
static void put_newer_messages(struct packer *writer, struct unpacker *messages)
{
	pack_fixed(writer, GOSSIP_HOST_MESSAGE_MIN - 1, 1);
	pack_string(writer, SLICE("new"));
	while (unpack_has_more(messages)) {
		uint64_t type = unpack_u8(messages);
		struct slice body = unpack_string(messages);
		bool grows = type < MESSAGE_DELTA || type == MESSAGE_ACKED || type == MESSAGE_WANT;

		pack_fixed(writer, type, 1);
		pack_varint(writer, body.size + grows);
		pack_slice(writer, body);
		if (grows)
			pack_fixed(writer, UINT8_MAX, 1);
	}
}

/* Rewrites the datagram that `sender` has just sealed. */
static struct slice as_newer_version(const struct gossip *sender, struct slice datagram, uint8_t *packet)
{
	enum { SEAL_BYTES = SEAL_HEADER_BYTES + SEAL_TAG_BYTES };
	const struct gossip_key *key = sender->peers->session.keys;
	uint8_t old_text[GOSSIP_DATAGRAM_BYTES_MAX], new_text[GOSSIP_DATAGRAM_BYTES_MAX - SEAL_BYTES];
	struct packer writer = PACKER(new_text);
	bool done = gossip_unseal(key, sender->packet_seq, datagram, old_text);
	struct unpacker reader = unpacker_over(slice_of(old_text, datagram.size - SEAL_BYTES));

	assert(done);
	pack_slice(&writer, unpack_slice(&reader, PREAMBLE_BYTES));
	put_newer_messages(&writer, &reader);
	memcpy(packet, datagram.data, SEAL_HEADER_BYTES);
	done = gossip_seal(key, sender->packet_seq, packed(&writer), packet);
	assert(done && !writer.full);
	return slice_of(packet, packed_bytes(&writer) + SEAL_BYTES);
}

static void on_send(void *context, const struct gossip_address *to, struct slice datagram)
{
	struct core *from = context;
	uint64_t seal = seeded_hash(0, slice_after(datagram, datagram.size - 8));
	uint8_t newer[GOSSIP_DATAGRAM_BYTES_MAX];

	if (from->newer && from->gossip)
		datagram = as_newer_version(from->gossip, datagram, newer);
	sim_note(from->network->sim, NULL, "datagram", from->index * 1000 + to->port, seal);
	carry(from, to, datagram, false);
	if (sim_chance(from->network->sim, from->network->duplication))
		carry(from, to, datagram, false);
}

static void on_send_frame(void *context, const struct gossip_member *to, struct slice frame)
{
	assert(frame.size <= GOSSIP_FRAME_BYTES_MAX);
	if (!((struct core *)context)->loses_frames)
		carry(context, &to->is.address, frame, true);
}

static void on_save(void *context, struct slice key, struct slice value)
{
	struct core *core = context;
	struct saved *saved;

	if (core->network->diskless)
		return;
	if (core->saved_count % 1024 == 0)
		core->disk = reallocarray(core->disk, core->saved_count + 1024, sizeof(struct saved *));
	saved = malloc(sizeof(*saved) + key.size + value.size);
	assert(saved && core->disk);
	*saved = (struct saved){core->saved_count, key.size, value.size};
	memcpy(saved->bytes, key.data, key.size);
	if (value.data)
		memcpy(saved->bytes + key.size, value.data, value.size);
	core->disk[core->saved_count++] = saved;
}

static void on_sync(void *context)
{
	struct core *core = context;

	assert(!sim_event_waits(&core->sync));
	core->syncing_count = core->saved_count;
	sim_after(core->network->sim, &core->sync, core->sync_ns);
}

static void on_synced(struct sim_event *event)
{
	struct core *core = container_of(event, struct core, sync);

	core->synced_count = core->syncing_count;
	gossip_synced(core->gossip);
	core_wake(core);
}

static void on_message(void *context, const struct gossip_member *from, uint8_t type, struct slice body)
{
	struct core *core = context;

	assert(!from->self);
	sim_note(core->network->sim, NULL, "message", type, body.size);
	core->messages++;
	if (core->network->message)
		core->network->message(core, from->is.id, type, body);
}

static void on_member(void *context, const struct gossip_member *member)
{
	struct core *core = context;

	sim_note(core->network->sim, NULL, gossip_state_names[member->state], core->index, member->is.address.port);
	core->deaths += member->state == GOSSIP_DEAD;
}

static void on_changed(void *context, const struct gossip_record *record, const struct gossip_record *before)
{
	struct core *core = context;

	assert(!before || (before->origin == record->origin && slice_equal(before->id, record->id)));
	core->changes++;
	if (core->network->changed && core->gossip)
		core->network->changed(core, record);
}

static void on_expired(void *context, const struct gossip_record *)
{
	((struct core *)context)->expiries++;
}

static int compare_keys(const struct saved *a, const struct saved *b)
{
	int order = memcmp(a->bytes, b->bytes, a->key_bytes < b->key_bytes ? a->key_bytes : b->key_bytes);

	return order ? order : (int)a->key_bytes - (int)b->key_bytes;
}

static int compare_saves(const void *left, const void *right)
{
	const struct saved *a = *(struct saved *const *)left, *b = *(struct saved *const *)right;
	int order = compare_keys(a, b);

	return order ? order : (int)a->order - (int)b->order;
}

static void load(const struct core *core, struct gossip *gossip)
{
	size_t count = core->saved_count;
	struct saved **sorted = calloc(count + 1, sizeof(struct saved *));

	assert(sorted);
	for (size_t i = 0; i < count; i++)
		sorted[i] = core->disk[i];
	qsort(sorted, count, sizeof(struct saved *), compare_saves);
	for (size_t i = 0; i < count; i++) {
		const struct saved *saved = sorted[i];
		int rc;

		if (!saved->value_bytes || (i + 1 < count && compare_keys(saved, sorted[i + 1]) == 0))
			continue;
		rc = gossip_load(gossip, slice_of(saved->bytes, saved->key_bytes),
			slice_of(saved->bytes + saved->key_bytes, saved->value_bytes));
		assert(rc == 0);
	}
	free(sorted);
}

void core_start(struct core *core)
{
	const struct core *cores = core->network->cores;
	const struct gossip_address seeds[] = {cores[0].identity.address, cores[1].identity.address};
	struct gossip_options options = {.host = {.context = core,
						 .monotonic_ns = monotonic_ns,
						 .wall_ns = wall_ns,
						 .send = on_send,
						 .send_frame = on_send_frame,
						 .save = on_save,
						 .sync = on_sync,
						 .message = on_message,
						 .member_changed = on_member}};
	struct gossip *gossip;

	core->identity.boot++;
	core->identity.instance = rand_u64(sim_rand(core->network->sim));
	options.self = core->identity;
	gossip = gossip_open(&options);
	assert(gossip);
	gossip_set_keys(gossip, core->keys, core->key_count);
	gossip_set_seeds(gossip, seeds, 2);
	for (int kind = GOSSIP_DURABLE; kind <= GOSSIP_SOFT; kind++) {
		struct gossip_class class = {.class = (uint8_t)(CLASS_DURABLE + kind),
			.kind = kind,
			.regional = true,
			.context = core,
			.changed = on_changed,
			.expired = on_expired};

		gossip_register(gossip, &class);
	}
	if (core->newer)
		gossip_register(
			gossip, &(struct gossip_class){.class = CLASS_NEWER, .context = core, .changed = on_changed});
	load(core, gossip);
	gossip_start(gossip);
	core->gossip = gossip;
	core->started_ns = now_ns(core);
	sim_note(core->network->sim, NULL, "start", core->index, core->identity.boot);
	sim_after(core->network->sim, &core->run, sim_between(core->network->sim, 0, 200 * NS_PER_MS));
}

void core_truncate_disk(struct core *core, size_t count)
{
	while (core->saved_count > count)
		free(core->disk[--core->saved_count]);
	core->synced_count = core->saved_count;
}

void core_crash(struct core *core, size_t unsynced_kept)
{
	sim_note(core->network->sim, NULL, "crash", core->index, unsynced_kept);
	sim_event_cancel(core->network->sim, &core->run);
	sim_event_cancel(core->network->sim, &core->sync);
	gossip_close(core->gossip);
	core->gossip = NULL;
	core_truncate_disk(core, core->synced_count + unsynced_kept);
}

void core_isolate(struct core *core, uint64_t duration_ns)
{
	for (unsigned i = 0; i < core->network->count; i++)
		core->cut_until_ns[i] = core->network->cores[i].cut_until_ns[core->index] = now_ns(core) + duration_ns;
}

uint64_t core_write(struct core *core, struct gossip_record record)
{
	uint64_t seq = 0;
	int rc = gossip_write(core->gossip, &record, &seq);

	assert(rc == 0);
	core_wake(core);
	return seq;
}

struct network *network_open(uint64_t seed, unsigned count, unsigned regions)
{
	struct network *network = calloc(1, sizeof(*network));

	assert(network && count >= 2 && count <= CORES_MAX);
	network->sim = sim_open(seed, NULL);
	network->count = count;
	network->wan_delay_ns = 80 * NS_PER_MS;
	network->jitter_ns = LAN_DELAY_NS;
	list_init(&network->in_flight);
	for (unsigned i = 0; i < count; i++) {
		struct core *core = &network->cores[i];

		*core = (struct core){.network = network,
			.index = i,
			.key_count = 1,
			.sync_ns = 2 * NS_PER_MS,
			.run.run = on_run,
			.sync.run = on_synced};
		core->identity.id = rand_u64(sim_rand(network->sim));
		core->identity.schema = GOSSIP_SCHEMA;
		core->identity.address = (struct gossip_address){.ip = {0xfd, (uint8_t)i}, .port = (uint16_t)i};
		snprintf(core->identity.name, GOSSIP_NAME_BYTES, "node-%u", i);
		snprintf(core->identity.region, GOSSIP_NAME_BYTES, "region-%u", i % regions);
	}
	return network;
}

void network_close(struct network *network)
{
	for (struct core *core = network->cores; core < network->cores + network->count; core++) {
		gossip_close(core->gossip);
		core_truncate_disk(core, 0);
		free(core->disk);
	}
	sim_close(network->sim);
	for (struct list *link; (link = list_take_first(&network->in_flight));)
		free(container_of(link, struct flight, link));
	free(network);
}

void network_start(struct network *network)
{
	for (unsigned i = 0; i < network->count; i++)
		if (!network->cores[i].gossip)
			core_start(&network->cores[i]);
}

void network_run(struct network *network, uint64_t duration_ns)
{
	sim_run_until(network->sim, sim_now_ns(network->sim) + duration_ns);
}

void network_heal(struct network *network)
{
	network->loss = 0;
	for (unsigned i = 0; i < network->count; i++) {
		core_isolate(&network->cores[i], 0);
		network->cores[i].paused_until_ns = 0;
	}
}

struct gossip_head head_of(const struct gossip *gossip, uint64_t origin)
{
	for (size_t i = 0; i < gossip_head_count(gossip); i++) {
		struct gossip_head head = gossip_head_at(gossip, i);

		if (head.origin == origin)
			return head;
	}
	return (struct gossip_head){.origin = origin};
}

const char *disagreement(const struct gossip *one, const struct gossip *other)
{
	const struct gossip_member *seen = gossip_member(other, gossip_member_at(one, 0)->is.id);

	if (!seen || !gossip_is_live(seen))
		return "a running node is no live member";
	for (size_t i = 0; i < gossip_head_count(one); i++) {
		struct gossip_head head = gossip_head_at(one, i), others = head_of(other, head.origin);
		const struct gossip_member *origin = gossip_member(one, head.origin);

		if (head.have != others.have && (origin || head.hash))
			return "heads differ";
		if (head.hash != others.hash)
			return "hashes differ at equal heads";
	}
	return NULL;
}

const char *network_disagreement(const struct network *network)
{
	const struct core *end = network->cores + network->count;
	const char *found = NULL;

	for (const struct core *one = network->cores; one < end; one++)
		for (const struct core *other = network->cores; other < end && !found; other++)
			if (one->gossip && other->gossip)
				found = disagreement(one->gossip, other->gossip);
	return found;
}
