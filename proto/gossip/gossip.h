/*
 * One node's side of the cluster protocol (proto/gossip/README.md): encrypted packets, membership and
 * replication. The code does no I/O. Its host owns the sockets, the storage and the clocks, and calls it from one
 * thread. Records are in records.h. Messages are batched into datagrams, so the host calls gossip_run() after any other
 * call.
 */
#ifndef PROTO_GOSSIP_GOSSIP_H
#define PROTO_GOSSIP_GOSSIP_H

#include "core/slice.h"

enum {
	GOSSIP_KEY_BYTES = 32,
	GOSSIP_KEYS_MAX = 4,
	GOSSIP_NAME_BYTES = 64, /* with the NUL */
	GOSSIP_MEMBERS_MAX = CONFIG_CLUSTER_MAX_NODES,
	GOSSIP_SEEDS_MAX = 32,
	GOSSIP_FLAT_MEMBERS_MAX = 16, /* a larger cluster has bridges between its regions */
	GOSSIP_DATAGRAM_BYTES_MIN = 512,
	GOSSIP_DATAGRAM_BYTES_MAX = 1472,
	GOSSIP_FRAME_BYTES_MAX = 5 << 20,
	GOSSIP_HOST_MESSAGE_MIN = 0x20, /* message types from here on are the host's */
	GOSSIP_SCHEMA = 5,              /* 0.7.0 takes a member with a lower one for outdated */
};

#define GOSSIP_OLDEST_RELEASE "0.7.0" /* a member of an earlier one is outdated, and counts as dead while it runs */

struct gossip;

struct gossip_key {
	uint8_t bytes[GOSSIP_KEY_BYTES];
};

struct gossip_address {
	uint8_t ip[16]; /* IPv6, or IPv4 as ::ffff:a.b.c.d */
	uint16_t port;  /* in host order */
};

static inline bool gossip_same_ip(const struct gossip_address *a, const struct gossip_address *b)
{
	return memcmp(a->ip, b->ip, sizeof(a->ip)) == 0;
}

enum gossip_state { GOSSIP_ALIVE, GOSSIP_SUSPECT, GOSSIP_DEAD, GOSSIP_LEFT };

/* What a node says about itself. */
struct gossip_identity {
	uint64_t id;                   /* not 0 */
	uint64_t instance;             /* random for each process */
	uint32_t boot;                 /* higher at each start, and durable before gossip_open() */
	uint16_t schema;               /* the newest record format that the node reads */
	struct gossip_address address; /* with an unspecified IP, peers take the source of its packets */
	char name[GOSSIP_NAME_BYTES], region[GOSSIP_NAME_BYTES], version[GOSSIP_NAME_BYTES];
};

/* Valid until the next call of gossip_run() or gossip_receive(). Keep the id, not the pointer. */
struct gossip_member {
	struct gossip_identity is;
	enum gossip_state state;
	bool self, wan, bridge, draining;
	uint32_t incarnation;
	uint32_t fingerprints[GOSSIP_KEYS_MAX]; /* one per ring key; unused ones are 0 */
	uint64_t since_ns, heard_ns;            /* monotonic: last change of state; last packet, or 0 */
	uint64_t rtt_ns;                        /* 0 until measured */
	int64_t clock_offset_ms;                /* the member's wall clock minus ours */
};

enum gossip_alarm {
	GOSSIP_ALARM_CLONE,    /* two processes run with this id */
	GOSSIP_ALARM_CLOCK,    /* our clock is more than 60 s from the members' median */
	GOSSIP_ALARM_FUTURE,   /* a record of this origin is dated more than 60 s ahead */
	GOSSIP_ALARM_DIVERGED, /* equal heads and unequal hashes for this origin, even after a repair */
	GOSSIP_ALARM_FULL,     /* the table of members has no room for this id */
	GOSSIP_ALARMS,
};

/* Slices are valid during the callback only. */
struct gossip_host {
	void *context;

	/* These must not call back. */
	uint64_t (*monotonic_ns)(void *context);
	uint64_t (*wall_ns)(void *context);
	void (*send)(void *context, const struct gossip_address *to, struct slice datagram);
	/* Delivers the whole frame over an authenticated stream to gossip_receive_frame(), or loses it. */
	void (*send_frame)(void *context, const struct gossip_member *to, struct slice frame);
	/* Puts a value, or deletes the key if value.data is NULL. A crash may lose only the newest saves. */
	void (*save)(void *context, struct slice key, struct slice value);
	/* Asks for gossip_synced() once all earlier saves are durable. At most one sync is in flight. */
	void (*sync)(void *context);

	/* These may be NULL. They may read, write and send. */
	void (*message)(void *context, const struct gossip_member *from, uint8_t type, struct slice body);
	void (*member_changed)(void *context, const struct gossip_member *member);
	/* gossip_durable(), gossip_confirmed(), gossip_recovered() or gossip_caught_up() may have turned true. */
	void (*progress)(void *context);
	void (*alarm)(void *context, enum gossip_alarm alarm, uint64_t id); /* each kind at most once a minute */
};

