/* The services that issue AWS credentials: STS, a container's agent, and an instance's metadata service (IMDSv2). */
#include "route/provider_auth/aws.h"

#include "core/arena_text.h"
#include "core/clock.h"
#include "core/json_write.h"
#include "proto/llm/bedrock/sigv4.h"
#include "route/providers/dialects/aws_region.h"

/* While AWS cannot issue new keys, an instance keeps serving the old ones, which stay valid past their Expiration. */
#define INSTANCE_LIFE_MIN_NS (600 * NS_PER_S)

typedef struct slice field_reader(struct token_exchange *exchange, struct slice body, const char *name);

static void take_keys(struct token_exchange *exchange, struct slice body, field_reader *field, const char *session_name)
{
	const struct aws *aws = exchange->progress;
	struct slice expiration = slice_trim(field(exchange, body, "Expiration"));
	char **parts = exchange->token.parts;
	uint64_t end_ns;

	parts[TOKEN_AWS_ID] = token_exchange_required(exchange, "AccessKeyId", field(exchange, body, "AccessKeyId"));
	parts[TOKEN_AWS_SECRET] =
		token_exchange_required(exchange, "SecretAccessKey", field(exchange, body, "SecretAccessKey"));
	parts[TOKEN_AWS_SESSION] = token_exchange_required(exchange, session_name, field(exchange, body, session_name));
	if (aws->instance_url && expiration.size && read_time(expiration, &end_ns) &&
		end_ns < exchange->wall_ns + INSTANCE_LIFE_MIN_NS)
		exchange->token.life_ns = INSTANCE_LIFE_MIN_NS;
	else
		token_exchange_expires_at(exchange, "Expiration", expiration);
	aws_go_on(exchange);
}

/* ---- STS ---- */

/* Only Google's credentials have none of their own. STS confirms an identity in any region. */
static const char *region_of(struct token_exchange *exchange)
{
	const char *region = token_exchange_setting(exchange,
		token_exchange_setting(exchange, exchange->credential->region, "AWS_REGION"), "AWS_DEFAULT_REGION");

	return region && check_name(slice_of_string(region)) ? region : "us-east-1";
}

static char *sts_host(struct token_exchange *exchange)
{
	return token_exchange_print(exchange, "sts.%s.%s", region_of(exchange), aws_region_domain(region_of(exchange)));
}

static void read_sts(struct token_exchange *exchange, struct slice body)
{
	take_keys(exchange, body, token_exchange_element, "SessionToken");
}

static void ask_sts(struct token_exchange *exchange, const char *action, const struct aws_role *role)
{
	const char *url = token_exchange_setting(
		exchange, token_exchange_variable(exchange, "AWS_ENDPOINT_URL_STS"), "AWS_ENDPOINT_URL");

	if (!url)
		url = token_exchange_print(exchange, "https://%s", sts_host(exchange));
	token_exchange_ask(exchange, "AWS STS", "POST", url, read_sts);
	token_exchange_form(exchange, "Action", action);
	token_exchange_form(exchange, "Version", "2011-06-15");
	token_exchange_form(exchange, "RoleArn", role->arn);
	token_exchange_form(exchange, "RoleSessionName", role->session_name ? role->session_name : "tollgate");
	token_exchange_form(exchange, "ExternalId", role->external_id);
	token_exchange_form(exchange, "DurationSeconds", role->duration_s);
}

void aws_ask_web_identity(struct token_exchange *exchange, const struct aws_role *role, const char *token_file)
{
	if (!role->arn)
		token_exchange_fail(
			exchange, "the web identity has no role (expected identity.role_arn or AWS_ROLE_ARN)");
	ask_sts(exchange, "AssumeRoleWithWebIdentity", role);
	token_exchange_form(
		exchange, "WebIdentityToken", token_exchange_file_line(exchange, "the token file", token_file));
}

static struct slice time_of(struct token_exchange *exchange)
{
	char time[SIGV4_TIME_BYTES + 1] = "";

	sigv4_time(exchange->wall_ns, time);
	return slice_of_string(token_exchange_copy(exchange, slice_of_string(time)));
}

