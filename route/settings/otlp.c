/*
 * The settings of the OTLP export, completed from OpenTelemetry's environment variables. A platform may set those for
 * every process, so the file wins, and a variable that cannot be used is a warning, never an error.
 */
#include "route/settings/load.h"
#include "route/settings/text.h"

#include "core/kconfig.h"
#include "core/text.h"
#include "tls/client.h"

enum { SERVICE_NAME_BYTES_MAX = 128 };

/* NULL data: the variable is unset or empty. */
static struct slice variable(const struct settings_load *load, const char *name)
{
	const char *value = load->source->lookup ? load->source->lookup(load->source->lookup_context, name) : NULL;

	return value && *value ? slice_of_string(value) : SLICE_NONE;
}

static void ignore(const struct settings_load *load, const char *name, const char *why)
{
	settings_warning(load, NULL, NULL, "%s is ignored: %s", name, why);
}

/* The exporter refuses to start without trusted CAs, and a small container often has none. */
static bool has_issuers(const struct telemetry_settings *telemetry)
{
	const struct tls_client_options options = {.ca = telemetry->otlp_ca};
	struct tls_client *client;
	char why[256];

	if (!CONFIG(TLS) || tls_client_make(&client, &options, why, sizeof(why)) < 0)
		return false;
	tls_client_give(&client);
	return true;
}

/* The variable lists a signal's exporters, or says "none". Unset, it means OTLP. */
static bool exports_by_otlp(const struct settings_load *load, const char *name)
{
	struct slice rest = variable(load, name);
	bool found = !rest.size;

	while (rest.size)
		found |= slice_equal_nocase(slice_strip(slice_cut(&rest, ','), " "), SLICE("otlp"));
	return found;
}

/* A signal that the file has a setting for is exported whatever the variables say. */
static void choose_signals(struct settings_load *load, const struct config_node *node)
{
	struct telemetry_settings *telemetry = &load->settings->telemetry;

	if (!config_member(node, "trace_percent") && !exports_by_otlp(load, "OTEL_TRACES_EXPORTER"))
		telemetry->exports_traces = false;
	if (!config_member(node, "otlp_interval_ms") && !exports_by_otlp(load, "OTEL_METRICS_EXPORTER"))
		telemetry->otlp_interval_ns = 0;
}

static void take_endpoint(struct settings_load *load, struct slice endpoint)
{
	if (slice_equal_nocase(variable(load, "OTEL_SDK_DISABLED"), SLICE("true")))
		return;
	if (slice_equal_nocase(variable(load, "OTEL_EXPORTER_OTLP_PROTOCOL"), SLICE("grpc")))
		ignore(load, "OTEL_EXPORTER_OTLP_ENDPOINT", "the protocol is grpc (expected http/protobuf)");
	else if (!check_url(endpoint) || endpoint.size > OTLP_TEXT_BYTES_MAX)
		ignore(load, "OTEL_EXPORTER_OTLP_ENDPOINT", "it is not an http(s) URL of at most 2048 bytes");
	else if (slice_starts_with(endpoint, SLICE("https:")) && !has_issuers(&load->settings->telemetry))
		ignore(load, "OTEL_EXPORTER_OTLP_ENDPOINT",
			"its certificate cannot be verified (expected CONFIG_TLS in this build, and ca-certificates or "
			"telemetry.otlp_ca)");
	else
		load->settings->telemetry.otlp_endpoint = config_copy(load->walk.memory, endpoint);
}

static char *copy_decoded(struct settings_load *load, struct slice text)
{
	char *copy = config_alloc(load->walk.memory, text.size + 1, 1);

	if (copy)
		text_percent_decode(slice_strip(text, " "), copy);
	return copy;
}

/* Parses "a=b,c=d", percent-encoded. As the specification requires, one bad pair invalidates them all. */
static void take_pairs(struct settings_load *load, const char *name, bool (*is_valid)(struct named_value *pair),
	struct named_value **list, unsigned *count)
{
	struct slice rest = variable(load, name);
	struct named_value *pairs;
	unsigned taken = 0;

