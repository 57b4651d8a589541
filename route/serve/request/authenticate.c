/* Who calls: see authenticate.h. */
#include "route/serve/request/authenticate.h"

#include "core/arena_text.h"
#include "core/clock.h"
#include "core/kconfig.h"
#include "route/oidc/jwt.h"
#include "route/oidc/person.h"
#include "route/outputs/cluster_hints/cluster_hints.h"
#include "route/serve/request/disabled_admin.h"
#include "route/serve/request/disabled_user.h"
#include "route/serve/request/personal_key.h"
#include "route/serve/request/route.h"
#include "route/serve/request/token.h"
#include "route/control/access/client_address.h"
#include "route/control/access/lockout.h"
#include "route/control/tenancy/replication/replicator.h"
#include "route/control/tenancy/shard.h"

static bool refuse(struct api_error *refusal, unsigned status, struct slice code, struct slice message)
{
	*refusal = api_error_of(status, code, message, SLICE_NONE);
	return false;
}

static bool refuse_locked_out(const struct request *request, uint64_t left_ns, struct api_error *refusal)
{
	metric_add(&request->worker->tenancy->metrics.lockout_refusals, 1);
	refuse(refusal, 429, SLICE("locked_out"),
		SLICE("Too many unknown API keys came from this address. Correct the key, and try again later."));
	refusal->retry_after_s = (uint32_t)((left_ns + NS_PER_S - 1) / NS_PER_S);
	return false;
}

/* ---- failures ---- */

struct failure_note {
	struct tenancy_ask ask;
	struct request *request;
	char details[128];
};

static void on_audited(struct tenancy_ask *ask)
{
	request_release(container_of(ask, struct failure_note, ask)->request);
}

/* The refusal does not wait for its record. `key` is NULL when the secret is no key's. */
static void audit(struct request *request, enum auth_event event, struct slice reason, const struct key_settings *key)
{
	static const char *const verbs[AUTH_EVENTS] = {"wrong_key", "wrong_admin_key", "lockout"};
	const struct services *services = request->worker->services;
	struct failure_note *note;
	struct text details;
	uint64_t skipped;

	if (!services->lockout || !services->tenancy ||
		!lockout_may_audit(services->lockout, event, lockout_id_of_address(services->lockout, request->client),
			request_now_ns(request), &skipped))
		return;
	note = arena_zalloc(&request->arena, sizeof(*note));
	if (!note)
		return;
	details = text_over(note->details, sizeof(note->details));
	text_append(&details, "{\"reason\":", QUOTED(reason), ",\"skipped\":", skipped, "}");
	note->request = request;
	note->ask = (struct tenancy_ask){
		.shard = request->worker->shard, .done = on_audited, .verb = TENANCY_NOTE, .actor.anonymous = true};
	request_actor(request, &note->ask.actor);
	note->ask.note = (struct tenancy_note){.kind = "auth",
		.verb = verbs[event],
		.object = slice_of_string(key ? key->id : note->ask.actor.address),
		.after = text_slice(&details),
		.workspace = key ? key->workspace : NULL};
	request_hold(request);
	tenancy_ask_start(services->tenancy, &note->ask);
}

static void report_lockout(struct request *request, struct slice locked)
{
	LOCAL_TEXT(address, CLIENT_ADDRESS_TEXT_BYTES);

	client_address_print(request->client, &address);
	if (request->worker->log) {
		struct log_field fields[] = {LOG_TEXT("client", text_slice(&address)), LOG_TEXT("locked", locked)};

		log_say(request->worker->log, LOG_WARN, "unknown keys are locked out", fields, countof(fields));
	}
	audit(request, AUTH_LOCKOUT, locked, NULL);
}

/* In a cluster, a secret in the gateway's own form is a guess only when every member has denied it. */
static bool may_be_new(const struct request *request, struct slice secret)
{
	uint8_t sha256[SECRET_HASH_BYTES];
	const struct lookup_slot *slot;

	if (!request->worker->services->cluster || !tenant_secret_is_well_formed(secret) ||
		!secret_hash(secret, sha256))
		return false;
	slot = tenancy_shard_lookup(request->worker->tenancy, sha256, request_now_ns(request));
	return !slot || !slot->denied;
}

