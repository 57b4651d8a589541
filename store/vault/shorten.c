#include "store/vault/shorten.h"

#include "core/clock.h"
#include "store/vault/internal.h"

#include <errno.h>

enum { RECEIPTS_A_STEP = 512 }; /* Calls that need the vault wait for a step. */

struct shortening_step {
	struct content_shortening *shortening;
	struct vault *vault;
	unsigned receipt_count;
};

/* The sealed value keeps its later expiry, which only bounds how long it could be read. */
static int shorten_row(const struct shortening_step *step, const struct receipt *receipt, uint64_t end_ns)
{
	char id[sizeof("req_") - 1 + ULID_TEXT_BYTES] = "req_", key[SEALED_KEY_BYTES];
	struct vault_entry before, after;
	int rc;

	ulid_print(&receipt->request_id, id + strlen("req_"));
	sealed_key(&(struct sealed_name){SEALED_CONTENT, receipt->workspace, slice_of(id, sizeof(id))}, key);
	rc = entry_read(step->vault, slice_of(key, sizeof(key)), &before);
	if (rc < 0 || before.expires_s <= end_ns / NS_PER_S)
		return rc == -EIO ? rc : 0;
	if (end_ns <= step->shortening->now_ns) {
		step->vault->expired++;
		return entry_delete(step->vault, &before, 1, false);
	}
	after = before;
	after.expires_s = end_ns / NS_PER_S;
	return entry_rewrite(step->vault, &before, &after, SLICE_NONE);
}

/* A step ends only between two blocks. */
static int visit_receipt(void *context, uint64_t block, struct slice, const struct receipt *receipt)
{
	struct shortening_step *step = context;
	struct scan *rest = &step->shortening->rest;
	const uint32_t days = retention_days_of(step->shortening->rules, receipt->workspace);
	const bool is_new_block = block != rest->first_block;

	rest->first_block = block;
	if (step->receipt_count++ >= RECEIPTS_A_STEP && is_new_block)
		return 1;
	return days ? shorten_row(step, receipt, receipt->wall_ns + days * NS_PER_DAY) : 0;
}

/* Runs on the vault's thread. Returns 1 if more receipts follow. */
static int take_step(struct store_sealed *sealed, struct vault *vault, uint64_t)
{
	struct shortening_step step = {
		.shortening = container_of(sealed, struct content_shortening, step), .vault = vault};
	int rc = vault_write_group(vault);

	if (rc < 0 || vault->unmade)
		return rc;
	rc = scan_run(&step.shortening->rest, false, visit_receipt, &step);
	return rc == 0 ? totals_sync(vault) : rc;
}

static void on_step_taken(struct store_sealed *sealed)
{
	struct content_shortening *shortening = container_of(sealed, struct content_shortening, step);

	if (sealed->result > 0)
		store_sealed_start(sealed->store, sealed);
	else
		shortening->done(shortening, sealed->result);
}

void content_shortening_start(struct store *store, struct content_shortening *shortening, struct shard *shard)
{
	int rc = scan_open(&shortening->rest, store, 0, UINT64_MAX);

	shortening->step = (struct store_sealed){
		.kind = STORE_SEALED_WORK, .shard = shard, .work = take_step, .done = on_step_taken};
	if (rc < 0)
		shortening->done(shortening, rc);
	else
		store_sealed_start(store, &shortening->step);
}
