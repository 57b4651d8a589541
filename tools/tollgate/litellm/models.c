/* Joins the drafts of model_list into providers and models, and adds aliases and fallbacks. */
#include "tools/tollgate/litellm/internal.h"

#include "core/glob.h"
#include "route/settings/settings.h"
#include "route/settings/text.h"

#include <ctype.h>
#include <math.h>
#include <stdlib.h>
#include <zlib.h>

enum { WEIGHT_MAX = 1000 };

static bool has_variable(const struct item *item)
{
	EACH (child, item)
		if (has_variable(child))
			return true;
	return strncmp(item->text, "${", 2) == 0;
}

static bool same_provider(const struct item *a, const struct item *b)
{
	bool has_limits = item_find(a, "credentials.limits") || item_find(a, "providers.max_concurrency");

	/* LiteLLM counts limits for each entry, and we do for each provider and credential. */
	return !has_limits && item_equal(item_member(a, "providers"), item_member(b, "providers")) &&
	       item_equal(item_member(a, "credentials"), item_member(b, "credentials"));
}

static void copy_fields(struct adapter *a, struct item *to, const struct item *from)
{
	EACH (field, from)
		if (!item_member(to, field->name))
			item_append(a, to, field->name, item_copy(a, field));
}

/* `known` holds a draft under each provider's name. Returns the name. */
static const char *provider_for(struct adapter *a, struct item *known, struct item *draft)
{
	struct item *provider, *credential = item_member(draft, "credentials");
	const char *name = item_text(draft, "name");
	unsigned number = 1;

	EACH (other, known) {
		if (same_provider(draft, other))
			return other->name;
		number += strcmp(item_text(other, "name"), name) == 0;
	}
	if (number > 1)
		name = adapt_format(a, "%s-%u", name, number);
	item_append(a, known, name, item_copy(a, draft));
	provider = item_new(a, CONFIG_MAP, draft->origin);
	item_set(a, provider, "name", item_string(a, name, NULL));
	item_set(a, provider, "kind", item_string(a, item_text(draft, "providers.kind"), NULL));
	copy_fields(a, provider, item_member(draft, "providers"));
	if (credential)
		item_push(a, provider, "credentials", item_copy(a, credential));
	if (has_variable(provider)) /* LiteLLM also starts without the variable */
		item_set(a, provider, "optional", item_plain(a, "true", NULL));
	item_push(a, a->out, "providers", provider);
	return name;
}

static double number_at(const struct item *draft, const char *path, double fallback)
{
	const struct item *item = item_find(draft, path);

	return item ? strtod(item->text, NULL) : fallback;
}

static bool all_have(const struct item *group, const char *path)
{
	EACH (draft, group)
		if (number_at(draft, path, 0) <= 0)
			return false;
	return true;
}

/* LiteLLM balances calls by weight, else by rpm, else by tpm. */
static const char *weight_path(const struct item *group)
{
	bool by_limit = group->first != group->last;

	EACH (draft, group)
		by_limit &= !item_find(draft, "deployments.weight");
	if (by_limit && all_have(group, "credentials.limits.rpm"))
		return "credentials.limits.rpm";
	return by_limit && all_have(group, "credentials.limits.tpm") ? "credentials.limits.tpm" : "deployments.weight";
}

static void weigh(struct adapter *a, struct item *group)
{
	const char *path = weight_path(group);
	double most = WEIGHT_MAX, first_order = INFINITY;

	EACH (draft, group) {
		most = fmax(most, number_at(draft, path, 1));
		first_order = fmin(first_order, number_at(draft, "deployments.order", INFINITY));
	}
	EACH (draft, group) {
		bool is_spare = number_at(draft, "deployments.order", INFINITY) > first_order;
		double milli = is_spare ? 0 : round(number_at(draft, path, 1) * WEIGHT_MAX * 1000 / most);
		const struct item *order = item_remove(item_member(draft, "deployments"), "order");

		if (is_spare || item_find(draft, path))
			item_set(a, draft, "deployments.weight", rules_number(a, milli / 1000, NULL));
		if (order)
			adapt_note(order->origin, is_spare ? ADAPT_CHANGED : ADAPT_UNDERSTOOD,
				is_spare ? "deployments.weight 0; all later orders are tried alike"
					 : "deployments.weight");
	}
}

static void leave_out_all(const struct item *field, const char *why)
{
	adapt_note(field->origin, ADAPT_LEFT_OUT, why);
	EACH (child, field)
		leave_out_all(child, why);
}

