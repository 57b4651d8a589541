/* Changes that are asked for, from a draft that was checked to what is on its way; each is refused whole or done whole.
 */
#include "route/control/tenancy/draft.h"

#include "core/clock.h"
#include "route/settings/tables.h"
#include "route/control/tenancy/abridged.h"
#include "route/control/tenancy/connection.h"
#include "route/control/tenancy/edits/carry.h"
#include "route/control/tenancy/replay.h"
#include "route/control/tenancy/replication/stored_object.h"
#include "route/control/tenancy/retention/chosen.h"

#include <assert.h>
#include <stdlib.h>

enum {
	KEYS_MAX = 2000000,   /* all of them are in memory */
	TENANTS_MAX = 100000, /* of each other kind */
	OVERLAP_DEFAULT_S = 86400,
	OVERLAP_MAX_S = 30 * 86400,
};

static bool refuse_declared(struct draft *d)
{
	return draft_refuse(d, 409, SLICE("declared_in_config"), NULL,
		"The configuration file declares this %s: change it there and reload.%s", d->shape->name,
		d->ask->kind == TENANT_KEY ? " Here it can be disabled and revoked." : "");
}

static char *copy_text(struct tenant *tenant, struct slice text)
{
	return text.data ? config_copy(&tenant->memory, text) : NULL;
}

static void touch(struct draft *d, struct tenant *tenant, const struct tenant_meta *before)
{
	uint64_t now_ns = tenancy_wall_ns(d->tenancy);

	if (before) {
		tenant->meta = *before;
		tenant->meta.secret_prefix = copy_text(tenant, slice_of_string(before->secret_prefix));
		tenant->meta.maker = copy_text(tenant, slice_of_string(before->maker));
		tenant->meta.maker_name = copy_text(tenant, slice_of_string(before->maker_name));
	} else {
		tenant->meta.created_ns = now_ns;
	}
	tenant->meta.updated_ns = now_ns;
}

/* What an operator has granted of a key's weight stays so, whatever a bound admin sets. `before` may be NULL. */
static void note_weight(const struct draft *d, struct tenant *after, const struct tenant *before)
{
	uint32_t weight = after->item.key.queue_weight;

	if (after->kind != TENANT_KEY || (before && before->item.key.queue_weight == weight))
		return;
	if (d->ask->actor.bounds)
		after->meta.ungranted_weight = (int32_t)(weight - (before ? key_granted_weight(&before->item.key) : 0));
	else
		after->meta.ungranted_weight = 0;
}

/* ---- create ---- */

static bool make_secret(struct draft *d, struct tenant *tenant)
{
	d->secret_bytes = tenant_make_secret(tenant, d->secret);
	if (tenant_set_secret(tenant, slice_of(d->secret, d->secret_bytes)) == 0)
		return true;
	return draft_refuse_memory(d);
}

static void make_id(struct draft *d, struct tenant *tenant)
{
	struct ulid ulid = ulid_make_after(&d->tenancy->last_id, &d->tenancy->shard.rand, tenancy_wall_ns(d->tenancy));
	struct text id = text_over(tenant->id, TENANT_ID_BYTES_MAX);
	char ulid_text[ULID_TEXT_BYTES];

	ulid_print(&ulid, ulid_text);
	text_append(&id, d->shape->id_prefix, slice_of(ulid_text, sizeof(ulid_text)));
	tenant->id[id.size] = '\0';
}

static bool take_id(struct draft *d, struct tenant *tenant)
{
	const char *id = tenant_id_of(d->shape, &tenant->item);

	if (tenancy_item(d->tenancy, tenant->kind, slice_of_string(id)))
		return draft_refuse(
			d, 409, SLICE("already_exists"), "id", "The %s \"%s\" already exists.", d->shape->name, id);
	if (tenant->kind == TENANT_WORKSPACE && !draft_may_take_workspace_id(d, id))
		return false;
	/* A node that has joined since cannot tell whether the others have receipts of an earlier workspace. */
	if (tenant->kind == TENANT_WORKSPACE &&
		(d->tenancy->replicator || tenancy_workspace_has_past(d->tenancy, slice_of_string(id))))
		chosen_retention_inherit(&d->tenancy->tables, slice_of_string(id), &tenant->item.workspace);
	assert(strlen(id) <= TENANT_ID_BYTES_MAX); /* check_name */
	memcpy(tenant->id, id, strlen(id) + 1);
	return true;
}

