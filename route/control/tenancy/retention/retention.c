/* The trusted clock and the workspaces' retention, in memory and in the store: see retention.h. */
#include "route/control/tenancy/internal.h"

#include "core/log.h"
#include "core/pack.h"
#include "route/control/tenancy/retention/chosen.h"
#include "store/scan/scan.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

enum { RECORDS_A_WRITE = 512, ROW_BYTES = 48 };

#define CLOCK_ID SLICE("/clock")
#define SAVE_NS (600 * NS_PER_S)

struct retention_write {
	struct records_write write;
	struct record records[RECORDS_A_WRITE];
	char rows[RECORDS_A_WRITE][ROW_BYTES];
};

/* ---- loading ---- */

struct loading {
	struct tenancy *tenancy;
	bool good;
};

static struct known_workspace *know(struct tenancy_retention *retention, struct slice id)
{
	struct known_workspace *known = calloc(1, sizeof(*known));

	return known && trie_put(&retention->workspaces, id, known, free) ? known : NULL;
}

/* The next index of tenants is made from the tables. False: out of memory. */
static bool tell_tables(struct tenancy *tenancy, struct slice id, const struct known_workspace *known)
{
	struct retention_history history = chosen_retention_history(&tenancy->tables, id);
	const struct chosen_retention own = {known->receipts_days, known->kept_bytes, known->hidden_row_ns};

	if (chosen_retention_is_long(chosen_retention_max(history.own, own)))
		tenancy->retention.unshared = true;
	history.left_ns = known->left_ns;
	return chosen_retention_put_history(&tenancy->tables, id, &history) &&
	       chosen_retention_put(&tenancy->tables, id, own);
}

static bool load_row(void *context, struct slice id, struct slice value)
{
	struct loading *loading = context;
	struct tenancy_retention *retention = &loading->tenancy->retention;
	struct unpacker u = unpacker_over(value);
	struct known_workspace *known;

	if (slice_equal(id, CLOCK_ID)) {
		retention->clock.time_ns = unpack_u64(&u);
		retention->clock.doubted_ns = unpack_u64(&u);
		retention->clock.doubted_for_ns = unpack_u64(&u);
		retention->since_sweep_ns = unpack_u64(&u);
		return true;
	}
	known = know(retention, id);
	loading->good = known != NULL;
	if (!known)
		return false;
	known->receipts_days = unpack_u32(&u);
	known->audit_days = unpack_u32(&u);
	known->exists = unpack_u8(&u);
	known->declared = unpack_u8(&u);
	known->kept_bytes = unpack_u64(&u);
	known->hidden_row_ns = unpack_u64(&u);
	known->left_ns = unpack_u64(&u);
	known->content_days = unpack_u32(&u);
	known->longest_content_days = unpack_u32(&u);
	if (!known->content_days) /* up to release 0.7.0, content lasted as long as its receipt */
		known->content_days = known->longest_content_days = known->receipts_days;
	if (!known->exists && !known->left_ns) { /* an earlier release kept no date */
		known->left_ns = clock_wall_ns();
		known->unsaved = true;
	}
	loading->good = tell_tables(loading->tenancy, id, known);
	return loading->good;
}

static int take_receipt_time(void *context, uint64_t block, struct slice record, const struct receipt *receipt)
{
	(void)block;
	(void)record;
	*(uint64_t *)context = MAX(*(uint64_t *)context, receipt->wall_ns);
	return 1;
}

static bool take_audit_time(void *context, struct slice id, struct slice value)
{
	struct ulid ulid;

	(void)value;
	if (ulid_parse(id, &ulid))
		*(uint64_t *)context = MAX(*(uint64_t *)context, ulid_wall_ns(&ulid));
	return false;
}

/* A store without a clock is trusted up to the last thing that it recorded. What cannot be read only makes that earlier. */
static uint64_t first_trusted_ns(const struct store *store)
{
	uint64_t last_ns = 0, wall_ns = clock_wall_ns();
	struct scan scan;

	if (scan_open(&scan, store, 0, UINT64_MAX) == 0)
		scan_run(&scan, true, take_receipt_time, &last_ns);
	records_read(store, RECORDS_AUDIT, SLICE_NONE, true, take_audit_time, &last_ns);
	return last_ns ? MIN(last_ns, wall_ns) : wall_ns;
}

