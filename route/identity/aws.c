/*
 * Where AWS credentials come from, in botocore's order: keys in the environment, a profile's role, web identity, the
 * shared files, a container, an instance. A function that returns true has found them, or has failed the sign-in.
 */
#include "route/identity/aws.h"

static const char *variable(struct signin *signin, const char *name)
{
	return signin_setting(signin, NULL, name);
}

static bool take_keys(struct signin *signin, const char *where, const char *id, const char *secret, const char *session)
{
	char **parts = signin->token.parts;

	if (!id)
		return false;
	if (!secret)
		signin_fail(signin, "%s has an AWS access key id, but no secret access key", where);
	parts[TOKEN_AWS_ID] = signin_line(signin, "the AWS access key id", slice_of_string(id));
	parts[TOKEN_AWS_SECRET] = signin_line(signin, "the AWS secret access key", slice_of_string(secret));
	if (session)
		parts[TOKEN_AWS_SESSION] = signin_line(signin, "the AWS session token", slice_of_string(session));
	aws_go_on(signin);
	return true;
}

static bool from_environment(struct signin *signin)
{
	return take_keys(signin, "the environment", variable(signin, "AWS_ACCESS_KEY_ID"),
		variable(signin, "AWS_SECRET_ACCESS_KEY"),
		signin_setting(signin, variable(signin, "AWS_SECURITY_TOKEN"), "AWS_SESSION_TOKEN"));
}

static void add_role(struct signin *signin, struct aws_role role)
{
	struct aws *aws = signin->progress;

	if (aws->role_count == AWS_ROLES_MAX)
		signin_fail(signin, "source_profile leads in a circle, or through more than %d roles", AWS_ROLES_MAX);
	else
		aws->roles[aws->role_count++] = role;
}

/* ---- profiles ---- */

static const char *value_in(struct signin *signin, struct aws_file file, const char *profile, const char *name)
{
	struct slice value = aws_profile_value(file, profile, name);

	return value.size ? signin_copy(signin, value) : NULL;
}

static const char *value_of(struct signin *signin, const char *profile, const char *name)
{
	const struct aws *aws = signin->progress;
	const char *value = value_in(signin, aws->credentials, profile, name);

	return value ? value : value_in(signin, aws->config, profile, name);
}

static bool from_file(struct signin *signin, struct aws_file file, const char *profile)
{
	return take_keys(signin, signin_print(signin, "the profile %s", profile),
		value_in(signin, file, profile, "aws_access_key_id"),
		value_in(signin, file, profile, "aws_secret_access_key"),
		value_in(signin, file, profile, "aws_session_token"));
}

static bool unsupported(struct signin *signin, const char *profile, const char *name, const char *what)
{
	if (!value_of(signin, profile, name))
		return false;
	signin_fail(signin, "the AWS profile %s has %s%s, which the gateway does not support", profile, name, what);
	return true;
}

static bool from_profile_keys(struct signin *signin, const char *profile)
{
	const struct aws *aws = signin->progress;

	return unsupported(signin, profile, "sso_session", " (SSO)") ||
	       unsupported(signin, profile, "sso_start_url", " (SSO)") ||
	       from_file(signin, aws->credentials, profile) || unsupported(signin, profile, "login_session", "") ||
	       unsupported(signin, profile, "credential_process", "") || from_file(signin, aws->config, profile);
}

static const char *variable_or_value(
	struct signin *signin, const char *name, const char *profile, const char *setting, bool with_variables)
{
	const char *value = with_variables ? variable(signin, name) : NULL;

	return value ? value : value_of(signin, profile, setting);
}

static bool from_web_identity(struct signin *signin, const char *profile, bool with_variables)
{
	const char *file = variable_or_value(
		signin, "AWS_WEB_IDENTITY_TOKEN_FILE", profile, "web_identity_token_file", with_variables);
	const struct aws_role role = {variable_or_value(signin, "AWS_ROLE_ARN", profile, "role_arn", with_variables),
		.session_name = variable_or_value(
			signin, "AWS_ROLE_SESSION_NAME", profile, "role_session_name", with_variables)};

	if (file)
		aws_ask_web_identity(signin, &role, file);
	return file != NULL;
}

