/*
 * Token exchanges on a host that exists only here: the addresses that they ask, what they refuse, and responses that
 * are wrong. Nothing is sent. The end-to-end tests in providers/identity*.mjs cover the requests' contents.
 */
#include "route/provider_auth/token_exchange.h"

#include "core/clock.h"
#include "core/kconfig.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
/* cmocka wants the above first. */
#include <cmocka.h>

#define NOW_NS (UINT64_C(1767225600) * NS_PER_S) /* 2026-01-01 */

struct exchange {
	unsigned status;
	const char *body;
};

struct example {
	struct identity_settings identity;
	const char *world[6]; /* NAME=VALUE; a name that begins with a slash is a file */
	const char *expected; /* a part of describe() */
	struct exchange responses[3];
	const char *region;
};

struct example_host {
	struct token_exchange_host host;
	const struct example *example;
};

static const char *variable(const struct token_exchange_host *host, const char *name)
{
	size_t bytes = strlen(name);

	for (const char *const *entry = ((const struct example_host *)host)->example->world; *entry; entry++)
		if (strncmp(*entry, name, bytes) == 0 && (*entry)[bytes] == '=')
			return *entry + bytes + 1;
	return NULL;
}

static int read_file(
	const struct token_exchange_host *host, const char *path, struct config_memory *, struct slice *content)
{
	*content = slice_of_string(variable(host, path));
	return content->data ? 0 : -ENOENT;
}

static void describe(const struct token_exchange *exchange, char *line, size_t bytes)
{
	const struct url_parts *url = &exchange->request.url;
	char *const *parts = exchange->token.parts;

	if (exchange->state == TOKEN_EXCHANGE_FAILED)
		snprintf(line, bytes, "%s: %s$", exchange->may_pass ? "may pass" : "failed", exchange->why);
	else if (exchange->state == TOKEN_EXCHANGE_DONE)
		snprintf(line, bytes, "token %s for %llu s$", parts[TOKEN_KEY] ? parts[TOKEN_KEY] : parts[TOKEN_AWS_ID],
			(unsigned long long)(exchange->token.life_ns / NS_PER_S));
	else
		snprintf(line, bytes, "%s %s %.*s:%u%.*s$", exchange->request.direct ? "direct" : "asks",
			exchange->request.method, (int)url->host.size, url->host.data, url->port, (int)url->path.size,
			url->path.data);
}

static void check_example(const struct example *example)
{
	const struct example_host host = {{variable, read_file}, example};
	const struct provider_settings provider = {.aws_region = example->region};
	struct credential_settings credential = {.identity = example->identity}, settings;
	struct token_exchange exchange;
	char line[1024];

	credential.api_key_file = example->identity.given ? NULL : "/key";
	settings = token_exchange_settings(&provider, &credential);
	token_exchange_begin(&exchange, &settings, &host.host, NOW_NS);
	for (const struct exchange *response = example->responses; response->status; response++) {
		assert_int_equal(exchange.state, TOKEN_EXCHANGE_ASKS);
		token_exchange_read(&exchange, response->status, slice_of_string(response->body), NOW_NS);
	}
	describe(&exchange, line, sizeof(line));
	token_exchange_end(&exchange);
	if (!strstr(line, example->expected))
		fail_msg("expected \"%s\" in \"%s\"", example->expected, line);
}

#define CHECK_ALL(examples)                                                                                            \
	for (size_t i = 0; i < countof(examples); i++)                                                                 \
	check_example(&(examples)[i])

#define OF(name, ...) .identity = {.given = true, .source = SOURCE_##name, __VA_ARGS__}
#define KEY_FILE .identity = {.given = false}
#define OAUTH2 OF(OAUTH2, .token_url = "https://id.example?a=b", .client_id = "me", .client_secret = "hushhush")
#define AWS_CONFIG(text) "AWS_CONFIG_FILE=/c", "/c=" text
#define AWS_WEB "AWS_WEB_IDENTITY_TOKEN_FILE=/t", "/t=jwt", "AWS_ROLE_ARN=r"
#define AZURE_CLIENT "AZURE_TENANT_ID=t", "AZURE_CLIENT_ID=c", "AZURE_CLIENT_SECRET=s"
#define GOOGLE_FILE(json) "GOOGLE_APPLICATION_CREDENTIALS=/g", "/g=" json
#define POOL(source)                                                                                                   \
	GOOGLE_FILE("{\"type\":\"external_account\",\"audience\":\"a\",\"subject_token_type\":\"t\","                  \
		    "\"credential_source\":" source "}")

