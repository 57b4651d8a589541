/* What the sources' responses have in common: see source.h. */
#include "route/identity/source.h"

#include "core/clock.h"

#include <ctype.h>
#include <sys/param.h>

enum { CODE_BYTES_MAX = 40, LIFE_MAX_S = 366 * 86400, SECONDS_DIGITS_MAX = 12 };

char *signin_required(struct signin *signin, const char *name, struct slice value)
{
	if (!value.size)
		signin_fail(signin, "the response of %s has no %s", signin->request.peer, name);
	return signin_line(signin, signin_print(signin, "the %s from %s", name, signin->request.peer), value);
}

static void expire_at(struct signin *signin, uint64_t end_s)
{
	uint64_t now_s = signin->wall_ns / NS_PER_S;

	if (end_s <= now_s)
		signin_fail(signin, "the token from %s has expired already (is this host's clock right?)",
			signin->request.peer);
	else
		signin->token.life_ns = MIN(end_s - now_s, LIFE_MAX_S) * NS_PER_S - signin->wall_ns % NS_PER_S;
}

void signin_expires_at(struct signin *signin, const char *name, struct slice rfc3339)
{
	uint64_t end_ns;

	if (rfc3339.size && read_time(rfc3339, &end_ns))
		expire_at(signin, end_ns / NS_PER_S);
	else
		signin_fail(signin, "the response of %s has no valid %s", signin->request.peer, name);
}

/* Some issuers send numbers as strings. False: the member is absent or invalid. */
static bool read_seconds(struct signin *signin, const char *name, uint64_t *seconds)
{
	json_ref value = signin_child(signin, 0, name);
	double number;

	if (value == JSON_NONE || json_is(signin->json, value, JSON_NULL))
		return false;
	if (json_is(signin->json, value, JSON_STRING)) {
		if (slice_decimal(json_string(signin->json, value), SECONDS_DIGITS_MAX, seconds))
			return true;
	} else if (json_number(signin->json, value, &number) && number >= 0 && number < 1e12) {
		*seconds = (uint64_t)number;
		return true;
	}
	signin_fail(signin, "the response of %s has no valid %s", signin->request.peer, name);
	return false;
}

void signin_take_bearer(struct signin *signin, struct slice body)
{
	const char *peer = signin->request.peer, *type;
	uint64_t seconds;

	if (!signin_parse(signin, signin_print(signin, "the response of %s", peer), body))
		return;
	signin->token.parts[TOKEN_KEY] =
		signin_required(signin, "access_token", slice_of_string(signin_member(signin, 0, "access_token")));
	type = signin_member(signin, 0, "token_type");
	if (type && strcasecmp(type, "bearer") != 0)
		signin_fail(signin, "the response of %s has another token_type (expected Bearer)", peer);
	signin->token.life_ns = 0;
	if (read_seconds(signin, "expires_in", &seconds)) {
		signin->token.life_ns = MIN(seconds, LIFE_MAX_S) * NS_PER_S;
		if (!seconds)
			signin_fail(signin, "the token from %s has expired already", peer);
	} else if (read_seconds(signin, "expires_on", &seconds)) {
		expire_at(signin, seconds);
	}
}

void signin_read_bearer(struct signin *signin, struct slice body)
{
	signin_take_bearer(signin, body);
	signin_finish(signin);
}

/* OAuth's `error`, Google's `error.status`, the `code` of AWS's agents, or STS's <Code>. */
static struct slice find_code(struct signin *signin, struct slice body)
{
	const char *code;

	if (!signin_try_parse(signin, body))
		return signin_element(signin, body, "Code");
	code = signin_member(signin, 0, "error");
	if (!code)
		code = signin_member(signin, signin_child(signin, 0, "error"), "status");
	return slice_of_string(code ? code : signin_member(signin, 0, "code"));
}

/* An issuer may repeat what it was sent. So only a plain word is quoted, and none that the request had. */
static bool may_quote(const struct signin *signin, struct slice code)
{
	const struct signin_request *request = &signin->request;
	struct slice secret = slice_of_string(signin->credential->identity.client_secret);

	for (size_t i = 0; i < code.size; i++)
		if (!isalpha((unsigned char)code.data[i]) && code.data[i] != '_')
			return false;
	return code.size && code.size <= CODE_BYTES_MAX && !(secret.size > 3 && slice_contains(code, secret)) &&
	       !slice_contains(text_slice(&request->body), code) &&
	       !slice_contains(text_slice(&request->headers), code);
}

/* Entra ID has few codes, and tells the real reason by a number. */
static const char *entra_number(struct signin *signin, struct slice body)
{
	json_ref codes = signin_try_parse(signin, body) ? signin_child(signin, 0, "error_codes") : JSON_NONE;
	json_ref first = json_is(signin->json, codes, JSON_ARRAY) ? json_first(signin->json, codes) : JSON_NONE;
	int64_t number;

	if (!json_is(signin->json, first, JSON_INTEGER) || !json_integer(signin->json, first, &number))
		return "";
	return signin_print(signin, " AADSTS%lld", (long long)number);
}

void signin_refused(struct signin *signin, unsigned status, struct slice body)
{
	const struct signin_request *request = &signin->request;
	struct slice code = find_code(signin, body);

	/* Azure's metadata service responds with 404 and 410 while it is being updated. */
	signin->may_pass = status >= 500 || status == 408 || status == 429 ||
			   (request->direct && (status == 404 || status == 410));
	signin_fail(signin, "%s at %.*s responded with status %u%s%s", request->peer, (int)request->url.host.size,
		request->url.host.data, status,
		may_quote(signin, code) ? signin_print(signin, ": %.*s", (int)code.size, code.data) : "",
		entra_number(signin, body));
}
