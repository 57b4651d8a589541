/* The services that issue AWS credentials: STS, a container's agent, and an instance's metadata service (IMDSv2). */
#include "route/provider_auth/aws.h"

#include "core/arena_text.h"
#include "proto/llm/bedrock/sigv4.h"
#include "route/providers/dialects/aws_region.h"

typedef struct slice field_reader(struct token_exchange *exchange, struct slice body, const char *name);

static void take_keys(struct token_exchange *exchange, struct slice body, field_reader *field, const char *session_name)
{
	char **parts = exchange->token.parts;

	parts[TOKEN_AWS_ID] = token_exchange_required(exchange, "AccessKeyId", field(exchange, body, "AccessKeyId"));
	parts[TOKEN_AWS_SECRET] =
		token_exchange_required(exchange, "SecretAccessKey", field(exchange, body, "SecretAccessKey"));
	parts[TOKEN_AWS_SESSION] = token_exchange_required(exchange, session_name, field(exchange, body, session_name));
	token_exchange_expires_at(exchange, "Expiration", slice_trim(field(exchange, body, "Expiration")));
	aws_go_on(exchange);
}

/* ---- STS ---- */

static const char *region_of(const struct token_exchange *exchange)
{
	return exchange->credential->region ? exchange->credential->region : "us-east-1";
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
		url = token_exchange_print(
			exchange, "https://sts.%s.%s", region_of(exchange), aws_region_domain(region_of(exchange)));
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

static void sign(struct token_exchange *exchange)
{
	const struct token_exchange_request *request = &exchange->request;
	char *const *parts = exchange->token.parts;
	const struct sigv4_credentials keys = {slice_of_string(parts[TOKEN_AWS_ID]),
		slice_of_string(parts[TOKEN_AWS_SECRET]), slice_of_string(region_of(exchange)), SLICE("sts")};
	char time[SIGV4_TIME_BYTES + 1] = "", hash[SIGV4_HEX_BYTES];
	const struct sigv4_header headers[] = {
		{SLICE("content-type"), SLICE(TOKEN_EXCHANGE_FORM_TYPE)},
		{SLICE("host"), slice_of_string(token_exchange_authority(exchange))},
		{SLICE("x-amz-date"), slice_of(time, SIGV4_TIME_BYTES)},
		{SLICE("x-amz-security-token"), slice_of_string(parts[TOKEN_AWS_SESSION])},
	};
	const struct sigv4_request signed_request = {.method = SLICE("POST"),
		.path = request->url.path,
		.headers = headers,
		.header_count = parts[TOKEN_AWS_SESSION] ? 4 : 3,
		.time = slice_of(time, SIGV4_TIME_BYTES),
		.body_hash = slice_of(hash, sizeof(hash))};
	const struct iovec body = iovec_of(text_slice(&request->body));
	struct text value = token_exchange_text(exchange, 512 + keys.access_key_id.size);

	sigv4_time(exchange->wall_ns, time);
	if (sigv4_hash(&body, 1, hash) < 0 || sigv4_authorization(&signed_request, &keys, &value) < 0 || value.full)
		token_exchange_fail(exchange, "the request to AWS STS cannot be signed");
	token_exchange_header(exchange, "X-Amz-Date", time);
	token_exchange_header(exchange, "X-Amz-Security-Token", parts[TOKEN_AWS_SESSION]);
	token_exchange_header(exchange, "Authorization", value.data);
}

void aws_go_on(struct token_exchange *exchange)
{
	struct aws *aws = exchange->progress;

	if (!aws->role_count) {
		token_exchange_finish(exchange);
		return;
	}
	ask_sts(exchange, "AssumeRole", &aws->roles[--aws->role_count]);
	if (!token_exchange_failed(exchange))
		sign(exchange);
}

/* ---- containers ---- */

static struct slice json_field(struct token_exchange *exchange, struct slice body, const char *name)
{
	(void)body;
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
