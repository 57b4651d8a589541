/*
 * Calls end with their key: when it is revoked, disabled, removed or given another secret by the file, or expires. A
 * shard lists its calls, and checks them after a change of keys and at the earliest expiry among them. Events and an
 * idle shard pay nothing for this. An endless call also ends when its token expires.
 */
#include "route/serve/call/shared.h"

#include "core/clock.h"
#include "route/serve/call/revocation.h"
#include "route/control/tenancy/keys.h"
#include "route/oidc/person.h"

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

static bool cut_if_ended(struct call *call, enum key_end end)
{
	if (end == KEY_END_REVOKED)
		call->error = api_error_of(
			401, SLICE("revoked_api_key"), SLICE("This API key was revoked during the call."), SLICE_NONE);
	else if (end == KEY_END_DISABLED)
		call->error = api_error_of(401, SLICE("disabled_api_key"),
			SLICE("This API key was disabled during the call."), SLICE_NONE);
	else if (end == KEY_END_EXPIRED)
		call->error = api_error_of(
			401, SLICE("expired_api_key"), SLICE("This API key expired during the call."), SLICE_NONE);
	else
		return false;
	call_interrupt(call, CALL_CUT);
	return true;
}

static bool can_be_cut(const struct call *call)
{
	return call_is_open(call) && (!call->kind->can_be_cut || call->kind->can_be_cut(call));
}

static void check_token(struct call *call)
{
	const struct person *person = call->request->person;

	if (!person || !call->kind->is_endless || !call->kind->is_endless(call))
		return;
	if (person->expires_at_ns > shard_wall_ns(call->shard->worker.shard)) {
		revocation_watch_token(call);
		return;
	}
	call->error =
		api_error_of(401, SLICE("expired_token"), SLICE("This token expired during the call."), SLICE_NONE);
	call_interrupt(call, CALL_CUT);
}

void revocation_check(struct call *call)
{
	struct call_shard *shard = call->shard;
	const struct snapshot *current =
		shard->revocation.current ? shard->revocation.current : call->request->snapshot;
	const struct key_settings *key = revocation_find_key(
		current, slice_of_string(call->request->key->id), call->request->key->secret_sha256);

	if (cut_if_ended(call, revocation_key_end(key, shard_wall_ns(shard->worker.shard))))
		return;
	check_at_expiry(shard, key->expires_at_ns);
	check_token(call);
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

void revocation_check_by(struct call_shard *shard, key_judge *judge, void *context)
{
	list_for_each (call, &shard->revocation.calls, struct call, link)
		if (!call->request->offloaded && can_be_cut(call))
			cut_if_ended(call, judge(context, call->request->key));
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

void revocation_watch_token(struct call *call)
{
	if (call->request->person)
		check_at_expiry(call->shard, call->request->person->expires_at_ns);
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
