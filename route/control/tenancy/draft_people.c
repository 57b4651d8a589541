/* Changes of a person's settings. A person needs no creation: their row exists while something is set. */
#include "route/control/tenancy/draft.h"

#include "core/buffer.h"
#include "core/utf8.h"
#include "route/control/tenancy/person_amounts.h"
#include "route/settings/tables.h"

enum { PEOPLE_MAX = 2000000 }; /* all of them are in memory */

/* ---- whom a request means ---- */

/*
 * Reads which person, workspace and team the request names. A parameter that is not given has NULL data. False:
 * refused.
 */
static bool read_place(struct draft *d, struct person_place *place)
{
	struct slice rest = d->ask->query, name, value;

	*place = (struct person_place){.user = d->ask->id};
	if (!check_label(place->user) || !utf8_is_valid(place->user))
		return draft_refuse(d, 400, SLICE("invalid_value"), "id",
			"id: this names no person (expected " EXPECTED_LABEL ", percent-encoded)");
	while (tenancy_next_parameter(&rest, &name, &value)) {
		if (slice_equal(name, SLICE("workspace")))
			place->workspace = value;
		else if (slice_equal(name, SLICE("team")))
			place->team = value;
		else
			return draft_refuse(d, 400, SLICE("invalid_query"), config_copy(&d->memory, name),
				"A change of a person takes workspace and team.");
	}
	return true;
}

bool draft_identify_person(struct draft *d, struct person_settings *person)
{
	const struct tenant_index *index = d->tenancy->config->tenants;
	const struct bounds *bounds = d->ask->actor.bounds;
	const struct workspace_settings *workspace;
	const struct team_settings *team;
	char memory[PERSON_NAME_BYTES];
	struct person_place place;

	if (!read_place(d, &place))
		return false;
	team = place.team.data ? bounds_item(bounds, index, TENANT_TEAM, place.team) : NULL;
	if (!place.workspace.data)
		place.workspace = bounds_default_workspace(bounds, team);
	if (place.team.data && (!team || !slice_equal(place.workspace, slice_of_string(team->workspace))))
		return draft_refuse(d, 404, SLICE("team_not_found"), "team",
			"No team of this workspace has this id. GET /admin/teams lists them.");
	if (!team && bounds && bounds->of_teams)
		return draft_refuse(d, 403, SLICE("out_of_bounds"), "team",
			"You are limited to some teams, so you can change a person only in one of them. Add ?team=ID.");
	workspace = bounds_item(bounds, index, TENANT_WORKSPACE, place.workspace);
	if (!workspace)
		return draft_refuse(d, 404, SLICE("workspace_not_found"), "workspace",
			"No workspace has this id. GET /admin/workspaces lists them.");
	*person = (struct person_settings){
		.user = config_copy(&d->memory, person_resolve(&index->people.ids, place.user, memory)),
		.workspace = workspace->id,
		.team = team ? team->id : NULL,
		.owner_birth_ns =
			team ? bounds_birth_ns(TENANT_TEAM, team) : bounds_birth_ns(TENANT_WORKSPACE, workspace)};
	if (!person->user)
		return draft_refuse_memory(d);
	tenant_person_id(person, person->id);
	return true;
}

/* ---- what they will have ---- */

/*
 * Returns a person's settings as GET shows them, so that a patch revives nothing that has lapsed. `held` may be NULL.
 * NULL: refused.
 */
static struct config_node *tree_of(struct draft *d, const struct person_settings *held)
{
	enum { SETTINGS_BYTES = (PERSON_STEPS_MAX + 2) * (2048 + MODEL_BUDGETS_MAX * 512) };
	struct text json =
		text_over(config_alloc(&d->memory, SETTINGS_BYTES + BUFFER_PADDING_BYTES, 1), SETTINGS_BYTES);
	struct config_node *tree = NULL;

	if (json.data) {
		text_char(&json, '{');
		tenant_print_person_settings(held, tenancy_wall_ns(d->tenancy), &json);
		text_char(&json, '}');
		tree = json_config_parse(&d->document, d->tenancy->json, text_slice(&json));
	}
	if (!tree)
		draft_refuse_tree(d);
	return tree;
}

static bool check_patch(struct draft *d, const struct config_node *patch)
{
	struct schema_walk walk = {.memory = &d->memory, .errors = &d->report, .warnings = &d->report, .typed = true};
	struct person_settings given = {0};

	schema_read(&walk, &person_patch_schema, patch, patch, &given);
	if (!draft_is_sound(d))
		return false;
	if (!person_has_lapsed(&given, tenancy_wall_ns(d->tenancy)))
		return true;
	return draft_refuse(
		d, 400, SLICE("invalid_value"), "until", "until is in the past (expected a future time, or null)");
}

/*
 * Returns the role that counts as having disabled the person after this change. Only an owner grants roles, so only
 * an owner's change of `disabled` ends them all or gives them all back.
 */