/* The Authorization of a POST to STS, of which `request` has the path, the query and the headers. */
static char *authorize(struct token_exchange *exchange, struct sigv4_request request, struct slice body)
{
	char *const *parts = exchange->token.parts, hash[SIGV4_HEX_BYTES];
	const struct sigv4_credentials keys = {slice_of_string(parts[TOKEN_AWS_ID]),
		slice_of_string(parts[TOKEN_AWS_SECRET]), slice_of_string(region_of(exchange)), SLICE("sts")};
	const struct iovec piece = iovec_of(body);
	struct text value = token_exchange_text(exchange, 512 + keys.access_key_id.size);

	request.method = SLICE("POST");
	request.time = time_of(exchange);
	request.body_hash = slice_of(hash, sizeof(hash));
	if (token_exchange_failed(exchange) || sigv4_hash(&piece, 1, hash) < 0 ||
		sigv4_authorization(&request, &keys, &value) < 0 || value.full)
		token_exchange_fail(exchange, "the request to AWS STS cannot be signed");
	return value.data;
}

static void sign(struct token_exchange *exchange)
{
	const char *session = exchange->token.parts[TOKEN_AWS_SESSION];
	const struct sigv4_header headers[] = {
		{SLICE("content-type"), SLICE(TOKEN_EXCHANGE_FORM_TYPE)},
		{SLICE("host"), slice_of_string(token_exchange_authority(exchange))},
		{SLICE("x-amz-date"), time_of(exchange)},
		{SLICE("x-amz-security-token"), slice_of_string(session)},
	};
	const struct sigv4_request request = {
		.path = exchange->request.url.path, .headers = headers, .header_count = session ? 4 : 3};

	token_exchange_header(exchange, "X-Amz-Date", time_of(exchange).data);
	token_exchange_header(exchange, "X-Amz-Security-Token", session);
	token_exchange_header(
		exchange, "Authorization", authorize(exchange, request, text_slice(&exchange->request.body)));
}

void aws_go_on(struct token_exchange *exchange)
{
	struct aws *aws = exchange->progress;

	aws->instance_url = NULL;
	if (token_exchange_failed(exchange))
		return;
	if (!aws->role_count) {
		exchange->progress = aws->outer_progress;
		aws->then(exchange);
		return;
	}
	ask_sts(exchange, "AssumeRole", &aws->roles[--aws->role_count]);
	if (!token_exchange_failed(exchange))
		sign(exchange);
}

/* ---- a proof for Google (AIP-4117) ---- */

#define CALLER_QUERY "Action=GetCallerIdentity&Version=2011-06-15"

static void put_header(struct text *json, struct sigv4_header header)
{
	json_put_object(json, NULL);
	json_put_text(json, "key", header.name);
	json_put_text(json, "value", header.value);
	text_char(json, '}');
}

/* Google sends the request, not the gateway. The audience is signed, so that no other pool can use the proof. */
char *aws_prove_identity(struct token_exchange *exchange, const char *audience)
{
	char **parts = exchange->token.parts, *host = sts_host(exchange);
	struct sigv4_header headers[4] = {{SLICE("host"), slice_of_string(host)},
		{SLICE("x-amz-date"), time_of(exchange)},
		{SLICE("x-amz-security-token"), slice_of_string(parts[TOKEN_AWS_SESSION])}};
	struct sigv4_request request = {.path = SLICE("/"), .query = SLICE(CALLER_QUERY), .headers = headers};
	struct text json = token_exchange_text(exchange, TOKEN_BYTES_MAX);

	request.header_count = parts[TOKEN_AWS_SESSION] ? 4 : 3;
	headers[request.header_count - 1] =
		(struct sigv4_header){SLICE("x-goog-cloud-target-resource"), slice_of_string(audience)};
	text_literal(&json, "{\"headers\":[");
	put_header(&json, (struct sigv4_header){
				  SLICE("Authorization"), slice_of_string(authorize(exchange, request, SLICE("")))});
	for (unsigned i = 0; i < request.header_count; i++)
		put_header(&json, headers[i]);
	text_literal(&json, "],\"method\":\"POST\"");
	json_put_string(&json, "url", token_exchange_print(exchange, "https://%s?" CALLER_QUERY, host));
	text_char(&json, '}');
	if (json.full)
		token_exchange_fail(exchange, "the proof of the AWS identity would be too long");
	parts[TOKEN_AWS_ID] = parts[TOKEN_AWS_SECRET] = parts[TOKEN_AWS_SESSION] = NULL;
	return token_exchange_copy(exchange, text_slice(&json));
}

/* ---- containers ---- */

static struct slice json_field(struct token_exchange *exchange, struct slice, const char *name)
{
	return slice_of_string(token_exchange_member(exchange, 0, name));
}

