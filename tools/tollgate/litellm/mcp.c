/*
 * mcp_servers, which become the servers of one project. Earlier releases served such files without them, so a server
 * that cannot be translated is left out and never stops the start. So is one whose restriction has no equivalent.
 */
#include "tools/tollgate/litellm/internal.h"

#include "core/base64.h"
#include "route/settings/projects.h"
#include "route/settings/text.h"

#include <ctype.h>
#include <stdlib.h>
#include <strings.h>

#define PROJECT "tools"

static const struct mapping fields[] = {
	{"timeout", SECONDS_TO_MS, .to = "timeout_ms"},
	{"transport", NOT_NEEDED, .to = "streamable HTTP"},
	{"protocol_version spec_version", NOT_NEEDED, .to = "the revision is negotiated"},
	{"description server_id", NOT_NEEDED, .to = "only LiteLLM's own pages and API show it"},
	{"access_groups", NO_EQUIVALENT, .to = "grant the server in a key's endpoints, as " PROJECT "/PREFIX*"},
	{"extra_headers", NO_EQUIVALENT, .to = "no header of the caller goes to a server"},
	{"rpm max_concurrent_requests", NO_EQUIVALENT, .to = "tool calls count against the limits of their key"},
	{0},
};

static const struct mapping costs[] = {
	{"default_cost_per_query", AS_NUMBER, .to = "price.per_call_usd"},
	{"tool_name_to_cost_per_query", NO_EQUIVALENT, .to = "all tools of a server have one price"},
	{0},
};

static const struct mapping client_credentials[] = {
	{"token_url client_id client_secret audience", AS_TEXT, .to = "identity."},
	{"oauth2_flow", NOT_NEEDED, .to = "identity.source is oauth2"},
	{0},
};

static const struct mapping consent[] = {
	{"client_id client_secret", AS_TEXT, .to = "identity."},
	{"oauth2_flow", NOT_NEEDED, .to = "identity.source is user_oauth"},
	{"authorization_url token_url registration_url", NO_EQUIVALENT,
		.to = "user_oauth finds the issuer in the server's metadata"},
	{0},
};

/* The auth_types that are one header. */
static const struct {
	const char *type, *header, *scheme;
} schemes[] = {
	{"bearer_token", "Authorization", "Bearer "},
	{"token", "Authorization", "token "},
	{"basic", "Authorization", "Basic "},
	{"authorization", "Authorization", ""},
	{"api_key", "X-API-Key", ""},
};

/* ---- values ---- */

/* Whether the setting is absent, or one line of text once its variable is replaced. */
static bool is_line(struct adapter *a, const struct item *setting)
{
	const char *value = setting && setting->kind == CONFIG_SCALAR ? input_value(a, setting->text) : NULL;

	for (const char *at = value; at && *at; at++)
		if (iscntrl((unsigned char)*at))
			return false;
	return !setting || value || (setting->kind == CONFIG_SCALAR && !*setting->text);
}

/* Whether the setting is absent or unset, or a number in this range. */
static bool is_within(struct adapter *a, const struct item *setting, double min, double max)
{
	const char *value = setting ? input_value(a, setting->text) : NULL;
	char *end;
	double number;

	if (!value)
		return !setting || setting->kind == CONFIG_SCALAR;
	number = strtod(value, &end);
	return !*end && !value[strspn(value, "0123456789.eE+-")] && number >= min && number <= max;
}

/* ---- headers ---- */

static const char *value_or_blank(struct adapter *a, const char *text)
{
	const char *value = input_value(a, text);

	return value ? value : "";
}

/* An unset variable is left blank: the server then refuses, and the gateway starts. */
static const char *header_text(struct adapter *a, struct item *setting)
{
	struct item *copy = item_string(a, setting->text, setting);

	input_fill_variables(a, copy);
	if (!*copy->text || input_value(a, copy->text))
		return copy->text;
	return adapt_format(a, "%.*s:-}", (int)strcspn(copy->text, "}"), copy->text);
}

static void add_header(struct adapter *a, struct item *server, const char *name, const char *text, struct item *setting)
{
	struct item *headers = item_member(server, "headers");

	if (!settings_server_header_is_valid(
		    name, value_or_blank(a, setting->text), item_member(server, "identity") != NULL) ||
		!settings_server_header_is_valid(name, text, false)) {
		adapt_note(setting, ADAPT_LEFT_OUT, "the gateway decides this header, or it is malformed");
		return;
	}
	if (!headers)
		headers = item_set(a, server, "headers", item_new(a, CONFIG_MAP, NULL));
	EACH (header, headers)
		if (strcasecmp(header->name, name) == 0)
			adapt_note(item_remove(headers, header->name)->origin, ADAPT_LEFT_OUT,
				adapt_format(a, "line %u also sets this header", setting->place.line));
	item_append(a, headers, name, item_string(a, text, setting));
	adapt_note(setting, ADAPT_UNDERSTOOD, adapt_format(a, "headers.%s", name));
}

