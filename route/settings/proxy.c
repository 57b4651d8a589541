#include "route/settings/proxy.h"

#include "core/base64.h"
#include "core/resolve.h"
#include "route/settings/load.h"
#include "route/settings/networks.h"
#include "route/settings/text.h"

#include <stdlib.h>

enum { AUTHORITY_BYTES_MAX = HTTP_PROXY_HOST_BYTES + 16 };

/* ---- URLs ---- */

/* Splits HOST[:PORT] as url_split() does. The parts lie in `url`. */
static bool split_authority(struct slice authority, char url[static AUTHORITY_BYTES_MAX], struct url_parts *parts)
{
	struct text text = text_over(url, AUTHORITY_BYTES_MAX);

	text_append(&text, "http://", authority);
	return !text.full && url_split(text_slice(&text), parts) && parts->host.size < HTTP_PROXY_HOST_BYTES;
}

static bool encode_login(struct slice login, struct http_proxy *proxy)
{
	char decoded[HTTP_PROXY_LOGIN_BYTES_MAX];
	struct text basic = text_over(proxy->basic, sizeof(proxy->basic) - 1);
	size_t size;

	if (login.size >= sizeof(decoded))
		return false;
	size = text_percent_decode(login, decoded);
	if (!memchr(login.data, ':', login.size))
		decoded[size++] = ':';
	base64_encode(&basic, slice_of(decoded, size));
	proxy->basic[basic.size] = '\0';
	explicit_bzero(decoded, sizeof(decoded));
	return !basic.full;
}

/* Parses [http://][USER:PASSWORD@]HOST[:PORT][/]. The last "@" ends the password, which may therefore contain one. */
static bool parse_url(struct slice text, struct http_proxy *proxy)
{
	char url[AUTHORITY_BYTES_MAX];
	struct url_parts parts;
	const char *at;

	*proxy = (struct http_proxy){0};
	if (text.size >= 7 && slice_equal_nocase(slice_of(text.data, 7), SLICE("http://")))
		text = slice_after(text, 7);
	else if (slice_contains(text, SLICE("://")))
		return false;
	at = memrchr(text.data, '@', text.size);
	if (at && at > text.data && !encode_login(slice_of(text.data, (size_t)(at - text.data)), proxy))
		return false;
	if (at)
		text = slice_after(text, (size_t)(at - text.data) + 1);
	if (!split_authority(text, url, &parts) || (parts.path.size && !slice_equal(parts.path, SLICE("/"))))
		return false;
	memcpy(proxy->host, parts.host.data, parts.host.size);
	proxy->port = parts.port;
	return true;
}

static bool is_none(struct slice text)
{
	return slice_equal(text, SLICE("none"));
}

/* The file must give the scheme, or a misspelt "none" would be a host. */
bool check_proxy_url(struct slice text)
{
	struct http_proxy proxy;
	bool valid = is_none(text) || (slice_starts_with(text, SLICE("http://")) && parse_url(text, &proxy));

	explicit_bzero(&proxy, sizeof(proxy));
	return valid;
}

/* ---- hosts that are reached directly ---- */

struct bypass_entry {
	struct slice host; /* a domain, an address, a network or "*" */
	uint16_t port;     /* 0: any */
	char url[AUTHORITY_BYTES_MAX];
};

static struct slice without_final_dot(struct slice name)
{
	return slice_of(name.data, name.size - slice_ends_with(name, SLICE(".")));
}

/* A domain includes its subdomains, with or without "." or "*." before it. */
static bool parse_entry(struct slice text, struct bypass_entry *entry)
{
	struct url_parts parts;

	entry->host = text;
	entry->port = 0;
	if (slice_equal(text, SLICE("*")) || check_network(text))
		return true;
	text = slice_after(text, slice_starts_with(text, SLICE("*.")) ? 2 : slice_starts_with(text, SLICE(".")));
	if (!split_authority(text, entry->url, &parts) || parts.path.size)
		return false;
	entry->host = without_final_dot(parts.host);
	if (memchr(text.data, ':', text.size) && !slice_ends_with(text, SLICE("]")))
		entry->port = parts.port;
	return entry->host.size > 0;
}

bool check_proxy_bypass(struct slice text)
{
	struct bypass_entry entry;

	return parse_entry(text, &entry);
}