static void test_addresses(void **)
{
	static const struct example examples[] = {
		{OAUTH2, .expected = "asks POST id.example:443/?a=b$"},
		{OF(AWS), .world = {AWS_WEB}, .expected = "asks POST sts.us-east-1.amazonaws.com:443/$"},
		{OF(AWS), .world = {AWS_WEB}, .region = "cn-north-1",
			.expected = " sts.cn-north-1.amazonaws.com.cn:443/$"},
		{OF(AWS), .world = {"AWS_CONTAINER_CREDENTIALS_FULL_URI=https://agent.example/v1"},
			.expected = "direct GET agent.example:443/v1$"},
		{OF(AZURE), .world = {AZURE_CLIENT},
			.expected = "asks POST login.microsoftonline.com:443/t/oauth2/v2.0/token$"},
		{OF(AZURE), .world = {AZURE_CLIENT, "AZURE_AUTHORITY_HOST=login.microsoftonline.us"},
			.expected = "asks POST login.microsoftonline.us:443/t/"},
		{OF(GOOGLE), .world = {POOL("{\"file\":\"/t\"}"), "/t=jwt"},
			.expected = "asks POST sts.googleapis.com:443/v1/token$"},
		{OF(GOOGLE),
			.world = {"CLOUDSDK_CONFIG=/s",
				"/s/application_default_credentials.json={\"type\":\"authorized_user\","
				"\"client_id\":\"a\",\"client_secret\":\"b\",\"refresh_token\":\"c\"}"},
			.expected = "asks POST oauth2.googleapis.com:443/token$"},
	};

	CHECK_ALL(examples);
}

static void test_files(void **)
{
	static const struct example examples[] = {
		{KEY_FILE, .world = {"/key=\xef\xbb\xbf a b\r\n\n"}, .expected = "token a b for 0 s$"},
		{KEY_FILE, .world = {"/key=a\r\nHost: b"}, .expected = "api_key_file /key has a line end or another"},
		{KEY_FILE, .world = {"/key=\xff\xfe"}, .expected = "(expected one line of ASCII)"},
		{KEY_FILE, .world = {"/key=\n"}, .expected = "api_key_file /key is empty"},
		{KEY_FILE, .expected = "api_key_file /key cannot be read: No such file"},
		{OF(AWS, .profile = "a b"),
			.world = {AWS_CONFIG(
				"[a b]\naws_access_key_id=no\n[profile \"a b\"] # it\n  aws_access_key_id = yes\n"
				"  aws_secret_access_key = s\n   aws_access_key_id = nested")},
			.expected = "token yes for 0 s$"},
		{OF(AWS),
			.world = {AWS_CONFIG("[default]\nrole_arn=r\nsource_profile=default\naws_access_key_id=a\n"
					     "aws_secret_access_key=s")},
			.expected = "asks POST sts."},
		{OF(GOOGLE, .credentials_file = "{\"private_key\":\"hush\"}"),
			.expected = "failed: identity.credentials_file is not a path (expected the name of a file)$"},
		{OF(AWS, .role_arn = "r", .token_file = "hush.hush.hush"),
			.expected = "failed: the token file cannot be read: No such file or directory$"},
	};

	CHECK_ALL(examples);
}

