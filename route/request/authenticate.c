/* Who calls: see authenticate.h. */
#include "route/request/authenticate.h"

#include "core/clock.h"
#include "route/request/route.h"
#include "route/tenancy/client_address.h"
#include "route/tenancy/lockout.h"
#include "route/tenancy/tenancy.h"
#include "route/tenancy/tenancy_shard.h"

static bool refuse(struct api_error *refusal, unsigned status, struct slice code, struct slice message)
{
	*refusal = api_error_of(status, code, message, SLICE_NONE);
	return false;
}

static bool refuse_locked_out(const struct request *request, uint64_t left_ns, struct api_error *refusal)
{
	metric_add(&request->worker->tenancy->metrics.lockout_refusals, 1);
	refuse(refusal, 429, SLICE("locked_out"),
		SLICE("Too many API keys that do not exist came from here. Correct the key, and try again later."));
	refusal->retry_after_s = (uint32_t)((left_ns + NS_PER_S - 1) / NS_PER_S);
	return false;
}

static uint64_t address_locked_ns(const struct request *request)
{
	const struct lockout *lockout = request->worker->services->lockout;
	uint64_t now_ns = request_now_ns(request);

	if (!lockout || !lockout_is_used(lockout, now_ns))
		return 0;
	return lockout_left_ns(lockout, lockout_id_of_address(lockout, request->client), now_ns);
}

static void count_guess(const struct request *request, uint64_t id)
{
	if (lockout_fail(request->worker->services->lockout, &request->settings->lockout, id, request_now_ns(request)))
		metric_add(&request->worker->tenancy->metrics.lockouts, 1);
}

static bool refuse_unknown(
	const struct request *request, struct slice secret, struct slice message, struct api_error *refusal)
{
	const struct lockout *lockout = request->worker->services->lockout;

	if (lockout && request->settings->lockout.failures) {
		uint64_t id = lockout_id_of_secret(lockout, secret);
		uint64_t left_ns = lockout_left_ns(lockout, id, request_now_ns(request));

		if (left_ns)
			return refuse_locked_out(request, left_ns, refusal);
		count_guess(request, id);
		count_guess(request, lockout_id_of_address(lockout, request->client));
	}
	return refuse(refusal, 401, SLICE("invalid_api_key"), message);
}

const struct workspace_settings *workspace_of_key(const struct settings *settings, const struct key_settings *key)
{
	if (key->home)
		return key->home;
	for (unsigned i = 0; i < settings->workspace_count; i++)
		if (strcmp(settings->workspaces[i].id, key->workspace) == 0)
			return &settings->workspaces[i];
	return NULL;
}

/* Whether a key that exists is good now, from this address, for this workspace. */
static bool check_key(const struct request *request, const struct key_settings *key, struct api_error *refusal)
{
	struct slice workspace = request_header(request, SLICE("x-workspace-id"));

	if (key->revoked_at_ns)
		return refuse(refusal, 401, SLICE("revoked_api_key"),
			SLICE("This API key was revoked. Ask its owner for a new one."));
	if (key->disabled)
		return refuse(refusal, 401, SLICE("disabled_api_key"),
			SLICE("This API key is disabled. Ask its owner to enable it."));
	if (key->expires_at_ns && key->expires_at_ns <= request->received_wall_ns)
		return refuse(refusal, 401, SLICE("expired_api_key"),
			SLICE("This API key has expired. Ask its owner for a new one."));
	if (!address_allowed(&key->allow_ips, request->client) ||
		(request->workspace && !address_allowed(&request->workspace->allow_ips, request->client)))
		return refuse(refusal, 403, SLICE("ip_not_allowed"),
			SLICE("This API key may not be used from this address."));
	if (workspace.data && !slice_equal(workspace, slice_of_string(key->workspace)))
		return refuse(refusal, 403, SLICE("workspace_mismatch"),
			SLICE("X-Workspace-ID names another workspace than the API key's. Leave it out or correct "
			      "it."));
	return true;
}

static bool authenticate_key(struct request *request, struct slice secret, struct api_error *refusal)
{
	const struct key_settings *key;

	if (!secret.data)
		return refuse(refusal, 401, SLICE("invalid_api_key"),
			SLICE("No API key was sent. Send it as 'Authorization: Bearer KEY' or 'x-api-key: KEY'."));
	key = key_find(request->snapshot->keys, &request->worker->tenancy->keys, secret, request->received_wall_ns);
	if (!key)
		return refuse_unknown(request, secret,
			SLICE("This API key is not known here. Check it for a typing error."), refusal);
	request->workspace = workspace_of_key(request->settings, key);
	if (!check_key(request, key, refusal))
		return false;
	request->key = key;
	if (!(key->scopes & request->route->permission))
		return refuse(
			refusal, 403, SLICE("scope_missing"), SLICE("This API key's scopes do not cover this API."));
	return true;
}

bool same_secret(struct slice a, struct slice b)
{
	unsigned difference = a.size != b.size;

	for (size_t i = 0; i < a.size; i++)
		difference |= (unsigned char)(a.data[i] ^ (b.size ? b.data[i % b.size] : 1));
	return difference == 0;
}

static bool authenticate_admin(struct request *request, struct slice secret, struct api_error *refusal)
{
	const struct slice wanted = SLICE("Send the master key or an admin token as 'Authorization: Bearer KEY'.");
	const struct settings *settings = request->settings;
	const struct admin_token_settings *token;

	if (!secret.data)
		return refuse(refusal, 401, SLICE("invalid_api_key"), wanted);
	token = admin_token_find(settings, secret);
	if (!token && !same_secret(secret, slice_of_string(settings->admin_master_key)))
		return refuse_unknown(request, secret, wanted, refusal);
	if (token && token->expires_at_ns && token->expires_at_ns <= request->received_wall_ns)
		return refuse(refusal, 401, SLICE("expired_api_key"),
			SLICE("This admin token has expired. Ask an owner for a new one."));
	if (!address_allowed(&settings->admin_allow_ips, request->client) ||
		(token && !address_allowed(&token->allow_ips, request->client)))
		return refuse(refusal, 403, SLICE("ip_not_allowed"),
			SLICE("The admin API may not be used from this address."));
	if (token && !role_may(token->role, request->route->permission))
		return refuse(refusal, 403, SLICE("role_missing"),
			SLICE("This admin token's role does not allow this. Ask an owner."));
	request->admin_token = token;
	return true;
}

bool request_authenticate(struct request *request, struct api_error *refusal)
{
	struct slice secret;
	uint64_t locked_ns;

	if (request->route->access == ACCESS_OPEN)
		return true;
	locked_ns = address_locked_ns(request);
	if (locked_ns)
		return refuse_locked_out(request, locked_ns, refusal);
	secret = key_presented(&request->http->head);
	if (request->route->access == ACCESS_KEY)
		return authenticate_key(request, secret, refusal);
	return authenticate_admin(request, secret, refusal);
}

void request_set_key(struct request *request, const struct key_settings *key)
{
	request->key = key;
	request->workspace = workspace_of_key(request->settings, key);
}

void request_actor(const struct request *request, struct tenancy_actor *actor)
{
	const struct admin_token_settings *token = request->admin_token; /* lives as long as the snapshot */
	struct text address = text_over(actor->address, sizeof(actor->address) - 1);

	actor->role = token ? token->role : ROLE_OWNER;
	actor->id = slice_of_string(token ? token->id : NULL);
	actor->name = slice_of_string(token ? token->name : NULL);
	actor->request_id = request_id(request);
	actor->client_certificate = request->client_certificate;
	client_address_print(request->client, &address);
}