/* A default that only some deployments have could make the others refuse the call. */
static void keep_shared_defaults(struct item *group)
{
	EACH (draft, group) {
		struct item *defaults = item_find(draft, "models.defaults");

		EACH (field, defaults) {
			const struct item *other = group->first;

			while (other &&
				item_equal(field, item_member(item_find(other, "models.defaults"), field->name)))
				other = other->next;
			if (other)
				leave_out_all(item_remove(defaults, field->name),
					"the deployments of a model share its defaults, and these differ");
		}
		if (!item_first(defaults))
			item_remove(item_member(draft, "models"), "defaults");
	}
}

/* LiteLLM prices each entry by itself. The model gets a price only if all its entries have written the same. */
static void separate_prices(struct adapter *a, struct item *group)
{
	bool are_equal = true;

	EACH (draft, group)
		are_equal &= item_equal(item_find(draft, "models.price"), item_find(group->first, "models.price"));
	if (are_equal)
		return;
	EACH (draft, group) {
		struct item *price = item_remove(item_member(draft, "models"), "price");

		item_remove(draft, "unpriced"); /* it takes the first written price */
		if (price)
			item_set(a, draft, "deployments.price", item_copy(a, price));
	}
}

static void add_deployment(struct adapter *a, struct item *model, struct item *draft, const char *provider)
{
	bool alone = !draft->next && !item_member(model, "deployments") && !item_find(draft, "deployments.weight");
	struct item *deployment = alone ? model : item_new(a, CONFIG_MAP, draft->origin);

	item_set(a, deployment, "provider", item_string(a, provider, NULL));
	copy_fields(a, deployment, item_member(draft, "deployments"));
	if (!alone)
		item_push(a, model, "deployments", deployment);
	copy_fields(a, model, item_member(draft, "models"));
	EACH (field, item_member(draft, "models"))
		if (!item_equal(field, item_member(model, field->name)))
			leave_out_all(field,
				adapt_format(a, "a model has one %s: that of an earlier deployment", field->name));
	adapt_note(item_find(draft->origin, "litellm_params.model"), ADAPT_UNDERSTOOD,
		adapt_format(a, "%.200s at provider %s", item_text(draft, "deployments.upstream_model"), provider));
}

/*
 * Returns `name` itself if it can be an id. A checksum tells names in other scripts apart. A model named `auto` gets
 * the id model-auto, and a rule that sends requests for `auto` to it.
 */
static const char *valid_id(struct adapter *a, const char *name)
{
	char *letters = config_alloc(a->memory, strlen(name) + 1, 1), *end = letters;
	const char *id = letters;
	bool is_ascii = true;

	if (!letters)
		return name;
	for (const char *c = name; *c; c++) {
		is_ascii &= isascii(*c);
		if (isalnum((unsigned char)*c) || strchr("._-/:@+*", *c))
			*end++ = *c;
		else if (end > letters && end[-1] != '-' && c[1] && isascii(*c))
			*end++ = '-';
	}
	if (!is_ascii)
		id = adapt_format(a, "%s-%08lx", *id ? id : "model", crc32_z(0, (const Bytef *)name, strlen(name)));
	if (globs_match("auto pr/* -* .* _* /*", id))
		return adapt_format(a, "model-%s", id);
	return strcmp(id, name) == 0 ? name : id;
}

static const char *unset_variable(struct adapter *a, const struct item *item)
{
	const char *variable = *item->text && !input_value(a, item->text) ? item->text : NULL;

	for (const struct item *child = item->first; child && !variable; child = child->next)
		variable = unset_variable(a, child);
	return variable;
}

/* Returns an unset variable that keeps the model disabled, or NULL if one of its providers is enabled. */
static const char *awaited_variable(struct adapter *a, const struct item *model)
{
	const char *variable = NULL;

	EACH (deployment, item_member(model, "deployments")) {
		variable = awaited_variable(a, deployment);
		if (!variable)
			return NULL;
	}
	EACH (provider, item_member(a->out, "providers"))
		if (strcmp(item_text(provider, "name"), item_text(model, "provider")) == 0)
			return unset_variable(a, provider);
	return variable;
}

