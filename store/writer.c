/* When the writer works and whom it tells: see writer.h. */
#include "store/writer.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

#include "core/clock.h"
#include "core/shard_yield.h"
#include "store/disk.h"

enum writer_sizes {
	/* A ring that carries wake-ups alone. */
	RING_ENTRIES = 64,
	RING_BUFFERS = 2,
	RING_BUFFER_BYTES = 256,
	/* A turn's groups: then letters are looked at again. */
	GROUPS_A_TURN = 64,
};

#define DRAIN_NS (50 * NS_PER_MS) /* a group costs some 150 us however small; down to 1 us a receipt at 256 */
#define IDLE_NS (200 * NS_PER_MS)
#define REAP_NS (250 * NS_PER_MS)
#define RETRY_NS NS_PER_S
#define SYNC_NS NS_PER_S /* what a power cut may take */
#define INDEX_PAUSE_NS NS_PER_S
#define DAMAGE_PAUSE_NS (60 * NS_PER_S) /* before the indexer meets the same damage again */
#define NEXT_TURN_NS 1

static void wake_later(struct writer *writer, uint64_t delay_ns)
{
	uint64_t at_ns = shard_now_ns(&writer->shard) + delay_ns;

	if (!timer_armed(&writer->timer) || writer->timer.deadline_ns > at_ns)
		timer_arm(&writer->shard.timers, &writer->timer, at_ns);
}

static bool journals_empty(const struct writer *writer)
{
	for (unsigned i = 0; i < writer->port_count; i++)
		if (journal_head(writer->ports[i].journal) != journal_tail(writer->ports[i].journal))
			return false;
	return true;
}

/*
 * Goes to sleep without a timer, or keeps looking. The flag is raised before the journals are looked at, a shard
 * appends before it looks at the flag (both sequentially consistent): one of the two sees the other.
 */
static void sleep_or_watch(struct writer *writer, bool worked)
{
	if (worked)
		writer->worked_ns = shard_now_ns(&writer->shard);
	if (!worked && shard_now_ns(&writer->shard) - writer->worked_ns >= IDLE_NS) {
		atomic_store(&writer->asleep, true);
		if (journals_empty(writer))
			return;
	}
	atomic_store(&writer->asleep, false);
	wake_later(writer, DRAIN_NS);
}

static void on_ticket_back(struct letter *letter)
{
	struct store_ticket *ticket = container_of(letter, struct store_ticket, letter);

	assert_on_shard(ticket->shard);
	ticket->done(ticket, ticket->result);
}

/* Sends back the tickets of `port` up to `position`. */
static void send_back(struct writer *writer, struct port *port, uint64_t position, int result)
{
	while (port->first && port->first->position <= position) {
		struct store_ticket *ticket = port->first;

		port->first = ticket->next;
		if (!port->first)
			port->last = NULL;
		ticket->result = result;
		ticket->letter.open = on_ticket_back;
		shard_post(ticket->shard, &ticket->letter, &writer->shard);
	}
}

/*
 * For receipts that wait for a later commit. A synced journal is as durable as that, and needs no more room. Only
 * `power` withholds a billed response, and only if the disk fails for another reason than being full.
 */
static void send_back_uncommitted(struct writer *writer)
{
	for (struct port *port = writer->ports; port < writer->ports + writer->port_count; port++) {
		int rc = port->first && writer->durability == DURABILITY_POWER ? journal_sync(port->journal) : 0;

		send_back(writer, port, UINT64_MAX, rc == 0 || rc == -ENOSPC || disk_is_detached() ? 0 : -EIO);
	}
}

static void send_back_committed(struct writer *writer)
{
	for (unsigned i = 0; i < writer->port_count; i++)
		send_back(writer, &writer->ports[i], journal_tail(writer->ports[i].journal), 0);
}

