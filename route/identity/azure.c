/* Azure Entra ID, in the order of azure-identity's DefaultAzureCredential: secret, workload identity, managed identity.
 */
#include "route/identity/source.h"

static const char *variable(struct signin *signin, const char *name)
{
	return signin_setting(signin, NULL, name);
}

static const char *client_id(struct signin *signin)
{
	return signin_setting(signin, signin->credential->identity.client_id, "AZURE_CLIENT_ID");
}

static const char *token_url(struct signin *signin, const char *tenant)
{
	const char *given = variable(signin, "AZURE_AUTHORITY_HOST");
	const char *authority = given ? given : "login.microsoftonline.com";

	return signin_print(signin, "%s%s/%s/oauth2/v2.0/token", strstr(authority, "://") ? "" : "https://",
		signin_without_slash(signin, authority), signin_encode(signin, tenant));
}

/* The caller adds the proof. */
static void ask_entra(struct signin *signin)
{
	const struct identity_settings *identity = &signin->credential->identity;
	const char *tenant = signin_setting(signin, identity->tenant_id, "AZURE_TENANT_ID");

	if (!tenant)
		signin_fail(signin, "the tenant is unknown (expected identity.tenant_id or AZURE_TENANT_ID)");
	if (!client_id(signin))
		signin_fail(signin, "the client is unknown (expected identity.client_id or AZURE_CLIENT_ID)");
	signin_ask(signin, "Entra ID", "POST", token_url(signin, tenant ? tenant : ""), signin_read_bearer);
	if (!signin->request.url.https && !signin_is_loopback(signin->request.url.host))
		signin_fail(signin, "AZURE_AUTHORITY_HOST would send the secret unencrypted (expected https)");
	signin_header(signin, "Accept", "application/json");
	signin_form(signin, "grant_type", "client_credentials");
	signin_form(signin, "scope", identity->scope);
	signin_form(signin, "client_id", client_id(signin));
}

static void ask_managed(struct signin *signin, const char *peer, const char *url, const char *version)
{
	struct slice resource = slice_of_string(signin->credential->identity.scope);
	const char *client = client_id(signin);

	if (slice_ends_with(resource, SLICE("/.default")))
		resource.size -= strlen("/.default");
	url = signin_print(signin, "%s%capi-version=%s&resource=%s%s%s", url, strchr(url, '?') ? '&' : '?', version,
		signin_encode(signin, signin_copy(signin, resource)), client ? "&client_id=" : "",
		client ? signin_encode(signin, client) : "");
	signin_ask(signin, peer, "GET", url, signin_read_bearer);
	signin_header(signin, "Metadata", "true");
	signin->request.direct = true;
}

static void unsupported(struct signin *signin, const char *name, const char *what)
{
	if (variable(signin, name))
		signin_fail(signin, "%s asks for %s, which the gateway does not support", name, what);
}

static void ask_instance(struct signin *signin)
{
	const char *given = variable(signin, "AZURE_POD_IDENTITY_AUTHORITY_HOST");
	const char *host = signin_without_slash(signin, given ? given : "http://169.254.169.254");

	unsupported(signin, "IMDS_ENDPOINT", "Azure Arc");
	unsupported(signin, "MSI_ENDPOINT", "Cloud Shell or Azure Machine Learning");
	if (!signin->credential->identity.metadata)
		signin_fail(signin,
			"no Azure credentials were found (expected AZURE_CLIENT_SECRET, AZURE_FEDERATED_TOKEN_FILE, "
			"IDENTITY_ENDPOINT with IDENTITY_HEADER, or identity.metadata: true)");
	ask_managed(signin, "Azure's metadata service", signin_print(signin, "%s/metadata/identity/oauth2/token", host),
		"2018-02-01");
}

static void begin_managed(struct signin *signin)
{
	const char *endpoint = variable(signin, "IDENTITY_ENDPOINT"), *header = variable(signin, "IDENTITY_HEADER");

	if (!endpoint || !header) {
		ask_instance(signin);
		return;
	}
	unsupported(signin, "IDENTITY_SERVER_THUMBPRINT", "Service Fabric");
	ask_managed(signin, "IDENTITY_ENDPOINT", endpoint, "2019-08-01");
	signin_header(signin, "X-IDENTITY-HEADER", header);
}

void azure_begin(struct signin *signin)
{
	const struct identity_settings *identity = &signin->credential->identity;
	const char *secret = signin_setting(signin, identity->client_secret, "AZURE_CLIENT_SECRET");
	const char *file = signin_setting(signin, identity->token_file, "AZURE_FEDERATED_TOKEN_FILE");

	if (secret && !identity->token_file) {
		ask_entra(signin);
		signin_form(signin, "client_secret", secret);
		return;
	}
	if (!identity->token_file) {
		unsupported(signin, "AZURE_CLIENT_CERTIFICATE_PATH", "a client certificate");
		unsupported(signin, "AZURE_PASSWORD", "a user's password");
	}
	if (!file) {
		begin_managed(signin);
		return;
	}
	ask_entra(signin);
	signin_form(signin, "client_assertion_type", "urn:ietf:params:oauth:client-assertion-type:jwt-bearer");
	signin_form(signin, "client_assertion", signin_file_line(signin, "the token file", file));
}
