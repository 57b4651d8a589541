/*
 * Finds what LiteLLM holds and the import does not know. A newer LiteLLM may restrict a key by any new member, so the
 * harmless ones are listed, and any other with a value stops the import until the operator has named it.
 */
#include "tools/tollgate/import/import.h"

#include "tools/tollgate/cli/terminal.h"

#include <stdlib.h>

enum { KNOWN_MAJOR = 1, KNOWN_MINOR = 116, SHOWN_BYTES = 100 };

/* Records of the past, and labels. Anybody writes anything into `metadata`, where terms.c finds LiteLLM's own. */
#define HARMLESS_ANYWHERE                                                                                              \
	"created_at created_by updated_at updated_by description spend total_spend model_spend budget_id "             \
	"rollover_credit metadata"
#define HARMLESS_IN_BUDGET "name budget_reset_count allowed_models temp_budget_increase temp_budget_expiry"
#define ORGANIZATION_MEMBER "user_id organization_id user_role user_email user"

/* Of each list, besides the members that source.c keeps. NULL: its rows restrict no key. */
static const char *const harmless_in_list[LITELLM_LISTS] = {
	[LITELLM_USERS] = "user_alias team_id organization_id organization_memberships key_count password "
			  "password_reset_required last_breach_check_at",
	[LITELLM_KEYS] = "key_id key_name key_type permissions soft_budget_cooldown last_active settings_updated_at "
			 "rotation_count rotation_interval last_rotation_at key_rotation_at team_alias project_alias "
			 "organization_alias user user_email created_by_user",
	[LITELLM_TEAMS] = "admins members members_with_roles keys team_member_permissions default_team_member_models "
			  "allow_team_guardrail_config model_id",
	[LITELLM_ORGANIZATIONS] = "users teams members",
	[LITELLM_PROJECTS] = "team_id",
	[LITELLM_BUDGETS] = HARMLESS_IN_BUDGET,
	[LITELLM_CUSTOMERS] = "alias spend_reset_window",
	[LITELLM_TAGS] = "model_info",
};

/* The objects inside a row that can restrict too. */
static const struct {
	const char *name, *known;
	enum import_list only_in; /* LITELLM_LISTS: in any list */
} inner_objects[] = {
	{"litellm_budget_table", IMPORT_TERMS HARMLESS_IN_BUDGET, LITELLM_LISTS},
	{"budget_limits", "max_budget budget_duration reset_at window_start", LITELLM_LISTS},
	{"team_memberships", "user_id team_id litellm_budget_table", LITELLM_LISTS},
	{"organization_memberships", ORGANIZATION_MEMBER, LITELLM_LISTS},
	{"members", ORGANIZATION_MEMBER, LITELLM_ORGANIZATIONS},
	/* MCP's permissions are withheld as a whole, and the gateway has none of the other things. */
	{"object_permission",
		"object_permission_id mcp_servers mcp_access_groups mcp_tool_permissions mcp_toolsets blocked_tools "
		"mcp_tool_search_enabled mcp_tool_search_ranking mcp_tool_search_embedding_model vector_stores agents "
		"agent_access_groups search_tools skills apps",
		LITELLM_LISTS},
};

/* Globs. The first two settings are read. */
#define KNOWN_SETTINGS                                                                                                 \
	"apply_user_budget_to_team_keys personal_key_model_access_from_teams store_* maximum_* disable_*_logs "        \
	"disable_*_logging disable_auto_add_proxy_admin_to_teams return_* always_include_stream_usage "                \
	"cancel_on_disconnect forward_client_headers_to_llm_api customer_budget_response_headers alert* "              \
	"*prompt_caching* openai_system_messages_first budget_rollover max_ui_session_budget mcp_* "                   \
	"pass_through_endpoints proxy_config_reload_interval_seconds user_api_key_cache_max_size"

/* A 0 is a value, since a limit of 0 refuses every call. */
static bool has_value(const struct json_parser *json, json_ref value)
{
	enum json_type type = json_type(json, value);

	if (type == JSON_ARRAY || type == JSON_OBJECT)
		return json_first(json, value) != JSON_NONE;
	return !slice_lists(SLICE("null false \"\""), ' ', json_raw(json, value));
}

void members_add_unknown(struct import *im, struct slice name, const char *place)
{
	const char *shown = adapt_format(
		im->trees, "%.*s", name.size < SHOWN_BYTES ? (int)name.size : SHOWN_BYTES, name.size ? name.data : "");

	if (import_find(&im->unknown.by_id, shown))
		return;
	item_append(im->trees, im->unknown.list, shown, item_string(im->trees, place, NULL));
	import_index(im, &im->unknown.by_id, shown, im->unknown.list);
}

struct row_walk {
	struct import *im;
	enum import_list list;
	const char *list_name, *id;
};

static void walk_object(const struct row_walk *walk, json_ref object, const char *known, const char *also_known);

