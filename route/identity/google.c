/* Google's Application Default Credentials (AIP-4110): a file of one of four types, or the metadata server. */
#include "route/identity/source.h"

#include "core/clock.h"
#include "core/json_write.h"
#include "core/kconfig.h"
#include "route/identity/rs256.h"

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

static const char *required(struct signin *signin, json_ref object, const char *name)
{
	const char *value = signin_member(signin, object, name);

	if (!value)
		signin_fail(signin, "Google's credentials have no %s", name);
	return value ? value : "";
}

static const char *member_or(struct signin *signin, json_ref object, const char *name, const char *fallback)
{
	const char *value = signin_member(signin, object, name);

	return value ? value : fallback;
}

/* ---- impersonation ---- */

static void read_impersonated(struct signin *signin, struct slice body)
{
	if (!signin_parse(signin, "the response of Google's IAM", body))
		return;
	signin->token.parts[TOKEN_KEY] =
		signin_required(signin, "accessToken", slice_of_string(signin_member(signin, 0, "accessToken")));
	signin_expires_at(signin, "expireTime", slice_of_string(signin_member(signin, 0, "expireTime")));
	signin_finish(signin);
}

static void impersonate(struct signin *signin, const struct google *google)
{
	struct slice scopes = slice_of_string(signin->credential->identity.scope);
	struct text *json = &signin->request.body;

	signin_ask(signin, "Google's IAM", "POST", google->impersonation_url, read_impersonated);
	signin_header(signin, "Content-Type", "application/json");
	signin_header(signin, "Authorization", signin_print(signin, "Bearer %s", signin->token.parts[TOKEN_KEY]));
	text_char(json, '{');
	if (google->delegates.data)
		text_add(json_put(json, "delegates"), google->delegates);
	json_put_array(json, "scope");
	while (scopes.size)
		json_put_text(json, NULL, slice_cut(&scopes, ' '));
	text_char(json, ']');
	json_put_string(json, "lifetime", signin_print(signin, "%llds", (long long)google->impersonation_s));
	text_char(json, '}');
}

static void read_token(struct signin *signin, struct slice body)
{
	const struct google *google = signin->progress;

	signin_take_bearer(signin, body);
	if (google->impersonation_url && !signin_failed(signin))
		impersonate(signin, google);
	else
		signin_finish(signin);
}

static void plan_impersonation(struct signin *signin, json_ref file, const char *url)
{
	json_ref options = signin_child(signin, file, "service_account_impersonation");
	json_ref life = signin_child(signin, options, "token_lifetime_seconds");
	json_ref delegates = signin_child(signin, file, "delegates");
	struct google *google = signin->progress;

	google->scope = IAM_SCOPE;
	google->impersonation_url = url;
	if (!json_is(signin->json, life, JSON_INTEGER) || !json_integer(signin->json, life, &google->impersonation_s))
		google->impersonation_s = TOKEN_LIFE_S;
	if (json_is(signin->json, delegates, JSON_ARRAY))
		google->delegates = json_raw(signin->json, delegates);
}

/* ---- a service account's key, and a user ---- */

static const char *jwt_header(struct signin *signin, json_ref file)
{
	const char *key_id = signin_member(signin, file, "private_key_id");
	struct text json = signin_text(signin, 64 + ESCAPED_BYTES * slice_of_string(key_id).size);

	text_literal(&json, "{\"typ\":\"JWT\",\"alg\":\"RS256\"");
	if (key_id)
		json_put_string(&json, "kid", key_id);
	text_char(&json, '}');
	return signin_base64(signin, text_slice(&json), true);
}

static const char *jwt_claims(struct signin *signin, json_ref file)
{
	const char *email = required(signin, file, "client_email"), *scope = ((struct google *)signin->progress)->scope;
	struct text json = signin_text(signin, 256 + ESCAPED_BYTES * (strlen(email) + strlen(scope)));

	text_char(&json, '{');
	json_put_u64(&json, "iat", signin->wall_ns / NS_PER_S);
	json_put_u64(&json, "exp", signin->wall_ns / NS_PER_S + TOKEN_LIFE_S);
	json_put_string(&json, "iss", email);
	json_put_string(&json, "aud", TOKEN_URL);
	json_put_string(&json, "scope", scope);
	text_char(&json, '}');
	return signin_base64(signin, text_slice(&json), true);
}

