/* The services that issue AWS credentials: STS, a container's agent, and an instance's metadata service (IMDSv2). */
#include "route/identity/aws.h"

#include "core/arena_text.h"
#include "proto/llm/bedrock/sigv4.h"
#include "route/providers/dialects/aws_region.h"

static const char *variable(struct signin *signin, const char *name)
{
	return signin_setting(signin, NULL, name);
}

typedef struct slice field_reader(struct signin *signin, struct slice body, const char *name);

static void take_keys(struct signin *signin, struct slice body, field_reader *field, const char *session_name)
{
	char **parts = signin->token.parts;

	parts[TOKEN_AWS_ID] = signin_required(signin, "AccessKeyId", field(signin, body, "AccessKeyId"));
	parts[TOKEN_AWS_SECRET] = signin_required(signin, "SecretAccessKey", field(signin, body, "SecretAccessKey"));
	parts[TOKEN_AWS_SESSION] = signin_required(signin, session_name, field(signin, body, session_name));
	signin_expires_at(signin, "Expiration", slice_trim(field(signin, body, "Expiration")));
	aws_go_on(signin);
}

/* ---- STS ---- */

static const char *region_of(const struct signin *signin)
{
	return signin->credential->region ? signin->credential->region : "us-east-1";
}

static void read_sts(struct signin *signin, struct slice body)
{
	take_keys(signin, body, signin_element, "SessionToken");
}

static void ask_sts(struct signin *signin, const char *action, const struct aws_role *role)
{
	const char *url = signin_setting(signin, variable(signin, "AWS_ENDPOINT_URL_STS"), "AWS_ENDPOINT_URL");

	if (!url)
		url = signin_print(
			signin, "https://sts.%s.%s", region_of(signin), aws_region_domain(region_of(signin)));
	signin_ask(signin, "AWS STS", "POST", url, read_sts);
	signin_form(signin, "Action", action);
	signin_form(signin, "Version", "2011-06-15");
	signin_form(signin, "RoleArn", role->arn);
	signin_form(signin, "RoleSessionName", role->session_name ? role->session_name : "tollgate");
	signin_form(signin, "ExternalId", role->external_id);
	signin_form(signin, "DurationSeconds", role->duration_s);
}

void aws_ask_web_identity(struct signin *signin, const struct aws_role *role, const char *token_file)
{
	if (!role->arn)
		signin_fail(signin, "the web identity has no role (expected identity.role_arn or AWS_ROLE_ARN)");
	ask_sts(signin, "AssumeRoleWithWebIdentity", role);
	signin_form(signin, "WebIdentityToken", signin_file_line(signin, "the token file", token_file));
}

