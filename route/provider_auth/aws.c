/*
 * Where AWS credentials come from, in botocore's order: keys in the environment, a profile's role, web identity, the
 * shared files, a container, an instance. A function that returns true has found them, or has failed the token
 * exchange.
 */
#include "route/provider_auth/aws.h"

static bool take_keys(
	struct token_exchange *exchange, const char *where, const char *id, const char *secret, const char *session)
{
	char **parts = exchange->token.parts;

	if (!id)
		return false;
	if (!secret)
		token_exchange_fail(exchange, "%s has an AWS access key id, but no secret access key", where);
	parts[TOKEN_AWS_ID] = token_exchange_line(exchange, "the AWS access key id", slice_of_string(id));
	parts[TOKEN_AWS_SECRET] = token_exchange_line(exchange, "the AWS secret access key", slice_of_string(secret));
	if (session)
		parts[TOKEN_AWS_SESSION] =
			token_exchange_line(exchange, "the AWS session token", slice_of_string(session));
	aws_go_on(exchange);
	return true;
}

static bool from_environment(struct token_exchange *exchange)
{
	return take_keys(exchange, "the environment", token_exchange_variable(exchange, "AWS_ACCESS_KEY_ID"),
		token_exchange_variable(exchange, "AWS_SECRET_ACCESS_KEY"),
		token_exchange_setting(
			exchange, token_exchange_variable(exchange, "AWS_SECURITY_TOKEN"), "AWS_SESSION_TOKEN"));
}

static void add_role(struct token_exchange *exchange, struct aws_role role)
{
	struct aws *aws = exchange->progress;

	if (aws->role_count == AWS_ROLES_MAX)
		token_exchange_fail(
			exchange, "source_profile leads in a circle, or through more than %d roles", AWS_ROLES_MAX);
	else
		aws->roles[aws->role_count++] = role;
}

/* ---- profiles ---- */

static const char *value_in(
	struct token_exchange *exchange, struct aws_file file, const char *profile, const char *name)
{
	struct slice value = aws_profile_value(file, profile, name);

	return value.size ? token_exchange_copy(exchange, value) : NULL;
}

static const char *value_of(struct token_exchange *exchange, const char *profile, const char *name)
{
	const struct aws *aws = exchange->progress;
	const char *value = value_in(exchange, aws->credentials, profile, name);

	return value ? value : value_in(exchange, aws->config, profile, name);
}

static bool from_file(struct token_exchange *exchange, struct aws_file file, const char *profile)
{
	return take_keys(exchange, token_exchange_print(exchange, "the profile %s", profile),
		value_in(exchange, file, profile, "aws_access_key_id"),
		value_in(exchange, file, profile, "aws_secret_access_key"),
		value_in(exchange, file, profile, "aws_session_token"));
}

static bool unsupported(struct token_exchange *exchange, const char *profile, const char *name, const char *what)
{
	if (!value_of(exchange, profile, name))
		return false;
	token_exchange_fail(
		exchange, "the AWS profile %s has %s%s, which the gateway does not support", profile, name, what);
	return true;
}

static bool from_profile_keys(struct token_exchange *exchange, const char *profile)
{
	const struct aws *aws = exchange->progress;

	return unsupported(exchange, profile, "sso_session", " (SSO)") ||
	       unsupported(exchange, profile, "sso_start_url", " (SSO)") ||
	       from_file(exchange, aws->credentials, profile) || unsupported(exchange, profile, "login_session", "") ||
	       unsupported(exchange, profile, "credential_process", "") || from_file(exchange, aws->config, profile);
}

static const char *variable_or_value(struct token_exchange *exchange, const char *name, const char *profile,
	const char *setting, bool with_variables)
{
	const char *value = with_variables ? token_exchange_variable(exchange, name) : NULL;

	return value ? value : value_of(exchange, profile, setting);
}

static bool from_web_identity(struct token_exchange *exchange, const char *profile, bool with_variables)
{
	const char *file = variable_or_value(
		exchange, "AWS_WEB_IDENTITY_TOKEN_FILE", profile, "web_identity_token_file", with_variables);
	const struct aws_role role = {variable_or_value(exchange, "AWS_ROLE_ARN", profile, "role_arn", with_variables),
		.session_name = variable_or_value(
			exchange, "AWS_ROLE_SESSION_NAME", profile, "role_session_name", with_variables)};

	if (file)
		aws_ask_web_identity(exchange, &role, file);
	return file != NULL;
}

