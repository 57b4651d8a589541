/* Adds what the gateway lacks, carries spend over, and disables the keys that LiteLLM has ended. Nothing else. */
#include "tools/tollgate/import/import.h"

#include "core/clock.h"
#include "core/text.h"

/* ---- what is there already ---- */

/* Whether a setting has the value that it has when it is absent. */
static bool is_unset(const struct item *value, const char *path)
{
	if (!value)
		return true;
	if (strcmp(path, "allow_ips") == 0)
		return !value->first;
	if (strstr(path, "tpm_counts_cached"))
		return strcmp(value->text, "true") == 0;
	if (value->kind == CONFIG_LIST) /* A list of scopes from allowed_routes never has `receipts`. */
		return item_has_entry(value, NULL, strcmp(path, "scopes") == 0 ? "receipts" : "*");
	if (value->kind == CONFIG_MAP)
		return !value->first;
	return value->plain && strcmp(value->text, strstr(path, "limits") ? "0" : "false") == 0;
}

static bool has_all(const struct item *list, const struct item *entries)
{
	EACH (entry, entries)
		if (!item_has_entry(list, NULL, entry->text))
			return false;
	return true;
}

static bool means_the_same(const struct item *a, const struct item *b, const char *path)
{
	if (is_unset(a, path) || is_unset(b, path))
		return is_unset(a, path) == is_unset(b, path);
	return a->kind == CONFIG_LIST ? has_all(a, b) && has_all(b, a) : item_equal(a, b);
}

void import_note_differences(struct import *im, const struct import_object *object)
{
	static const char *const paths[] = {"name", "display_name", "team", "user", "models", "scopes", "tags",
		"expires_at", "until", "disabled", "budget.daily_usd", "budget.weekly_usd", "budget.monthly_usd",
		"budget.time_zone", "limits.rpm", "limits.tpm", "limits.concurrency", "users.budget.daily_usd",
		"users.budget.weekly_usd", "users.budget.monthly_usd", "users.limits.rpm", "users.limits.tpm",
		"users.limits.concurrency", "limits.tpm_counts_cached", "users.limits.tpm_counts_cached", "allow_ips",
		NULL};

	for (const char *const *path = paths; *path; path++) {
		const struct item *here = item_find(object->present, *path), *there = item_find(object->body, *path);

		if (!means_the_same(here, there, *path))
			import_note(im, object, IMPORT_DIFFERS, "%s stays %s, and from LiteLLM it would be %s", *path,
				is_unset(here, *path) ? "unset" : tree_json(im, here),
				there ? tree_json(im, there) : "unset");
	}
}

static bool status_is(const struct import_object *key, const char *status)
{
	return strcmp(item_text(key->present, "status"), status) == 0;
}

static void review_present(struct import *im, const struct import_object *object)
{
	if (object->secret_replaced)
		import_note(im, object, IMPORT_DIFFERS, "its secret was replaced here, so it stays as it is%s%s",
			object->blocked ? ", although " : "", object->blocked ? object->blocked : "");
	else if (object->hash && object->blocked)
		return;
	else if (object->body && status_is(object, "revoked"))
		import_note(im, object, IMPORT_DIFFERS, "it was revoked here, and stays so");
	else if (object->body)
		import_note_differences(im, object);
	else if (status_is(object, "active"))
		import_note(im, object, IMPORT_DIFFERS, "it stays active, although it calls no model at LiteLLM");
	if (object->unequal && status_is(object, "disabled"))
		import_note(im, object, IMPORT_DISABLED, "%s", object->unequal);
}

/* ---- changes ---- */

/* Returns the response's status, with 200 for any success, and 0 if there is no usable response. */
static unsigned send_change(
	struct import *im, struct client *client, const char *method, const char *path, const char *json)
{
	if (im->dry_run)
		return 200;
	if (!import_ask(im, client, method, path, json))
		return client->answer.body && client->answer.status >= 300 ? client->answer.status : 0;
	if (client_first(client, 0, "unconfirmed") != JSON_NONE && !im->gateway.warned) {
		im->gateway.warned = true;
		import_note(im, NULL, IMPORT_WARNING,
			"some nodes have not confirmed all changes yet (see `tollgate cluster`)");
	}
	return 200;
}

static bool fail_writing(struct import *im, const struct client *client, const struct import_object *object)
{
	import_note(im, object, IMPORT_FAILED, "%s", client->error);
	im->incomplete = true;
	return client_fail(&im->gateway, "%s", client->error);
}

/* A key that was rotated here has another secret than the one that LiteLLM has ended. */
static bool disable_if_ended(struct import *im, struct client *client, struct import_object *key)
{
	if (!key->blocked || key->secret_replaced || !status_is(key, "active"))
		return true;
	if (send_change(im, client, "PATCH", adapt_format(im->trees, "/admin/keys/%s", key->id),
		    "{\"disabled\":true}") != 200)
		return fail_writing(im, client, key);
	import_note(im, key, IMPORT_DISABLED, "%s", key->blocked);
	return true;
}