static void test_refusals(void **)
{
	static const struct example examples[] = {
		{OF(AWS), .expected = "no AWS credentials were found"},
		{OF(AWS), .world = {"AWS_ACCESS_KEY_ID=a"},
			.expected = "the environment has an AWS access key id, but no"},
		{OF(AWS), .world = {"AWS_PROFILE=p"}, .expected = "the AWS profile p is in no shared file"},
		{OF(AWS), .world = {AWS_CONFIG("[default]\ncredential_process=x")},
			.expected = "has credential_process,"},
		{OF(AWS), .world = {AWS_CONFIG("[default]\nsso_session=x")}, .expected = "has sso_session (SSO),"},
		{OF(AWS),
			.world = {AWS_CONFIG("[default]\nrole_arn=r\nsource_profile=s\n[profile s]\nsso_start_url=x")},
			.expected = "profile s has sso_start_url (SSO),"},
		{OF(AWS), .world = {AWS_CONFIG("[default]\nrole_arn=r\nmfa_serial=1")}, .expected = "has mfa_serial,"},
		{OF(AWS), .world = {AWS_CONFIG("[default]\nrole_arn=r")}, .expected = "needs either source_profile or"},
		{OF(AWS), .world = {AWS_CONFIG("[default]\nrole_arn=r\nsource_profile=default")},
			.expected = "in a circle"},
		{OF(AWS), .world = {AWS_CONFIG("[default]\nrole_arn=r\nsource_profile=x")},
			.expected = "has no credentials"},
		{OF(AWS), .world = {AWS_CONFIG("[default]\nrole_arn=r\ncredential_source=Ec2InstanceMetadata")},
			.expected = "or identity.metadata: true)"},
		{OF(AWS, .token_file = "/t"), .world = {"/t=jwt"}, .expected = "the web identity has no role"},
		{OF(AWS), .world = {"AWS_CONTAINER_CREDENTIALS_FULL_URI=http://127.0.0.1.example/"},
			.expected = "not encrypted"},
		{OF(AWS), .world = {"AWS_CONTAINER_CREDENTIALS_RELATIVE_URI=.example/"}, .expected = "not encrypted"},
		{OF(AZURE), .expected = "no Azure credentials were found"},
		{OF(AZURE), .world = {"AZURE_CLIENT_SECRET=s"}, .expected = "the tenant is unknown"},
		{OF(AZURE), .world = {AZURE_CLIENT, "AZURE_AUTHORITY_HOST=http://a.example"},
			.expected = "unencrypted"},
		{OF(AZURE), .world = {"AZURE_CLIENT_CERTIFICATE_PATH=/p"},
			.expected = "asks for a client certificate,"},
		{OF(AZURE), .world = {"IDENTITY_ENDPOINT=http://a", "IMDS_ENDPOINT=http://a"},
			.expected = "asks for Azure Arc,"},
		{OF(AZURE), .world = {"IDENTITY_ENDPOINT=a", "IDENTITY_HEADER=h"},
			.expected = "the URL of IDENTITY_ENDPOINT is invalid"},
		{OF(AZURE), .world = {"IDENTITY_ENDPOINT=http://a", "IDENTITY_HEADER=a\r\nb: c"},
			.expected = "has a line end"},
		{OF(GOOGLE), .expected = "no Google credentials were found"},
		{OF(GOOGLE), .world = {"GOOGLE_APPLICATION_CREDENTIALS=/g"},
			.expected = "GOOGLE_APPLICATION_CREDENTIALS /g cannot be read"},
		{OF(GOOGLE), .world = {GOOGLE_FILE("[]")}, .expected = "/g is not a JSON object"},
		{OF(GOOGLE), .world = {GOOGLE_FILE("{\"type\":\"gdch_service_account\"}")},
			.expected = "have the type gdch_service_account,"},
		{OF(GOOGLE),
			.world = {GOOGLE_FILE(
				"{\"type\":\"service_account\",\"client_email\":\"e\",\"private_key\":\"k\"}")},
			.expected = CONFIG(TLS) ? "private_key cannot sign" : "needs CONFIG_TLS"},
		{OF(GOOGLE), .world = {POOL("{\"executable\":{}}")}, .expected = "has executable,"},
		{OF(GOOGLE), .world = {POOL("{\"environment_id\":\"aws2\"}")}, .expected = "has environment_id,"},
		{OF(GOOGLE), .world = {POOL("7")}, .expected = "have no url"},
	};

	CHECK_ALL(examples);
}

#define BEARER(members) .responses = {{200, "{\"access_token\":\"t\"" members "}"}}
#define STS(time)                                                                                                      \
	.world = {AWS_WEB}, .responses = {{200, "<AccessKeyId>i</AccessKeyId><SecretAccessKey>s</SecretAccessKey>"     \
						"<SessionToken>t</SessionToken><Expiration>" time}}

