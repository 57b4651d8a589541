/*
 * See bookings.h.
 *
 *   id: u32, the hour in which the batches were created; their key's id
 *   value: marks. The last 8 bytes of a job's id say that it is booked. Inverted, they say that the node had the job
 *          when it joined. With only the lowest bit inverted, they say that its booking has begun.
 *
 * A restored node books its backup's unfinished batches if it has the old node's name, or once that node is declared
 * lost. It first asks every member that is not lost or replaced, and skips a batch that any node has begun to book.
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
#define LOOK_NS (5 * NS_PER_MS)
#define PATIENCE_NS (3 * NS_PER_S)

static uint64_t count_marks(struct slice value)
{
	return value.size / sizeof(uint64_t);
}

void cluster_bookings_open(struct cluster *cluster)
{
	gossip_register(cluster->gossip,
		&(struct gossip_class){.class = RECORD_CLASS_BOOKING, .kind = GOSSIP_DURABLE, .amount = count_marks});
}

/* ---- members ---- */

/* Whether the node books nothing more, and can tell of nothing more. */
static bool is_gone(const struct cluster *cluster, uint64_t node)
{
	const struct gossip_member *member = gossip_member(cluster->gossip, node);

	return cluster_ancestor_state(cluster, node) == ANCESTOR_GONE ||
	       (!gossip_is_live(member) && gossip_is_replaced(cluster->gossip, node));
}

struct roll_call { /* of the other members that are not gone */
	unsigned all, live, confirmed, fetched;
};

static struct roll_call call_roll(const struct cluster *cluster, uint64_t seq)
{
	struct roll_call roll = {0};

	for (size_t i = 1; i < gossip_member_count(cluster->gossip); i++) {
		const struct gossip_member *member = gossip_member_at(cluster->gossip, i);

		if (is_gone(cluster, member->is.id))
			continue;
		roll.all++;
		roll.live += gossip_is_live(member);
		roll.confirmed += gossip_confirmed(cluster->gossip, member->is.id, seq);
		roll.fetched += gossip_has_fetched(cluster->gossip, member->is.id);
	}
	return roll;
}

/* ---- marks ---- */

