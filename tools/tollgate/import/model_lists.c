/*
 * Translates lists of models. LiteLLM compares a list with the name in a request, while the gateway allows a model
 * under all its names. So an entry is kept only if it means a model of LiteLLM's.
 */
#include "tools/tollgate/import/import.h"

#include "core/glob.h"

#define ALL_MODELS "* all-proxy-models"

static bool covers(const struct item *list, const char *name)
{
	EACH (entry, list)
		if (glob_match(entry->text, slice_of_string(name)))
			return true;
	return !list;
}

static void add_name(struct import *im, struct item *list, const char *name)
{
	if (!covers(list, name))
		tree_add_text(im, list, name);
}

static bool gateway_has_id(const struct import *im, const char *glob)
{
	EACH (model, im->present_models.list)
		if (glob_match(glob, slice_of_string(item_text(model, "id"))))
			return true;
	return false;
}

/* NULL: the name is no alias at the gateway. */
static const char *aliased_model(const struct import *im, const char *name)
{
	EACH (model, im->present_models.list)
		if (item_has_entry(item_member(model, "aliases"), NULL, name))
			return item_text(model, "id");
	return NULL;
}

/* A glob of all OpenAI's models also allows a name that LiteLLM's price list has as OpenAI's, such as gpt-4o. */
static bool glob_allows(const char *glob, const struct item *model)
{
	const char *name = item_text(model, "model_name");
	char qualified[512];

	snprintf(qualified, sizeof(qualified), "%s/%s", item_text(model, "model_info.litellm_provider"), name);
	return glob_match(glob, slice_of_string(name)) ||
	       (strcmp(item_text(model, "model_info.key"), name) == 0 && glob_match(glob, slice_of_string(qualified)));
}

/* At the gateway, a glob that matches no id would match other names instead. */
static struct item *expand_glob(struct import *im, const char *glob)
{
	struct item *names = tree_list(im);

	if (gateway_has_id(im, glob))
		add_name(im, names, glob);
	EACH (model, im->source[LITELLM_MODELS].list)
		if (glob_allows(glob, model))
			add_name(im, names, item_text(model, "model_name"));
	return names;
}

/* A wildcard serves new models of its provider, and known ones without the provider's prefix. */
static bool is_under_wildcard(struct import *im, const char *name)
{
	EACH (prefix, im->wildcard_prefixes)
		if (slice_starts_with(slice_of_string(name), slice_of_string(prefix->text)) ||
			source_row(im, LITELLM_MODELS, adapt_format(im->trees, "%s%s", prefix->text, name)))
			return true;
	return false;
}

/* What an entry of a list stands for: an access group's models, a glob's, or the model of that name. */
static const struct item *expand_entry(struct import *im, const char *entry)
{
	struct item *names = import_find(&im->model_entries, entry);

	if (names)
		return names;
	names = strchr(entry, '*') && !strchr(entry, '?') ? expand_glob(im, entry) : tree_list(im);
	if (item_has_entry(im->source[LITELLM_MODELS].list, "model_name", entry) ||
		(!strpbrk(entry, "*?") && !aliased_model(im, entry) && is_under_wildcard(im, entry)))
		add_name(im, names, entry);
	EACH (model, im->source[LITELLM_MODELS].list)
		if (item_has_entry(item_find(model, "model_info.access_groups"), NULL, entry))
			add_name(im, names, item_text(model, "model_name"));
	import_index(im, &im->model_entries, entry, names);
	return names;
}

static void add_entries(
	struct import *im, const struct import_object *object, const struct item *entries, struct item *list)
{
	EACH (entry, entries)
		EACH (name, expand_entry(im, entry->text))
			add_name(im, list, name->text);
	EACH (entry, entries) {
		const char *model;

		if (expand_entry(im, entry->text)->first || strcmp(entry->text, "no-default-models") == 0)
			continue;
		model = aliased_model(im, entry->text);
		if (!model)
			import_note(im, object, IMPORT_LEFT_OUT, "%s in its models: LiteLLM has no such model",
				entry->text);
		else if (!covers(list, model))
			import_note(im, object, IMPORT_LEFT_OUT,
				"%s in its models: this alias would also allow %s, which LiteLLM refused", entry->text,
				model);
	}
}

const struct item *model_list_read(
	struct import *im, const struct import_object *object, const struct item *row, const char *path)
{
	const struct item *entries = item_find(row, path);
	bool is_of_user = object->team && object->team == im->personal_team; /* who has no team's models */
	struct item *list;

