/*
 * Calls end with their key: when it is revoked, disabled, removed or given another secret by the file, or expires. They
 * also end when their user is disabled. A shard lists its calls, and checks them after a change of tenants and at the
 * earliest expiry among them. Events and an idle shard pay nothing for this. An endless call also ends when its token
 * expires. It, and any WebSocket, is admitted again after each change of the configuration and at the end of a
 * rotation's overlap, and ends if its start would be refused.
 */
#include "route/serve/call/user.h"

#include "core/clock.h"
#include "route/serve/call/revocation.h"
#include "route/control/tenancy/keys.h"
#include "route/oidc/person.h"
#include "route/serve/request/authenticate.h"
#include "route/serve/request/disabled_user.h"
#include "route/serve/request/personal_key.h"

#define CHECK_DELAY_NS (100 * NS_PER_MS)   /* a run of changes leads to one check */
#define EXPIRY_WAIT_MAX_NS (60 * NS_PER_S) /* the wall clock may be set meanwhile */

static void check_within(struct call_shard *shard, uint64_t wait_ns)
{
	struct timer *timer = &shard->revocation.timer;
	uint64_t at_ns = shard_now_ns(shard->worker.shard) + wait_ns;

	if (!timer_armed(timer) || at_ns < timer->deadline_ns)
		timer_arm(&shard->worker.shard->timers, timer, at_ns);
}

/* 0: never. */
static void check_at_expiry(struct call_shard *shard, uint64_t expires_at_ns)
{
	uint64_t wall_ns, left_ns;

	if (!expires_at_ns)
		return;
	wall_ns = shard_wall_ns(shard->worker.shard);
	left_ns = expires_at_ns > wall_ns ? expires_at_ns - wall_ns : 0;
	check_within(shard, left_ns < EXPIRY_WAIT_MAX_NS ? left_ns : EXPIRY_WAIT_MAX_NS);
}

static void check_after_overlap(struct call_shard *shard, const struct key_settings *key)
{
	if (key->previous_until_ns > shard_wall_ns(shard->worker.shard))
		check_at_expiry(shard, key->previous_until_ns);
}

const struct key_settings *revocation_find_key(
	const struct snapshot *current, struct slice id, const uint8_t *secret_sha256)
{
	const struct key_settings *key = key_find_by_id(current->keys, id);

	if (key && memcmp(key->secret_sha256, secret_sha256, SECRET_HASH_BYTES) != 0 &&
		tenant_index_declares(current->keys, TENANT_KEY, key->id))
		return NULL; /* unlike a rotation, this leaves no overlap */
	return key;
}

enum key_end revocation_key_end(const struct key_settings *key, uint64_t wall_ns)
{
	if (!key || key->revoked_at_ns)
		return KEY_END_REVOKED;
	if (key->disabled)
		return KEY_END_DISABLED;
	return key->expires_at_ns && key->expires_at_ns <= wall_ns ? KEY_END_EXPIRED : KEY_END_NONE;
}

bool revocation_secret_works(const struct snapshot *snapshot, const uint8_t *secret_sha256, uint64_t wall_ns)
{
	const struct tenant *holder = trie_get(&snapshot->keys->keys_by_secret, secret_hash_slice(secret_sha256));

	if (!holder)
		return trie_get(&snapshot->keys->personal_keys_by_secret, secret_hash_slice(secret_sha256));
	return memcmp(holder->item.key.secret_sha256, secret_sha256, SECRET_HASH_BYTES) == 0 ||
	       holder->item.key.previous_until_ns > wall_ns;
}

static bool set_error_if_ended(struct call *call, enum key_end end)
{
	if (end == KEY_END_REVOKED || (end == KEY_END_STALE && call->request->identifying.personal_key_id))
		call->error = api_error_of(401, SLICE("revoked_api_key"),
			SLICE("This virtual key was revoked during the call."), SLICE_NONE);
	else if (end == KEY_END_DISABLED)
		call->error = api_error_of(401, SLICE("disabled_api_key"),
			SLICE("This virtual key was disabled during the call."), SLICE_NONE);
	else if (end == KEY_END_EXPIRED)
		call->error = api_error_of(
			401, SLICE("expired_api_key"), SLICE("This virtual key expired during the call."), SLICE_NONE);
	else if (end == KEY_END_USER_DISABLED)
		call->error = user_disabled_error();
	else if (end == KEY_END_STALE)
		call->error = api_error_of(401, SLICE("invalid_api_key"),
			SLICE("This secret was replaced during the call. Ask the key's owner for the new one."),
			SLICE_NONE);
	else
		return false;
	return true;
}

