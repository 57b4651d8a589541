/* Secrets in each spelling that a provider may quote them in. */
#include "route/routing/deployments/secrets.h"

#include <setjmp.h>
#include <stdarg.h>
#include <cmocka.h>

static struct credential_settings credentials[] = {
	{.api_key = (char[]){"sk-a/b+c\"d=="}},
	{.api_key = (char[]){"sk-a/b+c\"d==longer"}},
	{.api_key = (char[]){"none"}},
	{.api_key = (char[]){"x"}},
	{.access_key_id = (char[]){"12345678"},
		.secret_access_key = (char[]){"aws\\secret"},
		.session_token = (char[]){"session-token"}},
	{.api_key = (char[]){"this-connection"}, .workspace = "ours"},
	{.api_key = (char[]){"that-connection"}, .workspace = "theirs"},
};
static const struct provider_settings provider = {.credential_count = countof(credentials), .credentials = credentials};
static const struct secrets secrets = {.provider = &provider, .used = &credentials[5]};

typedef struct slice remover(const struct secrets *secrets, struct slice text, struct arena *arena);

static void expect(remover *remove_secrets, const char *said, const char *shown)
{
	struct arena_pool pool;
	struct arena arena;
	struct slice got;

	arena_pool_init(&pool, 1);
	arena_init(&arena, &pool, ARENA_BLOCK_BYTES);
	got = remove_secrets(&secrets, slice_of_string(said), &arena);
	if (!slice_equal(got, slice_of_string(shown)))
		fail_msg("%s became %.*s", said, (int)got.size, got.data);
	arena_fini(&arena);
	arena_pool_fini(&pool);
}

static void texts(void **)
{
	expect(secrets_remove, "Bearer sk-a/b+c\"d== is bad", "Bearer [redacted] is bad");
	expect(secrets_remove, "sk-a/b+c\"d==longer", "[redacted]");
	expect(secrets_remove, "?key=sk-a%2Fb%2bc%22d%3D%3D&", "?key=[redacted]&");
	expect(secrets_remove, "12345678/aws\\secret/session-token", "[redacted]/[redacted]/[redacted]");
	expect(secrets_remove, "none x nonetheless anone", "[redacted] x nonetheless anone");
	expect(secrets_remove, "none none", "[redacted] [redacted]");
	expect(secrets_remove, "sk-a/b %4 \\u00 \\", "sk-a/b %4 \\u00 \\");
	/* An echoed guess must not reveal what another workspace's key is. */
	expect(secrets_remove, "this-connection that-connection", "[redacted] that-connection");
}

static void json(void **)
{
	expect(secrets_remove_from_json, "{\"m\":\"\\u0073k-a\\/b\\u002Bc\\\"d==\\n\"}", "{\"m\":\"[redacted]\\n\"}");
	expect(secrets_remove_from_json, "\"[\\\"sk-a\\\\/b+c\\\\\\\"d==\\\"]\"", "\"[\\\"[redacted]\\\"]\"");
	expect(secrets_remove_from_json, "{\"12345678\":\r\n[12345678,\"\",\"\\\\\"]}",
		"{\"[redacted]\":[12345678,\"\",\"\\\\\"]}");
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(texts), cmocka_unit_test(json)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
