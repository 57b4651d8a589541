/* Google's Application Default Credentials (AIP-4110): a file of one of four types, or the metadata server. */
#include "route/provider_auth/source.h"

#include "core/clock.h"
#include "core/json_write.h"
#include "core/kconfig.h"
#include "route/provider_auth/aws.h"
#include "route/provider_auth/rs256.h"

#define TOKEN_URL "https://oauth2.googleapis.com/token"
#define IAM_SCOPE "https://www.googleapis.com/auth/iam"

enum { TOKEN_LIFE_S = 3600, ESCAPED_BYTES = 6 };

/* What later steps need of the file, whose view does not last. */
struct google {
	const char *scope; /* of the first token, which may serve only to impersonate */
	const char *impersonation_url;
	struct slice delegates; /* JSON; NULL data: none */
	int64_t impersonation_s;
	struct {
		const char *url, *audience, *subject_type, *user_project;
		const char *subject_member; /* NULL: the subject token is plain text */
	} exchange;
};

static const char *required(struct token_exchange *exchange, json_ref object, const char *name)
{
	const char *value = token_exchange_member(exchange, object, name);

	if (!value)
		token_exchange_fail(exchange, "Google's credentials have no %s", name);
	return value ? value : "";
}

static const char *member_or(struct token_exchange *exchange, json_ref object, const char *name, const char *fallback)
{
	const char *value = token_exchange_member(exchange, object, name);

	return value ? value : fallback;
}

/* ---- impersonation ---- */

static void read_impersonated(struct token_exchange *exchange, struct slice body)
{
	if (!token_exchange_parse(exchange, "the response of Google's IAM", body))
		return;
	exchange->token.parts[TOKEN_KEY] = token_exchange_required(
		exchange, "accessToken", slice_of_string(token_exchange_member(exchange, 0, "accessToken")));
	token_exchange_expires_at(
		exchange, "expireTime", slice_of_string(token_exchange_member(exchange, 0, "expireTime")));
	token_exchange_finish(exchange);
}

static void impersonate(struct token_exchange *exchange, const struct google *google)
{
	struct slice scopes = slice_of_string(exchange->credential->identity.scope);
	struct text *json = &exchange->request.body;

	token_exchange_ask(exchange, "Google's IAM", "POST", google->impersonation_url, read_impersonated);
	token_exchange_header(exchange, "Content-Type", "application/json");
	token_exchange_header(exchange, "Authorization",
		token_exchange_print(exchange, "Bearer %s", exchange->token.parts[TOKEN_KEY]));
	text_char(json, '{');
	if (google->delegates.data)
		text_add(json_put(json, "delegates"), google->delegates);
	json_put_array(json, "scope");
	while (scopes.size)
		json_put_text(json, NULL, slice_cut(&scopes, ' '));
	text_char(json, ']');
	json_put_string(json, "lifetime", token_exchange_print(exchange, "%llds", (long long)google->impersonation_s));
	text_char(json, '}');
}

static void read_token(struct token_exchange *exchange, struct slice body)
{
	const struct google *google = exchange->progress;

	token_exchange_take_bearer(exchange, body);
	if (google->impersonation_url && !token_exchange_failed(exchange))
		impersonate(exchange, google);
	else
		token_exchange_finish(exchange);
}

static void plan_impersonation(struct token_exchange *exchange, json_ref file, const char *url)
{
	json_ref options = token_exchange_child(exchange, file, "service_account_impersonation");
	json_ref life = token_exchange_child(exchange, options, "token_lifetime_seconds");
	json_ref delegates = token_exchange_child(exchange, file, "delegates");
	struct google *google = exchange->progress;

	google->scope = IAM_SCOPE;
	google->impersonation_url = url;
	if (!json_is(exchange->json, life, JSON_INTEGER) ||
		!json_integer(exchange->json, life, &google->impersonation_s))
		google->impersonation_s = TOKEN_LIFE_S;
	if (json_is(exchange->json, delegates, JSON_ARRAY))
		google->delegates = json_raw(exchange->json, delegates);
}

/* ---- a service account's key, and a user ---- */

