/*
 * Shares resets and fixed windows (budget_states.h) with the other nodes, as durable records under the store's ids.
 * On the cluster's thread.
 *
 *   reset: varints of the first day, the round, the total and the node's own part        calendar: the fixed windows
 *
 * The node that is asked knows the others' spend some seconds late. So each node answers a new round with its own spend
 * at that moment. The sum of these is forgiven, or the asker's total while answers are missing.
 * A release asks for no parts: it frees what the operator saw. Nor does the reset of a user whose other ids have a part
 * in it, since a node without that user's meter could not take that part off the sum.
 */
#include "route/cluster/confirmation.h"
#include "route/cluster/origin.h"
#include "route/cluster/record_classes.h"
#include "route/metering/limits/terms.h"

enum { KEPT_DAYS = 3, DAY_S = 86400, SHARED_A_TICK = 64 };

struct shared_reset {
	uint32_t first_day;
	uint64_t round; /* 0: it asks for no parts */
	int64_t total_nusd, own_nusd;
};

static struct shared_reset read_reset(const struct gossip_record *record)
{
	struct unpacker reader = unpacker_over(record ? record->value : SLICE(""));
	uint64_t first_day = unpack_varint(&reader), round = unpack_varint(&reader);
	uint64_t total = unpack_varint(&reader), own = unpack_varint(&reader);

	if (reader.bad || first_day > UINT16_MAX || total > INT64_MAX || own > INT64_MAX)
		return (struct shared_reset){0};
	return (struct shared_reset){(uint32_t)first_day, round, (int64_t)total, (int64_t)own};
}

/* Merges all nodes' records of a reset, for the latest window. `own_nusd` is the sum of the latest round's parts. */
static struct shared_reset merged_reset(const struct gossip *gossip, struct slice id, unsigned part)
{
	enum budget_window window = budget_part_window(part);
	struct shared_reset all = {0};

	for (const struct gossip_record *at = gossip_first(gossip, RECORD_CLASS_BUDGET, id); at; at = gossip_next(at)) {
		struct shared_reset one = read_reset(at);

		if (one.first_day < all.first_day || budget_is_future(window, budget_period(window, one.first_day)))
			continue;
		if (one.first_day > all.first_day)
			all = (struct shared_reset){.first_day = one.first_day};
		if (one.round > all.round) {
			all.round = one.round;
			all.own_nusd = 0;
		}
		if (one.round == all.round)
			all.own_nusd = add_nusd(all.own_nusd, one.own_nusd);
		all.total_nusd = MAX(all.total_nusd, one.total_nusd);
	}
	return all;
}

/* Returns the day on which a reset's window ends. 0: never. */
static uint32_t end_day_of(const struct budget_reset *reset)
{
	return reset->part >= BUDGET_PART_BALANCE ? 0
						  : budget_next_day(budget_part_window(reset->part), reset->first_day);
}

/* Publishes a budget's record, which expires some days after `end_day`, if any. Returns its seq; 0: out of memory. */
static uint64_t write_record(struct limit_book *book, struct slice id, struct slice value, uint32_t end_day)
{
	const struct gossip_record record = {.class = RECORD_CLASS_BUDGET,
		.urgent = true,
		.expires_s = end_day ? (end_day + KEPT_DAYS) * DAY_S : 0,
		.id = id,
		.value = value};
	uint64_t seq = 0;

	return gossip_write(cluster_gossip(book->cluster), &record, &seq) == 0 ? seq : 0;
}