static void walk_inner(const struct row_walk *walk, json_ref member)
{
	const struct json_parser *json = walk->im->litellm.parser;

	for (size_t i = 0; i < countof(inner_objects); i++) {
		if (!slice_equal(json_key(json, member), slice_of_string(inner_objects[i].name)) ||
			(inner_objects[i].only_in != LITELLM_LISTS && inner_objects[i].only_in != walk->list))
			continue;
		if (json_type(json, member) != JSON_ARRAY)
			walk_object(walk, member, inner_objects[i].known, "");
		else
			for (json_ref at = json_first(json, member); at != JSON_NONE; at = json_next(json, at))
				walk_object(walk, at, inner_objects[i].known, "");
	}
}

static void walk_object(const struct row_walk *walk, json_ref object, const char *known, const char *also_known)
{
	const struct json_parser *json = walk->im->litellm.parser;

	if (json_type(json, object) != JSON_OBJECT)
		return;
	for (json_ref at = json_first(json, object); at != JSON_NONE; at = json_next(json, at)) {
		struct slice name = json_key(json, at);

		if (!has_value(json, at))
			continue;
		if (slice_lists(slice_of_string(known), ' ', name) ||
			slice_lists(slice_of_string(also_known), ' ', name) ||
			slice_lists(SLICE(HARMLESS_ANYWHERE), ' ', name))
			walk_inner(walk, at);
		else
			members_add_unknown(walk->im, name,
				adapt_format(walk->im->trees, "in its %s, first at %.*s", walk->list_name, SHOWN_BYTES,
					walk->id));
	}
}

void members_check_row(struct import *im, enum import_list list, const char *list_name, const char *kept,
	json_ref value, const char *id)
{
	if (harmless_in_list[list])
		walk_object(&(struct row_walk){im, list, list_name, id}, value, kept, harmless_in_list[list]);
}

/* Those of LiteLLM's file are `adapt`'s to report. */
static void check_settings(struct import *im)
{
	EACH (setting, im->source[LITELLM_SETTINGS].list)
		if (tree_has(setting, "stored_in_db") && tree_has(setting, "field_value") &&
			!globs_match(KNOWN_SETTINGS, item_text(setting, "field_name")))
			members_add_unknown(im, slice_of_string(item_text(setting, "field_name")),
				"in the settings of its database");
}

/* Their teams and keys would lose a budget that they share. */
static void check_group_budgets(struct import *im, enum import_list list, const char *name, const char *id)
{
	EACH (row, im->source[list].list)
		if (item_find(row, "litellm_budget_table.max_budget") || item_member(row, "max_budget") ||
			tree_has(row, "litellm_budget_table.budget_limits"))
			members_add_unknown(im, slice_of_string(name),
				adapt_format(im->trees, "first at %.*s", SHOWN_BYTES, item_text(row, id)));
}

/* NULL: it is not newer, or did not say. */
static const char *version_warning(struct import *im)
{
	char *rest;
	long major = strtol(im->version, &rest, 10), minor = *rest == '.' ? strtol(rest + 1, NULL, 10) : 0;

	if (major < KNOWN_MAJOR || (major == KNOWN_MAJOR && minor <= KNOWN_MINOR))
		return NULL;
	return adapt_format(im->trees,
		"LiteLLM %.20s is newer than %d.%d, which this import knows. It cannot see restrictions in lists that are new",
		im->version, KNOWN_MAJOR, KNOWN_MINOR);
}

static bool is_ignored(const struct arguments *arguments, const char *name)
{
	for (const struct argument *given = arguments->given; given < arguments->given + arguments->count; given++)
		if (strcmp(given->option->name, "ignore-member") == 0 &&
			slice_lists(slice_of_string(given->value), ',', slice_of_string(name)))
			return true;
	return false;
}

/*
 * Budgets of organizations and projects, apps, their groups and customers' organizations have no equal, so they stop
 * the import unless --ignore-member names them.
 */
bool members_are_decided(struct import *im, const struct arguments *arguments)
{
	const char *warning = version_warning(im);
	bool decided = true;

	check_settings(im);
	check_group_budgets(im, LITELLM_ORGANIZATIONS, "organization_budgets", "organization_id");
	check_group_budgets(im, LITELLM_PROJECTS, "project_budgets", "project_id");
	if (warning)
		import_note(im, NULL, IMPORT_WARNING, "%s", warning);
	EACH (member, im->unknown.list) {
		if (is_ignored(arguments, member->name)) {
			import_note(im, NULL, IMPORT_LEFT_OUT, "LiteLLM's %s (%s), as --ignore-member says",
				member->name, member->text);
			continue;
		}
		terminal_format_line(stderr,
			"tollgate: LiteLLM has %s (%s), which may restrict calls and is not imported", member->name,
			member->text);
		decided = false;
	}
	if (decided)
		return true;
	if (warning)
		terminal_format_line(stderr, "tollgate: %s", warning);
	return client_fail(&im->litellm,
		"nothing was imported (remove each of these at LiteLLM, or accept its loss with --ignore-member NAME)");
}
