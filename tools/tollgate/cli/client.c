#include "tools/tollgate/cli/client.h"

#include "core/clock.h"
#include "core/text.h"
#include "core/utf8.h"
#include "route/settings/period.h"
#include "tools/tollgate/cli/local_gateway.h"
#include "tools/tollgate/cli/outline.h"
#include "tools/tollgate/cli/terminal.h"

#include <stdarg.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>
#include <time.h>

enum { DOCUMENT_BYTES_MAX = HTTP_GET_BYTES_MAX, STREAM_SILENCE_S = 300 /* a filter may not match for long */ };
enum { PROBE_TIMEOUT_S = 1, LOCAL_TIMEOUT_S = 30 /* a gateway that reloads answers afterwards */ };
enum { CHARACTER_BYTES = 4 };

#define DEFAULT_URL "http://127.0.0.1:8080"

void client_print_error(const struct client *client)
{
	terminal_print_line("tollgate: ", slice_of_string(client->error), stderr);
}

bool client_fail(struct client *client, const char *format, ...)
{
	va_list values;

	va_start(values, format);
	vsnprintf(client->error, sizeof(client->error), format, values);
	va_end(values);
	if (!client->quiet)
		client_print_error(client);
	return false;
}

/* A key from a file often ends with a newline. */
static bool take_key(struct client *client, const char *key)
{
	size_t size = strcspn(key, "\r\n");

	if (size >= sizeof(client->bearer) || key[size + strspn(key + size, "\r\n")]) {
		fprintf(stderr, "tollgate: the key is invalid (expected one line of at most %zu bytes)\n",
			sizeof(client->bearer) - 1);
		return false;
	}
	snprintf(client->bearer, sizeof(client->bearer), "%.*s", (int)size, key);
	return true;
}

static const char *option_or_variable(const struct arguments *arguments, const char *option, const char *variable)
{
	const char *given = argument(arguments, option), *inherited = getenv(variable);

	return given ? given : inherited && *inherited ? inherited : NULL;
}

/* NULL: there is none. It is asked once in a command's life. */
static const struct local_gateway *local_gateway(unsigned timeout_s)
{
	static struct local_gateway gateway;
	static bool asked, found;

	if (!asked)
		found = local_gateway_find(&gateway, timeout_s);
	asked = true;
	return found ? &gateway : NULL;
}

const char *client_url(const struct arguments *arguments)
{
	const char *url = option_or_variable(arguments, "url", "TOLLGATE_URL");
	const struct local_gateway *local = url ? NULL : local_gateway(PROBE_TIMEOUT_S);

	return url ? url : local ? local->url : DEFAULT_URL;
}

static bool is_url_of(const struct local_gateway *local, const char *url)
{
	size_t size = strlen(local->url);

	return strncmp(url, local->url, size) == 0 && (!url[size] || strcmp(url + size, "/") == 0);
}

/* The folder's key goes to the folder's gateway alone, and another user's gateway gets no key but its own. */
static void complete_access(const char **url, const char **key)
{
	const struct local_gateway *local = *url && *key ? NULL : local_gateway(LOCAL_TIMEOUT_S);

	if (local && !*url && (!*key || local->is_trusted))
		*url = local->url;
	if (!*url)
		*url = DEFAULT_URL;
	if (local && !*key && is_url_of(local, *url))
		*key = local->master_key;
}

struct http_trust client_trust(const struct arguments *arguments)
{
	const char *url = option_or_variable(arguments, "url", "TOLLGATE_URL");
	const struct local_gateway *local = url ? nullptr : local_gateway(PROBE_TIMEOUT_S);

	return (struct http_trust){.ca = argument(arguments, "ca"),
		.insecure = argument(arguments, "insecure") != NULL,
		.server_name = local && *local->server_name ? local->server_name : nullptr};
}

