#include "route/control/tenancy/replication/shared_carry.h"

#include "route/control/tenancy/edits/carry.h"
#include "route/settings/written.h"

#include <errno.h>

constexpr unsigned EPOCH_SHIFT = 32;

/* A field that does not fit leaves a new node with more of the stored settings, and never with fewer. */
static bool merge_field(struct batch_item *item, struct object_field field)
{
	int rc = object_merge_fields(&item->object, 0, false, &field, 1);

	item->store_had_more |= rc > 0;
	return rc != -ENOMEM;
}

static bool share_row(struct tenancy *tenancy, struct batch_item *item, const struct trie_entry *row)
{
	const uint64_t stamp = object_field(object_bytes(&item->object), row->name).stamp;
	struct slice paths = slice_of_string(row->value);

	if (slice_equal(slice_cut(&paths, '\n'), SLICE(CARRY_FIXED)))
		return stamp || merge_field(item, (struct object_field){row->name, 1, paths});
	if (!written_has(slice_of_string(row->value), SLICE(CARRY_ENDED)))
		return true;
	return merge_field(item,
		       (struct object_field){row->name, ((stamp >> EPOCH_SHIFT) + 1) << EPOCH_SHIFT, SLICE("")}) &&
	       history_set(tenancy, row->name, SLICE_NONE);
}

/* Sets *outdated if a field now stops or starts carrying over. */
static bool follow_field(struct tenancy *tenancy, struct object_field field, bool *outdated)
{
	const struct settings_ref *latest = tenancy->change.config ? tenancy->change.config : tenancy->config;
	struct slice own = history_get(&tenancy->tables, field.name);

	slice_cut(&own, '\n');
	if (slice_equal(own, field.value) || !carry_written(carry_find(latest->tenants->by_id, field.name)).data)
		return true;
	*outdated = true;
	return carry_set_dropped(tenancy, field.name, field.value, SLICE(""));
}

int shared_carry_exchange(struct tenancy *tenancy, struct batch_item *item)
{
	const struct slice prefix = slice_of(&(char){HISTORY_CARRY}, 1);
	struct trie before = trie_share(&tenancy->tables.history);
	bool good = true, outdated = false;
	struct object_field field;

	for (const struct trie_entry *at = history_next(&before, prefix, prefix); good && at;
		at = history_next(&before, prefix, at->name))
		good = share_row(tenancy, item, at);
	trie_fini(&before);
	for (struct object_view view = object_view(object_bytes(&item->object));
		good && object_next_field(&view, &field);)
		good = follow_field(tenancy, field, &outdated);
	return good && (!outdated || tenancy_index_again(tenancy)) ? 0 : -ENOMEM;
}
