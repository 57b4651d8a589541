/*
 * What the sources are written with. The first failure ends a sign-in and is the one that is reported; all that a
 * source does after it is harmless, so a source needs no check after each step. Every text lives until signin_end().
 */
#ifndef ROUTE_IDENTITY_SOURCE_H
#define ROUTE_IDENTITY_SOURCE_H

#include "proto/json/json.h"
#include "route/identity/signin.h"

#define SIGNIN_FORM_TYPE "application/x-www-form-urlencoded"

typedef void signin_reader(struct signin *signin, struct slice body);

/* The sources. Each ends with a request, with signin_finish() or with a failure, and so does each reader. */
void oauth2_begin(struct signin *signin);
void aws_begin(struct signin *signin);
void azure_begin(struct signin *signin);
void google_begin(struct signin *signin);

/* ---- signin.c ---- */

void signin_finish(struct signin *signin); /* signin->token is complete */

static inline bool signin_failed(const struct signin *signin)
{
	return signin->state == SIGNIN_FAILED;
}

/* ---- inputs.c: these return "" on failure, and NULL only where they say so ---- */

char *signin_copy(struct signin *signin, struct slice text);
char *signin_without_slash(struct signin *signin, const char *url); /* at its end */

/* `own`, or else the variable's value. NULL: both are unset or empty. */
const char *signin_setting(struct signin *signin, const char *own, const char *variable);
const char *signin_in_home(struct signin *signin, const char *path); /* NULL: HOME is unset */

/*
 * Without its byte order mark. `what` names the setting or variable that the path is from; with NULL the file need not
 * exist, and then has NULL data.
 */
struct slice signin_file(struct signin *signin, const char *what, const char *path);

/* A value for a header: without the white space around it. It fails unless the rest is printable ASCII. */
char *signin_line(struct signin *signin, const char *what, struct slice text);
char *signin_file_line(struct signin *signin, const char *what, const char *path);

/* Replaces the view in signin->json. False: it is no JSON object, and the sign-in has failed. */
bool signin_parse(struct signin *signin, const char *what, struct slice document);
bool signin_try_parse(struct signin *signin, struct slice document); /* any JSON; it never fails the sign-in */

/* A copy of a string of the view. `object` may be JSON_NONE. NULL: it is absent, empty or no string. */
char *signin_member(struct signin *signin, json_ref object, const char *name);
json_ref signin_child(const struct signin *signin, json_ref object, const char *name);

/* The text of the first element of that name in an XML document. NULL data: there is none. */
struct slice signin_element(struct signin *signin, struct slice xml, const char *name);

/* ---- request.c ---- */

void signin_ask(struct signin *signin, const char *peer, const char *method, const char *url, signin_reader *read);
void signin_header(struct signin *signin, const char *name, const char *value); /* a NULL value adds nothing */
void signin_form(struct signin *signin, const char *name, const char *value);   /* likewise; sets the content type */
char *signin_encode(struct signin *signin, const char *value);                  /* for a query or a form */
char *signin_base64(struct signin *signin, struct slice bytes, bool for_url);
bool signin_is_loopback(struct slice host);
bool signin_is_metadata(struct slice host); /* a link-local address, or a known name of such a service */

/* ---- response.c ---- */

char *signin_required(struct signin *signin, const char *name, struct slice value); /* as signin_line() */
void signin_expires_at(struct signin *signin, const char *name, struct slice rfc3339);
void signin_take_bearer(struct signin *signin, struct slice body); /* of RFC 6749, section 5.1 */
signin_reader signin_read_bearer;                                  /* the same, and finishes */
void signin_refused(struct signin *signin, unsigned status, struct slice body);

#endif