static bool is_in_domain(struct slice name, struct slice domain)
{
	name = without_final_dot(name);
	if (name.size > domain.size && name.data[name.size - domain.size - 1] == '.')
		name = slice_after(name, name.size - domain.size);
	return slice_equal_nocase(name, domain);
}

static bool is_in_network(const struct sockaddr_storage *address, struct slice network)
{
	char terminated[AUTHORITY_BYTES_MAX] = "", *list[] = {terminated};
	struct text text = text_over(terminated, sizeof(terminated) - 1);

	text_add(&text, network);
	return networks_contain(&(struct strings){.count = 1, .list = list}, address);
}

/* `address` is NULL unless the host is written as one. */
static bool is_bypassed(const char *list, struct slice host, const struct sockaddr_storage *address, uint16_t port)
{
	for (size_t size; *list; list += size + (list[size] != '\0')) {
		struct bypass_entry entry;

		size = strcspn(list, ", \t\n");
		if (!parse_entry(slice_of(list, size), &entry) || (entry.port && entry.port != port))
			continue;
		if (slice_equal(entry.host, SLICE("*")) ||
			(address ? is_in_network(address, entry.host) : is_in_domain(host, entry.host)))
			return true;
	}
	return false;
}

static bool covers(const struct proxy_rules *rules, bool https, struct slice host, uint16_t port)
{
	struct sockaddr_storage address;
	bool is_address;

	if (!rules || (rules->scope == PROXY_FOR_HTTPS && !https))
		return false;
	if (rules->scope == PROXY_ALWAYS)
		return true;
	is_address = resolve_literal(host, port, &address);
	if (is_address ? address_is_loopback(&address) : is_in_domain(host, SLICE("localhost")))
		return false;
	return !is_bypassed(rules->bypass, host, is_address ? &address : NULL, port);
}

const struct http_proxy *proxy_choose(const struct proxy_rules *rules, bool https, struct slice host, uint16_t port)
{
	return covers(rules, https, host, port) && !rules->unusable ? &rules->proxy : NULL;
}

const char *proxy_find_unusable(const struct proxy_rules *rules, bool https, struct slice host, uint16_t port)
{
	return covers(rules, https, host, port) ? rules->unusable : NULL;
}

/* ---- rules ---- */

static size_t bytes_of(const struct proxy_rules *rules)
{
	return sizeof(*rules) + strlen(rules->bypass) + 1;
}

bool proxy_rules_copy(struct proxy_rules **copy, const struct proxy_rules *rules)
{
	*copy = rules ? malloc(bytes_of(rules)) : NULL;
	if (*copy)
		memcpy(*copy, rules, bytes_of(rules));
	return *copy || !rules;
}

void proxy_rules_free(struct proxy_rules *rules)
{
	if (rules)
		explicit_bzero(&rules->proxy, sizeof(rules->proxy));
	free(rules);
}

/* Returns rules that have no proxy yet, or NULL when out of memory. */
static struct proxy_rules *make_rules(
	struct config_memory *memory, const struct strings *bypass, struct slice more_bypass)
{
	size_t bypass_bytes = more_bypass.size;
	struct proxy_rules *rules;
	struct text list;

	for (unsigned i = 0; i < bypass->count; i++)
		bypass_bytes += slice_of_string(bypass->list[i]).size + 1;
	rules = config_alloc(memory, 1, sizeof(*rules) + bypass_bytes + 1);
	if (!rules)
		return NULL;
	list = text_over(rules->bypass, bypass_bytes);
	for (unsigned i = 0; i < bypass->count; i++)
		text_append(&list, slice_of_string(bypass->list[i]), ",");
	text_add(&list, more_bypass);
	return rules;
}

/* `bypass` is NULL for a provider's own proxy. Returns NULL for "none", or when out of memory. */
static const struct proxy_rules *read_setting(
	struct config_memory *memory, const char *url, const struct strings *bypass)
{
	struct proxy_rules *rules = make_rules(memory, bypass ? bypass : &(struct strings){0}, SLICE_NONE);

	if (!rules || is_none(slice_of_string(url)) || !parse_url(slice_of_string(url), &rules->proxy))
		return NULL;
	rules->scope = bypass ? PROXY_FOR_ALL : PROXY_ALWAYS;
	return rules;
}

