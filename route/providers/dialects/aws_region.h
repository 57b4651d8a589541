/* AWS has a host for each region, which takes only requests that are signed for that region. Pure. */
#ifndef ROUTE_PROVIDERS_DIALECTS_AWS_REGION_H
#define ROUTE_PROVIDERS_DIALECTS_AWS_REGION_H

#include "core/text.h"
#include "route/types/provider.h"

enum { AWS_HOST_BYTES = 128 }; /* a region has at most 64 */

/* What follows the region in a host's name, such as "amazonaws.com". */
const char *aws_region_domain(const char *region);

/* Whether it is a host of Bedrock's own runtime, or a VPC endpoint of one. */
bool aws_host_is_bedrock(struct slice host);

/*
 * Why a workspace's connection cannot have this region at this provider; NULL: it can. Workspaces write that field, so
 * it selects among a bounded number of hosts, all of them Amazon's.
 */
const char *aws_region_objection(const struct provider_settings *provider, const char *region);

/*
 * The same for a credential that exists already: why no host would take its signature. An API key signs nothing, and
 * works at the provider's own host.
 */
static inline const char *aws_region_signing_objection(
	const struct provider_settings *provider, const struct credential_settings *credential)
{
	return credential_signs(credential) ? aws_region_objection(provider, credential->region) : NULL;
}

bool aws_region_has_own_host(const struct provider_settings *provider, const char *region);

/* Whether calls with `credential`, which may be NULL, go to another host than provider->host. */
static inline bool aws_region_moves_host(
	const struct provider_settings *provider, const struct credential_settings *credential)
{
	return provider->aws.host_follows_region && credential && aws_region_has_own_host(provider, credential->region);
}

/* Appends the name of the host that calls with `credential` go to, for a provider of any kind. */
void aws_region_add_host(
	const struct provider_settings *provider, const struct credential_settings *credential, struct text *text);

#endif
