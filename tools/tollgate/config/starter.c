/* See starter.h. */
#include "store/damage.h"
#include "tools/tollgate/config/starter.h"

#include "core/kconfig.h"
#include "core/rand.h"
#include "route/providers/dialects/dialect.h"
#include "route/providers/kinds/provider_kind.h"
#include "route/settings/load.h"
#include "route/settings/text.h"
#include "store/sealed.h"
#include "tools/tollgate/litellm/adapt.h"
#include "tools/tollgate/litellm/services.h"
#include "tools/tollgate/cli/private_file.h"
#include "tools/tollgate/config/demo.h"

#include <errno.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#define APP_KEY_PREFIX "gw_virt_"
#define DRAIN_VARIABLE "TOLLGATE_DRAIN_TIMEOUT_MS"

const struct starter_key_kind starter_keys[STARTER_KEYS] = {
	[STARTER_MASTER_KEY] = {MASTER_KEY_VARIABLE, "${" MASTER_KEY_VARIABLE "}", "master.key", ""},
	[STARTER_APP_KEY] = {APP_KEY_VARIABLE, "${" APP_KEY_VARIABLE "}", "app.key", APP_KEY_PREFIX},
};

static const char demo[] =
	"providers:\n"
	"  # A provider with its key in the environment looks like this:\n"
	"  # - { name: openai, kind: openai, credentials: [{ api_key: \"${OPENAI_API_KEY}\" }] }\n"
	"  - { name: demo, kind: openai_compatible, base_url: \"${" DEMO_URL_VARIABLE "}\" } # built in\n"
	"\nmodels:\n"
	"  # - { id: \"openai/*\", provider: openai, prompt_cache: auto }\n"
	"  - id: demo\n"
	"    provider: demo\n"
	"    price: { input: 0, output: 0 }\n"
	"    capabilities: [chat, streaming, tools, parallel_tools, vision, sampling]\n";

/* Each "%" is replaced by the next string, and each "@" by that string in quotes. */
static void add(struct text *yaml, const char *pattern, ...)
{
	va_list strings;

	va_start(strings, pattern);
	for (; *pattern; pattern++) {
		if (*pattern == '%')
			text_string(yaml, va_arg(strings, const char *));
		else if (*pattern == '@')
			text_json(yaml, slice_of_string(va_arg(strings, const char *)));
		else
			text_char(yaml, *pattern);
	}
	va_end(strings);
}

/* Skips variables that the welcome text told the user to export: they name this gateway, not a provider. */
static const char *first_set(const char *const *variables, const char *listen)
{
	for (; *variables; variables++) {
		const char *value = getenv(*variables), *own = getenv(APP_KEY_VARIABLE);

		if (!value || !value[strspn(value, " \t\r\n")] || service_is_gateway(value, listen))
			continue;
		if (strncmp(value, APP_KEY_PREFIX, strlen(APP_KEY_PREFIX)) != 0 && !(own && strcmp(own, value) == 0))
			return *variables;
	}
	return NULL;
}

static const char *key_variable(const struct service *service, const char *listen)
{
	const char *variable = first_set(service->keys, listen);

	return variable ? variable : first_set(service->other_keys, listen);
}

static bool is_offered(const struct service *service, const char *listen)
{
	const char *url = service->url ? service->url : provider_kind_find(service->kind)->url;

	if (first_set(service->bases, listen))
		return service->keyless || key_variable(service, listen);
	return key_variable(service, listen) && url && !service_is_gateway(url, listen);
}

/*
 * The first releases did not find these providers, so a user may have their variables set for other programs. They
 * come last, where they take no model's name from another provider, and they do not replace the setup file.
 */
static bool yields(const struct service *service, const char *listen)
{
	return service->yields || (service->keyless && !first_set(service->bases, listen));
}

