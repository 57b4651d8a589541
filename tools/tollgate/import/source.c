/* Reads LiteLLM's lists, with GET alone. A list is read whole and has the expected shape, or the import ends. */
#include "tools/tollgate/import/import.h"

#include "core/text.h"
#include "route/settings/text.h"

#include <unistd.h>

enum { TRIES = 3, TIMEOUT_S = 300 };

#define ACCESS                                                                                                         \
	"models access_group_ids blocked metadata policies object_permission object_permission_id router_settings "    \
	"allowed_cache_controls "
#define KEY_LIST "/key/list?return_full_object=true&size=100"

static const struct list_form {
	const char *name, *path;
	const char *id;
	const char *members;  /* that are kept; NULL: all */
	const char *required; /* a member without which a row would seem to allow everything */
	const char *rows;     /* the member with the array; NULL: the response is the array */
	const char *total;    /* of a list in pages, whose path the page's number follows */
	const char *filter;   /* follows that number */
	const char *order;    /* is asked for if the default order lost a row, as it can among rows of one instant */
	bool repeats_ids;
	bool is_optional; /* older versions lack it, or it needs a licence */
} list_forms[LITELLM_LISTS] = {
	[LITELLM_USERS] = {"users", "/user/list?page_size=100&page=", "user_id",
		IMPORT_TERMS ACCESS "user_id user_email user_role sso_user_id teams", "models", "users", "total",
		.order = "&sort_by=user_id&sort_order=asc"},
	[LITELLM_KEYS] = {"keys", KEY_LIST "&sort_by=token&sort_order=asc&page=", "token",
		IMPORT_TERMS ACCESS
		"token key_alias expires user_id team_id org_id organization_id project_id agent_id aliases "
		"allowed_routes allowed_ips auto_rotate budget_fallbacks",
		"models", "keys", .total = "total_count"},
	[LITELLM_DELETED_KEYS] = {"deleted keys", KEY_LIST "&page=", "token", "token key_alias", NULL, "keys",
		"total_count", "&status=deleted", .repeats_ids = true},
	[LITELLM_TEAMS] = {"teams", "/team/list", "team_id",
		IMPORT_TERMS ACCESS "team_id team_alias organization_id team_memberships litellm_model_table",
		.required = "models"},
	[LITELLM_ORGANIZATIONS] = {"organizations", "/organization/list", "organization_id",
		IMPORT_TERMS ACCESS "organization_id organization_alias", .is_optional = true},
	[LITELLM_PROJECTS] = {"projects", "/project/list", "project_id", IMPORT_TERMS ACCESS "project_id project_alias",
		.is_optional = true},
	[LITELLM_BUDGETS] = {"budgets", "/budget/list", "budget_id", .members = IMPORT_TERMS "budget_id"},
	[LITELLM_CUSTOMERS] = {"customers", "/customer/list", "user_id",
		.members = IMPORT_TERMS ACCESS "user_id allowed_model_region default_model"},
	[LITELLM_TAGS] = {"tags", "/tag/list", "name", .members = IMPORT_TERMS "name models"},
	[LITELLM_ACCESS_GROUPS] = {"access groups", "/v1/access_group", "access_group_id",
		"access_group_id access_model_names", .is_optional = true},
	[LITELLM_MODEL_GROUPS] = {"groups of models", "/access_group/list", "access_group", .rows = "access_groups",
		.is_optional = true},
	[LITELLM_SETTINGS] = {"settings", "/config/list?config_type=general_settings", "field_name",
		.members = "field_name field_value stored_in_db"},
	[LITELLM_MODELS] = {"models", "/model/info", "model_name", .rows = "data"},
	[LITELLM_CREDENTIALS] = {"credentials", "/credentials", "credential_name", .rows = "credentials"},
};

/* ---- shapes ---- */

static bool is_text(const struct item *item)
{
	return item->kind == CONFIG_SCALAR && !item->plain;
}

static bool is_flag(const struct item *item)
{
	return item->plain && words_contain("true false", item->text);
}