/* A journal counts as nearly full again only after it emptied to half of that, so that the answer does not flutter. */
static void note_room(struct writer *writer)
{
	for (unsigned i = 0; i < writer->port_count; i++) {
		struct port *port = &writer->ports[i];

		if (atomic_load_explicit(&port->nearly_full, memory_order_relaxed) &&
			journal_used(port->journal) < port->nearly_full_bytes / 2 &&
			atomic_exchange(&port->nearly_full, false))
			atomic_fetch_sub(&writer->nearly_full_count, 1);
	}
}

static void note_totals(struct writer *writer)
{
	struct counter total = commit_total(writer->commit);

	atomic_store_explicit(&writer->receipts, total.receipts, memory_order_relaxed);
	atomic_store_explicit(&writer->spend_nusd, total.spend_nusd, memory_order_relaxed);
	for (unsigned part = 0; part < SAVINGS_PARTS; part++)
		atomic_store_explicit(&writer->savings_nusd[part], total.savings.nusd[part], memory_order_relaxed);
}

static void note_group(struct writer *writer)
{
	note_totals(writer);
	atomic_fetch_add_explicit(&writer->groups, 1, memory_order_relaxed);
	atomic_fetch_add_explicit(&writer->bytes, commit_bytes(writer->commit), memory_order_relaxed);
}

static void index_if_due(struct writer *writer, uint64_t delay_ns)
{
	if (!timer_armed(&writer->index_timer) && indexer_is_due(&writer->indexer, writer->receipts))
		timer_arm(&writer->shard.timers, &writer->index_timer, shard_now_ns(&writer->shard) + delay_ns);
}

static void on_index_timer(struct timer *timer)
{
	struct writer *writer = container_of(timer, struct writer, index_timer);

	if (!writer_writable(writer))
		return; /* the next group that is written arms it again */
	if (indexer_step(&writer->indexer, writer->kv, writer->receipts) < 0)
		writer_failed(writer);
	else
		index_if_due(writer, NEXT_TURN_NS);
}

void writer_index_anew(struct writer *writer)
{
	indexer_reset(&writer->indexer);
	timer_disarm(&writer->shard.timers, &writer->index_timer);
	index_if_due(writer, INDEX_PAUSE_NS);
}

static void begin_failing(struct writer *writer)
{
	indexer_reset(&writer->indexer);
	atomic_fetch_add_explicit(&writer->failed_commits, 1, memory_order_relaxed);
	atomic_store(&writer->failing, true);
	writer->retry_ns = shard_now_ns(&writer->shard) + RETRY_NS;
	send_back_uncommitted(writer);
	timer_disarm(&writer->shard.timers, &writer->timer);
	wake_later(writer, RETRY_NS);
}

void writer_failed(struct writer *writer)
{
	if (!kv_damage(writer->kv)) {
		begin_failing(writer);
		return;
	}
	indexer_reset(&writer->indexer);
	index_if_due(writer, DAMAGE_PAUSE_NS);
}

/* A database that is opened again, here after a failure or by a successor, syncs what its log holds. */
static void on_sync_timer(struct timer *timer)
{
	struct writer *writer = container_of(timer, struct writer, sync_timer);

	if (!writer->retired && !atomic_load(&writer->failing) && kv_sync(writer->kv) < 0)
		begin_failing(writer);
}

/*
 * Returns how many groups were written, or -errno. `unhurried`: nobody waits for them. A worker thread that wants this
 * processor may then have it, but only once, so that the writer keeps up. And what comes meanwhile waits for the next
 * time, because a group of a few receipts costs nearly as much as a full one.
 */