	if (rest.size > OTLP_TEXT_BYTES_MAX) {
		ignore(load, name, "it is longer than 2048 bytes");
		return;
	}
	pairs = rest.size ? config_alloc(load->walk.memory, rest.size, sizeof(*pairs)) : NULL;
	while (pairs && rest.size) {
		struct slice value = slice_cut(&rest, ','), key = slice_cut(&value, '=');
		struct named_value pair = {copy_decoded(load, key), copy_decoded(load, value)};

		if (!pair.name || !pair.value)
			return;
		if (!*pair.name && !value.data)
			continue;
		if (!*pair.name || !value.data || (is_valid && !is_valid(&pair))) {
			ignore(load, name, "one of its entries cannot be used (expected NAME=VALUE,NAME=VALUE)");
			return;
		}
		pairs[taken++] = pair;
	}
	*list = pairs;
	*count = taken;
}

static void take_service_name(struct settings_load *load)
{
	struct telemetry_settings *telemetry = &load->settings->telemetry;
	struct slice name = variable(load, "OTEL_SERVICE_NAME");

	for (unsigned i = 0; !name.size && i < telemetry->resource_attribute_count; i++)
		if (strcmp(telemetry->resource_attributes[i].name, "service.name") == 0)
			name = slice_of_string(telemetry->resource_attributes[i].value);
	if (name.size > SERVICE_NAME_BYTES_MAX)
		ignore(load, "the service's name", "it is longer than 128 bytes");
	else if (name.size)
		telemetry->service_name = config_copy(load->walk.memory, name);
}

static void check_attributes(struct settings_load *load, const struct config_node *node)
{
	const struct telemetry_settings *telemetry = &load->settings->telemetry;
	size_t bytes = 0;

	for (unsigned i = 0; i < telemetry->resource_attribute_count; i++)
		bytes += strlen(telemetry->resource_attributes[i].name) +
			 strlen(telemetry->resource_attributes[i].value) + 2;
	if (bytes > OTLP_TEXT_BYTES_MAX)
		settings_error(load, node, "resource_attributes",
			"resource_attributes has %zu bytes (expected at most %d)", bytes, OTLP_TEXT_BYTES_MAX);
}

/* The variable's headers may hold a token, which must go only to the receiver that the variables name. */
static bool variables_name_another_receiver(const struct settings_load *load)
{
	struct slice endpoint = variable(load, "OTEL_EXPORTER_OTLP_ENDPOINT");

	if (endpoint.size)
		return !slice_equal(endpoint, slice_of_string(load->settings->telemetry.otlp_endpoint));
	return variable(load, "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT").size ||
	       variable(load, "OTEL_EXPORTER_OTLP_METRICS_ENDPOINT").size ||
	       variable(load, "OTEL_EXPORTER_OTLP_LOGS_ENDPOINT").size;
}

void settings_complete_otlp(struct settings_load *load)
{
	struct telemetry_settings *telemetry = &load->settings->telemetry;
	const struct config_node *node = config_member(load->root, "telemetry");
	struct slice endpoint = variable(load, "OTEL_EXPORTER_OTLP_ENDPOINT");

	settings_check_headers(load, telemetry->otlp_headers, telemetry->otlp_header_count, false,
		config_member(node, "otlp_headers"));
	check_attributes(load, node);
	if (endpoint.size && !config_member(node, "otlp_endpoint"))
		take_endpoint(load, endpoint);
	if (!telemetry->otlp_endpoint)
		return;
	telemetry->exports_traces = true;
	if (!config_member(node, "otlp_endpoint"))
		choose_signals(load, node);
	if (!config_member(node, "otlp_headers") && !variables_name_another_receiver(load))
		take_pairs(load, "OTEL_EXPORTER_OTLP_HEADERS", settings_header_is_valid, &telemetry->otlp_headers,
			&telemetry->otlp_header_count);
	if (!config_member(node, "resource_attributes"))
		take_pairs(load, "OTEL_RESOURCE_ATTRIBUTES", NULL, &telemetry->resource_attributes,
			&telemetry->resource_attribute_count);
	if (!config_member(node, "service_name"))
		take_service_name(load);
}