static const char *jwt_header(struct token_exchange *exchange, json_ref file)
{
	const char *key_id = token_exchange_member(exchange, file, "private_key_id");
	struct text json = token_exchange_text(exchange, 64 + ESCAPED_BYTES * slice_of_string(key_id).size);

	text_literal(&json, "{\"typ\":\"JWT\",\"alg\":\"RS256\"");
	if (key_id)
		json_put_string(&json, "kid", key_id);
	text_char(&json, '}');
	return token_exchange_base64(exchange, text_slice(&json), true);
}

static const char *jwt_claims(struct token_exchange *exchange, json_ref file)
{
	const char *email = required(exchange, file, "client_email"),
		   *scope = ((struct google *)exchange->progress)->scope;
	struct text json = token_exchange_text(exchange, 256 + ESCAPED_BYTES * (strlen(email) + strlen(scope)));

	text_char(&json, '{');
	json_put_u64(&json, "iat", exchange->wall_ns / NS_PER_S);
	json_put_u64(&json, "exp", exchange->wall_ns / NS_PER_S + TOKEN_LIFE_S);
	json_put_string(&json, "iss", email);
	json_put_string(&json, "aud", TOKEN_URL);
	json_put_string(&json, "scope", scope);
	text_char(&json, '}');
	return token_exchange_base64(exchange, text_slice(&json), true);
}

static void begin_service_account(struct token_exchange *exchange, json_ref file)
{
	const char *content =
		token_exchange_print(exchange, "%s.%s", jwt_header(exchange, file), jwt_claims(exchange, file));
	struct slice key = slice_of_string(required(exchange, file, "private_key"));
	unsigned char signature[RS256_BYTES_MAX];
	int bytes = CONFIG(TLS) ? rs256_sign(key, slice_of_string(content), signature) : -1;

	if (bytes < 0) {
		token_exchange_fail(
			exchange, CONFIG(TLS) ? "private_key cannot sign (expected RSA of 2048 to 4096 bits, in PEM)"
					      : "a service account's key needs CONFIG_TLS, which is not in this build");
		return;
	}
	token_exchange_ask(exchange, "Google's token endpoint", "POST",
		member_or(exchange, file, "token_uri", TOKEN_URL), read_token);
	token_exchange_form(exchange, "grant_type", "urn:ietf:params:oauth:grant-type:jwt-bearer");
	token_exchange_form(exchange, "assertion",
		token_exchange_print(exchange, "%s.%s", content,
			token_exchange_base64(exchange, slice_of(signature, (size_t)bytes), true)));
}

/* The token has the scopes that the user granted. */
static void begin_user(struct token_exchange *exchange, json_ref file)
{
	token_exchange_ask(exchange, "Google's token endpoint", "POST",
		member_or(exchange, file, "token_uri", TOKEN_URL), read_token);
	token_exchange_form(exchange, "grant_type", "refresh_token");
	token_exchange_form(exchange, "client_id", required(exchange, file, "client_id"));
	token_exchange_form(exchange, "client_secret", required(exchange, file, "client_secret"));
	token_exchange_form(exchange, "refresh_token", required(exchange, file, "refresh_token"));
}

/* ---- workload identity federation (AIP-4117) ---- */

/* google-auth percent-encodes this JSON before the form does so again. */
static const char *user_project_options(struct token_exchange *exchange, const char *project)
{
	struct text json = token_exchange_text(exchange, 32 + ESCAPED_BYTES * strlen(project));

	text_append(&json, "{\"userProject\": ", QUOTED(slice_of_string(project)), "}");
	return token_exchange_encode(exchange, json.data);
}

static void swap_subject_token(struct token_exchange *exchange, struct slice subject)
{
	const struct google *google = exchange->progress;

	if (google->exchange.subject_member &&
		token_exchange_parse(exchange, "the document of credential_source", subject))
		subject = slice_of_string(token_exchange_member(exchange, 0, google->exchange.subject_member));
	token_exchange_ask(exchange, "Google's STS", "POST", google->exchange.url, read_token);
	token_exchange_form(exchange, "grant_type", "urn:ietf:params:oauth:grant-type:token-exchange");
	token_exchange_form(exchange, "audience", google->exchange.audience);
	token_exchange_form(exchange, "scope", google->scope);
	token_exchange_form(exchange, "requested_token_type", "urn:ietf:params:oauth:token-type:access_token");
	token_exchange_form(
		exchange, "subject_token", token_exchange_line(exchange, "the token of credential_source", subject));
	token_exchange_form(exchange, "subject_token_type", google->exchange.subject_type);
	if (google->exchange.user_project)
		token_exchange_form(exchange, "options", user_project_options(exchange, google->exchange.user_project));
}