static bool from_credential_source(struct token_exchange *exchange, const char *source)
{
	if (strcasecmp(source, "Environment") == 0)
		return from_environment(exchange);
	if (strcasecmp(source, "EcsContainer") == 0)
		return aws_ask_container(exchange);
	if (strcasecmp(source, "Ec2InstanceMetadata") != 0)
		return false;
	aws_ask_instance(exchange);
	return true;
}

static bool from_profile_role(struct token_exchange *exchange, const char *profile);

/* A source's own keys come before its role, so a profile may be its own source. */
static bool from_source_profile(struct token_exchange *exchange, const char *profile)
{
	return (!value_of(exchange, profile, "aws_access_key_id") && from_profile_role(exchange, profile)) ||
	       from_web_identity(exchange, profile, false) || from_profile_keys(exchange, profile);
}

static bool from_profile_role(struct token_exchange *exchange, const char *profile)
{
	const struct aws_role role = {value_of(exchange, profile, "role_arn"),
		value_of(exchange, profile, "role_session_name"), value_of(exchange, profile, "external_id"),
		value_of(exchange, profile, "duration_seconds")};
	const char *other = value_of(exchange, profile, "source_profile");
	const char *source = value_of(exchange, profile, "credential_source");

	if (!role.arn || value_of(exchange, profile, "web_identity_token_file"))
		return false;
	unsupported(exchange, profile, "mfa_serial", "");
	add_role(exchange, role);
	if (!other == !source)
		token_exchange_fail(
			exchange, "the AWS profile %s needs either source_profile or credential_source", profile);
	else if (!token_exchange_failed(exchange) &&
		 !(other ? from_source_profile(exchange, other) : from_credential_source(exchange, source)))
		token_exchange_fail(exchange, "the %s of the AWS profile %s has no credentials",
			other ? "source_profile" : "credential_source", profile);
	return true;
}

static const char *look_up(void *exchange, const char *name)
{
	return token_exchange_variable(exchange, name);
}

static struct aws_file read_shared_file(struct token_exchange *exchange, bool is_config)
{
	const char *path = aws_file_path(is_config, look_up, exchange, &exchange->memory);

	if (exchange->memory.failed)
		token_exchange_fail(exchange, "out of memory");
	return (struct aws_file){token_exchange_file(exchange, NULL, path), is_config};
}

static bool from_profile(struct token_exchange *exchange, const char *own)
{
	const char *named = aws_profile_named(own, look_up, exchange);
	const char *profile = named ? named : AWS_DEFAULT_PROFILE;
	struct aws *aws = exchange->progress;

	aws->credentials = read_shared_file(exchange, false);
	aws->config = read_shared_file(exchange, true);
	if (named && !aws_profile_exists(aws->credentials, named) && !aws_profile_exists(aws->config, named))
		token_exchange_fail(
			exchange, "the AWS profile %s is in no shared file that the gateway can read", named);
	return token_exchange_failed(exchange) || from_profile_role(exchange, profile) ||
	       from_web_identity(exchange, profile, !own) || from_profile_keys(exchange, profile);
}

/* ---- the order ---- */

static void begin_token_file(struct token_exchange *exchange, const struct identity_settings *identity)
{
	const struct aws_role role = {token_exchange_setting(exchange, identity->role_arn, "AWS_ROLE_ARN"),
		.session_name = token_exchange_setting(exchange, identity->session_name, "AWS_ROLE_SESSION_NAME")};

	aws_ask_web_identity(exchange, &role, identity->token_file);
}

void aws_find_keys(struct token_exchange *exchange, void (*then)(struct token_exchange *exchange))
{
	const struct credential_settings *own = exchange->credential;
	const struct identity_settings *identity = &own->identity;
	struct aws *aws = config_alloc(&exchange->memory, 1, sizeof(*aws));

	if (!aws)
		return;
	*aws = (struct aws){.then = then, .outer_progress = exchange->progress};
	exchange->progress = aws;
	if (identity->token_file) {
		begin_token_file(exchange, identity);
		return;
	}
	if (identity->role_arn)
		add_role(exchange,
			(struct aws_role){identity->role_arn, identity->session_name, identity->external_id, NULL});
	if (take_keys(exchange, "the credential", own->access_key_id, own->secret_access_key, own->session_token) ||
		(!identity->profile && from_environment(exchange)) || from_profile(exchange, identity->profile) ||
		aws_ask_container(exchange))
		return;
	aws_ask_instance(exchange);
}

void aws_begin(struct token_exchange *exchange)
{
	aws_find_keys(exchange, token_exchange_finish);
}
