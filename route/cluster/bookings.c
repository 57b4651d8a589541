/*
 * See bookings.h.
 *
 *   id: u32, the hour in which the batches were created; their key's id
 *   value: the last 8 bytes of each one's job id
 */
#include "route/cluster/bookings.h"

#include "core/pack.h"
#include "route/cluster/internal.h"
#include "route/cluster/origin.h"
#include "route/cluster/record_classes.h"

enum {
	MARK_BYTES = 8,
	MARKS_MAX = 4096, /* for a key and an hour; a restored store may book further ones again */
	HOUR_S = 3600,
	KEPT_S = 35 * 86400, /* longer than a batch is followed */
};

void cluster_bookings_open(struct cluster *cluster)
{
	gossip_register(cluster->gossip, &(struct gossip_class){.class = RECORD_CLASS_BOOKING, .kind = GOSSIP_DURABLE});
}

static bool has_mark(const struct gossip_record *record, struct slice mark)
{
	return record && slice_contains(record->value, mark);
}

/* False: out of memory. */
static bool add_mark(struct cluster *cluster, struct gossip_record record, struct slice mark)
{
	struct gossip *gossip = cluster_gossip(cluster);
	const struct gossip_record *own = gossip_get(gossip, record.class, record.id, cluster_self(cluster)->id);
	char bytes[MARKS_MAX * MARK_BYTES];
	struct packer value = PACKER(bytes);

	pack_slice(&value, own ? own->value : SLICE(""));
	pack_slice(&value, mark);
	record.value = packed(&value);
	return value.full || has_mark(own, mark) || gossip_write(gossip, &record, NULL) == 0;
}

static enum booking_turn turn_after(const struct cluster *cluster, uint64_t node)
{
	static const enum booking_turn turns[] = {[ANCESTOR_RUNS] = BOOKING_ELSEWHERE,
		[ANCESTOR_UNHEARD] = BOOKING_UNDECIDED,
		[ANCESTOR_DOWN] = BOOKING_UNDECIDED,
		[ANCESTOR_GONE] = BOOKING_HERE};

	return turns[cluster_ancestor_state(cluster, node)];
}

static enum booking_turn decide(struct cluster *cluster, const struct booking_question *question)
{
	const uint64_t self = cluster_self(cluster)->id,
		       ancestors[] = {cluster_restored_from(cluster), question->creator};
	const struct slice mark = slice_of(question->job.bytes + sizeof(question->job.bytes) - MARK_BYTES, MARK_BYTES);
	uint32_t hour = (uint32_t)(ulid_wall_ns(&question->job) / NS_PER_S / HOUR_S);
	struct gossip_record record = {
		.class = RECORD_CLASS_BOOKING, .urgent = true, .expires_s = hour * HOUR_S + KEPT_S};
	char id_bytes[GOSSIP_ID_BYTES_MAX];
	struct packer id = PACKER(id_bytes);

	if (!cluster_speaks(cluster) || !cluster_may_count_spend(cluster))
		return BOOKING_UNDECIDED;
	pack_u32(&id, hour);
	pack_slice(&id, question->key_id);
	record.id = packed(&id);
	for (const struct gossip_record *at = gossip_first(cluster->gossip, record.class, record.id); at;
		at = gossip_next(at))
		if (at->origin != self && has_mark(at, mark))
			return BOOKING_ELSEWHERE;
	for (unsigned i = 0; question->creator != self && i < sizeof(ancestors) / sizeof(*ancestors); i++)
		if (turn_after(cluster, ancestors[i]) != BOOKING_HERE)
			return turn_after(cluster, ancestors[i]);
	return !question->begins || add_mark(cluster, record, mark) ? BOOKING_HERE : BOOKING_UNDECIDED;
}

DEFINE_REPLY(on_answered, struct booking_question, message)

static void on_asked(struct letter *message)
{
	struct booking_question *question = container_of(message, struct booking_question, message);

	assert_on_shard(&question->cluster->shard);
	question->answer = decide(question->cluster, question);
	shard_send(question->shard, message, on_answered, &question->cluster->shard);
}

void cluster_ask_who_books(struct cluster *cluster, struct booking_question *question)
{
	question->cluster = cluster;
	shard_send(&cluster->shard, &question->message, on_asked, question->shard);
}