bool client_open(struct client *client, const struct arguments *arguments)
{
	const char *key = option_or_variable(arguments, "admin-key", "TOLLGATE_MASTER_KEY");
	const char *url = option_or_variable(arguments, "url", "TOLLGATE_URL");

	complete_access(&url, &key);
	*client = (struct client){
		.url = url, .trust = client_trust(arguments), .json = argument(arguments, "json") != NULL};
	if (!key || !*key)
		return client_fail(client,
			"no key: set TOLLGATE_MASTER_KEY or give --admin-key, or run this in the folder of the running gateway");
	if (!take_key(client, key))
		return false;
	client->parser = json_parser_open(DOCUMENT_BYTES_MAX);
	if (!client->parser)
		fputs("tollgate: out of memory\n", stderr);
	return client->parser != NULL;
}

void client_close(struct client *client)
{
	http_answer_fini(&client->answer);
	json_parser_close(client->parser);
	client->parser = NULL;
}

int client_run(const struct arguments *arguments)
{
	const struct command *command = arguments->command;
	struct client client;
	bool good;

	if ((command->check && command->check(arguments) != CLI_DONE) || !client_open(&client, arguments))
		return CLI_USAGE;
	good = command->ask(&client, arguments);
	client_close(&client);
	return good ? CLI_DONE : CLI_FAILED;
}

static bool parse_answer(struct client *client)
{
	return json_try_parse(client->parser, slice_of(client->answer.body, client->answer.body_bytes)) == 0;
}

/* Reports the gateway's own error message, if the response has one. */
static bool fail_with_refusal(struct client *client, bool parsed)
{
	struct slice message, mistakes = SLICE_NONE;

	if (!parsed || client_find(client, 0, "error.message") == JSON_NONE)
		return client_fail(client, "the gateway answered %u", client->answer.status);
	message = client_text(client, 0, "error.message");
	if (slice_equal(client_text(client, 0, "error.code"), SLICE("invalid_configuration")) && !client->quiet) {
		mistakes = message;
		message = slice_cut(&mistakes, '\n');
	}
	client_fail(client, "the gateway answered %u: %.*s", client->answer.status, (int)message.size, message.data);
	while (mistakes.size)
		terminal_print_line("", slice_cut(&mistakes, '\n'), stderr);
	return false;
}

static void warn_once(struct client *client, const char *message, struct slice nodes)
{
	if (client->quiet || client->warned)
		return;
	client->warned = true;
	fprintf(stderr, "tollgate: warning: %s", message);
	terminal_print_line(": ", nodes, stderr);
}

static void warn_of_filter(struct client *client)
{
	if (client->quiet || client->warned_of_filter || !client->answer.warning[0])
		return;
	client->warned_of_filter = true;
	terminal_print_line("tollgate: warning: ", slice_of_string(client->answer.warning), stderr);
}

static void warn_of_list(struct client *client, const char *member, const char *message)
{
	struct slice list = client_text(client, 0, member);

	if (list.size > strlen("[]"))
		warn_once(client, message, slice_of(list.data + 1, list.size - 2));
}

void client_warn_of_nodes(struct client *client)
{
	warn_of_list(client, "unanswered", "this lacks the nodes that did not respond");
}

bool client_ask(struct client *client, const char *method, const char *path, const char *json)
{
	const struct http_question question = {.method = method,
		.path = path,
		.bearer = client->bearer,
		.json = json,
		.headers = client->headers,
		.timeout_s = client->timeout_s};
	char why[HTTP_GET_WHY_BYTES] = "out of memory";
	bool parsed;

	http_answer_fini(&client->answer);
	if (http_ask(client->url, &client->trust, &question, &client->answer, why) < 0)
		return client_fail(client, "%s", why);
	parsed = parse_answer(client);
	if (client->answer.status != 200 && client->answer.status != 201)
		return fail_with_refusal(client, parsed);
	if (!parsed)
		return client_fail(client, "%.100s did not respond with JSON; is it a tollgate?", client->url);
	warn_of_filter(client);
	client_warn_of_nodes(client);
	warn_of_list(client, "unconfirmed", "the change is stored, but not confirmed by");
	warn_of_list(client, "unmatched_models", "no model matches");
	return true;
}

bool client_get(struct client *client, const char *path)
{
	return client_ask(client, "GET", path, NULL);
}

