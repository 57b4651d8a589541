/*
 * Of two nodes that would replace one version of an object at once, only one may. Each first claims the version at the
 * live member with the lowest id, and gives the claim back once the other members have its change.
 *
 * The messages belong to CLUSTER_SERVICE_CONFIG. Release 0.7.0 replies to them with success, and so grants every claim.
 */
#ifndef ROUTE_CLUSTER_WRITE_CLAIMS_H
#define ROUTE_CLUSTER_WRITE_CLAIMS_H

#include "route/cluster/rpc.h"

/* The asker's side, which belongs to one shard. The call's result is -EBUSY if another node has the claim. */
struct write_claim {
	struct cluster_call call;
	char message[1 + sizeof(uint64_t)];
};

typedef void write_claim_done(struct cluster_call *call);

/* `version` is a hash of the object's name and its ETag. */
void write_claim_take(struct write_claim *claim, struct cluster *cluster, struct shard *shard, uint64_t version,
	write_claim_done *done);
void write_claim_give(struct write_claim *claim, struct cluster *cluster, write_claim_done *done);

/* The member's side, on the cluster's thread. A claim whose slot is taken by another version is granted unnoted. */
struct write_claims {
	struct claimed_version {
		uint64_t version, node, until_ns;
		unsigned count;
	} slots[256];
};

/* False: the request is of another kind. */
bool write_claims_serve(struct write_claims *claims, struct cluster *cluster, struct cluster_request *request);

#endif
