#include "route/content/cache/in_use.h"

#include <stdlib.h>

void cache_in_use_init(struct cache_in_use *table)
{
	for (unsigned i = 0; i < CACHE_IN_USE_BUCKETS; i++)
		list_init(&table->buckets[i]);
}

/* Compares bytes, since a key's entry may have been replaced. Different entries differ early, in their timestamp. */
static struct cache_copy *find(struct list *bucket, struct slice value)
{
	list_for_each (copy, bucket, struct cache_copy, link)
		if (slice_equal(copy->value, value))
			return copy;
	return NULL;
}

static struct cache_copy *make(struct cache_in_use *table, struct slice value, char **block)
{
	struct cache_copy *copy = malloc(sizeof(*copy) + (block ? 0 : value.size));

	if (!copy)
		return NULL;
	*copy = (struct cache_copy){.value = value, .table = table};
	if (block) {
		copy->block = *block;
		*block = NULL;
	} else {
		copy->value.data = memcpy(copy + 1, value.data, value.size);
	}
	metric_add(&table->bytes, value.size);
	return copy;
}

struct cache_copy *cache_copy_hold(
	struct cache_in_use *table, const struct cache_key *key, struct slice value, char **block)
{
	struct list *bucket = &table->buckets[cache_key_word(key, KEY_WORD_MEMORY) % CACHE_IN_USE_BUCKETS];
	struct cache_copy *copy = find(bucket, value);

	if (!copy) {
		copy = make(table, value, block);
		if (!copy)
			return NULL;
		list_append(bucket, &copy->link);
	}
	copy->reader_count++;
	return copy;
}

void cache_copy_release(struct cache_copy *copy)
{
	if (!copy || --copy->reader_count)
		return;
	list_remove(&copy->link);
	metric_add(&copy->table->bytes, -(uint64_t)copy->value.size);
	explicit_bzero((char *)(uintptr_t)copy->value.data, copy->value.size);
	free(copy->block);
	free(copy);
}
