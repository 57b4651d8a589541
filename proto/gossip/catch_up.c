/*
 * Catches up with every member that responds. A member's first HEADS set the target, so later writes do not prolong the
 * wait. The timeout is counted in ticks, so a pause of this node makes no member seem silent.
 * HEADS do not say what they answer, and may be old. They count from the ACK on that answers this catch-up's ping.
 */
#include "proto/gossip/state.h"

enum { SILENT_TICKS = 15 }; /* 3 s */

static void forget_heads(struct gossip *gossip)
{
	FOR_OTHERS (peer, gossip) {
		peer->catch_up.compared = false;
		peer->catch_up.parts = 0;
	}
	for (size_t i = 0; i < gossip->log_count; i++)
		gossip->logs[i]->catch_up.seq = 0;
}

static bool may_answer(const struct gossip_peer *peer)
{
	return peer && peer->member.state != GOSSIP_LEFT && peer->catch_up.unanswered < SILENT_TICKS;
}

/* A member that restarted may have lost the records that it had not synced. */
static bool still_has(const struct gossip_peer *source)
{
	return may_answer(source) && source->catch_up.instance == source->session.instance;
}

static bool is_behind(const struct gossip_log *log)
{
	return log->head.have < log->catch_up.seq;
}

static bool has_more(const struct gossip *gossip, const struct gossip_peer *peer)
{
	for (size_t i = 0; i < gossip->log_count; i++)
		if (is_behind(gossip->logs[i]) && gossip->logs[i]->catch_up.source == peer->member.is.id)
			return true;
	return !peer->catch_up.compared;
}

void gossip_catch_up_tick(struct gossip *gossip)
{
	if (!gossip->catching_up)
		return;
	/* If a source fell silent or restarted, start over: other members may have some of its records. */
	for (size_t i = 0; i < gossip->log_count; i++)
		if (is_behind(gossip->logs[i]) && !still_has(gossip_peer(gossip, gossip->logs[i]->catch_up.source)))
			forget_heads(gossip);
	FOR_OTHERS (peer, gossip) {
		if (!may_answer(peer) || !has_more(gossip, peer))
			continue;
		peer->catch_up.unanswered++;
		if (!peer->session.fresh_seq)
			gossip_ping_for_catch_up(gossip, peer);
		gossip_ask_heads(gossip, peer);
	}
}

void gossip_catch_up(struct gossip *gossip)
{
	gossip->catching_up = true;
	forget_heads(gossip);
	gossip->catch_up_number = ++gossip->probe_number;
	FOR_OTHERS (peer, gossip) {
		peer->catch_up.unanswered = 0;
		peer->session.fresh_seq = 0;
	}
	gossip_catch_up_tick(gossip);
}

static bool is_fresh(const struct arrival *from)
{
	return from->peer->session.fresh_seq && from->seq >= from->peer->session.fresh_seq;
}

void gossip_catch_up_note_head(const struct arrival *from, struct gossip_log *log, uint64_t have)
{
	if (!is_fresh(from) || from->peer->catch_up.compared || have <= log->catch_up.seq)
		return;
	log->catch_up.seq = have;
	log->catch_up.source = from->peer->member.is.id;
}

void gossip_catch_up_note_part(const struct arrival *from, unsigned part, bool last)
{
	struct gossip_peer *peer = from->peer;

	if (!is_fresh(from))
		return;
	peer->catch_up.unanswered = 0;
	if (!peer->catch_up.parts)
		peer->catch_up.instance = peer->session.instance;
	peer->catch_up.parts |= 1u << part;
	peer->catch_up.compared |= last && (~peer->catch_up.parts & ((1u << part) - 1)) == 0;
}

void gossip_catch_up_check(struct gossip *gossip)
{
	/* Our own log's head jumps when the first lost record returns, so it cannot show that all are back. */
	if (!gossip->catching_up || !gossip->caught_up || !gossip->recovered)
		return;
	/* A member that was dead when this node stopped may be the only one that has a record now. */
	FOR_OTHERS (peer, gossip)
		if (may_answer(peer) && !peer->catch_up.compared)
			return;
	for (size_t i = 0; i < gossip->log_count; i++)
		if (is_behind(gossip->logs[i]))
			return;
	gossip->catching_up = false;
	gossip->progressed = true;
}

bool gossip_catching_up(const struct gossip *gossip)
{
	return gossip->catching_up;
}

bool gossip_gave_up_on(const struct gossip_member *member)
{
	return container_of(member, struct gossip_peer, member)->catch_up.unanswered >= SILENT_TICKS;
}

/*
 * A head passes the seq of a replaced record without it, so a log whose origin still writes has to be whole. Once is
 * enough: under load, there is seldom a moment at which all logs are.
 */
static bool may_lack_replacement(struct gossip *gossip, const struct gossip_log *log)
{
	const struct gossip_peer *origin = log->own ? NULL : gossip_peer(gossip, log->head.origin);

	return origin && origin->catch_up.compared && log->head.have < log->head.known &&
	       log->whole < log->catch_up.seq;
}

bool gossip_has_fetched(struct gossip *gossip, uint64_t member)
{
	const struct gossip_peer *peer = gossip_peer(gossip, member);

	for (size_t i = 0; i < gossip->log_count; i++)
		if (is_behind(gossip->logs[i]) || may_lack_replacement(gossip, gossip->logs[i]))
			return false;
	return peer && peer->catch_up.compared;
}
