/*
 * A node's region in gossip. Nodes whose identities name the same region share idempotency keys and cache entries, and
 * nodes of 0.7.0 without a region name REGION_OLD_DEFAULT. So ours do too, and say by the end of their version that it
 * is no place.
 */
#ifndef ROUTE_CLUSTER_IDENTITY_REGION_H
#define ROUTE_CLUSTER_IDENTITY_REGION_H

#include "proto/gossip/gossip.h"
#include "route/settings/settings.h"

#include <stdio.h>

#define REGION_OLD_DEFAULT "eu-west"
#define NO_REGION_MARK "+no-region"

static inline void identity_set_region(struct gossip_identity *identity, const char *region, const char *version)
{
	bool has_region = region && strcmp(region, REGION_UNSPECIFIED) != 0;

	snprintf(identity->region, sizeof(identity->region), "%s", has_region ? region : REGION_OLD_DEFAULT);
	snprintf(identity->version, sizeof(identity->version), "%s%s", version, has_region ? "" : NO_REGION_MARK);
}

static inline struct slice identity_version(const struct gossip_identity *identity)
{
	struct slice version = slice_of_string(identity->version);

	if (slice_ends_with(version, SLICE(NO_REGION_MARK)))
		version.size -= strlen(NO_REGION_MARK);
	return version;
}

static inline const char *identity_region(const struct gossip_identity *identity)
{
	return identity->version[identity_version(identity).size] ? REGION_UNSPECIFIED : identity->region;
}

#endif