const char *starter_base_url(const struct service *service, const char *base, char url[static PATH_MAX])
{
	base = base ? base : service->url;
	if (!base)
		return NULL;
	snprintf(url, PATH_MAX, "%.*s", service_base_length(base), base);
	return strncat(url, service_missing_path(url, service->path), PATH_MAX - strlen(url) - 1);
}

static void add_provider(
	const struct service *service, const char *base, const char *variable, const char *key, struct text *yaml)
{
	char url[PATH_MAX];

	add(yaml, "  - name: %\n    kind: %\n", service->names[0], service->kind);
	if (starter_base_url(service, base, url))
		add(yaml, "    base_url: @\n", url);
	if (variable)
		add(yaml, "    credentials:\n      - api_key: ${%}\n", variable);
	else if (key)
		add(yaml, "    credentials:\n      - api_key: @\n", key);
}

/* A key with a budget cannot call a model without a price. But a cloud's model at the price 0 would escape it. */
static void add_wildcard(const struct service *service, const char *base, struct text *yaml)
{
	bool is_free = service->is_engine && !(base && strstr(base, "ollama.com"));

	add(yaml, "  - { id: \"%/*\", provider: %, % }\n", service->names[0], service->names[0],
		is_free ? "price: { input: 0, output: 0 }" : "prompt_cache: auto");
}

void starter_write_provider(const struct service *service, const char *base, const char *key, struct text *yaml)
{
	add(yaml, "providers:\n");
	add_provider(service, base, NULL, key, yaml);
	add(yaml, "\nmodels:\n");
	add_wildcard(service, base, yaml);
}

static bool find_file(const struct starter *starter, const char *name, char path[static PATH_MAX + NAME_MAX])
{
	struct stat status;

	snprintf(path, PATH_MAX + NAME_MAX, "%s/%s", starter->data_dir ? starter->data_dir : ADAPT_DATA_DIR, name);
	return lstat(path, &status) == 0;
}

const char *starter_unread_file(const struct starter *starter)
{
	char path[PATH_MAX + NAME_MAX];

	return find_file(starter, STARTER_EDITED_FILE, path) ? STARTER_EDITED_FILE : STARTER_SETUP_FILE;
}

static int add_file(const char *path, struct text *yaml)
{
	char *data = NULL;
	size_t size = 0;
	int rc = settings_read_file(path, &data, &size);

	if (rc == 0 && size > STARTER_EDITED_BYTES_MAX)
		rc = -EFBIG;
	if (rc == 0)
		text_add(yaml, slice_of(data, size));
	sealed_free(data, size);
	return rc;
}

static bool offers_any(bool yielding, const char *listen)
{
	for (const struct service *service = known_services; service->kind; service++)
		if (is_offered(service, listen) && yields(service, listen) == yielding)
			return true;
	return false;
}

static void add_wildcards(bool yielding, const char *listen, struct text *yaml)
{
	for (const struct service *service = known_services; service->kind; service++) {
		const char *base = first_set(service->bases, listen);

		if (is_offered(service, listen) && yields(service, listen) == yielding)
			add_wildcard(service, base ? getenv(base) : NULL, yaml);
	}
}

static void add_offered(const char *listen, struct text *yaml)
{
	add(yaml, "providers:\n");
	for (const struct service *service = known_services; service->kind; service++) {
		const char *base = first_set(service->bases, listen);

		if (is_offered(service, listen))
			add_provider(service, base ? getenv(base) : NULL, key_variable(service, listen), NULL, yaml);
	}
	add(yaml, "\n# Every model of each provider, as PROVIDER/NAME or just NAME. Prices come from the "
		  "catalog.\nmodels:\n");
	add_wildcards(false, listen, yaml);
	add_wildcards(true, listen, yaml);
}

