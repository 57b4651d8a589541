/* The command converts the data of genai-prices, so that the gateway reads only its own format. */
#include "tools/tollgate/commands/catalog_update.h"

#include "core/clock.h"
#include "route/admin/api/reload.h"
#include "route/providers/catalog/price_update.h"
#include "route/settings/load.h"
#include "route/settings/small_file.h"
#include "route/settings/text.h"
#include "tools/tollgate/genai_prices/genai_prices.h"
#include "tools/tollgate/cli/client.h"
#include "tools/tollgate/cli/terminal.h"
#include "tools/tollgate/client/environment_proxy.h"

#include <fnmatch.h>
#include <stdlib.h>

enum {
	YAML_BYTES_MAX = RELOAD_BODY_BYTES * 7 / 8, /* with room for the escapes of a request's body */
	UNUSED_BYTES_MAX = 256 << 10,
	DOWNLOAD_TIMEOUT_S = 120,
};

struct update {
	const struct arguments *arguments;
	char day[sizeof("YYYY-MM-DD")];
	struct genai_conversion conversion;
	char yaml[YAML_BYTES_MAX], unused[UNUSED_BYTES_MAX], body[RELOAD_BODY_BYTES];
};

/* The gateway's key and its TLS options do not apply here. */
static int download_via(const struct arguments *arguments, const struct http_proxy *proxy, struct http_answer *data)
{
	const char *url = arguments->operand;
	struct http_question question = {.method = "GET", .timeout_s = DOWNLOAD_TIMEOUT_S, .proxy = proxy};
	char base[512], why[HTTP_GET_WHY_BYTES];
	struct url_parts parts;

	if (!url_split(slice_of_string(url), &parts) || (parts.path.size && parts.path.data[0] != '/'))
		return usage_error(
			arguments, "the URL is invalid (expected http[s]://HOST[:PORT][/PATH], percent-encoded)");
	question.path = parts.path.size ? parts.path.data : "/";
	snprintf(base, sizeof(base), "%.*s", (int)(parts.path.data - url), url);
	if (http_ask(base, &(struct http_trust){0}, &question, data, why) < 0) /* cut the hint about gateways */
		return command_error(arguments, "cannot download the data: %.*s", (int)strcspn(why, ";"), why);
	if (data->status != 200)
		return command_error(
			arguments, "%s answered %u (expected 200; redirects are not followed)", base, data->status);
	return CLI_DONE;
}

static int download(const struct arguments *arguments, struct http_answer *data)
{
	struct config_memory memory;
	int rc;

	config_memory_init(&memory, CONFIG_BYTES_MAX);
	rc = download_via(arguments, environment_proxy(arguments->operand, &memory), data);
	config_memory_fini(&memory);
	return rc;
}

static int read_file(const struct arguments *arguments, struct http_answer *data)
{
	int rc = settings_read_file(arguments->operand, &data->body, &data->body_bytes);

	if (rc < 0)
		return command_error(arguments, "%s cannot be read: %s", arguments->operand, strerror(-rc));
	if (data->body_bytes > CONFIG_BYTES_MAX - HTTP_GET_PADDING)
		return command_error(arguments, "%s is too large (expected less than 16 MiB)", arguments->operand);
	memset(data->body + data->body_bytes, 0, HTTP_GET_PADDING);
	return CLI_DONE;
}

static int refuse_data(const char *why)
{
	terminal_print_line("tollgate catalog: the data was refused: ", slice_of_string(why), stderr);
	return CLI_FAILED;
}

static int convert(struct update *update, struct slice data)
{
	struct json_parser *parser = json_parser_open(HTTP_GET_BYTES_MAX);
	struct json_error error = {.message = "out of memory"};
	char why[GENAI_ERROR_BYTES];
	int status = CLI_DONE;

	if (!parser)
		return command_error(update->arguments, "out of memory");
	data = small_file_without_mark(data); /* some programs on Windows save a download with one */
	if (json_parse(parser, data, &error) < 0) {
		snprintf(why, sizeof(why), "it is not JSON at byte %zu: %s", error.offset, error.message);
		status = refuse_data(why);
	} else if (!genai_convert(parser, &update->conversion)) {
		status = refuse_data(update->conversion.error);
	}
	json_parser_close(parser);
	return status;
}

/* The data has no date of its own. Whatever the clock says, an update is no older than the program that imports it. */
static void choose_day(struct update *update)
{
	const char *built_in = catalog_source_day(catalog_built_in_prices()),
		   *given = argument(update->arguments, "day");
	char now[64] = "";
	struct text text = text_over(now, sizeof(now) - 1);

	text_rfc3339(&text, clock_wall_ns());
	snprintf(update->day, sizeof(update->day), "%.10s", given ? given : strcmp(now, built_in) > 0 ? now : built_in);
}