static bool is_amount(const struct item *item)
{
	return item->plain && !is_flag(item);
}

static bool is_time(const struct item *item)
{
	return is_text(item) && import_time_ns(item->text);
}

static bool is_hash(const struct item *item)
{
	return is_text(item) && strlen(item->text) == 64 && !item->text[strspn(item->text, "0123456789abcdef")];
}

static bool is_object(const struct item *item)
{
	return item->kind == CONFIG_MAP;
}

static bool is_list_of(const struct item *item, bool (*fits)(const struct item *))
{
	EACH (entry, item)
		if (!fits(entry))
			return false;
	return item->kind == CONFIG_LIST;
}

static bool is_texts(const struct item *item)
{
	return is_list_of(item, is_text);
}

static bool is_objects(const struct item *item)
{
	return is_list_of(item, is_object);
}

static const struct {
	const char *members, *expected;
	bool (*fits)(const struct item *item);
} shapes[] = {
	{"models allowed_models allowed_routes allowed_ips access_group_ids access_model_names", "a list of strings",
		is_texts},
	{"token", "a SHA-256 hash", is_hash},
	{"user_id team_id org_id organization_id project_id budget_duration", "a string", is_text},
	{"max_budget spend rpm_limit tpm_limit max_parallel_requests temp_budget_increase", "a number", is_amount},
	{"metadata litellm_budget_table litellm_params model_info", "an object", is_object},
	{"team_memberships budget_limits", "a list of objects", is_objects},
	{"expires temp_budget_expiry", "a time", is_time},
	{"blocked", "true or false", is_flag},
};

static bool fail_at(struct import *im, const char *path, const char *problem)
{
	return client_fail(&im->litellm, "LiteLLM: GET %s: %s; nothing was imported", path, problem);
}

static bool fail_at_shape(struct import *im, const char *path, const char *member, const char *expected)
{
	return fail_at(im, path, adapt_format(im->trees, "%s has an unknown shape (expected %s)", member, expected));
}

static bool check_members(struct import *im, const char *path, const struct item *row)
{
	EACH (member, row) {
		bool has_rows = !*member->name ||
				words_contain("litellm_budget_table team_memberships budget_limits", member->name);

		for (size_t i = 0; i < countof(shapes); i++)
			if (words_contain(shapes[i].members, member->name) && !shapes[i].fits(member))
				return fail_at_shape(im, path, member->name, shapes[i].expected);
		if (has_rows && !check_members(im, path, member))
			return false;
	}
	return true;
}

/* ---- requests ---- */

/* The gateway's key and its TLS options do not apply here. */
static bool ask_litellm(struct import *im, const char *path)
{
	struct client *client = &im->litellm;
	const struct http_question question = {
		.method = "GET", .path = path, .bearer = client->bearer, .timeout_s = TIMEOUT_S, .proxy = im->proxy};
	char why[HTTP_GET_WHY_BYTES];

	for (unsigned tries = 1;; tries++) {
		http_answer_fini(&client->answer);
		if (http_ask(client->url, &client->trust, &question, &client->answer, why) < 0) {
			why[strcspn(why, ";")] = '\0'; /* a hint about gateways follows */
			return fail_at(im, path, why);
		}
		if (tries == TRIES || (client->answer.status != 429 && client->answer.status < 502))
			return true;
		sleep(tries);
	}
}

/* LiteLLM's own message is not shown, since it may quote the key. */
static bool parse_response(struct import *im, const char *path)
{
	const struct http_answer *answer = &im->litellm.answer;
	const char *expected = answer->status == 401 || answer->status == 403
				       ? "LiteLLM's master key, or a proxy admin's key, in " IMPORT_KEY_VARIABLE
			       : answer->status == 404 ? "the URL of a LiteLLM proxy, without /v1"
						       : "200";

	if (answer->status != 200)
		return fail_at(im, path, adapt_format(im->trees, "status %u (expected %s)", answer->status, expected));
	return json_try_parse(im->litellm.parser, slice_of(answer->body, answer->body_bytes)) == 0 ||
	       fail_at_shape(im, path, "the response", "JSON");
}

