/* Which region a Bedrock provider's credentials get from AWS's variables and shared files, and which API its host. */
#include "route/settings/settings.h"

#include "core/config_tree.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>
/* cmocka wants the above first. */
#include <cmocka.h>

#define FOUND "{ name: found, identity: { source: aws } }"
#define OF(profile) "{ name: " profile ", identity: { source: aws, profile: " profile " } }"
#define KEYS(more) "{ name: keys, access_key_id: i, secret_access_key: s" more " }"
#define AT(host) "kind: bedrock, base_url: 'https://" host "'"
#define PROXY "base_url: 'https://proxy.example',"

static const struct {
	const char *path, *text;
} files[] = {
	{".aws/config", "[default]\nregion = eu-central-1\n"
			"[profile paris]\ns3 =\n  region = us-west-1\nregion = eu-west-3\n"
			"[profile both]\nregion = us-west-2\n"
			"[profile role]\nrole_arn = a\nsource_profile = paris\n"
			"[profile odd]\nregion = example.com/\n"},
	{".aws/credentials", "[both]\nregion = eu-north-1\n"},
	{"other", "\xef\xbb\xbf[default]\r\nregion=ap-south-1\r\n"},
};

static const struct example {
	const char *credentials;
	const char *regions; /* the provider's, then those of further credentials; "-": none. NULL: it is refused */
	const char *variable, *value, *more, *warning;
} examples[] = {
	{FOUND, .regions = "eu-central-1"},
	{OF("paris"), .regions = "eu-west-3"},
	{OF("both"), .regions = "eu-north-1"},
	{FOUND, "eu-west-3", .variable = "AWS_PROFILE", "paris"},
	{FOUND, "eu-west-3", .variable = "AWS_DEFAULT_PROFILE", "paris"},
	{FOUND, "eu-central-1", .variable = "AWS_PROFILE", ""},
	{OF("both"), "eu-north-1", .variable = "AWS_PROFILE", "paris"},
	{FOUND, "ap-south-1", .variable = "AWS_CONFIG_FILE", "~/other"},
	{OF("paris"), "sa-east-1", .variable = "AWS_REGION", "sa-east-1"},
	{OF("paris"), "us-east-1", .variable = "AWS_DEFAULT_REGION", "us-east-1"},
	{"{ region: us-east-1, identity: { source: aws } }", .regions = "us-east-1"},
	{OF("paris") "," OF("both") "," OF("role") "," KEYS(""), .regions = "eu-west-3 eu-north-1 - -"},
	{KEYS(", region: eu-west-1") "," OF("paris"), .regions = "eu-west-1 -"},

	{KEYS(""), .regions = "eu-central-1"},
	{"{ api_key: k }", "sa-east-1", .variable = "AWS_REGION", "sa-east-1"},

	{OF("role"), .warning = "provider aws has no AWS region"},
	{KEYS(""), NULL, "AWS_CONFIG_FILE", "~/missing", .warning = "has no AWS region"},
	{"{ api_key: k }", NULL, "AWS_CONFIG_FILE", "~/missing", .warning = "has no AWS region"},
	{FOUND, NULL, "AWS_CONFIG_FILE", "~/missing", .warning = "has no AWS region"},
	{FOUND, NULL, "AWS_CONFIG_FILE", "~/.aws", .warning = "has no AWS region"},
	{OF("odd"), .warning = "has no AWS region"},
	{FOUND, "us-east-1", "AWS_CONFIG_FILE", "~/.aws", PROXY, "config file cannot be read"},
	{OF("odd"), "us-east-1", .more = PROXY, "profile's region is ignored"},

	{OF("paris") "," OF("both"), "eu-west-3 -", .more = PROXY},
	{OF("paris") "," KEYS(", region: us-east-1"), "us-east-1 us-east-1", .more = PROXY, "are signed for us-east-1"},
	{OF("paris"), "us-east-1", .more = "base_url: 'https://bedrock-runtime.us-east-1.amazonaws.com',"},
};

static char home[] = "/tmp/tollgate-aws-XXXXXX";
static const struct example *example;

static const char *look_up(void *, const char *name)
{
	if (example->variable && strcmp(name, example->variable) == 0)
		return example->value;
	return strcmp(name, "HOME") == 0 ? home : NULL;
}

static void say(void *said, unsigned, unsigned, const char *message)
{
	text_string(said, message);
}