static void sign(struct signin *signin)
{
	const struct signin_request *request = &signin->request;
	char *const *parts = signin->token.parts;
	const struct sigv4_credentials keys = {slice_of_string(parts[TOKEN_AWS_ID]),
		slice_of_string(parts[TOKEN_AWS_SECRET]), slice_of_string(region_of(signin)), SLICE("sts")};
	char time[SIGV4_TIME_BYTES + 1] = "", hash[SIGV4_HEX_BYTES];
	const struct sigv4_header headers[] = {
		{SLICE("content-type"), SLICE(SIGNIN_FORM_TYPE)},
		{SLICE("host"), slice_of_string(signin_authority(signin))},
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
	struct text value = signin_text(signin, 512 + keys.access_key_id.size);

	sigv4_time(signin->wall_ns, time);
	if (sigv4_hash(&body, 1, hash) < 0 || sigv4_authorization(&signed_request, &keys, &value) < 0 || value.full)
		signin_fail(signin, "the request to AWS STS cannot be signed");
	signin_header(signin, "X-Amz-Date", time);
	signin_header(signin, "X-Amz-Security-Token", parts[TOKEN_AWS_SESSION]);
	signin_header(signin, "Authorization", value.data);
}

void aws_go_on(struct signin *signin)
{
	struct aws *aws = signin->progress;

	if (!aws->role_count) {
		signin_finish(signin);
		return;
	}
	ask_sts(signin, "AssumeRole", &aws->roles[--aws->role_count]);
	if (!signin_failed(signin))
		sign(signin);
}

/* ---- containers ---- */

static struct slice json_field(struct signin *signin, struct slice body, const char *name)
{
	(void)body;
	return slice_of_string(signin_member(signin, 0, name));
}

static void read_json_keys(struct signin *signin, struct slice body)
{
	if (signin_parse(signin, signin_print(signin, "the response of %s", signin->request.peer), body))
		take_keys(signin, body, json_field, "Token");
}

/* Those of ECS and of EKS Pod Identity. */
static bool is_agent(struct slice host)
{
	return slice_equal(host, SLICE("169.254.170.2")) || slice_equal(host, SLICE("169.254.170.23")) ||
	       slice_equal(host, SLICE("fd00:ec2::23"));
}

bool aws_ask_container(struct signin *signin)
{
	const char *relative = variable(signin, "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
	const char *url = relative ? signin_print(signin, "http://169.254.170.2%s", relative)
				   : variable(signin, "AWS_CONTAINER_CREDENTIALS_FULL_URI");
	const char *file = variable(signin, "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
	const struct url_parts *parts = &signin->request.url;

	if (!url)
		return false;
	signin_ask(signin, "the container's credential endpoint", "GET", url, read_json_keys);
	signin->request.direct = true;
	if (!parts->https && !signin_is_loopback(parts->host) && !is_agent(parts->host))
		signin_fail(signin, "the container's credential endpoint is not encrypted (expected https, loopback, "
				    "169.254.170.2, 169.254.170.23 or fd00:ec2::23)");
	signin_header(signin, "Accept", "application/json");
	signin_header(signin, "Authorization",
		file ? signin_file_line(signin, "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", file)
		     : variable(signin, "AWS_CONTAINER_AUTHORIZATION_TOKEN"));
	return true;
}

/* ---- instances ---- */

#define ROLES_PATH "meta-data/iam/security-credentials/"

static void ask_metadata(struct signin *signin, const char *method, const char *path, signin_reader *read)
{
	const struct aws *aws = signin->progress;

	signin_ask(signin, "EC2's metadata service", method,
		signin_print(signin, "%s/latest/%s", aws->instance_url, path), read);
	signin->request.direct = true;
	signin_header(signin, "x-aws-ec2-metadata-token", aws->instance_token);
}

static void read_role_name(struct signin *signin, struct slice body)
{
	const char *name = signin_required(signin, "role", slice_cut(&body, '\n'));

	if (name[strcspn(name, "/?#% ")])
		signin_fail(signin, "the response of EC2's metadata service is not the name of a role");
	ask_metadata(signin, "GET", signin_print(signin, ROLES_PATH "%s", name), read_json_keys);
}

static void read_instance_token(struct signin *signin, struct slice body)
{
	struct aws *aws = signin->progress;

	aws->instance_token = signin_required(signin, "token", body);
	ask_metadata(signin, "GET", ROLES_PATH, read_role_name);
}

static bool variable_is(struct signin *signin, const char *name, struct slice value)
{
	return slice_equal_nocase(slice_of_string(variable(signin, name)), value);
}

void aws_ask_instance(struct signin *signin)
{
	const char *url = variable(signin, "AWS_EC2_METADATA_SERVICE_ENDPOINT");
	bool v6 = variable_is(signin, "AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE", SLICE("ipv6"));
	struct aws *aws = signin->progress;

	if (!signin->credential->identity.metadata)
		signin_fail(signin, "no AWS credentials were found (expected AWS_ACCESS_KEY_ID, a profile, "
				    "AWS_WEB_IDENTITY_TOKEN_FILE, a container's endpoint, or identity.metadata: true)");
	if (variable_is(signin, "AWS_EC2_METADATA_DISABLED", SLICE("true")))
		signin_fail(signin, "no AWS credentials were found, and AWS_EC2_METADATA_DISABLED is true");
	if (!url)
		url = v6 ? "http://[fd00:ec2::254]" : "http://169.254.169.254";
	aws->instance_url = signin_without_slash(signin, url);
	ask_metadata(signin, "PUT", "api/token", read_instance_token);
	signin_header(signin, "x-aws-ec2-metadata-token-ttl-seconds", "21600");
}
