/*
 * How an entry signs in at AWS, Azure and Google. Its settings wait in the draft's member `cloud` under LiteLLM's
 * names, because which of them count depends on the service and on the others. LiteLLM's order decides.
 */
#include "tools/tollgate/litellm/internal.h"
#include "tools/tollgate/litellm/services.h"

#define IDENTITY "credentials.identity."
#define VARIABLES(...) ((const char *const[]){__VA_ARGS__, NULL})

const struct mapping cloud_parameters[] = {
	{"vertex_credentials", AS_IS, .to = "cloud."},
	{"vertex_project vertex_location vertex_ai_project vertex_ai_location aws_role_name aws_session_name "
	 "aws_external_id aws_profile_name aws_web_identity_token azure_ad_token azure_scope tenant_id client_id "
	 "client_secret",
		AS_TEXT, .to = "cloud."},
	{"workspace_id aws_workspace_id anthropic_workspace_id anthropic-workspace-id", AS_TEXT,
		.to = "cloud.workspace_id"},
	{"enable_azure_ad_token_refresh", AS_BOOLEAN, .to = "cloud."},
	{"aws_sts_endpoint", NO_EQUIVALENT, .to = "set AWS_ENDPOINT_URL_STS"},
	{"azure_username azure_password", NO_EQUIVALENT, .to = "sign in with a client secret or a workload identity"},
	{0},
};

static struct item *take(struct item *draft, const char *name)
{
	return item_remove(item_member(draft, "cloud"), name);
}

static void put(struct adapter *a, struct item *draft, const char *path, struct item *value)
{
	if (!value)
		return;
	item_set(a, draft, path, value);
	adapt_note(value->origin, ADAPT_UNDERSTOOD, path);
}

static void leave_out(struct item *value, const char *why)
{
	if (value)
		adapt_note(value->origin, ADAPT_LEFT_OUT, why);
}

/* A metadata service is asked only where the configuration says so, so the user is told how to say it. */
static void name_metadata(struct adapter *a, struct item *draft)
{
	adapt_note(item_find(draft->origin, "litellm_params.model"), ADAPT_CHANGED,
		adapt_format(a,
			"it signs in with the environment's %s identity; for that of the instance's metadata service, "
			"translate the file and add identity.metadata: true",
			item_text(draft, IDENTITY "source")));
}

/* LiteLLM names a token as oidc/SOURCE/REST. Only a file stays fresh without LiteLLM. NULL: it is no file. */
static struct item *token_file(struct adapter *a, struct item *token)
{
	const char *value = token ? input_value(a, token->text) : NULL;

	if (value && globs_match("oidc/file/?*", value))
		return item_string(a, value + strlen("oidc/file/"), token->origin);
	if (value && globs_match("oidc/env_path/?*", value))
		return item_string(a, adapt_format(a, "${%s}", value + strlen("oidc/env_path/")), token->origin);
	return value && value[0] == '/' ? token : NULL;
}

/* ---- AWS ---- */

static void remove_aws_keys(struct item *draft, const char *why)
{
	for (const char *const *name = VARIABLES("access_key_id", "secret_access_key", "session_token"); *name; name++)
		leave_out(item_remove(item_member(draft, "credentials"), *name), why);
}

static void assume_role(struct adapter *a, struct item *draft)
{
	struct item *token = take(draft, "aws_web_identity_token"), *file = token_file(a, token);

	put(a, draft, IDENTITY "role_arn", take(draft, "aws_role_name"));
	put(a, draft, IDENTITY "session_name", take(draft, "aws_session_name"));
	put(a, draft, IDENTITY "token_file", file);
	if (file) {
		remove_aws_keys(draft, "the web identity token signs in");
		return;
	}
	leave_out(token, "only a token in a file is read (write oidc/file/PATH or oidc/env_path/VARIABLE)");
	put(a, draft, IDENTITY "external_id", take(draft, "aws_external_id"));
	if (!item_find(draft, "credentials.access_key_id"))
		name_metadata(a, draft);
}

static void take_aws_keys(struct adapter *a, struct item *draft)
{
	draft_default(a, draft, "credentials.access_key_id", "${AWS_ACCESS_KEY_ID}");
	draft_default(a, draft, "credentials.secret_access_key", "${AWS_SECRET_ACCESS_KEY}");
	draft_default(a, draft, "credentials.session_token", input_first_set(a, VARIABLES("AWS_SESSION_TOKEN")));
}