static int drain(struct writer *writer, unsigned groups_max, bool unhurried)
{
	struct journals *journals = writer->journals;
	bool sync = writer->durability == DURABILITY_POWER;
	uint64_t wall_ns = shard_wall_ns(&writer->shard);
	int rc = 0;

	if (unhurried && commit_gather(writer->commit, journals->all, journals->count, wall_ns) > 0)
		shard_yield();
	for (unsigned i = 0; i < groups_max; i++) {
		rc = commit_group(writer->commit, journals->all, journals->count, wall_ns, sync);
		if (rc <= 0)
			return rc < 0 ? rc : (int)i;
		if (!sync && !timer_armed(&writer->sync_timer))
			timer_arm(&writer->shard.timers, &writer->sync_timer, shard_now_ns(&writer->shard) + SYNC_NS);
		note_group(writer);
		note_room(writer);
		if (unhurried && commit_took_all(writer->commit))
			return (int)i + 1;
	}
	return (int)groups_max;
}

/* ---- journals between processes ---- */

static bool follows(const struct writer *writer)
{
	return writer->journals->count > writer->port_count;
}

static void follow(struct writer *writer)
{
	for (unsigned i = writer->port_count; i < writer->journals->count; i++)
		journal_follow(writer->journals->all[i]);
}

static int reap(struct writer *writer)
{
	if (!follows(writer) || shard_now_ns(&writer->shard) < writer->reap_ns)
		return 0;
	writer->reap_ns = shard_now_ns(&writer->shard) + REAP_NS;
	return journals_reap(writer->journals, writer->kv);
}

static void fill_spool(struct writer *writer)
{
	journal_release_followed(writer->spool);
	for (unsigned i = 0; i < writer->port_count; i++) {
		struct journal *journal = writer->ports[i].journal;
		uint64_t position = journal_tail(journal);
		struct slice record;
		char *room;

		while (journal_next(journal, &position, &record) &&
			(room = journal_reserve(writer->spool, record.size))) {
			memcpy(room, record.data, record.size);
			journal_append(writer->spool, record.size);
			journal_release(journal, position);
		}
	}
}

/* A synced journal is as durable as a synced commit, and does not depend on the successor's life. */
static void run_retired(struct writer *writer)
{
	if (writer->spool)
		fill_spool(writer);
	for (unsigned i = 0; i < writer->port_count; i++)
		journal_release_followed(writer->ports[i].journal);
	send_back_uncommitted(writer);
	note_room(writer);
	wake_later(writer, DRAIN_NS);
}

void writer_restart(struct writer *writer)
{
	note_totals(writer);
	note_room(writer);
	writer_index_anew(writer);
	wake_later(writer, DRAIN_NS);
}

/* ---- a turn ---- */

static void run(struct writer *writer, bool unhurried)
{
	int rc;

	if (writer->retired) {
		run_retired(writer);
		return;
	}
	if (atomic_load(&writer->failing)) {
		if (shard_now_ns(&writer->shard) < writer->retry_ns) {
			send_back_uncommitted(writer);
			wake_later(writer, writer->retry_ns - shard_now_ns(&writer->shard));
			return;
		}
		if (kv_reopen(writer->kv) < 0) {
			begin_failing(writer);
			return;
		}
	}
	follow(writer);
	rc = drain(writer, GROUPS_A_TURN, unhurried);
	if (rc >= 0 && reap(writer) < 0)
		rc = -EIO;
	send_back_committed(writer);
	if (rc < 0) {
		begin_failing(writer);
		return;
	}
	atomic_store(&writer->failing, false);
	index_if_due(writer, NEXT_TURN_NS);
	if (rc == GROUPS_A_TURN)
		shard_at_turn_end(&writer->shard, &writer->at_turn_end);
	else if (follows(writer)) /* another process cannot nudge */
		wake_later(writer, DRAIN_NS);
	else if (writer->durability != DURABILITY_POWER)
		sleep_or_watch(writer, rc > 0);
}

void writer_run(struct writer *writer)
{
	run(writer, false);
}

void writer_run_counters(struct writer *writer)
{
	writer_run(writer);
	if (!writer->retired && !atomic_load(&writer->failing) && !commit_pending(writer->commit) &&
		commit_write_counters(writer->commit, false) < 0)
		begin_failing(writer);
}

