/* The vault's thread: the shards' messages, the sweep of what has expired, and recovery after a failure. */
#include "store/vault/vault_thread.h"

#include "core/clock.h"
#include "core/log.h"
#include "core/spawner.h"
#include "core/why.h"
#include "store/disk.h"
#include "store/failure.h"
#include "store/migrate/schema_9.h"
#include "store/retention.h"
#include "store/store_internal.h"
#include "store/vault/internal.h"

#include <errno.h>
#include <sys/param.h>

enum { ROWS_A_SWEEP = 256, GATHERED_ROWS_MAX = 16 };
enum { COMPACTION_ROOM_BYTES = 768 << 20 }; /* for its new tables, and deleted rows that wait for one */

#define SWEEP_NS (60 * NS_PER_S)
#define GATHER_NS (10 * NS_PER_MS) /* A call keeps its memory while its row waits, and a crash loses the row. */

static uint64_t wall_s(const struct vault_thread *thread)
{
	return shard_wall_ns(&thread->shard) / NS_PER_S;
}

static void publish_counts(struct vault_thread *thread)
{
	struct vault_counts counts = vault_counts(thread->vault);

	metric_set(&thread->rows, counts.rows);
	metric_set(&thread->bytes, counts.bytes);
	metric_set(&thread->expired, counts.expired);
	metric_set(&thread->evicted, counts.evicted);
	metric_set(&thread->damaged, counts.damaged);
}

/* A vault that accepts no rows gets no messages, so it is checked each second until it accepts them again. */
static void plan_sweep(struct vault_thread *thread, uint64_t after_ns)
{
	bool takes_rows = vault_takes_rows(thread->vault);
	uint64_t due_ns = shard_now_ns(&thread->shard) + (takes_rows || after_ns < NS_PER_S ? after_ns : NS_PER_S);

	atomic_store(&thread->takes_rows, takes_rows);
	if (!timer_armed(&thread->sweep) || due_ns < thread->sweep.deadline_ns)
		timer_arm(&thread->shard.timers, &thread->sweep, due_ns);
}

/* Tries at most once a second, since a full disk fails again at once. */
static bool recover(struct vault_thread *thread)
{
	if (shard_now_ns(&thread->shard) < thread->recover_after_ns)
		return false;
	thread->recover_after_ns = shard_now_ns(&thread->shard) + NS_PER_S;
	return vault_recover(thread->vault, wall_s(thread)) == 0;
}

static void sweep(struct timer *timer)
{
	struct vault_thread *thread = container_of(timer, struct vault_thread, sweep);
	uint64_t trusted_s = thread->trusted_s;
	int count = vault_expire(thread->vault, MIN(trusted_s, wall_s(thread)), ROWS_A_SWEEP);

	if (count == -EIO)
		recover(thread);
	publish_counts(thread);
	plan_sweep(thread, count == ROWS_A_SWEEP ? 0 : SWEEP_NS);
}

static void on_start(struct shard *shard)
{
	struct vault_thread *thread = container_of(shard, struct vault_thread, shard);

	timer_init(&thread->sweep, sweep);
	plan_sweep(thread, SWEEP_NS);
}

/* ---- messages ---- */

static int perform(struct vault_thread *thread, struct store_sealed *asked)
{
	switch (asked->kind) {
	case STORE_SEALED_PUT:
		return vault_put(thread->vault, &asked->row, wall_s(thread));
	case STORE_SEALED_CLAIM:
		return vault_claim(thread->vault, &asked->row, wall_s(thread), asked->replaces, &asked->found);
	case STORE_SEALED_GET:
		return vault_get(thread->vault, &asked->row.name, wall_s(thread), asked->with_inherited, &asked->found);
	case STORE_SEALED_REMOVE:
		return vault_remove(thread->vault, &asked->row.name);
	case STORE_SEALED_WORK:
		return asked->work(asked, thread->vault, wall_s(thread));
	}
	return -EINVAL;
}

DEFINE_REPLY(on_reply, struct store_sealed, letter)

void vault_thread_perform(struct vault_thread *thread, struct store_sealed *asked)
{
	assert_on_shard(&thread->shard);
	asked->result = perform(thread, asked);
	if (asked->result == -EIO && recover(thread))
		asked->result = perform(thread, asked);
	if (asked->result == -EIO || asked->result == -ENOSPC)
		plan_sweep(thread, SWEEP_NS);
	if (thread->vault->group.count || thread->vault->group.failed)
		shard_at_turn_end(&thread->shard, &thread->at_turn_end);
	publish_counts(thread);
}

static void send_held_reply(struct letter *message)
{
	struct store_sealed *asked = container_of(message, struct store_sealed, letter);
	struct vault_thread *thread = &asked->store->keeper;

	if (thread->vault->group.failed)
		asked->result = -EIO;
	shard_send(asked->shard, message, on_reply, &thread->shard);
}

static void stop_gathering(struct timer *timer)
{
	atomic_store(&container_of(timer, struct vault_thread, gathering)->room, 0);
}

/* A row that comes alone costs twice as much as one of a group. If rows are rare, waiting would only add a wake-up. */
static void gather_if_busy(struct vault_thread *thread)
{
	uint64_t now_ns = shard_now_ns(&thread->shard);

	if (now_ns - thread->last_group_ns < 2 * GATHER_NS) {
		timer_arm(&thread->shard.timers, &thread->gathering, now_ns + GATHER_NS);
		atomic_store(&thread->room, GATHERED_ROWS_MAX);
	}
	thread->last_group_ns = now_ns;
}

