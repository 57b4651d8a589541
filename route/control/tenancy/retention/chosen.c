#include "route/control/tenancy/retention/chosen.h"

#include <stdlib.h>
#include <sys/param.h>

/* Earlier releases recorded this as their default quota, so only a larger one is known to have been chosen. */
#define PLAIN_KEPT_BYTES (UINT64_C(1) << 30)

struct chosen_retention chosen_retention_max(struct chosen_retention a, struct chosen_retention b)
{
	return (struct chosen_retention){MAX(a.receipts_days, b.receipts_days), MAX(a.kept_bytes, b.kept_bytes),
		MAX(a.hidden_row_ns, b.hidden_row_ns)};
}

struct retention_history chosen_retention_history(const struct tenant_tables *tables, struct slice id)
{
	const struct retention_history *history = trie_get(&tables->retentions, id);

	return history ? *history : (struct retention_history){0};
}

bool chosen_retention_put_history(
	struct tenant_tables *tables, struct slice id, const struct retention_history *history)
{
	const struct retention_history *old = trie_get(&tables->retentions, id);
	struct retention_history *copy;

	if (old && memcmp(old, history, sizeof(*history)) == 0)
		return true;
	copy = malloc(sizeof(*copy));
	if (!copy)
		return false;
	*copy = *history;
	return trie_put(&tables->retentions, id, copy, free);
}

bool chosen_retention_put(struct tenant_tables *tables, struct slice id, struct chosen_retention chosen)
{
	struct retention_history history = chosen_retention_history(tables, id);

	history.own = chosen;
	history.peak = chosen_retention_max(history.peak, chosen);
	return chosen_retention_put_history(tables, id, &history);
}

/*
 * Returns the longest retention that is known for the workspace. The stored row counts too, because a node may get it
 * from its cluster when the file already hides it.
 */
struct chosen_retention chosen_retention_find(const struct tenant_tables *tables, struct slice id)
{
	const struct retention_history history = chosen_retention_history(tables, id);
	const struct tenant *row = trie_get(&tables->of[TENANT_WORKSPACE], id);
	struct chosen_retention chosen = chosen_retention_max(history.own, history.shared);

	if (row) {
		chosen.receipts_days = MAX(chosen.receipts_days, row->item.workspace.receipts_days);
		chosen.kept_bytes = MAX(chosen.kept_bytes, row->item.workspace.kept_bytes);
	}
	return chosen;
}

void chosen_retention_inherit(const struct tenant_tables *tables, struct slice id, struct workspace_settings *workspace)
{
	const struct chosen_retention chosen = chosen_retention_find(tables, id);

	if (!workspace->has_receipts_days)
		workspace->receipts_days = MAX(workspace->receipts_days, (uint32_t)chosen.receipts_days);
	if (!workspace->has_kept_bytes && chosen.kept_bytes > PLAIN_KEPT_BYTES)
		workspace->kept_bytes = MAX(workspace->kept_bytes, chosen.kept_bytes);
}

static uint64_t default_of(struct slice name)
{
	return strtoull(
		schema_find(schema_find(tenant_shapes[TENANT_WORKSPACE].schema, SLICE("retention"))->object, name)
			->fallback,
		NULL, 10);
}

bool chosen_retention_is_long(struct chosen_retention chosen)
{
	return chosen.receipts_days > default_of(SLICE("receipts_days")) || chosen.kept_bytes > PLAIN_KEPT_BYTES;
}

/*
 * Returns the workspace, or a copy that keeps its earlier, longer retention in place of a default; NULL if memory is
 * out. A stored row does not say whether a value that equals the default was chosen. Such a value counts as unset when
 * the row applies again because the file no longer declares the workspace. It counts as chosen once an admin has
 * changed the row at a node that knew the longer retention.
 */
struct tenant *chosen_retention_apply(const struct tenant_tables *tables, struct tenant *workspace)
{
	const struct chosen_retention chosen = chosen_retention_find(tables, slice_of_string(workspace->id));
	const struct workspace_settings *own = &workspace->item.workspace;
	const struct retention_history history = chosen_retention_history(tables, slice_of_string(workspace->id));
	bool has_returned = history.own.hidden_row_ns == workspace->meta.updated_ns ||
			    history.shared.hidden_row_ns == workspace->meta.updated_ns;
	bool days_unset = workspace->declared
				  ? !own->has_receipts_days
				  : has_returned && own->receipts_days == default_of(SLICE("receipts_days"));
	bool bytes_unset = workspace->declared
				   ? !own->has_kept_bytes
				   : has_returned && (!own->has_kept_bytes || own->kept_bytes == PLAIN_KEPT_BYTES);
	bool keeps_days = days_unset && chosen.receipts_days > own->receipts_days;
	bool keeps_bytes = bytes_unset && chosen.kept_bytes > MAX(own->kept_bytes, PLAIN_KEPT_BYTES);
	uint64_t left_ns = workspace->declared ? history.left_ns : 0; /* a stored one has a date of its own */
	struct tenant *copy;

	if (!keeps_days && !keeps_bytes && !left_ns)
		return tenant_borrow(workspace);
	copy = tenant_of_declared(TENANT_WORKSPACE, own);
	if (!copy)
		return NULL;
	copy->declared = workspace->declared;
	copy->meta = workspace->meta;
	copy->original = tenant_borrow(workspace);
	copy->item.workspace.left_ns = left_ns;
	if (keeps_days)
		copy->item.workspace.receipts_days = (uint32_t)chosen.receipts_days;
	if (keeps_bytes)
		copy->item.workspace.kept_bytes = chosen.kept_bytes;
	return copy;
}
