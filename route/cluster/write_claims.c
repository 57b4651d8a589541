#include "route/cluster/write_claims.h"

#include "core/pack.h"
#include "route/cluster/internal.h"

#include <errno.h>

constexpr uint8_t TAKE = 16; /* above those of enum config_delivery */
constexpr uint8_t GIVE = 17;
constexpr uint64_t CALL_TIMEOUT_NS = NS_PER_S;
constexpr uint64_t CLAIM_NS = 10 * NS_PER_S; /* for a node that dies with it */

static void ask_member(struct write_claim *claim, struct cluster *cluster, struct cluster_call call)
{
	claim->call = call;
	claim->call.service = CLUSTER_SERVICE_CONFIG;
	claim->call.body = slice_of(claim->message, sizeof(claim->message));
	claim->call.timeout_ns = CALL_TIMEOUT_NS;
	cluster_call_start(cluster, &claim->call);
}

void write_claim_take(struct write_claim *claim, struct cluster *cluster, struct shard *shard, uint64_t version,
	write_claim_done *done)
{
	const struct cluster_member *members[CONFIG_CLUSTER_MAX_NODES];
	const unsigned count = cluster_members(cluster, members);
	struct packer message = PACKER(claim->message);
	uint64_t lowest = cluster_self(cluster)->id;

	for (unsigned i = 0; i < count; i++)
		if (cluster_member_is_up(members[i]) && members[i]->id < lowest)
			lowest = members[i]->id;
	pack_u8(&message, TAKE);
	pack_u64(&message, version);
	ask_member(claim, cluster, (struct cluster_call){.shard = shard, .done = done, .node = lowest});
}

void write_claim_give(struct write_claim *claim, struct cluster *cluster, write_claim_done *done)
{
	claim->message[0] = GIVE;
	ask_member(claim, cluster,
		(struct cluster_call){.shard = claim->call.shard, .done = done, .node = claim->call.node});
}

/* A node orders its own changes, so it may have a claim several times. */
bool write_claims_serve(struct write_claims *claims, struct cluster *cluster, struct cluster_request *request)
{
	struct unpacker message = unpacker_over(request->body);
	const uint8_t verb = unpack_u8(&message);
	const uint64_t version = unpack_u64(&message), now_ns = cluster_now_ns(cluster);
	struct claimed_version *slot = &claims->slots[version % countof(claims->slots)];
	bool is_held, is_own;

	if (message.bad || (verb != TAKE && verb != GIVE))
		return false;
	if (verb == TAKE && (!slot->count || now_ns >= slot->until_ns))
		*slot = (struct claimed_version){.version = version, .node = request->from};
	is_held = slot->version == version;
	is_own = is_held && slot->node == request->from;
	if (is_own && verb == TAKE) {
		slot->count++;
		slot->until_ns = now_ns + CLAIM_NS;
	} else if (is_own && slot->count) {
		slot->count--;
	}
	cluster_reply(request, cluster_thread(cluster), verb == TAKE && is_held && !is_own ? -EBUSY : 0, nullptr, 0);
	return true;
}