void writer_catch_up(struct writer *writer)
{
	uint64_t before;

	do {
		before = writer->groups;
		writer_run(writer);
	} while (writer->groups - before >= GROUPS_A_TURN);
}

int writer_write(struct writer *writer, struct kv_batch *batch)
{
	int rc;

	if (writer->retired || atomic_load(&writer->failing))
		return -EIO;
	rc = kv_write(writer->kv, batch, true);
	if (rc < 0)
		begin_failing(writer);
	return rc;
}

static void on_turn_end(struct turn_hook *hook)
{
	writer_run(container_of(hook, struct writer, at_turn_end));
}

static void on_timer(struct timer *timer)
{
	struct writer *writer = container_of(timer, struct writer, timer);

	run(writer, writer->durability != DURABILITY_POWER && !atomic_load(&writer->failing));
}

static void on_nudge(struct letter *letter)
{
	struct port *port = container_of(letter, struct port, nudge);
	struct writer *writer = port->writer;

	assert_on_shard(&writer->shard);
	/* In this order: a shard that appends after the flag fell may nudge again. */
	atomic_store(&port->nudged, false);
	if (atomic_exchange(&writer->asleep, false)) {
		writer->worked_ns = shard_now_ns(&writer->shard);
		wake_later(writer, DRAIN_NS); /* the first of what may be many: let them gather */
	}
	if (journal_used(port->journal) >= port->quarter_bytes)
		shard_at_turn_end(&writer->shard, &writer->at_turn_end);
}

static void on_ticket(struct letter *letter)
{
	struct store_ticket *ticket = container_of(letter, struct store_ticket, letter);
	struct port *port = ticket->port;
	struct writer *writer = port->writer;

	assert_on_shard(&writer->shard);
	ticket->next = NULL;
	if (port->last)
		port->last->next = ticket;
	else
		port->first = ticket;
	port->last = ticket;
	shard_at_turn_end(&writer->shard, &writer->at_turn_end);
}

static void note_used(struct writer *writer, struct port *port, struct shard *shard)
{
	size_t used = journal_used(port->journal);
	bool behind = used >= port->quarter_bytes;

	if (used >= port->nearly_full_bytes && !atomic_load_explicit(&port->nearly_full, memory_order_relaxed) &&
		!atomic_exchange(&port->nearly_full, true))
		atomic_fetch_add(&writer->nearly_full_count, 1);
	if (!behind && !atomic_load(&writer->asleep))
		return;
	if (behind && atomic_load_explicit(&writer->failing, memory_order_relaxed))
		return; /* it comes back by its own timer */
	if (!atomic_load_explicit(&port->nudged, memory_order_relaxed) && !atomic_exchange(&port->nudged, true))
		shard_post(&writer->shard, &port->nudge, shard);
}

int writer_append(
	struct writer *writer, struct shard *shard, const struct receipt *receipt, struct store_ticket *ticket)
{
	struct port *port = &writer->ports[shard->index];
	uint64_t position;
	char *room;
	int size;

	assert(shard->index < writer->port_count);
	room = journal_reserve(port->journal, RECEIPT_BYTES_MAX);
	if (!room)
		return -EAGAIN;
	size = receipt_encode(receipt, room, RECEIPT_BYTES_MAX);
	assert(size > 0); /* the encoder cuts what would be longer */
	position = journal_append(port->journal, (size_t)size);
	note_used(writer, port, shard);
	/* While the journal is detached from its file, only a commit makes a receipt survive a crash. */
	if (writer->durability == DURABILITY_RELAXED ||
		(writer->durability == DURABILITY_PROCESS && !disk_is_detached()))
		return 1;
	if (writer->durability == DURABILITY_PROCESS && atomic_load(&writer->failing)) /* no commit is in sight */
		return 1;
	ticket->shard = shard;
	ticket->position = position;
	ticket->result = 0;
	ticket->port = port;
	ticket->letter.open = on_ticket;
	shard_post(&writer->shard, &ticket->letter, shard);
	return 0;
}

