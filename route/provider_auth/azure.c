/* Entra ID, in the order of azure-identity's DefaultAzureCredential: secret, workload identity, managed identity. */
#include "route/provider_auth/source.h"

static const char *client_id(struct token_exchange *exchange)
{
	return token_exchange_setting(exchange, exchange->credential->identity.client_id, "AZURE_CLIENT_ID");
}

static const char *token_url(struct token_exchange *exchange, const char *tenant)
{
	const char *given = token_exchange_variable(exchange, "AZURE_AUTHORITY_HOST");
	const char *authority = given ? given : "login.microsoftonline.com";

	return token_exchange_print(exchange, "%s%s/%s/oauth2/v2.0/token", strstr(authority, "://") ? "" : "https://",
		token_exchange_without_slash(exchange, authority), token_exchange_encode(exchange, tenant));
}

/* The caller adds the proof. */
static void ask_entra(struct token_exchange *exchange)
{
	const struct identity_settings *identity = &exchange->credential->identity;
	const char *tenant = token_exchange_setting(exchange, identity->tenant_id, "AZURE_TENANT_ID");

	if (!tenant)
		token_exchange_fail(exchange, "the tenant is unknown (expected identity.tenant_id or AZURE_TENANT_ID)");
	if (!client_id(exchange))
		token_exchange_fail(exchange, "the client is unknown (expected identity.client_id or AZURE_CLIENT_ID)");
	token_exchange_ask(
		exchange, "Entra ID", "POST", token_url(exchange, tenant ? tenant : ""), token_exchange_read_bearer);
	if (!exchange->request.url.https && !token_exchange_is_loopback(exchange->request.url.host))
		token_exchange_fail(
			exchange, "AZURE_AUTHORITY_HOST would send the secret unencrypted (expected https)");
	token_exchange_header(exchange, "Accept", "application/json");
	token_exchange_form(exchange, "grant_type", "client_credentials");
	token_exchange_form(exchange, "scope", identity->scope);
	token_exchange_form(exchange, "client_id", client_id(exchange));
}

static void ask_managed(struct token_exchange *exchange, const char *peer, const char *url, const char *version)
{
	struct slice resource = slice_of_string(exchange->credential->identity.scope);
	const char *client = client_id(exchange);

	if (slice_ends_with(resource, SLICE("/.default")))
		resource.size -= strlen("/.default");
	url = token_exchange_print(exchange, "%s%capi-version=%s&resource=%s%s%s", url, strchr(url, '?') ? '&' : '?',
		version, token_exchange_encode(exchange, token_exchange_copy(exchange, resource)),
		client ? "&client_id=" : "", client ? token_exchange_encode(exchange, client) : "");
	token_exchange_ask(exchange, peer, "GET", url, token_exchange_read_bearer);
	token_exchange_header(exchange, "Metadata", "true");
	exchange->request.direct = true;
}

static void unsupported(struct token_exchange *exchange, const char *name, const char *what)
{
	if (token_exchange_variable(exchange, name))
		token_exchange_fail(exchange, "%s asks for %s, which the gateway does not support", name, what);
}

static void ask_instance(struct token_exchange *exchange)
{
	const char *given = token_exchange_variable(exchange, "AZURE_POD_IDENTITY_AUTHORITY_HOST");
	const char *host = token_exchange_without_slash(exchange, given ? given : "http://169.254.169.254");

	unsupported(exchange, "IMDS_ENDPOINT", "Azure Arc");
	unsupported(exchange, "MSI_ENDPOINT", "Cloud Shell or Azure Machine Learning");
	if (!exchange->credential->identity.metadata)
		token_exchange_fail(exchange,
			"no Azure credentials were found (expected AZURE_CLIENT_SECRET, AZURE_FEDERATED_TOKEN_FILE, "
			"IDENTITY_ENDPOINT with IDENTITY_HEADER, or identity.metadata: true)");
	ask_managed(exchange, "Azure's metadata service",
		token_exchange_print(exchange, "%s/metadata/identity/oauth2/token", host), "2018-02-01");
}

static void begin_managed(struct token_exchange *exchange)
{
	const char *endpoint = token_exchange_variable(exchange, "IDENTITY_ENDPOINT"),
		   *header = token_exchange_variable(exchange, "IDENTITY_HEADER");

	if (!endpoint || !header) {
		ask_instance(exchange);
		return;
	}
	unsupported(exchange, "IDENTITY_SERVER_THUMBPRINT", "Service Fabric");
	ask_managed(exchange, "IDENTITY_ENDPOINT", endpoint, "2019-08-01");
	token_exchange_header(exchange, "X-IDENTITY-HEADER", header);
}

void azure_begin(struct token_exchange *exchange)
{
	const struct identity_settings *identity = &exchange->credential->identity;
	const char *secret = token_exchange_setting(exchange, identity->client_secret, "AZURE_CLIENT_SECRET");
	const char *file = token_exchange_setting(exchange, identity->token_file, "AZURE_FEDERATED_TOKEN_FILE");

	if (secret && !identity->token_file) {
		ask_entra(exchange);
		token_exchange_form(exchange, "client_secret", secret);
		return;
	}
	if (!identity->token_file) {
		unsupported(exchange, "AZURE_CLIENT_CERTIFICATE_PATH", "a client certificate");
		unsupported(exchange, "AZURE_PASSWORD", "a user's password");
	}
	if (!file) {
		begin_managed(exchange);
		return;
	}
	ask_entra(exchange);
	token_exchange_form(
		exchange, "client_assertion_type", "urn:ietf:params:oauth:client-assertion-type:jwt-bearer");
	token_exchange_form(exchange, "client_assertion", token_exchange_file_line(exchange, "the token file", file));
}