static bool cut_if_ended(struct call *call, enum key_end end)
{
	if (!set_error_if_ended(call, end))
		return false;
	call_interrupt(call, CALL_CUT);
	return true;
}

static bool can_be_cut(const struct call *call)
{
	return call_is_open(call) && (!call->kind->can_be_cut || call->kind->can_be_cut(call));
}

static bool is_endless(const struct call *call)
{
	return call->kind->is_endless && call->kind->is_endless(call);
}

static enum call_step check_token(struct call *call)
{
	const struct person *person = call->request->person;

	if (!person || !is_endless(call))
		return CALL_NEXT;
	if (person->expires_at_ns <= shard_wall_ns(call->shard->worker.shard))
		return call_refuse(call, api_error_of(401, SLICE("expired_token"),
						 SLICE("This token expired during the call."), SLICE_NONE));
	check_at_expiry(call->shard, person->expires_at_ns);
	return CALL_NEXT;
}

/* The request borrows the current configuration, so that the kind can ask the very functions that admitted it. */
static enum call_step admit_again(struct call *call, const struct snapshot *current, const struct key_settings *key)
{
	struct request *request = call->request;
	const struct snapshot *own_snapshot = request->snapshot;
	const struct key_settings *own_key = request->key;
	const struct limit_subject *own_subject = request->subject;
	const struct workspace_settings *own_workspace = request->workspace;
	enum call_step next;

	if ((current == own_snapshot && !key->previous_until_ns) || request->gone ||
		!(call->counts_as_socket || is_endless(call)))
		return CALL_NEXT;
	check_after_overlap(call->shard, key);
	if (!request_key_stands(request, current, key, &call->error))
		return CALL_REFUSE;
	if (!call->kind->admit_again)
		return CALL_NEXT;
	request->snapshot = current;
	request->settings = current->settings;
	request_set_key(request, key);
	next = call->kind->admit_again(call);
	request->snapshot = own_snapshot;
	request->settings = own_snapshot->settings;
	request->key = own_key;
	request->subject = own_subject;
	request->workspace = own_workspace;
	return next;
}

static const struct snapshot *current_snapshot(const struct call *call)
{
	return call->shard->revocation.current ? call->shard->revocation.current : call->request->snapshot;
}

static const struct key_settings *key_in(struct request *request, const struct snapshot *current)
{
	if (request->identifying.personal_key_id && !personal_key_in(request, current))
		return NULL;
	return revocation_find_key(current, slice_of_string(request->key->id), request->key->secret_sha256);
}

/* The receipt has no user yet while the call waits for its body, or for the user's meters. */
static struct slice user_of(const struct call *call)
{
	return call->receipt.user.size ? call->receipt.user : request_user_in_head(call->request);
}

static bool is_disabled(const struct call *call, struct slice user)
{
	return user.size && people_disable(&current_snapshot(call)->keys->people, call->request->key, user);
}

/* `key` is the call's, as it is now. */
static enum key_end end_of(const struct call *call, const struct key_settings *key)
{
	enum key_end end = revocation_key_end(key, shard_wall_ns(call->shard->worker.shard));

	return end == KEY_END_NONE && is_disabled(call, user_of(call)) ? KEY_END_USER_DISABLED : end;
}

bool revocation_has_ended(const struct call *call)
{
	return end_of(call, key_in(call->request, current_snapshot(call))) != KEY_END_NONE;
}

bool revocation_refuses(struct call *call)
{
	return set_error_if_ended(call, end_of(call, key_in(call->request, current_snapshot(call))));
}