/* *is_there is false if this LiteLLM lacks the route, or a licence for it. */
static bool ask_optional(struct import *im, const char *path, bool *is_there)
{
	if (!ask_litellm(im, path))
		return false;
	*is_there = im->litellm.answer.status != 403 && im->litellm.answer.status != 404;
	return !*is_there || parse_response(im, path);
}

static bool take_rows(
	struct import *im, const struct list_form *form, const char *path, struct import_rows *rows, size_t *count)
{
	const struct json_parser *json = im->litellm.parser;
	json_ref array = form->rows ? client_find(&im->litellm, 0, form->rows) : 0;

	if (!json_is(json, array, JSON_ARRAY))
		return fail_at_shape(im, path, form->rows ? form->rows : "the response", "a list");
	for (json_ref at = json_first(json, array); at != JSON_NONE; at = json_next(json, at), ++*count) {
		struct item *row = tree_read(im, json, at, form->members);

		if (im->trees->memory->failed)
			return fail_at(im, path, "out of memory");
		if (!item_member(row, form->id))
			return fail_at_shape(im, path, "a row", form->id);
		if (form->required && json_member(json, at, slice_of_string(form->required)) == JSON_NONE)
			return fail_at_shape(im, path, "a row", form->required);
		if (!check_members(im, path, row))
			return false;
		members_check_row(im, (enum import_list)(form - list_forms), form->name, form->members, at,
			item_text(row, tree_has(row, "key_alias") ? "key_alias" : form->id));
		item_append(im->trees, rows->list, "", row);
		import_index(im, &rows->by_id, item_text(row, form->id), row);
	}
	return true;
}

/* ---- lists ---- */

static bool read_count(struct import *im, const char *path, const char *member, uint64_t *count)
{
	return slice_decimal(client_text(&im->litellm, 0, member), 9, count) ||
	       fail_at_shape(im, path, member, "a number");
}

/* A row that comes or goes meanwhile shifts the later pages, and *is_whole is then false. */
static bool read_pages(
	struct import *im, const struct list_form *form, const char *query, struct import_rows *rows, bool *is_whole)
{
	uint64_t pages = 1, total = 0;
	size_t count = 0;

	*is_whole = true;
	for (unsigned page = 1; page <= pages && *is_whole; page++) {
		const char *path = adapt_format(im->trees, "%s%u%s", form->path, page, query ? query : "");
		uint64_t total_before = total, count_before = count;

		if (!ask_litellm(im, path) || !parse_response(im, path) || !take_rows(im, form, path, rows, &count) ||
			!read_count(im, path, "total_pages", &pages) || !read_count(im, path, form->total, &total))
			return false;
		*is_whole = page == 1 || (total == total_before && count > count_before);
		import_progress("read", form->name, count, total);
	}
	*is_whole &= count == total && (form->repeats_ids || rows->by_id.count == total);
	return true;
}

static bool read_paged_list(struct import *im, const struct list_form *form, struct import_rows *rows)
{
	for (unsigned tries = 0; tries < TRIES; tries++) {
		bool is_whole;

		if (!read_pages(im, form, tries && form->order ? form->order : form->filter, rows, &is_whole))
			return false;
		if (is_whole)
			return true;
		trie_fini(&rows->by_id);
		*rows = (struct import_rows){.list = tree_list(im)};
	}
	return fail_at(im, adapt_format(im->trees, "%sN", form->path),
		"the pages do not add up to their total (try again when the list changes less)");
}

bool source_read(struct import *im, enum import_list list)
{
	const struct list_form *form = &list_forms[list];
	struct import_rows *rows = &im->source[list];
	size_t count = 0;
	bool is_there = true;

	rows->list = tree_list(im);
	if (form->total)
		return read_paged_list(im, form, rows);
	if (form->is_optional ? !ask_optional(im, form->path, &is_there)
			      : !ask_litellm(im, form->path) || !parse_response(im, form->path))
		return false;
	if (!is_there)
		return true; /* whatever refers to one of its rows is reported */
	if (!take_rows(im, form, form->path, rows, &count))
		return false;
	import_progress("read", form->name, count, count);
	return true;
}