static void read_json_keys(struct token_exchange *exchange, struct slice body)
{
	if (token_exchange_parse(
		    exchange, token_exchange_print(exchange, "the response of %s", exchange->request.peer), body))
		take_keys(exchange, body, json_field, "Token");
}

/* Those of ECS and of EKS Pod Identity. */
static bool is_agent(struct slice host)
{
	return slice_equal(host, SLICE("169.254.170.2")) || slice_equal(host, SLICE("169.254.170.23")) ||
	       slice_equal(host, SLICE("fd00:ec2::23"));
}

bool aws_ask_container(struct token_exchange *exchange)
{
	const char *relative = token_exchange_variable(exchange, "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
	const char *url = relative ? token_exchange_print(exchange, "http://169.254.170.2%s", relative)
				   : token_exchange_variable(exchange, "AWS_CONTAINER_CREDENTIALS_FULL_URI");
	const char *file = token_exchange_variable(exchange, "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
	const struct url_parts *parts = &exchange->request.url;

	if (!url)
		return false;
	token_exchange_ask(exchange, "the container's credential endpoint", "GET", url, read_json_keys);
	exchange->request.direct = true;
	if (!parts->https && !token_exchange_is_loopback(parts->host) && !is_agent(parts->host))
		token_exchange_fail(exchange,
			"the container's credential endpoint is not encrypted (expected https, loopback, "
			"169.254.170.2, 169.254.170.23 or fd00:ec2::23)");
	token_exchange_header(exchange, "Accept", "application/json");
	token_exchange_header(exchange, "Authorization",
		file ? token_exchange_file_line(exchange, "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", file)
		     : token_exchange_variable(exchange, "AWS_CONTAINER_AUTHORIZATION_TOKEN"));
	return true;
}

/* ---- instances ---- */

#define ROLES_PATH "meta-data/iam/security-credentials/"

static void ask_metadata(
	struct token_exchange *exchange, const char *method, const char *path, token_exchange_reader *read)
{
	const struct aws *aws = exchange->progress;

	token_exchange_ask(exchange, "EC2's metadata service", method,
		token_exchange_print(exchange, "%s/latest/%s", aws->instance_url, path), read);
	exchange->request.direct = true;
	token_exchange_header(exchange, "x-aws-ec2-metadata-token", aws->instance_token);
}

static void read_role_name(struct token_exchange *exchange, struct slice body)
{
	const char *name = token_exchange_required(exchange, "role", slice_cut(&body, '\n'));

	if (name[strcspn(name, "/?#% ")])
		token_exchange_fail(exchange, "the response of EC2's metadata service is not the name of a role");
	ask_metadata(exchange, "GET", token_exchange_print(exchange, ROLES_PATH "%s", name), read_json_keys);
}

static void read_instance_token(struct token_exchange *exchange, struct slice body)
{
	struct aws *aws = exchange->progress;

	aws->instance_token = token_exchange_required(exchange, "token", body);
	ask_metadata(exchange, "GET", ROLES_PATH, read_role_name);
}

static bool variable_is(struct token_exchange *exchange, const char *name, struct slice value)
{
	return slice_equal_nocase(slice_of_string(token_exchange_variable(exchange, name)), value);
}

void aws_ask_instance(struct token_exchange *exchange)
{
	const char *url = token_exchange_variable(exchange, "AWS_EC2_METADATA_SERVICE_ENDPOINT");
	bool v6 = variable_is(exchange, "AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE", SLICE("ipv6"));
	struct aws *aws = exchange->progress;

	if (!exchange->credential->identity.metadata)
		token_exchange_fail(exchange,
			"no AWS credentials were found (expected AWS_ACCESS_KEY_ID, a profile, "
			"AWS_WEB_IDENTITY_TOKEN_FILE, a container's endpoint, or identity.metadata: true)");
	if (variable_is(exchange, "AWS_EC2_METADATA_DISABLED", SLICE("true")))
		token_exchange_fail(exchange, "no AWS credentials were found, and AWS_EC2_METADATA_DISABLED is true");
	if (!url)
		url = v6 ? "http://[fd00:ec2::254]" : "http://169.254.169.254";
	aws->instance_url = token_exchange_without_slash(exchange, url);
	ask_metadata(exchange, "PUT", "api/token", read_instance_token);
	token_exchange_header(exchange, "x-aws-ec2-metadata-token-ttl-seconds", "21600");
}
