/* Checks an operator's custom headers, which are copied verbatim into every request's head. */
#include "core/glob.h"
#include "route/settings/load.h"
#include "route/settings/text.h"

#include <ctype.h>

static const struct {
	const char *pattern;
	bool of_credentials; /* allowed for a provider without credentials */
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

/* Strips trailing line breaks, which a value from a file has. False: a control character remains. */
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

bool settings_header_is_valid(struct named_value *header)
{
	return check_name(slice_of_string(header->name)) && !settings_header_is_reserved(header->name, false) &&
	       trim_value(header->value);
}

void settings_check_headers(struct settings_load *load, struct named_value *headers, unsigned count,
	bool has_credentials, const struct config_node *map)
{
	size_t bytes = 0;

	for (unsigned i = 0; i < count; i++) {
		const char *name = headers[i].name;

		bytes += strlen(name) + strlen(": \r\n") + strlen(headers[i].value);
		if (!check_name(slice_of_string(name)))
			settings_error(load, map, name, "this header's name is invalid (expected " EXPECTED_NAME ")");
		else if (settings_header_is_reserved(name, has_credentials))
			settings_error(load, map, name, "the gateway decides the header %s (expected another)", name);
		else if (!trim_value(headers[i].value))
			settings_error(load, map, name, "header %s has a control character (expected one line)", name);
	}
	if (bytes > HEADERS_BYTES_MAX)
		settings_error(
			load, map, NULL, "headers has %zu bytes (expected at most %d)", bytes, HEADERS_BYTES_MAX);
}
