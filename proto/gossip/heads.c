/* Repair: two members compare their log heads, and each requests what it lacks. Startup catches up the same way. */
#include "proto/gossip/state.h"

enum {
	HEADS_ANSWER = 1, /* the receiver replies with its own HEADS */
	HEADS_LAST = 2,
	HEADS_CAUGHT_UP = 4,
	HEADS_PART_SHIFT = 3,
	HEAD_BYTES_MAX = 13 + 2 * PACK_VARINT_BYTES_MAX,
	WANT_TRIES = 6,
	HURRIED_HEADS = 4,
	REPAIRS_BEFORE_ALARM = 4,
	REPAIR_DOUBLINGS_MAX = 10,
};

#define START_PATIENCE_NS (3 * NS_PER_S)

static uint32_t folded_hash(const struct gossip_log *log)
{
	return (uint32_t)(log->head.hash ^ log->head.hash >> 32);
}

static uint32_t horizon_s(const struct gossip *gossip)
{
	return gossip->sweep.running ? 0 : gossip->sweep.horizon_s;
}

static bool is_far(const struct gossip *gossip, const struct gossip_log *log)
{
	const struct gossip_member *origin = gossip_member(gossip, log->head.origin);

	return origin && origin->wan;
}

static void send_heads(struct gossip *gossip, struct gossip_peer *to, uint8_t flags)
{
	uint8_t bytes[GOSSIP_DATAGRAM_BYTES_MAX];
	struct packer writer = PACKER(bytes);
	size_t header_bytes;

	gossip_tell_dead_if_new(gossip, to);
	pack_fixed(&writer, 0, 1);
	pack_fixed(&writer, gossip_members_hash(gossip), 4);
	pack_fixed(&writer, horizon_s(gossip), 4);
	header_bytes = packed_bytes(&writer);
	for (size_t i = 0; i < gossip->log_count; i++) {
		const struct gossip_log *log = gossip->logs[i];

		if (!log->count && !(log->head.have && gossip_member(gossip, log->head.origin)))
			continue;
		if (packed_bytes(&writer) + HEAD_BYTES_MAX > gossip_message_bytes_max(gossip)) {
			gossip_post(gossip, to, MESSAGE_HEADS, packed(&writer));
			writer.at = writer.start + header_bytes;
			bytes[0] += 1 << HEADS_PART_SHIFT;
		}
		gossip_put_log(&writer, log);
		pack_varint(&writer, log->head.have);
		pack_varint(&writer, gossip_log_top(log) - log->head.have);
		pack_fixed(&writer, folded_hash(log), 4);
	}
	bytes[0] |= flags | HEADS_LAST | (gossip->caught_up ? HEADS_CAUGHT_UP : 0);
	gossip_post(gossip, to, MESSAGE_HEADS, packed(&writer));
}

void gossip_ask_heads(struct gossip *gossip, struct gossip_peer *peer)
{
	send_heads(gossip, peer, HEADS_ANSWER);
}

void gossip_ask(struct gossip *gossip, struct gossip_peer *peer, const struct gossip_log *log, uint64_t from_seq)
{
	uint8_t bytes[9 + PACK_VARINT_BYTES_MAX];
	struct packer writer = PACKER(bytes);

	gossip_put_log(&writer, log);
	pack_varint(&writer, from_seq);
	gossip_post(gossip, peer, MESSAGE_WANT, packed(&writer));
}

/* Sends the next HEADS sooner: if one member lacked a record, others may too. */
static void hurry(struct gossip *gossip)
{
	for (struct gossip_group *group = gossip->groups; group < gossip->groups + GROUPS; group++) {
		group->heads_hurried = HURRIED_HEADS;
		group->heads_ns = MIN(group->heads_ns, group->heads_sent_ns + group->timers->probe_ns);
	}
}

void gossip_heads_soon(struct gossip *gossip, const struct gossip_peer *with)
{
	gossip->groups[with->member.wan].heads_with = with->member.is.id;
	hurry(gossip);
}

static bool is_wanted(const struct gossip_log *log)
{
	return log->want.seq > log->head.have && log->want.tries < WANT_TRIES;
}

