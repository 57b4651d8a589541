/* The vault's thread: the shards' messages, the sweep of what has expired, and recovery after a failure. */
#include "store/vault/keeper.h"

#include "core/clock.h"
#include "core/log.h"
#include "core/spawner.h"
#include "store/retention.h"
#include "store/store_internal.h"

#include <errno.h>
#include <stdio.h>
#include <sys/param.h>

enum { ROWS_A_SWEEP = 256 };

#define SWEEP_NS (60 * NS_PER_S)

static uint64_t wall_s(const struct keeper *keeper)
{
	return shard_wall_ns(&keeper->shard) / NS_PER_S;
}

static void publish_counts(struct keeper *keeper)
{
	struct vault_counts counts = vault_counts(keeper->vault);

	metric_set(&keeper->rows, counts.rows);
	metric_set(&keeper->bytes, counts.bytes);
	metric_set(&keeper->expired, counts.expired);
	metric_set(&keeper->evicted, counts.evicted);
	metric_set(&keeper->damaged, counts.damaged);
}

/* A vault that accepts no rows gets no messages, so it is checked each second until it accepts them again. */
static void plan_sweep(struct keeper *keeper, uint64_t after_ns)
{
	bool takes_rows = vault_takes_rows(keeper->vault);
	uint64_t due_ns = shard_now_ns(&keeper->shard) + (takes_rows || after_ns < NS_PER_S ? after_ns : NS_PER_S);

	atomic_store(&keeper->takes_rows, takes_rows);
	if (!timer_armed(&keeper->sweep) || due_ns < keeper->sweep.deadline_ns)
		timer_arm(&keeper->shard.timers, &keeper->sweep, due_ns);
}

/* Tries at most once a second, since a full disk fails again at once. */
static bool recover(struct keeper *keeper)
{
	if (shard_now_ns(&keeper->shard) < keeper->recover_after_ns)
		return false;
	keeper->recover_after_ns = shard_now_ns(&keeper->shard) + NS_PER_S;
	return vault_recover(keeper->vault, wall_s(keeper)) == 0;
}

static void sweep(struct timer *timer)
{
	struct keeper *keeper = container_of(timer, struct keeper, sweep);
	uint64_t trusted_s = keeper->trusted_s;
	int count = vault_expire(keeper->vault, MIN(trusted_s, wall_s(keeper)), ROWS_A_SWEEP);

	if (count == -EIO)
		recover(keeper);
	publish_counts(keeper);
	plan_sweep(keeper, count == ROWS_A_SWEEP ? 0 : SWEEP_NS);
}

static void on_start(struct shard *shard)
{
	struct keeper *keeper = container_of(shard, struct keeper, shard);

	timer_init(&keeper->sweep, sweep);
	plan_sweep(keeper, SWEEP_NS);
}

/* ---- messages ---- */

static int perform(struct keeper *keeper, struct store_sealed *asked)
{
	switch (asked->kind) {
	case STORE_SEALED_PUT:
		return vault_put(keeper->vault, &asked->row, wall_s(keeper));
	case STORE_SEALED_CLAIM:
		return vault_claim(keeper->vault, &asked->row, wall_s(keeper), asked->replaces, &asked->found);
	case STORE_SEALED_GET:
		return vault_get(keeper->vault, &asked->row.name, wall_s(keeper), asked->with_inherited, &asked->found);
	case STORE_SEALED_REMOVE:
		return vault_remove(keeper->vault, &asked->row.name);
	case STORE_SEALED_WORK:
		return asked->work(asked, keeper->vault, wall_s(keeper));
	}
	return -EINVAL;
}

static void on_reply(struct letter *message)
{
	struct store_sealed *asked = container_of(message, struct store_sealed, letter);

	asked->done(asked);
}

void keeper_perform(struct keeper *keeper, struct store_sealed *asked)
{
	asked->result = perform(keeper, asked);
	if (asked->result == -EIO && recover(keeper))
		asked->result = perform(keeper, asked);
	if (asked->result == -EIO || asked->result == -ENOSPC)
		plan_sweep(keeper, SWEEP_NS);
	publish_counts(keeper);
}

static void on_message(struct letter *message)
{
	struct store_sealed *asked = container_of(message, struct store_sealed, letter);
	struct keeper *keeper = &asked->store->keeper;

	if (keeper->forward)
		asked->result = keeper->forward(keeper->forward_context, asked);
	else
		keeper_perform(keeper, asked);
	message->open = on_reply;
	shard_post(asked->shard, message, &keeper->shard);
}

void store_trust_time(struct store *store, uint64_t wall_ns)
{
	store->keeper.trusted_s = wall_ns / NS_PER_S;
}

bool store_keeps_content(const struct store *store)
{
	return atomic_load_explicit(&store->keeper.takes_rows, memory_order_relaxed);
}

bool store_lacks_cached(const struct store *store, struct slice id)
{
	return vault_lacks_cached(store->keeper.vault, id);
}

void store_sealed_start(struct store *store, struct store_sealed *sealed)
{
	sealed->store = store;
	sealed->found = (struct vault_found){0};
	sealed->letter.open = on_message;
	shard_post(&store->keeper.shard, &sealed->letter, sealed->shard);
}

void store_sealed_fini(struct store_sealed *sealed)
{
	vault_found_fini(&sealed->found);
}

/* ---- opening and closing ---- */

static void warn(void *context, const char *message, const char *detail)
{
	const struct keeper *keeper = context;
	const struct log_field field = LOG_TEXT("detail", slice_of_string(detail));

	if (keeper->log)
		log_say(keeper->log, LOG_WARN, message, &field, 1);
}

int keeper_open(struct keeper *keeper, const struct store_options *options, const struct sealed *keys,
	struct kv *receipts, char *why, size_t why_bytes)
{
	const struct vault_options vault = {.data_dir = options->data_dir,
		.keys = keys,
		.reserve_bytes = options->disk_reserve_bytes,
		.sync = options->durability == DURABILITY_POWER,
		.warn = warn,
		.context = keeper};
	const struct shard_options thread = {
		.name = "store-keeper", .cpu = -1, .ring = store_service_ring(options), .on_start = on_start};
	uint64_t now_s = clock_wall_ns() / NS_PER_S;
	int rc;

	keeper->log = options->log ? log_writer_open(options->log) : NULL;
	keeper->vault = vault_open(&vault, now_s);
	if (!keeper->vault || (options->log && !keeper->log)) {
		snprintf(why, why_bytes, "out of memory");
		return -ENOMEM;
	}
	vault_adopt(keeper->vault, receipts, 0); /* the clock is not trusted yet: expired rows are left to the sweep */
	publish_counts(keeper);
	atomic_store(&keeper->takes_rows, vault_takes_rows(keeper->vault));
	rc = shard_open(&keeper->shard, &thread, why, why_bytes);
	keeper->shard_open = rc == 0;
	return rc;
}

/* Rows on the disk must expire, and a vault that takes none must be watched. */
int keeper_start(struct keeper *keeper, struct spawner *spawner)
{
	bool idle = vault_is_unmade(keeper->vault) && atomic_load(&keeper->takes_rows);

	return idle ? spawner_defer(spawner, &keeper->shard) : shard_start(&keeper->shard);
}

void keeper_close(struct keeper *keeper)
{
	if (keeper->shard.running) {
		shard_stop(&keeper->shard);
		shard_join(&keeper->shard);
	}
	if (keeper->shard_open)
		shard_close(&keeper->shard);
	if (keeper->vault)
		vault_close(keeper->vault);
}
