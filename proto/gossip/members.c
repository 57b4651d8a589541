/*
 * The table of members, and the rumours about them. News of a member is ordered by its boot and then its incarnation,
 * which only the member itself raises. At the same incarnation the worse state wins.
 */
#include <errno.h>

#include "proto/gossip/state.h"

enum { FLAG_DRAINING = 1, BRIDGES = 2, FORGET_S = 86400, RUMOURS_PER_TICK = 8, OUTDATED_SILENT_PROBES = 5 };
#define NEW_NS (30 * NS_PER_S)

const struct gossip_member *gossip_member(const struct gossip *gossip, uint64_t id)
{
	for (size_t i = 0; i < gossip->peer_count; i++)
		if (gossip->peers[i].member.is.id == id)
			return &gossip->peers[i].member;
	return NULL;
}

struct gossip_peer *gossip_peer(struct gossip *gossip, uint64_t id)
{
	FOR_OTHERS (peer, gossip)
		if (peer->member.is.id == id)
			return peer;
	return NULL;
}

size_t gossip_member_count(const struct gossip *gossip)
{
	return gossip->peer_count;
}

const struct gossip_member *gossip_member_at(const struct gossip *gossip, size_t index)
{
	return &gossip->peers[index].member;
}

bool gossip_is_outdated(const struct gossip_member *member)
{
	return member->is.version[0] && strverscmp(member->is.version, GOSSIP_OLDEST_RELEASE) < 0;
}

bool gossip_runs_outdated(const struct gossip *gossip, const struct gossip_member *member)
{
	return member->state == GOSSIP_DEAD && gossip_is_outdated(member) &&
	       gossip->now_ns < container_of(member, struct gossip_peer, member)->runs_until_ns;
}

const struct gossip_member *gossip_find_outdated(const struct gossip *gossip)
{
	for (size_t i = 1; i < gossip->peer_count; i++)
		if (gossip_runs_outdated(gossip, &gossip->peers[i].member))
			return &gossip->peers[i].member;
	return NULL;
}

bool gossip_is_replaced(const struct gossip *gossip, uint64_t node)
{
	const struct gossip_member *old = gossip_member(gossip, node);

	for (size_t i = 0; old && i < gossip_member_count(gossip); i++) {
		const struct gossip_member *member = gossip_member_at(gossip, i);

		if (member != old && gossip_is_live(member) && strcmp(member->is.name, old->is.name) == 0)
			return true;
	}
	return false;
}

bool gossip_bridged(const struct gossip *gossip)
{
	return gossip->bridged;
}

bool gossip_cloned(const struct gossip *gossip)
{
	return gossip->cloned;
}

/* A process that the members once took in is an original, and its operator decides between it and the copy. */
bool gossip_is_shut_out(const struct gossip *gossip)
{
	return gossip->shut_out && !gossip_has_own_records(gossip);
}

size_t gossip_draw(struct gossip *gossip, bool wan, bool live, struct gossip_peer **drawn, size_t count)
{
	size_t seen = 0;

	FOR_OTHERS (peer, gossip) {
		size_t place;

		if (peer->member.wan != wan || is_live(peer) != live || peer->member.state == GOSSIP_LEFT)
			continue;
		place = seen < count ? seen : rand_below(&gossip->rand, seen + 1);
		if (place < count)
			drawn[place] = peer;
		seen++;
	}
	return MIN(seen, count);
}

int gossip_compare_process(uint32_t boot, uint64_t instance, uint32_t other_boot, uint64_t other_instance)
{
	if (boot != other_boot)
		return boot > other_boot ? 1 : -1;
	return (instance > other_instance) - (instance < other_instance);
}

/* 4 * ceil(log10(n + 1)) */
unsigned gossip_transmissions(const struct gossip *gossip)
{
	return gossip->live_count < 10 ? 4 : gossip->live_count < 100 ? 8 : 12;
}

uint32_t gossip_members_hash(const struct gossip *gossip)
{
	uint64_t hash = 0;

	for (size_t i = 0; i < gossip->peer_count; i++) {
		const struct gossip_member *member = &gossip->peers[i].member;

		if (gossip_is_live(member))
			hash ^= (member->is.instance + member->incarnation) * 0x9e3779b97f4a7c15ull;
	}
	return (uint32_t)(hash >> 32);
}

