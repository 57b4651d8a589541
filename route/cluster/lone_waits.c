/* See lone_waits.h. Only the cluster's thread writes. A shard that reads half of a change errs for one try. */
#include "route/cluster/lone_waits.h"

#include "core/clock.h"
#include "core/pack.h"
#include "route/cluster/cluster.h"

#include <stdlib.h>
#include <sys/param.h>

enum { MESSAGE_WAIT = 0x32, MESSAGE_HEARD }; /* These numbers are part of the wire format. */
enum { SLOTS = 4096, AGE_MS_MAX = 24 * 3600 * 1000 };

/* A waiting call tries again after a second at most, and a try may take several round trips. */
#define LIFETIME_NS (4 * NS_PER_S)

/* The oldest call that waits at another node, of all accounts that share the slot. */
struct slot {
	_Atomic uint64_t account, until_ns;
	_Atomic int64_t arrived_ns; /* negative if that was before this machine's start */
	uint64_t node;
};

struct lone_waits {
	struct cluster *cluster;
	_Atomic uint64_t until_ns; /* the latest of all slots */
	atomic_bool is_unheard;
	unsigned silent_count;
	struct silent_member {
		uint64_t node, since_ns; /* the first WAIT after its last answer */
	} silent[CONFIG_CLUSTER_MAX_NODES];
	struct slot slots[SLOTS];
};

static uint64_t thread_now_ns(const struct lone_waits *waits)
{
	return shard_now_ns(cluster_thread(waits->cluster));
}

/* ---- members that do not answer ---- */

static struct silent_member *find_silent(struct lone_waits *waits, uint64_t node)
{
	for (unsigned i = 0; i < waits->silent_count; i++)
		if (waits->silent[i].node == node)
			return &waits->silent[i];
	return NULL;
}

static void forget_silent(struct lone_waits *waits, struct silent_member *member)
{
	if (member)
		*member = waits->silent[--waits->silent_count];
}

static void on_tick(void *context)
{
	struct lone_waits *waits = context;
	bool is_unheard = false;

	for (unsigned i = waits->silent_count; i--;) {
		const struct cluster_member *member = cluster_member_by_id(waits->cluster, waits->silent[i].node);

		if (!member || !cluster_member_is_up(member))
			forget_silent(waits, &waits->silent[i]);
		else
			is_unheard |= thread_now_ns(waits) - waits->silent[i].since_ns > LIFETIME_NS;
	}
	if (waits->is_unheard != is_unheard)
		waits->is_unheard = is_unheard;
}

/* ---- telling ---- */

struct notice {
	struct letter message;
	struct lone_waits *waits;
	uint64_t account, age_ms;
};

static void send_notice(const struct notice *notice)
{
	struct lone_waits *waits = notice->waits;
	const struct cluster_member *members[CONFIG_CLUSTER_MAX_NODES];
	unsigned count = cluster_members(waits->cluster, members);
	uint8_t bytes[sizeof(uint64_t) + PACK_VARINT_BYTES_MAX];
	struct packer body = PACKER(bytes);

	pack_u64(&body, notice->account);
	pack_varint(&body, notice->age_ms);
	for (unsigned i = 1; i < count; i++) {
		if (!cluster_member_is_up(members[i]))
			continue;
		gossip_send(cluster_gossip(waits->cluster), members[i]->id, MESSAGE_WAIT, packed(&body));
		if (!find_silent(waits, members[i]->id) && waits->silent_count < CONFIG_CLUSTER_MAX_NODES)
			waits->silent[waits->silent_count++] =
				(struct silent_member){members[i]->id, thread_now_ns(waits)};
	}
}

static void on_notice(struct letter *message)
{
	struct notice *notice = container_of(message, struct notice, message);

	assert_on_shard(cluster_thread(notice->waits->cluster));
	if (cluster_speaks(notice->waits->cluster))
		send_notice(notice);
	free(notice);
}

/* Only a call that waits allocates here. Without memory, the notice is lost as a datagram can be. */
static void post(struct lone_waits *waits, uint64_t account, uint64_t age_ms, struct shard *from)
{
	struct notice *notice = malloc(sizeof(*notice));

	if (!notice)
		return;
	*notice = (struct notice){.message.open = on_notice, .waits = waits, .account = account, .age_ms = age_ms};
	shard_post(cluster_thread(waits->cluster), &notice->message, from);
}

/* While it is unheard it tells of an end, which frees the others' calls and still asks for an answer. */
bool lone_waits_tell(struct lone_waits *waits, uint64_t account, uint64_t arrived_ns, struct shard *from)
{
	bool is_heard = !waits->is_unheard;

	post(waits, account, is_heard ? MAX((shard_now_ns(from) - arrived_ns) / NS_PER_MS, 1) : 0, from);
	return is_heard;
}

void lone_waits_end(struct lone_waits *waits, uint64_t account, struct shard *from)
{
	post(waits, account, 0, from);
}

/* ---- hearing ---- */

/* An age needs no common clock. Its time on the way makes the call look younger, so in doubt both nodes' calls try. */
static void hear_wait(struct lone_waits *waits, uint64_t node, struct slice body)
{
	struct unpacker reader = unpacker_over(body);
	uint64_t account = unpack_u64(&reader), age_ms = unpack_varint(&reader), now_ns = thread_now_ns(waits);
	int64_t arrived_ns = (int64_t)now_ns - (int64_t)(MIN(age_ms, AGE_MS_MAX) * NS_PER_MS);
	struct slot *slot = &waits->slots[account % SLOTS];
	bool is_its_own = slot->account == account && slot->node == node;

	if (reader.bad)
		return;
	gossip_send(cluster_gossip(waits->cluster), node, MESSAGE_HEARD, SLICE(""));
	if (!age_ms && is_its_own)
		slot->until_ns = 0;
	if (!age_ms || (!is_its_own && slot->until_ns > now_ns && slot->arrived_ns <= arrived_ns))
		return;
	slot->account = account;
	slot->node = node;
	slot->arrived_ns = arrived_ns;
	waits->until_ns = slot->until_ns = now_ns + LIFETIME_NS;
}

static void on_message(void *waits, const struct gossip_member *from, uint8_t type, struct slice body)
{
	if (type == MESSAGE_WAIT)
		hear_wait(waits, from->is.id, body);
	else
		forget_silent(waits, find_silent(waits, from->is.id));
}

bool lone_waits_exist(const struct lone_waits *waits, uint64_t now_ns)
{
	return now_ns < waits->until_ns;
}

bool lone_waits_hold_back(const struct lone_waits *waits, uint64_t account, uint64_t arrived_ns, uint64_t now_ns)
{
	const struct slot *slot = &waits->slots[account % SLOTS];

	return now_ns < slot->until_ns && slot->account == account && slot->arrived_ns < (int64_t)arrived_ns;
}

/* ---- opening and closing ---- */

struct lone_waits *lone_waits_open(struct cluster *cluster)
{
	struct lone_waits *waits = calloc(1, sizeof(*waits));

	if (!waits)
		return NULL;
	waits->cluster = cluster;
	cluster_add_user(cluster, &(struct cluster_user){.context = waits,
					  .first_message = MESSAGE_WAIT,
					  .last_message = MESSAGE_HEARD,
					  .message = on_message,
					  .tick = on_tick});
	return waits;
}

void lone_waits_close(struct lone_waits *waits)
{
	free(waits);
}
