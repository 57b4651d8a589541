/* The ledger and receipts identify a workspace only by its id. So they are neither abandoned nor inherited unless the
 * request forces it. */
#include "route/control/tenancy/draft.h"

#include "store/ledger.h"
#include "store/scan/scan.h"

#define COMMIT_WAIT_NS (10 * NS_PER_S)

static bool has_revoked_key(const struct tenancy *tenancy, struct slice id, uint64_t since_ns)
{
	struct tenant_walk walk = tenant_members(tenancy->config->tenants, TENANT_KEY, TENANT_WORKSPACE, id);
	const struct key_settings *key;

	while ((key = tenant_walk_next(&walk)))
		if (key->revoked_at_ns > since_ns)
			return true;
	return false;
}

/*
 * Whether receipts or a ledger may exist under this workspace's id. A failed read counts as a past. Other nodes may
 * have receipts of any workspace that could have had calls.
 */
bool tenancy_workspace_has_past(const struct tenancy *tenancy, struct slice id)
{
	const struct known_workspace *known = trie_get(&tenancy->retention.workspaces, id);
	struct ledger_state ledger;
	struct counter total = {0};

	if (store_counts(tenancy->store).journal_used_bytes &&
		has_revoked_key(tenancy, id, tenancy_wall_ns(tenancy) - COMMIT_WAIT_NS))
		return true; /* its last receipts may not be counted yet */
	if (ledger_state(tenancy->store, id, &ledger) < 0 || ledger.number ||
		scan_total(tenancy->store, (struct scan_counter){COUNTER_WORKSPACE, id, SLICE("")}, &total) < 0 ||
		total.receipts ||
		ledger_has_recent_calls(tenancy->store, id, (uint32_t)(tenancy_wall_ns(tenancy) / NS_PER_DAY)))
		return true;
	return tenancy->replicator && ((known && known->declared) || has_revoked_key(tenancy, id, 0));
}

bool draft_may_take_workspace_id(struct draft *d, const char *id)
{
	if (draft_is_forced(d) || !tenancy_workspace_has_past(d->tenancy, slice_of_string(id)))
		return true;
	return draft_refuse(d, 409, SLICE("id_was_used"), "id",
		"An earlier workspace \"%s\" may have left a ledger or receipts. Choose another id, or add ?force=true "
		"to take "
		"them over.",
		id);
}

/*
 * Refuses to delete a workspace that has a balance. In a cluster, the balance does not subtract what other nodes have
 * spent.
 */
bool draft_may_delete_workspace(struct draft *d, const char *id)
{
	const struct store *store = d->tenancy->store;
	struct ledger_state ledger;
	char memory[32] = "";
	struct text usd = text_over(memory, sizeof(memory) - 1);
	int64_t left_nusd;

	if (draft_is_forced(d) || strcmp(id, "default") == 0) /* `default` only loses its settings */
		return true;
	if (ledger_state(store, slice_of_string(id), &ledger) < 0)
		return draft_refuse(d, 503, SLICE("store_not_writable"), NULL,
			"The gateway cannot read this workspace's balance; nothing was changed. Try again in a "
			"moment.");
	left_nusd = ledger.credit_nusd - store_total_nusd(store, COUNTER_HOSTED, slice_of_string(id), SLICE(""));
	if (left_nusd <= 0)
		return true;
	text_usd(&usd, left_nusd);
	return draft_refuse(d, 409, SLICE("balance_left"), NULL,
		"This workspace has a balance of %s%s USD. Add ?force=true to delete it anyway.",
		d->tenancy->replicator ? "up to " : "", memory);
}
