/* Datagrams and frames: how messages are batched and sent, and which packets are accepted. */
#include <assert.h>
#include <errno.h>
#include <stdlib.h>

#include "core/seeded_hash.h"
#include "proto/gossip/state.h"

enum {
	MAGIC = 0x74,
	OVERHEAD_BYTES = SEAL_HEADER_BYTES + PREAMBLE_BYTES + SEAL_TAG_BYTES,
	MESSAGE_HEADER_BYTES = 3,
	FRAME_HEADER_BYTES_MAX = 32,
	STRANGER_TRIES_PER_S = 50,
	RECEIVED_PER_S = 5000,
	SENT_PER_S = 4000, /* limits only datagrams that are not full */
};

#define ACCEPTED GOSSIP_REJECTS

struct packet {
	struct slice sealed, messages;
	struct arrival from;
	size_t ring_index;
	uint32_t boot;
	uint64_t instance, receiver;
	uint8_t *text; /* room for a datagram */
};

static uint64_t wall_ms(const struct gossip *gossip)
{
	return gossip->host.wall_ns(gossip->host.context) / NS_PER_MS;
}

static void put_message(struct packer *writer, uint8_t type, struct slice body)
{
	pack_fixed(writer, type, 1);
	pack_string(writer, body);
}

/* `introduce` prepends our own MEMBER, if it fits. A node that does not know us ignores our messages without it. */
static size_t send_packet(
	struct gossip *gossip, const struct gossip_address *to, uint64_t id, bool introduce, struct slice messages)
{
	struct gossip_peer *self = gossip->peers;
	uint8_t packet[GOSSIP_DATAGRAM_BYTES_MAX], plain[GOSSIP_DATAGRAM_BYTES_MAX], own[MEMBER_BYTES_MAX];
	struct packer header = PACKER(packet), text = PACKER(plain), member = PACKER(own);
	size_t size;

	pack_fixed(&header, MAGIC, 1);
	pack_fixed(&header, PROTOCOL_VERSION, 1);
	pack_fixed(&header, ++gossip->packet_seq, 6);
	pack_fixed(&header, self->member.fingerprints[0], 4);
	pack_fixed(&header, self->member.is.boot, 4);
	pack_u64(&header, self->member.is.id);
	pack_u64(&header, self->member.is.instance);
	pack_u64(&text, id);
	pack_fixed(&text, wall_ms(gossip), 6);
	if (introduce) {
		gossip_put_member(gossip, &member, self);
		if (packed_bytes(&member) + messages.size <= gossip_message_bytes_max(gossip))
			put_message(&text, MESSAGE_MEMBER, packed(&member));
	}
	pack_slice(&text, messages);
	size = SEAL_HEADER_BYTES + packed_bytes(&text) + SEAL_TAG_BYTES;
	assert(!text.full && size <= gossip->datagram_bytes);
	if (!gossip_derive(gossip, &self->session, own_id(gossip), 0))
		return 0;
	if (!gossip_seal(self->session.keys, gossip->packet_seq, packed(&text), packet))
		return 0;
	gossip->counters.datagrams_sent++;
	gossip->counters.sent_bytes += size;
	gossip->host.send(gossip->host.context, to, slice_of(packet, size));
	return size;
}

static void send_outbox(struct gossip *gossip, struct gossip_peer *to)
{
	bool introduce = !to->session.knows_us || to->member.state != GOSSIP_ALIVE;
	size_t size = send_packet(
		gossip, &to->member.is.address, to->member.is.id, introduce, slice_of(to->outbox, to->outbox_bytes));

	if (to->member.wan)
		gossip->counters.wan_sent_bytes += size;
	to->outbox_bytes = 0;
}

size_t gossip_message_bytes_max(const struct gossip *gossip)
{
	return gossip->datagram_bytes - OVERHEAD_BYTES - MESSAGE_HEADER_BYTES;
}

void gossip_post(struct gossip *gossip, struct gossip_peer *to, uint8_t type, struct slice body)
{
	struct packer writer = PACKER(to->outbox);

	assert(body.size <= gossip_message_bytes_max(gossip));
	if (to->outbox_bytes + body.size > gossip_message_bytes_max(gossip))
		send_outbox(gossip, to);
	writer.at += to->outbox_bytes;
	put_message(&writer, type, body);
	to->outbox_bytes = packed_bytes(&writer);
}