/* LiteLLM skips a setting whose variable is unset, and signs in with the keys. Here it would turn the provider off. */
static void skip_unset_beside_keys(struct adapter *a, struct item *draft)
{
	const struct item *key = item_find(draft, "credentials.access_key_id");

	if (!input_value(a, key ? key->text : "${AWS_ACCESS_KEY_ID}"))
		return;
	for (const char *const *name = VARIABLES("aws_role_name", "aws_profile_name", "aws_session_name",
		     "aws_external_id", "aws_web_identity_token");
		*name; name++) {
		const struct item *setting = item_member(item_member(draft, "cloud"), *name);

		if (setting && !input_value(a, setting->text))
			leave_out(take(draft, *name), "its variable is unset");
	}
}

static void complete_aws(struct adapter *a, const struct service *service, struct item *draft)
{
	const char *region = input_first_set(a, VARIABLES("AWS_REGION_NAME", "AWS_REGION", "AWS_DEFAULT_REGION"));
	bool has_keys = item_find(draft, "credentials.access_key_id") != NULL;
	bool has_role = item_find(draft, "cloud.aws_role_name"),
	     has_profile = item_find(draft, "cloud.aws_profile_name");

	draft_default(a, draft, "credentials.region", region ? region : "us-west-2"); /* LiteLLM's default */
	if (!has_keys)
		draft_default(a, draft, "credentials.api_key", input_first_set(a, service->keys));
	if (item_find(draft, "credentials.api_key") || (has_keys && !has_role && !has_profile))
		return;
	if (!has_role && !has_profile && input_first_set(a, VARIABLES("AWS_ACCESS_KEY_ID"))) {
		take_aws_keys(a, draft);
		return;
	}
	draft_default(a, draft, IDENTITY "source", "aws");
	if (has_role) {
		assume_role(a, draft);
	} else if (has_profile) {
		put(a, draft, IDENTITY "profile", take(draft, "aws_profile_name"));
		remove_aws_keys(draft, "the profile signs in");
	} else {
		name_metadata(a, draft);
	}
}

/* A signature must name the region of the host. */
static void find_mantle_region(struct adapter *a, struct item *draft)
{
	const char *url = input_value(a, item_text(draft, "providers.base_url"));
	const char *region = input_first_set(a, VARIABLES("BEDROCK_MANTLE_REGION", "AWS_REGION_NAME", "AWS_REGION"));

	if (url && globs_match("https://bedrock-mantle.*.api.aws*", url)) {
		region = strchr(url, '.') + 1;
		region = adapt_format(a, "%.*s", (int)strcspn(region, "."), region);
	}
	draft_default(a, draft, "credentials.region", region ? region : "us-east-1"); /* LiteLLM's default */
}

static void name_workspace(struct adapter *a, struct item *draft)
{
	static const char header[] = "providers.headers.anthropic-workspace-id";
	const char *variable = input_first_set(a, VARIABLES("ANTHROPIC_AWS_WORKSPACE_ID", "ANTHROPIC_WORKSPACE_ID"));

	put(a, draft, header, take(draft, "workspace_id"));
	draft_default(a, draft, header, variable ? variable : "${ANTHROPIC_AWS_WORKSPACE_ID}");
}

/* ---- Azure ---- */

bool clouds_is_azure(const struct service *service)
{
	return globs_match("azure*", service->names[0]);
}

static bool wants_entra(struct adapter *a, const struct item *draft)
{
	return item_find(draft, "cloud.azure_ad_token") || item_find(draft, "cloud.client_id") ||
	       item_find(draft, "cloud.client_secret") ||
	       strcmp(item_text(draft, "cloud.enable_azure_ad_token_refresh"), "true") == 0 ||
	       (input_first_set(a, VARIABLES("AZURE_TENANT_ID")) && input_first_set(a, VARIABLES("AZURE_CLIENT_ID")));
}