static enum admin_role disabler_after(const struct tenancy_actor *actor, enum admin_role before, bool disables)
{
	if (actor->role != ROLE_OWNER)
		return before;
	return disables ? actor->role : 0;
}

/* Only an admin who reaches as far as the one who offboarded a person gives their roles back. */
static enum admin_span offboarder_after(const struct tenancy_ask *ask, enum admin_span before, bool enables)
{
	const enum admin_span span = bounds_span(ask->actor.bounds);

	if (span < before)
		return before;
	return ask->verb == TENANCY_OFFBOARD ? span : enables ? SPAN_NONE : before;
}

/* A change that brings an end lies over what they have for good. An end alone is the end of all. False: refused. */
static bool settle_ends(
	struct draft *d, const struct person_settings *held, const struct config_node *patch, struct tenant *after)
{
	const uint64_t wall_ns = tenancy_wall_ns(d->tenancy);
	const struct person_phase now = held ? person_phase_at(held, wall_ns) : (struct person_phase){};
	struct person_memory *memory = config_alloc(&d->memory, 1, sizeof(*memory));
	struct person_settings *person = &after->item.person;
	const struct person_afterwards *steps;

	if (!memory)
		return draft_refuse_memory(d);
	if (now.until_ns && !person_keep_ends(held, patch, wall_ns, person, memory))
		return draft_refuse(d, 409, SLICE("too_many"), "until",
			"A person's amounts can have at most %u different ends, and %d models in all. Choose an end that one "
			"of them has.",
			PERSON_STEPS_MAX + 1, MODEL_BUDGETS_MAX);
	if (held && !now.until_ns && person->until_ns &&
		(config_member(patch, "budget") || config_member(patch, "limits")))
		person->afterwards = (struct person_afterwards){*now.budget, *now.limits, 0};
	steps = person->steps;
	person->steps = person->step_count ? config_alloc(&after->memory, person->step_count, sizeof(*steps)) : NULL;
	for (unsigned i = 0; person->steps && i < person->step_count; i++) {
		person->steps[i] = steps[i];
		tenant_copy_models(after, &person->steps[i].budget);
	}
	tenant_copy_models(after, &person->budget);
	tenant_copy_models(after, &person->afterwards.budget);
	return !after->memory.failed || draft_refuse_memory(d);
}

/* Returns the person's settings with the patch applied. NULL: refused. */
static struct tenant *read_patched(
	struct draft *d, const struct person_settings *named, const struct person_settings *held)
{
	struct config_node *patch = draft_read_body(d);
	struct config_node *tree = patch && check_patch(d, patch) ? tree_of(d, held) : NULL;
	bool concerns_roles = tree && json_config_find(patch, SLICE("disabled"));
	enum admin_role disabler = held ? held->disabled_by : 0;
	struct tenant *after;

	if (!tree)
		return NULL;
	draft_merge(tree, patch);
	if (!draft_set_text(d, tree, "id", slice_of_string(named->user)) ||
		!draft_set_text(d, tree, "workspace", slice_of_string(named->workspace)) ||
		(named->team && !draft_set_text(d, tree, "team", slice_of_string(named->team))))
		return NULL;
	after = draft_read_tenant(d, tree);
	if (after && !settle_ends(d, held, patch, after))
		tenant_give(&after);
	if (!after)
		return NULL;
	after->item.person.owner_birth_ns = named->owner_birth_ns;
	after->item.person.disabled_by =
		concerns_roles ? disabler_after(&d->ask->actor, disabler, after->item.person.disabled) : disabler;
	after->item.person.offboarded_by = offboarder_after(
		d->ask, held ? held->offboarded_by : SPAN_NONE, concerns_roles && !after->item.person.disabled);
	memcpy(after->id, named->id, sizeof(named->id));
	tenant_settle(after);
	return after;
}

static bool has_settings(const struct person_settings *person)
{
	return person_budget_is_given(&person->budget) || person_limits_are_given(&person->limits) ||
	       person->until_ns || person->disabled || person->disabled_by || person->offboarded_by;
}

static bool may_store(struct draft *d, const struct tenant *after, const struct tenant *before)
{
	if (!before && d->tenancy->tables.of[TENANT_PERSON].count >= PEOPLE_MAX)
		return draft_refuse(d, 409, SLICE("too_many"), NULL,
			"%d people already have settings, which is the limit.", PEOPLE_MAX);
	return draft_check_shares(d, after, before);
}

/*
 * Refuses a disabled admin who tries to enable themselves. It is allowed if they are disabled only in a team and are
 * not limited to teams, or a team's admin could shut out their superiors.
 */