static bool seal_connection(struct draft *d, struct tenant *tenant)
{
	if (connection_seal(&tenant->item.connection, &tenant->memory) == 0)
		return true;
	return draft_refuse_memory(d);
}

/* `hash` is the body's secret_sha256, or NULL. */
static bool prepare_new(struct draft *d, struct tenant *tenant, const struct config_entry *hash)
{
	unsigned most = tenant->kind == TENANT_KEY ? KEYS_MAX : TENANTS_MAX;

	if (!draft_check(d, tenant, NULL))
		return false;
	if (d->tenancy->tables.of[tenant->kind].count >= most)
		return draft_refuse(d, 409, SLICE("too_many"), NULL,
			"There are already %u %ss, which is the limit.", most, d->shape->name);
	touch(d, tenant, NULL);
	note_weight(d, tenant, NULL);
	if (tenant->kind == TENANT_KEY && d->ask->actor.is_person) {
		tenant->meta.maker = copy_text(tenant, d->ask->actor.id);
		tenant->meta.maker_name = copy_text(tenant, d->ask->actor.name);
	}
	if (!draft_guard_webhooks(d, tenant, NULL))
		return false;
	if (tenant->kind == TENANT_PROJECT && !draft_seal_project(d, tenant, NULL))
		return false;
	if (d->shape->param_id)
		return take_id(d, tenant);
	make_id(d, tenant);
	if (hash && !config_is_null(hash->value))
		return draft_take_secret_hash(d, tenant, hash->value);
	if (tenant->kind != TENANT_CONNECTION)
		return make_secret(d, tenant);
	return draft_check_connection(d, &tenant->item.connection) && seal_connection(d, tenant);
}

/* With PUT its id is the path's. */
static bool create(struct draft *d)
{
	uint8_t request[2 * REPLAY_HALF_BYTES];
	struct config_node *tree = replay_is_first(d, request) ? draft_read_body(d) : nullptr;
	const struct config_entry *hash;
	struct tenant *tenant;

	if (!tree || (d->ask->verb == TENANCY_PUT && !draft_set_text(d, tree, "id", d->ask->id)))
		return false;
	hash = d->ask->kind == TENANT_KEY ? json_config_take(tree, "secret_sha256") : NULL;
	tenant = draft_read_tenant(d, tree);
	if (!tenant)
		return false;
	memcpy(tenant->meta.request_sha256, request, sizeof(request));
	if ((tenant->kind == TENANT_TOKEN && !draft_bind_token(d, tenant, tree)) || !prepare_new(d, tenant, hash) ||
		!draft_check_shares(d, tenant, NULL) || !draft_check_patterns(d, tenant)) {
		tenant_give(&tenant);
		return false;
	}
	tenant_settle(tenant);
	return draft_commit(d, "create", 201, NULL, NULL, tenant);
}

/* ---- update, revoke, rotate ---- */

static bool refuse_if_revoked(struct draft *d, const void *item)
{
	if (d->ask->kind != TENANT_KEY || !((const struct key_settings *)item)->revoked_at_ns)
		return false;
	draft_refuse(d, 409, SLICE("key_revoked"), NULL, "This key was revoked, which is permanent. Create another.");
	return true;
}