int tenancy_retention_load(struct tenancy *tenancy)
{
	struct tenancy_retention *retention = &tenancy->retention;
	struct loading loading = {tenancy, true};
	int rc = records_read(tenancy->store, RECORDS_RETENTION, SLICE_NONE, false, load_row, &loading);

	if (rc < 0)
		return rc;
	if (!retention->clock.time_ns)
		retention->clock.time_ns = first_trusted_ns(tenancy->store);
	retention->started_ns = retention->ticked_ns = retention->saved_ns = clock_monotonic_ns();
	return loading.good ? 0 : -ENOMEM;
}

void tenancy_retention_fini(struct tenancy_retention *retention)
{
	trie_fini(&retention->workspaces);
	free(retention->write);
}

/* ---- saving ---- */

/* What failed is written with the clock's next turn. */
static void on_written(struct records_write *write)
{
	struct tenancy *tenancy = container_of(write->shard, struct tenancy, shard);
	struct tenancy_retention *retention = &tenancy->retention;
	bool failed = write->result < 0;

	for (unsigned i = 1; failed && i < write->count; i++)
		((struct known_workspace *)trie_get(&retention->workspaces, write->records[i].id))->unsaved = true;
	free(retention->write);
	retention->write = NULL;
	if (!failed && retention->unsaved)
		tenancy_retention_save(tenancy);
}

static struct packer next_row(struct retention_write *batch)
{
	char *row = batch->rows[batch->write.count];

	return packer_over(row, ROW_BYTES);
}

static void add_row(struct retention_write *batch, struct slice id, const struct packer *p)
{
	const char *row = batch->rows[batch->write.count];

	batch->records[batch->write.count++] =
		(struct record){.table = RECORDS_RETENTION, .id = id, .value = slice_of(row, (size_t)(p->at - row))};
}

static void add_clock(struct retention_write *batch, const struct tenancy_retention *retention)
{
	struct packer p = next_row(batch);

	pack_u64(&p, retention->clock.time_ns);
	pack_u64(&p, retention->clock.doubted_ns);
	pack_u64(&p, retention->clock.doubted_for_ns);
	pack_u64(&p, retention->since_sweep_ns);
	add_row(batch, CLOCK_ID, &p);
}

static void add_workspace(struct retention_write *batch, struct slice id, struct known_workspace *known)
{
	struct packer p = next_row(batch);

	pack_u32(&p, known->receipts_days);
	pack_u32(&p, known->audit_days);
	pack_u8(&p, known->exists);
	pack_u8(&p, known->declared);
	pack_u64(&p, known->kept_bytes);
	pack_u64(&p, known->hidden_row_ns);
	pack_u64(&p, known->left_ns);
	pack_u32(&p, known->content_days);
	pack_u32(&p, known->longest_content_days);
	add_row(batch, id, &p);
	known->unsaved = false;
}

void tenancy_retention_save(struct tenancy *tenancy)
{
	struct tenancy_retention *retention = &tenancy->retention;
	const struct trie_entry *at = trie_first(&retention->workspaces);
	struct retention_write *batch = retention->write ? NULL : malloc(sizeof(*batch));

	retention->unsaved = true;
	if (!batch)
		return;
	batch->write = (struct records_write){.shard = &tenancy->shard, .done = on_written, .records = batch->records};
	add_clock(batch, retention);
	for (; at && batch->write.count < RECORDS_A_WRITE; at = trie_after(&retention->workspaces, at->name))
		if (((const struct known_workspace *)at->value)->unsaved)
			add_workspace(batch, at->name, at->value);
	retention->unsaved = at != NULL;
	retention->saved_ns = shard_now_ns(&tenancy->shard);
	retention->write = batch;
	records_write_start(tenancy->store, &batch->write);
}

/* ---- workspaces ---- */

static void learn_days(struct known_workspace *known, uint32_t *days, uint32_t set_days, bool shorten)
{
	if (set_days == *days || (set_days < *days && !shorten))
		return;
	*days = set_days;
	known->unsaved = true;
}

static void learn_workspace(
	struct tenancy *tenancy, struct known_workspace *known, const struct workspace_settings *workspace, bool shorten)
{
	struct slice id = slice_of_string(workspace->id);
	const struct tenant *row = trie_get(&tenancy->tables.of[TENANT_WORKSPACE], id);
	bool is_stored = tenancy_stored(tenancy, TENANT_WORKSPACE, id), declared = known->declared || !is_stored;
	const struct tenant *current = trie_get(&tenancy->config->tenants->by_id[TENANT_WORKSPACE], id);
	bool hides_row = row && (is_stored ? current->original != NULL : !workspace->built_in);
	uint64_t hidden_row_ns = hides_row ? (is_stored ? current : row)->meta.updated_ns : known->hidden_row_ns;

