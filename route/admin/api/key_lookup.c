/*
 * POST /admin/keys/lookup: whose a secret is, for the hour in which one has leaked.
 *
 * After 30 misses in a minute, a node answers that admin's lookups with 429 for a minute. Their other requests still
 * work, and an admin of the whole gateway has no such limit.
 */
#include "route/admin/api/admin.h"

#include "core/clock.h"
#include "core/json_write.h"
#include "route/admin/api/key_owner.h"
#include "route/control/access/lockout.h"
#include "route/serve/request/authenticate.h"
#include "route/serve/request/personal_key.h"
#include "route/settings/text.h"

/* A secret that somebody chose can be guessed here. Wrong texts lock their sender out of this route alone. */
static const struct lockout_settings guesses = {.failures = 30, .window_ns = 60 * NS_PER_S, .lock_ns = 60 * NS_PER_S};

struct holder {
	const char *kind; /* NULL: there is none that the caller may list */
	const char *id, *name, *workspace, *user;
	const struct personal_key_settings *personal; /* NULL: it is of another kind */
	bool works, replaced;
};

static bool is_active(const struct request *request, const struct key_settings *key)
{
	return key && strcmp(tenant_key_status(key, request->received_wall_ns), "active") == 0;
}

static struct holder find_key(const struct request *request, struct slice sha256)
{
	const struct tenant_index *index = request->snapshot->keys;
	const struct tenant *tenant = trie_get(&index->keys_by_secret, sha256);
	const struct tenant *holder = tenant ? tenant : trie_get(&index->keys_by_replaced, sha256);
	const struct key_settings *key = holder ? &holder->item.key : NULL;
	bool replaced = key && !slice_equal(sha256, secret_hash_slice(key->secret_sha256));

	if (!key || !bounds_reach(request->admin.bounds, TENANT_KEY, key))
		return (struct holder){0};
	return (struct holder){"key", key->id, key->name, key->workspace, key->user, .replaced = replaced,
		.works = is_active(request, key) && (!replaced || key->previous_until_ns > request->received_wall_ns) &&
			 !(key->user && people_disable(&index->people, key, slice_of_string(key->user)))};
}

static struct holder find_personal_key(struct request *request, struct slice sha256)
{
	const struct tenant_index *index = request->snapshot->keys;
	const struct tenant *tenant = trie_get(&index->personal_keys_by_secret, sha256);
	const struct personal_key_settings *own = tenant ? &tenant->item.personal_key : NULL;
	const struct key_settings *key;

	if (!own || !bounds_reach(request->admin.bounds, TENANT_PERSONAL_KEY, own))
		return (struct holder){0};
	key = personal_key_acts_as(request, own);
	return (struct holder){"personal_key", own->id, own->name, own->workspace, own->user, own,
		.works = is_active(request, key) && !people_disable(&index->people, key, slice_of_string(own->user))};
}

static struct holder find_token(const struct request *request, struct slice sha256)
{
	bool may_list = !request->admin.bounds && role_may(request_role(request), ACTION_VIEW_TOKENS);

	for (unsigned i = 0; may_list && i < request->settings->admin_token_count; i++) {
		const struct admin_token_settings *token = &request->settings->admin_tokens[i];

		if (slice_equal(sha256, secret_hash_slice(token->secret_sha256)))
			return (struct holder){"admin_token", token->id, token->name,
				.works = !token->expires_at_ns || token->expires_at_ns > request->received_wall_ns};
	}
	return (struct holder){0};
}

static bool read_hash(const struct json_parser *json, uint8_t sha256[static SECRET_HASH_BYTES])
{
	json_ref secret = json_member(json, 0, SLICE("secret")), hex = json_member(json, 0, SLICE("secret_sha256"));

	if (json_is(json, secret, JSON_STRING))
		return hex == JSON_NONE && secret_hash(json_string(json, secret), sha256);
	return json_is(json, hex, JSON_STRING) && parse_sha256_hex(json_string(json, hex), sha256, NULL);
}

/* No secret has a line feed, so none shares this id. */
static uint64_t guesser_id(const struct request *request)
{
	const char *token = request->admin.token ? request->admin.token->id : "";
	LOCAL_TEXT(name, PERSON_NAME_BYTES + 64);

	text_format(&name, "\nlookup %s %s", token, request->person ? request->person->user : "");
	return lockout_id_of_secret(request->worker->services->lockout, text_slice(&name));
}

/* An import looks up thousands of unknown hashes, and creating their keys would tell its admin the same. */
static bool may_import_secrets(const struct request *request)
{
	return !request->admin.bounds && role_may(request_role(request), ACTION_CHANGE_WORKSPACES);
}

static void admin_key_lookup(struct request *request)
{
	struct text json = arena_text(&request->arena, 4096);
	uint8_t sha256[SECRET_HASH_BYTES];
	struct lockout *lockout = request->worker->services->lockout;
	struct key_owner owner = {.key_id = NULL};
	struct holder holder;

	if (lockout_left_ns(lockout, guesser_id(request), request_now_ns(request))) {
		page_refuse(request, 429, SLICE("rate_limit_exceeded"),
			SLICE("You have looked up too many unknown secrets. Try again in a minute."), SLICE_NONE);
		return;
	}
	if (!admin_read_object(request, NULL))
		return;
	if (!read_hash(request->worker->json, sha256)) {
		request_refuse_invalid(request, SLICE("invalid_value"),
			SLICE("Send either secret_sha256, with 64 hexadecimal digits, or secret."), SLICE_NONE);
		return;
	}
	holder = find_key(request, secret_hash_slice(sha256));
	if (!holder.kind)
		holder = find_personal_key(request, secret_hash_slice(sha256));
	if (!holder.kind)
		holder = find_token(request, secret_hash_slice(sha256));
	if (!holder.kind) {
		if (!may_import_secrets(request))
			lockout_fail(lockout, &guesses, guesser_id(request), request_now_ns(request));
		page_refuse(request, 404, SLICE("secret_not_found"),
			SLICE("No key or admin token that you may list has this secret."), SLICE_NONE);
		return;
	}
	if (holder.personal && key_owner_read(request->settings, request->worker->json, holder.personal, &owner) < 0) {
		request_refuse_memory(request);
		return;
	}
	text_char(&json, '{');
	json_put_string(&json, "kind", holder.kind);
	json_put_string(&json, "id", holder.id);
	json_put_string(&json, "name", holder.name);
	json_put_string(&json, "workspace", holder.workspace);
	json_put_string(&json, "user", holder.user);
	json_put_string(&json, "user_name", *owner.name ? owner.name : NULL);
	json_put_bool(&json, "works", holder.works);
	json_put_bool(&json, "replaced", holder.replaced);
	text_literal(&json, "}\n");
	request_answer_json(request, &json);
}

const struct route admin_key_lookup_routes[] = {
	{ADMIN_ROUTE(HTTP_POST, "/admin/keys/lookup", ACTION_VIEW_TENANTS, admin_key_lookup), .bounds = BOUNDS_TENANTS},
	{0},
};