void gossip_post_to_address(
	struct gossip *gossip, const struct gossip_address *to, uint64_t id, uint8_t type, struct slice body)
{
	uint8_t bytes[MESSAGE_HEADER_BYTES + MEMBER_BYTES_MAX];
	struct packer writer = PACKER(bytes);

	put_message(&writer, type, body);
	send_packet(gossip, to, id, true, packed(&writer));
}

/* Drops the frame if out of memory; any frame may be lost. */
void gossip_post_frame(struct gossip *gossip, struct gossip_peer *to, uint8_t type, struct slice body)
{
	size_t capacity = FRAME_HEADER_BYTES_MAX + body.size;
	struct packer frame = packer_over(malloc(capacity), capacity);

	if (!frame.start)
		return;
	pack_fixed(&frame, PROTOCOL_VERSION, 1);
	pack_u64(&frame, own_id(gossip));
	pack_u64(&frame, gossip->peers->member.is.instance);
	put_message(&frame, type, body);
	gossip->counters.sent_bytes += packed_bytes(&frame);
	if (to->member.wan)
		gossip->counters.wan_sent_bytes += packed_bytes(&frame);
	gossip->host.send_frame(gossip->host.context, &to->member, packed(&frame));
	free(frame.start);
}

int gossip_send(struct gossip *gossip, uint64_t to, uint8_t type, struct slice body)
{
	struct gossip_peer *peer = gossip_peer(gossip, to);

	assert(type >= GOSSIP_HOST_MESSAGE_MIN);
	if (!peer)
		return -ENOENT;
	if (body.size > gossip_message_bytes_max(gossip))
		return -EMSGSIZE;
	gossip_post(gossip, peer, type, body);
	return 0;
}

uint64_t gossip_flush(struct gossip *gossip)
{
	uint64_t next_ns = UINT64_MAX;

	FOR_OTHERS (peer, gossip) {
		if (!peer->outbox_bytes)
			continue;
		if (gossip_allow(gossip, &peer->send_rate_ns, NS_PER_S / SENT_PER_S, SENT_PER_S / 2))
			send_outbox(gossip, peer);
		else
			next_ns = gossip->now_ns + NS_PER_S / SENT_PER_S;
	}
	return next_ns;
}

static bool is_replay(const struct gossip_session *session, uint64_t seq)
{
	if (seq > session->newest_seq)
		return false;
	return session->newest_seq - seq >= REPLAY_WINDOW || (session->seen[seq % REPLAY_WINDOW / 64] >> seq % 64 & 1);
}

static void mark_seen(struct gossip_session *session, uint64_t seq)
{
	for (uint64_t fresh = seq; fresh > session->newest_seq && seq - fresh < REPLAY_WINDOW; fresh--)
		session->seen[fresh % REPLAY_WINDOW / 64] &= ~(1ull << fresh % 64);
	session->seen[seq % REPLAY_WINDOW / 64] |= 1ull << seq % 64;
	session->newest_seq = MAX(session->newest_seq, seq);
}

static enum gossip_reject read_header(const struct gossip *gossip, struct packet *packet)
{
	struct unpacker reader = unpacker_over(packet->sealed);
	uint64_t fingerprint;

	if (packet->sealed.size < OVERHEAD_BYTES || packet->sealed.size > GOSSIP_DATAGRAM_BYTES_MAX)
		return GOSSIP_REJECT_MALFORMED;
	if (unpack_fixed(&reader, 2) != (MAGIC | PROTOCOL_VERSION << 8))
		return GOSSIP_REJECT_MALFORMED;
	packet->from.seq = unpack_fixed(&reader, 6);
	fingerprint = unpack_u32(&reader);
	packet->boot = unpack_u32(&reader);
	packet->from.sender = unpack_u64(&reader);
	packet->instance = unpack_u64(&reader);
	for (packet->ring_index = 0; fingerprint && packet->ring_index < GOSSIP_KEYS_MAX; packet->ring_index++)
		if (gossip->peers->member.fingerprints[packet->ring_index] == fingerprint)
			return ACCEPTED;
	return GOSSIP_REJECT_KEY;
}

