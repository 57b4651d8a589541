/* What follows from other fields. Runs after wrong fields as well, so each string may be missing. */
#include "core/clock.h"
#include "core/ulid.h"
#include "route/providers/catalog/model_names.h"
#include "route/providers/dialects/aws_region.h"
#include "route/settings/body_limits.h"
#include "route/settings/sections.h"
#include "route/settings/models.h"
#include "route/settings/tables.h"

#include <arpa/inet.h>
#include <assert.h>
#include <netinet/in.h>
#include <wolfssl/options.h>
#include <wolfssl/wolfcrypt/hash.h>

static char *copy_string(struct settings_load *load, const char *text)
{
	return config_copy(load->walk.memory, slice_of_string(text));
}

static void derive_listener(struct settings_load *load)
{
	struct settings *settings = load->settings;

	if (settings->listener_count)
		return;
	settings->listeners = config_alloc(load->walk.memory, 1, sizeof(*settings->listeners));
	if (!settings->listeners)
		return;
	settings->listener_count = 1;
	parse_address(SLICE("0.0.0.0:8080"), &settings->listeners[0].address, load->walk.memory);
}

/* The four plans exist unless they are redefined. */
static void derive_plans(struct settings_load *load)
{
	static const struct {
		const char *id;
		struct limit_settings limits;
	} standard[] = {
		{"free", {.rpm = 20, .tpm = 40000, .rpd = 1000, .tpm_counts_cached = true}},
		{"starter", {.rpm = 100, .tpm = 200000, .rpd = 10000, .tpm_counts_cached = true}},
		{"pro", {.rpm = 500, .tpm = 1000000, .rpd = 100000, .tpm_counts_cached = true}},
		{"enterprise", {.tpm_counts_cached = true}},
	};
	struct settings *settings = load->settings;
	unsigned i, j, declared = settings->plan_count, standard_count = sizeof(standard) / sizeof(standard[0]);
	struct plan_settings *plans = config_alloc(load->walk.memory, declared + standard_count, sizeof(*plans));

	if (!plans)
		return;
	if (declared)
		memcpy(plans, settings->plans, declared * sizeof(*plans));
	for (i = 0; i < standard_count; i++) {
		for (j = 0; j < declared && !(plans[j].id && strcmp(plans[j].id, standard[i].id) == 0); j++)
			;
		if (j == declared)
			plans[settings->plan_count++] =
				(struct plan_settings){copy_string(load, standard[i].id), standard[i].limits};
	}
	settings->plans = plans;
}

/*
 * Every translation of a LiteLLM file has `users.from_body` for the workspace `default`. That alone must not hide what an
 * admin has stored for this workspace, such as a budget, nor close it to the admin API.
 */
static bool says_only_from_body(const struct settings_load *load, unsigned index)
{
	const struct config_node *list = config_member(load->root, "workspaces"), *users;
	const struct config_entry *entry = list ? list->first : NULL;

	for (; entry && index; index--)
		entry = entry->next;
	users = entry ? config_member(entry->value, "users") : NULL;
	return users && entry->value->count == 2 && users->count == 1 && config_member(users, "from_body");
}

/* The workspace `default` exists without being declared. */
static void derive_workspace(struct settings_load *load)
{
	struct settings *settings = load->settings;
	unsigned i, declared = settings->workspace_count;
	struct workspace_settings *workspaces;

	for (i = 0; i < declared; i++) {
		if (settings->workspaces[i].id && strcmp(settings->workspaces[i].id, "default") == 0) {
			settings->workspaces[i].built_in = says_only_from_body(load, i);
			return;
		}
	}
	workspaces = config_alloc(load->walk.memory, declared + 1, sizeof(*workspaces));
	if (!workspaces)
		return;
	if (declared)
		memcpy(workspaces, settings->workspaces, declared * sizeof(*workspaces));
	schema_read(&load->walk, &workspace_schema, NULL, NULL, &workspaces[declared]);
	workspaces[declared].id = copy_string(load, "default");
	workspaces[declared].built_in = true;
	settings->workspaces = workspaces;
	settings->workspace_count++;
}