static bool write_target(struct client *client, const char *path, const struct client_filter *filters,
	const char *cursor, char target[static CLIENT_PATH_BYTES])
{
	bool fits = true;

	snprintf(target, CLIENT_PATH_BYTES, "%s", path);
	for (; filters && filters->name; filters++)
		if (filters->value)
			fits &= client_add_query(target, filters->name, filters->value);
	if (*cursor)
		fits &= client_add_query(target, "cursor", cursor);
	return fits ? true : client_fail(client, "the filters are too long");
}

bool client_stream(
	struct client *client, const char *path, const struct client_filter *filters, http_sink *sink, void *context)
{
	char target[CLIENT_PATH_BYTES], why[HTTP_GET_WHY_BYTES];
	const struct http_question question = {.method = "GET",
		.path = target,
		.bearer = client->bearer,
		.timeout_s = STREAM_SILENCE_S,
		.sink = sink,
		.sink_context = context};
	int rc;

	if (!write_target(client, path, filters, "", target))
		return false;
	http_answer_fini(&client->answer);
	rc = http_ask(client->url, &client->trust, &question, &client->answer, why);
	if (rc < 0 && rc != -ECANCELED)
		return client_fail(client, "%s", why);
	warn_of_filter(client);
	if (client->answer.incomplete)
		warn_once(client, "this lacks the nodes that did not respond",
			slice_of_string(client->answer.unanswered));
	return client->answer.status == 200 ? true : fail_with_refusal(client, parse_answer(client));
}

static bool write_piece(void *file, const char *bytes, size_t size)
{
	return fwrite(bytes, 1, size, file) == size;
}

/* A piece may end within a character, so each one waits for the first byte of the next. */
static bool show_piece(void *context, const char *bytes, size_t size)
{
	struct text *character = context;

	for (const char *at = bytes; at < bytes + size; at++) {
		if (!utf8_continues(*at)) {
			terminal_print(text_slice(character), stdout);
			*character = text_over(character->data, CHARACTER_BYTES);
		}
		if (*at == '\n')
			putchar('\n');
		else if (*at != '\r')
			text_char(character, *at);
	}
	return !ferror(stdout);
}

bool client_export(struct client *client, const char *path, const struct client_filter *filters)
{
	LOCAL_TEXT(character, CHARACTER_BYTES);
	bool good;

	if (!terminal_of(stdout).width)
		return client_stream(client, path, filters, write_piece, stdout);
	good = client_stream(client, path, filters, show_piece, &character);
	terminal_print(text_slice(&character), stdout);
	return good;
}

bool client_get_page(struct client *client, const char *path, const struct client_filter *filters,
	char cursor[static CLIENT_CURSOR_BYTES])
{
	char target[CLIENT_PATH_BYTES];
	struct slice next;
	json_ref data;

	if (!write_target(client, path, filters, cursor, target))
		return false;
	if (!client_get(client, target))
		return false;
	data = client_find(client, 0, "data");
	if (data == JSON_NONE || json_type(client->parser, data) != JSON_ARRAY)
		return client_fail(client, "%.100s did not respond with a list; is it a tollgate?", client->url);
	next = client_find(client, 0, "next_cursor") == JSON_NONE ? SLICE("") : client_text(client, 0, "next_cursor");
	snprintf(cursor, CLIENT_CURSOR_BYTES, "%.*s", (int)next.size, next.data);
	return true;
}

json_ref client_first_row(const struct client *client)
{
	return json_first(client->parser, client_find(client, 0, "data"));
}

json_ref client_find(const struct client *client, json_ref object, const char *path)
{
	for (struct slice rest = slice_of_string(path); rest.data && object != JSON_NONE;)
		object = json_member(client->parser, object, slice_cut(&rest, '.'));
	return object != JSON_NONE && json_type(client->parser, object) != JSON_NULL ? object : JSON_NONE;
}

struct slice client_text(const struct client *client, json_ref object, const char *path)
{
	const struct json_parser *p = client->parser;
	json_ref value = client_find(client, object, path);

