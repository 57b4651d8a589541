/* A shard's list of forwarded calls, through which posts find them, and the calls that go on without a client. */
#include "route/serve/mcp/input.h"

#include "core/share_tally.h"
#include "route/cluster/members.h"
#include "route/serve/mcp_servers/notification.h"

#include <assert.h>
#include <errno.h>

#include <xxhash.h>

enum { DETACHED_MAX = 256 }; /* for each key and shard; no connection bounds them */

/* A client that cancels knows only its session and its request's id. */
void mcp_address_of(const struct mcp_call *call, struct slice id, struct mcp_address *address)
{
	memcpy(address->name, call->client.caller.name, sizeof(address->name));
	address->name[0] = XXH3_64bits_withSeed(id.data, id.size, address->name[0]);
}

static struct list *bucket_of(struct mcp_shard *shard, const struct mcp_address *address)
{
	return &shard->calls[(address->name[0] ^ address->name[1]) % MCP_CALL_BUCKETS];
}

void mcp_list_call(struct mcp_call *call)
{
	const struct cluster *cluster = call->request->worker->services->cluster;
	struct rand *rand = &call->request->worker->shard->rand;

	assert(list_empty(&call->link));
	if (call->client.has_session)
		mcp_address_of(call, call->id, &call->address);
	else
		call->address = (struct mcp_address){.name = {rand_u64(rand), rand_u64(rand)}};
	call->address.node = CONFIG(CLUSTER) && cluster ? cluster_self(cluster)->id : 0;
	list_append(bucket_of(call->shard, &call->address), &call->link);
}

/* ---- without a client ---- */

static struct share_owner detached_owner(const struct mcp_call *call)
{
	const struct key_settings *key = call->request->key;

	return share_owner_of(key->workspace, key->team, key->id);
}

/* Such a call holds a descriptor, as a connection does. A team's keys together get at least what one of them gets. */
static bool may_detach(const struct mcp_call *call, const struct share_owner *owner)
{
	const struct request *request = call->request;
	uint64_t room = request->settings->http.max_connections / request->worker->services->shard_count;
	uint64_t counts[SHARE_LEVELS];

	share_tally_read(&call->shard->detached, owner, counts);
	return counts[SHARE_KEY] < DETACHED_MAX &&
	       (counts[SHARE_TEAM] < DETACHED_MAX || counts[SHARE_TEAM] < team_share_of(room, counts));
}

bool mcp_detach(struct mcp_call *call)
{
	const struct share_owner owner = detached_owner(call);

	assert(!call->is_detached);
	if (call->shard->aborting || !may_detach(call, &owner) || !share_tally_take(&call->shard->detached, &owner))
		return false;
	call->is_detached = true;
	request_hold(call->request);
	mcp_stop_keepalive(call);
	return true;
}

static void release_request(struct turn_hook *hook)
{
	request_release(container_of(hook, struct mcp_call, release)->request);
}

/* The driver still needs the call, so its last hold goes at the end of the turn. */
void mcp_unlist_call(struct mcp_call *call)
{
	list_remove(&call->link);
	struct share_owner owner;

	if (!call->is_detached)
		return;
	owner = detached_owner(call);
	share_tally_give(&call->shard->detached, &owner);
	turn_hook_init(&call->release, release_request);
	shard_at_turn_end(call->request->worker->shard, &call->release);
}

static void abandon(struct mcp_call *call)
{
	if (!call_is_open(&call->base))
		return;
	call->is_cancelled = true;
	if (call->request->offloaded) /* it ends when it is back: see target.c */
		return;
	call->request->status = STATUS_CLIENT_GONE;
	call_interrupt(&call->base, CALL_ABANDON);
}

void mcp_shard_abort(struct call_shard *calls)
{
	calls->mcp->aborting = true;
	for (struct list *bucket = calls->mcp->calls; bucket < calls->mcp->calls + MCP_CALL_BUCKETS; bucket++)
		list_for_each_safe (call, bucket, struct mcp_call, link)
			if (call->is_detached)
				abandon(call);
}

/* ---- posts ---- */

static struct mcp_call *find_call(struct mcp_shard *shard, const struct mcp_envelope *envelope)
{
	struct list *bucket = bucket_of(shard, &envelope->to);

	list_for_each (call, bucket, struct mcp_call, link)
		if (memcmp(call->address.name, envelope->to.name, sizeof(envelope->to.name)) == 0 &&
			call_is_open(&call->base) &&
			slice_equal(slice_of_string(call->request->key->id), envelope->key_id))
			return call;
	return NULL;
}

static bool spread(struct request *request, const struct mcp_update *update, mcp_update_spread *done)
{
	struct mcp_envelope envelope = {
		.verb = MCP_VERB_UPDATE, .key_id = update->key_id, .number = update->kind, .body = update->body};

	memcpy(envelope.to.name, update->name.data, sizeof(envelope.to.name));
	return mcp_post(request, &envelope, MCP_POST_WAIT_NS, done);
}

mcp_spread *mcp_spread_of(const struct request *request)
{
	return CONFIG(CLUSTER) && request->worker->services->cluster ? spread : NULL;
}

static bool take_update(struct worker *worker, struct mcp_delivery *delivery, const struct mcp_envelope *envelope)
{
	const struct mcp_update update = {envelope->number, envelope->key_id,
		slice_of(envelope->to.name, sizeof(envelope->to.name)), envelope->body};

	if (!mcp_hear_update(worker, &update))
		return false;
	mcp_delivery_reply(delivery, 0, SLICE_NONE);
	return true;
}

/* A legacy client whose cancellation cannot be passed on is told so, and its call goes on. */
static bool can_tell_server(const struct mcp_call *call)
{
	return !mcp_client_is_legacy(call) || !call->upstream.is_running ||
	       !mcp_is_legacy(mcp_exchange_report(call->upstream.exchange)->session.revision) ||
	       mcp_may_notify(call->request);
}

bool mcp_deliver(struct worker *worker, struct mcp_delivery *delivery, const struct mcp_envelope *envelope)
{
	struct mcp_shard *shard = call_shard_of(worker)->mcp;
	struct mcp_call *call = find_call(shard, envelope);
	int err = 0;

	if (envelope->verb == MCP_VERB_NOTE) {
		mcp_take_note(shard, envelope);
		return false;
	}
	if (envelope->verb == MCP_VERB_UPDATE)
		return take_update(worker, delivery, envelope);
	if (!call)
		return false;
	if (envelope->verb == MCP_VERB_RETRY)
		return mcp_take_retry(call, delivery, envelope->body);
	if (envelope->verb == MCP_VERB_CANCEL && !can_tell_server(call))
		err = -EDQUOT;
	else if (envelope->verb == MCP_VERB_CANCEL)
		abandon(call);
	else if (envelope->verb == MCP_VERB_ANSWER)
		err = mcp_take_answer(call, envelope);
	mcp_delivery_reply(delivery, err, SLICE_NONE);
	return true;
}
