/*
 * Assembles what a row inherits. The most recently requested histories stay in memory, so that the next turn of a
 * conversation reads one more row, and not all earlier ones.
 */
#include "store/vault/internal.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

enum { HISTORY_BYTES_MAX = 32 << 20 }; /* for all histories, not counting the newest */

static struct history *slot_of(struct vault *vault, uint64_t serial)
{
	return &vault->histories[serial % HISTORY_SLOTS];
}

static void empty(struct vault *vault, struct history *slot)
{
	if (!slot->serial)
		return;
	assert(vault->history_bytes >= slot->size);
	vault->history_bytes -= slot->size;
	sealed_free(slot->bytes, slot->size);
	*slot = (struct history){0};
}

void history_forget(struct vault *vault, uint64_t serial)
{
	if (slot_of(vault, serial)->serial == serial)
		empty(vault, slot_of(vault, serial));
}

void history_forget_all(struct vault *vault)
{
	for (unsigned i = 0; i < HISTORY_SLOTS; i++)
		empty(vault, &vault->histories[i]);
	assert(vault->history_bytes == 0);
}

static void remember(struct vault *vault, struct history history)
{
	assert(history.serial); /* its slot would count as empty, and its bytes never be freed */
	empty(vault, slot_of(vault, history.serial));
	while (vault->history_bytes > HISTORY_BYTES_MAX)
		empty(vault, slot_of(vault, vault->history_hand++));
	*slot_of(vault, history.serial) = history;
	vault->history_bytes += history.size;
}

/* Reads the parent even if it has expired. */
static int copy_piece(struct vault *vault, const struct vault_entry *child, const struct vault_entry *parent, char *to)
{
	size_t size;
	char *value;
	int rc = sealed_read(vault->options.keys, vault->kv, entry_key(parent), 0, &value, &size);

	if (rc < 0)
		return rc;
	if ((uint64_t)child->offset + child->size <= size) {
		memcpy(to, value + child->offset, child->size);
		to[child->size] = ',';
	} else {
		rc = -EBADMSG;
	}
	sealed_free(value, size);
	return rc;
}

/* Fills `bytes` from the end, back to the first ancestor whose history is cached. */
static int fill(struct vault *vault, struct vault_entry entry, char *bytes)
{
	while (entry.inherited_bytes) {
		const struct history *known = slot_of(vault, entry.serial);
		struct vault_entry parent;
		int rc;

		if (known->serial == entry.serial && known->size == entry.inherited_bytes) {
			if (bytes != known->bytes)
				memcpy(bytes, known->bytes, known->size);
			return 0;
		}
		rc = entry_read_parent(vault, &entry, &parent);
		if (rc == 0 && (uint64_t)parent.inherited_bytes + entry.size + 1 != entry.inherited_bytes)
			rc = -EBADMSG;
		if (rc == 0)
			rc = copy_piece(vault, &entry, &parent, bytes + parent.inherited_bytes);
		if (rc < 0)
			return rc;
		entry = parent;
	}
	return 0;
}

static size_t capacity_for(size_t size)
{
	size_t capacity = 1;

	while (capacity < size)
		capacity *= 2;
	return capacity;
}

/* A history takes over its parent's memory where that has room, so that a turn copies only what is new. */
static char *memory_for(const struct vault_entry *entry, const struct history *parent)
{
	size_t capacity = capacity_for(entry->inherited_bytes);

	return parent->serial == entry->parent_serial && capacity_for(parent->size) == capacity ? parent->bytes
												: malloc(capacity);
}

int history_of(struct vault *vault, const struct vault_entry *entry, struct slice *inherited)
{
	struct history *parent = slot_of(vault, entry->parent_serial);
	struct history history = {entry->serial, memory_for(entry, parent), entry->inherited_bytes};
	int rc = history.bytes ? fill(vault, *entry, history.bytes) : -ENOMEM;

	if (history.bytes == parent->bytes) {
		assert(vault->history_bytes >= parent->size);
		vault->history_bytes -= parent->size;
		*parent = (struct history){0};
	}
	if (rc < 0) {
		sealed_free(history.bytes, history.size);
		return rc;
	}
	history_forget(vault, entry->parent_serial); /* few conversations branch */
	remember(vault, history);
	*inherited = slice_of(history.bytes, history.size);
	return 0;
}