/* Returns how long the guess is still locked out. 0: it is not. */
static uint64_t count_guess(struct request *request, struct slice secret)
{
	struct lockout *lockout = request->worker->services->lockout;
	struct cluster_hints *cluster_hints = request->worker->services->cluster_hints;
	const struct lockout_settings *rules = &request->settings->access.lockout;
	uint64_t address = lockout_id_of_address(lockout, request->client),
		 guess = lockout_id_of_secret(lockout, secret);
	uint64_t now_ns = request_now_ns(request), left_ns = lockout_left_ns(lockout, address, now_ns);
	bool locks_address, locks_guess;

	if (!left_ns)
		left_ns = lockout_left_ns(lockout, guess, now_ns);
	if (left_ns || may_be_new(request, secret))
		return left_ns;
	locks_guess = lockout_fail(lockout, rules, guess, now_ns);
	locks_address = lockout_fail(lockout, rules, address, now_ns);
	metric_add(&request->worker->tenancy->metrics.lockouts, (uint64_t)locks_guess + locks_address);
	if (CONFIG(CLUSTER) && cluster_hints && locks_guess)
		cluster_hints_lock_secret(cluster_hints, secret, rules->lock_ns, request->worker->shard);
	if (CONFIG(CLUSTER) && cluster_hints && locks_address)
		cluster_hints_lock_address(cluster_hints, request->client, rules->lock_ns, request->worker->shard);
	if (locks_guess || locks_address)
		report_lockout(request, locks_address ? SLICE("address") : SLICE("key"));
	return 0;
}

static bool refuse_unknown(
	struct request *request, struct slice secret, struct slice message, struct api_error *refusal)
{
	uint64_t left_ns = 0;

	audit(request, request->route->access == ACCESS_KEY ? AUTH_WRONG_KEY : AUTH_WRONG_ADMIN_KEY,
		SLICE("invalid_api_key"), NULL);
	if (request->worker->services->lockout && request->settings->access.lockout.failures &&
		!secret_is_known(request->snapshot->keys, request->settings, secret))
		left_ns = count_guess(request, secret);
	if (left_ns)
		return refuse_locked_out(request, left_ns, refusal);
	return refuse(refusal, 401, SLICE("invalid_api_key"), message);
}

/* ---- keys and tokens ---- */

static bool check_address(const struct request *request, const struct key_settings *key,
	const struct workspace_settings *workspace, struct api_error *refusal)
{
	if (address_allowed(&key->allow_ips, request->client) &&
		(!workspace || address_allowed(&workspace->allow_ips, request->client)))
		return true;
	return refuse(refusal, 403, SLICE("ip_not_allowed"), SLICE("This virtual key does not allow this address."));
}

static bool check_scope(const struct request *request, const struct key_settings *key, struct api_error *refusal)
{
	if (key->scopes & request->route->permission)
		return true;
	return refuse(refusal, 403, SLICE("scope_missing"), SLICE("This virtual key's scopes do not cover this API."));
}

/* Returns whom the request's head names, if `snapshot` has them disabled. NULL data: it has not. */
static struct slice find_disabled_user(
	const struct request *request, const struct snapshot *snapshot, const struct key_settings *key)
{
	struct slice user = request_user_in_head(request);

	return user.size && people_disable(&snapshot->keys->people, key, user) ? user : SLICE_NONE;
}

static bool check_user(struct request *request, struct api_error *refusal)
{
	struct slice user = find_disabled_user(request, request->snapshot, request->key);

	if (!user.data)
		return true;
	request->identifying.disabled_user = arena_copy(&request->arena, user);
	*refusal = user_disabled_error();
	return false;
}

/* Whether a key that exists is good now, from this address, for this workspace. */
static bool check_key(const struct request *request, const struct key_settings *key, struct api_error *refusal)
{
	struct slice workspace = request_header(request, SLICE("x-workspace-id"));

	if (key->revoked_at_ns)
		return refuse(refusal, 401, SLICE("revoked_api_key"),
			SLICE("This virtual key was revoked. Ask its owner for a new one."));
	if (key->disabled)
		return refuse(refusal, 401, SLICE("disabled_api_key"),
			SLICE("This virtual key is disabled. Ask its owner to enable it."));
	if (key->expires_at_ns && key->expires_at_ns <= request->received_wall_ns)
		return refuse(refusal, 401, SLICE("expired_api_key"),
			SLICE("This virtual key has expired. Ask its owner for a new one."));
	if (!check_address(request, key, request->workspace, refusal))
		return false;
	if (workspace.data && !slice_equal(workspace, slice_of_string(key->workspace)))
		return refuse(refusal, 403, SLICE("workspace_mismatch"),
			SLICE("X-Workspace-ID does not match the virtual key's workspace. Omit or correct it."));
	return true;
}

