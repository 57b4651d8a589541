#include "route/content/guardrails/placeholders.h"

#include <errno.h>

#include <xxhash.h>

enum { SIZE_BYTES = 2 };

static uint32_t hash_of(const struct placeholders *map, struct slice text)
{
	return (uint32_t)XXH3_64bits_withSeed(text.data, text.size, map->seed);
}

static struct placeholder **bucket_of(const struct placeholders *map, enum placeholder_side side, uint32_t hash)
{
	return &map->buckets[hash & (map->bucket_count - 1)][side];
}

const struct placeholder *placeholder_find(
	const struct placeholders *map, enum placeholder_side side, struct slice text)
{
	const struct placeholder *alias = NULL;
	uint32_t hash;

	if (!map->count)
		return NULL;
	hash = hash_of(map, text);
	for (const struct placeholder *entry = *bucket_of(map, side, hash); entry; entry = entry->in_bucket[side]) {
		if (entry->hashes[side] != hash || !slice_equal(entry->text[side], text))
			continue;
		if (!entry->is_alias)
			return entry;
		alias = entry;
	}
	return alias;
}

static void enter(struct placeholders *map, struct placeholder *entry)
{
	for (unsigned side = 0; side < PLACEHOLDER_SIDES; side++) {
		struct placeholder **bucket = bucket_of(map, side, entry->hashes[side]);

		entry->in_bucket[side] = *bucket;
		*bucket = entry;
	}
}

/* At most half of the buckets are in use, since each step along a chain may wait for memory. */
static bool grow(struct placeholders *map)
{
	size_t count = map->count ? 8 * map->count : 8;
	void *buckets = arena_zalloc(map->arena, count * sizeof(*map->buckets));

	if (!buckets)
		return false;
	map->buckets = buckets;
	map->bucket_count = count;
	for (struct placeholder *entry = map->latest; entry; entry = entry->earlier)
		enter(map, entry);
	return true;
}

struct placeholder *placeholder_add(struct placeholders *map, struct slice name, struct slice value)
{
	struct placeholder *entry = arena_alloc(map->arena, sizeof(*entry) + name.size + value.size + 2);
	struct text texts;

	if (!entry || (map->count == map->bucket_count / 2 && !grow(map)))
		return NULL;
	texts = text_over((char *)(entry + 1), name.size + value.size + 2);
	text_append(&texts, name, slice_of("", 1), value, slice_of("", 1));
	*entry = (struct placeholder){
		.text = {slice_of(texts.data, name.size), slice_of(texts.data + name.size + 1, value.size)},
		.hashes = {hash_of(map, name), hash_of(map, value)},
		.earlier = map->latest};
	enter(map, entry);
	map->latest = entry;
	map->count++;
	return entry;
}

void placeholders_truncate(struct placeholders *map, size_t count)
{
	for (; map->count > count; map->count--, map->latest = map->latest->earlier) {
		for (unsigned side = 0; side < PLACEHOLDER_SIDES; side++) {
			struct placeholder **link = bucket_of(map, side, map->latest->hashes[side]);

			while (*link != map->latest)
				link = &(*link)->in_bucket[side];
			*link = map->latest->in_bucket[side];
		}
	}
}

static size_t row_bytes(const struct placeholder *entry)
{
	if (entry->is_alias)
		return 0;
	return 2 * SIZE_BYTES + entry->text[PLACEHOLDER_NAME].size + entry->text[PLACEHOLDER_VALUE].size;
}

uint32_t placeholders_row_offset(const struct placeholders *map)
{
	size_t size = 0;

	for (const struct placeholder *entry = map->latest; entry; entry = entry->earlier)
		size += row_bytes(entry);
	return size <= PLACEHOLDERS_ROW_BYTES_MAX ? 0 : (uint32_t)map->count;
}

/* The row is filled from its end, so that the oldest entry comes first. */
struct slice placeholders_write(const struct placeholders *map)
{
	const struct placeholder *entry;
	size_t size = 0;
	char *row;

	for (entry = map->latest; entry && size + row_bytes(entry) <= PLACEHOLDERS_ROW_BYTES_MAX;
		entry = entry->earlier)
		size += row_bytes(entry);
	row = arena_alloc(map->arena, size + 1);
	entry = map->latest;
	for (size_t at = size; row && at; at -= row_bytes(entry), entry = entry->earlier) {
		struct text text = text_over(row + at - row_bytes(entry), row_bytes(entry));

		for (unsigned side = 0; side < PLACEHOLDER_SIDES && !entry->is_alias; side++) {
			text_char(&text, (char)(entry->text[side].size >> 8));
			text_char(&text, (char)entry->text[side].size);
			text_add(&text, entry->text[side]);
		}
	}
	return slice_of(row, size);
}

static bool take_text(struct slice *row, struct slice *text)
{
	if (row->size < SIZE_BYTES)
		return false;
	*text = slice_of(row->data + SIZE_BYTES, (size_t)(uint8_t)row->data[0] << 8 | (uint8_t)row->data[1]);
	if (text->size > row->size - SIZE_BYTES)
		return false;
	*row = slice_after(*row, SIZE_BYTES + text->size);
	return true;
}

int placeholders_read(struct placeholders *map, struct slice row)
{
	while (row.size) {
		struct slice name, value;

		if (!take_text(&row, &name) || !take_text(&row, &value))
			return -EBADMSG;
		if (!placeholder_add(map, name, value))
			return -ENOMEM;
	}
	return 0;
}
