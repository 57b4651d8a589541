/* The walk over a map's table: unknown names, then each field by its type, given or not. */
#include "core/schema.h"

#include "core/config_json.h"

#include "core/nearest.h"
#include "core/text.h"
#include "core/schema_value.h"

#include <assert.h>

static void *at(void *base, size_t offset)
{
	return (char *)base + offset;
}

static void store_count(const struct schema_field *field, void *base, unsigned count)
{
	*(unsigned *)at(base, field->count_offset) = count;
}

enum { FIELD_LIST_BYTES = 360 }; /* leaves room in a complaint */

static const char *list_fields(const struct schema *schema, char zeroed[static FIELD_LIST_BYTES])
{
	struct text list = text_over(zeroed, FIELD_LIST_BYTES - 1);

	for (unsigned i = 0; i < schema->count; i++) {
		if (schema->fields[i].refusal || schema->fields[i].former)
			continue;
		text_string(&list, list.size ? ", " : "");
		if (list.size + strlen(schema->fields[i].name) + sizeof(", ...") > FIELD_LIST_BYTES) {
			text_literal(&list, "...");
			break;
		}
		text_string(&list, schema->fields[i].name);
	}
	return zeroed;
}

static void complain_of_unknown(struct schema_walk *walk, const struct schema *schema, const struct config_node *key)
{
	struct nearest nearest;
	unsigned i;

	nearest_begin(&nearest, key->text);
	for (i = 0; i < schema->count; i++)
		if (!schema->fields[i].former)
			nearest_offer(&nearest, schema->fields[i].name);
	if (nearest.best)
		config_complain(walk->errors, key->line, key->column, "unknown field \"%.64s\" (did you mean \"%s\"?)",
			key->text.data, nearest.best);
	else
		config_complain(walk->errors, key->line, key->column, "unknown field \"%.64s\" (expected one of %s)",
			key->text.data, list_fields(schema, (char[FIELD_LIST_BYTES]){0}));
}

const struct schema_field *schema_find(const struct schema *schema, struct slice name)
{
	for (unsigned i = 0; i < schema->count; i++)
		if (slice_equal(slice_of_string(schema->fields[i].name), name))
			return &schema->fields[i];
	return NULL;
}

bool schema_has_auto(const struct schema_field *field)
{
	return field->type >= SCHEMA_BOOL && field->type <= SCHEMA_DECIMAL && field->fallback &&
	       strcmp(field->fallback, SCHEMA_AUTO) == 0;
}

bool schema_says_auto(const struct schema_field *field, const struct config_node *node)
{
	return node->kind == CONFIG_SCALAR && slice_equal(node->text, SLICE(SCHEMA_AUTO)) && schema_has_auto(field);
}

bool schema_is_stored(const struct schema_walk *walk, const struct config_node *node)
{
	return walk->stored || (node && walk->stored_after_line && node->line > walk->stored_after_line);
}

/* Container tools turn an unset variable into a blank one, which would lift a restriction without a word. */
static bool complain_if_blank(
	struct schema_walk *walk, const struct schema_field *field, const struct config_node *node)
{
	if (!walk->restricts || !node || !node->blank)
		return false;
	config_complain(walk->errors, node->line, node->column,
		"%s: environment variable %s is blank (expected a value, or ${%s:-} for none on purpose)", field->name,
		node->blank, node->blank);
	return true;
}

/* `${VAR:-}` also says "none" in quotes, which it needs inside braces and brackets. */
static bool is_none_on_purpose(const struct schema_walk *walk, const struct config_node *node)
{
	return walk->restricts && node->replaced && node->text.size == 0;
}

static void add_string(struct schema_walk *walk, struct strings *strings, struct slice text)
{
	char *copy = config_copy(walk->memory, text);

	if (copy && strings->list)
		strings->list[strings->count++] = copy;
}

static void set_flag(const struct schema_field *field, uint32_t *flags, struct slice name)
{
	unsigned i;

	for (i = 0; field->names[i]; i++)
		if (slice_equal(slice_of_string(field->names[i]), name))
			*flags |= UINT32_C(1) << i;
}

/* One word of a FLAGS or STRINGS. */
static void add_word(struct schema_walk *walk, const struct schema_field *field, void *place, struct slice word)
{
	if (field->type == SCHEMA_FLAGS)
		set_flag(field, place, word);
	else
		add_string(walk, place, word);
}