static void begin_service_account(struct signin *signin, json_ref file)
{
	const char *content = signin_print(signin, "%s.%s", jwt_header(signin, file), jwt_claims(signin, file));
	struct slice key = slice_of_string(required(signin, file, "private_key"));
	unsigned char signature[RS256_BYTES_MAX];
	int bytes = CONFIG(TLS) ? rs256_sign(key, slice_of_string(content), signature) : -1;

	if (bytes < 0) {
		signin_fail(signin, CONFIG(TLS)
					    ? "private_key cannot sign (expected RSA of 2048 to 4096 bits, in PEM)"
					    : "a service account's key needs CONFIG_TLS, which is not in this build");
		return;
	}
	signin_ask(
		signin, "Google's token endpoint", "POST", member_or(signin, file, "token_uri", TOKEN_URL), read_token);
	signin_form(signin, "grant_type", "urn:ietf:params:oauth:grant-type:jwt-bearer");
	signin_form(signin, "assertion",
		signin_print(
			signin, "%s.%s", content, signin_base64(signin, slice_of(signature, (size_t)bytes), true)));
}

/* The token has the scopes that the user granted. */
static void begin_user(struct signin *signin, json_ref file)
{
	signin_ask(
		signin, "Google's token endpoint", "POST", member_or(signin, file, "token_uri", TOKEN_URL), read_token);
	signin_form(signin, "grant_type", "refresh_token");
	signin_form(signin, "client_id", required(signin, file, "client_id"));
	signin_form(signin, "client_secret", required(signin, file, "client_secret"));
	signin_form(signin, "refresh_token", required(signin, file, "refresh_token"));
}

/* ---- workload identity federation (AIP-4117) ---- */

/* google-auth percent-encodes this JSON before the form does so again. */
static const char *user_project_options(struct signin *signin, const char *project)
{
	struct text json = signin_text(signin, 32 + ESCAPED_BYTES * strlen(project));

	text_literal(&json, "{\"userProject\": ");
	text_json(&json, slice_of_string(project));
	text_char(&json, '}');
	return signin_encode(signin, json.data);
}

static void exchange(struct signin *signin, struct slice subject)
{
	const struct google *google = signin->progress;

	if (google->exchange.subject_member && signin_parse(signin, "the document of credential_source", subject))
		subject = slice_of_string(signin_member(signin, 0, google->exchange.subject_member));
	signin_ask(signin, "Google's STS", "POST", google->exchange.url, read_token);
	signin_form(signin, "grant_type", "urn:ietf:params:oauth:grant-type:token-exchange");
	signin_form(signin, "audience", google->exchange.audience);
	signin_form(signin, "scope", google->scope);
	signin_form(signin, "requested_token_type", "urn:ietf:params:oauth:token-type:access_token");
	signin_form(signin, "subject_token", signin_line(signin, "the token of credential_source", subject));
	signin_form(signin, "subject_token_type", google->exchange.subject_type);
	if (google->exchange.user_project)
		signin_form(signin, "options", user_project_options(signin, google->exchange.user_project));
}

static void ask_for_subject(struct signin *signin, json_ref source)
{
	json_ref headers = signin_child(signin, source, "headers");

	signin_ask(signin, "credential_source", "GET", required(signin, source, "url"), exchange);
	if (!json_is(signin->json, headers, JSON_OBJECT))
		return;
	for (json_ref value = json_first(signin->json, headers); value != JSON_NONE;
		value = json_next(signin->json, value)) {
		const char *name = signin_copy(signin, json_key(signin->json, value));

		if (check_name(slice_of_string(name)))
			signin_header(signin, name, signin_member(signin, headers, name));
		else
			signin_fail(
				signin, "a name in credential_source.headers is invalid (expected " EXPECTED_NAME ")");
	}
}

static void unsupported(struct signin *signin, json_ref object, const char *name)
{
	if (signin_child(signin, object, name) != JSON_NONE)
		signin_fail(signin, "Google's external_account has %s, which the gateway does not support", name);
}

static void begin_external(struct signin *signin, json_ref file)
{
	json_ref source = signin_child(signin, file, "credential_source"),
		 format = signin_child(signin, source, "format");
	const char *url = signin_member(signin, file, "service_account_impersonation_url");
	const char *path = signin_member(signin, source, "file");
	struct google *google = signin->progress;

	unsupported(signin, source, "executable");
	unsupported(signin, source, "environment_id");
	unsupported(signin, source, "certificate");
	unsupported(signin, file, "client_secret");
	if (url && google->impersonation_url)
		signin_fail(signin, "Google's credentials impersonate twice (expected one service account)");
	if (url)
		plan_impersonation(signin, file, url);
	google->exchange.url = member_or(signin, file, "token_url", "https://sts.googleapis.com/v1/token");
	google->exchange.audience = required(signin, file, "audience");
	google->exchange.subject_type = required(signin, file, "subject_token_type");
	google->exchange.user_project = signin_member(signin, file, "workforce_pool_user_project");
	if (strcmp(member_or(signin, format, "type", "text"), "json") == 0)
		google->exchange.subject_member = required(signin, format, "subject_token_field_name");
	if (path)
		exchange(signin, signin_file(signin, "credential_source.file", path));
	else
		ask_for_subject(signin, source);
}