static char *default_url(struct settings_load *load, const struct provider_settings *provider)
{
	LOCAL_TEXT(url, 256);

	provider_default_url(provider, &url);
	assert(!url.full); /* a region has at most 64 bytes */
	return url.size ? config_copy(load->walk.memory, text_slice(&url)) : NULL;
}

static char *path_prefix(struct settings_load *load, const struct provider_settings *provider, struct slice path)
{
	enum { EXTENSION_BYTES = 256 }; /* a project has at most 129 bytes, and a location 64 */
	struct text whole;

	if (!provider->kind->extend_path)
		return config_copy(load->walk.memory, path);
	whole = text_over(config_alloc(load->scratch, path.size + EXTENSION_BYTES, 1), path.size + EXTENSION_BYTES);
	if (!whole.data)
		return NULL;
	text_add(&whole, path);
	provider->kind->extend_path(provider, &whole);
	assert(!whole.full);
	return config_copy(load->walk.memory, text_slice(&whole));
}

/* The host may tell more than the kind does. */
static void derive_streams(struct provider_settings *provider, bool is_at_bedrock)
{
	const struct provider_kind *of_host = provider_kind_find(catalog_provider_of(provider));

	if (!provider->streams.output_tokens_per_s && of_host)
		provider->streams.output_tokens_per_s = of_host->output_tokens_per_s;
	provider->streams.ignore_hang_up =
		provider->kind->streams.ignore_hang_up || is_at_bedrock || (of_host && of_host->streams.ignore_hang_up);
}

static void derive_timeouts(struct provider_settings *provider)
{
	provider->connect_ns = provider->fixed.connect_ns ?: 2 * NS_PER_S;
	provider->first_token_ns = provider->fixed.first_token_ns ?: 60 * NS_PER_S;
	provider->idle_ns = provider->fixed.idle_ns ?: 60 * NS_PER_S;
	provider->total_ns = provider->fixed.total_ns ?: 600 * NS_PER_S;
}

static void derive_provider(struct settings_load *load, struct provider_settings *provider)
{
	struct url_parts parts;

	derive_timeouts(provider);
	provider->aws_region = provider_aws_region(provider);
	provider->aws.host_follows_region = provider->aws_region && !provider->base_url;
	if (!provider->base_url)
		provider->base_url = default_url(load, provider);
	if (!provider->base_url || !url_split(slice_of_string(provider->base_url), &parts))
		return;
	if (parts.path.size && parts.path.data[parts.path.size - 1] == '/')
		parts.path.size--;
	if (!parts.path.size && provider->kind->version_path)
		parts.path = slice_of_string(provider->kind->version_path);
	provider->host = config_copy(load->walk.memory, parts.host);
	provider->path_prefix = path_prefix(load, provider, parts.path);
	provider->port = parts.port;
	provider->tls = parts.https;
	if (!provider->aws.claude_api.given && aws_host_is_bedrock(parts.host))
		provider->aws.claude_api.value = CLAUDE_API_TRY_INVOKE;
	derive_streams(provider, aws_host_is_bedrock(parts.host));
	if (!provider->api_version && provider->kind->default_version && !provider_is_unversioned(provider))
		provider->api_version = copy_string(load, provider->kind->default_version);
}

/* SHA-256(kind NUL workspace NUL name): the same on every node, after a restart and with a new secret. */
void settings_derive_key_id(struct settings_load *load, struct key_settings *key, const char *kind, const char *name)
{
	struct ulid ulid;
	uint8_t digest[32];
	size_t size;
	char *text;

	if (!key->workspace || !name)
		return;
	size = strlen(kind) + 1 + strlen(key->workspace) + 1 + strlen(name);
	text = config_alloc(load->scratch, size + 1, 1);
	if (!text)
		return;
	stpcpy(stpcpy(stpcpy(text, kind) + 1, key->workspace) + 1, name);
	if (wc_Sha256Hash((const uint8_t *)text, (word32)size, digest) != 0) {
		load->scratch->failed = true; /* the only way that it fails */
		return;
	}
	memcpy(ulid.bytes, digest, sizeof(ulid.bytes));
	memcpy(key->id, "vk_", 3);
	ulid_print(&ulid, key->id + 3);
	key->id[3 + ULID_TEXT_BYTES] = 0;
}