static void default_words(struct schema_walk *walk, const struct schema_field *field, void *place)
{
	struct slice words = slice_of_string(field->fallback);

	if (field->type == SCHEMA_STRINGS && words.size)
		((struct strings *)place)->list = config_alloc(walk->memory, words.size, sizeof(char *));
	while (words.size)
		add_word(walk, field, place, slice_cut(&words, ' '));
}

static void read_words(
	struct schema_walk *walk, const struct schema_field *field, const struct config_node *node, void *place)
{
	const struct config_entry *entry;

	if (field->one_or_list && node->kind == CONFIG_SCALAR && schema_accepts(field, node->text)) {
		((struct strings *)place)->list = config_alloc(walk->memory, 1, sizeof(char *));
		add_word(walk, field, place, node->text);
		return;
	}
	if (node->kind != CONFIG_LIST) {
		schema_refuse(walk, field, node, field->name);
		return;
	}
	if (field->type == SCHEMA_STRINGS && node->count)
		((struct strings *)place)->list = config_alloc(walk->memory, node->count, sizeof(char *));
	for (entry = node->first; entry; entry = entry->next) {
		const struct config_node *item = entry->value;

		if (complain_if_blank(walk, field, item))
			continue;
		if (is_none_on_purpose(walk, item))
			continue;
		if (item->kind != CONFIG_SCALAR || config_is_null(item) || (walk->typed && item->plain) ||
			!schema_accepts(field, item->text))
			schema_refuse(walk, field, item, field->name);
		else
			add_word(walk, field, place, item->text);
	}
	if (field->compile && ((struct strings *)place)->count)
		((struct strings *)place)->compiled = field->compile(place, walk->memory);
}

static void read_pairs(
	struct schema_walk *walk, const struct schema_field *field, const struct config_node *node, void *base)
{
	struct named_value *pairs;
	const struct config_entry *entry;
	unsigned count = 0;

	if (node->kind != CONFIG_MAP) {
		schema_refuse(walk, field, node, field->name);
		return;
	}
	pairs = config_alloc(walk->memory, node->count, sizeof(*pairs));
	if (!pairs)
		return;
	for (entry = node->first; entry; entry = entry->next) {
		if (walk->typed && config_is_null(entry->value))
			continue;
		if (entry->value->kind != CONFIG_SCALAR || (walk->typed && entry->value->plain)) {
			config_complain(walk->errors, entry->value->line, entry->value->column,
				"%s.%.64s: %s is invalid (expected a string)", field->name, entry->key->text.data,
				entry->value->kind == CONFIG_MAP    ? "a map"
				: entry->value->kind == CONFIG_LIST ? "a list"
								    : "the value");
			continue;
		}
		pairs[count].name = config_copy(walk->memory, entry->key->text);
		pairs[count].value = config_copy(walk->memory, entry->value->text);
		count += pairs[count].name && pairs[count].value;
	}
	*(struct named_value **)at(base, field->offset) = pairs;
	store_count(field, base, count);
}

/* LIST and NAMED. Items that are wrong stay, as defaults, so that the n-th item is the n-th entry. */
static void read_items(
	struct schema_walk *walk, const struct schema_field *field, const struct config_node *node, void *base)
{
	bool named = field->type == SCHEMA_NAMED;
	const struct config_entry *entry;
	unsigned i = 0;
	char *items;

	if (node->kind != (named ? CONFIG_MAP : CONFIG_LIST) || (field->max && node->count > field->max)) {
		schema_refuse(walk, field, node, field->name);
		return;
	}
	items = config_alloc(walk->memory, node->count, field->item_size);
	if (!items)
		return;
	for (entry = node->first; entry; entry = entry->next, i++) {
		char *item = items + (size_t)i * field->item_size;

		if (named)
			*(char **)(void *)item = config_copy(walk->memory, entry->key->text);
		complain_if_blank(walk, field, entry->value);
		schema_read(walk, field->object, entry->value, entry->value, item + field->item_offset);
		if (field->finish && entry->value->kind == CONFIG_MAP)
			field->finish(walk, entry->value, item + field->item_offset);
	}
	*(char **)at(base, field->offset) = items;
	store_count(field, base, node->count);
}

