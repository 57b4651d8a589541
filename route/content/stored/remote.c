#include "route/content/stored/remote.h"

#include "core/clock.h"
#include "route/cluster/cluster.h"
#include "route/content/stored/background.h"
#include "route/content/stored/idempotency.h"
#include "route/content/stored/wire.h"

#include <errno.h>
#include <stdlib.h>

enum { TRAILER_BYTES = 16 };

#define TIMEOUT_NS (10 * NS_PER_S)

/* ---- requests to other nodes ---- */

struct remote_search {
	struct peers_call peers;
	struct stored_content *stored;
	char head[STORED_FIELDS_BYTES];
};

/* Several members may claim one idempotency key at once. The claim of the lowest node id counts. */
static bool is_final(const struct stored_content *stored, struct slice row)
{
	return stored->name.purpose != SEALED_IDEMPOTENCY || !idempotency_is_tentative(row);
}

static int take_row(struct remote_search *search, struct cluster_call *reply)
{
	struct stored_content *stored = search->stored;
	size_t bytes = reply->reply_bytes - TRAILER_BYTES;
	struct unpacker u = {reply->reply + bytes, reply->reply + reply->reply_bytes, false};
	uint64_t serial = unpack_u64(&u), inherited_bytes = unpack_u64(&u);
	struct slice row = slice_of(reply->reply, bytes);

	if (inherited_bytes > bytes)
		return -EBADMSG;
	if (stored->owner && stored->owner < reply->node && !is_final(stored, row))
		return 0;
	row = peers_take_reply(&search->peers, reply, bytes);
	if (!row.data)
		return -ENOMEM;
	stored->inherited = slice_of(row.data, inherited_bytes);
	stored->found = slice_after(row, inherited_bytes);
	stored->serial = serial;
	stored->owner = reply->node;
	return 0;
}

static bool on_reply(struct peers_call *peers, struct cluster_call *reply)
{
	struct remote_search *search = container_of(peers, struct remote_search, peers);
	struct stored_content *stored = search->stored;
	int result = reply->result;

	if (result == 0 && stored->sealed.kind == STORE_SEALED_GET)
		result = reply->reply_bytes < TRAILER_BYTES ? -EBADMSG : take_row(search, reply);
	if (result != -ENOENT && stored->result != 0)
		stored->result = result;
	return result == 0 && is_final(stored, stored->found);
}

/* If a turn could not be stored on its parent's owner, -ESTALE makes the caller store the whole conversation here. */
static void conclude(const struct remote_search *search)
{
	struct stored_content *stored = search->stored;

	if (stored->result == -ENOENT && search->peers.some_dead && search->peers.reach != PEERS_REGION)
		stored->result = -EHOSTUNREACH;
	if (stored->result < 0 && stored->sealed.row.link.parent_serial && stored->sealed.row.link.parent_id.size)
		stored->result = -ESTALE;
}

static void on_done(struct peers_call *peers)
{
	struct remote_search *search = container_of(peers, struct remote_search, peers);

	conclude(search);
	stored_finish(search->stored);
}

/* NULL: out of memory. The head has NULL data if the name is too long for any row. */
static struct remote_search *make_search(struct stored_content *stored, enum peers_reach reach, uint64_t node)
{
	struct remote_search *search = arena_alloc(stored->scope.arena, sizeof(*search));
	struct store_sealed operation = stored->sealed;
	struct packer p;

	if (!search)
		return NULL;
	p = PACKER(search->head);
	operation.row.value = SLICE_NONE;
	stored_pack(&p, &operation);
	search->stored = stored;
	search->peers = (struct peers_call){.scope = &stored->scope,
		.service = CLUSTER_SERVICE_STORED,
		.reach = reach,
		.node = node,
		.head = p.full ? SLICE_NONE : slice_of(search->head, (size_t)(p.at - search->head)),
		.body = stored->sealed.row.value,
		.timeout_ns = TIMEOUT_NS,
		.insists = true};
	return search;
}

bool stored_remote_start(struct stored_content *stored, enum peers_reach reach)
{
	struct remote_search *search = make_search(stored, reach, stored->owner);
	int started;

	stored->result = -ENOMEM;
	if (!search)
		return false;
	search->peers.replied = on_reply;
	search->peers.done = on_done;
	started = search->peers.head.data ? peers_call_start(&search->peers) : 0;
	stored->result = started < 0 ? started : -ENOENT;
	if (started <= 0)
		conclude(search);
	return started > 0;
}

void stored_node_tag(const struct cluster_member *member, char tag[static STORED_TAG_BYTES])
{
	for (unsigned i = 0; i < STORED_TAG_BYTES; i++)
		tag[STORED_TAG_BYTES - 1 - i] = "0123456789abcdef"[member->id >> 4 * i & 15];
}