static void ask_if_due(struct gossip *gossip, struct gossip_log *log)
{
	uint64_t tick_ns = gossip->groups[LAN].timers->tick_ns;
	struct gossip_peer *source;

	if (!is_wanted(log) || gossip->now_ns < log->want.due_ns ||
		!gossip_allow(gossip, &log->want.rate_ns, tick_ns, 1))
		return;
	source = gossip_peer(gossip, log->want.source);
	log->want.tries++;
	if (!source)
		return;
	log->want.due_ns = gossip->now_ns + log->want.tries * timers_of(gossip, source)->tick_ns;
	gossip_ask(gossip, source, log, log->head.have + 1);
	hurry(gossip);
}

void gossip_want(
	struct gossip *gossip, struct gossip_peer *source, struct gossip_log *log, uint64_t seq, uint64_t patience_ns)
{
	uint64_t due_ns = gossip->now_ns + patience_ns;

	if (seq <= log->head.have)
		return;
	if (is_wanted(log)) {
		due_ns = MIN(due_ns, log->want.due_ns);
		seq = patience_ns ? MIN(seq, log->want.seq) : seq;
	}
	log->want.seq = seq;
	log->want.due_ns = due_ns;
	log->want.source = source->member.is.id;
	log->want.tries = 0;
	ask_if_due(gossip, log);
}

/* Hashes differ at equal heads if an origin lost records that only some peers received, or because of a bug. */
static void repair(struct gossip *gossip, struct gossip_peer *peer, struct gossip_log *log)
{
	if (!gossip_allow(gossip, &log->repair_ns, NS_PER_S << MIN(log->repairs, REPAIR_DOUBLINGS_MAX), 1))
		return;
	gossip->counters.repairs++;
	if (++log->repairs > REPAIRS_BEFORE_ALARM)
		gossip_raise(gossip, GOSSIP_ALARM_DIVERGED, log->head.origin);
	gossip_ask(gossip, peer, log, 1);
	hurry(gossip);
}

/* Returns how long to wait before requesting records, since they may be about to be pushed anyway. */
static uint64_t patience_ns(const struct gossip *gossip, const struct gossip_peer *peer, const struct gossip_log *log)
{
	const struct gossip_timers *timers = gossip->groups[is_far(gossip, log)].timers;

	if (!gossip->caught_up && !is_wanted(log))
		return 0;
	if (gossip->caught_up && gossip->catching_up && !peer->catch_up.compared) /* calls may be waiting */
		return 0;
	return 2 * timers->tick_ns;
}

static void compare_head(struct gossip *gossip, const struct arrival *from, struct unpacker *body, bool same_horizon)
{
	struct gossip_peer *peer = from->peer;
	struct gossip_log *log = gossip_take_log(gossip, body);
	uint64_t have = gossip_take_seq(body, 0);
	uint64_t top = gossip_take_seq(body, have);
	uint64_t hash = unpack_u32(body);

	if (!log || body->bad)
		return;
	log->head.known = MAX(log->head.known, have);
	gossip_catch_up_note_head(from, log, have);
	if (!gossip->heads_seen)
		log->first_known = have;
	if (have > log->head.have && !log->own) {
		gossip_want(gossip, peer, log, have, patience_ns(gossip, peer, log));
	} else if (top > gossip_log_top(log)) {
		gossip_ask(gossip, peer, log, log->head.have + 1);
		hurry(gossip);
	} else if (same_horizon && have == log->head.have && top == gossip_log_top(log)) {
		if (hash == folded_hash(log))
			log->repairs = 0;
		else
			repair(gossip, peer, log);
	}
}

static bool holds_first_heads(const struct gossip *gossip)
{
	for (size_t i = 0; i < gossip->log_count; i++)
		if (gossip->logs[i]->head.have < gossip->logs[i]->first_known && is_wanted(gossip->logs[i]))
			return false;
	return true;
}

void gossip_on_heads(struct gossip *gossip, const struct arrival *from, struct unpacker *body)
{
	uint64_t flags = unpack_u8(body);
	uint64_t members_hash = unpack_u32(body);
	uint64_t their_horizon_s = unpack_u32(body);

	while (unpack_has_more(body) && !body->bad)
		compare_head(gossip, from, body, their_horizon_s && their_horizon_s == horizon_s(gossip));
	if (body->bad)
		return;
	gossip_follow_horizon(gossip, (uint32_t)their_horizon_s);
	gossip_catch_up_note_part(from, (unsigned)flags >> HEADS_PART_SHIFT, flags & HEADS_LAST);
	if (!(flags & HEADS_LAST))
		return;
	/* A peer that is also starting may have nothing yet, so rely on it only if no other is found. */
	if ((flags & HEADS_CAUGHT_UP) || gossip->now_ns - gossip->started_ns >= START_PATIENCE_NS / 3) {
		gossip->caught_up &= gossip->heads_seen || holds_first_heads(gossip);
		gossip->heads_seen = true;
	}
	if (members_hash == gossip_members_hash(gossip))
		gossip->knows_members = true;
	else
		gossip_tell_members(gossip, from->peer);
	if (flags & HEADS_ANSWER)
		send_heads(gossip, from->peer, 0);
}

