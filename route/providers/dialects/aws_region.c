/* See aws_region.h. Regions and domains are those of partitions.json in botocore 1.45.8, without the isolated clouds.
 */
#include "route/providers/dialects/aws_region.h"

static const char *const known_regions[] = {"af-south-1", "ap-east-1", "ap-east-2", "ap-northeast-1", "ap-northeast-2",
	"ap-northeast-3", "ap-south-1", "ap-south-2", "ap-southeast-1", "ap-southeast-2", "ap-southeast-3",
	"ap-southeast-4", "ap-southeast-5", "ap-southeast-6", "ap-southeast-7", "ca-central-1", "ca-west-1",
	"cn-north-1", "cn-northwest-1", "eu-central-1", "eu-central-2", "eu-north-1", "eu-south-1", "eu-south-2",
	"eu-west-1", "eu-west-2", "eu-west-3", "eusc-de-east-1", "il-central-1", "me-central-1", "me-south-1",
	"me-west-1", "mx-central-1", "sa-east-1", "sa-west-1", "us-east-1", "us-east-2", "us-gov-east-1",
	"us-gov-west-1", "us-west-1", "us-west-2", NULL};

const char *aws_region_domain(const char *region)
{
	struct slice name = slice_of_string(region);

	if (slice_starts_with(name, SLICE("cn-")))
		return "amazonaws.com.cn";
	return slice_starts_with(name, SLICE("eusc-")) ? "amazonaws.eu" : "amazonaws.com";
}

/* Customers' own servers have names in these domains too, such as those behind API Gateway. */
bool aws_host_is_bedrock(struct slice host)
{
	static const char *const domains[] = {"amazonaws.com", "amazonaws.com.cn", "amazonaws.eu", "api.aws", NULL};
	bool names_service = false;

	for (struct slice rest = slice_strip(host, "."); rest.size;) {
		struct slice label = slice_cut(&rest, '.');

		names_service |= slice_equal_nocase(label, SLICE("bedrock-runtime")) ||
				 slice_equal_nocase(label, SLICE("bedrock-runtime-fips"));
		for (const char *const *domain = domains; names_service && *domain; domain++)
			if (slice_equal_nocase(rest, slice_of_string(*domain)))
				return true;
	}
	return false;
}

static bool is_configured(const struct provider_settings *provider, const char *region)
{
	for (unsigned i = 0; i < provider->credential_count; i++) {
		const struct credential_settings *credential = &provider->credentials[i];

		if (credential->region && strcmp(credential->region, region) == 0)
			return true;
	}
	return false;
}

/*
 * A connection may name the region of any of the provider's credentials, and any other public one unless the provider
 * has a `region` for residency.
 */
const char *aws_region_objection(const struct provider_settings *provider, const char *region)
{
	if (!region || !provider->aws_region || strcmp(region, provider->aws_region) == 0)
		return NULL;
	if (!provider->aws.host_follows_region)
		return "the provider's base_url serves one region";
	if (is_configured(provider, region))
		return NULL;
	if (provider->region) /* the operator has promised workspaces with a residency where its calls go */
		return "the provider has a region for residency, and none of its credentials has this AWS region";
	if (slice_is_among(slice_of_string(region), known_regions))
		return NULL;
	return "the gateway does not know this AWS region, and no credential of the provider has it";
}

bool aws_region_has_own_host(const struct provider_settings *provider, const char *region)
{
	return region && strcmp(region, provider->aws_region) != 0 && !aws_region_objection(provider, region);
}

void aws_region_add_host(
	const struct provider_settings *provider, const struct credential_settings *credential, struct text *text)
{
	if (!aws_region_moves_host(provider, credential)) {
		text_string(text, provider->host);
		return;
	}
	text_add(text, slice_of(provider->host, strcspn(provider->host, ".") + 1)); /* the service */
	text_append(text, credential->region, ".");
	text_string(text, slice_ends_with(slice_of_string(provider->host), SLICE(".api.aws"))
				  ? "api.aws"
				  : aws_region_domain(credential->region));
}