int starter_write_editable(const struct starter *starter, struct text *yaml)
{
	const char *listen = starter->listen ? starter->listen : STARTER_LISTEN;
	bool replaces_setup = offers_any(false, listen);
	char path[PATH_MAX + NAME_MAX];

	if (starter->editable.data)
		text_add(yaml, starter->editable);
	else if (find_file(starter, STARTER_EDITED_FILE, path) ||
		 (!replaces_setup && find_file(starter, STARTER_SETUP_FILE, path)))
		return add_file(path, yaml);
	else if (replaces_setup || offers_any(true, listen))
		add_offered(listen, yaml);
	else
		text_string(yaml, demo);
	return 0;
}

static const char *key_of(const struct starter *starter, enum starter_key which)
{
	return starter->keys[which] ? starter->keys[which] : starter_keys[which].reference;
}

static bool has_top_level(struct slice yaml, struct slice name)
{
	while (yaml.size) {
		struct slice line = slice_cut(&yaml, '\n');
		bool is_quoted = line.size && (line.data[0] == '"' || line.data[0] == '\'');

		if (slice_starts_with(slice_after(line, is_quoted), name))
			return true;
	}
	return false;
}

/* The editable part may have its own, and a field must not stand twice. */
static void add_drain_timeout(const struct starter *starter, struct text *yaml)
{
	if (!starter->is_file && getenv(DRAIN_VARIABLE) && !has_top_level(text_slice(yaml), SLICE("drain_timeout_ms")))
		add(yaml, "\ndrain_timeout_ms: ${" DRAIN_VARIABLE "}\n");
}

int starter_write(const struct starter *starter, struct text *yaml)
{
	const char *listen = starter->listen ? starter->listen : STARTER_LISTEN;
	int rc;

	add(yaml, STARTER_FIRST_LINE
		"# `tollgate check` validates it, and docs/reference/configuration.md lists every field.\n");
	add(yaml, "\n# Read docs/production.md before other hosts can reach this address.\nlisten:\n  - address: @\n",
		listen);
	add(yaml, "\n# Receipts, spend and keys. A relative path starts at the working directory.\ndata_dir: @\n",
		starter->data_dir ? starter->data_dir : ADAPT_DATA_DIR);
	add(yaml,
		"\n# Commands such as `tollgate top` take this key from " MASTER_KEY_VARIABLE
		".\nadmin:\n  master_key: @\n",
		key_of(starter, STARTER_MASTER_KEY));
	add(yaml,
		"\n# What applications send. `tollgate keys create` makes more.\nkeys:\n  - name: app\n    secret: @\n"
		"    # budget: { monthly_usd: 50 }\n    # limits: { rpm: 600 }\n",
		key_of(starter, STARTER_APP_KEY));
	add(yaml, "\n# ${NAME} comes from the environment.\n");
	rc = starter_write_editable(starter, yaml);
	add(yaml, "\nlog:\n  format: human  # or json\n");
	if (starter->is_file)
		add(yaml, "\n# After SIGTERM, /readyz fails this long before calls are refused, so a balancer can "
			  "react.\n"
			  "drain_announce_ms: 5000\n");
	if (starter->is_file && !has_top_level(text_slice(yaml), SLICE("agents")))
		add(yaml,
			"\n# Claude Code fetches these settings after /login, with a hook that names a fallback that has\n"
			"# answered. `merge` keeps most of each machine's managed-settings.json, but not keys such\n"
			"# as policyHelper and defaultMode. Delete this section if your machines need those.\n"
			"agents:\n  claude_code:\n    managedSourcesBehavior: merge\n");
	add_drain_timeout(starter, yaml);
	return rc;
}

static int read_key(const char *path, char secret[static STARTER_KEY_BYTES])
{
	FILE *file = fopen(path, "re");

	if (!file)
		return -errno;
	secret[fread(secret, 1, STARTER_KEY_BYTES - 1, file)] = '\0';
	secret[strcspn(secret, "\r\n")] = '\0';
	fclose(file);
	return *secret ? 0 : -ENODATA;
}

