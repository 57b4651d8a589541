/* The failure detector: SWIM (Das, Gupta and Motivala, 2002) with Lifeguard (Dadgar, Phillips and Currey, 2018). */
#include <math.h>

#include "proto/gossip/state.h"

enum { INDIRECT_PROBES = 3, HEALTH_WORST = 7, SUSPICION_MAX_FACTOR = 6 };

static void post_number(struct gossip *gossip, struct gossip_peer *to, uint8_t type, uint32_t number)
{
	uint8_t bytes[4];
	struct packer writer = PACKER(bytes);

	/* Send an accused member its state with every ping and response, so that it can refute. */
	if (to->member.state != GOSSIP_ALIVE)
		gossip_tell_state(gossip, to, to);
	pack_fixed(&writer, number, 4);
	gossip_post(gossip, to, type, packed(&writer));
}

/* Sends a ping that is not part of a probe, so its loss has no effect. */
void gossip_ping(struct gossip *gossip, struct gossip_peer *peer)
{
	if (gossip_allow(gossip, &peer->ping_rate_ns, NS_PER_S, 1))
		post_number(gossip, peer, MESSAGE_PING, 0);
}

void gossip_ping_for_catch_up(struct gossip *gossip, struct gossip_peer *peer)
{
	post_number(gossip, peer, MESSAGE_PING, gossip->catch_up_number);
}

void gossip_last_ping(struct gossip *gossip, struct gossip_peer *suspect)
{
	if (suspect->verdict_ns)
		return;
	suspect->verdict_ns = gossip->now_ns + timers_of(gossip, suspect)->probe_ns;
	post_number(gossip, suspect, MESSAGE_PING, 0);
}

void gossip_on_ping(struct gossip *gossip, const struct arrival *from, struct unpacker *body)
{
	uint32_t number = unpack_u32(body);

	if (!body->bad)
		post_number(gossip, from->peer, MESSAGE_ACK, number);
}

static void probe_answered(struct gossip *gossip, struct gossip_group *group, const struct arrival *from)
{
	struct gossip_probe *probe = &group->probe;
	struct gossip_member *member = &from->peer->member;
	uint64_t rtt_ns = gossip->now_ns - probe->sent_ns;

	if (from->sender == probe->target && rtt_ns <= group->timers->timeout_ns) {
		member->rtt_ns = member->rtt_ns ? (3 * member->rtt_ns + rtt_ns) / 4 : rtt_ns;
		from->peer->clock_ms = from->clock_ms + (int64_t)(rtt_ns / 2 / NS_PER_MS);
	}
	gossip->health -= gossip->health > 0;
	probe->target = 0;
	probe->due_ns = probe->sent_ns + group->timers->probe_ns * (gossip->health + 1);
}

static void answer_asker(struct gossip *gossip, struct relay *relay, uint8_t type)
{
	struct gossip_peer *asker = gossip_peer(gossip, relay->asker);

	if (asker)
		post_number(gossip, asker, type, relay->askers_number);
	relay->nack_ns = 0;
}

void gossip_on_ack(struct gossip *gossip, const struct arrival *from, struct unpacker *body)
{
	uint32_t number = unpack_u32(body);
	struct relay *relay = &gossip->relays[number % RELAYS_MAX];

	if (!number)
		return;
	if (number == gossip->catch_up_number && !from->peer->session.fresh_seq)
		from->peer->session.fresh_seq = from->seq;
	for (struct gossip_group *group = gossip->groups; group < gossip->groups + GROUPS; group++)
		if (group->probe.target && group->probe.number == number)
			probe_answered(gossip, group, from);
	if (relay->number == number)
		answer_asker(gossip, relay, MESSAGE_ACK);
}

void gossip_on_pingreq(struct gossip *gossip, const struct arrival *from, struct unpacker *body)
{
	struct relay relay = {.asker = from->peer->member.is.id, .askers_number = unpack_u32(body)};
	struct gossip_peer *target = gossip_peer(gossip, unpack_u64(body));

	if (!target)
		return;
	relay.number = ++gossip->probe_number;
	relay.nack_ns = gossip->now_ns + timers_of(gossip, target)->timeout_ns / 3;
	gossip->relays[relay.number % RELAYS_MAX] = relay;
	post_number(gossip, target, MESSAGE_PING, relay.number);
}

void gossip_on_nack(struct gossip *gossip, const struct arrival *, struct unpacker *body)
{
	uint64_t number = unpack_u32(body);

	for (struct gossip_group *group = gossip->groups; group < gossip->groups + GROUPS; group++)
		if (group->probe.number == number && group->probe.nacks_missing)
			group->probe.nacks_missing--;
}

/* A round visits each live member of the group once, in random order. */
static struct gossip_peer *next_target(struct gossip *gossip, const struct gossip_group *group)
{
	struct gossip_peer *target = NULL;
	size_t seen = 0;

	FOR_OTHERS (peer, gossip)
		if (peer->member.wan == group->wan && is_live(peer) && !peer->probed &&
			!rand_below(&gossip->rand, ++seen))
			target = peer;
	if (target)
		return target;
	FOR_OTHERS (peer, gossip)
		if (peer->member.wan == group->wan)
			peer->probed = false;
	return gossip_draw(gossip, group->wan, true, &target, 1) ? target : NULL;
}

static void begin_probe(struct gossip *gossip, struct gossip_group *group)
{
	struct gossip_peer *target = is_live(gossip->peers) ? next_target(gossip, group) : NULL;
	struct gossip_probe *probe = &group->probe;

	*probe = (struct gossip_probe){.sent_ns = gossip->now_ns, .due_ns = gossip->now_ns + NS_PER_S};
	if (!target)
		return;
	target->probed = true;
	probe->target = target->member.is.id;
	probe->instance = target->member.is.instance;
	probe->number = ++gossip->probe_number;
	probe->due_ns = gossip->now_ns + group->timers->timeout_ns * (gossip->health + 1);
	post_number(gossip, target, MESSAGE_PING, probe->number);
}