static enum gossip_reject open_packet(struct gossip *gossip, struct gossip_session *session, struct packet *packet)
{
	struct unpacker text =
		unpacker_over(slice_of(packet->text, packet->sealed.size - SEAL_HEADER_BYTES - SEAL_TAG_BYTES));
	int64_t sent_ms;

	if (!gossip_derive(gossip, session, packet->from.sender, packet->ring_index))
		return GOSSIP_REJECT_KEY;
	if (!gossip_unseal(&session->keys[packet->ring_index], packet->from.seq, packet->sealed, packet->text))
		return GOSSIP_REJECT_SEAL;
	packet->receiver = unpack_u64(&text);
	sent_ms = (int64_t)unpack_fixed(&text, 6);
	packet->messages = unpack_rest(&text);
	packet->from.clock_ms = sent_ms - (int64_t)(gossip->now_ns / NS_PER_MS);
	/* Our replay window does not cover packets to other members, and a loan to one must not count here too. */
	if (packet->receiver && packet->receiver != own_id(gossip))
		return GOSSIP_REJECT_STRANGER;
	return llabs(sent_ms - (int64_t)wall_ms(gossip)) > PACKET_AGE_MS_MAX ? GOSSIP_REJECT_CLOCK : ACCEPTED;
}

/* Sends a replaced process the MEMBER of its successor. If it still runs, it learns that it has a clone. */
static void name_successor(struct gossip *gossip, struct gossip_peer *peer, const struct gossip_address *to)
{
	uint8_t bytes[MEMBER_BYTES_MAX];
	struct packer writer = PACKER(bytes);

	if (!gossip_allow(gossip, &peer->clone_rate_ns, NS_PER_S, 1))
		return;
	gossip_put_member(gossip, &writer, peer);
	gossip_post_to_address(gossip, to, peer->member.is.id, MESSAGE_MEMBER, packed(&writer));
}

/* Decrypts a packet from a process that has no session here, and starts a session. */
static enum gossip_reject open_first_packet(struct gossip *gossip, struct packet *packet)
{
	struct gossip_session session = {.boot = packet->boot, .instance = packet->instance};
	struct gossip_peer *peer = packet->from.peer;
	enum gossip_reject reject = open_packet(gossip, &session, packet);

	explicit_bzero(session.keys, sizeof(session.keys));
	if (reject != ACCEPTED)
		return reject;
	if (!peer) {
		gossip_dispatch(gossip, &packet->from, packet->messages);
		peer = packet->from.peer = gossip_peer(gossip, packet->from.sender);
	}
	if (!peer)
		return GOSSIP_REJECT_STRANGER;
	if (gossip_compare_process(packet->boot, packet->instance, peer->session.boot, peer->session.instance) < 0) {
		name_successor(gossip, peer, packet->from.address);
		return GOSSIP_REJECT_REPLAY;
	}
	peer->session = (struct gossip_session){.boot = packet->boot, .instance = packet->instance};
	return ACCEPTED;
}

static enum gossip_reject authenticate(struct gossip *gossip, struct packet *packet)
{
	struct gossip_peer *peer = packet->from.peer;

	if (!peer || peer->session.boot != packet->boot || peer->session.instance != packet->instance)
		return open_first_packet(gossip, packet);
	if (is_replay(&peer->session, packet->from.seq))
		return GOSSIP_REJECT_REPLAY;
	return open_packet(gossip, &peer->session, packet);
}

/* Decryption is not rate-limited for known sources: a forger could use up the limit and shut out the member. */
static bool source_is_known(const struct gossip *gossip, const struct arrival *from)
{
	const struct gossip_peer *peer = from->peer;

	if (peer && (gossip_same_ip(from->address, &peer->source) ||
			    gossip_same_ip(from->address, &peer->member.is.address)))
		return true;
	for (size_t i = 0; i < gossip->seed_count; i++)
		if (gossip_same_ip(from->address, &gossip->seeds[i]))
			return true;
	return false;
}

