/*
 * See bookings.h.
 *
 *   id: u32, the hour in which the batches were created; their key's id
 *   value: marks. The last 8 bytes of a job's id say that it is booked. Inverted, they say that the node had the job
 *          when it joined.
 */
#include "route/cluster/bookings.h"

#include "core/pack.h"
#include "route/cluster/internal.h"
#include "route/cluster/origin.h"
#include "route/cluster/record_classes.h"

enum {
	MARK_AT = 8,
	MARKS_MAX = 4096, /* for a key and an hour; a restored store may book further ones again */
	HOUR_S = 3600,
	KEPT_S = 35 * 86400, /* longer than a batch is followed */
};

void cluster_bookings_open(struct cluster *cluster)
{
	gossip_register(cluster->gossip, &(struct gossip_class){.class = RECORD_CLASS_BOOKING, .kind = GOSSIP_DURABLE});
}

struct marks {
	struct cluster *cluster;
	struct gossip_record record; /* without a value */
	uint64_t booked, brought;
};

static bool has_mark(const struct gossip_record *record, uint64_t mark)
{
	for (struct unpacker value = unpacker_over(record ? record->value : SLICE("")); unpack_has_more(&value);)
		if (unpack_u64(&value) == mark || value.bad)
			return !value.bad;
	return false;
}

static bool another_has_mark(const struct marks *marks, uint64_t mark)
{
	const struct gossip_record *at = gossip_first(marks->cluster->gossip, marks->record.class, marks->record.id);

	for (; at; at = gossip_next(at))
		if (at->origin != cluster_self(marks->cluster)->id && has_mark(at, mark))
			return true;
	return false;
}

/* False: out of memory. */
static bool add_mark(const struct marks *marks, uint64_t mark)
{
	struct gossip *gossip = cluster_gossip(marks->cluster);
	struct gossip_record record = marks->record;
	const struct gossip_record *own = gossip_get(gossip, record.class, record.id, cluster_self(marks->cluster)->id);
	char bytes[MARKS_MAX * sizeof(mark)];
	struct packer value = PACKER(bytes);

	pack_slice(&value, own ? own->value : SLICE(""));
	pack_u64(&value, mark);
	record.value = packed(&value);
	return value.full || has_mark(own, mark) || gossip_write(gossip, &record, NULL) == 0;
}

/* The member that created the job, or the node that has brought it into the cluster. 0: none is known. */
static uint64_t find_keeper(const struct cluster *cluster, const struct ulid *job)
{
	for (size_t i = 1; i < gossip_member_count(cluster->gossip); i++)
		if (booking_has_tag(job, gossip_member_at(cluster->gossip, i)->is.id))
			return gossip_member_at(cluster->gossip, i)->is.id;
	return booking_has_tag(job, 0) ? cluster_restored_from(cluster) : 0;
}

/* A job from before the cluster that no node has brought along was booked before it. */
static enum booking_turn find_turn(const struct marks *marks, const struct ulid *job)
{
	static const enum booking_turn turns[] = {[ANCESTOR_RUNS] = BOOKING_ELSEWHERE,
		[ANCESTOR_UNHEARD] = BOOKING_UNDECIDED,
		[ANCESTOR_DOWN] = BOOKING_ELSEWHERE,
		[ANCESTOR_GONE] = BOOKING_HERE};
	const struct cluster *cluster = marks->cluster;
	bool predates_cluster = booking_has_tag(job, 0);

	if (another_has_mark(marks, marks->booked))
		return BOOKING_DONE;
	if (predates_cluster && !cluster_restored_from(cluster))
		return add_mark(marks, marks->brought) ? BOOKING_HERE : BOOKING_UNDECIDED;
	if (predates_cluster && !another_has_mark(marks, marks->brought))
		return BOOKING_DONE;
	return turns[cluster_ancestor_state(cluster, find_keeper(cluster, job))];
}

static enum booking_turn decide(struct cluster *cluster, const struct booking_question *question)
{
	struct unpacker end = unpacker_over(slice_after(slice_of(&question->job, sizeof(question->job)), MARK_AT));
	uint32_t hour = (uint32_t)(ulid_wall_ns(&question->job) / NS_PER_S / HOUR_S);
	char id_bytes[GOSSIP_ID_BYTES_MAX];
	struct packer id = PACKER(id_bytes);
	struct marks marks = {.cluster = cluster,
		.record = {.class = RECORD_CLASS_BOOKING, .urgent = true, .expires_s = hour * HOUR_S + KEPT_S},
		.booked = unpack_u64(&end)};

	if (!cluster_speaks(cluster) || !cluster_may_count_spend(cluster))
		return BOOKING_UNDECIDED;
	pack_u32(&id, hour);
	pack_slice(&id, question->key_id);
	marks.record.id = packed(&id);
	marks.brought = ~marks.booked;
	if (question->is_booked)
		return add_mark(&marks, marks.booked) ? BOOKING_DONE : BOOKING_UNDECIDED;
	return find_turn(&marks, &question->job);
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