bool draft_set_key_disabled(struct draft *d, const struct key_settings *key, bool disabled)
{
	struct tenant *before = tenancy_stored(d->tenancy, TENANT_KEY, slice_of_string(key->id)), *after;
	struct key_settings declared = *key;

	declared.disabled = disabled;
	if (!before)
		return draft_commit_override(d, "update", key, &declared);
	after = tenant_copy(before, d->tenancy->json);
	if (!after)
		return draft_refuse_memory(d);
	after->item.key.disabled = disabled;
	after->meta.updated_ns = tenancy_wall_ns(d->tenancy);
	return draft_commit(d, "update", 200, before, key, after);
}

static bool refuse_if_derived(struct draft *d, const void *item)
{
	if (d->ask->kind != TENANT_KEY || !((const struct key_settings *)item)->people)
		return false;
	draft_refuse(d, 409, SLICE("derived_from_team"), NULL,
		"This key is derived from its team, for the people of an issuer's rule. Change the team, whose people_key "
		"has this key's runs, tags and prompt_cache, or disable a person.");
	return true;
}

static bool read_disabled(struct draft *d, const struct config_node *value, bool *disabled)
{
	if (value->kind == CONFIG_SCALAR && value->plain) {
		*disabled = slice_equal(value->text, SLICE("true"));
		if (*disabled || slice_equal(value->text, SLICE("false")))
			return true;
	}
	return draft_refuse(
		d, 400, SLICE("invalid_value"), "disabled", "disabled: the value is invalid (expected true or false)");
}

static bool update_declared(struct draft *d, const void *item, const struct config_node *patch)
{
	const struct config_node *disabled = config_member(patch, "disabled");
	const struct tenant_override *override;
	struct key_settings after;

	if (d->ask->kind != TENANT_KEY || !disabled || patch->count != 1)
		return refuse_declared(d);
	override = tenant_tables_override(&d->tenancy->tables, item);
	if (override && !draft_knows_settings(d, &override->unknown))
		return false;
	after = *(const struct key_settings *)item;
	return read_disabled(d, disabled, &after.disabled) && tenancy_may_audit(d->tenancy, d->ask) &&
	       draft_commit_override(d, "update", item, &after);
}

/* Its secrets are not among what is shown, and so not among what is merged. False: refused. */
static bool keep_secrets(struct draft *d, const struct tenant *before, struct tenant *after)
{
	if (after->kind == TENANT_PROJECT)
		return draft_seal_project(d, after, &before->item.project);
	if (after->kind != TENANT_CONNECTION)
		return true;
	connection_keep(&after->item.connection, &before->item.connection, &after->memory);
	return draft_check_connection(d, &after->item.connection) && seal_connection(d, after);
}

static bool keeps_from_body(struct draft *d, const struct tenant *after)
{
	return !carry_lacks_from_body(d->tenancy->base->settings, after) ||
	       draft_refuse(d, 409, SLICE("declared_in_config"), "users.from_body",
		       "The configuration file turns users.from_body on: change it there and reload.");
}

/* What a tree says takes the place of what is stored, or of the workspace's defaults that exists without being
 * declared. */
static bool store_tree(
	struct draft *d, const char *verb, const void *item, struct tenant *before, const struct config_node *tree)
{
	const void *stored_item = before ? (const void *)&before->item : item;
	struct tenant *after = draft_read_tenant(d, tree);

	if (!after)
		return false;
	if (!draft_check_unchanged(d, after, stored_item) || !draft_check(d, after, stored_item) ||
		!keeps_from_body(d, after)) {
		tenant_give(&after);
		return false;
	}
	touch(d, after, before ? &before->meta : NULL);
	note_weight(d, after, before);
	if (d->ends_previous_secret)
		after->meta.previous_until_ns = 0;
	if (!keep_secrets(d, before, after) || !draft_guard_webhooks(d, after, stored_item) ||
		(d->ask->verb != TENANCY_REMOVE && !draft_check_shares(d, after, before)) ||
		!draft_check_patterns(d, after)) {
		tenant_give(&after);
		return false;
	}
	memcpy(after->id, tenant_id_of(d->shape, item), strlen(tenant_id_of(d->shape, item)) + 1);
	tenant_settle(after);
	return draft_commit(d, verb, 200, before, item, after);
}