static bool check_fresh(const struct request *request, struct api_error *refusal)
{
	if (!replicator_is_stale(request->worker->services->tenancy, request->settings, request_now_ns(request)))
		return true;
	*refusal = api_error_overloaded(
		SLICE("cluster_stale"), SLICE("This node has been cut off from its cluster too long to verify a key. "
					      "Try again; another may respond."));
	return false;
}

/* Nobody can guess a signature, so only what is no token at all counts towards a lockout. */
static bool is_bad_token(const struct request *request)
{
	return CONFIG(TLS) && request->token_fault && request->token_fault != TOKEN_MALFORMED;
}

static bool refuse_token(struct request *request, struct api_error *refusal)
{
	if (CONFIG(TLS))
		*refusal = token_refusal(request);
	if (refusal->status == 401)
		audit(request, request->route->access == ACCESS_KEY ? AUTH_WRONG_KEY : AUTH_WRONG_ADMIN_KEY,
			refusal->code, NULL);
	return false;
}

/* The message has to last until the refusal is written, so it lies in the request's arena. */
static bool refuse_left_out(struct request *request, struct slice code, const char *claim, struct api_error *refusal)
{
	struct slice message = arena_format(&request->arena, SLICE_NONE,
		"This token is valid, but its issuer left out the claim '%s', which a rule here needs. Entra ID does "
		"so for a member of many groups. Ask the gateway's operator to map app roles instead.",
		claim);

	return message.data ? refuse(refusal, 403, code, message) : api_error_refuse_memory(refusal);
}

static bool refuse_without_team(struct request *request, const struct claim_rule *rule, struct api_error *refusal)
{
	struct slice message = arena_format(&request->arena, SLICE_NONE,
		"You belong to the team '%s', which does not exist in the workspace '%s'. Ask the gateway's operator to "
		"create it.",
		rule->team, rule->workspace ? rule->workspace : "default");

	return message.data ? refuse(refusal, 403, SLICE("key_missing"), message) : api_error_refuse_memory(refusal);
}

static bool refuse_unmapped(struct request *request, struct api_error *refusal)
{
	struct slice message =
		SLICE("This token is valid, but it maps to no virtual key here. Ask the gateway's operator.");

	if (CONFIG(TLS) && !request->person->key_rule)
		message = token_explain_no_rule(request, message);
	return refuse(refusal, 403, SLICE("key_missing"), message);
}

/* The end of a secret without an overlap is not stored. The key's last change is that moment, or a later one. */
static struct slice explain_unknown(struct request *request, struct slice secret)
{
	/* One text for all others, so that this listener tells nobody whether a guess is the master key. */
	const struct slice unknown =
		SLICE("This API key is not known here. Check it for typos. This path needs a virtual key, not the "
		      "master key or an admin token: 'tollgate keys create' makes one.");
	const struct trie *replaced = &request->snapshot->keys->keys_by_replaced;
	uint8_t sha256[SECRET_HASH_BYTES];
	const struct tenant *key =
		replaced->count && secret_hash(secret, sha256) ? trie_get(replaced, secret_hash_slice(sha256)) : NULL;
	struct text message;

	if (!key && key_presented_apart(&request->http->head).data)
		return arena_format(&request->arena, unknown,
			"The key was read from '%s', which wins over other headers. %s",
			request_header(request, SLICE("x-gateway-key")).size ? "X-Gateway-Key" : "x-litellm-api-key",
			unknown.data);
	if (!key)
		return unknown;
	message = arena_text(&request->arena, unknown.size);
	text_literal(&message, "This secret was replaced by a rotation of its key, and has not worked since ");
	text_rfc3339(&message, key->meta.previous_until_ns ? key->meta.previous_until_ns : key->meta.updated_ns);
	text_literal(&message, ". Ask the key's owner for the new one.");
	return text_or(&message, unknown);
}

