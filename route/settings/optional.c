/*
 * Optional providers. A provider that lacks a variable is removed from the tree before the tree is read, with its
 * deployments and the models that have no other. So no later stage sees an incomplete provider.
 */
#include "core/config_expand.h"
#include "route/settings/load.h"

struct switched_off {
	const struct switched_off *next;
	const char *what, *name, *variable;
};

const char *settings_switched_off(const struct settings_load *load, const char *what, const char *name)
{
	for (const struct switched_off *off = load->switched_off; name && off; off = off->next)
		if (strcmp(off->what, what) == 0 && strcmp(off->name, name) == 0)
			return off->variable;
	return NULL;
}

static const char *text_of(const struct config_node *node)
{
	return node && node->kind == CONFIG_SCALAR ? node->text.data : NULL;
}

static struct config_entry *items_of(const struct config_node *node, const char *member)
{
	const struct config_node *list = config_member(node, member);

	return list && list->kind == CONFIG_LIST ? list->first : NULL;
}

static bool is_set(const struct config_node *node, const char *flag)
{
	return slice_equal_nocase(slice_of_string(text_of(config_member(node, flag))), SLICE("true"));
}

static bool is_disabled_credential(const struct config_node *node)
{
	return is_set(node, "disabled") &&
	       (config_member(node, "api_key") || config_member(node, "access_key_id") ||
		       config_member(node, "api_key_file") || config_member(node, "identity"));
}

static void note(struct settings_load *load, const char *what, const char *name, const char *variable)
{
	struct switched_off *off = name ? config_alloc(load->scratch, 1, sizeof(*off)) : NULL;

	if (!off)
		return;
	*off = (struct switched_off){load->switched_off, what, name, variable};
	load->switched_off = off;
}

/* A blank variable counts as missing, since container tools pass unset ones so. A disabled credential needs none. */
static const char *missing_variable(const struct config_node *node)
{
	const char *variable = node->unset ? node->unset : node->blank;

	if (is_disabled_credential(node))
		return NULL;
	for (const struct config_entry *entry = node->first; entry && !variable; entry = entry->next)
		variable = missing_variable(entry->value);
	return variable;
}

/* Returns the missing variable that switches the item off; NULL: the item stays. */
typedef const char *item_lacks(struct settings_load *load, const struct config_node *item);

static const char *provider_lacks(struct settings_load *load, const struct config_node *provider)
{
	const char *name = text_of(config_member(provider, "name"));
	const char *variable = name && is_set(provider, "optional") ? missing_variable(provider) : NULL;

	if (variable) {
		note(load, "provider", name, variable);
		settings_warning(load, provider, "optional", "provider %.64s is off until %s is set", name, variable);
	}
	return variable;
}

static const char *deployment_lacks(struct settings_load *load, const struct config_node *deployment)
{
	return settings_switched_off(load, "provider", text_of(config_member(deployment, "provider")));
}

static const char *model_lacks(struct settings_load *load, const struct config_node *model)
{
	const char *variable = deployment_lacks(load, model);

	for (const struct config_entry *entry = items_of(model, "deployments"); entry; entry = entry->next) {
		variable = deployment_lacks(load, entry->value);
		if (!variable)
			break;
	}
	if (!variable)
		return NULL;
	note(load, "model", text_of(config_member(model, "id")), variable);
	for (const struct config_entry *alias = items_of(model, "aliases"); alias; alias = alias->next)
		note(load, "model", text_of(alias->value), variable);
	return variable;
}

static void remove_items(
	struct settings_load *load, const struct config_node *node, const char *name, item_lacks *lacks)
{
	struct config_node *list = (struct config_node *)config_member(node, name);

	if (!list || list->kind != CONFIG_LIST)
		return;
	list->last = NULL;
	for (struct config_entry **link = &list->first; *link;) {
		if (lacks(load, (*link)->value)) {
			*link = (*link)->next;
			list->count--;
		} else {
			list->last = *link;
			link = &(*link)->next;
		}
	}
}

static void complain_of_unset(struct settings_load *load, const struct config_node *node)
{
	if (node->unset)
		config_complain_of_unset(node, load->walk.errors);
	for (const struct config_entry *entry = node->first; entry; entry = entry->next)
		if (!is_disabled_credential(entry->value))
			complain_of_unset(load, entry->value);
}

/* Fallback lists skip a model that is off, but naming it as a default, in a rule or in an endpoint is an error. */
void settings_remove_optional(struct settings_load *load)
{
	remove_items(load, load->root, "providers", provider_lacks);
	remove_items(load, load->root, "models", model_lacks);
	for (const struct config_entry *model = items_of(load->root, "models"); model; model = model->next)
		remove_items(load, model->value, "deployments", deployment_lacks);
	complain_of_unset(load, load->root);
}