/* The end of a replaced secret is no setting, and a patch can only bring it about. */
static bool take_previous_secret(struct draft *d, struct config_node *patch)
{
	const char *name = "previous_secret_until";
	const struct config_entry *entry = d->ask->kind == TENANT_KEY ? json_config_take(patch, name) : NULL;

	d->ends_previous_secret = entry != NULL;
	return !entry || config_is_null(entry->value) ||
	       draft_refuse(d, 400, SLICE("invalid_value"), name,
		       "%s: the value is invalid (expected null, which ends the replaced secret)", name);
}

static bool update_stored(struct draft *d, const void *item, struct tenant *before, struct config_node *patch)
{
	/* A workspace may keep a longer retention than its row has, and a change of something else must not end that. */
	const void *stored_item = before && before->kind != TENANT_WORKSPACE ? (const void *)&before->item : item;
	struct key_settings key;
	struct config_node *tree;

	if (before && before->kind == TENANT_KEY) {
		key = before->item.key;
		key.disabled = tenant_tables_disables_stored(&d->tenancy->tables, before);
		stored_item = &key;
	}
	tree = tenant_tree(d->ask->kind, stored_item, d->tenancy->json, &d->document);
	if (!tree)
		return draft_refuse_tree(d);
	if (!draft_keep_secret_members(d, tree, patch) || !take_previous_secret(d, patch))
		return false;
	draft_merge(tree, patch);
	return store_tree(d, d->ask->kind == TENANT_PERSONAL_KEY ? "renew" : "update", item, before, tree);
}

/* An endpoint is put into its project, or taken out. */
static bool change_endpoint(struct draft *d, const void *item, struct tenant *before)
{
	bool put = d->ask->verb != TENANCY_REMOVE;
	struct config_node *tree;

	if (!d->ask->part.size)
		return draft_refuse(d, 405, SLICE("method_not_allowed"), NULL,
			"The list of endpoints is read-only: change one at /admin/projects/PROJECT/endpoints/SLUG.");
	if (!before)
		return refuse_declared(d);
	tree = tenant_tree(d->ask->kind, item, d->tenancy->json, &d->document);
	if (!tree)
		return draft_refuse_tree(d);
	return (put ? draft_put_endpoint(d, tree) : draft_remove_endpoint(d, tree)) &&
	       store_tree(d, put ? "put endpoint" : "delete endpoint", item, before, tree);
}

static bool is_built_in(const struct draft *d, const void *item)
{
	return d->ask->kind == TENANT_WORKSPACE && ((const struct workspace_settings *)item)->built_in;
}

static bool update(struct draft *d, const void *item, struct tenant *before)
{
	struct config_node *patch;

	if (refuse_if_revoked(d, item))
		return false;
	patch = draft_read_body(d);
	if (!patch || !draft_may_patch(d, item, patch))
		return false;
	return before || is_built_in(d, item) ? update_stored(d, item, before, patch) : update_declared(d, item, patch);
}

/* A revocation that is repeated asks the other members again. */
static void name_revoking_object(struct draft *d, const struct key_settings *key)
{
	const struct tenant_override *override = tenant_tables_override(&d->tenancy->tables, key);
	const struct tenant *holder =
		trie_get(&d->tenancy->config->tenants->keys_by_secret, secret_hash_slice(key->secret_sha256));

	if (override && override->revoked_ns)
		object_name_of_row(d->ask->replication.name, RECORDS_OVERRIDES, slice_of_string(override->id));
	else
		object_name_of_row(
			d->ask->replication.name, RECORDS_KEYS, slice_of_string(holder ? holder->id : key->id));
}