static void test_responses(void **)
{
	static const struct example examples[] = {
		{OAUTH2, BEARER(""), .expected = "token t for 0 s$"},
		{OAUTH2, BEARER(",\"expires_in\":\"60\",\"expires_on\":1"), .expected = "token t for 60 s$"},
		{OAUTH2, BEARER(",\"expires_in\":59.9,\"token_type\":\"bearer\""), .expected = "token t for 59 s$"},
		{OAUTH2, BEARER(",\"expires_on\":\"1767225700\""), .expected = "token t for 100 s$"},
		{OAUTH2, BEARER(",\"expires_in\":999999999999"), .expected = "token t for 31622400 s$"},
		{OAUTH2, BEARER(",\"expires_in\":0"), .expected = "has expired already"},
		{OAUTH2, BEARER(",\"expires_in\":-1"), .expected = "has no valid expires_in"},
		{OAUTH2, BEARER(",\"expires_in\":{}"), .expected = "has no valid expires_in"},
		{OAUTH2, BEARER(",\"token_type\":\"DPoP\""), .expected = "has another token_type"},
		{OAUTH2, BEARER(",\"token_type\":\"n_a\""), .expected = "has another token_type"},
		{OAUTH2, BEARER(",\"token_type\":\"user\""), .expected = "token t for 0 s$"},
		{OAUTH2, .responses = {{200, "{\"error\":\"bad_code\"}"}}, .expected = "status 200: bad_code$"},
		{OAUTH2, .responses = {{200, "{\"access_token\":\"a\\r\\nb: c\"}"}}, .expected = "has a line end"},
		{OAUTH2, .responses = {{200, "{\"access_token\":7}"}}, .expected = "has no access_token"},
		{OAUTH2, .responses = {{200, NULL}},
			.expected = "the response of the token endpoint is not a JSON object"},
		{OAUTH2, .responses = {{302, ""}},
			.expected = "failed: the token endpoint at id.example responded with status 302$"},
		{OAUTH2, .responses = {{429, "{\"error\":{\"status\":\"SLOW\"}}"}},
			.expected = "may pass: the token endpoint at id.example responded with status 429: SLOW$"},
		{OAUTH2, .responses = {{401, "{\"error\":\"invalid_client\",\"error_codes\":[7000215]}"}},
			.expected = "status 401: invalid_client AADSTS7000215$"},
		{OAUTH2, .responses = {{401, "{\"error\":\"bad_hushhush\"}"}}, .expected = "status 401$"},
		{OAUTH2, .responses = {{401, "{\"error\":\"hushhu\"}"}}, .expected = "status 401$"},
		{OAUTH2, .responses = {{401, "{\"error\":\"no such client\"}"}}, .expected = "status 401$"},
		{OF(AWS), STS("2026-01-01T01:00:00.5Z</Expiration>"), .expected = "token i for 3600 s$"},
		{OF(AWS), STS("2026-01-01T00:00:00Z</Expiration>"), .expected = "(is this host's clock right?)"},
		{OF(AWS), STS("2026-01-01T01:00:00Z"), .expected = "has no valid Expiration"},
		{OF(AWS), .world = {AWS_WEB}, .responses = {{403, "<Error><Code>AccessDenied</Code></Error>"}},
			.expected = "status 403: AccessDenied$"},
	};

	CHECK_ALL(examples);
}

static void test_long_key(void **)
{
	static char entry[TOKEN_BYTES_MAX + 16] = "/key=";
	struct example example = {KEY_FILE, .world = {entry}, .expected = "token kkk"};

	memset(entry + strlen(entry), 'k', TOKEN_BYTES_MAX - TOKEN_PARTS);
	check_example(&example);
	entry[strlen(entry)] = 'k';
	example.expected = "the token has 16385 bytes";
	check_example(&example);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_addresses), cmocka_unit_test(test_files),
		cmocka_unit_test(test_refusals), cmocka_unit_test(test_responses), cmocka_unit_test(test_long_key)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