static uint32_t named_members(const struct schema *section, const struct config_node *node, const char *name)
{
	const struct schema *schema = schema_find(section, slice_of_string(name))->object;
	uint32_t members = 0;

	for (unsigned i = 0; i < schema->count; i++)
		if (config_member(config_member(node, name), schema->fields[i].name))
			members |= UINT32_C(1) << i;
	return members;
}

static void derive_declared(struct settings_load *load, enum section section)
{
	const struct schema_field *row = section_row(section);
	const struct config_node *node = config_member(load->root, row->name);

	for (unsigned i = 0; i < row->object->count; i++)
		if (!config_is_null(config_member(node, row->object->fields[i].name)))
			load->settings->declared[section] |= UINT32_C(1) << i;
	if (section == SECTION_ROUTING) {
		load->settings->routing.more.declared_retries = named_members(row->object, node, "retries");
		load->settings->routing.more.declared_hedge = named_members(row->object, node, "hedge");
	}
}

/* A single gateway refuses new calls while it drains. In a cluster the other nodes take them, so it can wait longer. */
static void derive_drain(struct settings_load *load)
{
	if (load->settings->cluster.enabled && !config_member(load->root, "drain_timeout_ms"))
		load->settings->drain.timeout_ns = 600 * NS_PER_S;
}

/* Whoever has tuned the breaker wants it to protect the provider. */
static void derive_breaker(struct routing_features *routing)
{
	typeof(routing->breaker) *breaker = &routing->breaker;

	if (breaker->last_resort < 0)
		breaker->last_resort = !breaker->consecutive_failures && breaker->error_rate_milli < 0 &&
				       !breaker->min_requests && !breaker->window_ns && !breaker->open_ns;
	breaker->consecutive_failures = breaker->consecutive_failures ?: 5;
	breaker->error_rate_milli = breaker->error_rate_milli < 0 ? 500 : breaker->error_rate_milli;
	breaker->min_requests = breaker->min_requests ?: 20;
	breaker->window_ns = breaker->window_ns ?: 10 * NS_PER_S;
	breaker->open_ns = breaker->open_ns ?: 30 * NS_PER_S;
}

/* A cluster's stored configuration may have the section `webhooks`, which adds to `private_networks`. */
static void derive_private_networks(struct settings_load *load)
{
	struct strings *all = &load->settings->private_networks.allow;
	const struct strings first = *all;
	const struct config_node *former = config_member(load->root, "webhooks");
	char **list;

	if (!former)
		return;
	*all = (struct strings){0};
	schema_read(&load->walk, &private_network_schema, former, former, load->settings);
	list = config_alloc(load->walk.memory, first.count + all->count + 1, sizeof(*list));
	if (!list)
		return;
	for (unsigned i = 0; i < first.count + all->count; i++)
		list[i] = i < first.count ? first.list[i] : all->list[i - first.count];
	*all = (struct strings){.count = first.count + all->count, .list = list};
	all->compiled = all->count ? networks_compile(all, load->walk.memory) : NULL;
}

void settings_derive(struct settings_load *load)
{
	struct settings *settings = load->settings;
	unsigned i;

	derive_listener(load);
	body_limits_derive(&settings->http, 0, 0); /* a node repeats this for its memory */
	derive_drain(load);
	settings->http.body_timeout_ns = settings->http.fixed_body_timeout_ns ?: 30 * NS_PER_S;
	routing_derive_attempts(&settings->routing);
	derive_breaker(&settings->routing.more);
	derive_private_networks(load);
	derive_plans(load);
	derive_workspace(load);
	for (i = 0; i < SECTION_COUNT; i++)
		derive_declared(load, i);
	for (i = 0; i < settings->provider_count; i++)
		derive_provider(load, &settings->providers[i]);
	settings_derive_proxies(load); /* before the models, whose wildcards ask the providers */
	settings_derive_models(load);
	for (i = 0; i < settings->key_count; i++)
		if (!settings->keys[i].id[0])
			settings_derive_key_id(load, &settings->keys[i], "key", settings->keys[i].name);
}