	if (value == JSON_NONE)
		return SLICE("-");
	return json_type(p, value) == JSON_STRING ? json_string(p, value) : json_raw(p, value);
}

bool client_has_text(const struct client *client, json_ref object, const char *path, const char *text)
{
	return slice_equal(client_text(client, object, path), slice_of_string(text));
}

void client_copy(const struct client *client, json_ref object, const char *path, char *copy, size_t copy_bytes)
{
	struct slice text =
		client_find(client, object, path) == JSON_NONE ? SLICE("") : client_text(client, object, path);

	snprintf(copy, copy_bytes, "%.*s", (int)text.size, text.data);
}

json_ref client_first(const struct client *client, json_ref object, const char *path)
{
	json_ref list = client_find(client, object, path);

	return list == JSON_NONE ? JSON_NONE : json_first(client->parser, list);
}

void client_print_warnings(const struct client *client)
{
	for (json_ref at = client_first(client, 0, "warnings"); at != JSON_NONE; at = json_next(client->parser, at))
		terminal_print_line("", json_string(client->parser, at), stderr);
}

bool client_show(const struct client *client, json_ref value)
{
	if (client->json) {
		terminal_print_json(json_raw(client->parser, value), stdout);
		putchar('\n');
	} else {
		outline_print(client->parser, value, stdout);
	}
	return true;
}

bool client_is_id(const char *text)
{
	return *text && !text[strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-")];
}

bool client_add_query(char path[static CLIENT_PATH_BYTES], const char *name, const char *value)
{
	size_t size = strlen(path);
	int n = snprintf(path + size, CLIENT_PATH_BYTES - size, "%c%s=", strchr(path, '?') ? '&' : '?', name);

	return n >= 0 && (size_t)n < CLIENT_PATH_BYTES - size && client_add_encoded(path, value);
}

bool client_add_encoded(char path[static CLIENT_PATH_BYTES], const char *value)
{
	for (size_t size = strlen(path); *value; value++) {
		int n;

		if (CLIENT_PATH_BYTES - size < 4)
			return false;
		if (slice_is_alnum_or(slice_of(value, 1), "-._~"))
			n = snprintf(path + size, CLIENT_PATH_BYTES - size, "%c", *value);
		else
			n = snprintf(path + size, CLIENT_PATH_BYTES - size, "%%%02X", (unsigned char)*value);
		size += (size_t)n;
	}
	return true;
}

int client_read_duration(const char *text, long *duration_s)
{
	static const char units[] = "smhd";
	static const long seconds[] = {1, 60, 3600, 86400};
	char *end;
	const char *unit;
	long count;

	errno = 0;
	count = strtol(text, &end, 10);
	if (end == text || !*end || end[1] || !(unit = strchr(units, *end)))
		return 0;
	if (errno || count < 0 || count > 100L * 365 * 86400 / seconds[unit - units])
		return -1;
	*duration_s = count * seconds[unit - units];
	return 1;
}

bool client_read_time(const struct arguments *arguments, const char *option, char memory[static CLIENT_TIME_BYTES],
	const char **value)
{
	const char *given = *value = argument(arguments, option);
	struct period period;
	uint64_t wall_ns;
	long age_s;

	if (!given)
		return true;
	if (client_read_duration(given, &age_s) > 0) {
		snprintf(memory, CLIENT_TIME_BYTES, "%lld", (long long)MAX(time(NULL) - age_s, 0));
	} else if (period_read(slice_of_string(given), &period)) {
		const bool is_end = strcmp(option, "until") == 0;
		const time_t unix_s = (time_t)((is_end ? period.end_ns - 1 : period.start_ns) / NS_PER_S);

		strftime(memory, CLIENT_TIME_BYTES, is_end ? "%FT%T.999999999Z" : "%F",
			gmtime_r(&unix_s, &(struct tm){}));
	} else if (period_read_since(slice_of_string(given), &wall_ns)) {
		return true;
	} else {
		usage_error(arguments, "--%s cannot be \"%s\" (expected " CLIENT_TIMES ")", option, given);
		return false;
	}
	*value = memory;
	return true;
}