bool writer_writable(const struct writer *writer)
{
	return !writer->retired && writer_takes_receipts(writer);
}

bool writer_takes_receipts(const struct writer *writer)
{
	return !atomic_load_explicit(&writer->failing, memory_order_relaxed) &&
	       atomic_load_explicit(&writer->nearly_full_count, memory_order_relaxed) == 0 &&
	       !disk_is_detached();
}

static void init_port(struct port *port, struct writer *writer, struct journal *journal)
{
	port->journal = journal;
	port->writer = writer;
	port->quarter_bytes = journal_capacity(journal) / 4;
	/* Padding counts as used until the writer has passed it (journal.c, HOT_PARTS), so the mark lies beyond seven
	 * eighths. */
	port->nearly_full_bytes = journal_capacity(journal) / 16 * 15;
	port->nudge.open = on_nudge;
	atomic_init(&port->nudged, false);
	atomic_init(&port->nearly_full, false);
}

int writer_open(struct writer *writer, const struct writer_options *options, char *why, size_t why_bytes)
{
	struct shard_options shard_options = {.name = "store-writer",
		.cpu = -1,
		.ring = {.entry_count = RING_ENTRIES,
			.buffer_count = RING_BUFFERS,
			.buffer_bytes = RING_BUFFER_BYTES,
			.without = options->ring_without}};
	int rc = shard_open(&writer->shard, &shard_options, why, why_bytes);

	if (rc < 0)
		return rc;
	writer->kv = options->kv;
	writer->commit = options->commit;
	writer->durability = options->durability;
	writer->journals = options->journals;
	writer->port_count = options->journals->own_count;
	writer->ports = aligned_alloc(64, options->journals->own_count * sizeof(struct port));
	if (!writer->ports) {
		shard_close(&writer->shard);
		return -ENOMEM;
	}
	memset(writer->ports, 0, options->journals->own_count * sizeof(struct port));
	for (unsigned i = 0; i < options->journals->own_count; i++)
		init_port(&writer->ports[i], writer, options->journals->all[i]);
	timer_init(&writer->timer, on_timer);
	timer_init(&writer->index_timer, on_index_timer);
	timer_init(&writer->sync_timer, on_sync_timer);
	writer->at_turn_end.run = on_turn_end;
	list_init(&writer->at_turn_end.link);
	atomic_init(&writer->asleep, options->durability != DURABILITY_POWER);
	atomic_init(&writer->failing, false);
	note_totals(writer);
	index_if_due(writer, NEXT_TURN_NS);
	if (follows(writer))
		wake_later(writer, DRAIN_NS);
	return 0;
}

int writer_start(struct writer *writer)
{
	return shard_start(&writer->shard);
}

static int write_what_is_left(struct writer *writer)
{
	int rc = 1;

	follow(writer);
	while (rc > 0)
		rc = commit_group(
			writer->commit, writer->journals->all, writer->journals->count, clock_wall_ns(), true);
	return rc < 0 ? rc : commit_write_counters(writer->commit, true);
}

int writer_stop(struct writer *writer)
{
	int rc;

	shard_stop(&writer->shard);
	shard_join(&writer->shard);
	if (writer->spool)
		fill_spool(writer);
	if (writer->retired)
		return 0;
	if (atomic_load(&writer->failing) && kv_reopen(writer->kv) < 0)
		return -EIO;
	rc = write_what_is_left(writer);
	/* A database that failed for others refuses this too until it is opened again, although it would succeed by
	 * now. */
	return rc < 0 && kv_reopen(writer->kv) == 0 ? write_what_is_left(writer) : rc;
}

void writer_close(struct writer *writer)
{
	shard_close(&writer->shard);
	if (writer->spool)
		journal_close(writer->spool);
	indexer_reset(&writer->indexer);
	free(writer->ports);
}