void gossip_put_member(const struct gossip *gossip, struct packer *writer, const struct gossip_peer *peer)
{
	const struct gossip_member *member = &peer->member;

	pack_u64(writer, member->is.id);
	pack_u64(writer, member->is.instance);
	pack_fixed(writer, member->is.boot, 4);
	pack_fixed(writer, member->incarnation, 4);
	pack_fixed(writer, is_live(peer) ? GOSSIP_ALIVE : member->state, 1);
	pack_varint(writer, is_live(peer) ? 0 : (gossip->now_ns - member->since_ns) / NS_PER_S);
	pack_fixed(writer, member->draining ? FLAG_DRAINING : 0, 1);
	pack_fixed(writer, member->is.schema, 2);
	pack_slice(writer, slice_of(member->is.address.ip, sizeof(member->is.address.ip)));
	pack_fixed(writer, member->is.address.port, 2);
	for (size_t i = 0; i < GOSSIP_KEYS_MAX; i++)
		pack_fixed(writer, member->fingerprints[i], 4);
	pack_string(writer, slice_of_string(member->is.region));
	pack_string(writer, slice_of_string(member->is.name));
	pack_string(writer, slice_of_string(member->is.version));
}

static void take_name(struct unpacker *reader, char zeroed[GOSSIP_NAME_BYTES])
{
	struct slice name = unpack_string(reader);

	if (name.size < GOSSIP_NAME_BYTES)
		memcpy(zeroed, name.data, name.size);
	else
		reader->bad = true;
}

/* Returns how many seconds the member has been gone. */
static uint64_t take_member(struct unpacker *reader, struct gossip_member *member)
{
	uint64_t gone_s;
	struct slice ip;

	*member = (struct gossip_member){.is.id = unpack_u64(reader)};
	member->is.instance = unpack_u64(reader);
	member->is.boot = unpack_u32(reader);
	member->incarnation = unpack_u32(reader);
	member->state = (enum gossip_state)unpack_u8(reader);
	gone_s = unpack_varint(reader);
	member->draining = unpack_u8(reader) & FLAG_DRAINING;
	member->is.schema = (uint16_t)unpack_fixed(reader, 2);
	ip = unpack_slice(reader, sizeof(member->is.address.ip));
	memcpy(member->is.address.ip, ip.data, ip.size);
	member->is.address.port = (uint16_t)unpack_fixed(reader, 2);
	for (size_t i = 0; i < GOSSIP_KEYS_MAX; i++)
		member->fingerprints[i] = unpack_u32(reader);
	take_name(reader, member->is.region);
	take_name(reader, member->is.name);
	take_name(reader, member->is.version);
	reader->bad |= !member->is.id || member->state == GOSSIP_SUSPECT || member->state > GOSSIP_LEFT;
	return gone_s;
}

static void save_member(struct gossip *gossip, const struct gossip_peer *peer, bool keep)
{
	uint8_t key_bytes[9], value_bytes[MEMBER_BYTES_MAX];
	struct packer key = PACKER(key_bytes), value = PACKER(value_bytes);

	pack_fixed(&key, SAVED_MEMBER, 1);
	pack_u64(&key, peer->member.is.id);
	gossip_put_member(gossip, &value, peer);
	gossip->host.save(gossip->host.context, packed(&key), keep ? packed(&value) : SLICE_NONE);
}

static void tell_member(struct gossip *gossip, struct gossip_peer *to, const struct gossip_peer *about)
{
	uint8_t bytes[MEMBER_BYTES_MAX];
	struct packer writer = PACKER(bytes);

	gossip_put_member(gossip, &writer, about);
	gossip_post(gossip, to, MESSAGE_MEMBER, packed(&writer));
}

void gossip_tell_state(struct gossip *gossip, struct gossip_peer *to, const struct gossip_peer *about)
{
	bool suspect = about->member.state == GOSSIP_SUSPECT;
	uint8_t bytes[24];
	struct packer writer = PACKER(bytes);

	if (!suspect && about->member.state != GOSSIP_DEAD) {
		tell_member(gossip, to, about);
		return;
	}
	pack_u64(&writer, about->member.is.id);
	pack_fixed(&writer, about->member.is.boot, 4);
	pack_fixed(&writer, about->member.incarnation, 4);
	pack_u64(&writer, suspect ? about->accusers[about->accuser_count - 1] : own_id(gossip));
	gossip_post(gossip, to, suspect ? MESSAGE_SUSPECT : MESSAGE_DEAD, packed(&writer));
}

void gossip_tell_members(struct gossip *gossip, struct gossip_peer *to)
{
	if (!gossip_allow(gossip, &to->table_rate_ns, NS_PER_S, 1))
		return;
	for (size_t i = 0; i < gossip->peer_count; i++)
		tell_member(gossip, to, &gossip->peers[i]);
}

