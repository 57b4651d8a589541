/* Plans the tags of keys, and the workspace's budgets for tags. */
#include "tools/tollgate/import/import.h"

#include "route/types/tenant.h"

enum { KEY_TAGS = 16 }; /* a request has no more */

static unsigned count_entries(const struct item *parent)
{
	unsigned count = 0;

	EACH (child, parent)
		count++;
	return count;
}

static bool add_key_tag(struct import *im, struct item *body, const char *tag)
{
	char *value = budgets_tag_of(im->trees, tag);
	const char *name = strsep(&value, "=");
	struct item *tags = item_member(body, "tags");

	if (name && item_member(tags, name))
		return strcmp(item_member(tags, name)->text, value) == 0;
	if (!name || count_entries(tags) == KEY_TAGS)
		return false;
	item_append(im->trees, tags ? tags : item_set(im->trees, body, "tags", tree_map(im)), name,
		item_string(im->trees, value, NULL));
	return true;
}

void import_add_tags(struct import *im, const struct import_object *key, const struct item *row)
{
	EACH (tag, item_find(row, "metadata.tags"))
		if (!add_key_tag(im, key->body, tag->text))
			import_note(im, key, IMPORT_LEFT_OUT,
				"the tag %s: a key has up to %d tags of 128 bytes, each with a name of its own",
				tag->text, KEY_TAGS);
}

static const struct item *find_tag_budget(const struct item *list, const char *tag)
{
	EACH (entry, list)
		if (strcmp(item_text(entry, "tag"), tag) == 0)
			return entry;
	return NULL;
}

static void plan_tag_budget(struct import *im, const struct item *row, struct item *missing)
{
	const struct item *present = item_member(im->workspace, "tag_budgets");
	struct import_object *tag = import_subject(im, "tag", item_text(row, "name"));
	const char *pair = budgets_tag_of(im->trees, tag->name);

	tag->body = tree_map(im);
	tree_set_text(im, tag->body, "tag", pair ? pair : "");
	terms_add(im, tag, row, tag->body);
	terms_set_time_zone(im, tag->body);
	if (item_remove(tag->body, "limits") || tag->blocked || tree_has(row, "models"))
		import_note(im, tag, IMPORT_LEFT_OUT, "its rate limits and models: a tag can only have a budget");
	if (!item_member(tag->body, "budget"))
		return;
	tag->present = pair ? find_tag_budget(present, pair) : NULL;
	if (pair && tag->spent) {
		tag->id = pair;
		tag->next = im->spent_tags;
		im->spent_tags = tag;
	}
	if (tag->present)
		import_note_differences(im, tag);
	else if (pair && !find_tag_budget(missing, pair) &&
		 count_entries(present) + count_entries(missing) < TAG_BUDGETS_MAX)
		item_append(im->trees, missing, "", tag->body);
	else
		import_note(im, tag, IMPORT_LEFT_OUT,
			"its budget: a workspace has budgets for %d different tags of up to 128 bytes",
			TAG_BUDGETS_MAX);
}

static void write_as_yaml(struct import *im, struct item *budgets)
{
	struct item *file = tree_map(im), *workspace = tree_map(im);

	EACH (budget, budgets)
		EACH (member, budget)
			member->text = input_literal(im->trees, member->text);
	tree_set_text(im, workspace, "id", "default");
	item_set(im->trees, workspace, "tag_budgets", budgets);
	item_push(im->trees, file, "workspaces", workspace);
	im->yaml = tree_yaml(im, file);
	import_note(im, NULL, IMPORT_WARNING,
		"the configuration file declares the workspace default, so add this report's YAML there for the tag budgets");
}

void import_plan_tag_budgets(struct import *im)
{
	struct item *budgets = tree_list(im);
	struct import_object *workspace;

	EACH (row, im->source[LITELLM_TAGS].list)
		plan_tag_budget(im, row, budgets);
	if (!budgets->first)
		return;
	if (tree_has(im->workspace, "declared") && !tree_has(im->workspace, "built_in")) {
		write_as_yaml(im, budgets);
		return;
	}
	workspace = import_plan(im, IMPORT_WORKSPACE, "default");
	workspace->id = "default";
	EACH (budget, item_member(im->workspace, "tag_budgets"))
		item_append(im->trees, budgets, "", item_copy(im->trees, budget));
	item_set(im->trees, workspace->body, "tag_budgets", budgets);
	if (tree_has(im->workspace, "users.from_body")) /* a change replaces what the file says */
		tree_set_plain(im, workspace->body, "users.from_body", "true");
}