static bool from_credential_source(struct signin *signin, const char *source)
{
	if (strcasecmp(source, "Environment") == 0)
		return from_environment(signin);
	if (strcasecmp(source, "EcsContainer") == 0)
		return aws_ask_container(signin);
	if (strcasecmp(source, "Ec2InstanceMetadata") != 0)
		return false;
	aws_ask_instance(signin);
	return true;
}

static bool from_profile_role(struct signin *signin, const char *profile);

/* A source's own keys come before its role, so a profile may be its own source. */
static bool from_source_profile(struct signin *signin, const char *profile)
{
	return (!value_of(signin, profile, "aws_access_key_id") && from_profile_role(signin, profile)) ||
	       from_web_identity(signin, profile, false) || from_profile_keys(signin, profile);
}

static bool from_profile_role(struct signin *signin, const char *profile)
{
	const struct aws_role role = {value_of(signin, profile, "role_arn"),
		value_of(signin, profile, "role_session_name"), value_of(signin, profile, "external_id"),
		value_of(signin, profile, "duration_seconds")};
	const char *other = value_of(signin, profile, "source_profile");
	const char *source = value_of(signin, profile, "credential_source");

	if (!role.arn || value_of(signin, profile, "web_identity_token_file"))
		return false;
	unsupported(signin, profile, "mfa_serial", "");
	add_role(signin, role);
	if (!other == !source)
		signin_fail(signin, "the AWS profile %s needs either source_profile or credential_source", profile);
	else if (!signin_failed(signin) &&
		 !(other ? from_source_profile(signin, other) : from_credential_source(signin, source)))
		signin_fail(signin, "the %s of the AWS profile %s has no credentials",
			other ? "source_profile" : "credential_source", profile);
	return true;
}

static struct slice read_shared_file(struct signin *signin, const char *name, const char *in_home)
{
	const char *path = variable(signin, name);

	if (path && slice_starts_with(slice_of_string(path), SLICE("~/")))
		path = signin_in_home(signin, path + 2);
	return signin_file(signin, NULL, path ? path : signin_in_home(signin, in_home));
}

static bool from_profile(struct signin *signin, const char *own)
{
	const char *named = signin_setting(signin, signin_setting(signin, own, "AWS_DEFAULT_PROFILE"), "AWS_PROFILE");
	const char *profile = named ? named : "default";
	struct aws *aws = signin->progress;

	aws->credentials.text = read_shared_file(signin, "AWS_SHARED_CREDENTIALS_FILE", ".aws/credentials");
	aws->config = (struct aws_file){read_shared_file(signin, "AWS_CONFIG_FILE", ".aws/config"), true};
	if (named && !aws_profile_exists(aws->credentials, named) && !aws_profile_exists(aws->config, named))
		signin_fail(signin, "the AWS profile %s is in no shared file that the gateway can read", named);
	return signin_failed(signin) || from_profile_role(signin, profile) ||
	       from_web_identity(signin, profile, !own) || from_profile_keys(signin, profile);
}

/* ---- the order ---- */

static void begin_token_file(struct signin *signin, const struct identity_settings *identity)
{
	const struct aws_role role = {signin_setting(signin, identity->role_arn, "AWS_ROLE_ARN"),
		.session_name = signin_setting(signin, identity->session_name, "AWS_ROLE_SESSION_NAME")};

	aws_ask_web_identity(signin, &role, identity->token_file);
}

void aws_begin(struct signin *signin)
{
	const struct credential_settings *own = signin->credential;
	const struct identity_settings *identity = &own->identity;

	signin->progress = config_alloc(&signin->memory, 1, sizeof(struct aws));
	if (!signin->progress)
		return;
	if (identity->token_file) {
		begin_token_file(signin, identity);
		return;
	}
	if (identity->role_arn)
		add_role(signin,
			(struct aws_role){identity->role_arn, identity->session_name, identity->external_id, NULL});
	if (take_keys(signin, "the credential", own->access_key_id, own->secret_access_key, own->session_token) ||
		(!identity->profile && from_environment(signin)) || from_profile(signin, identity->profile) ||
		aws_ask_container(signin))
		return;
	aws_ask_instance(signin);
}