/* A retry helps only if another node may just have made the key. */
static bool refuse_unknown_personal(struct request *request, struct slice secret, struct api_error *refusal)
{
	refuse_unknown(request, secret, personal_key_explain_unknown(request), refusal);
	refusal->final =
		secret_is_known(request->snapshot->keys, request->settings, secret) || !may_be_new(request, secret);
	return false;
}

static bool refuse_keyless(struct request *request, struct api_error *refusal)
{
	struct slice secret = key_presented(&request->http->head);

	if (!secret.data)
		return refuse(refusal, 401, SLICE("invalid_api_key"),
			SLICE("No API key was sent. Send it as 'Authorization: Bearer KEY' or 'x-api-key: KEY'."));
	if (is_bad_token(request))
		return refuse_token(request, refusal);
	if (request->person && request->person->key_rule && request->person->key_rule->team)
		return refuse_without_team(request, request->person->key_rule, refusal);
	if (request->identifying.personal_key_id) {
		*refusal = personal_key_refusal(request);
		return false;
	}
	if (request->person && request->person->key_needs)
		return refuse_left_out(request, SLICE("key_missing"), request->person->key_needs, refusal);
	if (request->person)
		return refuse_unmapped(request, refusal);
	if (slice_starts_with(secret, SLICE("gw_user_")))
		return refuse_unknown_personal(request, secret, refusal);
	return refuse_unknown(request, secret, explain_unknown(request, secret), refusal);
}

static bool authenticate_key(struct request *request, struct api_error *refusal)
{
	const struct caller caller = request->caller;

	if (!caller.key)
		return refuse_keyless(request, refusal);
	request->workspace = caller.subject->workspace;
	if (!check_key(request, caller.key, refusal)) {
		audit(request, AUTH_WRONG_KEY, refusal->code, caller.key);
		return false;
	}
	request->key = caller.key;
	request->subject = caller.subject;
	if ((snapshot_has_people(request->snapshot) && !check_user(request, refusal)) ||
		!check_scope(request, caller.key, refusal))
		return false;
	return request->settings->cluster.max_stale_ns ? check_fresh(request, refusal) : true;
}

bool same_secret(struct slice a, struct slice b)
{
	unsigned difference = a.size != b.size;

	for (size_t i = 0; i < a.size; i++)
		difference |= (unsigned char)(a.data[i] ^ (b.size ? b.data[i % b.size] : 1));
	return difference == 0;
}

/* `token` is NULL for the master key. */
static bool check_admin(
	const struct request *request, const struct admin_token_settings *token, struct api_error *refusal)
{
	if (token && token->expires_at_ns && token->expires_at_ns <= request->received_wall_ns)
		return refuse(refusal, 401, SLICE("expired_api_key"),
			SLICE("This admin token has expired. Ask an owner for a new one."));
	if (!address_allowed(&request->settings->admin.allow_ips, request->client) ||
		(token && !address_allowed(&token->allow_ips, request->client)))
		return refuse(refusal, 403, SLICE("ip_not_allowed"),
			SLICE("The admin API may not be used from this address."));
	return true;
}

bool request_within_bounds(const struct request *request)
{
	return !request->admin.bounds || request->route->bounds != BOUNDS_CLOSED;
}

/* `token` is NULL for the master key. */
static bool admit(struct request *request, const struct admin_token_settings *token, struct api_error *refusal)
{
	struct bounds *bounds;

	request->admin.token = token;
	if (!token || !admin_bounds_ids(&token->bounds)->count)
		return true;
	request->admin.bounds = bounds = arena_alloc(&request->arena, sizeof(*bounds));
	if (!bounds)
		return api_error_refuse_memory(refusal);
	bounds_resolve(bounds, &token->bounds, request->snapshot->keys);
	return request_within_bounds(request) || refuse(refusal, 403, SLICE("out_of_bounds"), SLICE(BOUNDS_REFUSAL));
}

