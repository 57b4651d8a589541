/* Reads what the gateway already has. Its client is quiet, since some refusals are expected. */
#include "tools/tollgate/import/import.h"

#include "tools/tollgate/cli/terminal.h"

#define COMPARED                                                                                                       \
	"id name display_name team user users budget limits models scopes tags expires_at until disabled status "      \
	"allow_ips secret_prefix declared"

static bool fail_reading(struct import *im)
{
	terminal_format_line(stderr, "tollgate: %s; nothing was imported", im->gateway.error);
	return false;
}

static bool read_gateway_list(struct import *im, const char *path, const struct client_filter *filters,
	const char *members, struct import_rows *rows)
{
	struct client *client = &im->gateway;
	char cursor[CLIENT_CURSOR_BYTES] = "";

	rows->list = tree_list(im);
	do {
		if (!client_get_page(client, path, filters, cursor))
			return fail_reading(im);
		for (json_ref at = client_first_row(client); at != JSON_NONE; at = json_next(client->parser, at)) {
			struct item *row = tree_read(im, client->parser, at, members);

			item_append(im->trees, rows->list, "", row);
			import_index(im, &rows->by_id, item_text(row, "id"), row);
		}
	} while (*cursor);
	return true;
}

static bool check_role(struct client *client)
{
	if (!client_get(client, "/admin/me"))
		return false;
	if (client_find(client, 0, "bounds") == JSON_NONE &&
		(client_has_text(client, 0, "role", "owner") || client_has_text(client, 0, "role", "admin")))
		return true;
	return client_fail(
		client, "this key may not import (expected the master key, or an admin of the whole gateway)");
}

static const char *setting_or(const struct config_node *issuer, const char *name, const char *unset)
{
	const struct config_node *setting = config_member(issuer, name);

	return config_is_null(setting) || setting->kind != CONFIG_SCALAR ? unset : setting->text.data;
}

static void warn_of_issuers(struct import *im, struct slice yaml)
{
	const struct config_node *file = config_parse_verbatim(yaml, im->trees->memory);
	const struct config_node *issuers = config_member(config_member(file, "identity"), "issuers");

	for (const struct config_entry *entry = issuers ? issuers->first : NULL; entry; entry = entry->next) {
		const char *claim = setting_or(entry->value, "user_claim", "sub");
		const char *prefix = setting_or(entry->value, "user_prefix", issuers->count > 1 ? "ISSUER#" : "");

		if (*prefix || !im->ids_are_emails || strcmp(claim, "email") != 0)
			import_note(im, NULL, IMPORT_WARNING,
				"signing in at %s gives the id %s<%s>. Unless that is a person's %s, they get a second "
				"id and budget (see --person-id, user_claim and user_prefix)",
				setting_or(entry->value, "issuer", "an issuer"), prefix, claim,
				im->ids_are_emails ? "e-mail address" : "user_id at LiteLLM");
	}
}

/* Only an owner may read the file, and only if it is in the gateway's own format. */
static void warn_of_sign_in(struct import *im)
{
	struct client *client = &im->gateway;

	if (client_get(client, "/admin/config") && client_find(client, 0, "text") != JSON_NONE)
		warn_of_issuers(im, client_text(client, 0, "text"));
	else if (client_get(client, "/admin/issuers") && client_first(client, 0, "data") != JSON_NONE)
		import_note(im, NULL, IMPORT_WARNING,
			"signing in may give people other ids than this import (compare --person-id with user_claim)");
}

bool import_read_gateway(struct import *im)
{
	if (!check_role(&im->gateway) || !client_get(&im->gateway, "/admin/workspaces/default"))
		return fail_reading(im);
	im->workspace = tree_read(im, im->gateway.parser, 0, NULL);
	im->time_zone = item_text(im->workspace, "users.budget.time_zone");
	if (!*im->time_zone)
		im->time_zone = item_text(im->workspace, "budget.time_zone");
	warn_of_sign_in(im);
	return read_gateway_list(im, "/admin/models", NULL, "id aliases price", &im->present_models);
}