static bool revoke_key(struct draft *d, const struct key_settings *key, struct tenant *before)
{
	struct key_settings declared = *key;
	struct tenant *after;

	if (!before && tenant_tables_revokes_name_only(&d->tenancy->tables, key))
		return draft_commit_override(d, "revoke", key, &declared);
	if (key->revoked_at_ns) { /* it is so already */
		name_revoking_object(d, key);
		d->item = key;
		d->stored = before;
		draft_print_answer(d, 200);
		return false;
	}
	if (!before) {
		declared.revoked_at_ns = tenancy_wall_ns(d->tenancy);
		return draft_commit_override(d, "revoke", key, &declared);
	}
	after = tenant_copy(before, d->tenancy->json);
	if (!after)
		return draft_refuse_memory(d);
	after->meta.updated_ns = after->meta.revoked_ns = tenancy_wall_ns(d->tenancy);
	/* A secret in its overlap ends now, but stays this key's, so that declaring it does not bring it back. */
	after->meta.previous_until_ns = key->previous_until_ns > after->meta.revoked_ns ? after->meta.revoked_ns : 0;
	tenant_settle(after);
	return draft_commit(d, "revoke", 200, before, key, after);
}

bool draft_remove(struct draft *d, const void *item, struct tenant *before)
{
	if (d->ask->kind == TENANT_KEY)
		return revoke_key(d, item, before);
	if (!before)
		return refuse_declared(d);
	if (d->ask->kind == TENANT_TEAM && !(draft_may_set_agents(d, NULL, item) && draft_may_set_storing(d, NULL, item)))
		return false;
	if ((d->ask->kind == TENANT_TEAM || d->ask->kind == TENANT_WORKSPACE) && draft_is_used(d, before->id))
		return false;
	if (d->ask->kind == TENANT_WORKSPACE &&  !draft_may_delete_workspace(d, before->id))
		return false;
	return draft_commit(d, "delete", 200, before, item, NULL);
}

struct rotation {
	uint32_t overlap_s;
};

static bool read_overlap(struct draft *d, uint64_t *overlap_ns)
{
	static const struct schema_field fields[] = {
		ROW_INT("overlap_seconds", struct rotation, overlap_s, 0, OVERLAP_MAX_S, "86400"),
	};
	static const struct schema schema = SCHEMA(fields);
	struct rotation rotation = {.overlap_s = OVERLAP_DEFAULT_S};
	struct schema_walk walk = {.memory = &d->memory, .errors = &d->report, .warnings = &d->report, .typed = true};
	struct config_node *tree;

	if (d->ask->body.size) {
		tree = draft_read_body(d);
		if (!tree)
			return false;
		schema_read(&walk, &schema, tree, tree, &rotation);
	}
	*overlap_ns = rotation.overlap_s * NS_PER_S;
	return draft_is_sound(d);
}

/* A key has two secrets at most. */
static bool may_overlap(struct draft *d, const struct tenant *key)
{
	return key->meta.previous_until_ns <= stored_objects_now_ns(d->tenancy) ||
	       draft_refuse(d, 409, SLICE("overlap_running"), "overlap_seconds",
		       "The secret before the last rotation still works, and another rotation would end it at once. Wait until "
		       "it ends, end it first, or rotate without an overlap.");
}

static bool rotate(struct draft *d, const void *item, struct tenant *before)
{
	uint64_t overlap_ns, now_ns = tenancy_wall_ns(d->tenancy);
	struct tenant *after;

	if (!before)
		return refuse_declared(d);
	if (refuse_if_revoked(d, item) || !draft_may_rotate(d, item))
		return false;
	if (!read_overlap(d, &overlap_ns) || !tenancy_may_audit(d->tenancy, d->ask))
		return false;
	after = tenant_copy(before, d->tenancy->json);
	if (!after)
		return draft_refuse_memory(d);
	if (!replay_is_first_rotation(d, after) || (overlap_ns && !may_overlap(d, before))) {
		tenant_give(&after);
		return false;
	}
	if (after->kind == TENANT_KEY)
		after->item.key.disabled = tenant_tables_disables_stored(&d->tenancy->tables, before);
	memcpy(after->meta.previous_sha256, before->meta.secret_sha256, sizeof(after->meta.previous_sha256));
	after->meta.previous_until_ns = overlap_ns ? stored_objects_now_ns(d->tenancy) + overlap_ns : 0;
	after->meta.updated_ns = now_ns;
	if (!make_secret(d, after)) {
		tenant_give(&after);
		return false;
	}
	tenant_settle(after);
	return draft_commit(d, "rotate", 200, before, item, after);
}