/* Returns what this node has booked in that window, less what a restore has brought it of another node's receipts. */
static int64_t own_part_nusd(const struct limit_book *book, const struct budget_reset *reset)
{
	struct budget_accounts *accounts = limit_accounts_find(&book->accounts, ACCOUNT_BUDGET, reset->name);
	enum budget_window window = budget_part_window(reset->part);
	uint32_t period = budget_period(window, reset->first_day);
	struct escrow_terms terms;

	if (!accounts || accounts->of[window][period & 1].period != period)
		return 0;
	limit_terms_find(book, accounts, (enum escrow_kind)window, reset->first_day, &terms);
	if (terms.meter.share->first_day != reset->first_day || !terms.meter.share->attached)
		return cluster_identity(book->cluster)->restored_from ? 0 : *terms.meter.used;
	return MAX(*terms.meter.used + MIN(terms.meter.share->offset, 0), 0);
}

static struct shared_reset own_record(const struct limit_book *book, struct slice id)
{
	return read_reset(
		gossip_get(cluster_gossip(book->cluster), RECORD_CLASS_BUDGET, id, cluster_self(book->cluster)->id));
}

/* Without a `round`, this node's answer to an earlier one stays. */
static uint64_t write_reset(struct limit_book *book, const struct budget_reset *reset, uint64_t round)
{
	char id[BUDGET_RECORD_ID_BYTES], bytes[4 * PACK_VARINT_BYTES_MAX];
	struct shared_reset own = own_record(book, budget_record_id(id, reset->name, reset->part));
	struct packer value = PACKER(bytes);

	if (round || own.first_day != reset->first_day)
		own = (struct shared_reset){.round = round, .own_nusd = round ? own_part_nusd(book, reset) : 0};
	pack_varint(&value, reset->first_day);
	pack_varint(&value, own.round);
	pack_varint(&value, (uint64_t)reset->nusd);
	pack_varint(&value, (uint64_t)own.own_nusd);
	return write_record(book, budget_record_id(id, reset->name, reset->part), packed(&value), end_day_of(reset));
}

static void follow_reset(struct limit_book *book, struct slice id, uint64_t name, unsigned part)
{
	const struct gossip *gossip = cluster_gossip(book->cluster);
	struct shared_reset all = merged_reset(gossip, id, part), own = own_record(book, id);
	struct budget_reset reset = {name, part, all.first_day, MAX(all.total_nusd, all.own_nusd), NULL};

	if (all.round && (own.first_day != all.first_day || own.round < all.round) && cluster_speaks(book->cluster) &&
		write_reset(book, &reset, all.round))
		reset.nusd = MAX(reset.nusd, merged_reset(gossip, id, part).own_nusd);
	budget_states_take_reset(book, &reset); /* without memory, the next start takes it */
}

static void on_record(void *context, const struct gossip_record *record, const struct gossip_record *)
{
	struct unpacker reader = unpacker_over(record->value);
	struct budget_span spans[BUDGET_WINDOWS];
	char id[BUDGET_RECORD_ID_BYTES]; /* a write may move the record */
	uint64_t name;
	unsigned part;

	if (!budget_record_id_read(record->id, &name, &part))
		return;
	if (part != BUDGET_PART_CALENDAR)
		follow_reset(context, budget_record_id(id, name, part), name, part);
	else if (budget_spans_read(&reader, spans))
		budget_states_take_spans(context, name, spans);
}

/* ---- what this node has decided ---- */

static void share_spans(struct limit_book *book, const struct budget_state *state, uint32_t today)
{
	const struct budget_span *fixed = state->calendar.fixed;
	char id_bytes[BUDGET_RECORD_ID_BYTES], bytes[BUDGET_STATE_BYTES];
	struct slice id = budget_record_id(id_bytes, state->name, BUDGET_PART_CALENDAR);
	const struct gossip_record *own =
		gossip_get(cluster_gossip(book->cluster), RECORD_CLASS_BUDGET, id, cluster_self(book->cluster)->id);
	struct packer value = PACKER(bytes);
	uint32_t end_day = 0;

	for (enum budget_window window = 0; window < BUDGET_WINDOWS; window++) /* it sets the next one's start too */
		end_day = MAX(end_day, budget_next_day(window, budget_next_day(window, fixed[window].first_day)));
	budget_spans_write(&value, fixed);
	if (end_day >= today && !(own && slice_equal(own->value, packed(&value))))
		write_record(book, id, packed(&value), end_day);
}