enum call_step revocation_check_user(struct call *call, struct slice user)
{
	if (!is_disabled(call, user))
		return CALL_NEXT;
	call->receipt.user = user;
	return call_refuse(call, user_disabled_error());
}

void revocation_check(struct call *call)
{
	struct call_shard *shard = call->shard;
	const struct snapshot *current = current_snapshot(call);
	const struct key_settings *key = key_in(call->request, current);

	if (cut_if_ended(call, end_of(call, key)))
		return;
	if (call->request->snapshot->serial < current->oldest_serial) {
		call->error = api_error_overloaded(SLICE("out_of_memory"),
			SLICE("This call was ended, because the configurations that open calls use fill over half of "
			      "the gateway's memory limit."));
		call_interrupt(call, CALL_CUT);
		return;
	}
	check_at_expiry(shard, key->expires_at_ns);
	if (check_token(call) == CALL_REFUSE || admit_again(call, current, key) == CALL_REFUSE)
		call_interrupt(call, CALL_CUT);
}

/* The HTTP server holds each open call until a later turn, so none leaves the list during the walk. */
static void check_calls(struct timer *timer)
{
	struct list *calls = &container_of(timer, struct revocation, timer)->calls;

	list_for_each (call, calls, struct call, link) {
		if (call->request->offloaded)
			check_within(call->shard, CHECK_DELAY_NS);
		else if (can_be_cut(call))
			revocation_check(call);
	}
}

/* Every call ends with its personal key, but only a socket or an endless one with a rotated secret. Otherwise NULL. */
static const uint8_t *hash_needed_secret(const struct call *call, uint8_t sha256[static SECRET_HASH_BYTES])
{
	const struct request *request = call->request;
	struct slice personal_id = slice_of_nonempty(request->identifying.personal_key_id);
	const struct tenant *personal =
		personal_id.size ? trie_get(&request->snapshot->keys->by_id[TENANT_PERSONAL_KEY], personal_id) : NULL;

	if (personal) /* not from the head, since a call may outlive its client */
		return personal->meta.secret_sha256;
	if (request->gone || !(call->counts_as_socket || is_endless(call)) ||
		!secret_hash(key_presented(&request->http->head), sha256))
		return NULL;
	return revocation_secret_works(request->snapshot, sha256, 0) ? sha256 : NULL; /* a token is no such secret */
}

void revocation_check_by(struct call_shard *shard, key_judge *judge, void *context)
{
	uint8_t sha256[SECRET_HASH_BYTES];

	list_for_each (call, &shard->revocation.calls, struct call, link)
		if (!call->request->offloaded && can_be_cut(call))
			cut_if_ended(call,
				judge(context, call->request->key, user_of(call), hash_needed_secret(call, sha256)));
}

void revocation_init(struct revocation *revocation)
{
	list_init(&revocation->calls);
	timer_init(&revocation->timer, check_calls);
}

void revocation_watch(struct call *call)
{
	list_append(&call->shard->revocation.calls, &call->link);
	check_at_expiry(call->shard, call->request->key->expires_at_ns);
}

void revocation_watch_endless(struct call *call)
{
	const struct snapshot *current = call->shard->revocation.current;

	if (current && current != call->request->snapshot) /* the change came while the call waited for its upstream */
		check_within(call->shard, CHECK_DELAY_NS);
	if (call->request->person)
		check_at_expiry(call->shard, call->request->person->expires_at_ns);
	check_after_overlap(call->shard, call->request->key);
}

void revocation_keys_changed(struct call_shard *shard, const struct snapshot *current)
{
	shard->revocation.current = current;
	if (!list_empty(&shard->revocation.calls))
		check_within(shard, CHECK_DELAY_NS);
}

/* What has come so far is charged, as when the client leaves. */
enum call_step step_cut(struct call *call)
{
	call->limits.asked = true; /* a key that has ended has nothing to count */
	if (call->kind->work(call) != WORK_UPSTREAM && !call->request->head_sent)
		return CALL_REFUSE;
	call->outcome = OUTCOME_ABANDONED;
	call_cancel(call);
	return CALL_FAIL;
}