static void probe_indirectly(struct gossip *gossip, struct gossip_group *group, struct gossip_peer *target)
{
	struct gossip_probe *probe = &group->probe;
	struct gossip_peer *helpers[INDIRECT_PROBES + 1];
	size_t count = gossip_draw(gossip, group->wan, true, helpers, INDIRECT_PROBES + 1);
	uint8_t bytes[12];
	struct packer writer = PACKER(bytes);

	count += gossip_draw(gossip, !group->wan, true, helpers + count, INDIRECT_PROBES + 1 - count);
	pack_fixed(&writer, probe->number, 4);
	pack_u64(&writer, probe->target);
	for (size_t i = 0, asked = 0; i < count && asked < INDIRECT_PROBES; i++) {
		if (helpers[i] == target)
			continue;
		gossip_post(gossip, helpers[i], MESSAGE_PINGREQ, packed(&writer));
		probe->nacks_missing +=
			!helpers[i]->member.wan; /* A silent far region says nothing about our health. */
		asked++;
	}
	post_number(gossip, target, MESSAGE_PING, probe->number);
	probe->indirect = true;
	probe->due_ns = gossip->now_ns + (group->timers->probe_ns - group->timers->timeout_ns) * (gossip->health + 1);
}

void gossip_probe(struct gossip *gossip, struct gossip_group *group)
{
	struct gossip_peer *target = gossip_peer(gossip, group->probe.target);

	if (target && target->member.is.instance == group->probe.instance) {
		if (!group->probe.indirect) {
			probe_indirectly(gossip, group, target);
			return;
		}
		gossip->health += group->probe.nacks_missing && gossip->health < HEALTH_WORST;
		gossip_suspect(gossip, target, own_id(gossip));
		gossip_ping(gossip, target);
	}
	begin_probe(gossip, group);
}

static uint64_t suspicion_ns(const struct gossip *gossip, const struct gossip_peer *suspect)
{
	const struct gossip_timers *timers = timers_of(gossip, suspect);
	double least_ns = (double)timers->suspicion_ns * fmax(1, log10((double)gossip->live_count));
	size_t expected = MIN(timers->confirmations, gossip->live_count - 2);
	double confirmed = expected ? fmin(1, log(suspect->accuser_count) / log((double)expected + 1)) : 1;

	return (uint64_t)(least_ns * (SUSPICION_MAX_FACTOR - (SUSPICION_MAX_FACTOR - 1) * confirmed));
}

static void judge(struct gossip *gossip, struct gossip_peer *suspect)
{
	if (suspect->verdict_ns && gossip->now_ns >= suspect->verdict_ns)
		gossip_set_state(gossip, suspect, GOSSIP_DEAD);
	else if (suspect->verdict_ns) /* one lost datagram must not decide */
		post_number(gossip, suspect, MESSAGE_PING, 0);
	else if (gossip->now_ns - suspect->member.since_ns >= suspicion_ns(gossip, suspect))
		gossip_last_ping(gossip, suspect);
}

/* Pings dead members. Otherwise the two sides of a healed partition would never reconnect. */
static void probe_dead(struct gossip *gossip, struct gossip_group *group)
{
	struct gossip_peer *dead[FAN_OUT_MAX];

	if (!gossip_allow(gossip, &group->dead_probe_ns, group->timers->probe_ns, 1))
		return;
	for (size_t count = gossip_draw(gossip, group->wan, false, dead, group->timers->fan_out); count--;)
		gossip_ping(gossip, dead[count]);
}

void gossip_set_seeds(struct gossip *gossip, const struct gossip_address *seeds, size_t count)
{
	gossip->seed_count = MIN(count, GOSSIP_SEEDS_MAX);
	for (size_t i = 0; i < gossip->seed_count; i++)
		gossip->seeds[i] = seeds[i];
	gossip->seeds_ns = 0;
}

bool gossip_seed_is_live(const struct gossip *gossip, const struct gossip_address *seed)
{
	for (const struct gossip_peer *peer = gossip->peers; peer < gossip->peers + gossip->peer_count; peer++)
		if (is_live(peer) && memcmp(&peer->member.is.address, seed, sizeof(*seed)) == 0)
			return true;
	return false;
}

/* Keeps pinging seeds even after joining, because two groups may have formed around different seeds. */
static void probe_seeds(struct gossip *gossip)
{
	static const uint8_t no_number[4];

	if (!gossip_allow(gossip, &gossip->seeds_ns, gossip->live_count > 1 ? 10 * NS_PER_S : NS_PER_S / 2, 1))
		return;
	for (size_t i = 0; i < gossip->seed_count; i++)
		if (!gossip_seed_is_live(gossip, &gossip->seeds[i]))
			gossip_post_to_address(
				gossip, &gossip->seeds[i], 0, MESSAGE_PING, slice_of(no_number, sizeof(no_number)));
}

void gossip_probe_tick(struct gossip *gossip)
{
	for (struct relay *relay = gossip->relays; relay < gossip->relays + RELAYS_MAX; relay++)
		if (relay->nack_ns && gossip->now_ns >= relay->nack_ns)
			answer_asker(gossip, relay, MESSAGE_NACK);
	if (!is_live(gossip->peers))
		return;
	FOR_OTHERS (peer, gossip)
		if (peer->member.state == GOSSIP_SUSPECT)
			judge(gossip, peer);
	for (int i = 0; i < GROUPS; i++)
		probe_dead(gossip, &gossip->groups[i]);
	probe_seeds(gossip);
}