static void check_example(void)
{
	char yaml[1024], said_memory[1024] = "", regions_memory[128] = "";
	struct text said = text_over(said_memory, sizeof(said_memory) - 1);
	struct text regions = text_over(regions_memory, sizeof(regions_memory) - 1);
	int size = snprintf(yaml, sizeof(yaml),
		"admin: { master_key: 0123456789abcdef }\nproviders: [{ name: aws, kind: bedrock, %s credentials: [%s] }]",
		example->more ? example->more : "", example->credentials);
	const struct config_source source = {.yaml = slice_of(yaml, (size_t)size), .lookup = look_up};
	struct settings *settings = settings_parse_source(&source, NULL, say, say, &said);

	if (!settings != !example->regions ||
		(example->warning ? !strstr(said_memory, example->warning) : !!strstr(said_memory, "region")))
		fail_msg("%s: the messages are \"%s\"", yaml, said_memory);
	if (!settings)
		return;
	text_string(&regions, settings->providers->aws_region);
	for (unsigned i = 1; i < settings->providers->credential_count; i++) {
		const char *region = settings->providers->credentials[i].region;

		text_format(&regions, " %s", region ? region : "-");
	}
	assert_string_equal(regions_memory, example->regions);
	settings_free(settings);
}

static void test_regions(void **)
{
	assert_true(mkdtemp(home) && chdir(home) == 0 && mkdir(".aws", 0700) == 0);
	for (size_t i = 0; i < countof(files); i++) {
		FILE *file = fopen(files[i].path, "w");

		assert_true(file && fputs(files[i].text, file) >= 0 && fclose(file) == 0);
	}
	for (example = examples; example < examples + countof(examples); example++)
		check_example();
	for (size_t i = 0; i < countof(files); i++)
		assert_int_equal(unlink(files[i].path), 0);
	assert_true(rmdir(".aws") == 0 && rmdir(home) == 0);
}

static void test_claude_api(void **)
{
	enum { REFUSED = -1 };
	static const struct {
		const char *fields;
		int api;
	} rows[] = {
		{"kind: bedrock", CLAUDE_API_TRY_INVOKE},
		{AT("bedrock-runtime-fips.us-gov-west-1.amazonaws.com"), CLAUDE_API_TRY_INVOKE},
		{AT("vpce-0a-b1.bedrock-runtime.eu-west-1.vpce.amazonaws.com"), CLAUDE_API_TRY_INVOKE},
		{AT("bedrock-runtime.cn-north-1.amazonaws.com.cn:443/"), CLAUDE_API_TRY_INVOKE},
		{AT("bedrock-runtime.us-east-1.api.aws"), CLAUDE_API_TRY_INVOKE},
		{AT("a1.execute-api.us-east-1.amazonaws.com"), CLAUDE_API_CONVERSE},
		{AT("bedrock-runtime.us-east-1.amazonaws.com.example"), CLAUDE_API_CONVERSE},
		{AT("proxy.example") ", claude_api: invoke", CLAUDE_API_INVOKE},
		{"kind: bedrock, claude_api: converse", CLAUDE_API_CONVERSE},
		{"kind: bedrock, extra_betas: ['a\"b']", REFUSED},
		{"kind: bedrock_mantle, claude_api: invoke", REFUSED},
		{"kind: anthropic, extra_fields: [a]", REFUSED},
	};

	example = examples;
	for (size_t i = 0; i < countof(rows); i++) {
		LOCAL_TEXT(yaml, 512);
		LOCAL_TEXT(said, 1024);
		struct settings *settings;

		text_append(&yaml, "admin: { master_key: 0123456789abcdef }\nproviders: [{ name: aws, ", rows[i].fields,
			", credentials: [{ api_key: k",
			strstr(rows[i].fields, "kind: anthropic") ? "" : ", region: us-east-1", " }] }]");
		settings = settings_parse_source(
			&(struct config_source){.yaml = text_slice(&yaml), .lookup = look_up}, NULL, say, say, &said);
		if ((settings ? (int)settings->providers->aws.claude_api.value : REFUSED) != rows[i].api)
			fail_msg("%s: %.*s", rows[i].fields, (int)said.size, said.data);
		if (settings)
			settings_free(settings);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_regions), cmocka_unit_test(test_claude_api)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
