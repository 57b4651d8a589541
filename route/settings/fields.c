#include "route/settings/fields.h"

#include "route/settings/tables.h"

#include <stdio.h>
#include <xxhash.h>

enum { PATH_BYTES = 128 };

static uint64_t hash_text(const struct config_node *scalar, uint64_t seed)
{
	struct slice text = scalar->replaced || scalar->unset ? SLICE("${}") : scalar->text;

	return XXH64(text.data, text.size, seed);
}

/* `place` is a hash of where the value stands, so order counts in a list and not in a map. */
static void add_value(struct field_digest *digest, const struct config_node *node, uint64_t place)
{
	digest->hash += hash_text(node, place);
	digest->has_variable |= node->replaced;
	for (const struct config_entry *entry = node->first; entry; entry = entry->next)
		add_value(digest, entry->value, entry->key ? hash_text(entry->key, place) : ++place);
}

/* An item that has a name may move within its list. */
static uint64_t place_of(const struct config_entry *item, unsigned number, uint64_t list_place)
{
	static const char *const names[] = {"id", "name", "slug", "workspace"};
	uint64_t place = item->key ? hash_text(item->key, list_place) : list_place;

	for (size_t i = 0; i < countof(names); i++) {
		const struct config_node *name = config_member(item->value, names[i]);

		if (name)
			place = hash_text(name, place);
	}
	return place == list_place ? XXH64(&number, sizeof(number), place) : place;
}

static void add_map(struct field_digest *digest, const struct schema *schema, const struct config_node *map,
	uint64_t place, struct config_memory *memory)
{
	if (!digest->members)
		digest->members = config_alloc(memory, schema->count, sizeof(*digest->members));
	for (unsigned i = 0; digest->members && i < schema->count; i++) {
		const struct schema_field *field = &schema->fields[i];
		const struct config_node *value = config_member(map, field->name);
		struct field_digest *member = &digest->members[i];
		unsigned number = 0;

		if (field->secret || !value || (config_is_null(value) && !value->replaced))
			continue;
		if (!field->object)
			add_value(member, value, place);
		else if (field->type == SCHEMA_OBJECT)
			add_map(member, field->object, value, place, memory);
		else
			for (const struct config_entry *item = value->first; item; item = item->next)
				add_map(member, field->object, item->value, place_of(item, number++, place), memory);
	}
}

struct field_digest settings_digest_make(const struct config_node *root, struct config_memory *memory)
{
	struct field_digest digest = {0};

	add_map(&digest, &settings_schema, root, 0, memory);
	return digest;
}

static void compare(const struct schema *schema, const char *parent, const struct field_digest *before,
	const struct field_digest *after, settings_tell_field *tell, void *context)
{
	static const struct field_digest absent;

	for (unsigned i = 0; i < schema->count; i++) {
		const struct schema_field *field = &schema->fields[i];
		const struct field_digest *old = before->members ? &before->members[i] : &absent;
		const struct field_digest *now = after->members ? &after->members[i] : &absent;
		char path[PATH_BYTES];

		snprintf(path, sizeof(path), "%.80s%s%.40s", parent, *parent ? "." : "", field->name);
		if (old->members || now->members)
			compare(field->object, path, old, now, tell, context);
		else if (old->hash != now->hash || now->has_variable)
			tell(context, path, old->hash != now->hash, now->has_variable);
	}
}

void settings_compare_fields(
	const struct settings *before, const struct settings *after, settings_tell_field *tell, void *context)
{
	compare(&settings_schema, "", settings_digest(before), settings_digest(after), tell, context);
}
