/* Checks an operator's custom headers, which are copied verbatim into every request's head. */
#include "core/glob.h"
#include "route/settings/load.h"
#include "route/settings/projects.h"
#include "route/settings/text.h"

#include <ctype.h>
#include <strings.h>

/* Who a header is sent to. */
enum {
	PROVIDER = 1, /* or a hook */
	WITH_CREDENTIALS = 2,
	MCP_SERVER = 4,
	HTTP_ROUTE = 8,
	WITH_IDENTITY = 16,
	FROM_CALLER = 32, /* `caller_header` or `forward_headers` names it */
	UPSTREAM = MCP_SERVER | HTTP_ROUTE,
	ALL = PROVIDER | UPSTREAM,
};

static const struct {
	const char *pattern;
	unsigned towards;
} reserved[] = {{"host", ALL}, {"content-*", PROVIDER | MCP_SERVER}, {"content-length", ALL},
	{"transfer-encoding", ALL}, {"connection", ALL}, {"upgrade", ALL}, {"expect", ALL}, {"te", ALL},
	{"traceparent", ALL}, {"tracestate", ALL}, {"accept", PROVIDER | MCP_SERVER},
	{"accept-encoding", PROVIDER | MCP_SERVER}, {"user-agent", PROVIDER}, {"anthropic-version", PROVIDER},
	{"keep-alive", UPSTREAM}, {"trailer", UPSTREAM}, {"proxy-*", UPSTREAM}, {"mcp-*", MCP_SERVER},
	{"last-event-id", MCP_SERVER}, {"x-forwarded-*", HTTP_ROUTE}, {"forwarded", HTTP_ROUTE}, {"via", HTTP_ROUTE},
	{"authorization", WITH_CREDENTIALS | WITH_IDENTITY | FROM_CALLER}, {"api-key", WITH_CREDENTIALS | FROM_CALLER},
	{"x-api-key", WITH_CREDENTIALS | FROM_CALLER}, {"x-goog-api-key", WITH_CREDENTIALS | FROM_CALLER},
	{"x-amz-*", WITH_CREDENTIALS}, {"x-gateway-key", FROM_CALLER}, {"x-litellm-api-key", FROM_CALLER},
	{"sec-websocket-protocol", FROM_CALLER}, {"cookie", FROM_CALLER}};

static bool is_reserved(const char *name, unsigned towards)
{
	char lower[64];
	size_t size = strnlen(name, sizeof(lower));

	for (size_t i = 0; i < size; i++)
		lower[i] = (char)tolower((unsigned char)name[i]);
	for (size_t i = 0; i < countof(reserved); i++)
		if ((reserved[i].towards & towards) && glob_match(reserved[i].pattern, slice_of(lower, size)))
			return true;
	return false;
}

bool settings_header_is_reserved(const char *name, bool has_credentials)
{
	return is_reserved(name, PROVIDER | (has_credentials ? WITH_CREDENTIALS : 0));
}

static bool is_one_line(const char *value)
{
	while (*value && !iscntrl((unsigned char)*value))
		value++;
	return !*value;
}

bool settings_server_header_is_valid(const char *name, const char *value, bool has_identity)
{
	return check_name(slice_of_string(name)) && is_one_line(value) &&
	       !is_reserved(name, MCP_SERVER | (has_identity ? WITH_IDENTITY : 0));
}

/* Strips trailing line breaks, which a value from a file has. False: a control character remains. */
static bool trim_value(char *value)
{
	size_t size = strlen(value);

	while (size && (value[size - 1] == '\n' || value[size - 1] == '\r'))
		value[--size] = '\0';
	return is_one_line(value);
}

bool settings_header_is_valid(struct named_value *header)
{
	return check_name(slice_of_string(header->name)) && !settings_header_is_reserved(header->name, false) &&
	       trim_value(header->value);
}

static void check_headers(struct settings_load *load, struct named_value *headers, unsigned count, unsigned towards,
	const struct config_node *map)
{
	size_t bytes = 0;

	for (unsigned i = 0; i < count; i++) {
		const char *name = headers[i].name;

		bytes += strlen(name) + strlen(": \r\n") + strlen(headers[i].value);
		if (!check_name(slice_of_string(name)))
			settings_error(load, map, name, "this header's name is invalid (expected " EXPECTED_NAME ")");
		else if (is_reserved(name, towards))
			settings_error(load, map, name, "the gateway decides the header %s (expected another)", name);
		else if (!trim_value(headers[i].value))
			settings_error(load, map, name, "header %s has a control character (expected one line)", name);
	}
	if (bytes > HEADERS_BYTES_MAX)
		settings_error(
			load, map, NULL, "headers has %zu bytes (expected at most %d)", bytes, HEADERS_BYTES_MAX);
}

void settings_check_headers(struct settings_load *load, struct named_value *headers, unsigned count,
	bool has_credentials, const struct config_node *map)
{
	check_headers(load, headers, count, PROVIDER | (has_credentials ? WITH_CREDENTIALS : 0), map);
}

void settings_check_upstream_headers(struct settings_load *load, struct upstream_settings *upstream,
	enum project_kind kind, const struct config_node *map)
{
	unsigned towards = kind == PROJECT_MCP ? MCP_SERVER : HTTP_ROUTE;
	struct named_value *headers = upstream->headers;

	check_headers(load, headers, upstream->header_count,
		towards | (upstream->credential.identity.given ? WITH_IDENTITY : 0), map);
	for (unsigned i = 0; i < upstream->header_count; i++)
		for (unsigned k = 0; k < i; k++)
			if (strcasecmp(headers[i].name, headers[k].name) == 0)
				settings_error(load, map, headers[i].name,
					"header %.64s appears twice (expected once, in any case)", headers[i].name);
}

/* Some servers take "_" for "-", so a client could stand in for the gateway with such a name. */
static bool is_same_header(const char *a, const char *b)
{
	while (*a && (tolower((unsigned char)*a) == tolower((unsigned char)*b) ||
			     (*b && strchr("-_", *a) && strchr("-_", *b))))
		a++, b++;
	return *a == *b;
}

/* `earlier` is how many of `forward_headers` it must differ from. */
static bool is_taken(const struct mcp_server_settings *server, const char *name, unsigned earlier)
{
	bool taken = is_reserved(name, MCP_SERVER | FROM_CALLER);

	for (unsigned i = 0; i < server->upstream.header_count; i++)
		taken = taken || is_same_header(name, server->upstream.headers[i].name);
	for (unsigned i = 0; i < earlier; i++)
		taken = taken || is_same_header(name, server->forward_headers.list[i]);
	return taken;
}

void settings_check_caller_headers(
	struct settings_load *load, const struct mcp_server_settings *server, const struct config_node *node)
{
	const struct strings *names = &server->forward_headers;

	if (names->count > FORWARD_HEADERS_MAX) {
		settings_error(load, node, "forward_headers", "forward_headers has %u names (expected at most %d)",
			names->count, FORWARD_HEADERS_MAX);
		return;
	}
	for (unsigned i = 0; i <= names->count; i++) {
		const char *name = i < names->count ? names->list[i] : server->caller_header;
		const char *field = i < names->count ? "forward_headers" : "caller_header";

		if (name && is_taken(server, name, i))
			settings_error(load, node, field,
				"%s cannot name %s (expected a header that carries no key or cookie, that the gateway does "
				"not decide, and that headers, forward_headers and caller_header name only once)",
				field, name);
	}
}