/* To the admin API, a person is an admin token that lives as long as the request. */
static bool authenticate_person(struct request *request, struct api_error *refusal)
{
	const struct person *person = request->person;
	struct admin_token_settings *token;
	char **teams;

	if (!check_admin(request, NULL, refusal)) {
		audit(request, AUTH_WRONG_ADMIN_KEY, refusal->code, NULL);
		return false;
	}
	if (person->role_needs)
		return refuse_left_out(request, SLICE("role_missing"), person->role_needs, refusal);
	if (!person->has_role)
		return refuse(refusal, 403, SLICE("role_missing"),
			SLICE("This token is valid, but it is mapped to no admin role here. Ask the gateway's operator."));
	if (!role_may(person->role, request->route->permission))
		return refuse(
			refusal, 403, SLICE("role_missing"), SLICE("Your role does not allow this. Ask an owner."));
	token = arena_alloc(&request->arena, sizeof(*token));
	teams = arena_alloc(&request->arena, ADMIN_BOUNDS_MAX * sizeof(*teams));
	if (!token || !teams)
		return api_error_refuse_memory(refusal);
	*token = (struct admin_token_settings){.name = (char *)(uintptr_t)person->name,
		.role = person->role,
		.bounds = person_bounds(person, teams),
		.id = "person"};
	return disabled_admin_narrow(request, &token->bounds, refusal) && admit(request, token, refusal);
}

static bool authenticate_admin(struct request *request, struct slice secret, struct api_error *refusal)
{
	const struct slice wanted = SLICE("Send the master key or an admin token as 'Authorization: Bearer KEY'.");
	const struct settings *settings = request->settings;
	const struct admin_token_settings *token;

	if (!secret.data)
		return refuse(refusal, 401, SLICE("invalid_api_key"), wanted);
	if (request->person)
		return authenticate_person(request, refusal);
	token = admin_token_find(settings, secret);
	if (!token && !same_secret(secret, slice_of_string(settings->admin.master_key)))
		return is_bad_token(request) ? refuse_token(request, refusal)
					     : refuse_unknown(request, secret, wanted, refusal);
	if (!check_admin(request, token, refusal)) {
		audit(request, AUTH_WRONG_ADMIN_KEY, refusal->code, NULL);
		return false;
	}
	if (token && !role_may(token->role, request->route->permission))
		return refuse(refusal, 403, SLICE("role_missing"),
			SLICE("This admin token's role does not allow this. Ask an owner."));
	return admit(request, token, refusal);
}

const struct issuer_settings *request_scim_issuer(const struct request *request)
{
	const struct caller_settings *callers = &request->settings->access.callers;
	const struct slice secret = key_presented(&request->http->head);
	const struct issuer_settings *found = NULL;

	for (unsigned i = 0; i < callers->issuer_count; i++)
		if (callers->issuers[i].scim.token &&
			same_secret(secret, slice_of_string(callers->issuers[i].scim.token)))
			found = &callers->issuers[i];
	return found;
}

static bool authenticate_scim(struct request *request, struct api_error *refusal)
{
	const struct slice wanted =
		SLICE("Send the token of identity.issuers[].scim as 'Authorization: Bearer TOKEN'.");
	const struct slice secret = key_presented(&request->http->head);

	if (!secret.data)
		return refuse(refusal, 401, SLICE("invalid_api_key"), wanted);
	return request_scim_issuer(request) || refuse_unknown(request, secret, wanted, refusal);
}

bool request_authenticate(struct request *request, struct api_error *refusal)
{
	if (request->route->access == ACCESS_KEY)
		return authenticate_key(request, refusal);
	if (request->route->access == ACCESS_SCIM)
		return authenticate_scim(request, refusal);
	return request->route->access == ACCESS_OPEN ||
	       authenticate_admin(request, key_presented(&request->http->head), refusal);
}

/*
 * The signature was checked at the start, so only the claims are read again, as of that time. A lack of memory ends no
 * call. NULL: the token stands for no key.
 */
static const char *key_id_of_token(
	const struct request *request, const struct caller_settings *callers, struct slice token)
{
	const char *id = request->key->id;
	struct arena arena;
	struct person person;
	struct jwt jwt;
	char *memory;

	arena_init(&arena, &request->worker->shard->arenas, REQUEST_ARENA_BYTES_MAX);
	memory = arena_alloc(&arena, jwt_memory_bytes(token));
	if (memory && jwt_read(token, request->worker->json, memory, &jwt) == TOKEN_GOOD) {
		enum token_fault fault =
			person_read(callers, request->worker->json, request->received_wall_ns, &person);

		id = fault == TOKEN_GOOD && person_may_ask(&person, request->http->head.path) ? person.key_id : NULL;
	}
	arena_fini(&arena);
	return id;
}

