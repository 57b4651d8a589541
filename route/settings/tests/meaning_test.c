/* Which differences between two files the nodes of a cluster see. */
#include "route/settings/meaning.h"

#include "route/settings/models.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define A "{ name: a, kind: openai, credentials: [{ api_key: first-secret }] }"
#define B "{ name: b, kind: openai_compatible, base_url: 'http://b.test/v1' }"
#define M "{ id: m, provider: a, price: { input: 1, output: 2 } }"
#define W "{ id: 'b/*', provider: b }"

enum { PROVIDERS = 1 << MEANING_PROVIDERS, MODELS = 1 << MEANING_MODELS };

static void fail_on(void *, unsigned line, unsigned column, const char *message)
{
	fail_msg("%u:%u: %s", line, column, message);
}

/* Each load gets another list. */
static void list(struct model_lister *, const struct provider_settings *, const struct credential_settings *,
	model_lister_visit *visit, void *context)
{
	static unsigned count;
	char name[32];

	snprintf(name, sizeof(name), "listed-%u", count++);
	visit(context, slice_of_string(name), 0);
}

static struct settings_meaning meaning_of(const char *providers, const char *models)
{
	struct settings_meaning meaning;
	struct settings *settings;
	char yaml[1024];

	snprintf(yaml, sizeof(yaml),
		"admin: { master_key: master-key-for-tests-0123456789 }\nproviders: [%s]\nmodels: [%s]\n"
		"cluster: { enabled: true, keys: ['AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA='] }\n",
		providers, models);
	settings = settings_parse_source(&(struct config_source){.yaml = slice_of_string(yaml)},
		&(struct model_lister){.list = list, .price_update = ""}, fail_on, NULL, NULL);
	meaning = *settings_meaning(settings);
	settings_free(settings);
	return meaning;
}

static void only_meaning_counts(void **)
{
	static const struct {
		const char *providers, *models;
		unsigned differing;
	} cases[] = {
		{A "," B, M "," W, 0},
		{B "," A, W "," M, 0},
		{"{ name: a, kind: openai, credentials: [{ api_key: other-secret }] }," B, M "," W, 0},
		{A ", { name: b, kind: openai_compatible, base_url: 'http://b.test:80/v1/' }", M "," W, 0},
		{A "," B, "{ id: m, deployments: [{ provider: a }], price: { output: 2.0, input: 1 } }," W, 0},
		{A ", { name: b, kind: openai_compatible, base_url: 'http://c.test/v1' }", M "," W, PROVIDERS},
		{A ", { name: b, kind: openai_compatible, base_url: 'http://b.test/v1', discount_percent: 5 }", M "," W,
			PROVIDERS},
		{A "," B, "{ id: m, provider: a, price: { input: 1, output: 2, cached_input: 0 } }," W, MODELS},
		{A "," B, "{ id: m, provider: a, upstream_model: n, price: { input: 1, output: 2 } }," W, MODELS},
		{A "," B, "{ id: m, provider: b, price: { input: 1, output: 2 } }," W, MODELS},
		{A "," B,
			"{ id: m, deployments: [{ provider: a, price: { input: 3, output: 2 } }], price: { input: 1, output: 2 } }," W,
			MODELS},
		{A, M, PROVIDERS | MODELS},
	};
	struct settings_meaning first;

	if (!CONFIG(CLUSTER))
		skip();
	first = meaning_of(A "," B, M "," W);
	for (size_t i = 0; i < countof(cases); i++) {
		struct settings_meaning other = meaning_of(cases[i].providers, cases[i].models);
		unsigned differing = 0;

		for (unsigned part = 0; part < MEANING_PARTS; part++)
			differing |= (unsigned)(first.of[part] != other.of[part]) << part;
		if (differing != cases[i].differing)
			fail_msg("case %zu differs in %u", i, differing);
	}
}

#define TIERED(tier)                                                                                                   \
	"{ id: t, provider: a, price: { input: 1, output: 1 }, price_variants: [{ service_tier: " tier                 \
	", price: { input: 2 } }] }"

/* Another order puts the tier's name at another address. */
static void a_variant_counts_by_its_names(void **)
{
	uint64_t first;

	if (!CONFIG(CLUSTER))
		skip();
	first = meaning_of(A, M "," TIERED("priority")).of[MEANING_MODELS];
	assert_int_equal(first, meaning_of(A, TIERED("priority") "," M).of[MEANING_MODELS]);
	assert_int_not_equal(first, meaning_of(A, M "," TIERED("flex")).of[MEANING_MODELS]);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_meaning_counts), cmocka_unit_test(a_variant_counts_by_its_names)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