static const char *in_base64(struct adapter *a, const char *text)
{
	struct text code = config_text(a->memory, BASE64_BYTES(strlen(text)));

	base64_encode(&code, slice_of_string(text));
	return code.data ? code.data : "";
}

/* The functions below return why the server is left out, or NULL. */

static const char *add_credential(struct adapter *a, struct item *entry, struct item *server, size_t row)
{
	struct item *token = item_member(entry, "authentication_token");
	struct item *setting = token ? token : item_member(entry, "auth_value");
	const char *scheme = schemes[row].scheme, *header = item_text(entry, "upstream_token_header"), *text, *value;

	if (!setting)
		return "it has no auth_value, and a caller's credential never goes to a server";
	text = header_text(a, setting);
	value = input_value(a, setting->text);
	if (value && strncasecmp(value, scheme, strlen(scheme)) == 0)
		scheme = ""; /* LiteLLM does not repeat it */
	if (strcmp(scheme, "Basic ") == 0) {
		if (strstr(text, "${"))
			return "a variable cannot be encoded: let it hold Basic and the base64 of USER:PASSWORD";
		text = in_base64(a, text);
	}
	add_header(a, server, *header ? header : schemes[row].header, adapt_format(a, "%s%s", scheme, text), setting);
	adapt_note(item_member(entry, "upstream_token_header"), ADAPT_UNDERSTOOD, "the name of the header");
	return NULL;
}

/* ---- authentication ---- */

static const char *joined_scopes(struct adapter *a, const struct item *scopes)
{
	const char *text = scopes->text;

	EACH (scope, scopes)
		text = adapt_format(a, "%s%s%s", text, *text ? " " : "", scope->text);
	return text;
}

static bool are_lines(struct adapter *a, const struct item *list)
{
	EACH (member, list)
		if (!is_line(a, member))
			return false;
	return !list || list->kind != CONFIG_SCALAR || is_line(a, list);
}

static void add_scopes(struct adapter *a, struct item *scopes, struct item *server)
{
	if (scopes && *joined_scopes(a, scopes))
		item_set(a, server, "identity.scope", item_string(a, joined_scopes(a, scopes), scopes));
	adapt_note(scopes, ADAPT_UNDERSTOOD, "identity.scope");
}

/* Without oauth2_flow, a token_url alone may mean either flow. */
static bool people_sign_in(const struct item *entry)
{
	if (item_member(entry, "oauth2_flow"))
		return strcmp(item_text(entry, "oauth2_flow"), "authorization_code") == 0;
	return item_member(entry, "authorization_url") || !item_member(entry, "token_url");
}

static const char *add_user_oauth(struct adapter *a, struct item *entry, struct item *server)
{
	struct item *scopes = item_member(entry, "scopes");

	if (!is_line(a, item_member(entry, "client_id")) || !is_line(a, item_member(entry, "client_secret")) ||
		!are_lines(a, scopes))
		return "client_id, client_secret or a scope is not one line, or its variable is not set";
	if (*item_text(entry, "client_secret") && !*item_text(entry, "client_id"))
		return "it has a client_secret without a client_id";
	item_set(a, server, "identity.source", item_string(a, "user_oauth", NULL));
	rules_apply(a, consent, entry, server);
	add_scopes(a, scopes, server);
	adapt_note(item_member(entry, "auth_type"), ADAPT_CHANGED,
		adapt_format(a,
			"user_oauth; each caller connects an account at /ui/me, and the redirect URI is "
			"/oauth/servers/" PROJECT "/%s/callback",
			entry->name));
	return NULL;
}

static const char *add_identity(struct adapter *a, struct item *entry, struct item *server)
{
	const char *url = input_value(a, item_text(entry, "token_url"));
	struct item *scopes = item_member(entry, "scopes"), *method = item_member(entry, "token_endpoint_auth_method");

	if (strcmp(item_text(entry, "oauth2_flow"), "client_credentials") != 0)
		return "it needs oauth2_flow: client_credentials, or authorization_code for user_oauth";
	if (!url || !check_url(slice_of_string(url)) || !input_value(a, item_text(entry, "client_id")) ||
		!input_value(a, item_text(entry, "client_secret")))
		return "token_url, client_id or client_secret is missing, or its variable is not set";
	if (!is_line(a, item_member(entry, "client_id")) || !is_line(a, item_member(entry, "client_secret")) ||
		!is_line(a, item_member(entry, "audience")) || !are_lines(a, scopes))
		return "client_id, client_secret, audience or a scope is not one line, or its variable is not set";
	item_set(a, server, "identity.source", item_string(a, "oauth2", NULL));
	rules_apply(a, client_credentials, entry, server);
	add_scopes(a, scopes, server);
	if (method && strcmp(method->text, "client_secret_basic") == 0)
		item_set(a, server, "identity.basic_auth", item_plain(a, "true", method));
	if (method && globs_match("client_secret_basic client_secret_post", method->text))
		adapt_note(method, ADAPT_UNDERSTOOD, "identity.basic_auth");
	return NULL;
}