int starter_key_get(enum starter_key which, const char *data_dir, bool keep, char secret[static STARTER_KEY_BYTES])
{
	struct text text = text_over(secret, STARTER_KEY_BYTES);
	char path[PATH_MAX + NAME_MAX];
	uint8_t bytes[32];
	int rc;

	data_dir = data_dir ? data_dir : ADAPT_DATA_DIR;
	snprintf(path, sizeof(path), "%s/%s", data_dir, starter_keys[which].file);
	rc = read_key(path, secret);
	if (rc != -ENOENT)
		return rc;
	rand_system(bytes, sizeof(bytes));
	text_string(&text, starter_keys[which].prefix);
	text_hex(&text, bytes, sizeof(bytes));
	text_char(&text, '\0');
	explicit_bzero(bytes, sizeof(bytes));
	if (!keep || damage_restore_unfinished(data_dir)) /* this start will fail; the restore has the keys */
		return 0;
	if (mkdir(data_dir, 0700) < 0 && errno != EEXIST)
		return -errno;
	return private_file_create(path, slice_of_string(secret));
}

const char *starter_example_model(const struct settings *settings)
{
	const char *first = NULL;

	for (unsigned i = 0; i < settings->model_count; i++) {
		const struct deployment_settings *deployment = settings->models[i].deployments;
		const struct service *service = service_find(deployment->provider_name);

		if (!first && !settings->models[i].unlisted && dialect_model_lists(&settings->models[i], "chat"))
			first = settings->models[i].id;
		if (service && service->example && !settings->models[i].unlisted &&
			strcmp(service->example, deployment->upstream_model) == 0)
			return settings->models[i].id;
	}
	return first ? first : "auto";
}

/* Prints a shell expression for the content of a key's file. */
static void print_key_file(const struct settings *settings, enum starter_key which)
{
	char folder[PATH_MAX];

	fputs("$(cat '", stdout);
	for (const char *c = realpath(settings->data_dir, folder) ? folder : settings->data_dir; *c; c++)
		printf("%c%s", *c, *c == '\'' ? "\\''" : "");
	printf("/%s')", starter_keys[which].file);
}

void starter_print_welcome(const struct settings *settings, const char *made_key, bool to_terminal)
{
	char address[ADDRESS_TEXT_BYTES];
	unsigned count = 0;

	for (unsigned i = 0; i < settings->model_count; i++)
		count += !settings->models[i].unlisted;
	format_address(&settings->listeners[0].address, address);
	printf("\nServing %u model%s", count, count == 1 ? "" : "s");
	for (unsigned i = 0; i < settings->provider_count; i++)
		printf("%s %s", i ? "," : " of", settings->providers[i].name);
	printf(" on http://%s\n\nThese two settings point an OpenAI SDK here. Try them in another terminal:\n\n"
	       "  export OPENAI_BASE_URL=http://%s/v1\n"
	       "  export OPENAI_API_KEY=",
		address, address);
	if (!*made_key)
		fputs("$" APP_KEY_VARIABLE, stdout);
	else if (to_terminal)
		fputs(made_key, stdout);
	else
		print_key_file(settings, STARTER_APP_KEY);
	printf("\n  curl $OPENAI_BASE_URL/chat/completions -H \"Authorization: Bearer $OPENAI_API_KEY\" \\\n"
	       "    --json '{\"model\":\"%s\",\"messages\":[{\"role\":\"user\",\"content\":\"Hello\"}]}'\n",
		starter_example_model(settings));
}

void starter_print_admin(const struct settings *settings, bool made_key)
{
	char address[ADDRESS_TEXT_BYTES];

	format_address(&settings->listeners[0].address, address);
	if (CONFIG(DASHBOARD))
		printf("\nThe dashboard: http://%s/ui/\n", address);
	printf("\n`tollgate top`, `receipts` and `keys` work in this folder. In another they need:\n\n  export TOLLGATE_URL=http://%s\n",
		address);
	if (made_key) {
		fputs("  export " MASTER_KEY_VARIABLE "=", stdout);
		print_key_file(settings, STARTER_MASTER_KEY);
		putchar('\n');
	}
	putchar('\n');
}
