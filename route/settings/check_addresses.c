/* Checks of addresses: the admin API's listener, and providers' URLs that look wrong. */
#include "route/settings/load.h"
#include "route/settings/text.h"

/* Shards share a listener's port, so two listeners with one address would split its connections at random. */
static void check_admin_address(struct settings_load *load)
{
	const struct settings *settings = load->settings;
	unsigned i;

	for (i = 0; i < settings->listener_count; i++)
		if (memcmp(&settings->admin.listener.address, &settings->listeners[i].address,
			    sizeof(settings->admin.listener.address)) == 0)
			settings_error(load, config_member(load->root, "admin"), "address",
				"address is also in 'listen' (expected one of its own; null: every listener)");
}

static void check_without_admin_address(struct settings_load *load)
{
	if (load->settings->admin.listener.has_tls)
		settings_error(load, config_member(load->root, "admin"), "tls",
			"tls has no listener (expected admin.address beside it)");
	if (load->settings->telemetry.metrics_on == METRICS_ON_ADMIN)
		settings_error(load, config_member(load->root, "telemetry"), "metrics_on",
			"metrics_on: admin has no listener (expected admin.address)");
}

static bool is_bare_host(struct slice url)
{
	struct url_parts parts;

	return url_split(url, &parts) && parts.path.size <= 1;
}

/* NULL: the kind is usually reached without a path. */
static const char *usual_path(const struct provider_kind *kind)
{
	struct url_parts parts;

	if (!kind->url)
		return kind->unversioned_suffix ? NULL : "/v1";
	return url_split(slice_of_string(kind->url), &parts) && parts.path.size ? parts.path.data : NULL;
}

/* These are warnings, because a proxy may have any path. */
static void check_base_path(
	struct settings_load *load, const struct provider_settings *provider, const struct config_node *node)
{
	static const char *const operations[] = {"/chat/completions", "/completions", "/responses", "/messages",
		"/embeddings", ":generateContent", NULL};
	const char *const *operation = operations;
	struct slice path = slice_of_string(provider->path_prefix);
	const char *usual = usual_path(provider->kind);

	while (*operation && !slice_ends_with(path, slice_of_string(*operation)))
		operation++;
	if (*operation)
		settings_warning(
			load, node, "base_url", "base_url ends with %s, which the gateway adds itself", *operation);
	else if (slice_ends_with(path, SLICE("/v1/v1")))
		settings_warning(load, node, "base_url", "base_url has /v1 twice");
	else if (provider->kind->version_path && is_bare_host(config_member(node, "base_url")->text))
		settings_warning(load, node, "base_url", "base_url has no version path: %s is used",
			provider->kind->version_path);
	else if (provider->kind->version_path && slice_ends_with(path, SLICE("/anthropic"))) /* as the SDK's URLs do */
		settings_warning(load, node, "base_url",
			"base_url has no version path: unlike Anthropic's SDK, the gateway adds none (expected "
			"/anthropic%s)",
			provider->kind->version_path);
	else if (!path.size && usual)
		settings_warning(load, node, "base_url", "base_url has no version path: kind %s usually has %s",
			provider->kind->name, usual);
}

void settings_check_addresses(struct settings_load *load)
{
	const struct settings *settings = load->settings;
	const struct config_entry *entry = settings_entries(load, "providers");

	if (settings->admin.has_address)
		check_admin_address(load);
	else
		check_without_admin_address(load);
	for (unsigned i = 0; i < settings->provider_count; i++, entry = entry->next)
		if (settings->providers[i].path_prefix && config_member(entry->value, "base_url"))
			check_base_path(load, &settings->providers[i], entry->value);
}