static const char *add_authentication(struct adapter *a, struct item *entry, struct item *server)
{
	const char *type = item_text(entry, "auth_type");

	adapt_note(item_member(entry, "auth_type"), ADAPT_UNDERSTOOD, "it decides the headers or the identity");
	if (!*type || strcmp(type, "none") == 0)
		return NULL;
	if (strcmp(type, "oauth2") == 0)
		return people_sign_in(entry) ? add_user_oauth(a, entry, server) : add_identity(a, entry, server);
	if (strcmp(type, "oauth2_token_exchange") == 0)
		return "token_exchange needs single sign-on: translate the file, and see docs/mcp-callers.md";
	for (size_t row = 0; row < countof(schemes); row++)
		if (strcmp(type, schemes[row].type) == 0)
			return add_credential(a, entry, server, row);
	return "its auth_type has no equivalent: a server gets fixed headers, or tokens of OAuth";
}

/* ---- names ---- */

static struct item *find_alias(struct adapter *a, const char *server)
{
	EACH (alias, item_find(a->in, "litellm_settings.mcp_aliases"))
		if (strcmp(alias->text, server) == 0)
			return alias;
	return NULL;
}

/* Tools keep their names: LiteLLM puts the alias or the server's name, and a separator, before them. */
static const char *add_prefix(struct adapter *a, struct item *entry, struct item *server)
{
	struct item *own = item_member(entry, "alias"), *alias = own ? own : find_alias(a, entry->name);
	const char *separator = input_value(a, "${MCP_TOOL_PREFIX_SEPARATOR}");
	const char *prefix = adapt_format(a, "%s%s",
		own     ? own->text
		: alias ? alias->name
			: entry->name,
		separator ? separator : "-");

	if (!check_tool_prefix(slice_of_string(prefix)))
		return "its alias is no valid prefix of tools";
	item_set(a, server, "prefix", item_string(a, prefix, alias));
	adapt_note(alias, ADAPT_UNDERSTOOD, adapt_format(a, "the prefix %s", prefix));
	return NULL;
}

/* LiteLLM takes a name with or without its prefix, and ignores disallowed_tools beside allowed_tools. */
static const char *add_tools(struct adapter *a, struct item *entry, struct item *server)
{
	struct item *allowed = item_member(entry, "allowed_tools"),
		    *disallowed = item_member(entry, "disallowed_tools");
	const char *prefix = item_text(server, "prefix");

	if (item_first(item_member(entry, "allowed_params")) || item_first(item_member(entry, "pinned_tools")))
		return "allowed_params and pinned_tools cannot be enforced";
	if ((allowed && *allowed->text) || (disallowed && *disallowed->text))
		return "allowed_tools or disallowed_tools is not a list";
	if (!item_first(allowed))
		return item_first(disallowed) ? "disallowed_tools cannot be enforced: name the others in allowed_tools"
					      : NULL;
	EACH (tool, allowed) {
		if (!check_label(slice_of_string(tool->text)) || strpbrk(tool->text, "*?$"))
			return "allowed_tools has an entry that is no tool's name";
		item_push(a, server, "tools", item_string(a, tool->text, tool));
		if (strncmp(tool->text, prefix, strlen(prefix)) == 0 && tool->text[strlen(prefix)])
			item_push(a, server, "tools", item_string(a, tool->text + strlen(prefix), tool));
	}
	adapt_note(allowed, ADAPT_UNDERSTOOD, "tools");
	adapt_note(disallowed, ADAPT_UNDERSTOOD, "allowed_tools decides, as in LiteLLM");
	return NULL;
}

/* ---- servers ---- */