static void read_object(struct schema_walk *walk, const struct schema_field *field, const struct config_node *node,
	const struct config_node *owner, void *base)
{
	bool quiet = walk->quiet;

	if (!node && field->present_at)
		walk->quiet = true; /* what an absent part would require is not missing */
	schema_read(walk, field->object, node, node ? node : owner, at(base, field->offset));
	if (node && field->finish)
		field->finish(walk, node, at(base, field->offset));
	walk->quiet = quiet;
}

static void read_default(
	struct schema_walk *walk, const struct schema_field *field, const struct config_node *owner, void *base)
{
	const struct config_node text = {/* of any type, as what a variable holds */
		.kind = CONFIG_SCALAR,
		.text = slice_of_string(field->fallback),
		.replaced = true};
	void *place = at(base, field->offset);
	bool good = true;

	if (field->required && !walk->quiet && owner)
		config_complain(
			walk->errors, owner->line, owner->column, "\"%s\" is missing (it is required)", field->name);
	switch (field->type) {
	case SCHEMA_FLAGS:
	case SCHEMA_STRINGS:
		default_words(walk, field, place);
		break;
	case SCHEMA_OBJECT:
		read_object(walk, field, NULL, owner, base);
		break;
	case SCHEMA_LIST:
	case SCHEMA_NAMED:
	case SCHEMA_PAIRS:
	case SCHEMA_ANY:
		break;
	case SCHEMA_STRING:
	case SCHEMA_ROW:
	case SCHEMA_PARSED:
		good = !field->fallback || schema_read_value(walk, field, &text, place);
		break;
	case SCHEMA_BOOL:
	case SCHEMA_INTEGER:
	case SCHEMA_DECIMAL:
	case SCHEMA_ENUM:
		if (field->fallback && !schema_has_auto(field))
			good = schema_read_value(walk, field, &text, place);
		else
			schema_store(field, place, field->absent);
		break;
	}
	assert(good || walk->memory->failed); /* a table's default satisfies its own row */
}

static bool has_variable(const struct config_node *node)
{
	for (const struct config_entry *entry = node->first; entry; entry = entry->next)
		if (entry->value->replaced)
			return true;
	return node->replaced;
}

static void read_field(struct schema_walk *walk, const struct schema_field *field, const struct config_node *node,
	const struct config_node *owner, void *base)
{
	switch (field->type) {
	case SCHEMA_FLAGS:
	case SCHEMA_STRINGS:
		read_words(walk, field, node, at(base, field->offset));
		break;
	case SCHEMA_PAIRS:
		read_pairs(walk, field, node, base);
		break;
	case SCHEMA_OBJECT:
		read_object(walk, field, node, owner, base);
		break;
	case SCHEMA_LIST:
	case SCHEMA_NAMED:
		read_items(walk, field, node, base);
		break;
	case SCHEMA_ANY:
		*(char **)at(base, field->offset) = config_print_json(node, walk->memory);
		break;
	case SCHEMA_STRING:
	case SCHEMA_ROW:
	case SCHEMA_BOOL:
	case SCHEMA_INTEGER:
	case SCHEMA_DECIMAL:
	case SCHEMA_ENUM:
	case SCHEMA_PARSED:
		/* Null was taken as not given, so an empty text here was quoted. */
		if (!schema_read_value(walk, field, node, at(base, field->offset)))
			read_default(walk, field, NULL, base);
		break;
	}
	if (field->present_at)
		*(bool *)at(base, field->present_at - 1u) = true;
	if (field->variable_at)
		*(bool *)at(base, field->variable_at - 1u) = has_variable(node);
}

static bool differs(
	struct schema_walk *walk, const struct schema_field *field, const struct config_node *node, void *base);

/* A part whose mere presence says something differs by being there. */
static bool part_differs(
	struct schema_walk *walk, const struct schema_field *field, const struct config_node *node, void *base)
{
	unsigned i;

	for (i = 0; i < field->object->count; i++) {
		const struct schema_field *member = &field->object->fields[i];
		const struct config_node *value = config_member(node, member->name);

		if (!config_is_null(value) && differs(walk, member, value, at(base, field->offset)))
			return true;
	}
	return field->present_at;
}

/* Whether a given field says something else than not giving it would. */
static bool differs(
	struct schema_walk *walk, const struct schema_field *field, const struct config_node *node, void *base)
{
	union {
		int64_t integer;
		char *string;
		struct strings strings;
		char bytes[32];
	} standard = {.bytes = {0}};
	struct schema_field shifted = *field;