/* The members' hash covers only the live ones, yet a dead one may have what a newcomer is asked for. */
void gossip_tell_dead_if_new(struct gossip *gossip, struct gossip_peer *to)
{
	if (gossip->now_ns >= to->new_until_ns)
		return;
	FOR_OTHERS (peer, gossip)
		if (peer != to && peer->member.state == GOSSIP_DEAD)
			tell_member(gossip, to, peer);
}

static void start_rumour(const struct gossip *gossip, struct gossip_peer *about)
{
	about->rumours[LAN] = about->rumours[WAN] = gossip_transmissions(gossip);
}

static void choose_bridges(struct gossip *gossip)
{
	struct gossip_peer *end = gossip->peers + gossip->peer_count;

	gossip->live_count = 1;
	FOR_OTHERS (peer, gossip)
		gossip->live_count += is_live(peer);
	gossip->bridged = gossip->live_count > GOSSIP_FLAT_MEMBERS_MAX;
	for (struct gossip_peer *peer = gossip->peers; peer < end; peer++) {
		const struct gossip_identity *is = &peer->member.is;

		peer->rank = gossip->bridged && is_live(peer) ? 0 : BRIDGES;
		for (const struct gossip_peer *other = gossip->peers; other < end && peer->rank < BRIDGES; other++)
			peer->rank += other->member.is.id < is->id && is_live(other) &&
				      strcmp(other->member.is.region, is->region) == 0;
		peer->member.bridge = peer->rank < BRIDGES;
	}
}

void gossip_set_state(struct gossip *gossip, struct gossip_peer *peer, enum gossip_state state)
{
	if (peer->member.state != state)
		peer->member.since_ns = gossip->now_ns;
	peer->member.state = state;
	peer->verdict_ns = 0;
	choose_bridges(gossip);
	if (!gossip->started)
		return;
	start_rumour(gossip, peer);
	if (state != GOSSIP_SUSPECT && !peer->member.self)
		save_member(gossip, peer, true);
	if (gossip->host.member_changed)
		gossip->host.member_changed(gossip->host.context, &peer->member);
}

void gossip_suspect(struct gossip *gossip, struct gossip_peer *peer, uint64_t accuser)
{
	if (peer->member.state == GOSSIP_ALIVE) {
		peer->accusers[0] = accuser;
		peer->accuser_count = 1;
		gossip_set_state(gossip, peer, GOSSIP_SUSPECT);
	}
	if (peer->member.state != GOSSIP_SUSPECT || peer->accuser_count > CONFIRMATIONS_MAX)
		return;
	for (size_t i = 0; i < peer->accuser_count; i++)
		if (peer->accusers[i] == accuser)
			return;
	peer->accusers[peer->accuser_count++] = accuser;
	start_rumour(gossip, peer);
}

/* Both sides go on pinging the other as a dead member, so silence shows that the process has ended. */
void gossip_note_outdated(struct gossip *gossip, struct gossip_peer *peer)
{
	peer->runs_until_ns = gossip->now_ns + OUTDATED_SILENT_PROBES * timers_of(gossip, peer)->probe_ns;
	if (is_live(peer)) /* as it was saved */
		gossip_set_state(gossip, peer, GOSSIP_DEAD);
}

/* Sends this node's current MEMBER, with a new incarnation, to every live member. */
void gossip_announce(struct gossip *gossip)
{
	if (!gossip->started)
		return;
	gossip->peers->member.incarnation++;
	start_rumour(gossip, gossip->peers);
	FOR_OTHERS (peer, gossip)
		if (is_live(peer))
			tell_member(gossip, peer, gossip->peers);
}

void gossip_set_draining(struct gossip *gossip, bool draining)
{
	if (gossip->peers->member.draining == draining)
		return;
	gossip->peers->member.draining = draining;
	gossip_announce(gossip);
}

void gossip_leave(struct gossip *gossip)
{
	gossip_read_clock(gossip);
	gossip_set_state(gossip, gossip->peers, GOSSIP_LEFT);
	gossip_announce(gossip);
}

static void refute(struct gossip *gossip, struct gossip_peer *teller, uint64_t boot, uint64_t incarnation)
{
	const struct gossip_member *self = &gossip->peers->member;

	if (boot == self->is.boot && incarnation == self->incarnation && self->state == GOSSIP_ALIVE) {
		gossip->counters.refutations++;
		gossip_announce(gossip);
	}
	if (teller)
		tell_member(gossip, teller, gossip->peers);
}

static void found_clone(struct gossip *gossip)
{
	gossip->cloned = true;
	gossip_raise(gossip, GOSSIP_ALARM_CLONE, own_id(gossip));
}