struct gossip_options {
	struct gossip_identity self;
	struct gossip_host host;
	unsigned max_members;    /* counts live members; 0 means GOSSIP_MEMBERS_MAX */
	unsigned datagram_bytes; /* 0 means 1200 */
};

enum gossip_reject {
	GOSSIP_REJECT_MALFORMED,
	GOSSIP_REJECT_KEY,
	GOSSIP_REJECT_SEAL,
	GOSSIP_REJECT_REPLAY,
	GOSSIP_REJECT_CLOCK,
	GOSSIP_REJECT_RATE,
	GOSSIP_REJECT_STRANGER,
	GOSSIP_REJECTS,
};

struct gossip_counters {
	uint64_t datagrams_sent, datagrams_received;
	uint64_t sent_bytes, wan_sent_bytes, received_bytes; /* datagrams and frames, without IP, UDP, TCP and TLS */
	uint64_t rejected[GOSSIP_REJECTS];
	uint64_t alarms[GOSSIP_ALARMS];
	uint64_t refutations; /* accusations that this node refuted */
	uint64_t flaps;       /* members that were declared dead and returned without a restart */
	uint64_t repairs;     /* logs that were sent again whole */
	uint64_t records;     /* held now */
};

extern const char *const gossip_state_names[GOSSIP_LEFT + 1];
extern const char *const gossip_reject_names[GOSSIP_REJECTS];
extern const char *const gossip_alarm_names[GOSSIP_ALARMS];

/* Startup order: open, set keys and seeds, register classes, load everything saved in key order, start. */
struct gossip *gossip_open(const struct gossip_options *options); /* NULL if out of memory */
/* The first key encrypts, and any key decrypts. Returns 0 or -EINVAL. Keys and seeds may be set again at any time. */
int gossip_set_keys(struct gossip *gossip, const struct gossip_key *keys, size_t count);
void gossip_set_seeds(struct gossip *gossip, const struct gossip_address *seeds, size_t count);
int gossip_load(struct gossip *gossip, struct slice key, struct slice value); /* 0, -EBADMSG or -ENOMEM */
void gossip_start(struct gossip *gossip);
void gossip_close(struct gossip *gossip);

/* Runs due timers and sends queued messages. Returns the monotonic time at which to call it again. */
uint64_t gossip_run(struct gossip *gossip);
void gossip_receive(struct gossip *gossip, const struct gossip_address *from, struct slice datagram);
void gossip_receive_frame(struct gossip *gossip, struct slice frame);
void gossip_frame_lost(struct gossip *gossip, uint64_t member); /* optional: the next request for it is not ignored */
void gossip_synced(struct gossip *gossip);

/* Sends a host message, with no guarantee of delivery. Returns 0, -ENOENT (no such peer) or -EMSGSIZE. */
int gossip_send(struct gossip *gossip, uint64_t to, uint8_t type, struct slice body);
size_t gossip_message_bytes_max(const struct gossip *gossip);

void gossip_set_draining(struct gossip *gossip, bool draining);
/* Announces that this node is leaving. A later boot joins again. */
void gossip_leave(struct gossip *gossip);

bool gossip_is_replaced(const struct gossip *gossip, uint64_t node); /* another live member has its name */

/* Members in any state. Index 0 is this node. */
size_t gossip_member_count(const struct gossip *gossip);
const struct gossip_member *gossip_member_at(const struct gossip *gossip, size_t index);
const struct gossip_member *gossip_member(const struct gossip *gossip, uint64_t id); /* NULL if unknown */

static inline bool gossip_is_live(const struct gossip_member *member)
{
	return member->state <= GOSSIP_SUSPECT;
}

/* Goes by the version, since releases share a schema. */
bool gossip_is_outdated(const struct gossip_member *member);
/* Whether the member is outdated and was heard lately. It may still serve, as a node does behind a partition. */
bool gossip_runs_outdated(const struct gossip *gossip, const struct gossip_member *member);
const struct gossip_member *gossip_find_outdated(const struct gossip *gossip); /* one that runs, or NULL */
bool gossip_bridged(const struct gossip *gossip);
/* False while a new node joins: it has loaded no member, and no peer has yet listed the same live members. */
bool gossip_knows_members(const struct gossip *gossip);
bool gossip_cloned(const struct gossip *gossip);      /* another process has our id; stays true until the next start */
bool gossip_is_shut_out(const struct gossip *gossip); /* the members follow that process, though it has died */
uint64_t gossip_time_ms(const struct gossip *gossip); /* the cluster's time: the median of the members' wall clocks */
const struct gossip_counters *gossip_counters(const struct gossip *gossip);

uint32_t gossip_key_fingerprint(const struct gossip_key *key); /* 0 only on failure */
bool gossip_key_psk(const struct gossip_key *key, uint8_t psk[GOSSIP_KEY_BYTES]);

#endif