struct marks {
	struct cluster *cluster;
	struct gossip_record record; /* without a value */
	uint64_t booked, brought, begun;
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

static const struct gossip_record *own_record(const struct marks *marks)
{
	return gossip_get(
		marks->cluster->gossip, marks->record.class, marks->record.id, cluster_self(marks->cluster)->id);
}

/* The mark takes the place of `replaced`, if that is there. Returns the write's seq; 0: out of memory. */
static uint64_t write_mark(const struct marks *marks, uint64_t mark, uint64_t replaced)
{
	const struct gossip_record *own = own_record(marks);
	struct unpacker before = unpacker_over(own ? own->value : SLICE(""));
	struct gossip_record record = marks->record;
	char bytes[MARKS_MAX * sizeof(mark)];
	struct packer value = PACKER(bytes);
	uint64_t seq;

	while (unpack_has_more(&before) && !before.bad) {
		uint64_t found = unpack_u64(&before);

		pack_u64(&value, found == replaced ? mark : found);
	}
	if (!has_mark(own, mark) && !has_mark(own, replaced) && packed_bytes(&value) < sizeof(bytes))
		pack_u64(&value, mark);
	record.value = packed(&value);
	return gossip_write(cluster_gossip(marks->cluster), &record, &seq) == 0 ? seq : 0;
}

/* False: out of memory. */
static bool note_brought(const struct marks *marks)
{
	const struct gossip_record *own = own_record(marks);

	return has_mark(own, marks->brought) || (own && count_marks(own->value) >= MARKS_MAX) ||
	       write_mark(marks, marks->brought, marks->brought);
}

/* ---- whose turn it is ---- */

static bool is_inherited(const struct cluster *cluster, const struct ulid *job)
{
	return cluster_restored_from(cluster) && !booking_has_tag(job, cluster_self(cluster)->id);
}

/* Whether another node that may still book the batch comes before this one. */
static bool has_rival(const struct marks *marks, const struct ulid *job)
{
	const struct cluster *cluster = marks->cluster;
	const struct gossip_record *at = gossip_first(cluster->gossip, marks->record.class, marks->record.id);
	uint64_t self = cluster_self(cluster)->id;

	for (; at; at = gossip_next(at)) {
		bool is_first_heir = is_inherited(cluster, job) && at->origin < self && has_mark(at, marks->brought);

		if (at->origin != self && (is_first_heir || has_mark(at, marks->begun)) &&
			!is_gone(cluster, at->origin))
			return true;
	}
	return false;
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
static enum booking_turn find_heirs_turn(const struct marks *marks, const struct ulid *job)
{
	static const enum booking_turn turns[] = {[ANCESTOR_RUNS] = BOOKING_ELSEWHERE,
		[ANCESTOR_UNHEARD] = BOOKING_UNDECIDED,
		[ANCESTOR_DOWN] = BOOKING_ELSEWHERE,
		[ANCESTOR_GONE] = BOOKING_HERE};
	const struct cluster *cluster = marks->cluster;
	enum booking_turn turn = turns[cluster_ancestor_state(cluster, find_keeper(cluster, job))];
	struct roll_call roll = call_roll(cluster, 0);

	if (booking_has_tag(job, 0) && !another_has_mark(marks, marks->brought))
		return BOOKING_DONE;
	return turn == BOOKING_HERE && roll.live < roll.all ? BOOKING_UNDECIDED : turn;
}

/* Nobody knows which lines a lost node had got to. What it still held for the rest becomes unaccounted money. */
static enum booking_turn find_turn(const struct marks *marks, const struct booking_question *question)
{
	const struct ulid *job = &question->job;

	if (another_has_mark(marks, marks->booked))
		return BOOKING_DONE;
	if (has_mark(own_record(marks), marks->begun))
		return BOOKING_HERE;
	if (has_rival(marks, job))
		return BOOKING_ELSEWHERE;
	if (another_has_mark(marks, marks->begun) && !question->has_part)
		return BOOKING_DONE;
	if (is_inherited(marks->cluster, job))
		return find_heirs_turn(marks, job);
	return !booking_has_tag(job, 0) || note_brought(marks) ? BOOKING_HERE : BOOKING_UNDECIDED;
}

/* ---- the beginning of a booking ---- */

/* Any member may be the only one with the old node's last marks, or may have been restored from the same backup. */
static bool has_asked_all(const struct marks *marks, struct booking_question *question)
{
	struct roll_call roll;

	if (!question->brought_seq)
		question->brought_seq = write_mark(marks, marks->brought, marks->brought);
	roll = call_roll(marks->cluster, question->brought_seq);
	if (!question->brought_seq || roll.confirmed < roll.all)
		return false;
	if (question->catches_up)
		return roll.fetched == roll.all;
	question->catches_up = true;
	gossip_catch_up(cluster_gossip(marks->cluster));
	return false;
}

/* One member is enough, since a restored store asks all. A node that is alone books without a witness. */
static bool has_told_of_beginning(const struct marks *marks, struct booking_question *question)
{
	struct roll_call roll;

	if (!question->begun_seq)
		question->begun_seq = write_mark(marks, marks->begun, marks->begun);
	roll = call_roll(marks->cluster, question->begun_seq);
	return question->begun_seq && (roll.confirmed || !roll.live);
}

static bool may_begin(const struct marks *marks, struct booking_question *question)
{
	const struct cluster *cluster = marks->cluster;

	if (!gossip_has_own_records(cluster->gossip) && call_roll(cluster, 0).live) /* it may have been rolled back */
		return false;
	if (!question->begun_seq && is_inherited(cluster, &question->job) && !has_asked_all(marks, question))
		return false;
	return has_told_of_beginning(marks, question);
}

/* ---- questions ---- */

static enum booking_turn decide(struct cluster *cluster, struct booking_question *question)
{
	struct unpacker end = unpacker_over(slice_after(slice_of(&question->job, sizeof(question->job)), MARK_AT));
	uint32_t hour = (uint32_t)(ulid_wall_ns(&question->job) / NS_PER_S / HOUR_S);
	char id_bytes[GOSSIP_ID_BYTES_MAX];
	struct packer id = PACKER(id_bytes);
	struct marks marks = {.cluster = cluster,
		.record = {.class = RECORD_CLASS_BOOKING, .urgent = true, .expires_s = hour * HOUR_S + KEPT_S},
		.booked = unpack_u64(&end)};
	enum booking_turn turn;

	if (!cluster_speaks(cluster) || !cluster_may_count_spend(cluster))
		return BOOKING_UNDECIDED;
	pack_u32(&id, hour);
	pack_slice(&id, question->key_id);
	marks.record.id = packed(&id);
	marks.brought = ~marks.booked;
	marks.begun = marks.booked ^ 1;
	if (question->stage == BOOKING_ENDED)
		return write_mark(&marks, marks.booked, marks.begun) ? BOOKING_DONE : BOOKING_UNDECIDED;
	turn = find_turn(&marks, question);
	if (turn == BOOKING_HERE && question->stage == BOOKING_BEGINS && !may_begin(&marks, question))
		return BOOKING_UNDECIDED;
	return turn;
}

DEFINE_REPLY(on_answered, struct booking_question, message)

static void look(struct timer *timer)
{
	struct booking_question *question = container_of(timer, struct booking_question, timer);
	struct cluster *cluster = question->cluster;

	question->answer = decide(cluster, question);
	if (question->answer == BOOKING_UNDECIDED && question->stage == BOOKING_BEGINS && cluster_speaks(cluster) &&
		cluster_now_ns(cluster) < question->deadline_ns)
		timer_arm(&cluster->shard.timers, timer, cluster_now_ns(cluster) + LOOK_NS);
	else
		shard_send(question->shard, &question->message, on_answered, &cluster->shard);
}

static void on_asked(struct letter *message)
{
	struct booking_question *question = container_of(message, struct booking_question, message);

	assert_on_shard(&question->cluster->shard);
	question->deadline_ns = cluster_now_ns(question->cluster) + PATIENCE_NS;
	timer_init(&question->timer, look);
	look(&question->timer);
}

void cluster_ask_who_books(struct cluster *cluster, struct booking_question *question)
{
	question->cluster = cluster;
	shard_send(&cluster->shard, &question->message, on_asked, question->shard);
}