static void complete_azure(struct adapter *a, const struct service *service, struct item *draft)
{
	struct item *token, *file;

	if (strcmp(service->kind, "anthropic") == 0) /* it would be sent as Anthropic's version */
		leave_out(item_remove(item_member(draft, "providers"), "api_version"), "Claude at Azure needs none");
	draft_default(a, draft, "credentials.api_key", input_first_set(a, service->keys));
	if (item_find(draft, "credentials.api_key") || !wants_entra(a, draft)) {
		draft_default(a, draft, "credentials.api_key", adapt_format(a, "${%s}", service->keys[0]));
		return;
	}
	draft_default(a, draft, IDENTITY "source", "azure");
	put(a, draft, IDENTITY "tenant_id", take(draft, "tenant_id"));
	put(a, draft, IDENTITY "client_id", take(draft, "client_id"));
	put(a, draft, IDENTITY "client_secret", take(draft, "client_secret"));
	put(a, draft, IDENTITY "scope", take(draft, "azure_scope"));
	if (item_find(draft, IDENTITY "client_secret"))
		return;
	token = take(draft, "azure_ad_token");
	file = token_file(a, token);
	put(a, draft, IDENTITY "token_file", file);
	if (file)
		return;
	if (token && globs_match("oidc/azure/*", token->text))
		adapt_note(token->origin, ADAPT_UNDERSTOOD, "credentials.identity, with AZURE_FEDERATED_TOKEN_FILE");
	else
		leave_out(token, "the gateway gets its own tokens, with tenant_id, client_id and client_secret or with "
				 "Azure's variables");
	name_metadata(a, draft);
}

/* ---- Google ---- */

static void take_google_credentials(struct adapter *a, struct item *draft)
{
	const char *variable = input_first_set(a, VARIABLES("VERTEXAI_CREDENTIALS")), *value;
	struct item *given = take(draft, "vertex_credentials");

	if (!given && variable)
		given = item_string(a, variable, NULL);
	if (!given) {
		name_metadata(a, draft);
		return;
	}
	value = input_value(a, given->text);
	if (given->kind == CONFIG_MAP || (value && value[strspn(value, " \t\r\n")] == '{')) {
		put(a, draft, IDENTITY "credentials_json", given);
		return;
	}
	put(a, draft, IDENTITY "credentials_file", given);
	if (!value)
		adapt_note(given->origin, ADAPT_CHANGED,
			IDENTITY
			"credentials_file, since the variable is unset; if it holds JSON, write credentials_json");
}

static void complete_vertex(struct adapter *a, struct item *draft)
{
	const char *project =
		input_first_set(a, VARIABLES("VERTEXAI_PROJECT", "VERTEX_PROJECT", "GOOGLE_CLOUD_PROJECT"));
	const char *location = input_first_set(a, VARIABLES("VERTEXAI_LOCATION", "VERTEX_LOCATION"));
	struct item *base = item_find(draft, "providers.base_url");
	const char *url = base ? input_value(a, base->text) : NULL, *path = url ? strstr(url, "/projects/") : NULL;

	if (path)
		base->text = adapt_format(a, "%.*s", (int)(path - url), url);
	put(a, draft, "providers.project", take(draft, "vertex_ai_project"));
	put(a, draft, "providers.project", take(draft, "vertex_project"));
	put(a, draft, "providers.location", take(draft, "vertex_ai_location"));
	put(a, draft, "providers.location", take(draft, "vertex_location"));
	draft_default(a, draft, "providers.project", project ? project : "${VERTEXAI_PROJECT}");
	draft_default(a, draft, "providers.location", location ? location : "us-central1"); /* LiteLLM's default */
	leave_out(item_remove(item_member(draft, "credentials"), "api_key"), "Vertex takes Google's credentials");
	draft_default(a, draft, IDENTITY "source", "google");
	take_google_credentials(a, draft);
}

/* A setting for all entries is accounted for by the entries that use it. */
static void name_unused(struct adapter *a, const struct service *service, struct item *draft)
{
	EACH (setting, item_remove(draft, "cloud")) {
		const struct item *for_all = item_member(item_member(a->shared, "cloud"), setting->name);

		if (!for_all || for_all->origin != setting->origin)
			leave_out(setting, adapt_format(a, "%s signs in without it here", service->names[0]));
		else if (globs_match("cloud.*", setting->origin->note))
			adapt_note(setting->origin, ADAPT_UNDERSTOOD, "for the providers of that cloud");
	}
}

bool clouds_complete(struct adapter *a, const struct service *service, struct item *draft)
{
	bool at_aws = globs_match("bedrock bedrock_mantle anthropic_aws", service->kind);

	if (strcmp(service->kind, "bedrock_mantle") == 0)
		find_mantle_region(a, draft);
	if (strcmp(service->kind, "anthropic_aws") == 0)
		name_workspace(a, draft);
	if (at_aws) {
		skip_unset_beside_keys(a, draft);
		complete_aws(a, service, draft);
	} else if (clouds_is_azure(service)) {
		complete_azure(a, service, draft);
	} else if (strcmp(service->kind, "vertex") == 0) {
		complete_vertex(a, draft);
	}
	name_unused(a, service, draft);
	return at_aws || clouds_is_azure(service) || strcmp(service->kind, "vertex") == 0;
}