static struct slice variable(const struct config_source *source, const char *name)
{
	return slice_trim(slice_of_string(source->lookup ? source->lookup(source->lookup_context, name) : NULL));
}

/* Returns the first of these variables that is set, or NULL. The list ends with NULL. */
static const char *find_variable(const struct config_source *source, const char *const *names)
{
	while (*names && !variable(source, *names).size)
		names++;
	return *names;
}

static const struct proxy_rules *read_environment(
	const struct config_source *source, struct config_memory *memory, const struct strings *bypass)
{
	/* The order is that of curl and Python. */
	static const char *const names[] = {"https_proxy", "HTTPS_PROXY", "all_proxy", "ALL_PROXY", NULL};
	const char *name = find_variable(source, names);
	const char *bypass_name = variable(source, "no_proxy").size ? "no_proxy" : "NO_PROXY";
	struct proxy_rules *rules;

	if (!name || is_none(variable(source, name)))
		return NULL;
	rules = make_rules(memory, bypass, variable(source, bypass_name));
	if (!rules)
		return NULL;
	rules->scope = PROXY_FOR_HTTPS;
	if (!parse_url(variable(source, name), &rules->proxy)) {
		explicit_bzero(&rules->proxy, sizeof(rules->proxy));
		rules->unusable = name;
	}
	return rules;
}

const struct proxy_rules *proxy_rules_of_environment(const struct config_source *source, struct config_memory *memory)
{
	return read_environment(source, memory, &(struct strings){0});
}

static void derive_project(struct settings_load *load, const struct project_settings *project)
{
	struct upstream_settings *upstream;

	for (unsigned i = 0; (upstream = project_upstream(project, i)); i++) {
		upstream->credential.identity.proxy_rules = load->settings->proxy.rules;
		if (upstream->proxy_url)
			upstream->proxy_rules = read_setting(load->walk.memory, upstream->proxy_url, NULL);
	}
}

/* Prompts must not pass by a proxy that the environment asks for, such as one of SOCKS. */
static void derive_provider(struct settings_load *load, struct provider_settings *provider)
{
	const char *unusable;

	provider->proxy_rules = load->settings->proxy.rules;
	for (unsigned k = 0; k < provider->credential_count; k++)
		provider->credentials[k].identity.proxy_rules = provider->proxy_rules;
	if (provider->proxy_url)
		provider->proxy_rules = read_setting(load->walk.memory, provider->proxy_url, NULL);
	if (!provider->host)
		return;
	unusable = proxy_find_unusable(
		provider->proxy_rules, provider->tls, slice_of_string(provider->host), provider->port);
	if (unusable)
		settings_error(load, NULL, NULL,
			"%s names a proxy that cannot be used for provider %s (expected " EXPECTED_PROXY_URL
			", or proxy: { url: none } for direct connections)",
			unusable, provider->name ? provider->name : "");
}

static void warn_of_ignored(struct settings_load *load, const struct proxy_rules *rules)
{
	const char *plain = find_variable(load->source, (const char *const[]){"http_proxy", "HTTP_PROXY", NULL});

	if (rules && rules->unusable)
		settings_warning(load, NULL, NULL,
			"%s is ignored, so webhooks and other services are reached directly "
			"(expected " EXPECTED_PROXY_URL ")",
			rules->unusable);
	else if (plain && !rules && !load->settings->proxy.url)
		settings_warning(load, NULL, NULL,
			"%s is ignored, so connections are direct (expected HTTPS_PROXY or proxy.url)", plain);
}

void settings_derive_proxies(struct settings_load *load)
{
	struct settings *settings = load->settings;

	if (settings->proxy.url)
		settings->proxy.rules = read_setting(load->walk.memory, settings->proxy.url, &settings->proxy.bypass);
	else
		settings->proxy.rules = read_environment(load->source, load->walk.memory, &settings->proxy.bypass);
	warn_of_ignored(load, settings->proxy.rules);
	for (unsigned i = 0; i < settings->project_count; i++)
		derive_project(load, &settings->projects[i]);
	for (unsigned i = 0; i < settings->provider_count; i++)
		derive_provider(load, &settings->providers[i]);
}