static int read_data(struct update *update, const char *source)
{
	const struct slice operand = slice_of_string(update->arguments->operand);
	bool is_url = slice_starts_with(operand, SLICE("http://")) || slice_starts_with(operand, SLICE("https://"));
	struct http_answer data = {0};
	int status = (is_url ? download : read_file)(update->arguments, &data);

	choose_day(update);
	update->conversion = (struct genai_conversion){.source = source,
		.day = update->day,
		.yaml = text_over(update->yaml, sizeof(update->yaml)),
		.unused = text_over(update->unused, sizeof(update->unused))};
	if (status == CLI_DONE)
		status = convert(update, slice_of(data.body, data.body_bytes));
	http_answer_fini(&data);
	return status;
}

static void print_unused(const struct text *unused, FILE *to)
{
	fputs(unused->size ? "not used:\n" : "", to);
	for (struct slice rest = text_slice(unused); rest.size;)
		terminal_print_line("  ", slice_cut(&rest, '\n'), to);
	fputs(unused->full ? "  and more\n" : "", to);
}

static void print_summary(const struct genai_conversion *conversion, FILE *to)
{
	const struct catalog_source *built_in = catalog_built_in_prices();
	unsigned count = 0, same = 0, missing = 0;

	for (const struct catalog_section *section = built_in->sections; section->providers; section++) {
		for (const struct catalog_row *row = section->rows; row->names; row++, count++) {
			char start[512];

			snprintf(start, sizeof(start), "{ names: \"%.*s", (int)strcspn(row->names, " "), row->names);
			if (slice_contains(text_slice(&conversion->yaml), row->yaml))
				same++;
			else
				missing += !slice_contains(text_slice(&conversion->yaml), slice_of_string(start));
		}
	}
	fprintf(to, "took the prices of %u models at %u providers\n", conversion->model_count,
		conversion->provider_count);
	fprintf(to, "of the %u built-in ones (%s), %u are the same, %u differ and %u are not in this data\n", count,
		built_in->name, same, count - same - missing, missing);
	print_unused(&conversion->unused, to);
	if (missing > count / 10) /* the data has no date, and it keeps retired models */
		fputs("warning: this data lacks many built-in models, so it may be older than the built-in prices. "
		      "If it is, use newer data; `tollgate catalog reset` undoes an update.\n",
			stderr);
}

/* Sends the update to the gateway. If `update` is NULL, the gateway removes its update. */
static int tell_gateway(struct client *client, struct update *update)
{
	if (!client_ask(client, update ? "PUT" : "DELETE", "/admin/catalog", update ? update->body : NULL))
		return CLI_FAILED;
	if (client->json) {
		client_show(client, 0);
	} else {
		client_print_warnings(client);
		printf("%s uses %s prices\n", client->url, update ? "these" : "the built-in");
	}
	if (update)
		print_summary(&update->conversion, client->json ? stderr : stdout);
	return CLI_DONE;
}

static int send_update(struct update *update)
{
	struct text body = text_over(update->body, sizeof(update->body) - 1);
	struct client client;
	int status = client_open(&client, update->arguments) ? read_data(update, PRICE_SOURCE " update") : CLI_FAILED;

	text_append(&body, "{\"text\":", QUOTED(text_slice(&update->conversion.yaml)), "}");
	if (status == CLI_DONE)
		status = body.full ? refuse_data("the data is too big for the catalog") : tell_gateway(&client, update);
	client_close(&client);
	return status;
}

static int print_update(struct update *update)
{
	const char *source = argument(update->arguments, "source"), *day = argument(update->arguments, "day");
	int status;

	if (day && fnmatch("[0-9][0-9][0-9][0-9]-[01][0-9]-[0-3][0-9]", day, 0) != 0)
		return usage_error(update->arguments, "--day is invalid (expected a day such as 2026-01-31)");
	if (source && (!*source || strlen(source) > 200 || strpbrk(source, "\"\\$\n")))
		return usage_error(
			update->arguments, "--source is invalid (expected up to 200 bytes without \", \\ or $)");
	status = read_data(update, source ? source : PRICE_SOURCE);
	if (status != CLI_DONE)
		return status;
	fwrite(update->yaml, 1, update->conversion.yaml.size, stdout);
	print_summary(&update->conversion, stderr);
	return CLI_DONE;
}

int catalog_import(const struct arguments *arguments)
{
	struct update *update = calloc(1, sizeof(*update));
	int status;

	if (!update)
		return command_error(arguments, "out of memory");
	update->arguments = arguments;
	status = verb_is(arguments, "update") ? send_update(update) : print_update(update);
	free(update);
	return status;
}

int catalog_reset(const struct arguments *arguments)
{
	struct client client;
	int status = client_open(&client, arguments) ? tell_gateway(&client, NULL) : CLI_FAILED;

	client_close(&client);
	return status;
}