/* An outdated member is listed as dead even if it runs, so a start gives it time to be heard. */
static bool owes_records(const struct gossip_peer *peer)
{
	return (is_live(peer) || (peer->member.state == GOSSIP_DEAD && gossip_is_outdated(&peer->member))) &&
	       !peer->returned;
}

bool gossip_has_own_records(const struct gossip *gossip)
{
	for (size_t i = 1; i < gossip->peer_count; i++)
		if (gossip->peers[i].returned)
			return true;
	return gossip->peer_count == 1;
}

static void ask_for_own(struct gossip *gossip, const struct gossip_group *group)
{
	FOR_OTHERS (peer, gossip)
		if (peer->member.wan == group->wan && owes_records(peer))
			gossip_ask(gossip, peer, gossip->own.log, gossip_next_own_seq(gossip, peer));
}

/* Members take turns. Random partners can miss the only holder of a record for many rounds. */
static struct gossip_peer *next_partner(struct gossip *gossip, struct gossip_group *group)
{
	size_t last = group->heads_turn ? group->heads_turn : rand_below(&gossip->rand, gossip->peer_count);

	for (size_t step = 1; step <= gossip->peer_count; step++) {
		size_t index = (last + step) % gossip->peer_count;
		struct gossip_peer *peer = &gossip->peers[index];

		if (index && is_live(peer) && peer->member.wan == group->wan) {
			group->heads_turn = index;
			return peer;
		}
	}
	return NULL;
}

void gossip_heads_tick(struct gossip *gossip, struct gossip_group *group)
{
	struct gossip_peer *with;

	if (!gossip->recovered || !gossip_has_own_records(gossip))
		ask_for_own(gossip, group);
	for (size_t i = 0; i < gossip->log_count; i++)
		ask_if_due(gossip, gossip->logs[i]);
	if (gossip->now_ns < group->heads_ns && (gossip->heads_seen || gossip->caught_up))
		return;
	with = gossip_peer(gossip, group->heads_with);
	if (!with)
		with = next_partner(gossip, group);
	if (!with)
		return;
	group->heads_with = 0;
	group->heads_sent_ns = gossip->now_ns;
	group->heads_hurried -= group->heads_hurried > 0;
	group->heads_ns = gossip->now_ns + (group->heads_hurried ? group->timers->probe_ns : group->timers->heads_ns);
	send_heads(gossip, with, HEADS_ANSWER);
}

static bool all_returned(struct gossip *gossip)
{
	FOR_OTHERS (peer, gossip)
		if (owes_records(peer))
			return false;
	return true;
}

static bool expects_peers(const struct gossip *gossip)
{
	for (size_t i = 0; i < gossip->seed_count; i++)
		if (!gossip_seed_is_live(gossip, &gossip->seeds[i]))
			return true;
	return gossip->live_count > 1;
}

void gossip_check_start(struct gossip *gossip)
{
	bool waited = gossip->now_ns - gossip->started_ns >= START_PATIENCE_NS;

	/* An outdated member may have records that this node has lost, and returns them once it is upgraded. */
	if (!gossip->recovered && (waited || all_returned(gossip)) && !gossip_find_outdated(gossip))
		gossip->recovered = gossip->progressed = true;
	if (!gossip->caught_up && (gossip->heads_seen || waited || !expects_peers(gossip)) && holds_first_heads(gossip))
		gossip->caught_up = gossip->progressed = true;
}

bool gossip_knows_members(const struct gossip *gossip)
{
	return gossip->knows_members;
}

bool gossip_recovered(const struct gossip *gossip)
{
	return gossip->recovered;
}

bool gossip_caught_up(const struct gossip *gossip)
{
	return gossip->caught_up;
}