static const char *add_url(struct adapter *a, struct item *entry, struct item *server)
{
	const char *transport = item_text(entry, "transport"), *url = input_value(a, item_text(entry, "url"));
	struct item *setting = item_member(entry, "url");

	if (strcmp(transport, "stdio") == 0)
		return "the gateway starts no stdio server: see \"Servers over stdio\" in docs/mcp.md";
	if (*transport && strcmp(transport, "http") != 0)
		return "the gateway speaks streamable HTTP, not SSE: give that URL, with transport: http";
	if (item_member(entry, "spec_path"))
		return "no tools are made from OpenAPI documents; a project of kind http can forward to the API";
	if (!url || !check_server_url(slice_of_string(url)) || (!CONFIG(TLS) && strncmp(url, "https:", 6) == 0))
		return "its url is missing or cannot be used, or its variable is not set";
	item_set(a, server, "url", item_string(a, setting->text, setting));
	adapt_note(setting, ADAPT_CHANGED,
		adapt_format(a, "server %s, which clients reach at /mcp/" PROJECT, entry->name));
	return NULL;
}

/* LiteLLM lets its master key use every server, and another key only those that are granted to it or to all. */
static const char *add_access(struct adapter *a, struct item *entry, struct item *server)
{
	struct item *all = item_member(entry, "allow_all_keys"),
		    *public = item_member(entry, "available_on_public_internet");

	if (public && strcasecmp(public->text, "true") != 0)
		return "available_on_public_internet cannot be enforced: see the allow_ips of keys and workspaces";
	if (!all || strcasecmp(all->text, "true") != 0)
		item_set(a, server, "needs_grant", item_plain(a, "true", all));
	adapt_note(all, ADAPT_UNDERSTOOD, "it decides needs_grant");
	adapt_note(public, ADAPT_UNDERSTOOD, "every server is");
	return NULL;
}

static const char *add_numbers(struct adapter *a, struct item *entry, struct item *server)
{
	struct item *prices = item_find(entry, "mcp_info.mcp_server_cost_info");

	if (!is_within(a, item_member(entry, "timeout"), 0.001, 86400))
		return "its timeout is not between a millisecond and a day";
	if (!is_within(a, item_member(prices, "default_cost_per_query"), 0, 1000000))
		return "its default_cost_per_query is not a number from 0 to 1000000";
	rules_apply(a, fields, entry, server);
	rules_apply(a, costs, prices, server);
	return NULL;
}

/* A variable counts with both its name and its value, which errs on the safe side. */
static const char *check_header_bytes(struct adapter *a, const struct item *server)
{
	size_t bytes = 0;

	EACH (header, item_member(server, "headers")) {
		bytes += strlen(header->name) + strlen(": \r\n") + strlen(header->text);
		if (strstr(header->text, "${"))
			bytes += strlen(value_or_blank(a, header->origin->text));
	}
	return bytes > HEADERS_BYTES_MAX ? "its headers have over 2048 bytes" : NULL;
}

static const char *fill_server(struct adapter *a, struct item *entry, struct item *server)
{
	static const char *(*const parts[])(struct adapter *, struct item *, struct item *) = {
		add_url, add_prefix, add_tools, add_authentication, add_numbers, add_access};

	if (!check_name(slice_of_string(entry->name)))
		return "the name is invalid (expected " EXPECTED_NAME ")";
	item_set(a, server, "name", item_string(a, entry->name, entry));
	for (size_t i = 0; i < countof(parts); i++) {
		const char *why = parts[i](a, entry, server);

		if (why)
			return why;
	}
	EACH (header, item_member(entry, "static_headers"))
		add_header(a, server, header->name, header_text(a, header), header);
	return check_header_bytes(a, server);
}

void mcp_adapt(struct adapter *a)
{
	struct item *entries = item_member(a->in, "mcp_servers"), *project = item_new(a, CONFIG_MAP, entries);
	struct item *master = item_first(item_member(a->out, "keys"));
	unsigned count = 0;

	if (!CONFIG(MCP_GATEWAY)) {
		adapt_note(entries, ADAPT_LEFT_OUT, "it needs CONFIG_MCP_GATEWAY, which is not in this build");
		return;
	}
	item_set(a, project, "id", item_string(a, PROJECT, NULL));
	item_set(a, project, "kind", item_string(a, "mcp", NULL));
	EACH (entry, entries) {
		struct item *server = item_new(a, CONFIG_MAP, entry);
		const char *why = count < PROJECT_SERVERS_MAX ? fill_server(a, entry, server)
							      : "a project has at most 64 servers";

		if (why)
			adapt_note(entry, ADAPT_LEFT_OUT, why);
		else
			item_push(a, project, "servers", server);
		count += !why;
	}
	if (!count)
		return;
	item_push(a, a->out, "projects", project);
	item_push(a, master, "endpoints", item_string(a, "*", NULL));
	item_push(a, master, "endpoints", item_string(a, PROJECT "/*", NULL));
}