/* An object that is not there gets its 404 later, unless the change would make it. */
static bool is_as_its_asker_saw(struct draft *d)
{
	struct tenancy_ask *ask = d->ask;

	if (!ask->if_match.size || ask->verb == TENANCY_CREATE)
		return true;
	tenancy_find_etag(d->tenancy, ask);
	if (ask->etag[0] ? !ask->is_outrun && etag_matches(ask->if_match, ask->etag) : ask->verb != TENANCY_PUT)
		return true;
	return draft_refuse(d, 412, SLICE("precondition_failed"), NULL,
		"This has changed since you read it, so nothing was written. Read it again, and send its new ETag in If-Match.");
}

/* True: a change is on its way, and answers when it is current. */
static bool work(struct draft *d)
{
	struct tenancy_ask *ask = d->ask;
	const void *item;
	struct tenant *stored;

	if (ask->compose && !ask->compose(ask, d->tenancy->config))
		return false;
	if (!is_as_its_asker_saw(d))
		return false;
	if (ask->verb == TENANCY_SECTION)
		return draft_change_section(d);
	if (ask->verb == TENANCY_OFFBOARD)
		return draft_offboard(d);
	if (ask->verb == TENANCY_SCIM)
		return draft_scim(d);
	if (ask->verb == TENANCY_FOLLOW)
		return draft_follow_owner(d);
	if (ask->verb == TENANCY_RELINK)
		return draft_relink(d);
	if (ask->verb == TENANCY_LINK || ask->verb == TENANCY_PART)
		return draft_regroup(d);
	if (ask->kind == TENANT_PERSON)
		return draft_change_person(d);
	if (ask->verb == TENANCY_CREATE)
		return create(d);
	item = tenancy_item(d->tenancy, ask->kind, ask->id);
	stored = tenancy_stored(d->tenancy, ask->kind, ask->id);
	if (!item && ask->verb == TENANCY_PUT && !ask->part.data)
		return create(d);
	if (!tenancy_find(d->tenancy, ask)) {
		tenancy_refuse_unknown(ask);
		return false;
	}
	if (!draft_may_change(d, item) || refuse_if_derived(d, item))
		return false;
	if (stored && (ask->verb != TENANCY_REMOVE || ask->part.data) && !draft_knows_settings(d, &stored->meta.unknown))
		return false;
	if (ask->part.data)
		return change_endpoint(d, item, stored);
	if (ask->verb == TENANCY_UPDATE || ask->verb == TENANCY_PUT)
		return update(d, item, stored);
	return ask->verb == TENANCY_ROTATE ? rotate(d, item, stored) : draft_remove(d, item, stored);
}

void tenancy_change(struct tenancy *tenancy, struct tenancy_ask *ask)
{
	struct draft *d;
	bool begun = false;

	/* The token's deletion may have been ahead of this change in the queue, or have passed it while it waited. */
	if (ask->actor.is_token && !tenant_index_item(tenancy->config->tenants, TENANT_TOKEN, ask->actor.id)) {
		tenancy_refuse(ask, 401, SLICE("invalid_api_key"), NULL, TENANCY_ACTOR_ENDED);
		tenancy_answer(tenancy, ask);
		return;
	}
	ask->code = slice_of(NULL, 0);
	d = malloc(sizeof(*d));
	if (d) {
		draft_open(d, tenancy, ask);
		begun = work(d) || d->waits;
		draft_close(d);
	} else {
		tenancy_refuse_memory(ask);
	}
	free(d);
	if (!begun)
		tenancy_answer(tenancy, ask);
}