/* A rule matches any name, so clients need no change. A rule to a disabled model would prevent the start. */
static void add_rule(struct adapter *a, const char *name, const struct item *model, struct item *origin)
{
	const char *id = item_text(model, "id"), *variable = awaited_variable(a, model);
	struct item *rule = item_new(a, CONFIG_MAP, origin);

	if (variable) {
		adapt_note(origin, ADAPT_LEFT_OUT,
			adapt_format(a, "it cannot be an id, and no rule can route it to %.200s until %.*s is set", id,
				(int)strcspn(variable + 2, "}"), variable + 2));
		return;
	}
	item_set(a, rule, "when.model", item_string(a, name, NULL));
	item_set(a, rule, "use.model", item_string(a, id, NULL));
	item_push(a, a->out, "routing.rules", rule);
	adapt_note(
		origin, ADAPT_CHANGED, adapt_format(a, "it cannot be an id, so a rule routes its chats to %.200s", id));
}

static void add_model(struct adapter *a, struct item *providers, struct item *group)
{
	struct item *model = item_new(a, CONFIG_MAP, group->origin);
	const char *id = valid_id(a, group->name);

	item_set(a, model, "id", item_string(a, id, NULL));
	if (group->first)
		draft_default(a, group->first, "model_id", id);
	weigh(a, group);
	keep_shared_defaults(group);
	separate_prices(a, group);
	EACH (draft, group) {
		add_deployment(a, model, draft, provider_for(a, providers, draft));
		adapt_note(item_member(draft->origin, "model_name"), ADAPT_UNDERSTOOD,
			adapt_format(a, "model %.200s", id));
	}
	prices_complete_model(a, model, group);
	item_push(a, a->out, "models", model);
	if (id == group->name || item_member(model, "public_name"))
		return;
	if (check_label(slice_of_string(group->name)) && !globs_match("auto pr/*", group->name) && !strchr(id, '*'))
		item_set(a, model, "public_name", item_string(a, group->name, group->origin));
	else
		add_rule(a, group->name, model, item_member(group->origin, "model_name"));
}

/* Whether the draft would give the model of `first` another price, other limits or fewer defaults. */
static bool changes_model(const struct item *first, const struct item *draft)
{
	EACH (field, item_member(draft, "models"))
		if (!globs_match("defaults prompt_cache", field->name) &&
			!item_member(item_member(first, "models"), field->name))
			return true;
	EACH (field, item_find(first, "models.defaults"))
		if (!item_equal(field, item_member(item_find(draft, "models.defaults"), field->name)))
			return true;
	return strcmp(item_text(first, "unpriced"), "local") == 0;
}

/*
 * Only an entry at azure_ai, Mantle, Claude Platform on AWS or a smaller service is left out if it would change the
 * price, limits or defaults of its group.
 */
static void add_to_group(struct adapter *a, struct item *groups, struct item *draft)
{
	struct item *group = item_member(groups, item_text(draft, "id"));

	if (!group) {
		group = item_new(a, CONFIG_LIST, draft->origin);
		item_append(a, groups, item_text(draft, "id"), group);
	}
	if (item_first(group) && item_member(draft, "minor") && !item_member(group->first, "minor") &&
		changes_model(group->first, draft))
		adapt_note(draft->origin, ADAPT_LEFT_OUT,
			adapt_format(a,
				"this entry of %.200s, because it would change the price, limits or defaults of the "
				"others (give all the same, or give it another model_name)",
				group->name));
	else
		item_append(a, group, "", draft);
}

/* A model's first deployment decides its price. So those at services that only a file can name come last. */
void models_adapt(struct adapter *a)
{
	struct item *groups = item_new(a, CONFIG_MAP, NULL), *providers = item_new(a, CONFIG_MAP, NULL);
	struct item *list = item_member(a->in, "model_list"), *minor = item_new(a, CONFIG_LIST, NULL);
	unsigned count = 0;

	if (!adapt_expect(a, list, CONFIG_LIST))
		return;
	deployment_expand_stars(a, list);
	EACH (entry, list) {
		struct item *draft = deployment_draft(a, entry);

		if (++count > SETTINGS_MODELS_MAX) {
			adapt_error(a, entry->place,
				adapt_format(a, "model_list is too long (expected at most %d entries)",
					SETTINGS_MODELS_MAX));
			return;
		}
		if (item_member(draft, "minor"))
			item_append(a, minor, "", draft);
		else if (draft)
			add_to_group(a, groups, draft);
	}
	EACH (draft, minor)
		add_to_group(a, groups, item_copy(a, draft));
	EACH (group, groups)
		add_model(a, providers, group);
	budgets_adapt_models(a, groups);
}