/* ---- finding the credentials ---- */

static void begin_type(struct signin *signin, json_ref file)
{
	static const struct {
		const char *type;
		void (*begin)(struct signin *signin, json_ref file);
	} types[] = {
		{"service_account", begin_service_account},
		{"authorized_user", begin_user},
		{"external_account", begin_external},
	};
	const char *type = required(signin, file, "type");

	for (size_t i = 0; i < sizeof(types) / sizeof(types[0]); i++) {
		if (strcmp(type, types[i].type) == 0) {
			types[i].begin(signin, file);
			return;
		}
	}
	signin_fail(signin, "Google's credentials have the type %s, which the gateway does not support",
		check_name(slice_of_string(type)) ? type : "?");
}

static void take_quota_project(struct signin *signin, const char *of_file)
{
	const char *project = signin_setting(signin, NULL, "GOOGLE_CLOUD_QUOTA_PROJECT");

	if (project || of_file)
		signin->token.parts[TOKEN_QUOTA_PROJECT] =
			signin_line(signin, "the quota project", slice_of_string(project ? project : of_file));
}

static void begin_document(struct signin *signin, const char *what, struct slice document)
{
	if (!signin_parse(signin, what, document))
		return;
	take_quota_project(signin, signin_member(signin, 0, "quota_project_id"));
	if (strcmp(member_or(signin, 0, "universe_domain", "googleapis.com"), "googleapis.com") != 0)
		signin_fail(signin, "Google's credentials have another universe_domain (expected googleapis.com)");
	if (strcmp(required(signin, 0, "type"), "impersonated_service_account") != 0) {
		begin_type(signin, 0);
		return;
	}
	plan_impersonation(signin, 0, required(signin, 0, "service_account_impersonation_url"));
	begin_type(signin, signin_child(signin, 0, "source_credentials"));
}

/* The settings hold a map as JSON, and a string as a JSON string. */
static void begin_inline(struct signin *signin, struct slice json)
{
	if (signin_try_parse(signin, json) && json_type(signin->json, 0) == JSON_STRING)
		json = slice_of_string(signin_copy(signin, json_string(signin->json, 0)));
	begin_document(signin, "identity.credentials_json", json);
}

static void ask_metadata(struct signin *signin)
{
	const struct identity_settings *identity = &signin->credential->identity;
	const char *host =
		signin_setting(signin, signin_setting(signin, NULL, "GCE_METADATA_HOST"), "GCE_METADATA_ROOT");
	char *scopes = signin_copy(signin, slice_of_string(identity->scope));

	if (!identity->metadata)
		signin_fail(signin,
			"no Google credentials were found (expected GOOGLE_APPLICATION_CREDENTIALS, gcloud's "
			"application default credentials, or identity.metadata: true)");
	for (char *space = scopes; (space = strchr(space, ' '));)
		*space = ',';
	take_quota_project(signin, NULL);
	signin_ask(signin, "Google's metadata server", "GET",
		signin_print(signin, "http://%s/computeMetadata/v1/instance/service-accounts/default/token?scopes=%s",
			host ? host : "metadata.google.internal", signin_encode(signin, scopes)),
		signin_read_bearer);
	signin_header(signin, "Metadata-Flavor", "Google");
	signin->request.direct = true;
}

static const char *gcloud_path(struct signin *signin)
{
	const char *own = signin_setting(signin, NULL, "CLOUDSDK_CONFIG");
	const char *folder = own ? own : signin_in_home(signin, ".config/gcloud");

	return folder ? signin_print(signin, "%s/application_default_credentials.json", folder) : NULL;
}

static void begin_file(struct signin *signin, const char *own)
{
	const char *what = own ? "identity.credentials_file" : "GOOGLE_APPLICATION_CREDENTIALS";
	const char *named = signin_setting(signin, own, what), *path = named ? named : gcloud_path(signin);
	struct slice document = signin_file(signin, named ? what : NULL, path);

	if (document.data)
		begin_document(signin, path, document);
	else
		ask_metadata(signin);
}

void google_begin(struct signin *signin)
{
	const struct identity_settings *identity = &signin->credential->identity;
	struct google *google = config_alloc(&signin->memory, 1, sizeof(*google));

	if (!google)
		return;
	google->scope = identity->scope;
	signin->progress = google;
	if (identity->credentials_json)
		begin_inline(signin, slice_of_string(identity->credentials_json));
	else
		begin_file(signin, identity->credentials_file);
}