static void ask_for_subject(struct token_exchange *exchange, json_ref source)
{
	json_ref headers = token_exchange_child(exchange, source, "headers");

	token_exchange_ask(exchange, "credential_source", "GET", required(exchange, source, "url"), swap_subject_token);
	if (!json_is(exchange->json, headers, JSON_OBJECT))
		return;
	for (json_ref value = json_first(exchange->json, headers); value != JSON_NONE;
		value = json_next(exchange->json, value)) {
		const char *name = token_exchange_copy(exchange, json_key(exchange->json, value));

		if (check_name(slice_of_string(name)))
			token_exchange_header(exchange, name, token_exchange_member(exchange, headers, name));
		else
			token_exchange_fail(exchange,
				"a name in credential_source.headers is invalid (expected " EXPECTED_NAME ")");
	}
}

/* The file's addresses are not used: the keys are found as for Bedrock. */
static void swap_aws_identity(struct token_exchange *exchange)
{
	const char *proof = aws_prove_identity(exchange, ((struct google *)exchange->progress)->exchange.audience);

	swap_subject_token(exchange, slice_of_string(token_exchange_encode(exchange, proof)));
}

static void unsupported(struct token_exchange *exchange, json_ref object, const char *name)
{
	if (token_exchange_child(exchange, object, name) != JSON_NONE)
		token_exchange_fail(
			exchange, "Google's external_account has %s, which the gateway does not support", name);
}

static void begin_external(struct token_exchange *exchange, json_ref file)
{
	json_ref source = token_exchange_child(exchange, file, "credential_source"),
		 format = token_exchange_child(exchange, source, "format");
	const char *url = token_exchange_member(exchange, file, "service_account_impersonation_url");
	const char *path = token_exchange_member(exchange, source, "file");
	bool at_aws = strcmp(member_or(exchange, source, "environment_id", ""), "aws1") == 0;
	struct google *google = exchange->progress;

	unsupported(exchange, source, "executable");
	if (!at_aws)
		unsupported(exchange, source, "environment_id");
	unsupported(exchange, source, "certificate");
	unsupported(exchange, file, "client_secret");
	if (url && google->impersonation_url)
		token_exchange_fail(exchange, "Google's credentials impersonate twice (expected one service account)");
	if (url)
		plan_impersonation(exchange, file, url);
	google->exchange.url = member_or(exchange, file, "token_url", "https://sts.googleapis.com/v1/token");
	google->exchange.audience = required(exchange, file, "audience");
	google->exchange.subject_type = required(exchange, file, "subject_token_type");
	google->exchange.user_project = token_exchange_member(exchange, file, "workforce_pool_user_project");
	if (strcmp(member_or(exchange, format, "type", "text"), "json") == 0)
		google->exchange.subject_member = required(exchange, format, "subject_token_field_name");
	if (at_aws)
		aws_find_keys(exchange, swap_aws_identity);
	else if (path)
		swap_subject_token(exchange, token_exchange_file(exchange, "credential_source.file", path));
	else
		ask_for_subject(exchange, source);
}

/* ---- finding the credentials ---- */

static void begin_type(struct token_exchange *exchange, json_ref file)
{
	static const struct {
		const char *type;
		void (*begin)(struct token_exchange *exchange, json_ref file);
	} types[] = {
		{"service_account", begin_service_account},
		{"authorized_user", begin_user},
		{"external_account", begin_external},
	};
	const char *type = required(exchange, file, "type");

	for (size_t i = 0; i < countof(types); i++) {
		if (strcmp(type, types[i].type) == 0) {
			types[i].begin(exchange, file);
			return;
		}
	}
	token_exchange_fail(exchange, "Google's credentials have the type %s, which the gateway does not support",
		check_name(slice_of_string(type)) ? type : "?");
}