/* A team that is there stays as it is, so a new key itself gets the models that LiteLLM now allows the team. */
static void narrow_to_team(struct import *im, struct import_object *key)
{
	const struct import_object *team = key->key_team;

	if (team && team->present && !means_the_same(item_member(team->present, "models"), team->models, "models"))
		model_list_set(im, key->body, model_list_intersect(im, key->models, team->models));
}

static unsigned send_object(struct import *im, struct client *client, const struct import_object *object)
{
	enum import_kind kind = object->kind;
	bool is_created = kind == IMPORT_TEAM || kind == IMPORT_KEY;
	char path[CLIENT_PATH_BYTES];

	snprintf(path, sizeof(path), "/admin/%s%s", import_kind_plurals[kind], is_created ? "" : "/");
	if (!is_created)
		client_add_encoded(path, object->id); /* ids are short */
	if (object->team)
		client_add_query(path, "team", object->team->id);
	return send_change(im, client, is_created ? "POST" : "PATCH", path, tree_json(im, object->body));
}

static void note_added(struct import *im, const struct client *client, struct import_object *object)
{
	im->objects[object->kind].added++;
	if (object->kind == IMPORT_KEY && !im->dry_run)
		object->id = adapt_format(im->trees, "%.*s", SLICE_ARGUMENTS(client_text(client, 0, "id")));
	item_remove(object->body, "secret_sha256");
	item_remove(object->body, "name");
	item_remove(object->body, "display_name");
	import_note(im, object, IMPORT_TAKEN, "%s",
		object->body->first ? tree_json(im, object->body) : "it has no restrictions");
	if (tree_has(object->body, "disabled"))
		import_note(im, object, IMPORT_DISABLED, "%s", object->blocked ? object->blocked : object->unequal);
}

static bool has_expired(const struct import_object *key)
{
	return tree_has(key->body, "expires_at") &&
	       import_time_ns(item_text(key->body, "expires_at")) <= clock_wall_ns();
}

/* Returns false if the import cannot go on. It can without one key, but not without a budget that keys are under. */
static bool add_object(struct import *im, struct client *client, struct import_object *object)
{
	unsigned status = send_object(im, client, object);

	if (status == 200) {
		note_added(im, client, object);
	} else if (status == 409 && client_has_text(client, 0, "error.param", "secret_sha256")) {
		import_note(im, object, IMPORT_LEFT_OUT,
			"the gateway knows its secret, which was replaced here or has another use");
	} else if (status == 400 && has_expired(object)) {
		import_note(im, object, IMPORT_LEFT_OUT, "it has expired");
	} else {
		fail_writing(im, client, object);
		return object->kind == IMPORT_KEY && (status == 400 || status == 413);
	}
	return true;
}

static bool add_if_missing(struct import *im, struct client *client, struct import_object *object)
{
	if (object->present) {
		im->objects[object->kind].present++;
		review_present(im, object);
	}
	if (object->present || !item_first(object->body))
		return true;
	narrow_to_team(im, object);
	return im->trees->memory->failed ? client_fail(client, "out of memory") : add_object(im, client, object);
}

/* The gateway keeps the highest amount, so another run only adds what LiteLLM has spent since. */
static bool carry_spend(struct import *im, struct client *client, struct import_object *object)
{
	static const char *const scopes[IMPORT_KINDS] = {"tag", "team", "user", "key"};

	EACH (spent, object->id && object->body ? item_member(object->spent, "budget") : NULL) {
		struct item *body = tree_map(im);
		unsigned status;

		tree_set_text(im, body, "scope", scopes[object->kind]);
		tree_set_text(im, body, "id", object->id);
		tree_set_text(im, body, "window",
			adapt_format(im->trees, "%.*s", (int)strcspn(spent->name, "_"), spent->name));
		tree_set_text(im, body, "spent_usd", spent->text);
		if (object->kind == IMPORT_WORKSPACE || object->kind == IMPORT_PERSON)
			tree_set_text(im, body, "workspace", "default");
		status = send_change(im, client, "POST", "/admin/budgets/carry", tree_json(im, body));
		if (status == 404 && client_has_text(client, 0, "error.code", "budget_not_found"))
			import_note(im, object, IMPORT_LEFT_OUT, "its spend of %s USD, since it has no budget.%s here",
				spent->text, spent->name);
		else if (status != 200)
			return fail_writing(im, client, object);
	}
	return true;
}

static bool add_with_spend(struct import *im, struct client *client, struct import_object *object)
{
	return add_if_missing(im, client, object) && carry_spend(im, client, object);
}

bool import_write(struct import *im)
{
	bool good = import_each(im, IMPORT_KEY, NULL, disable_if_ended);

	for (enum import_kind kind = 0; good && kind < IMPORT_KINDS; kind++)
		good = import_each(im, kind, im->dry_run ? NULL : "processed", add_with_spend);
	for (struct import_object *tag = im->spent_tags; good && tag; tag = tag->next)
		good = carry_spend(im, &im->gateway, tag);
	return good && !im->incomplete;
}