	if (!known->exists && known->receipts_days && tenancy->log && tenancy_workspace_has_past(tenancy, id))
		log_say(tenancy->log, LOG_WARN,
			"a workspace takes over the balance and receipts of an earlier one with its id",
			&LOG_TEXT("workspace", id), 1);
	known->unsaved |= !known->exists || known->declared != declared || known->kept_bytes != workspace->kept_bytes ||
			  known->hidden_row_ns != hidden_row_ns;
	known->kept_bytes = workspace->kept_bytes;
	known->hidden_row_ns = hidden_row_ns;
	known->exists = true;
	known->declared = declared;
	learn_days(known, &known->receipts_days, workspace->receipts_days, shorten);
	learn_days(known, &known->audit_days, workspace->audit_days, shorten);
	tenancy->retention.content_just_lowered |= shorten && stored_content_days(workspace) < known->content_days;
	learn_days(known, &known->content_days, stored_content_days(workspace), shorten);
	learn_days(known, &known->longest_content_days, known->content_days, false);
}

void tenancy_retention_learn(struct tenancy *tenancy, bool shorten)
{
	struct tenancy_retention *retention = &tenancy->retention;
	struct tenant_walk walk = tenant_workspaces(tenancy->config->tenants);
	const struct workspace_settings *workspace;
	bool changed = false;

	retention->all_known = true;
	while ((workspace = tenant_walk_next(&walk))) {
		struct slice id = slice_of_string(workspace->id);
		struct known_workspace *known = trie_get(&retention->workspaces, id);

		known = known ? known : know(retention, id);
		if (known)
			learn_workspace(tenancy, known, workspace, shorten);
		if (!known || !tell_tables(tenancy, id, known))
			retention->all_known = false;
	}
	for (const struct trie_entry *at = trie_first(&retention->workspaces); at;
		at = trie_after(&retention->workspaces, at->name)) {
		struct known_workspace *known = at->value;

		if (known->exists && !tenancy_item(tenancy, TENANT_WORKSPACE, at->name)) {
			known->exists = false;
			known->left_ns = tenancy_wall_ns(tenancy);
			known->unsaved = true;
			retention->all_known &= tell_tables(tenancy, at->name, known);
		}
		changed |= known->unsaved;
	}
	if (changed)
		tenancy_retention_save(tenancy);
}

/* ---- the clock ---- */

static void publish_clock(struct tenancy *tenancy)
{
	struct tenancy_retention *retention = &tenancy->retention;
	uint64_t wall_ns = tenancy_wall_ns(tenancy), trusted_ns = trusted_clock_ns(&retention->clock, wall_ns);
	bool ahead = retention->clock.doubted_ns && trusted_ns < wall_ns;

	retention->ahead_s = (wall_ns - trusted_ns) / NS_PER_S;
	store_trust_time(tenancy->store, trusted_ns);
	if (tenancy->log && ahead && !retention->ahead)
		log_say(tenancy->log, LOG_WARN,
			"the clock is ahead of the time that retention trusts, so erasing lags: "
			"set the clock, or confirm its date with POST /admin/retention/sweep",
			&LOG_INT("ahead_s", retention->ahead_s), 1);
	if (tenancy->log && !ahead && retention->ahead)
		log_say(tenancy->log, LOG_INFO, "the clock is trusted again", NULL, 0);
	retention->ahead = ahead;
}

/* Early in a run it is saved more often, so that short runs add up too. */
void tenancy_retention_tick(struct tenancy *tenancy)
{
	struct tenancy_retention *retention = &tenancy->retention;
	uint64_t now_ns = MAX(shard_now_ns(&tenancy->shard), retention->ticked_ns), ran_ns = now_ns - retention->ticked_ns;
	uint64_t saved_after_ns = retention->saved_ns - MIN(retention->started_ns, retention->saved_ns);

	retention->ticked_ns = now_ns;
	retention->since_sweep_ns += ran_ns;
	trusted_clock_advance(&retention->clock, ran_ns, tenancy_wall_ns(tenancy));
	publish_clock(tenancy);
	if (now_ns >= retention->saved_ns + MIN(MAX(saved_after_ns, NS_PER_S), SAVE_NS))
		tenancy_retention_save(tenancy);
}

void tenancy_retention_confirm(struct tenancy *tenancy)
{
	tenancy->retention.clock = (struct trusted_clock){.time_ns = tenancy_wall_ns(tenancy)};
	publish_clock(tenancy);
}

uint64_t tenancy_clock_ahead_s(const struct tenancy *tenancy)
{
	return tenancy->retention.ahead_s;
}