	switch (field->type) {
	case SCHEMA_BOOL:
	case SCHEMA_INTEGER:
	case SCHEMA_DECIMAL:
	case SCHEMA_ENUM:
		shifted.offset = 0;
		read_default(walk, &shifted, NULL, &standard);
		return memcmp(&standard, at(base, field->offset), field->size) != 0;
	case SCHEMA_STRING:
	case SCHEMA_ROW:
		return !field->fallback || !slice_equal(node->text, slice_of_string(field->fallback));
	case SCHEMA_PARSED:
	case SCHEMA_ANY:
		return true;
	case SCHEMA_OBJECT:
		return part_differs(walk, field, node, base);
	case SCHEMA_FLAGS:
	case SCHEMA_STRINGS:
	case SCHEMA_PAIRS:
	case SCHEMA_LIST:
	case SCHEMA_NAMED:
		break;
	}
	return node->count > 0;
}

/* A store that a fuller build wrote still opens, unless a restriction in it would go unenforced. */
static void check_built(
	struct schema_walk *walk, const struct schema_field *field, const struct config_node *node, void *base)
{
	if (!field->missing_option || (walk->stored && !walk->restricts))
		return;
	if (field->type == SCHEMA_BOOL ? *(int8_t *)at(base, field->offset) > 0 : differs(walk, field, node, base))
		config_complain(walk->errors, node->line, node->column,
			"%s needs %s, which is not in this build (expected its default)", field->name, field->missing_option);
}

static bool complain_if_refused(struct schema_walk *walk, const struct schema *schema, const struct config_node *node)
{
	for (unsigned i = 0; i < schema->count; i++) {
		const struct schema_field *field = &schema->fields[i];
		const struct config_node *value = field->refusal && !field->former ? config_member(node, field->name) : NULL;

		if (config_is_null(value))
			continue;
		config_complain(walk->errors, value->line, value->column, "%s: %s", field->name, field->refusal);
		return true;
	}
	return false;
}

static void check_former(struct schema_walk *walk, const struct schema_field *field, const struct config_node *node)
{
	if (field->refusal && !config_is_null(node))
		config_complain(schema_is_stored(walk, node) ? walk->warnings : walk->errors, node->line, node->column,
			"%s: %s", field->name, field->refusal);
}

void schema_read(struct schema_walk *walk, const struct schema *schema, const struct config_node *node,
	const struct config_node *owner, void *target)
{
	const struct config_entry *entry;
	bool quiet = walk->quiet, restricts = walk->restricts;
	unsigned i;

	if (node && node->kind != CONFIG_MAP) {
		if (!config_is_null(node))
			config_complain(walk->errors, node->line, node->column, "%s is invalid here (expected a map%s)",
				node->kind == CONFIG_LIST ? "a list" : "a string",
				slice_contains(node->text, SLICE("\xc2\xa0"))
					? "; it has a no-break space, which YAML does not treat as a space"
					: "");
		walk->quiet = walk->quiet || !config_is_null(node);
		node = NULL;
	} else if (complain_if_refused(walk, schema, node)) {
		walk->quiet = true;
		node = NULL;
	}
	for (entry = node ? node->first : NULL; entry; entry = entry->next)
		if (!schema_find(schema, entry->key->text))
			complain_of_unknown(walk, schema, entry->key);
	for (i = 0; i < schema->count; i++) {
		const struct schema_field *field = &schema->fields[i];
		const struct config_node *value = config_member(node, field->name);

		walk->restricts = restricts || field->restricts;
		if (field->former) {
			check_former(walk, field, value);
		} else if (complain_if_blank(walk, field, value)) {
			read_default(walk, field, NULL, target);
		} else if (config_is_null(value) || is_none_on_purpose(walk, value) || schema_says_auto(field, value)) {
			read_default(walk, field, owner, target);
		} else if (field->file_only && walk->typed) {
			config_complain(walk->errors, value->line, value->column,
				"%s: only the configuration file sets this (expected it there, or null)", field->name);
		} else {
			read_field(walk, field, value, owner, target);
			check_built(walk, field, value, target);
		}
	}
	walk->restricts = restricts;
	walk->quiet = quiet;
}
