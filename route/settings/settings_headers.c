/* The check of a provider's own headers, which go into every request's head as they are. */
#include "core/glob.h"
#include "route/settings/settings_load.h"
#include "route/settings/settings_text.h"

#include <ctype.h>

enum { HEADERS_BYTES_MAX = 2048 };

static const struct {
	const char *pattern;
	bool of_credentials; /* a provider without credentials may have it */
} reserved[] = {{"host", false}, {"content-*", false}, {"transfer-encoding", false}, {"connection", false},
	{"upgrade", false}, {"expect", false}, {"te", false}, {"accept", false}, {"accept-encoding", false},
	{"user-agent", false}, {"traceparent", false}, {"tracestate", false}, {"anthropic-version", false},
	{"authorization", true}, {"api-key", true}, {"x-api-key", true}, {"x-goog-api-key", true}, {"x-amz-*", true}};

bool settings_header_is_reserved(const char *name, bool has_credentials)
{
	char lower[64];
	size_t size = strnlen(name, sizeof(lower));

	for (size_t i = 0; i < size; i++)
		lower[i] = (char)tolower((unsigned char)name[i]);
	for (size_t i = 0; i < sizeof(reserved) / sizeof(reserved[0]); i++)
		if (glob_match(reserved[i].pattern, slice_of(lower, size)))
			return !reserved[i].of_credentials || has_credentials;
	return false;
}

/* Cuts final line ends, which a value from a file has. False: a control character is left. */
static bool trim_value(char *value)
{
	size_t size = strlen(value);

	while (size && (value[size - 1] == '\n' || value[size - 1] == '\r'))
		value[--size] = '\0';
	for (size_t i = 0; i < size; i++)
		if (iscntrl((unsigned char)value[i]))
			return false;
	return true;
}

void settings_check_headers(
	struct settings_load *load, const struct provider_settings *provider, const struct config_node *map)
{
	size_t bytes = 0;

	for (unsigned i = 0; i < provider->header_count; i++) {
		const char *name = provider->headers[i].name;

		bytes += strlen(name) + strlen(": \r\n") + strlen(provider->headers[i].value);
		if (!check_name(slice_of_string(name)))
			settings_error(load, map, name, "this header's name will not do (expected " EXPECTED_NAME ")");
		else if (settings_header_is_reserved(name, provider->credential_count > 0))
			settings_error(load, map, name, "the gateway decides the header %s (expected another)", name);
		else if (!trim_value(provider->headers[i].value))
			settings_error(load, map, name, "header %s has a control character (expected one line)", name);
	}
	if (bytes > HEADERS_BYTES_MAX)
		settings_error(
			load, map, NULL, "headers has %zu bytes (expected at most %d)", bytes, HEADERS_BYTES_MAX);
}