/* Only a process that ran at the same time can know our instance, so a predecessor's replayed packet cannot match. */
void gossip_on_clone(struct gossip *gossip, const struct arrival *from, struct unpacker *body)
{
	if (unpack_u64(body) == gossip->peers->member.is.instance && from->sender == own_id(gossip))
		found_clone(gossip);
}

static void hear_of_self(struct gossip *gossip, const struct arrival *from, const struct gossip_member *news)
{
	struct gossip_peer *self = gossip->peers;
	uint8_t bytes[8];
	struct packer writer = PACKER(bytes);

	if (news->is.instance == self->member.is.instance || news->is.boot < self->member.is.boot) {
		if (news->state != GOSSIP_ALIVE && is_live(self))
			refute(gossip, from->peer, news->is.boot, news->incarnation);
		return;
	}
	found_clone(gossip);
	gossip->shut_out = news->state == GOSSIP_DEAD && gossip_compare_process(news->is.boot, news->is.instance,
								 self->member.is.boot, self->member.is.instance) > 0;
	pack_u64(&writer, news->is.instance);
	if (gossip_allow(gossip, &self->clone_rate_ns, NS_PER_S, 1))
		gossip_post_to_address(gossip, &news->is.address, news->is.id, MESSAGE_CLONE, packed(&writer));
}

/* In a full table, a live member takes the place of the one that has been gone longest. */
static struct gossip_peer *add_peer(
	struct gossip *gossip, const struct gossip_member *news, const struct gossip_peer *in_use)
{
	struct gossip_peer *place = NULL;

	if (gossip_is_live(news) && gossip->live_count >= gossip->max_members)
		return NULL;
	if (gossip->peer_count < GOSSIP_MEMBERS_MAX) {
		place = &gossip->peers[gossip->peer_count++];
	} else {
		FOR_OTHERS (peer, gossip)
			if (!is_live(peer) && peer != in_use &&
				(!place || peer->member.since_ns < place->member.since_ns))
				place = peer;
		if (!place || !gossip_is_live(news))
			return NULL;
		save_member(gossip, place, false);
	}
	*place = (struct gossip_peer){.member = {.state = GOSSIP_LEFT, .since_ns = gossip->now_ns}};
	return place;
}

static void update_peer(struct gossip *gossip, struct gossip_peer *peer, const struct gossip_member *news)
{
	struct gossip_member *member = &peer->member;
	bool restarted = member->is.instance != news->is.instance;
	bool returns = gossip_is_live(news) && (restarted || !is_live(peer));

	gossip->counters.flaps += returns && !restarted;
	if (gossip_compare_process(news->is.boot, news->is.instance, peer->session.boot, peer->session.instance) > 0)
		peer->session = (struct gossip_session){.boot = news->is.boot, .instance = news->is.instance};
	member->is = news->is;
	member->incarnation = news->incarnation;
	member->draining = news->draining;
	member->wan = strcmp(news->is.region, gossip->peers->member.is.region) != 0;
	memcpy(member->fingerprints, news->fingerprints, sizeof(member->fingerprints));
	gossip_set_state(gossip, peer, news->state);
	if (gossip_is_outdated(member) && gossip->started) /* a starting node has to know soon whether it runs */
		gossip_ping(gossip, peer);
	if (returns && gossip->started) {
		gossip_ping(gossip, peer);
		gossip_heads_soon(gossip, peer);
		if (!gossip_has_own_records(gossip)) /* calls may be waiting */
			gossip_ask(gossip, peer, gossip->own.log, gossip_next_own_seq(gossip, peer));
	}
}

static void hear_of_peer(struct gossip *gossip, struct gossip_peer *peer, const struct gossip_member *news)
{
	const struct gossip_member *known = &peer->member;
	int order = gossip_compare_process(news->is.boot, news->is.instance, known->is.boot, known->is.instance);

	if (order > 0 || (order == 0 && news->incarnation > known->incarnation))
		update_peer(gossip, peer, news);
	else if (known->state == GOSSIP_DEAD && gossip_is_live(news))
		gossip_ping(gossip, peer); /* The sender may be from the other side of a healed partition. */
}

static bool is_unspecified(const struct gossip_address *address)
{
	static const uint8_t ipv6[16], ipv4[16] = {[10] = 0xff, [11] = 0xff};

	return memcmp(address->ip, ipv6, sizeof(ipv6)) == 0 || memcmp(address->ip, ipv4, sizeof(ipv4)) == 0;
}