/* The list of models lacks their public names, which this route knows. */
bool import_gateway_lacks_model(struct import *im, const char *name)
{
	char path[CLIENT_PATH_BYTES] = "/admin/models/keys";

	return !import_find(&im->present_models.by_id, name) && client_add_query(path, "model", name) &&
	       !client_get(&im->gateway, path) && im->gateway.answer.status == 404;
}

/* `team` is NULL for the settings that apply everywhere. Each list costs the gateway a pass over its receipts. */
static bool find_people(struct import *im, const struct import_object *team)
{
	const struct client_filter filters[] = {{team ? "team" : "workspace", team ? team->id : "default"}, {0}};
	struct import_rows rows = {0};
	bool good = true;

	for (struct import_object *person = im->objects[IMPORT_PERSON].first; person && good; person = person->next) {
		const struct item *row;

		if (person->team != team || !person->body)
			continue;
		if (!rows.list)
			good = read_gateway_list(
				im, "/admin/people?limit=1000", filters, "id budget limits until disabled", &rows);
		row = import_find(&rows.by_id, person->id);
		if (tree_has(row, "budget") || tree_has(row, "limits") || tree_has(row, "disabled"))
			person->present = row;
	}
	trie_fini(&rows.by_id);
	return good;
}

static bool find_key(struct import *im, struct client *client, struct import_object *key)
{
	if (!import_ask(im, client, "POST", "/admin/keys/lookup",
		    adapt_format(im->trees, "{\"secret_sha256\":\"%s\"}", key->hash)))
		return client->answer.body && client->answer.status == 404;
	key->present = trie_get(&im->present_keys.by_id, client_text(client, 0, "id"));
	key->id = key->present ? item_text(key->present, "id") : NULL;
	key->secret_replaced = client_has_text(client, 0, "replaced", "true");
	return true;
}

static void plan_to_disable(struct import *im, const struct item *present)
{
	struct import_object *key = import_plan(im, IMPORT_KEY, item_text(present, "name"));

	key->id = item_text(present, "id");
	key->hash = "";
	key->present = present;
	key->blocked = "LiteLLM does not list it";
	key->body = NULL;
}

/*
 * LiteLLM keeps no record of the keys that end with their user or organization. A stored key without a prefix was made
 * from a hash. It may have come from another proxy, so the operator decides.
 */
static void find_unlisted_keys(struct import *im)
{
	struct trie listed = {0};

	for (struct import_object *key = im->objects[IMPORT_KEY].first; key; key = key->next)
		if (key->present)
			import_index(im, &listed, key->id, key);
	EACH (row, im->present_keys.list) {
		struct import_object *key;

		if (tree_has(row, "secret_prefix") || tree_has(row, "declared") ||
			strcmp(item_text(row, "status"), "active") != 0 || import_find(&listed, item_text(row, "id")))
			continue;
		if (im->unlisted && strcmp(im->unlisted, "disable") == 0) {
			plan_to_disable(im, row);
			continue;
		}
		im->has_undecided |= !im->unlisted;
		key = import_subject(im, "key", item_text(row, "name"));
		key->id = item_text(row, "id");
		import_note(im, key, IMPORT_WARNING,
			"it stays active, although LiteLLM does not list it. If it was deleted there, as with its user, "
			"run `tollgate keys revoke %s`",
			key->id);
	}
	trie_fini(&listed);
}

bool import_find_present(struct import *im)
{
	if (!read_gateway_list(im, "/admin/teams?limit=200", NULL, COMPARED, &im->present_teams) ||
		!read_gateway_list(im, "/admin/keys?limit=200", NULL, COMPARED, &im->present_keys) ||
		!find_people(im, NULL))
		return false;
	for (struct import_object *team = im->objects[IMPORT_TEAM].first; team; team = team->next) {
		team->present = import_find(&im->present_teams.by_id, team->id);
		if (team->present && !find_people(im, team))
			return false;
	}
	if (!import_each(im, IMPORT_KEY, "looked up", find_key))
		return fail_reading(im);
	find_unlisted_keys(im);
	return true;
}