static void take_quota_project(struct token_exchange *exchange, const char *of_file)
{
	const char *project = token_exchange_setting(exchange, NULL, "GOOGLE_CLOUD_QUOTA_PROJECT");

	if (project || of_file)
		exchange->token.parts[TOKEN_QUOTA_PROJECT] = token_exchange_line(
			exchange, "the quota project", slice_of_string(project ? project : of_file));
}

static void begin_document(struct token_exchange *exchange, const char *what, struct slice document)
{
	if (!token_exchange_parse(exchange, what, document))
		return;
	take_quota_project(exchange, token_exchange_member(exchange, 0, "quota_project_id"));
	if (strcmp(member_or(exchange, 0, "universe_domain", "googleapis.com"), "googleapis.com") != 0)
		token_exchange_fail(
			exchange, "Google's credentials have another universe_domain (expected googleapis.com)");
	if (strcmp(required(exchange, 0, "type"), "impersonated_service_account") != 0) {
		begin_type(exchange, 0);
		return;
	}
	plan_impersonation(exchange, 0, required(exchange, 0, "service_account_impersonation_url"));
	begin_type(exchange, token_exchange_child(exchange, 0, "source_credentials"));
}

/* The settings hold a map as JSON, and a string as a JSON string. */
static void begin_inline(struct token_exchange *exchange, struct slice json)
{
	if (token_exchange_try_parse(exchange, json) && json_type(exchange->json, 0) == JSON_STRING)
		json = slice_of_string(token_exchange_copy(exchange, json_string(exchange->json, 0)));
	begin_document(exchange, "identity.credentials_json", json);
}

static void ask_metadata(struct token_exchange *exchange)
{
	const struct identity_settings *identity = &exchange->credential->identity;
	const char *host = token_exchange_setting(
		exchange, token_exchange_setting(exchange, NULL, "GCE_METADATA_HOST"), "GCE_METADATA_ROOT");
	char *scopes = token_exchange_copy(exchange, slice_of_string(identity->scope));

	if (!identity->metadata)
		token_exchange_fail(exchange,
			"no Google credentials were found (expected GOOGLE_APPLICATION_CREDENTIALS, gcloud's "
			"application default credentials, or identity.metadata: true)");
	for (char *space = scopes; (space = strchr(space, ' '));)
		*space = ',';
	take_quota_project(exchange, NULL);
	token_exchange_ask(exchange, "Google's metadata server", "GET",
		token_exchange_print(exchange,
			"http://%s/computeMetadata/v1/instance/service-accounts/default/token?scopes=%s",
			host ? host : "metadata.google.internal", token_exchange_encode(exchange, scopes)),
		token_exchange_read_bearer);
	token_exchange_header(exchange, "Metadata-Flavor", "Google");
	exchange->request.direct = true;
}

static const char *gcloud_path(struct token_exchange *exchange)
{
	const char *own = token_exchange_setting(exchange, NULL, "CLOUDSDK_CONFIG");
	const char *folder = own ? own : token_exchange_in_home(exchange, ".config/gcloud");

	return folder ? token_exchange_print(exchange, "%s/application_default_credentials.json", folder) : NULL;
}

static void begin_file(struct token_exchange *exchange, const char *own)
{
	const char *what = own ? "identity.credentials_file" : "GOOGLE_APPLICATION_CREDENTIALS";
	const char *named = token_exchange_setting(exchange, own, what), *path = named ? named : gcloud_path(exchange);
	struct slice document = token_exchange_file(exchange, named ? what : NULL, path);

	if (document.data)
		begin_document(exchange, path, document);
	else
		ask_metadata(exchange);
}

void google_begin(struct token_exchange *exchange)
{
	const struct identity_settings *identity = &exchange->credential->identity;
	struct google *google = config_alloc(&exchange->memory, 1, sizeof(*google));

	if (!google)
		return;
	google->scope = identity->scope;
	exchange->progress = google;
	if (identity->credentials_json)
		begin_inline(exchange, slice_of_string(identity->credentials_json));
	else
		begin_file(exchange, identity->credentials_file);
}