static bool may_enable(struct draft *d, const struct person_settings *held)
{
	const struct tenancy_actor *actor = &d->ask->actor;
	const struct person_ids *ids = &d->tenancy->config->tenants->people.ids;
	const struct slice user = slice_of_string(held->user);

	if (!actor->is_person || (held->team && !bounds_are_of_teams(actor->bounds)) ||
		(!person_is_same(ids, actor->id, user) && !person_is_same(ids, actor->name, user)))
		return true;
	return draft_refuse(
		d, 403, SLICE("user_disabled"), "disabled", "You cannot enable yourself. Ask another admin.");
}

/* ---- the change ---- */

/* The change has what they held, so the rows under the person's other ids go. It is in stages if there are any. */
static bool remove_other_rows(struct draft *d, const struct person_settings *named)
{
	const struct people *people = &d->tenancy->config->tenants->people;
	const struct person_place place = person_place_of(named);
	struct person_id_list ids;
	struct person_row_walk walk = {people, &ids, .place = &place};

	person_list_ids(&people->ids, place.user, &ids);
	for (const struct person_settings *row; (row = people_next_row(&walk));) {
		if (strcmp(row->user, named->user) == 0)
			continue;
		d->in_stages = true;
		if (!draft_commit(d, "merge", 200, tenancy_stored(d->tenancy, TENANT_PERSON, slice_of_string(row->id)),
			    row, NULL))
			return false;
	}
	return true;
}

static bool update(struct draft *d)
{
	const bool is_stage = d->in_stages;
	struct person_settings named = {0};
	const struct person_settings *held;
	struct tenant *before, *after;
	bool good, keeps_unknown;

	if (!draft_identify_person(d, &named))
		return false;
	held = people_find(&d->tenancy->config->tenants->people, person_place_of(&named));
	before = tenancy_stored(d->tenancy, TENANT_PERSON, slice_of_string(named.id));
	keeps_unknown = held && before && !d->ask->unsets_person;
	after = !keeps_unknown || draft_knows_settings(d, &before->meta.unknown) ? read_patched(d, &named, held) : NULL;
	if (after && held && held->disabled && !after->item.person.disabled && !may_enable(d, held))
		tenant_give(&after);
	if (!after)
		return false;
	after->meta.updated_ns = tenancy_wall_ns(d->tenancy);
	after->meta.created_ns = before ? before->meta.created_ns : after->meta.updated_ns;
	if (keeps_unknown)
		after->meta.unknown = before->meta.unknown;
	d->item = &after->item;
	if (has_settings(&after->item.person) || after->meta.unknown.any) {
		good = may_store(d, after, before) && remove_other_rows(d, &named) &&
		       draft_commit(d, d->ask->verb == TENANCY_OFFBOARD ? "offboard" : "update", 200, before, held,
			       tenant_borrow(after));
	} else if (held) {
		good = remove_other_rows(d, &named) && (!before || draft_commit(d, "delete", 200, before, held, NULL));
	} else {
		draft_print_answer(d, 200);
		good = false;
	}
	if (d->in_stages && !is_stage)
		good = draft_end_stages(d, good && draft_print_answer(d, 200));
	tenant_give(&after);
	return good;
}

static bool remove_ownerless(struct draft *d)
{
	struct tenant *row = tenancy_stored(d->tenancy, TENANT_PERSON, d->ask->id);

	if (row && !people_has_row(&d->tenancy->config->tenants->people, &row->item.person))
		return draft_commit(d, "delete", 200, row, &row->item, NULL);
	d->ask->status = 200;
	return false;
}

/* Returns the walk's next person whose settings have all expired and can be deleted, or NULL. */
static const struct person_settings *find_lapsed(const struct draft *d, struct tenant_walk walk)
{
	const struct person_settings *person;

	while ((person = bounds_walk_next(d->ask->actor.bounds, &walk)))
		if (!person->disabled && !person->disabled_by && !person->offboarded_by &&
			person_has_ended(person, tenancy_wall_ns(d->tenancy)) &&
			!tenancy_stored(d->tenancy, TENANT_PERSON, slice_of_string(person->id))->meta.unknown.any)
			break;
	return person;
}

static bool remove_lapsed(struct draft *d)
{
	const struct bounds *bounds = d->ask->actor.bounds;

	for (unsigned i = 0; i < bounds->count; i++) {
		const struct person_settings *person =
			find_lapsed(d, tenant_members(d->tenancy->config->tenants, TENANT_PERSON,
					       bounds->of_teams ? TENANT_TEAM : TENANT_WORKSPACE, bounds->ids[i]));

		if (person)
			return draft_commit(d, "delete", 200,
				tenancy_stored(d->tenancy, TENANT_PERSON, slice_of_string(person->id)), person, NULL);
	}
	tenancy_refuse_unknown(d->ask);
	return false;
}

bool draft_change_person(struct draft *d)
{
	if (d->ask->verb != TENANCY_REMOVE)
		return update(d);
	return d->ask->id.size ? remove_ownerless(d) : remove_lapsed(d);
}