/* Only failures count toward the rate limit, so any number of nodes can join at once. */
static enum gossip_reject authenticate_stranger(struct gossip *gossip, struct packet *packet)
{
	const struct gossip_address *source = packet->from.address;
	size_t bucket = seeded_hash(gossip->table.seed, slice_of(source->ip, sizeof(source->ip))) % STRANGER_BUCKETS;
	uint64_t rate_ns = gossip->stranger_rate_ns[bucket];
	enum gossip_reject reject;

	if (!gossip_allow(gossip, &rate_ns, NS_PER_S / STRANGER_TRIES_PER_S, STRANGER_TRIES_PER_S))
		return GOSSIP_REJECT_RATE;
	reject = authenticate(gossip, packet);
	if (reject != ACCEPTED)
		gossip->stranger_rate_ns[bucket] = rate_ns;
	return reject;
}

static void note_sender(struct gossip *gossip, struct gossip_peer *peer, const struct packet *packet)
{
	bool first = !peer->session.newest_seq;

	mark_seen(&peer->session, packet->from.seq);
	peer->session.knows_us |= packet->receiver != 0;
	peer->source = *packet->from.address;
	if (!gossip_is_outdated(&peer->member))
		peer->member.heard_ns = gossip->now_ns;
	/* Delay makes a clock seem slow, so only a timely ACK may set it back. */
	if (first || packet->from.clock_ms > peer->clock_ms)
		peer->clock_ms = packet->from.clock_ms;
	if (first)
		gossip_find_median(gossip);
}

static enum gossip_reject receive(struct gossip *gossip, struct packet *packet)
{
	enum gossip_reject reject = read_header(gossip, packet);
	struct gossip_peer *peer;

	if (reject != ACCEPTED)
		return reject;
	/* A node may be among its own seeds. */
	if (packet->from.sender == own_id(gossip) && packet->instance == gossip->peers->member.is.instance)
		return ACCEPTED;
	packet->from.peer = gossip_peer(gossip, packet->from.sender);
	if (source_is_known(gossip, &packet->from))
		reject = authenticate(gossip, packet);
	else
		reject = authenticate_stranger(gossip, packet);
	if (reject != ACCEPTED)
		return reject;
	peer = packet->from.peer;
	note_sender(gossip, peer, packet);
	if (!gossip_allow(gossip, &peer->session.rate_ns, NS_PER_S / RECEIVED_PER_S, RECEIVED_PER_S))
		return GOSSIP_REJECT_RATE;
	gossip->counters.datagrams_received++;
	gossip->counters.received_bytes += packet->sealed.size;
	gossip_dispatch(gossip, &packet->from, packet->messages);
	if (gossip_is_outdated(&peer->member) && peer->member.is.instance == packet->instance)
		gossip_note_outdated(gossip, peer);
	return ACCEPTED;
}

void gossip_receive(struct gossip *gossip, const struct gossip_address *from, struct slice datagram)
{
	uint8_t text[GOSSIP_DATAGRAM_BYTES_MAX];
	struct packet packet = {.sealed = datagram, .from.address = from, .text = text};
	enum gossip_reject reject;

	gossip_read_clock(gossip);
	reject = receive(gossip, &packet);
	if (reject != ACCEPTED)
		gossip->counters.rejected[reject]++;
}

void gossip_receive_frame(struct gossip *gossip, struct slice frame)
{
	struct unpacker reader = unpacker_over(frame);
	uint64_t version = unpack_u8(&reader);
	struct arrival from = {.peer = gossip_peer(gossip, unpack_u64(&reader))};
	uint64_t instance = unpack_u64(&reader);

	gossip_read_clock(gossip);
	if (reader.bad || version != PROTOCOL_VERSION) {
		gossip->counters.rejected[GOSSIP_REJECT_MALFORMED]++;
	} else if (!from.peer || from.peer->session.instance != instance) {
		gossip->counters.rejected[GOSSIP_REJECT_STRANGER]++;
	} else {
		gossip->counters.received_bytes += frame.size;
		gossip_dispatch(gossip, &from, unpack_rest(&reader));
	}
}
