#include "route/settings/changes.h"

#include <stdio.h>
#include <stdlib.h>
#include <xxhash.h>

/* Order counts in a list and not in a map. The tree's depth and weight are bounded. */
static uint64_t hash_node(const struct config_node *node, uint64_t seed)
{
	uint64_t hash = node->kind;

	if (node->kind == CONFIG_SCALAR)
		return XXH64(node->text.data, node->text.size, seed);
	for (const struct config_entry *entry = node->first; entry; entry = entry->next)
		hash += hash_node(entry->value, entry->key ? hash_node(entry->key, 0) : hash);
	return XXH64(&hash, sizeof(hash), seed);
}

static const char *member_text(const struct config_node *node, const char *name)
{
	const struct config_node *member = config_member(node, name);

	return config_is_null(member) ? NULL : member->text.data;
}

/* A key's name is unique only within its workspace. A listener has no name, so its number is used. */
static void print_path(char *path, size_t bytes, const char *section, const struct config_entry *entry, unsigned number)
{
	const char *id = entry->key ? entry->key->text.data : member_text(entry->value, "id");
	const char *name = member_text(entry->value, "name"), *workspace = member_text(entry->value, "workspace");

	if (!id && !name)
		snprintf(path, bytes, "%s.%u", section, number);
	else if (!id && workspace)
		snprintf(path, bytes, "%s.%s/%s", section, workspace, name);
	else
		snprintf(path, bytes, "%s.%s", section, id ? id : name);
}

static void add_part(struct settings_outline *outline, const char *path, const struct config_node *node, unsigned line,
	struct config_memory *memory)
{
	const char *copy = config_is_null(node) ? NULL : config_copy(memory, slice_of_string(path));

	if (copy)
		outline->parts[outline->count++] = (struct outline_part){copy, hash_node(node, 0), line};
}

static int compare_parts(const void *a, const void *b)
{
	return strcmp(((const struct outline_part *)a)->path, ((const struct outline_part *)b)->path);
}

struct settings_outline settings_outline_make(const struct config_node *root, struct config_memory *memory)
{
	struct settings_outline outline = {.count = 0};
	size_t capacity = root->count;
	char path[256];

	for (const struct config_entry *section = root->first; section; section = section->next)
		capacity += section->value->count;
	outline.parts = config_alloc(memory, capacity, sizeof(*outline.parts));
	if (!outline.parts)
		return outline;
	for (const struct config_entry *section = root->first; section; section = section->next) {
		unsigned number = 0;

		if (section->value->kind == CONFIG_SCALAR)
			add_part(&outline, section->key->text.data, section->value, section->key->line, memory);
		for (const struct config_entry *entry = section->value->first; entry; entry = entry->next) {
			print_path(path, sizeof(path), section->key->text.data, entry, ++number);
			add_part(&outline, path, entry->value, section->key->line, memory);
		}
	}
	qsort(outline.parts, outline.count, sizeof(*outline.parts), compare_parts);
	return outline;
}

void settings_changes(const struct settings_outline *before, const struct settings_outline *after,
	settings_tell_change *tell, void *context)
{
	for (unsigned i = 0, j = 0; i < before->count || j < after->count;) {
		const struct outline_part *old = before->parts + i, *now = after->parts + j;
		int order = i == before->count ? 1 : j == after->count ? -1 : compare_parts(old, now);

		if (order < 0)
			tell(context, old->path, "removed");
		else if (order > 0)
			tell(context, now->path, "added");
		else if (old->hash != now->hash)
			tell(context, now->path, "changed");
		i += order <= 0;
		j += order >= 0;
	}
}
