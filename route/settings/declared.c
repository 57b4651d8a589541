#include "route/settings/declared.h"

#include "core/nearest.h"
#include "route/settings/model_index.h"

#include <stdlib.h>

constexpr size_t PATH_BYTES = 128;

struct declared declared_make(struct settings_load *load, const char *what, unsigned count_max)
{
	return (struct declared){
		.what = what, .list = config_alloc(load->scratch, count_max, sizeof(struct named_place))};
}

void declared_add(struct declared *names, const char *name, const struct config_node *node, const char *member)
{
	const struct config_node *place = config_member(node, member);

	if (name && names->list)
		names->list[names->count++] = (struct named_place){name, place ? place : node, names->offered};
	names->offered++;
}

static int compare_name(const void *name, const void *place)
{
	return strcmp(name, ((const struct named_place *)place)->name);
}

const struct named_place *declared_find(const struct declared *names, const char *name)
{
	return names->count ? bsearch(name, names->list, names->count, sizeof(names->list[0]), compare_name) : NULL;
}

/* Adds the way from `at` to `wanted`, with the items of lists by their names. False: it is not below `at`. */
/* NOLINTNEXTLINE(misc-no-recursion): as deep as a configuration may be */
static bool find_path(const struct config_node *at, const struct config_node *wanted, struct text *path)
{
	const struct text before = *path;
	unsigned number = 0;

	if (at == wanted)
		return true;
	for (const struct config_entry *entry = at->first; entry; entry = entry->next) {
		const struct config_node *name =
			config_member(entry->value, "id") ?: config_member(entry->value, "name");

		if (entry->key)
			text_append(path, before.size ? "." : "", entry->key->text);
		else if (name)
			text_append(path, "[", name->text, "]");
		else
			text_append(path, "[", ++number, "]");
		if (find_path(entry->value, wanted, path))
			return true;
		*path = before;
	}
	return false;
}

bool declared_refer(struct settings_load *load, const struct declared *names, const char *name,
	const struct config_node *node, const char *member)
{
	LOCAL_TEXT(path, PATH_BYTES);
	struct nearest nearest;
	const char *variable;
	unsigned i;

	if (!name || declared_find(names, name) ||
		(names->models && model_index_find_exactly(names->models, slice_of_string(name))))
		return true;
	if (load->walk.errors->count == CONFIG_COMPLAINTS_MAX)
		return false;
	variable = settings_switched_off(load, names->what, name);
	if (variable) {
		settings_error(load, node, member, "%s %.128s is off until %s is set (expected one that is on)",
			names->what, name, variable);
		return false;
	}
	nearest_begin(&nearest, slice_of_string(name));
	for (i = 0; i < names->count; i++)
		nearest_offer(&nearest, names->list[i].name);
	find_path(load->root, (member ? config_member(node, member) : nullptr) ?: node, &path);
	settings_error(load, node, member, "there is no %s \"%.128s\" (%s%s%s), which %.*s names", names->what, name,
		nearest.best ? "did you mean \"" : "expected one that is declared here",
		nearest.best ? nearest.best : "", nearest.best ? "\"?" : "", SLICE_ARGUMENTS(text_slice(&path)));
	return false;
}

void declared_refer_each(struct settings_load *load, const struct declared *names, const struct strings *strings,
	const struct config_node *list)
{
	const struct config_entry *entry;
	unsigned i;

	if (!list || list->kind != CONFIG_LIST || list->count != strings->count)
		return; /* already reported, or a default */
	for (i = 0, entry = list->first; i < strings->count; i++, entry = entry->next)
		if (!settings_switched_off(load, names->what, strings->list[i]))
			declared_refer(load, names, strings->list[i], entry->value, NULL);
}

static int compare_places(const void *left, const void *right)
{
	const struct named_place *a = left, *b = right;
	int order = strcmp(a->name, b->name);

	if (order)
		return order;
	if (!a->node || !b->node)
		return !a->node ? -1 : 1;
	if (a->node->line != b->node->line)
		return a->node->line < b->node->line ? -1 : 1;
	return a->node->column < b->node->column ? -1 : a->node->column > b->node->column;
}

void declared_sort(struct declared *names)
{
	if (names->count)
		qsort(names->list, names->count, sizeof(names->list[0]), compare_places);
}

void declared_check_unique(struct settings_load *load, struct declared *names, bool shown)
{
	unsigned i;

	declared_sort(names);
	for (i = 1; i < names->count; i++) {
		const struct named_place *before = &names->list[i - 1], *now = &names->list[i];

		if (strcmp(before->name, now->name) == 0)
			settings_error(load, now->node, NULL, "%s %s%.128s%sis already on line %u (expected another)",
				names->what, shown ? "\"" : "", shown ? now->name : "", shown ? "\" " : "",
				before->node ? before->node->line : 0);
	}
}