void gossip_on_member(struct gossip *gossip, const struct arrival *from, struct unpacker *body)
{
	struct gossip_member news;
	uint64_t gone_s = take_member(body, &news);
	struct gossip_peer *peer = gossip_peer(gossip, news.is.id);

	if (body->bad)
		return;
	if (news.is.id == from->sender && is_unspecified(&news.is.address))
		memcpy(news.is.address.ip, from->address->ip, sizeof(news.is.address.ip));
	if (gossip_is_outdated(&news) && gossip_is_live(&news) && news.is.id != own_id(gossip)) {
		/* At incarnation 0, its refutations change nothing, and nodes that accept it ignore our verdict. */
		news.state = GOSSIP_DEAD;
		news.incarnation = 0;
	}
	if (news.is.id == own_id(gossip)) {
		hear_of_self(gossip, from, &news);
	} else if (peer) {
		hear_of_peer(gossip, peer, &news);
	} else if (gone_s < FORGET_S / 2) { /* Otherwise members would re-add it to each other forever. */
		peer = add_peer(gossip, &news, from->peer);
		if (peer) {
			peer->new_until_ns = gossip->now_ns + NEW_NS;
			update_peer(gossip, peer, &news);
			peer->member.since_ns -= MIN(gone_s * NS_PER_S, peer->member.since_ns);
		} else if (gossip_is_live(&news)) {
			gossip_raise(gossip, GOSSIP_ALARM_FULL, news.is.id);
		}
	}
}

int gossip_load_member(struct gossip *gossip, struct slice value)
{
	struct unpacker reader = unpacker_over(value);
	struct gossip_member saved;
	struct gossip_peer *peer;

	take_member(&reader, &saved);
	if (reader.bad)
		return -EBADMSG;
	peer = gossip_member(gossip, saved.is.id) ? NULL : add_peer(gossip, &saved, NULL);
	if (peer)
		update_peer(gossip, peer, &saved);
	gossip->knows_members |= peer != NULL;
	return 0;
}

/* Returns the live peer that the accusation applies to, or NULL. */
static struct gossip_peer *take_accusation(
	struct gossip *gossip, struct gossip_peer *teller, struct unpacker *body, uint64_t *accuser)
{
	uint64_t id = unpack_u64(body);
	uint64_t boot = unpack_u32(body);
	uint64_t incarnation = unpack_u32(body);
	struct gossip_peer *peer = gossip_peer(gossip, id);

	*accuser = unpack_u64(body);
	if (body->bad)
		return NULL;
	if (id == own_id(gossip))
		refute(gossip, teller, boot, incarnation);
	if (!peer || !is_live(peer))
		return NULL;
	return boot == peer->member.is.boot && incarnation >= peer->member.incarnation ? peer : NULL;
}

void gossip_on_suspect(struct gossip *gossip, const struct arrival *from, struct unpacker *body)
{
	uint64_t accuser;
	struct gossip_peer *peer = take_accusation(gossip, from->peer, body, &accuser);

	if (peer)
		gossip_suspect(gossip, peer, accuser);
}

void gossip_on_dead(struct gossip *gossip, const struct arrival *from, struct unpacker *body)
{
	uint64_t accuser;
	struct gossip_peer *peer = take_accusation(gossip, from->peer, body, &accuser);

	if (!peer)
		return;
	/* The verdict may come from across a partition that just healed, so ping the member one last time. */
	gossip_suspect(gossip, peer, accuser);
	gossip_last_ping(gossip, peer);
}

static void spread_rumours(struct gossip *gossip, const struct gossip_group *group)
{
	struct gossip_peer *listeners[FAN_OUT_MAX];
	size_t count = 0, told = 0, first = rand_below(&gossip->rand, gossip->peer_count);

	for (size_t i = 0; i < gossip->peer_count && told < RUMOURS_PER_TICK; i++) {
		struct gossip_peer *about = &gossip->peers[(first + i) % gossip->peer_count];
		unsigned *left = &about->rumours[group->wan];

		if (!*left)
			continue;
		if (!told++)
			count = gossip_draw(gossip, group->wan, true, listeners, group->timers->fan_out);
		if (!count)
			*left = 0;
		for (size_t at = 0; at < count && *left; at++, --*left)
			gossip_tell_state(gossip, listeners[at], about);
	}
}

void gossip_members_tick(struct gossip *gossip, const struct gossip_group *group)
{
	spread_rumours(gossip, group);
	FOR_OTHERS (peer, gossip) {
		if (is_live(peer) || gossip->now_ns - peer->member.since_ns < FORGET_S * NS_PER_S)
			continue;
		save_member(gossip, peer, false);
		memmove(peer, &gossip->peers[--gossip->peer_count], sizeof(*peer));
	}
}
