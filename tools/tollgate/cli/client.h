/* What the client commands share: where the gateway is, asking its admin API, and reading the answers. */
#ifndef TOOLS_TOLLGATE_CLI_CLIENT_H
#define TOOLS_TOLLGATE_CLI_CLIENT_H

#include "proto/json/json.h"
#include "tools/tollgate/cli/command.h"
#include "tools/tollgate/client/http_get.h"

#include <stdio.h>

enum { CLIENT_PATH_BYTES = 8192, CLIENT_CURSOR_BYTES = 6144 /* a stream's names each node */, CLIENT_TIME_BYTES = 32 };

struct client {
	const char *url;
	char bearer[256 + 1];
	struct http_trust trust; /* for https */
	bool json;
	unsigned timeout_s;         /* as in http_question */
	bool quiet;                 /* failures are not printed */
	bool warned;                /* of nodes that are missing */
	char error[1024];           /* the last failure */
	struct json_parser *parser; /* holds the last answer's view */
	struct http_answer answer;  /* the last one */
};

/* Of a command with asks_gateway. False, and said on stderr, when no key is known. */
bool client_open(struct client *client, const struct arguments *arguments);
void client_close(struct client *client);

/* Notes a failure, and prints it unless the client is quiet. Returns false. */
bool client_fail(struct client *client, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* GETs and parses. True on 200; else says on stderr what is wrong. The view lives until the next call. */
bool client_get(struct client *client, const char *path);

/* The same with another method and a body, which may be NULL; true on 200 and 201. */
bool client_ask(struct client *client, const char *method, const char *path, const char *json);

struct client_filter {
	const char *name, *value; /* a NULL name ends them; a NULL value is skipped */
};

/* GETs the page of a list at `cursor`, "" for the first, and leaves the next one's there, "" after the last. */
bool client_get_page(struct client *client, const char *path, const struct client_filter *filters,
	char cursor[static CLIENT_CURSOR_BYTES]);

/* GETs a body of any size. True at its end, or when the sink has had enough. */
bool client_stream(
	struct client *client, const char *path, const struct client_filter *filters, http_sink *sink, void *context);

/* The same to standard output. */
bool client_export(struct client *client, const char *path, const struct client_filter *filters);

/* The first row of the last page, for json_next(). */
json_ref client_first_row(const struct client *client);

/* The value at "cost.total_usd" below `object`; JSON_NONE for null, too. */
json_ref client_find(const struct client *client, json_ref object, const char *path);

/* The same as it is written, so money stays exact; "-" when there is none. */
struct slice client_text(const struct client *client, json_ref object, const char *path);

/* Prints a line of JSON with --json, else an outline. */
void client_show(const struct client *client, json_ref value);

/*
 * An option's time: "15m" becomes the Unix second that long ago, in `memory`; the gateway reads anything else. *value
 * is NULL without the option. False after a line on stderr.
 */
bool client_read_time(const struct arguments *arguments, const char *option, char memory[static CLIENT_TIME_BYTES],
	const char **value);

/* Whether it can stand in a path. */
bool client_is_id(const char *text);

/* Appends to a query string: percent-encoded (RFC 3986 section 2.1). False when it does not fit. */
bool client_add_query(char *path, size_t capacity, const char *name, const char *value);

#endif
