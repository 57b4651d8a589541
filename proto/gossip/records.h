/*
 * Replicated records. A record is identified by its class, id and origin, and only the origin writes it: a later write
 * replaces the earlier one everywhere. Records of several origins coexist under one id, and the reader combines them:
 * as a sum, as a maximum, or field by field. Values are opaque here, and records of unknown classes are stored and
 * forwarded like the others.
 */
#ifndef PROTO_GOSSIP_RECORDS_H
#define PROTO_GOSSIP_RECORDS_H

#include "proto/gossip/gossip.h"

enum {
	GOSSIP_ID_BYTES_MAX = 255,
	GOSSIP_VALUE_BYTES_MAX = 4 << 20,
	GOSSIP_SOFT_LIFETIME_MS_MAX = 3600 * 1000,
};

enum gossip_kind {
	GOSSIP_DURABLE, /* is sent only after it is synced, and reaches all members */
	GOSSIP_SOFT,    /* never stored or repaired, has a lifetime, and fits a datagram */
};

/* A record that the module hands out is valid until the next write, run, receive or sync. */
struct gossip_record {
	uint8_t class;
	bool urgent;          /* Send at once. Repeat a durable record until acknowledged, and a soft one twice. */
	uint32_t expires_s;   /* durable: dropped from 5 min before to 1 h after this Unix time; 0: never */
	uint32_t lifetime_ms; /* soft: counted from its arrival */
	struct slice id, value;

	/* gossip_write() ignores these. */
	uint64_t origin, seq;
	uint64_t hlc; /* durable only: milliseconds << 16 | counter, above that of the record it replaces */
};

struct gossip_class {
	uint8_t class;
	enum gossip_kind kind;
	bool regional;   /* soft: only for the members of our region */
	bool only_grows; /* durable: a record that this node had lost beats what it has written without knowing of it */
	/*
	 * Durable, and may be NULL: a figure that no write lowers. Only an origin that was rolled back writes a record
	 * with less, and that replaces none with more.
	 */
	uint64_t (*amount)(struct slice value);
	void *context;
	/*
	 * Called when a record is loaded or arrives from a peer, including one of our own that we had lost. `before` is
	 * the origin's previous record, or NULL. gossip_write() does not call it. It may write, except while loading.
	 */
	void (*changed)(void *context, const struct gossip_record *record, const struct gossip_record *before);
	/* Called when a record has expired. May be NULL, and must not write. */
	void (*expired)(void *context, const struct gossip_record *record);
};

/* Copies `class`, whose number must be free and not 0. */
void gossip_register(struct gossip *gossip, const struct gossip_class *class);

/* Writes this node's record of a registered class. Returns 0, -EMSGSIZE or -ENOMEM. `seq` may be NULL. */
int gossip_write(struct gossip *gossip, const struct gossip_record *record, uint64_t *seq);

/* Whether the durable write with this seq, and every earlier one, is synced. */
bool gossip_durable(const struct gossip *gossip, uint64_t seq);
/* Whether the member has applied and synced the urgent write with this seq, and every earlier durable one. */
bool gossip_confirmed(const struct gossip *gossip, uint64_t member, uint64_t seq);
/* Whether the peers have returned the records that this node lost, or had 3 s to. Lend and flush only afterwards. */
bool gossip_recovered(const struct gossip *gossip);
/* Whether a peer has returned them, also after those 3 s, or this node knows no other member. */
bool gossip_has_own_records(const struct gossip *gossip);
bool gossip_had_lost_records(const struct gossip *gossip); /* a peer has returned one that this node lacked */
bool gossip_ran_unanswered(const struct gossip *gossip);   /* the last process ended before a peer returned them */
/* Whether this node holds the durable records that its first peer had, or has found no peer for 3 s. */
bool gossip_caught_up(const struct gossip *gossip);
/* Fetches each member's current durable records, skipping members silent for 3 s. Calls progress() when done. */
void gossip_catch_up(struct gossip *gossip);
bool gossip_catching_up(const struct gossip *gossip);
bool gossip_gave_up_on(const struct gossip_member *member); /* the latest catch-up did, and it is still silent */
/* Whether the latest catch-up, which may still be waiting for others, has brought all that this member had. */
bool gossip_has_fetched(struct gossip *gossip, uint64_t member);

/* Whether a member that stays has confirmed the seq, or none stays. One is enough, since it forwards the records. */
static inline bool gossip_is_heard(const struct gossip *gossip, uint64_t seq)
{
	bool alone = true;

	for (size_t i = 1; i < gossip_member_count(gossip); i++) {
		const struct gossip_member *member = gossip_member_at(gossip, i);

		if (member->state != GOSSIP_ALIVE || member->draining)
			continue;
		if (gossip_confirmed(gossip, member->is.id, seq))
			return true;
		alone = false;
	}
	return alone;
}

/*
 * A `changed` callback whose effect takes time holds back the acknowledgement of its record and of later ones. The
 * caller keeps the hold in memory until it is released, or until gossip_close().
 */
struct gossip_hold {
	struct gossip_hold *next, *previous;
	uint64_t number;
};
void gossip_hold(struct gossip *gossip, struct gossip_hold *hold);
void gossip_release(struct gossip *gossip, struct gossip_hold *hold);

/* Readers see this node's writes even before they are durable. All return NULL for none. */
const struct gossip_record *gossip_get(const struct gossip *gossip, uint8_t class, struct slice id, uint64_t origin);
/* These iterate over each origin's record of one id, in no order. */
const struct gossip_record *gossip_first(const struct gossip *gossip, uint8_t class, struct slice id);
const struct gossip_record *gossip_next(const struct gossip_record *record);
#define gossip_for_each(record, gossip, class, id)                                                                     \
	for (const struct gossip_record *record = gossip_first(gossip, class, id); record; record = gossip_next(record))
/* Returns the last writer's record, by hlc and then origin. A wrong clock can win, so never rely on it for safety. */
const struct gossip_record *gossip_latest(const struct gossip *gossip, uint8_t class, struct slice id);

/*
 * Visits a class in slices of about `steps` records of any class. The cursor starts as 0, and 0 is returned at the end.
 * A record may come twice if others are added between slices. `visit` must not write.
 */
size_t gossip_walk(const struct gossip *gossip, uint8_t class, size_t cursor, size_t steps,
	void (*visit)(void *context, const struct gossip_record *record), void *context);

/* How much this node holds of one origin's log. */
struct gossip_head {
	uint64_t origin;
	uint64_t have;  /* all records up to this seq are here */
	uint64_t known; /* the highest seq that was heard of; the lag is known - have */
	uint64_t hash;
};

size_t gossip_head_count(const struct gossip *gossip);
struct gossip_head gossip_head_at(const struct gossip *gossip, size_t index);

#endif