bool models_only_embeds(const struct item *model)
{
	const struct item *entry = model->origin;

	return strcmp(item_text(entry, "model_info.mode"), "embedding") == 0 ||
	       globs_match("*embed* *Embed*", item_text(entry, "litellm_params.model"));
}

/* A wildcard's model can have an alias or a fallback only when it is declared by itself. */
static struct item *declare(struct adapter *a, struct item *wildcard, const char *id)
{
	const char *rest = id + strcspn(item_text(wildcard, "id"), "*");
	struct item *model = item_copy(a, wildcard), *deployments = item_member(model, "deployments");

	for (struct item *one = deployments ? deployments->first : model; one; one = one->next) {
		const char *upstream = item_text(one, "upstream_model");

		item_set(a, one, "upstream_model",
			item_string(a, adapt_format(a, "%.*s%s", (int)strcspn(upstream, "*"), upstream, rest), NULL));
	}
	if (model->first)
		model->first->text = id;
	item_push(a, a->out, "models", model);
	return model;
}

/* Returns NULL if there is no such model, and notes that on `setting`. */
static struct item *find_model(struct adapter *a, const char *name, struct item *setting)
{
	const char *id = valid_id(a, name);
	struct item *wildcard = NULL, *pattern = NULL;

	EACH (model, item_member(a->out, "models")) {
		const char *own = item_text(model, "id"), *public_name = item_text(model, "public_name");

		if (*public_name && glob_match(public_name, slice_of_string(name)) &&
			strlen(public_name) > strlen(item_text(pattern, "public_name")))
			pattern = model;
		if (strcmp(own, id) == 0 || item_has_entry(item_member(model, "aliases"), NULL, id))
			return model;
		if (strchr(own, '*') && globs_match(own, id) && strlen(own) > strlen(item_text(wildcard, "id")))
			wildcard = model;
	}
	if (pattern && !wildcard)
		return pattern;
	if (wildcard && *id)
		return declare(a, wildcard, id);
	adapt_note(setting, ADAPT_LEFT_OUT, adapt_format(a, "there is no model %.200s", name));
	return NULL;
}

static void add_aliases(struct adapter *a, struct item *map)
{
	if (!adapt_expect(a, map, CONFIG_MAP))
		return;
	EACH (alias, map) {
		struct item *model = find_model(a, alias->first ? item_text(alias, "model") : alias->text, alias);

		adapt_note(alias, ADAPT_UNDERSTOOD, "models.aliases");
		if (!model || strcmp(item_text(model, "id"), alias->name) == 0)
			continue;
		if (valid_id(a, alias->name) != alias->name ||
			item_has_entry(item_member(a->out, "models"), "id", alias->name))
			add_rule(a, input_literal(a, alias->name), model, alias);
		else if (!item_has_entry(item_member(model, "aliases"), NULL, alias->name))
			item_push(a, model, "aliases", item_string(a, alias->name, alias));
	}
}

/* If `model` is NULL, the fallback applies to every model. */
static void add_fallback(struct adapter *a, struct item *model, struct item *name)
{
	const char *path = model ? "fallback" : "routing.fallback_chain";
	const struct item *target = find_model(a, name->first ? item_text(name, "model") : name->text, name);
	const char *id = item_text(target, "id");
	struct item *owner = model ? model : a->out;

	if (strchr(id, '*'))
		adapt_note(name, ADAPT_LEFT_OUT, "a wildcard cannot be a fallback");
	else if (target && target != model && !item_has_entry(item_find(owner, path), NULL, id))
		item_push(a, owner, path, item_string(a, id, name));
	adapt_note(name, ADAPT_UNDERSTOOD, adapt_format(a, "%s %.200s", path, id));
}

static void add_fallbacks(struct adapter *a, struct item *model, struct item *setting)
{
	if (setting && setting->kind == CONFIG_SCALAR)
		add_fallback(a, model, setting);
	EACH (child, setting) {
		bool names_model = setting->kind == CONFIG_MAP && strcmp(child->name, "*") != 0;
		struct item *owner =
			names_model && !model ? find_model(a, input_literal(a, child->name), child) : model;

		if (model)
			add_fallback(a, model, child);
		else if (owner || !names_model)
			add_fallbacks(a, owner, child);
	}
}

void models_adapt_routes(struct adapter *a, struct item *section)
{
	add_aliases(a, item_member(section, "model_group_alias"));
	add_aliases(a, item_member(section, "model_alias_map"));
	add_fallbacks(a, NULL, item_member(section, "fallbacks"));
	add_fallbacks(a, NULL, item_member(section, "default_fallbacks"));
}