/* Lost rows are not stored again, since a later message may have removed their names. */
static void end_group(struct turn_hook *hook)
{
	struct vault_thread *thread = container_of(hook, struct vault_thread, at_turn_end);

	if (vault_write_group(thread->vault) < 0) {
		recover(thread);
		plan_sweep(thread, SWEEP_NS);
	}
	publish_counts(thread);
	mailbox_open_all(&thread->replies);
	thread->vault->group.failed = false;
	gather_if_busy(thread);
}

static void on_message(struct letter *message)
{
	struct store_sealed *asked = container_of(message, struct store_sealed, letter);
	struct vault_thread *thread = &asked->store->keeper;
	const struct vault_group *group = &thread->vault->group;
	unsigned joined = group->joined;

	assert_on_shard(&thread->shard);
	if (thread->forward)
		asked->result = thread->forward(thread->forward_context, asked);
	else
		vault_thread_perform(thread, asked);
	message->open = send_held_reply;
	if (group->joined != joined && (group->count || group->failed))
		mailbox_post_quietly(&thread->replies, message);
	else
		shard_send(asked->shard, message, on_reply, &thread->shard);
}

void store_trust_time(struct store *store, uint64_t wall_ns)
{
	store->keeper.trusted_s = wall_ns / NS_PER_S;
}

bool store_keeps_content(const struct store *store)
{
	return atomic_load_explicit(&store->keeper.takes_rows, memory_order_relaxed);
}

uint64_t store_disk_reserve_bytes(const struct store *store)
{
	return store->keeper.vault->options.reserve_bytes;
}

uint64_t store_default_kept_bytes(const struct store *store, size_t workspace_count)
{
	uint64_t disk_bytes = store->keeper.disk_bytes;

	return disk_bytes ? disk_bytes / 2 / MAX(workspace_count, 1) : UINT64_C(1) << 30;
}

bool store_lacks_cached(const struct store *store, struct slice id)
{
	return presence_lacks_id(&store->keeper.vault->presence, id);
}

/* All messages share one mailbox, so any other one wakes the thread and finds the gathered rows before it. */
void store_sealed_start(struct store *store, struct store_sealed *sealed)
{
	struct vault_thread *thread = &store->keeper;
	struct shard *from = sealed->shard;

	sealed->store = store;
	sealed->found = (struct vault_found){0};
	sealed->letter.open = on_message;
	if (!sealed->row.expendable || atomic_load(&thread->room) <= 0) {
		shard_post(&thread->shard, &sealed->letter, from);
		return;
	}
	mailbox_post_quietly(&thread->shard.mailbox, &sealed->letter);
	if (atomic_fetch_sub(&thread->room, 1) <= 1) /* or the timer has run meanwhile, and missed the message */
		ring_wake(thread->shard.ring, from->ring);
}

void store_sealed_fini(struct store_sealed *sealed)
{
	vault_found_fini(&sealed->found);
}

/* ---- opening and closing ---- */

static void warn(void *context, const char *message, const char *detail)
{
	const struct vault_thread *thread = context;
	const struct log_field field = LOG_TEXT("detail", slice_of_string(detail));

	if (thread->log)
		log_say(thread->log, LOG_WARN, message, &field, 1);
}

int vault_thread_open(struct vault_thread *thread, const struct store_options *options, const struct sealed *keys,
	struct kv *receipts, char *why, size_t why_bytes)
{
	const uint64_t disk_bytes = disk_size_bytes(options->data_dir);
	const struct vault_options vault = {.data_dir = options->data_dir,
		.keys = keys,
		.reserve_bytes = options->disk_reserve_bytes,
		.tight_bytes = options->disk_reserve_bytes + MAX(disk_bytes / 10, COMPACTION_ROOM_BYTES),
		.sync = options->durability == DURABILITY_POWER,
		.warn = warn,
		.context = thread};
	const struct shard_options shard = {
		.name = "store-keeper", .cpu = -1, .ring = store_service_ring(options), .on_start = on_start};
	uint64_t now_s = clock_wall_ns() / NS_PER_S;
	int rc;

	turn_hook_init(&thread->at_turn_end, end_group);
	timer_init(&thread->gathering, stop_gathering);
	mailbox_init(&thread->replies);
	thread->disk_bytes = disk_bytes;
	thread->log = options->log ? log_writer_open(options->log) : NULL;
	thread->vault = vault_open(&vault, now_s);
	if (!thread->vault || (options->log && !thread->log))
		return fail_why(-ENOMEM, why, why_bytes, "out of memory");
	/* The clock is not trusted yet, so expired rows are left to the sweep. */
	migrate_kept_content(thread->vault, receipts, 0);
	publish_counts(thread);
	atomic_store(&thread->takes_rows, vault_takes_rows(thread->vault));
	rc = shard_open(&thread->shard, &shard, why, why_bytes);
	thread->shard_open = rc == 0;
	return rc;
}

/* Rows on the disk must expire, and a vault that takes none must be watched. */
int vault_thread_start(struct vault_thread *thread, struct spawner *spawner)
{
	bool idle = thread->vault->unmade && atomic_load(&thread->takes_rows);

	return idle ? spawner_defer(spawner, &thread->shard) : shard_start(&thread->shard);
}

void vault_thread_close(struct vault_thread *thread)
{
	shard_end(&thread->shard);
	if (thread->shard_open)
		shard_close(&thread->shard);
	if (thread->vault)
		vault_close(thread->vault);
}