/* Only the report needs this spend, so it does no harm if LiteLLM does not tell it. */
bool source_read_window_spend(struct import *im)
{
	struct client *client = &im->litellm;

	EACH (key, im->source[LITELLM_KEYS].list) {
		const char *path;

		if (!tree_has(key, "budget_limits"))
			continue;
		path = adapt_format(im->trees, "/key/info?key=%s", item_text(key, "token"));
		if (!ask_litellm(im, path) || (client->answer.status == 200 && !parse_response(im, "/key/info")))
			return false;
		EACH (window, client->answer.status == 200 ? item_member(key, "budget_limits") : NULL) {
			json_ref spend = client_find(client, 0,
				adapt_format(im->trees, "info.budget_limits_usage.%s.current_spend",
					item_text(window, "budget_duration")));

			if (spend != JSON_NONE)
				item_set(im->trees, window, "spend", tree_read(im, client->parser, spend, NULL));
		}
	}
	return true;
}

/* These lists hold budgets of things that the gateway does not have, so any row is for the operator to decide. */
bool source_read_unimported(struct import *im)
{
	static const char *const names[] = {"apps", "app_groups", "customer_organizations", NULL};
	struct client *client = &im->litellm;
	bool is_there;

	for (const char *const *name = names; *name; name++) {
		const char *path = adapt_format(im->trees, "/management/v1/%s", *name);
		json_ref rows;

		if (!ask_optional(im, path, &is_there))
			return false;
		if (client->answer.status == 403) /* as a viewer's key gets */
			members_add_unknown(im, slice_of_string(*name),
				adapt_format(im->trees, "perhaps: this key may not read %s", path));
		if (!is_there)
			continue;
		rows = json_is(client->parser, 0, JSON_ARRAY) ? 0 : client_find(client, 0, "data");
		if (!json_is(client->parser, rows, JSON_ARRAY))
			return fail_at_shape(im, path, "the response", "a list");
		if (json_first(client->parser, rows) != JSON_NONE)
			members_add_unknown(im, slice_of_string(*name), adapt_format(im->trees, "at %s", path));
	}
	if (!ask_optional(im, "/health/readiness/details", &is_there))
		return false;
	im->version =
		is_there ? adapt_format(im->trees, "%.*s", SLICE_ARGUMENTS(client_text(client, 0, "litellm_version")))
			 : "";
	return true;
}

struct item *source_read_model(struct import *im, const char *id)
{
	char path[CLIENT_PATH_BYTES] = "/model/info";
	struct import_rows rows = {.list = tree_list(im)};
	size_t count = 0;
	bool good =
		(client_add_query(path, "litellm_model_id", id) || fail_at(im, "/model/info", "an id is too long")) &&
		ask_litellm(im, path) && parse_response(im, path) &&
		take_rows(im, &list_forms[LITELLM_MODELS], path, &rows, &count) &&
		(count == 1 || fail_at_shape(im, path, "data", "one model"));

	trie_fini(&rows.by_id);
	return good ? rows.list->first : NULL;
}

struct item *source_row(const struct import *im, enum import_list list, const char *id)
{
	return import_find(&im->source[list].by_id, id);
}

bool source_setting_is_on(const struct import *im, const char *name)
{
	return tree_has(source_row(im, LITELLM_SETTINGS, name), "field_value");
}

/* Python writes a time without a zone where it means UTC. */
uint64_t import_time_ns(const char *text)
{
	char in_utc[64];
	uint64_t wall_ns;

	if (read_time(slice_of_string(text), &wall_ns))
		return wall_ns ? wall_ns : 1;
	snprintf(in_utc, sizeof(in_utc), "%sZ", text);
	return read_time(slice_of_string(in_utc), &wall_ns) ? wall_ns : 0;
}
