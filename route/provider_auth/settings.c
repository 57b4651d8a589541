/* The settings that a token exchange depends on: see token_exchange.h. */
#include "route/provider_auth/token_exchange.h"

#include "route/settings/identity.h"

#define OWN(member) offsetof(struct credential_settings, member)

static const size_t own_texts[] = {
	OWN(api_key_file), OWN(access_key_id), OWN(secret_access_key), OWN(session_token), OWN(region)};
enum { OWN_TEXTS = countof(own_texts) };

static const char *const scopes[SOURCE_COUNT] = {
	[SOURCE_AZURE] = "https://cognitiveservices.azure.com/.default",
	[SOURCE_GOOGLE] = "https://www.googleapis.com/auth/cloud-platform",
};

static const char *default_scope(const struct provider_settings *provider, enum identity_source source)
{
	if (provider && source == SOURCE_AZURE &&
		slice_ends_with(slice_of_string(provider->host), SLICE(".services.ai.azure.com")))
		return "https://ai.azure.com/.default";
	return scopes[source];
}

struct credential_settings token_exchange_settings(
	const struct provider_settings *provider, const struct credential_settings *credential)
{
	struct credential_settings own = {.api_key_file = credential->api_key_file,
		.identity = credential->identity,
		.access_key_id = credential->access_key_id,
		.secret_access_key = credential->secret_access_key,
		.session_token = credential->session_token};

	own.identity.proxy_rules = NULL; /* whoever sends the requests has its own copy */
	if (own.identity.given && !own.identity.scope)
		own.identity.scope = (char *)(uintptr_t)default_scope(provider, own.identity.source);
	if (credential_has_aws_identity(credential))
		own.region = credential->region ? credential->region : (char *)(uintptr_t)provider->aws_region;
	return own;
}

/* Steps through its texts: the credential's own, then those in the identity's table. NULL: there are no more. */
static char **next_text(struct credential_settings *settings, unsigned *index)
{
	if (*index < OWN_TEXTS)
		return (char **)(void *)((char *)settings + own_texts[(*index)++]);
	while (*index < OWN_TEXTS + identity_schema.count) {
		const struct schema_field *field = &identity_schema.fields[(*index)++ - OWN_TEXTS];

		if (field->type == SCHEMA_STRING || field->type == SCHEMA_ANY)
			return (char **)(void *)((char *)&settings->identity + field->offset);
	}
	return NULL;
}

bool token_exchange_settings_equal(const struct credential_settings *a, const struct credential_settings *b)
{
	struct credential_settings one = *a, other = *b;
	unsigned i = 0, k = 0;

	for (char **text; (text = next_text(&one, &i));)
		if (!slice_equal(slice_of_string(*text), slice_of_string(*next_text(&other, &k))))
			return false;
	return a->identity.given == b->identity.given && a->identity.source == b->identity.source &&
	       a->identity.metadata == b->identity.metadata && a->identity.basic_auth == b->identity.basic_auth &&
	       a->identity.resource_is_default == b->identity.resource_is_default;
}

struct credential_settings token_exchange_settings_copy(
	const struct credential_settings *settings, struct config_memory *memory)
{
	struct credential_settings copy = *settings;
	unsigned i = 0;

	for (char **text; (text = next_text(&copy, &i));)
		if (*text)
			*text = config_copy(memory, slice_of_string(*text));
	return copy;
}