/* 0: the session predates the cluster, or its owner is gone and that store may now serve under a new node id. */
static uint64_t session_owner(const struct stored_content *stored)
{
	const struct cluster_member *members[CONFIG_CLUSTER_MAX_NODES];
	unsigned count = cluster_members(stored->scope.cluster, members);
	char tag[STORED_TAG_BYTES];

	for (unsigned i = 0; i < count; i++) {
		stored_node_tag(members[i], tag);
		if (slice_ends_with(stored->name.id, slice_of(tag, sizeof(tag))) && cluster_member_is_up(members[i]))
			return members[i]->id;
	}
	return 0;
}

/* The owner stays set even if it lacks the row, so that a session's further rows are first written there too. */
bool stored_remote_find(struct stored_content *stored)
{
	uint64_t owner = stored->name.purpose == SEALED_SESSION ? session_owner(stored) : 0;

	if (owner == cluster_self(stored->scope.cluster)->id)
		return false;
	stored->owner = owner;
	return stored_remote_start(stored, owner ? PEERS_ONE : PEERS_ALL);
}

/* Picks a random nearby member: any will do, since a lookup asks all. 0: there is none. */
static uint64_t draw_neighbour(const struct stored_scope *scope)
{
	const struct cluster_member *members[CONFIG_CLUSTER_MAX_NODES];
	unsigned count = cluster_members(scope->cluster, members), fit = 0;

	for (unsigned i = 1; i < count; i++)
		if (peers_are_near(scope, members[i]) && cluster_member_is_up(members[i]) && !members[i]->draining)
			members[fit++] = members[i];
	return fit ? members[rand_below(&scope->shard->rand, fit)]->id : 0;
}

void stored_remote_copy(struct stored_content *stored)
{
	uint64_t node = draw_neighbour(&stored->scope);
	struct remote_search *search = node ? make_search(stored, PEERS_ONE, node) : NULL;

	if (search && search->peers.head.data)
		peers_call_start(&search->peers);
}

void stored_remote_spread(struct stored_content *stored)
{
	struct remote_search *search = make_search(stored, PEERS_ALL, 0);

	if (search && search->peers.head.data)
		peers_call_start(&search->peers);
}

/* ---- serving, on the cluster's thread ---- */

struct served {
	struct store_sealed sealed;
	const struct stored_service *service;
	struct cluster_request *request;
};

static void reply_row(struct served *served)
{
	struct vault_found *found = &served->sealed.found;
	char *body = realloc(found->bytes, found->size + TRAILER_BYTES);
	struct packer p;

	if (!body) {
		cluster_reply(served->request, served->sealed.shard, -ENOMEM, NULL, 0);
		return;
	}
	p = packer_over(body + found->size, TRAILER_BYTES);
	pack_u64(&p, found->serial);
	pack_u64(&p, found->inherited_size);
	found->bytes = NULL;
	cluster_reply(served->request, served->sealed.shard, 0, body, found->size + TRAILER_BYTES);
}

static void on_performed(struct store_sealed *sealed)
{
	struct served *served = container_of(sealed, struct served, sealed);
	const struct stored_service *service = served->service;
	struct slice row = slice_of(sealed->found.bytes, sealed->found.size);

	if (row.data && sealed->row.name.purpose == SEALED_IDEMPOTENCY &&
		idempotency_is_abandoned(row, service->started_wall_ns, store_oldest_start_ns(service->store)))
		sealed->result = -ENOENT;
	if (row.data && sealed->row.name.purpose == SEALED_RESPONSE && !sealed->found.inherited_size)
		background_mark_if_lost(sealed->found.bytes, row.size, service->started_wall_ns, service->store);
	if (row.data && sealed->result == 0)
		reply_row(served);
	else
		cluster_reply(served->request, sealed->shard, sealed->result, NULL, 0);
	store_sealed_fini(sealed);
	free(served);
}

static void serve_row(const struct stored_service *service, struct cluster_request *request)
{
	struct unpacker u = unpacker_over(request->body);
	struct store_sealed sealed = {.shard = cluster_thread(service->cluster), .done = on_performed};
	bool valid = stored_unpack(&u, &sealed) && sealed.kind != STORE_SEALED_CLAIM;
	struct served *served = valid ? malloc(sizeof(*served)) : NULL;

	if (!served) {
		cluster_reply(request, sealed.shard, valid ? -ENOMEM : -EBADMSG, NULL, 0);
		return;
	}
	sealed.row.value = unpack_rest(&u);
	*served = (struct served){sealed, service, request};
	store_sealed_start(service->store, &served->sealed);
}

static void serve(void *context, struct cluster_request *request)
{
	const struct stored_service *service = context;

	if (peers_serve_roll_call(service->cluster, request))
		return;
	if (request->body.size && (uint8_t)request->body.data[0] >= STORED_OTHER_MIN)
		service->other(service->other_context, request);
	else
		serve_row(service, request);
}

void stored_service_register(struct stored_service *service)
{
	cluster_serve(service->cluster, CLUSTER_SERVICE_STORED, serve, service);
}
