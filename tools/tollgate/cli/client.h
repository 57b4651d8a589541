/* What the client commands share: the gateway's address, requests to its admin API, and reading the responses. */
#ifndef TOOLS_TOLLGATE_CLI_CLIENT_H
#define TOOLS_TOLLGATE_CLI_CLIENT_H

#include "proto/json/json.h"
#include "tools/tollgate/cli/command.h"
#include "tools/tollgate/client/http_get.h"

#include <stdio.h>

enum { CLIENT_PATH_BYTES = 8192, CLIENT_CURSOR_BYTES = 6144 /* a stream's lists all nodes */, CLIENT_TIME_BYTES = 32 };
enum { CLIENT_KEY_BYTES_MAX = 16384 }; /* as long as a sign-in token may be */

struct client {
	const char *url;
	char bearer[CLIENT_KEY_BYTES_MAX + 1];
	struct http_trust trust; /* for https */
	bool json;
	unsigned timeout_s;            /* as in http_question */
	const char *headers;           /* likewise, for client_ask() */
	bool quiet;                    /* failures are not printed */
	bool warned, warned_of_filter; /* has warned about missing nodes, and of a filter */
	char error[1024];              /* the last failure */
	struct json_parser *parser;    /* holds the last response's view */
	struct http_answer answer;     /* the last response */
};

/* The gateway that --url or TOLLGATE_URL names, or else that of the folder; and the trust of --ca and --insecure. */
const char *client_url(const struct arguments *arguments);
struct http_trust client_trust(const struct arguments *arguments);

/* For commands with asks_gateway or ask. Returns false, after a line on stderr, when no key is known. */
bool client_open(struct client *client, const struct arguments *arguments);
void client_close(struct client *client);

/* Runs a command's check(), and then its ask() with an open client. Returns the exit status. */
int client_run(const struct arguments *arguments);

/* Notes a failure, and prints it unless the client is quiet. Returns false. */
bool client_fail(struct client *client, const char *format, ...) __attribute__((format(printf, 2, 3)));
void client_print_error(const struct client *client); /* the last failure */
void client_warn_of_nodes(struct client *client);     /* that the last response lacks, if the client was quiet then */
void client_print_warnings(const struct client *client); /* those of the last response */

/* GETs and parses. Returns true on 200, and otherwise prints the error. The view lives until the next call. */
bool client_get(struct client *client, const char *path);

/* The same with another method and a body, which may be NULL; true on 200 and 201. */
bool client_ask(struct client *client, const char *method, const char *path, const char *json);

struct client_filter {
	const char *name, *value; /* a NULL name ends the list; a NULL value is skipped */
};

/* GETs the page at `cursor` ("" for the first), and stores the next page's cursor there ("" after the last). */
bool client_get_page(struct client *client, const char *path, const struct client_filter *filters,
	char cursor[static CLIENT_CURSOR_BYTES]);

/* GETs a body of any size. Returns true at its end, or when the sink asks to stop. */
bool client_stream(
	struct client *client, const char *path, const struct client_filter *filters, http_sink *sink, void *context);

/* The same to standard output. A terminal gets no control characters. */
bool client_export(struct client *client, const char *path, const struct client_filter *filters);

/* The first row of the last page, for json_next(). */
json_ref client_first_row(const struct client *client);

/* The value at "cost.total_usd" below `object`; JSON_NONE for null, too. */
json_ref client_find(const struct client *client, json_ref object, const char *path);

/* The same value as text, exactly as written, so that money stays exact; "-" when there is none. */
struct slice client_text(const struct client *client, json_ref object, const char *path);
bool client_has_text(const struct client *client, json_ref object, const char *path, const char *text);

/* Copies that text, so that it outlives the response. The copy is empty when there is none. */
void client_copy(const struct client *client, json_ref object, const char *path, char *copy, size_t copy_bytes);

/* The first item of the list at `path`, for json_next(); JSON_NONE if the list is empty or missing. */
json_ref client_first(const struct client *client, json_ref object, const char *path);

/* Prints a line of JSON with --json, else an outline. Returns true, for a command that ends with it. */
bool client_show(const struct client *client, json_ref value);

#define CLIENT_TIMES "yesterday, 2026-01-31, 2026-01, 2026-01-31T12:00:00Z, or an age such as 15m or 7d"

/*
 * Reads --since or --until for the gateway. An age becomes a Unix second. A day or a month becomes its first day, or
 * for --until its last nanosecond, so that it counts whole on every route. *value is NULL without the option. Returns
 * false after a line on stderr.
 */
bool client_read_time(const struct arguments *arguments, const char *option, char memory[static CLIENT_TIME_BYTES],
	const char **value);

/* Reads "15m" or "30d". Returns 1, 0 if the text has another form, or -1 if it is negative or beyond 100 years. */
int client_read_duration(const char *text, long *duration_s);

/* Whether `text` is safe to use as an id in a URL path. */
bool client_is_id(const char *text);

/* These append a percent-encoded text (RFC 3986 section 2.1), or a parameter with one. False: it does not fit. */
bool client_add_encoded(char path[static CLIENT_PATH_BYTES], const char *value);
bool client_add_query(char path[static CLIENT_PATH_BYTES], const char *name, const char *value);

#endif