	EACH (entry, entries)
		if (words_contain(ALL_MODELS, entry->text) ||
			(!is_of_user && strcmp(entry->text, "all-team-models") == 0))
			return NULL;
	if (!item_first(entries))
		return NULL;
	list = tree_list(im);
	add_entries(im, object, entries, list);
	EACH (id, item_member(row, "access_group_ids")) {
		const struct item *group = source_row(im, LITELLM_ACCESS_GROUPS, id->text);

		add_entries(im, object, item_member(group, "access_model_names"), list);
		if (!group)
			import_note(
				im, object, IMPORT_LEFT_OUT, "the access group %s: LiteLLM does not list it", id->text);
	}
	return list;
}

/* Returns whether `other` lacks a glob of `list`, which it may still overlap. */
static bool add_covered(struct import *im, struct item *both, const struct item *list, const struct item *other)
{
	bool lacks_glob = false;

	EACH (entry, list) {
		if (covers(other, entry->text))
			add_name(im, both, entry->text);
		else
			lacks_glob |= strchr(entry->text, '*') != NULL;
	}
	return lacks_glob;
}

/* A key's list is narrowed to its owner's, and cannot exceed its team's. */
const struct item *model_list_intersect(struct import *im, const struct item *a, const struct item *b)
{
	struct item *both;
	bool may_overlap;

	if (!a || !b)
		return a ? a : b;
	both = tree_list(im);
	may_overlap = add_covered(im, both, a, b);
	may_overlap &= add_covered(im, both, b, a);
	EACH (model, may_overlap ? im->source[LITELLM_MODELS].list : NULL) {
		const char *name = item_text(model, "model_name");

		if (covers(a, name) && covers(b, name))
			add_name(im, both, name);
	}
	return both;
}

void model_list_set(struct import *im, struct item *body, const struct item *list)
{
	struct item *copy = list ? item_set(im->trees, body, "models", tree_list(im)) : NULL;

	EACH (entry, list)
		item_append(im->trees, copy, "", item_copy(im->trees, entry));
}

void model_list_note_groups(
	struct import *im, const struct import_object *key, const struct item *row, const struct item *team_models)
{
	EACH (id, item_member(row, "access_group_ids"))
		EACH (entry, item_member(source_row(im, LITELLM_ACCESS_GROUPS, id->text), "access_model_names"))
			EACH (name, expand_entry(im, entry->text))
				if (!covers(team_models, name->text))
					import_note(im, key, IMPORT_LEFT_OUT,
						"%s of its access group: a key cannot have more models than its team",
						name->text);
}

/* LiteLLM lists a wildcard's models, and a model's aliases, as rows with one id. NULL: no other row has this one's. */
const struct item *model_first_sibling(const struct import *im, const struct item *model)
{
	const char *id = item_text(model, "model_info.id");

	EACH (other, *id ? im->source[LITELLM_MODELS].list : NULL)
		if (other != model && strcmp(item_text(other, "model_info.id"), id) == 0)
			return other;
	return NULL;
}

/* LiteLLM serves such a model for free. `adapt` deals with it only if the file itself has a budget. */
static void warn_of_unpriced_models(struct import *im)
{
	EACH (model, im->present_models.list)
		if (!item_member(model, "price"))
			import_note(im, import_subject(im, "model", item_text(model, "id")), IMPORT_WARNING,
				"it has no price, so keys under a budget cannot call it. Give it a price, which may be 0");
}

/* Returns false for a row that is only an alias. */
static bool review_model(struct import *im, const struct item *model)
{
	const struct item *sibling = model_first_sibling(im, model);
	const char *name = item_text(model, "model_name");
	int prefix_bytes = (int)strcspn(name, "/") + 1;

	if (sibling && aliased_model(im, name))
		return false;
	if (strchr(name, '/') && strncmp(name, item_text(sibling, "model_name"), (size_t)prefix_bytes) == 0)
		tree_add_text(im, im->wildcard_prefixes, adapt_format(im->trees, "%.*s", prefix_bytes, name));
	else if (model == source_row(im, LITELLM_MODELS, name) && import_gateway_lacks_model(im, name))
		import_note(im, import_subject(im, "model", name), IMPORT_WARNING, "the gateway lacks it%s",
			tree_has(model, "model_info.db_model") ? " (see --models)" : "");
	return true;
}

void model_lists_prepare(struct import *im)
{
	struct item *models = im->source[LITELLM_MODELS].list;

	im->wildcard_prefixes = tree_list(im);
	EACH (model, models)
		model->name = review_model(im, model) ? "" : "alias";
	while (item_remove(models, "alias"))
		;
	warn_of_unpriced_models(im);
	EACH (group, im->source[LITELLM_MODEL_GROUPS].list)
		if (tree_has(group, "budget"))
			import_note(im, import_subject(im, "access group", item_text(group, "access_group")),
				IMPORT_WARNING, "its budget is left out (see a workspace's budget.models)");
}