/* Whether a token or a certificate still stands for the request's key. */
static bool is_still_mapped(const struct request *request, const struct caller_settings *callers)
{
	struct slice secret = key_presented(&request->http->head);
	const char *id = request->key->id;

	if (CONFIG(TLS) && request->person && callers->id != request->settings->access.callers.id)
		id = key_id_of_token(request, callers, secret);
	else if (!secret.data && request->client_certificate.data)
		id = key_id_of_certificate(callers, request->client_certificate);
	return id && strcmp(id, request->key->id) == 0;
}

static bool has_secret(const struct key_settings *key, const uint8_t *sha256, bool with_previous)
{
	return memcmp(sha256, key->secret_sha256, SECRET_HASH_BYTES) == 0 ||
	       (with_previous && memcmp(sha256, key->previous_sha256, SECRET_HASH_BYTES) == 0);
}

/* Whether the caller came with a secret of its key that a rotation has ended since. `key` is that key as it is now. */
static bool has_ended_secret(const struct request *request, const struct key_settings *key)
{
	struct slice secret = key_presented(&request->http->head);
	uint8_t sha256[SECRET_HASH_BYTES];

	return secret.size && secret_hash(secret, sha256) && has_secret(request->key, sha256, true) &&
	       !has_secret(key, sha256, key->previous_until_ns > shard_wall_ns(request->worker->shard));
}

bool request_key_stands(const struct request *request, const struct snapshot *current, const struct key_settings *key,
	struct api_error *refusal)
{
	if (has_ended_secret(request, key))
		return refuse(refusal, 401, SLICE("invalid_api_key"),
			SLICE("This secret was replaced by a rotation of its key. Ask the key's owner for the new one."));
	if (request->identifying.personal_key_id ? !personal_key_stands(request, current)
						 : !is_still_mapped(request, &current->settings->access.callers))
		return refuse(refusal, 403, SLICE("key_missing"),
			SLICE("This token or certificate no longer maps to the call's virtual key. Ask the operator."));
	if (find_disabled_user(request, current, key).data) {
		*refusal = user_disabled_error();
		return false;
	}
	return check_address(request, key, limit_subject_of(current->limits, key)->workspace, refusal) &&
	       check_scope(request, key, refusal);
}

bool request_admin_stands(const struct request *request, const struct snapshot *snapshot)
{
	const struct settings *current = snapshot->settings;
	struct slice secret = key_presented(&request->http->head);
	const struct admin_token_settings *token = admin_token_find(current, secret);

	if (request->internal) /* the node that sent the request checks this */
		return true;
	if (!address_allowed(&current->admin.allow_ips, request->client) ||
		!bounds_stand(request->admin.bounds, request->snapshot->keys, snapshot->keys))
		return false;
	if (request->person) /* another configuration may give another role */
		return current->access.callers.id == request->settings->access.callers.id &&
		       !disabled_admin_has_lost(request, snapshot->keys) &&
		       request->person->expires_at_ns > shard_wall_ns(request->worker->shard);
	if (!token)
		return same_secret(secret, slice_of_string(current->admin.master_key));
	return !token->expires_at_ns || token->expires_at_ns > shard_wall_ns(request->worker->shard);
}

void request_set_key(struct request *request, const struct key_settings *key)
{
	request->key = key;
	request->subject = limit_subject_of(request->snapshot->limits, key);
	request->workspace = request->subject->workspace;
}

enum admin_role request_role(const struct request *request)
{
	return request->admin.token ? request->admin.token->role : ROLE_OWNER;
}

void request_actor(const struct request *request, struct tenancy_actor *actor)
{
	const struct admin_token_settings *token = request->admin.token; /* lives as long as the snapshot */
	struct text address = text_over(actor->address, sizeof(actor->address) - 1);

	actor->role = request_role(request);
	actor->bounds = request->admin.bounds;
	actor->without_role = request->route->access != ACCESS_ADMIN;
	actor->is_person = request->person && (token || request->key);
	actor->is_token = token && !request->person && !request->internal;
	actor->id = slice_of_string(actor->is_person ? request->person->user : token ? token->id : NULL);
	actor->name = slice_of_string(token ? token->name : actor->is_person ? request->person->name : NULL);
	actor->request_id = request_id(request);
	actor->client_certificate = request->client_certificate;
	client_address_print(request->client, &address);
}