static void share(struct limit_book *book, const struct budget_state *state)
{
	uint32_t today = (uint32_t)(clock_wall_ns() / NS_PER_DAY);

	share_spans(book, state, today);
	for (unsigned part = 0; part < BUDGET_PART_CALENDAR; part++) {
		const struct budget_reset *reset = &state->resets[part];
		char id[BUDGET_RECORD_ID_BYTES];
		struct shared_reset all =
			merged_reset(cluster_gossip(book->cluster), budget_record_id(id, state->name, part), part);

		if (reset->nusd && (part >= BUDGET_PART_BALANCE || end_day_of(reset) >= today) &&
			(all.first_day < reset->first_day ||
				(all.first_day == reset->first_day && MAX(all.total_nusd, all.own_nusd) < reset->nusd)))
			write_reset(book, reset, all.first_day == reset->first_day ? all.round : 0);
	}
}

static bool take_unshared(struct budget_states *states, struct budget_state *copy)
{
	struct list *first;

	pthread_mutex_lock(&states->lock);
	first = list_take_first(&states->unshared);
	if (first)
		*copy = *container_of(first, struct budget_state, unshared);
	pthread_mutex_unlock(&states->lock);
	return first != NULL;
}

static void answer_reset(struct limit_reset *reset)
{
	reset->unconfirmed = confirmation_list_missing(reset->book->cluster, reset->seq);
	reset->applied &= reset->unconfirmed != NULL;
	limit_reset_reply(reset);
}

static void answer_resets(struct limit_book *book, bool all)
{
	while (!list_empty(&book->states.resets)) {
		struct limit_reset *reset = container_of(book->states.resets.next, struct limit_reset, link);

		if (!all && shard_now_ns(reset->thread) < reset->deadline_ns &&
			confirmation_is_awaited(cluster_gossip(book->cluster), reset->seq))
			return;
		list_remove(&reset->link);
		answer_reset(reset);
	}
}

void budget_gossip_reset(struct limit_reset *reset)
{
	struct limit_book *book = reset->book;
	const struct trie *releases = &reset->all.releases;
	struct shared_reset all = merged_reset(cluster_gossip(book->cluster), reset->record.id, reset->forgiven.part);

	assert_on_shard(cluster_thread(book->cluster));
	if (!cluster_speaks(book->cluster)) { /* the next process shares what the store has */
		answer_reset(reset);
		return;
	}
	trie_for_each (at, releases)
		reset->applied &= write_reset(book, at->value, 0) != 0;
	reset->seq = write_reset(book, &reset->forgiven,
		reset->forgiven.part < BUDGET_PART_RELEASES && !reset->is_joined ? all.round + 1 : 0);
	reset->applied &= reset->seq != 0;
	reset->deadline_ns = shard_now_ns(reset->thread) + CONFIRMATION_WAIT_NS;
	list_append(&book->states.resets, &reset->link);
}

static void on_tick(void *context)
{
	struct limit_book *book = context;
	struct budget_state state;

	assert_on_shard(cluster_thread(book->cluster));
	for (unsigned i = 0; i < SHARED_A_TICK && take_unshared(&book->states, &state); i++)
		share(book, &state);
	answer_resets(book, false);
}

static bool on_stop(void *context, enum cluster_stop)
{
	answer_resets(context, true);
	return true;
}

void budget_gossip_open(struct limit_book *book)
{
	gossip_register(cluster_gossip(book->cluster),
		&(struct gossip_class){
			.class = RECORD_CLASS_BUDGET, .kind = GOSSIP_DURABLE, .context = book, .changed = on_record});
	cluster_add_user(book->cluster, &(struct cluster_user){.context = book, .tick = on_tick, .stop = on_stop});
}
