/* The introduction and the sections of docs/reference/configuration.md. The fields come from the schema tables. */
#include "tools/generate/reference/configuration.h"

#include "route/settings/proxy.h"
#include "route/settings/tables.h"
#include "tools/generate/reference/schema_page.h"

static const char introduction[] =
	"# Configuration\n"
	"\n"
	"<!-- `make docs` writes this page from route/settings/table*.c and tools/generate/reference/. -->\n"
	"\n"
	"The gateway reads one YAML file. `tollgate run -c FILE` serves it. `tollgate check -c FILE` reports\n"
	"every mistake in it with line and column. This file is enough for one model at a local server, and\n"
	"[tools/dist/install/tollgate.yaml](../../tools/dist/install/tollgate.yaml) is a larger one:\n"
	"\n"
	"```yaml\n"
	"admin: { master_key: \"${TOLLGATE_MASTER_KEY}\" }\n"
	"providers:\n"
	"  - name: openai\n"
	"    kind: openai_compatible\n"
	"    base_url: http://127.0.0.1:8000/v1\n"
	"    credentials: [{ name: primary, api_key: \"${API_KEY}\" }]\n"
	"models:\n"
	"  - { id: openai/gpt-4o-mini, provider: openai, price: { input: 0.15, output: 0.60 } }\n"
	"keys:\n"
	"  - { name: app, secret: \"${APP_KEY}\" }\n"
	"```\n"
	"\n"
	"- **Variables.** `${VAR}` in a value comes from the environment and must be set. `${VAR:-default}`\n"
	"  need not be set. `$${` is a literal `${`. Inside `{ }` and `[ ]` a variable needs quotes. A blank\n"
	"  variable is an error in a field that [restricts something](operations.md#variables-and-secrets).\n"
	"- **Defaults.** A field that is left out or `null` takes its default. An unset list is empty, and the\n"
	"  fields of an unset map have their own defaults. An unknown field is an error.\n"
	"- **Durations and money.** A duration is a whole number in the unit that ends its name: `_ms`, `_s`,\n"
	"  `_seconds` or `_days`. Money is an exact decimal of US dollars, without an exponent.\n"
	"- **Reload.** SIGHUP reads the file and the certificates again and drops no connection. A file with\n"
	"  errors changes nothing. The tables name the fields that need a restart.\n"
	"- **Build options.** `make menuconfig` chooses what is compiled in. A build without TLS rejects the\n"
	"  `tls` fields.\n"
	"\n"
	"## Types\n"
	"\n"
	"Each section below describes a map, unless it says otherwise. A bare range such as 1..20 is a whole\n"
	"number. These types have short names:\n";

static const struct schema_term terms[] = {
	{"a text", "texts", "a string of 1..4096 bytes"},
	{"a short text", "short texts", "a string of 1..256 bytes"},
	{"a name", "names", EXPECTED_NAME},
	{"a model id", "model ids", EXPECTED_MODEL_ID},
	{"an amount", "amounts", "a number 0..1000000000 with at most 9 decimals"},
	{"a token price", "token prices", "a number 0..1000000 with at most 6 decimals"},
	{"a unit price", "unit prices", "a number 0..1000 with at most 9 decimals"},
	{"a socket address", "socket addresses", EXPECTED_ADDRESS},
	{"a network", "networks", EXPECTED_NETWORK},
	{"a proxy URL", "proxy URLs", EXPECTED_PROXY_URL "; or none"},
};

static const struct schema_section sections[] = {
	{"Top level", "Only `admin.master_key` is required.", &settings_schema},
	{"A person's settings",
		"The file has none. `PATCH /admin/people/{id}` sets these for a workspace, or with `?team=` for one "
		"team's keys. A call gets the first budget that is set, as a whole: the person's own, their own in the "
		"key's team, the team's `users.budget`, or the workspace's. Its limits are chosen likewise. "
		"The settings are deleted with their team or workspace.",
		&person_patch_schema},
	{"Limits",
		"Plans, workspaces, teams, keys, people and client addresses share these fields. See [Keys and "
		"limits](../keys-and-limits.md).",
		&limit_schema},
	{"Budget", "Workspaces, teams, keys, people and tags share these fields. See [Budgets](../budgets.md).",
		&budget_schema},
	{"Comparison", "A rule compares a number with these fields. All that are given must hold.", &comparison_schema},
};

bool configuration_print(struct text *out, struct text *problems)
{
	const struct schema_outline outline = {.sections = sections,
		.section_count = sizeof(sections) / sizeof(sections[0]),
		.terms = terms,
		.term_count = sizeof(terms) / sizeof(terms[0])};

	text_string(out, introduction);
	return schema_page_print(&outline, out, problems);
}
