#include "route/control/tenancy/replication/shared_carry.h"

#include "route/control/tenancy/edits/carry.h"
#include "route/settings/written.h"

#include <errno.h>
#include <stdlib.h>

enum { EPOCH_SHIFT = 32, EPOCH_DIGITS = 10 };

/* A field that does not fit leaves a new node with more of the stored settings, and never with fewer. */
static bool merge_field(struct batch_item *item, struct object_field field)
{
	int rc = object_merge_fields(&item->object, 0, false, &field, 1);

	item->store_had_more |= rc > 0;
	return rc != -ENOMEM;
}

static bool write_field(struct batch_item *item, struct slice row, struct slice paths)
{
	const struct object_field field = object_field(object_bytes(&item->object), row);

	return slice_equal(field.value, paths) || merge_field(item, (struct object_field){row, field.stamp + 1, paths});
}

static bool share(struct tenancy *tenancy, struct batch_item *item, struct slice row, struct slice written)
{
	const struct slice own = history_get(&tenancy->tables, row);
	const struct slice shared = object_field(object_bytes(&item->object), row).value;
	struct text removed = text_over(malloc(own.size + 1), own.size + 1);
	struct text all = text_over(malloc(shared.size + own.size + 1), shared.size + own.size + 1);
	bool good = removed.data && all.data;

	if (good) {
		written_add_others(&removed, own, written);
		text_add(&all, shared);
		written_add_others(&all, text_slice(&removed), shared);
		good = carry_add_paths(tenancy, row, shared) &&
		       (!carry_find(tenancy->tables.of, row) || write_field(item, row, text_slice(&all)));
	}
	free(removed.data);
	free(all.data);
	return good;
}

static uint64_t shared_epoch(const struct batch_item *item, struct slice row)
{
	return object_field(object_bytes(&item->object), row).stamp >> EPOCH_SHIFT;
}

/* A new declaration belongs to the present epoch, and one from before the upgrade to the first. */
static uint64_t own_epoch(const struct tenancy *tenancy, const struct batch_item *item, struct slice row)
{
	char memory[RECORD_ID_BYTES_MAX];
	struct slice stored = history_get(&tenancy->tables, carry_epoch_row(memory, row));
	uint64_t epoch;

	if (stored.data && slice_decimal(slice_cut(&stored, '\n'), EPOCH_DIGITS, &epoch))
		return epoch;
	return written_has(history_get(&tenancy->tables, row), SLICE(CARRY_NOTHING)) ? 0 : shared_epoch(item, row);
}

static bool remember_epoch(struct tenancy *tenancy, struct slice row, uint64_t epoch, struct slice doubtful)
{
	char memory[RECORD_ID_BYTES_MAX];
	const size_t bytes = EPOCH_DIGITS + doubtful.size + 2;
	struct text value = text_over(malloc(bytes), bytes);
	bool good;

	if (!value.data)
		return false;
	text_append(&value, epoch, "\n", doubtful);
	good = history_set(tenancy, carry_epoch_row(memory, row), text_slice(&value));
	free(value.data);
	return good;
}

/* Sets *outdated if a field now stops or starts carrying over. */
static bool exchange_row(struct tenancy *tenancy, struct batch_item *item, const struct trie_entry *row, bool *outdated)
{
	const struct settings_ref *latest = tenancy->change.config ? tenancy->change.config : tenancy->config;
	const struct slice written = carry_written(carry_find(latest->tenants->by_id, row->name));
	char memory[RECORD_ID_BYTES_MAX];
	const struct slice epoch_row = carry_epoch_row(memory, row->name);
	struct slice own = slice_of_string(row->value);
	const bool ended = slice_starts_with(own, SLICE(CARRY_ENDED "\n"));
	const uint64_t epoch = own_epoch(tenancy, item, row->name) + ended, shared = shared_epoch(item, row->name);
	bool good = true;

	if (epoch > shared && !merge_field(item, (struct object_field){row->name, epoch << EPOCH_SHIFT, SLICE("")}))
		return false;
	if (!written.data)
		return !ended ||
		       (history_set(tenancy, row->name, SLICE_NONE) && history_set(tenancy, epoch_row, SLICE_NONE));
	if (ended)
		slice_cut(&own, '\n');
	if (epoch < shared) {
		good = history_set(tenancy, row->name, SLICE("")) &&
		       remember_epoch(tenancy, row->name, shared, written);
		*outdated = true;
	} else if (ended || !history_get(&tenancy->tables, epoch_row).data) {
		good = history_set(tenancy, row->name, own) && remember_epoch(tenancy, row->name, epoch, SLICE(""));
	}
	if (!good || !share(tenancy, item, row->name, written))
		return false;
	*outdated |= history_get(&tenancy->tables, row->name).size > own.size;
	return true;
}

int shared_carry_exchange(struct tenancy *tenancy, struct batch_item *item)
{
	const struct slice prefix = slice_of(&(char){HISTORY_CARRY}, 1);
	struct trie before = trie_share(&tenancy->tables.history);
	bool good = true, outdated = false;

	for (const struct trie_entry *at = history_next(&before, prefix, prefix); good && at;
		at = history_next(&before, prefix, at->name))
		good = exchange_row(tenancy, item, at, &outdated);
	trie_fini(&before);
	return good && (!outdated || tenancy_index_again(tenancy)) ? 0 : -ENOMEM;
}
