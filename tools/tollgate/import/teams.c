/* Plans the teams. Organizations and projects have no equal, so their restrictions pass to their teams and keys. */
#include "tools/tollgate/import/import.h"

#include "route/settings/text.h"

#include <stdlib.h>

static const struct group_form {
	const char *noun, *id, *alias;
	enum import_list list;
} group_forms[] = {
	{"organization", "organization_id", "organization_alias", LITELLM_ORGANIZATIONS},
	{"organization", "org_id", "organization_alias", LITELLM_ORGANIZATIONS},
	{"project", "project_id", "project_alias", LITELLM_PROJECTS},
};

void import_inherit(struct import *im, struct import_object *object, const struct import_object *from)
{
	if (from->blocked && !object->blocked)
		object->blocked = adapt_format(im->trees, "%s %s: %s", from->noun, from->name, from->blocked);
	if (from->unequal && !object->unequal)
		object->unequal = adapt_format(im->trees, "%s %s: %s", from->noun, from->name, from->unequal);
}

static struct import_object *read_group(struct import *im, const struct group_form *form, const char *id)
{
	const struct item *row = source_row(im, form->list, id);
	struct import_object *group =
		import_subject(im, form->noun, tree_has(row, form->alias) ? item_text(row, form->alias) : id);
	struct item *linked = item_member(row, "litellm_budget_table"), *terms = tree_map(im);
	const struct item *budget = linked ? item_remove(linked, "max_budget") : NULL;

	if (budget)
		import_note(im, group, IMPORT_WARNING, "its budget of %s USD is left out (see a workspace's budget)",
			budget->text);
	terms_add(im, group, row, terms);
	group->models = model_list_read(im, group, row, "models");
	if (!row)
		group->unequal = "LiteLLM does not list it, so its restrictions are unknown";
	else if (item_member(terms, "limits"))
		group->unequal = "its shared rate limits have no equal (see a workspace's limits)";
	return group;
}

void import_join_groups(struct import *im, struct import_object *object, const struct item *row)
{
	for (size_t i = 0; i < countof(group_forms); i++) {
		const char *id = item_text(row, group_forms[i].id), *place;
		struct import_object *group;

		if (!*id)
			continue;
		place = adapt_format(im->trees, "%s %s", group_forms[i].noun, id);
		group = import_find(&im->groups, place);
		if (!group) {
			group = read_group(im, &group_forms[i], id);
			import_index(im, &im->groups, place, group);
		}
		import_inherit(im, object, group);
		object->models = model_list_intersect(im, object->models, group->models);
	}
}

static struct import_object *open_team(struct import *im, const char *id, const char *name)
{
	struct import_object *team = import_plan(im, IMPORT_TEAM, name);

	team->id = id;
	tree_set_text(im, team->body, "id", id);
	tree_set_text(im, team->body, "display_name", import_label(im, team));
	return team;
}

struct import_object *import_personal_team(struct import *im)
{
	if (!im->personal_team)
		im->personal_team = open_team(im, IMPORT_PERSONAL_TEAM, "People's own keys");
	return im->personal_team;
}

/* LiteLLM ignores a default of 0 for members whose memberships do not link it. */
const struct item *import_member_default(const struct import *im, const struct item *team)
{
	const struct item *budget = source_row(im, LITELLM_BUDGETS, item_text(team, "metadata.team_member_budget_id"));

	return tree_has(budget, "max_budget") && strtod(item_text(budget, "max_budget"), NULL) <= 0 ? NULL : budget;
}

/* Aliases may repeat or change, so the id comes from LiteLLM's. The prefix keeps it apart from the gateway's teams. */
static void plan_team(struct import *im, const struct item *row)
{
	const char *source_id = item_text(row, "team_id"), *id = adapt_format(im->trees, "litellm-%s", source_id);
	struct item *users = tree_map(im);
	struct import_object *team;

	if (!check_name(slice_of_string(id)))
		id = adapt_format(im->trees, "litellm_%.32s", import_hash(im, source_id));
	team = open_team(im, id, tree_has(row, "team_alias") ? item_text(row, "team_alias") : source_id);
	import_index(im, &im->teams, source_id, team);
	terms_add(im, team, row, team->body);
	terms_set_time_zone(im, team->body);
	team->models = model_list_read(im, team, row, "models");
	import_join_groups(im, team, row);
	model_list_set(im, team->body, team->models);
	terms_add(im, import_subject(im, "members of", team->name), import_member_default(im, row), users);
	if (users->first)
		item_set(im->trees, team->body, "users", users);
}

void import_plan_teams(struct import *im)
{
	EACH (row, im->source[LITELLM_TEAMS].list)
		plan_team(im, row);
}
