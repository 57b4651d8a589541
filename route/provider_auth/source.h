/*
 * What the sources are written with. The first failure ends a token exchange and is the one that is reported; all that
 * a source does after it is harmless, so a source needs no check after each step. Every text lives until
 * token_exchange_end().
 */
#ifndef ROUTE_PROVIDER_AUTH_SOURCE_H
#define ROUTE_PROVIDER_AUTH_SOURCE_H

#include "proto/json/json.h"
#include "route/provider_auth/token_exchange.h"

#define TOKEN_EXCHANGE_FORM_TYPE "application/x-www-form-urlencoded"

typedef void token_exchange_reader(struct token_exchange *exchange, struct slice body);

/* The sources. Each ends with a request, with token_exchange_finish() or with a failure, and so does each reader. */
void oauth2_begin(struct token_exchange *exchange);
void aws_begin(struct token_exchange *exchange);
void azure_begin(struct token_exchange *exchange);
void google_begin(struct token_exchange *exchange);

/* ---- token_exchange.c ---- */

void token_exchange_finish(struct token_exchange *exchange); /* exchange->token is complete */

static inline bool token_exchange_failed(const struct token_exchange *exchange)
{
	return exchange->state == TOKEN_EXCHANGE_FAILED;
}

/* ---- inputs.c: these return "" on failure, and NULL only where they say so ---- */

char *token_exchange_copy(struct token_exchange *exchange, struct slice text);
char *token_exchange_without_slash(struct token_exchange *exchange, const char *url); /* at its end */

/* `own`, or else the variable's value. NULL: both are unset or empty. */
const char *token_exchange_setting(struct token_exchange *exchange, const char *own, const char *variable);

static inline const char *token_exchange_variable(struct token_exchange *exchange, const char *name)
{
	return token_exchange_setting(exchange, NULL, name);
}

const char *token_exchange_in_home(struct token_exchange *exchange, const char *path); /* NULL: HOME is unset */

/*
 * Without its byte order mark. `what` names the setting or variable that the path is from; with NULL the file need not
 * exist, and then has NULL data.
 */
struct slice token_exchange_file(struct token_exchange *exchange, const char *what, const char *path);

/* A value for a header: without the white space around it. It fails unless the rest is printable ASCII. */
char *token_exchange_line(struct token_exchange *exchange, const char *what, struct slice text);
char *token_exchange_file_line(struct token_exchange *exchange, const char *what, const char *path);

/* Replaces the view in exchange->json. False: it is no JSON object, and the token exchange has failed. */
bool token_exchange_parse(struct token_exchange *exchange, const char *what, struct slice document);
bool token_exchange_try_parse(
	struct token_exchange *exchange, struct slice document); /* any JSON; it never fails the token exchange */

/* A copy of a string of the view. `object` may be JSON_NONE. NULL: it is absent, empty or no string. */
char *token_exchange_member(struct token_exchange *exchange, json_ref object, const char *name);
json_ref token_exchange_child(const struct token_exchange *exchange, json_ref object, const char *name);

/* The text of the first element of that name in an XML document. NULL data: there is none. */
struct slice token_exchange_element(struct token_exchange *exchange, struct slice xml, const char *name);

/* ---- request.c ---- */

void token_exchange_ask(struct token_exchange *exchange, const char *peer, const char *method, const char *url,
	token_exchange_reader *read);
void token_exchange_header(
	struct token_exchange *exchange, const char *name, const char *value); /* a NULL value adds nothing */
void token_exchange_form(
	struct token_exchange *exchange, const char *name, const char *value); /* likewise; sets the content type */
void token_exchange_client(struct token_exchange *exchange, const char *id, const char *secret, bool in_header);
char *token_exchange_encode(struct token_exchange *exchange, const char *value); /* for a query or a form */
char *token_exchange_base64(struct token_exchange *exchange, struct slice bytes, bool for_url);
bool token_exchange_is_loopback(struct slice host);
bool token_exchange_is_metadata(struct slice host); /* a link-local address, or a known name of such a service */

/* ---- response.c ---- */

char *token_exchange_required(
	struct token_exchange *exchange, const char *name, struct slice value); /* as token_exchange_line() */
void token_exchange_expires_at(struct token_exchange *exchange, const char *name, struct slice rfc3339);
void token_exchange_take_bearer(struct token_exchange *exchange, struct slice body); /* of RFC 6749, section 5.1 */
token_exchange_reader token_exchange_read_bearer;                                    /* the same, and finishes */
void token_exchange_refused(struct token_exchange *exchange, unsigned status, struct slice body);

#endif
